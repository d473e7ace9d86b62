//! What the journal of a policy says about its targets.

use std::sync::Arc;

use mainstay_resources::{LedgerSeat, NetworkLedgerSpec, NodeRemediation, Phase, reported::RemediationReason};

use crate::{
    facts::Blocked,
    plan::{Guard, Step, ledger},
    signal::{Mono, Now, Server},
    snapshot::{PolicySnapshot, Target},
};

/// Delay after a withdrawn attempt on the same pod, doubled with each up to the maximum (milliseconds).
const WITHDRAWN: u64 = 15_000;
const WITHDRAWN_AT_MOST: u64 = 600_000;
/// Delay after an operator rejected a step (milliseconds).
const REST_AFTER_NO: u64 = 3_600_000;

impl PolicySnapshot {
    /// Gives the targets the facts that only a new decision needs: a remediation that runs is not held to them.
    pub fn note_journal(&mut self, journal: &[Arc<NodeRemediation>], now: Now) {
        let running: Vec<_> = journal.iter().filter(|entry| !entry.phase().is_final()).collect();
        for target in &mut self.targets {
            for entry in running.iter().filter(|entry| entry.spec.target.slot == target.facts.slot) {
                target.under_way.has_any = true;
                target.under_way.holds_replica |= !Step::of(&entry.spec.action).resizes();
                target.under_way.awaits_approval |= entry.phase() == Phase::AwaitingApproval;
            }
            target.facts.stopped = stopped(journal, target);
            if target.may_need_a_step() {
                let blocked = |step| Some((step, withdrawn(journal, target, step, now)?));
                target.facts.withdrawn = Step::ALL.into_iter().filter_map(blocked).collect();
                target.facts.awaits_verification = awaits_verification(journal, target);
            }
        }
    }

    /// Counts pending entries as if they had their concurrency lock, so that 500 breaches do not create 500 entries.
    pub fn add_pending_locks(&self, ledger: &mut NetworkLedgerSpec, journal: &[Arc<NodeRemediation>]) {
        let namespace = &self.policy.id.namespace;
        for entry in journal {
            let slot = &entry.spec.target.slot;
            let step = Step::of(&entry.spec.action);
            let is_alike = |lock: &LedgerSeat| {
                if step.resizes() { Step::of_lock(lock) == Some(step) } else { ledger::holds_its_slot(lock) }
            };
            let mut locks = ledger.seats.iter().filter(|lock| is_alike(lock));
            let known = locks.any(|lock| lock.policy.namespace == *namespace && lock.slot == *slot);
            let waits = match entry.phase() {
                Phase::Pending => true,
                // A rotation that waits for approval does not block others.
                Phase::AwaitingApproval => !step.is_a_rotation(),
                _ => false,
            };
            if waits
                && !known
                && let Some(lock) = self.expected_lock(entry)
            {
                ledger.seats.push(lock);
            }
        }
    }

    /// The concurrency lock that an entry will take.
    pub fn expected_lock(&self, entry: &NodeRemediation) -> Option<LedgerSeat> {
        let step = Step::of(&entry.spec.action);
        ledger::expected(&self.policy, &entry.spec.target.slot, step, entry.reference())
    }
}

/// Mainstay's own entries for this pod that were withdrawn, newest first, up to the first that was not.
fn withdrawn_of<'a>(
    journal: &'a [Arc<NodeRemediation>],
    target: &Target,
    step: impl Fn(Step) -> bool,
) -> Vec<&'a NodeRemediation> {
    let ours = |entry: &&Arc<NodeRemediation>| {
        entry.spec.target.uid == target.facts.uid && !entry.spec.by_hand() && step(Step::of(&entry.spec.action))
    };
    let mut entries: Vec<_> = journal.iter().filter(ours).map(AsRef::as_ref).collect();
    entries.sort_by_key(|entry: &&NodeRemediation| std::cmp::Reverse(entry.spec.attempt));
    entries.into_iter().take_while(|entry| entry.phase() == Phase::Withdrawn).collect()
}

/// Blocks a step whose last attempt was withdrawn a short time ago: little can have changed since.
fn withdrawn(journal: &[Arc<NodeRemediation>], target: &Target, step: Step, now: Now) -> Option<Blocked> {
    let trail = withdrawn_of(journal, target, |of| of == step);
    let status = trail.first()?.status.as_ref()?;
    let at = Server(status.timeline.last()?.at.0.as_millisecond());
    if at.is_of_the_future(now.server) {
        return None;
    }
    let doublings = u32::try_from(trail.len() - 1).unwrap_or(u32::MAX).min(16);
    let rest = (WITHDRAWN << doublings).min(WITHDRAWN_AT_MOST);
    let rest = if status.reason == RemediationReason::Rejected.name() { REST_AFTER_NO } else { rest };
    let left = at.plus(rest).since(now.server);
    if left == 0 {
        return None;
    }
    let why = format!("the last attempt was withdrawn ({}), and is repeated later", status.message);
    Some(Blocked { why, until: Some(Mono(now.mono.0 + left)) })
}

/// Why the last attempt failed after all guards had passed, if an operator may have to fix that.
fn stopped(journal: &[Arc<NodeRemediation>], target: &Target) -> Option<String> {
    let last = withdrawn_of(journal, target, |step| step.can_be_requested() || step.spec().is_planned);
    let status = last.first()?.status.as_ref()?;
    let by_cluster = [Guard::DisruptionBudget.name(), Guard::LedgerFull.name(), RemediationReason::Refused.name()];
    by_cluster.contains(&status.reason.as_str()).then(|| format!("{}: {}", status.reason, status.message))
}

/// Whether the only running remediation of its replica has replaced the pod before it, or is a resync, which may prepare the
/// new data for an hour while this pod serves wrong ones, or has changed its image.
fn awaits_verification(journal: &[Arc<NodeRemediation>], target: &Target) -> bool {
    let of_replica = journal.iter().filter(|entry| entry.spec.target.slot == target.facts.slot);
    let running: Vec<_> =
        of_replica.filter(|of| !of.phase().is_final() && !Step::of(&of.spec.action).resizes()).collect();
    let [only] = running[..] else { return false };
    let step = Step::of(&only.spec.action);
    only.phase() == Phase::Verifying
        && (step.changes_the_image()
            || step.spec().replaces_the_pod && (target.pod.has_started_since(only) || step == Step::Resync))
}
