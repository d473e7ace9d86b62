//! What a chain has ahead, and how fast it gets there.

use super::NamespaceChain;
use crate::{
    chain::{Voter, upgrade::count_plans, vote::Vote},
    signal::{Mono, Upgrade},
};

impl NamespaceChain {
    /// Follows the count of the heads.
    pub(super) fn follow_upgrades(&mut self, now: Mono) {
        let head = self.head.map(|head| head.height);
        let at_head = self.votes().find(|vote| head.is_some() && vote.counted == head);
        if let Some((height, made_at)) = head.zip(at_head.and_then(Vote::made_at)).filter(|_| !self.is_irregular) {
            self.measured.note(height, made_at);
        }
        let least = head.map(|head| head.saturating_sub(self.slow_block() / self.block_time()));
        let highest = self.votes().filter_map(|vote| vote.counted).max();
        let references = self.references.values().map(|(_, vote)| vote);
        let own = self.own.iter().map(|(voter, own)| (voter, &own.vote));
        self.upgrades.note(count_plans(references, own, least, now), head, highest, now);

        let forks = self.votes().filter(|vote| vote.counted.is_some()).map(|vote| vote.next_fork);
        let next_fork = forks.filter(|fork| *fork > 0).min().unwrap_or(0);
        let before = std::mem::replace(&mut self.next_fork, next_fork);
        if before > 0 && before != next_fork {
            self.former_fork = before;
        }
    }

    /// The highest head that a voter had when it last answered.
    pub fn last_head(&self) -> Option<u64> {
        self.votes().filter_map(Vote::last_head).max()
    }

    /// In milliseconds: as measured, or else as declared.
    pub fn block_time(&self) -> u64 {
        (self.time_for(1000) / 1000).max(1)
    }

    pub fn measured_block_time(&self) -> Option<u64> {
        self.measured.measured().map(|_| self.block_time())
    }

    /// The measured time, once it can be shown and compared.
    pub fn settled_block_time(&self) -> Option<u64> {
        self.measured.settled().map(|micros| (micros / 1000).max(1))
    }

    /// The time for so many blocks (milliseconds).
    pub fn time_for(&self, blocks: u64) -> u64 {
        let declared = || blocks.saturating_mul(self.block_time);
        self.measured.measured().map_or_else(declared, |micros| blocks.saturating_mul(micros) / 1000)
    }

    /// The next upgrade by height, as of the last refresh.
    pub fn upgrade(&self) -> Option<&Upgrade> {
        self.upgrades.next.as_ref()
    }

    pub fn is_upgrade_unconfirmed(&self, now: Mono) -> bool {
        self.upgrades.is_next_unconfirmed(now)
    }

    pub fn is_upgrade_unplanned(&self) -> bool {
        self.upgrades.is_next_unplanned()
    }

    pub fn passed_upgrade(&self) -> Option<&Upgrade> {
        self.upgrades.passed.as_ref()
    }

    /// A node that is far behind has the plan of its own height.
    pub fn upgrade_reported_by(&self, voter: &Voter) -> Option<&Upgrade> {
        self.own.get(voter)?.vote.last_upgrade()
    }

    /// Its Unix time in seconds.
    pub fn next_fork(&self) -> Option<u64> {
        Some(self.next_fork).filter(|fork| *fork > 0)
    }

    /// The Unix time of a fork that voters no longer have ahead. If that is in the future, the fork was called off.
    pub fn passed_fork(&self) -> Option<u64> {
        Some(self.former_fork).filter(|fork| *fork > 0)
    }

    pub fn restore_upgrades(&mut self, next: Option<Upgrade>, passed: Option<Upgrade>, now: Mono) {
        self.upgrades.restore(next, passed, now);
    }
}
