//! A simulated cluster: one record, two members with a volume each, and signers that start and stop.

use std::sync::Arc;

use mainstay_signing::{
    Activation, Boot, Epoch, HandOver, Height, Phase, Pod, Proof, Record, Term,
    signing::{Disk, Gate, Key, Limits, Part},
};

use super::commits::{Commits, offer};

pub const MEMBERS: [&str; 2] = ["a", "b"];

/// What may happen, and how often.
#[allow(clippy::struct_excessive_bools)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scope {
    /// The highest height at which a signature is requested.
    pub heights: u64,
    /// The number of steps at each height.
    pub steps: usize,
    /// The last signing term.
    pub epochs: u64,
    /// How many processes start. None ever ends: a dead one does nothing more, and neither does one that is paused for ever.
    /// So every process is an orphan of the next one in its pod.
    pub boots: u8,
    /// How many writes of signers are in flight at once; with none, each arrives when it is sent.
    pub writes: usize,
    /// Whether writes of operator processes take time, too. These have no other state, so it makes no difference.
    pub slow_operators: bool,
    /// Whether the chain may need the key.
    pub shares: bool,
    /// How many pods are deleted by force; their processes run on.
    pub twins: u8,
    /// Whether what a signer made durable is there when the next one starts; else it is always lost.
    pub disks: bool,
    /// How many volumes are lost, or rolled back to a copy.
    pub losses: u8,
    /// How many processes are stopped gracefully.
    pub stops: u8,
    /// How many foreign signatures are seen, true or not.
    pub foreign: u8,
    /// Whether the chain may punish the key.
    pub slashes: bool,
    /// Whether the members are at two sites, whose operators see only their own pods and any report of the other.
    pub sites: bool,
    /// What is restored from a backup.
    pub restores: Restores,
    /// Whether an operator may adopt the identity after a pod that has stopped for good, during `Revoking`.
    pub adopts_after_stop: bool,
    /// How many heights a signer owns ahead of the chain.
    pub window: u64,
    /// How many heights a commit renews; with 0, the chain has no part.
    pub renewal: u64,
    /// How many renewals are offered to running terms, each with these heights or none. With 0, the first record has it.
    pub offers: u64,
    /// Whether an operator may adopt the identity at any time, and release a pod that has stopped for good.
    pub adopts_at_once: bool,
    pub releases: bool,
    /// Whether signers remember the most advanced record. Only restored records need it, and it multiplies the states.
    pub memory: bool,
}

/// What is restored from a backup, once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restores {
    Never,
    /// The record, at any time.
    Record,
    /// The record, while every running process has seen the newest one and keeps its disk.
    RecordThatAllKnow,
    /// The record, and an operator adopts the identity before any process reads it.
    RecordThenAdopted,
    /// A running process, with its memory.
    Process,
}

impl Scope {
    /// Two members, two signing terms and two process starts.
    pub const SMALL: Self = Self {
        heights: 2,
        steps: 1,
        epochs: 2,
        boots: 2,
        writes: 0,
        slow_operators: false,
        shares: false,
        twins: 0,
        disks: false,
        losses: 0,
        stops: 0,
        foreign: 0,
        slashes: false,
        sites: false,
        restores: Restores::Never,
        adopts_after_stop: false,
        window: 1,
        renewal: 0,
        offers: 0,
        adopts_at_once: false,
        releases: false,
        memory: false,
    };

    pub const fn limits(&self) -> Limits {
        // The node may be compromised, and report any height.
        Limits { window: self.window, jump: 100, reach: Height(u64::MAX) }
    }
}

/// A signer that runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Process {
    /// Which member's volume it writes to.
    pub member: usize,
    pub signer: Gate,
}

/// A write in flight. No process waits for the answer: a later read has the same effect.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Write {
    /// The process that sent it; `None` for an operator process.
    pub by: Option<Boot>,
    pub next: Record,
    /// Whether it is accepted whatever the record says by now. Only mutations do that.
    pub blind: bool,
}

/// A signature that was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Signature {
    pub key: Key,
    pub content: u8,
}

/// The properties that were violated.
#[expect(clippy::struct_excessive_bools, reason = "each is a property of its own")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Violations {
    /// One height, round and step has two contents.
    pub doubled: bool,
    /// One height has signatures of two processes.
    pub shared: bool,
    /// A write did not advance the record.
    pub backwards: bool,
    /// A term began with a disabled key that was not adopted.
    pub reopened: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ModelState {
    pub record: Record,
    pub writes: Vec<Write>,
    pub processes: Vec<Process>,
    pub pods: [Arc<Pod>; 2],
    pub disks: [Disk; 2],
    /// A copy of a volume, which can be restored.
    pub kept: Option<(usize, Disk)>,
    pub kept_record: Option<Record>,
    pub kept_process: Option<Process>,
    /// The first signature at each height and step.
    pub signed: Vec<Option<Signature>>,
    pub commits: Commits,
    pub violations: Violations,
    pub next_boot: u8,
    pub twins: u8,
    pub losses: u8,
    pub stops: u8,
    pub foreign: u8,
    pub restored: bool,
}

