//! The guard that keeps the threshold of a quorum.

use crate::{
    facts::{Blocked, QuorumFacts},
    fleet::{Member, PolicyEntry, Scope},
    health::HealthState,
    plan::Facts,
    plan::ledger,
    policy::WorkMetrics,
    replica::Replica,
    signal::{Mono, QuorumReport, Signal},
};

pub(crate) fn threshold_holds(facts: &Facts<'_>) -> Option<Blocked> {
    let QuorumFacts { threshold, others } = facts.target.quorum?;
    let Some(threshold) = threshold else {
        return Blocked::because(
            "it may still take part in a quorum whose threshold is unknown: write guard.quorum, or delete the pod yourself and keep its signing state",
        );
    };
    // The polls show the end of another member only seconds after its step.
    let locks = facts.ledger.seats.iter().filter(|lock| {
        ledger::limits_others(lock) && lock.policy.uid == facts.policy.id.uid && lock.slot != facts.target.slot
    });
    let left = others.saturating_sub(locks.count().try_into().unwrap_or(u32::MAX));
    Blocked::because(format!("its quorum needs {threshold} members, and without it {left} would be known to take part: repair the other members first")).filter(|_| left < threshold)
}

/// Who takes part: the members of a threshold signer, or the conductors of a rollup. One that is not known to take part does not
/// count, and one that is not known to have stopped is protected. A step hits the whole pod, whose member may have another policy.
pub(in crate::plan) fn find_quorum(target: Member<'_>) -> Option<QuorumFacts> {
    let Scope { fleet, policy, now, .. } = target.scope;
    if let Some((members, others)) = crate::plan::steps::restart::sequencers::count_conductors(target) {
        let threshold = policy.limits.quorum.map_or(members / 2 + 1, |quorum| quorum.threshold.into());
        return (threshold > 1)
            .then(|| QuorumFacts { threshold: Some(to_count(threshold)), others: to_count(others) });
    }
    // Most pods have no other policy, and a large one is spared the search.
    if fleet.selecting.get(&target.uid)?.len() < 2 && !target.is_in_quorum(policy) {
        return None;
    }
    let members = fleet.members_of(&target.uid, now).filter(|of| of.is_in_quorum(of.policy()));
    let member = members.max_by_key(|of| (of.policy().counts_work(), of.policy().limits.quorum.is_some()))?;
    member.scope.entry.count_members(&member, now.mono)
}

fn to_count(number: usize) -> u32 {
    number.try_into().unwrap_or(u32::MAX)
}

impl PolicyEntry {
    fn count_members(&self, target: &Replica, now: Mono) -> Option<QuorumFacts> {
        let (declared, own) = (self.policy.limits.quorum, self.signatures.find_counted(target));
        let working: Vec<_> = self
            .targets
            .values()
            .filter(|other| other.pod.uid != target.pod.uid && self.takes_part(other, now))
            .collect();
        let breach_of = |signal| target.health.find_firing(signal).map(|finding| finding.breach_since);
        let is_idle = breach_of(Signal::LastSignedAge).is_some() && own.is_none_or(|own| own.is_idle_alone);
        if is_idle || target.pod.finished || target.pod.is_pending() {
            return None;
        }
        let last_report = own.and_then(|own| own.quorum.as_deref());
        let threshold =
            last_report.and_then(|report| report.threshold).max(declared.map(|quorum| quorum.threshold.into()));
        // A member whose port is silent may still sign. Only the others can show that.
        let silent_since = breach_of(Signal::Reachable);
        let others = if WorkMetrics::find(&self.policy.sources).is_some_and(|work| !work.members.is_empty()) {
            // The pods of one policy may belong to several quorums, so only names count. A sibling takes the target's place in its list.
            let lists_target =
                |report: &&QuorumReport| last_report.is_some_and(|own| report.others.contains(&own.own_name));
            let report = self
                .find_report(target, now)
                .or_else(|| working.iter().filter_map(|other| self.find_report(other, now)).find(lists_target));
            report.map(|report| report.others.len()).or(silent_since.is_none().then_some(0))?
        } else {
            let are_all_here = declared.is_some_and(|quorum| usize::from(quorum.members) <= self.targets.len());
            // If it has stopped and was needed, the others stop too.
            let may_sign = |other: &Replica| {
                other.pod.uid != target.pod.uid
                    && self.signatures.find_counted(other).is_some_and(|key| key.signs && key.is_fresh(now))
            };
            let may_go_on = !working.is_empty() || self.targets.values().any(|other| may_sign(other));
            (silent_since.is_none() || (are_all_here && may_go_on)).then_some(())?;
            // With more pods than members, those that work may belong to another quorum.
            working.len().saturating_sub(
                declared.map_or(0, |quorum| self.targets.len().saturating_sub(quorum.members.into())),
            )
        };
        Some(QuorumFacts { threshold, others: to_count(others) })
    }

    fn takes_part(&self, member: &Replica, now: Mono) -> bool {
        let counted = self.signatures.find_counted(member);
        !member.pod.terminating
            && counted.map_or(member.health.kind == HealthState::Healthy, |key| {
                key.signs && key.has_answered && key.is_fresh(now) && key.has_signed_since(member.first_seen)
            })
    }

    fn find_report(&self, member: &Replica, now: Mono) -> Option<&QuorumReport> {
        self.signatures.find_counted(member).filter(|key| key.has_answered && key.is_fresh(now))?.quorum.as_deref()
    }
}
