//! PURE. Answers one message of the node, with a [`DoubleSignGuard`], or approves it for a [key store](super::key_store).
//!
//! The public key and pings are always answered, on a standby too: a node does not start without them. A request that
//! may not be signed gets a refusal, because a signer that does not answer would freeze its node.

use super::{
    double_sign_guard::{DoubleSignGuard, SigningDecision, SigningRequest},
    key::Signature,
    privval::{
        BlockId, Place, Proposal, Reply, Request, Timestamp, Vote, canonical, canonical::Signed, request::Unfit,
    },
};

/// One key on one chain.
#[derive(Debug)]
pub(crate) struct Validator {
    pub chain: String,
    pub public_key: [u8; 32],
}

/// A vote or a proposal, with the time that it is signed with.
#[derive(Clone, Debug)]
pub enum Approved<'a> {
    Vote(Vote<'a>),
    Proposal(Proposal<'a>),
}

#[derive(Clone, Copy, Debug)]
pub struct Signatures {
    pub message: Signature,
    pub extension: Option<Signature>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    PubKey,
    Ping,
    /// A vote or a proposal was signed as requested.
    Signed,
    /// A vote or a proposal got the time and the signature of an earlier one with the same content.
    SignedAgain,
    /// Refused by the guard.
    Refused,
    /// Not a valid vote or proposal: refused without asking the guard.
    Unfit,
    /// For another chain: refused without asking the guard.
    OtherChain,
    /// Approved by the guard, but the key store gave no valid signature in time.
    KeyStoreFailed,
}

struct Refusal {
    outcome: Outcome,
    why: String,
}

impl Validator {
    /// Appends the answer to `request` to `out`, unless it returns something to be signed first.
    pub fn decide<'a, A: DoubleSignGuard>(
        &self,
        request: Request<'a>,
        double_sign_guard: &mut A,
        out: &mut Vec<u8>,
    ) -> (Outcome, Option<Approved<'a>>) {
        let mut reply = |reply: Reply<'_>, outcome| {
            reply.write(out);
            (outcome, None)
        };
        match request {
            Request::Ping => reply(Reply::Pong, Outcome::Ping),
            // The bytes could be those of a vote, which would bypass the guard.
            Request::Bytes => reply(Reply::NoBytes("this signer signs only votes and proposals"), Outcome::Unfit),
            Request::PubKey { chain } => match self.of_chain(chain) {
                Ok(()) => reply(Reply::PubKey(&self.public_key), Outcome::PubKey),
                Err(Refusal { outcome, why }) => reply(Reply::NoPubKey(&why), outcome),
            },
            Request::Vote { chain, vote } => {
                let write_at = |time| canonical::vote(&self.chain, &Vote { time, ..vote.clone() });
                match self.ask(chain, vote.place(), vote.block, vote.time, write_at, double_sign_guard) {
                    Ok((outcome, time)) => (outcome, Some(Approved::Vote(Vote { time, ..vote }))),
                    Err(Refusal { outcome, why }) => reply(Reply::NoVote(&why), outcome),
                }
            }
            Request::Proposal { chain, proposal } => {
                let write_at = |time| canonical::proposal(&self.chain, &Proposal { time, ..proposal.clone() });
                match self.ask(chain, proposal.place(), proposal.block, proposal.time, write_at, double_sign_guard)
                {
                    Ok((outcome, time)) => (outcome, Some(Approved::Proposal(Proposal { time, ..proposal }))),
                    Err(Refusal { outcome, why }) => reply(Reply::NoProposal(&why), outcome),
                }
            }
        }
    }

    /// Whether a vote or a proposal is signed, and with which time. `write_at` gives its sign-bytes at a time.
    fn ask(
        &self,
        chain: &str,
        place: Result<Place, Unfit>,
        block: BlockId<'_>,
        time: Timestamp,
        write_at: impl Fn(Timestamp) -> Vec<u8>,
        double_sign_guard: &mut impl DoubleSignGuard,
    ) -> Result<(Outcome, Timestamp), Refusal> {
        self.of_chain(chain)?;
        let request = SigningRequest { place: place?, block, time, sign_bytes: &write_at(time) };
        match double_sign_guard.decide(&request) {
            SigningDecision::Sign => Ok((Outcome::Signed, time)),
            SigningDecision::SignAgain(earlier) => again(&earlier, write_at),
            SigningDecision::Refuse(why) => Err(Refusal { outcome: Outcome::Refused, why }),
        }
    }

    fn of_chain(&self, chain: &str) -> Result<(), Refusal> {
        if chain == self.chain {
            return Ok(());
        }
        Err(Refusal { outcome: Outcome::OtherChain, why: format!("this signer is for the chain {}", self.chain) })
    }
}

/// The time of the `earlier` sign-bytes, if the current request has the same sign-bytes at that time. The guard has already
/// checked this; the second check turns a bug there into a missed signature instead of a double signature.
fn again(earlier: &[u8], at: impl FnOnce(Timestamp) -> Vec<u8>) -> Result<(Outcome, Timestamp), Refusal> {
    match Signed::read(earlier) {
        Ok(Signed { time, .. }) if at(time) == earlier => Ok((Outcome::SignedAgain, time)),
        _ => Err(Refusal { outcome: Outcome::Refused, why: "a different message was signed here before".into() }),
    }
}

impl Approved<'_> {
    pub fn write_sign_bytes(&self, chain: &str) -> Vec<u8> {
        match self {
            Self::Vote(vote) => canonical::vote(chain, vote),
            Self::Proposal(proposal) => canonical::proposal(chain, proposal),
        }
    }

    /// An extension is signed again for each request: the application may have changed it, and two signed extensions are not a
    /// double signature.
    pub fn write_extension_bytes(&self, chain: &str) -> Option<Vec<u8>> {
        match self {
            Self::Vote(vote) if vote.is_extended() => Some(canonical::extension(chain, vote)),
            Self::Vote(_) | Self::Proposal(_) => None,
        }
    }

    /// Appends the answer with the key store's signatures. If it gave none, the guard's decision stands: it may have signed
    /// all the same.
    pub(crate) fn reply(
        self,
        outcome: Outcome,
        signed: &Result<Signatures, String>,
        out: &mut Vec<u8>,
    ) -> Outcome {
        match (self, signed) {
            (Self::Vote(vote), Ok(Signatures { message, extension })) => {
                let extension_signature = extension.as_ref().map_or(&[][..], |signature| signature);
                Reply::Vote(Vote { signature: message, extension_signature, ..vote })
            }
            (Self::Proposal(proposal), Ok(Signatures { message, .. })) => {
                Reply::Proposal(Proposal { signature: message, ..proposal })
            }
            (Self::Vote(_), Err(why)) => Reply::NoVote(why),
            (Self::Proposal(_), Err(why)) => Reply::NoProposal(why),
        }
        .write(out);
        if signed.is_ok() { outcome } else { Outcome::KeyStoreFailed }
    }
}

impl From<Unfit> for Refusal {
    fn from(unfit: Unfit) -> Self {
        Self { outcome: Outcome::Unfit, why: unfit.to_string() }
    }
}

impl Outcome {
    /// Its name in metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::PubKey => "pub_key",
            Self::Ping => "ping",
            Self::Signed => "signed",
            Self::SignedAgain => "signed_again",
            Self::Refused => "refused",
            Self::Unfit => "unfit",
            Self::OtherChain => "other_chain",
            Self::KeyStoreFailed => "key_store_failed",
        }
    }
}
