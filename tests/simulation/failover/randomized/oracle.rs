//! The log of every signature, kept outside the pods, and the rules that it must not violate.

use std::collections::BTreeMap;

use mainstay_signing::{
    Epoch, Height, Missing, Phase, Proof, Record, Term,
    signing::{Ask, Content, Key, Step},
};

/// Why a signing term was ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// An operator ordered it.
    Ordered,
    /// The process of the active signer has ended, or none ever claimed the term.
    Dead,
    StandsStill,
    /// It cannot reach the API server.
    CutOff,
    /// Its node is far behind the chain.
    Behind,
    /// Its pod was replaced, or deleted by force.
    PodGone,
    /// Its signing is locked out.
    Shut,
    /// Telemetry was false.
    FalseAlarm,
    /// Any other reason, such as an unavailable API server.
    Silent,
}

/// A failover that ended with a signature.
#[derive(Clone, Debug)]
pub struct Failover {
    pub cause: Cause,
    /// The name of the proof that ended the former term.
    pub proof: &'static str,
    /// From `Revoking` to the first signature of the next signer: milliseconds, and blocks.
    pub time: u64,
    pub blocks: u64,
}

/// A failover in progress.
#[derive(Clone, Copy, Debug)]
struct Under {
    epoch: Epoch,
    since: u64,
    head: u64,
    cause: Cause,
    proof: &'static str,
}

#[derive(Clone, Debug, Default)]
struct AtHeight {
    owner: Option<Key>,
    signed: Vec<(u32, Step, Content)>,
}

/// What was observed in a run.
#[derive(Clone, Debug, Default)]
pub struct Oracle {
    log: Vec<AtHeight>,
    ranges: BTreeMap<Term, (Height, Height)>,
    under: Option<Under>,
    /// The violations.
    pub violations: Vec<String>,
    pub conflicts: u64,
    pub signatures: u64,
    pub failovers: u64,
    /// Failovers that were followed by another one, or by an adoption, before the next signature.
    pub overtaken: u64,
    pub blocked: BTreeMap<Missing, u64>,
    pub done: Vec<Failover>,
    /// The last signature of the newest term: its time, term and height.
    pub last: Option<(u64, Term, Height)>,
}

impl Oracle {
    /// Checks a signature that was sent.
    pub fn signature(&mut self, now: u64, head: u64, key: Key, ask: &Ask) {
        let (at, content) = (ask.at, ask.content);
        let Some(index) = usize::try_from(at.height.0).ok().filter(|index| *index < 100_000) else {
            self.violations.push(format!("{now} ms: invalid height {} is signed", at.height.0));
            return;
        };
        if self.log.len() <= index {
            self.log.resize(index + 1, AtHeight::default());
        }
        let height = &mut self.log[index];
        let mut twice = false;
        match height.signed.iter().find(|(round, step, _)| (*round, *step) == (at.round, at.step)) {
            Some((.., other)) => twice = *other != content,
            None => height.signed.push((at.round, at.step, content)),
        }
        let owner = *height.owner.get_or_insert(key);
        if twice {
            self.conflicts += 1;
            self.violations.push(format!("{now} ms: {at:?} has two contents, of {owner:?} and {key:?}"));
        } else if owner != key {
            self.violations.push(format!("{now} ms: height {index} is signed by {owner:?} and {key:?}"));
        }
        let range = self.ranges.entry(key.term).or_insert((at.height, at.height));
        *range = (range.0.min(at.height), range.1.max(at.height));
        self.signatures += 1;
        self.signs(now, head, key.term, at.height);
    }

    /// A member signs, or a command that signs begins to run.
    pub fn signs(&mut self, now: u64, head: u64, term: Term, height: Height) {
        // A signature of a past term says nothing about the next one.
        if self.last.is_none_or(|(_, of, _)| of.epoch <= term.epoch) {
            self.last = Some((now, term, height));
        }
        if let Some(under) = self.under.take_if(|under| term.epoch > under.epoch) {
            let Under { cause, proof, .. } = under;
            self.done.push(Failover { cause, proof, time: now - under.since, blocks: head - under.head });
        }
    }

    /// The highest height that was signed in a term.
    pub fn last_of(&self, term: Term) -> Height {
        self.ranges.get(&term).map_or(Height(0), |(_, last)| *last)
    }

    /// Whether the chain has our votes for a block.
    pub fn has_voted(&self, height: u64, round: u32) -> bool {
        let all = usize::try_from(height).ok().and_then(|index| self.log.get(index));
        let voted = |step| {
            let of = |(its, of, content): &(u32, Step, Content)| {
                (*its, *of) == (round, step) && content.what != [0; 32]
            };
            all.is_some_and(|all| all.signed.iter().any(of))
        };
        voted(Step::Prevote) && voted(Step::Precommit)
    }

    /// Whether the key has a precommit in this round, for a block or for nil.
    pub fn has_precommitted(&self, height: u64, round: u32) -> bool {
        let all = usize::try_from(height).ok().and_then(|index| self.log.get(index));
        all.is_some_and(|all| all.signed.iter().any(|(of, step, _)| (*of, *step) == (round, Step::Precommit)))
    }

    /// Checks a write of the record.
    pub fn written(&mut self, now: u64, head: u64, old: &Record, new: &Record, cause: Option<Cause>) {
        if new.progress() <= old.progress() {
            self.violations.push(format!("{now} ms: a write does not advance the record: {old:?}, {new:?}"));
        }
        if new.adopted > old.adopted {
            self.adopted();
            return;
        }
        let blocked = |record: &Record| {
            if let Phase::Revoking { blocked, .. } = record.phase { blocked } else { None }
        };
        if let (None, Some(why)) = (blocked(old), blocked(new)) {
            *self.blocked.entry(why).or_default() += 1;
        }
        match (&old.phase, &new.phase) {
            (Phase::Active(_), Phase::Revoking { .. }) => {
                self.failovers += 1;
                self.overtaken += u64::from(self.under.is_some());
                let epoch = old.term.epoch;
                let cause = cause.expect("a cause");
                self.under = Some(Under { epoch, since: now, head, cause, proof: "" });
            }
            (Phase::Revoking { .. }, Phase::Fenced(proof)) => {
                self.under.iter_mut().for_each(|under| under.proof = name(proof));
            }
            _ => {}
        }
    }

    /// An operator adopts the identity.
    pub fn adopted(&mut self) {
        self.overtaken += u64::from(self.under.take().is_some());
    }

    /// Checks that the heights of different terms do not overlap.
    pub fn ends(&mut self) {
        let mut ranges: Vec<_> = self.ranges.iter().map(|(term, range)| (*range, *term)).collect();
        ranges.sort_unstable();
        for pair in ranges.windows(2) {
            if pair[0].0.1 >= pair[1].0.0 {
                self.violations.push(format!("the heights of {:?} and {:?} overlap", pair[0], pair[1]));
            }
        }
    }
}

const fn name(proof: &Proof) -> &'static str {
    match proof {
        Proof::SignerRefuses => "SignerRefuses",
        Proof::WindowFrozen => "WindowFrozen",
        Proof::AbsentFromCommits => "AbsentFromCommits",
        Proof::KubeletConfirmed(_) => "KubeletConfirmed",
        Proof::NodeOff(_) => "NodeOff",
        Proof::JobSucceeded => "JobSucceeded",
        Proof::Asserted => "Asserted",
    }
}
