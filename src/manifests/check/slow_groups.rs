//! Failover groups that end a fault later than a plain restart would.

use mainstay_core::policy::Policy;
use mainstay_resources::{Duration, FailoverGroup};

/// The field of the policy, and what is wrong with it.
pub fn find_delay<'a>(
    policy: &Policy,
    mut groups: impl Iterator<Item = &'a FailoverGroup>,
) -> Option<(&'static str, &'static str)> {
    let step = policy.escalation.failover.as_ref()?;
    let group = groups.find(|group| {
        group.metadata.name.as_ref() == Some(&step.group)
            && group.metadata.namespace.as_ref().is_none_or(|namespace| *namespace == policy.id.namespace)
    })?;
    let (handover, first) = (&group.spec.handover, "spec.remediation.failover.first");
    if handover.keymanager.is_some() && step.first {
        Some((
            first,
            "a handover pauses the keys for 15 minutes, so this group is slower than a restart: leave it out",
        ))
    } else if policy.reads_commits() && !step.first {
        Some((
            first,
            "without it, missed blocks do not count, so this group is slower than a restart of a single validator: write first: true",
        ))
    } else if policy.escalation.restart.is_none() {
        Some((
            "spec.remediation",
            "a member that hangs stays so, and the next fault finds no standby: add restart: {}",
        ))
    } else if step.first && policy.limits.budget.iter().any(|limit| limit.actions < 4 && limit.per >= 3_600_000) {
        Some((
            "spec.guard.budget",
            "a fault costs a failover and a restart, so at the second a fit standby would wait: allow at least 4 actions",
        ))
    } else {
        None
    }
}

/// For `spec.window` of an identity. A restart ends a hang in about three minutes.
pub fn find_long_window(window: i64, block_time: Option<Duration>) -> Option<String> {
    let minutes = block_time?.as_millis().saturating_mul(window.try_into().ok()?) / 60_000;
    (minutes >= 5).then(|| format!("where commits do not renew its heights, a failover away from a signer that hangs takes up to {minutes} minutes, which is slower than a restart: lower it, unless the API server may be away for that long"))
}
