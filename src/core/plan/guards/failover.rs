//! The guards of a failover: whether another signer would help, and whether another may sign.

use super::checks;
use crate::{
    facts::{Blocked, GroupFacts, NodeFacts, PodFacts},
    plan::Facts,
    signal::Signal,
};

/// A pod that terminates normally ends its signing term itself; on a lost Kubernetes node it never terminates. The cache has
/// no nodes, so that only a live read decides.
pub(crate) fn moved(facts: &Facts<'_>) -> Option<Blocked> {
    let lost = facts.live.node != NodeFacts::Ready || facts.live.group == GroupFacts::Unread;
    match &facts.live.pod {
        PodFacts::Present(pod) if pod.uid == facts.target.uid && pod.terminating && lost => None,
        PodFacts::Present(_) | PodFacts::Gone => checks::moved(facts),
    }
}

/// A problem of the key or the chain affects every member; a full disk, a wrong clock and a process that exits affect only
/// one.
pub(crate) fn cause(facts: &Facts<'_>) -> Option<Blocked> {
    if let Some(refusal) = facts.target.refusal_to_sign.as_ref().filter(|_| !facts.target.by_hand) {
        return Blocked::because(format!("{refusal}; another signer would be in the same danger"));
    }
    let mut firing = facts.target.health.findings.iter().filter(|finding| finding.firing);
    let found = firing.find(|finding| finding.signal.is_some_and(is_everybodys))?;
    Blocked::because(format!("{}; another signer would have the same problem", found.evidence))
}

const fn is_everybodys(signal: Signal) -> bool {
    matches!(
        signal,
        Signal::Jailed
            | Signal::Tombstoned
            | Signal::BlockHash
            | Signal::AppHash
            | Signal::WalletBalance
            | Signal::WalletRunway
            | Signal::ClientExpiry
            | Signal::TrustingPeriodUsed
    )
}

/// The target is the active signer of the group, and another member may take over.
pub(crate) fn helps(facts: &Facts<'_>) -> Option<Blocked> {
    let group = facts.policy.escalation.failover.as_ref().map_or("that was requested", |step| &step.group);
    Blocked::because(match &facts.live.group {
        GroupFacts::Unread => return None,
        GroupFacts::Ready { automatic, .. } if *automatic || facts.target.by_hand => return None,
        GroupFacts::Ready { .. } => format!(
            "FailoverGroup {group} is not automatic: request the failover with `mainstay request failover {}`",
            facts.target.pod
        ),
        GroupFacts::Absent => format!("there is no FailoverGroup {group} in this namespace"),
        GroupFacts::Forbidden => {
            format!("Mainstay may not read FailoverGroup {group}: install the chart with failover.enabled=true")
        }
        GroupFacts::Foreign(why) => format!("FailoverGroup {group}: {why}"),
        GroupFacts::NoRecord => {
            format!("FailoverGroup {group} has no signing record: run `mainstay init` or `mainstay adopt`")
        }
        GroupFacts::Unreadable(why) => format!("the identity of FailoverGroup {group}: {why}"),
        GroupFacts::Shut(why) => why.clone(),
        GroupFacts::Moving(what) => format!("a handover is already in progress: {what}"),
        GroupFacts::NotHolder(member) => {
            format!("the active signer of FailoverGroup {group} is {member}, not this pod")
        }
        GroupFacts::NoStandby => format!("FailoverGroup {group} has no other member"),
    })
}
