//! A full node or a sentry works while it answers, with a recent block.

use super::{Loss, Proof, Span};
use crate::signal::{LastKnown, LatestValues, Mono, Progress, Signal};

/// What the polls of a pod show at one instant.
#[derive(Clone, Copy, Debug)]
pub struct Observed<'a> {
    pub values: &'a LatestValues,
    /// Its newest poll, if that has failed.
    pub failed_poll: Option<Span>,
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
    pub(super) fn find_unconfirmed_stall(&self) -> Option<Span> {
        let since = self.unconfirmed_since?;
        let head = Self { judges_head: true, ..*self }.find_head()?;
        let from = since.min(head.since);
        let span = Span { from, observed_at: head.until, ..Span::at(Loss::Blocks, Proof::Unproven, self.now) };
        (self.now.since(from) >= crate::signal::slow_block(self.block_time)).then_some(span)
    }

    pub(super) fn find_old_head(&self) -> Option<Span> {
        let heads = &self.values.heads;
        let (loss, from) = match heads.progress() {
            Progress::Stands { since } => (Loss::Blocks, since),
            Progress::Loses { .. } => (Loss::Lag, heads.far_behind_since()?),
            _ => return None,
        };
        Some(Span { from, observed_at: self.find_head()?.until, ..Span::at(loss, Proof::Proven, self.now) })
    }
}
