//! The end of a run. Once faults have stopped, a member signs again soon, or the obstacle is known.

use mainstay_signing::{Height, Missing, Phase, Share, orders::Kind};

use super::{
    cluster::Cluster,
    events::{Actor, Event},
    members::Process,
};

/// The time between two interventions of an operator (milliseconds).
const LOOK: u64 = 60_000;
/// How many times an operator intervenes.
const INTERVENTIONS: u8 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum End {
    Signs,
    Blocked(Missing),
    /// The chain needs this key at a height that a process had begun to sign when it ended, and that no other may sign.
    HaltedInside,
    /// The chain needs this key at an unsigned height of an earlier term: it was sealed by a process that had lost its
    /// state, or an operator adopted the identity above the head.
    HaltedBelow,
    /// The key is disabled, or every signer is locked out.
    LockedOut,
    /// No member signs, without a known reason: an error of the protocol.
    NoSigner,
}

#[derive(Clone, Copy, Debug)]
pub struct Deadline {
    /// When faults stopped, and the head then.
    from: u64,
    begin: u64,
    /// The head and the time by which a member signs.
    head: u64,
    until: u64,
    interventions: u8,
}

impl Cluster {
    /// Repairs everything that can be repaired.
    pub fn stop_faults(&mut self) {
        self.faults_stopped = true;
        self.log(|_| "faults stop".into());
        self.api.down_until = self.api.down_until.min(self.now + 1_000);
        for which in 0..self.processes.len() {
            let actor = Actor::Process(which);
            self.client(actor).cut = false;
            self.processes[which].lag = 0;
            self.resume(actor);
        }
        for which in 0..2 {
            let actor = Actor::Operator(which);
            self.client(actor).cut = false;
            self.resume(actor);
            self.operator_starts(which);
        }
        for member in 0..self.members.len() {
            self.members[member].off_until = 0;
            self.push(500, Event::Starts(member));
            self.push(15_000, Event::Starts(member));
        }
        let (from, begin) = (self.now, self.chain.head);
        self.deadline = Some(Deadline { from, begin, head: 0, until: 0, interventions: INTERVENTIONS });
        self.postpone();
        self.push(LOOK, Event::Intervention);
    }

    /// Moves the deadline for signing past the reserved heights, two more windows, and two minutes of blocks.
    fn postpone(&mut self) {
        let moments = 120_000 / self.parameters.block;
        let confirmed = self.api.record.bound().max(Height(self.chain.head + 1 + self.parameters.window));
        if let Some(deadline) = &mut self.deadline {
            deadline.head = confirmed.0 + 2 * self.parameters.window + moments;
            deadline.until = self.now + 300_000;
        }
    }

    /// An operator helps where needed: ends what is left of the revoked pod, and confirms that; or adopts the identity if
    /// the key is disabled for a signature that never existed.
    pub fn interventions(&mut self) {
        let Some(Deadline { interventions, .. }) = self.deadline.as_mut() else { return };
        if *interventions == 0 {
            return;
        }
        *interventions -= 1;
        self.push(LOOK, Event::Intervention);
        let epoch = self.api.record.term.epoch;
        if let Phase::Revoking { holder, blocked: Some(blocked) } = self.api.record.phase.clone() {
            let uid = holder.pod.uid.clone();
            for which in 0..self.processes.len() {
                if self.processes[which].pod.uid == uid {
                    self.ends(which);
                }
            }
            self.interventions += 1;
            let wish = match blocked {
                // The state of the ended pod shows what it signed last.
                Missing::ChainNeedsUs => Kind::AdoptAfter {
                    uid,
                    floor: self.oracle.last_of(self.api.record.term).max(self.api.record.floor),
                },
                Missing::Proof => Kind::Release(uid),
            };
            self.order(wish, epoch);
            self.postpone();
            if let Some(member) = self.members.iter().position(|member| member.pod.uid == holder.pod.uid) {
                self.push(500, Event::Replaced(member));
            }
        } else if let Some(uid) = self.waits_in_a_window() {
            // A killed signer does not seal: an operator reads its state once the failover is blocked.
            for which in 0..self.processes.len() {
                if self.processes[which].pod.uid == uid {
                    self.ends(which);
                }
            }
            self.interventions += 1;
            self.order(Kind::Switch(None), epoch);
            self.postpone();
        } else if self.is_disabled() {
            self.adopt();
            self.postpone();
        }
    }

    /// The active signer's pod, if the chain needs a height that its former process owned and did not sign.
    fn waits_in_a_window(&self) -> Option<String> {
        let Phase::Active(holder) = &self.api.record.phase else { return None };
        let (head, term) = (self.chain.head, self.api.record.term);
        let needed = self.parameters.share != Share::Small && self.oracle.last_of(term).0 <= head;
        let process = self.processes.iter().filter(|process| process.client.alive).filter_map(Process::hold);
        let above = process.into_iter().any(|hold| hold.term == term && hold.start.0 > head);
        let open = self.api.record.shut.is_none();
        (open && needed && above && self.is_within_its_term()).then(|| holder.pod.uid.clone())
    }

    /// Whether the next height belongs to the current term. Else it belongs to an earlier one, which was sealed above it by
    /// a process that could not know what another had signed: no member signs it any more.
    pub fn is_within_its_term(&self) -> bool {
        self.api.record.floor.0 <= self.chain.head
    }

    fn is_disabled(&self) -> bool {
        let newest = self.members.iter().filter_map(|member| member.newest);
        self.api.record.shut.is_some() || newest.into_iter().all(|which| self.processes[which].is_locked_out())
    }

    /// Whether the active signer could sign the next height but one.
    fn starts_just_above(&self) -> bool {
        let holding = self.processes.iter().filter(|process| process.client.alive).filter_map(Process::hold);
        let mut here = holding.filter(|hold| hold.term == self.api.record.term);
        here.any(|hold| hold.start.0 == self.chain.head + 1)
    }

    /// Whether the next height was signed in this term, in a round that failed.
    fn has_begun(&self) -> bool {
        self.oracle.last_of(self.api.record.term).0 > self.chain.head
    }

    pub fn end(&self) -> Option<End> {
        let Deadline { from, begin, head, until, .. } = self.deadline?;
        let active = matches!(self.api.record.phase, Phase::Active(_));
        if active
            && let Some((at, term, height)) = self.oracle.last
            && (at > from && height.0 > begin && term == self.api.record.term)
        {
            return Some(End::Signs);
        }
        let by_time = self.parameters.launcher.is_some() || self.parameters.share != Share::Small;
        if by_time && self.now < until || !by_time && self.chain.head < head {
            return None;
        }
        Some(match self.api.record.phase {
            Phase::Revoking { blocked: Some(why), .. } => End::Blocked(why),
            _ if self.is_disabled() => End::LockedOut,
            _ if self.parameters.share != Share::Small && (self.starts_just_above() || self.has_begun()) => {
                End::HaltedInside
            }
            _ if self.parameters.share != Share::Small => End::HaltedBelow,
            _ => End::NoSigner,
        })
    }
}
