//! What a remote signer answers its node: immediately, and only from its own state.

use super::{Content, Entry, Gate, Hrs, Limits, Part, Step};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Request {
    PubKey,
    Ping,
    Sign(Ask),
}

/// A requested signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Ask {
    pub at: Hrs,
    pub content: Content,
}

/// A refusal leaves the node healthy; without an answer it freezes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    PubKey,
    Pong,
    /// Sign the request, once the returned state is durable.
    Sign,
    /// Send the stored signature again, with the stored timestamp.
    Repeat,
    Refuse(Refusal),
}

/// Why a request is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Refusal {
    /// Signing is locked out until an operator adopts the identity.
    Latched,
    /// As far as this signer knows, another member signs. Every standby refuses with this.
    NotHolder,
    /// It has recorded that it signs nothing more in this term.
    Silent,
    /// Other content was signed at this height, round and step.
    Conflict,
    /// A later height, round or step was signed.
    Behind,
    /// At or below the start: another process may have signed here.
    BelowWindow,
    /// Above the confirmed ceiling: another term may sign here.
    AboveWindow,
    /// So far above the ceiling, or above any height that the chain can have reached, that the window is not raised to it
    /// either.
    Jump,
    /// The first signature of a hold is due, and the chain's signatures of this key are not read yet. Not decided here, but
    /// by the signer process, which reads them.
    Unread,
}

impl Refusal {
    /// Its name in metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Latched => "Latched",
            Self::NotHolder => "NotHolder",
            Self::Silent => "Silent",
            Self::Conflict => "Conflict",
            Self::Behind => "Behind",
            Self::BelowWindow => "BelowWindow",
            Self::AboveWindow => "AboveWindow",
            Self::Jump => "Jump",
            Self::Unread => "Unread",
        }
    }
}

/// Answers a request. After [`Answer::Sign`] the disk of the returned state must be durable before the signature is sent; a
/// process that cannot do that exits.
#[must_use]
pub fn decide(gate: &Gate, request: &Request, limits: &Limits) -> (Gate, Answer) {
    match request {
        Request::PubKey => (gate.clone(), Answer::PubKey),
        Request::Ping => (gate.clone(), Answer::Pong),
        Request::Sign(ask) => match sign(gate, ask, limits) {
            Ok(Some(entry)) => {
                let mut next = gate.clone();
                next.disk.last = Some(entry);
                (next, Answer::Sign)
            }
            Ok(None) => (gate.clone(), Answer::Repeat),
            Err(refusal) => (gate.clone(), Answer::Refuse(refusal)),
        },
    }
}

/// What to sign; `None` if the stored signature is the answer.
fn sign(gate: &Gate, ask: &Ask, limits: &Limits) -> Result<Option<Entry>, Refusal> {
    if gate.disk.locked_out.is_some() {
        return Err(Refusal::Latched);
    }
    if matches!(gate.part, Part::AwaitingAbsence(_)) {
        return Err(Refusal::BelowWindow);
    }
    let hold = gate.hold().ok_or(Refusal::NotHolder)?;
    if gate.is_silent(hold.term) {
        return Err(Refusal::Silent);
    }
    let key = gate.key(hold.term);
    match &gate.disk.last {
        Some(last) if last.key == key && last.at == ask.at => {
            return if same(last, ask) { Ok(None) } else { Err(Refusal::Conflict) };
        }
        Some(last) if last.key == key && ask.at < last.at => return Err(Refusal::Behind),
        // Signed by another process: this one never signs where that one did, whatever the record says.
        Some(last) if last.key != key && ask.at.height <= last.at.height => return Err(Refusal::Behind),
        Some(_) | None => {}
    }
    let height = ask.at.height;
    if height <= hold.start {
        Err(Refusal::BelowWindow)
    } else if height <= hold.ceiling {
        // The height belongs to this term only, wherever the chain is.
        Ok(Some(Entry { key, at: ask.at, content: ask.content }))
    } else if height > hold.ceiling.plus(limits.jump) || height > limits.reach {
        Err(Refusal::Jump)
    } else {
        Err(Refusal::AboveWindow)
    }
}

/// Whether the stored signature answers the request. The timestamp of a vote may differ.
fn same(last: &Entry, ask: &Ask) -> bool {
    let vote = ask.at.step != Step::Propose;
    last.content.what == ask.content.what && (vote || last.content.when == ask.content.when)
}
