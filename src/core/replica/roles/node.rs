//! A full node or a sentry works while it answers, with a recent block.

use mainstay_resources::policy::Severity;

use super::Lost;
use crate::{
    chain::NetworkView,
    health::{AgingValue, is_syncing},
    policy::{Policy, Rule, Trigger},
    replica::{Loss, Proof, Replica},
    signal::{LastKnown, Mono, Progress, Signal, Unknown, Value, slow_block},
};

/// What it takes to judge the head of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HeadWatch {
    /// Whether the policy has rules of its own for the head, which then decide alone.
    has_own_rules: bool,
    /// Since when the time of its newest block has not been recent.
    late_since: Option<Mono>,
    /// When it last did not say that it syncs.
    synced_at: Mono,
}

impl HeadWatch {
    pub(super) const fn adopt(&mut self, policy: &Policy) {
        self.has_own_rules = policy.written.head_rules;
    }
}

impl Replica {
    pub(super) fn follow_head(&mut self, block_time: u64, now: Mono) {
        let (watch, block_age) = (&mut self.role.head, self.values.last_known(Signal::BlockTimeSkew).next());
        let is_late = block_age.is_some_and(|age| age.micros / 1000 > slow_block(block_time).into());
        watch.late_since = is_late.then(|| watch.late_since.unwrap_or(now));
        watch.synced_at = if is_syncing(&self.values) { watch.synced_at } else { now };
    }

    /// Its newest poll, if that has failed. It stands for its whole interval, which is a third of the time that it is valid.
    pub(super) fn find_failed_poll(&self, now: Mono) -> Option<Lost> {
        let silent = self.rules.iter().find(|state| matches!(state.rule(), Rule { name, severity: Severity::Critical, trigger: Trigger::For(_), .. } if name == "preset/silent"))?;
        let sample = Some(silent.sample()).filter(|sample| now < sample.stale_at())?;
        let proof = match sample.shows {
            Ok(AgingValue::Value(Value::Whole(0)) | AgingValue::Unusable(_)) => Proof::Proven,
            Err(Unknown::Invalid(_) | Unknown::NoWitness) => Proof::Unproven,
            _ => return None,
        };
        let until = now.max(sample.asked_at.plus(sample.stale_after / 3));
        Some((Signal::Reachable, Loss { proof, from: sample.asked_at, until, observed_at: sample.observed_at }))
    }

    /// A failed poll, or a head that stands or falls behind.
    pub(super) fn judge_by_polls(&self, now: Mono) -> Option<Lost> {
        self.find_failed_poll(now).or_else(|| {
            let (signal, from) = match self.values.heads.progress() {
                Progress::Stands { since } => (Signal::Head, since),
                Progress::Loses { .. } => (Signal::HeadLag, self.values.heads.far_behind_since()?),
                _ => return None,
            };
            let head = self.find_head(now).filter(|_| !is_syncing(&self.values))?;
            Some((signal, Loss { from, observed_at: head.until, ..Loss::at(Proof::Proven, now) }))
        })
    }

    pub(super) fn find_head(&self, now: Mono) -> Option<LastKnown> {
        self.current(Signal::Head, now).filter(|_| !self.role.head.has_own_rules)?;
        self.values.last_known(Signal::Head).next()
    }

    /// Without another head to compare with, its clients lack new blocks whether it has stalled or the chain has halted. Agave says
    /// that it syncs once it has stood for long enough, so what counts is what it said when it got its head.
    pub(super) fn find_unconfirmed_stall(&self, view: &NetworkView, now: Mono) -> Option<Lost> {
        let watch = (view.reference.is_none() && !view.has_fresh_head).then_some(self.role.head)?;
        let head = self.find_head(now).filter(|head| head.since <= watch.synced_at)?;
        let from = watch.late_since.unwrap_or(now).min(head.since);
        let loss = Loss { from, observed_at: head.until, ..Loss::at(Proof::Unproven, now) };
        (now.since(from) >= slow_block(view.block_time)).then_some((Signal::Head, loss))
    }
}
