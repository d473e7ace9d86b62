//! A full node or a sentry works while it answers, with a recent block.

use super::{Downtime, Loss};
use crate::signal::{LastKnown, LatestValues, Mono, Progress, Signal};

/// What the polls of a pod show at one instant.
#[derive(Clone, Copy, Debug)]
pub struct Observed<'a> {
    pub values: &'a LatestValues,
    /// Its newest poll, if that has failed.
    pub failed_poll: Option<Downtime>,
    /// False during a sync, and if the policy has rules of its own for the head.
    pub judges_head: bool,
    /// Since when its blocks have been old, if no other head shows whose fault that is.
    pub unconfirmed_since: Option<Mono>,
    pub sequencing: super::Sequencing,
    pub block_time: u64,
    pub now: Mono,
}

impl Observed<'_> {
    pub(super) fn find_head(&self) -> Option<LastKnown> {
        self.values.read(Signal::Head, self.now).whole().filter(|_| self.judges_head)?;
        self.values.last_known(Signal::Head).next()
    }

    /// Its clients lack new blocks whether it has stalled or the chain has halted.
    pub(super) fn find_unconfirmed_stall(&self) -> Option<Downtime> {
        let since = self.unconfirmed_since?;
        let head = Self { judges_head: true, ..*self }.find_head()?;
        let from = since.min(head.since);
        let downtime =
            Downtime { is_proven: false, from, observed_at: head.until, ..Downtime::at(Loss::Blocks, self.now) };
        (self.now.since(from) >= crate::signal::slow_block(self.block_time)).then_some(downtime)
    }

    pub(super) fn find_old_head(&self) -> Option<Downtime> {
        let heads = &self.values.heads;
        let (loss, from) = match heads.progress() {
            Progress::Stands { since } => (Loss::Blocks, since),
            Progress::Loses { .. } if heads.was_near_the_head() == Some(false) => (Loss::Lag, self.now),
            _ => return None,
        };
        Some(Downtime { from, observed_at: self.find_head()?.until, ..Downtime::at(loss, self.now) })
    }
}