impl ModelState {
    /// There is no active signer. A process that never was one does not differ from one that has not started yet.
    pub fn new(scope: &Scope) -> Self {
        let pods = [0, 1].map(|member| Arc::new(pod(member, 0)));
        let mut fresh = Record::adopted(Epoch(0), Activation(0), Height(0));
        if scope.renewal > 0 && scope.offers == 0 {
            fresh.renewal = Some(offer(&fresh, scope.renewal).renewal);
            fresh.phase = Phase::Fenced(Proof::AbsentFromCommits);
        }
        Self {
            record: fresh,
            writes: Vec::new(),
            processes: Vec::new(),
            pods,
            disks: [Disk::default(), Disk::default()],
            kept: None,
            kept_record: None,
            kept_process: None,
            signed: vec![None; usize::try_from(scope.heights).expect("few") * scope.steps],
            commits: Commits::default(),
            violations: Violations::default(),
            next_boot: 0,
            twins: 0,
            losses: 0,
            stops: 0,
            foreign: 0,
            restored: false,
        }
    }

    /// The highest height that was signed: the best that telemetry can show.
    pub fn head(&self, scope: &Scope) -> Height {
        let highest = self.signed.iter().rposition(Option::is_some).map_or(0, |index| index / scope.steps + 1);
        Height(u64::try_from(highest).expect("few"))
    }

    /// The highest height that was signed in the term of the record: what the state of its pod shows.
    pub fn signed_last(&self, scope: &Scope) -> Height {
        let here = |signature: &Option<Signature>| signature.as_ref().is_some_and(|of| of.key.term == self.term());
        let highest = self.signed.iter().rposition(here).map_or(0, |index| index / scope.steps + 1);
        Height(u64::try_from(highest).expect("few"))
    }

    /// How many signatures this term has.
    pub fn signed_in(&self, epoch: u64) -> usize {
        self.signed.iter().flatten().filter(|signature| signature.key.term.epoch == Epoch(epoch)).count()
    }

    /// Forgets what has no effect any more, so that states that differ in nothing else are one.
    pub fn forget(&mut self, scope: &Scope) {
        if scope.restores != Restores::Never {
            return;
        }
        for Process { signer, .. } in &mut self.processes {
            if !scope.memory {
                signer.disk.known = None;
            }
            // A past term does not come back, and a process that still believes in it can do nothing more once it has signed
            // all that it owns.
            let over = match signer.part {
                Part::Idle => true,
                Part::Bidding { term, .. } | Part::Done(term) => term != self.record.term,
                Part::AwaitingAbsence(hold) => hold.term != self.record.term,
                Part::Holding(hold) => {
                    let rest = hold.ceiling > signer.signed_at_most(&hold) || scope.steps > 1 || scope.renewal > 0;
                    hold.term != self.record.term && (signer.is_silent(hold.term) || !rest)
                }
            };
            if over {
                signer.part = Part::Idle;
            }
            // An entry of another term can only cause refusals.
            let term = signer.hold().map(|hold| hold.term);
            signer.disk.silent = signer.disk.silent.filter(|key| scope.disks || Some(key.term) == term);
            signer.disk.last = signer.disk.last.take().filter(|last| scope.disks || Some(last.key.term) == term);
        }
    }

    /// Where a process may start and take part: in the pod that the record names, even if it was deleted by force.
    pub fn wanted(&self) -> Option<(usize, Arc<Pod>)> {
        let Phase::Active(holder) = &self.record.phase else { return None };
        let member = MEMBERS.iter().position(|name| *name == holder.pod.member)?;
        Some((member, holder.pod.clone()))
    }

    /// A number that no activation has had, not even a forgotten one.
    pub fn draw(&self, member: usize) -> Activation {
        let member = u128::try_from(member).expect("few");
        Activation(u128::from(self.record.term.epoch.0) * 4 + member * 2 + u128::from(self.restored) + 1)
    }

    pub fn term(&self) -> Term {
        self.record.term
    }

    pub const fn hand_over() -> HandOver {
        HandOver::Gate
    }
}

/// A member's pod; every forced deletion leads to another one.
pub fn pod(member: usize, twin: u8) -> Pod {
    let name = MEMBERS[member];
    Pod { member: name.into(), uid: format!("{name}{twin}"), node: name.into() }
}
