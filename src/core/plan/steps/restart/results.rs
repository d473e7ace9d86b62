//! Whether restarts and failovers have helped, by the journal and the health of their replicas.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_resources::{NodeRemediation, Phase, reported::RemediationReason};

use crate::{
    facts::{Pace, PastFacts, Recurrence, Results, StepResult, Trial, time_to_have_helped},
    fleet::{Member, Scope},
    health::{Finding, HealthState},
    journal::{acted_at, changed_at},
    pod::Place,
    policy::Policy,
    replica::WorkPeriods,
    signal::{Mono, Server, Signal},
    snapshot::{PolicySnapshot, Target},
};

/// Milliseconds.
const DAY: u64 = 86_400_000;
/// An older restart of a sibling (milliseconds) is no trial. The slowest preset verifies one for 45 minutes.
const TRIAL_COUNTS_FOR: u64 = 3_600_000;
/// A sibling has to work for this long (milliseconds) while the target still fails. Otherwise their common cause may have ended.
const TRIAL_WORKS_FOR: u64 = 4_000;
/// A new process has seen a pod that works within this time (milliseconds).
const SEEN_WITHIN: u64 = 60_000;

/// The steps that were taken, each with its time, oldest first.
type Steps<'a> = Vec<(Server, &'a NodeRemediation)>;

/// The last restart of a replica that has a pod.
struct LastRestart<'a> {
    step: &'a NodeRemediation,
    at: Mono,
    /// The pod that it has made.
    replacement: Option<&'a Target>,
}

fn list_taken<'a>(policy: &Policy, journal: &'a [Arc<NodeRemediation>]) -> Steps<'a> {
    let own = journal.iter().filter(|step| step.serves(&policy.id));
    let mut taken: Steps<'_> = own.filter_map(|step| Some((acted_at(step)?, &**step))).collect();
    taken.sort_by_key(|(at, _)| *at);
    taken
}

/// Returns for each target when it last did its work.
pub(in crate::plan) fn note_results(scope: Scope<'_>, snapshot: &mut PolicySnapshot) -> Vec<Mono> {
    let Scope { policy, journal, now, .. } = scope;
    let taken = list_taken(policy, journal);
    let mut restarts = BTreeMap::<&str, Steps<'_>>::new();
    for (at, step) in taken.iter().filter(|(_, step)| step.spec.action.restart.is_some()) {
        restarts.entry(&step.spec.target.slot).or_default().push((*at, step));
    }
    let is_overloaded = snapshot.is_overloaded(now.mono);
    let signer = snapshot.group.as_ref().and_then(|group| group.signer.as_ref());
    let mut worked_at = Vec::with_capacity(snapshot.targets.len());
    for target in &mut snapshot.targets {
        let last = restarts.get(target.facts.slot.as_str()).and_then(|own| own.last());
        let known = scope.get(&target.uid);
        let periods = known.map_or_default(|known| list_work(known, last));
        // In an overload no pod is healthy, and each works until its last answer.
        let answered_at = target.answers.last.filter(|_| is_overloaded);
        worked_at
            .push(periods.iter().flatten().map(|(_, until)| *until).chain(answered_at).max().unwrap_or_default());
        let is_standby = signer.is_some_and(|signer| *signer != target.facts.uid);
        let restarted_at = last.map(|(at, _)| now.mono_at(*at));
        target.facts.past = describe_past(policy, target, periods, restarted_at, is_standby);
        // In an overload every pod works for a while, and then is silent for long enough to fire its rule.
        target.facts.past.is_dead &= !is_overloaded;
        if known.is_some_and(Member::is_dead) && target.facts.pace != Some(Pace::Signs) {
            (target.facts.past.is_idle, target.facts.past.is_dead) = (true, true);
        }
    }

    let replicas: BTreeMap<_, _> = snapshot
        .targets
        .iter()
        .filter(|target| !target.pod.terminating && restarts.contains_key(target.facts.slot.as_str()))
        .map(|target| (target.facts.slot.as_str(), target))
        .collect();
    let mut results = judge_failovers(policy, &taken, now.server);
    let mut last_restarts = Vec::new();
    for (replica, own) in &restarts {
        let Some(&(at, step)) = own.last() else { continue };
        let replacement = replicas.get(replica).copied().filter(|target| target.pod.has_started_since(step));
        let last = LastRestart { step, at: now.mono_at(at), replacement };
        results.extend(judge_restarts(policy, own, &last, now.server));
        last_restarts.push(last);
    }
    let trials: Vec<_> = snapshot
        .targets
        .iter()
        .zip(&worked_at)
        .map(|(target, worked_at)| find_trial(target, *worked_at, &last_restarts, now.mono))
        .collect();
    for (target, trial) in snapshot.targets.iter_mut().zip(trials) {
        // A member of a quorum that answers may only wait for the one that was tried.

        let may_wait = target.is_in_quorum(policy) && trial == Trial::Unrelated && !target.facts.hung;
        target.facts.past.trial = if may_wait { Trial::Open } else { trial };
    }
    snapshot.results = results;
    worked_at
}

/// The last two periods in which a replica is known to have worked.
fn list_work(target: Member<'_>, last_restart: Option<&(Server, &NodeRemediation)>) -> [Option<(Mono, Mono)>; 2] {
    let Scope { entry, now, .. } = target.scope;
    // The time before this process counts as work: a restart too many costs less than a validator that stays down.
    let verified_at = last_restart.and_then(|(acted_at, step)| {
        let (acted_at, ended_at) = (now.mono_at(*acted_at), changed_at(step).map(|at| now.mono_at(at)));
        match ended_at.filter(|at| step.phase().is_final() && *at < entry.since) {
            Some(at) => (step.phase() == Phase::Succeeded).then_some(at),
            // No process has seen the end of its verification.
            None => Some(acted_at.max(entry.unwatched_since)).filter(|at| *at < entry.since),
        }
    });
    let unseen = verified_at.map(|at| (at, entry.since));
    let Some(WorkPeriods { since, until, former }) = target.past.work else {
        return [unseen, None];
    };
    let is_first = since >= entry.since && since.since(entry.since) < SEEN_WITHIN;
    let since = verified_at.filter(|_| is_first).unwrap_or(since);
    let unnoticed = target.health.critical().map(|finding| target.time_unnoticed(finding)).max();
    let unnoticed = unnoticed.unwrap_or(0);
    // The first attestation after a restart is seen as late as the last one.
    let restarted_at = last_restart
        .filter(|(_, step)| {
            step.phase() == Phase::Succeeded && entry.policy.counts_attestations() && unnoticed > 0
        })
        .map(|(at, _)| now.mono_at(*at))
        .filter(|at| *at < since && former.is_none_or(|(_, until)| until < *at));
    let length = |(since, until): &(Mono, Mono)| until.since(*since);
    let before =
        former.filter(|(_, until)| Some(*until) > verified_at).into_iter().chain(unseen).max_by_key(length);
    let newest = (restarted_at.unwrap_or(since), Mono(until.0.saturating_sub(unnoticed)));
    [before.or(former), Some(newest)]
}

fn describe_past(
    policy: &Policy,
    target: &Target,
    periods: [Option<(Mono, Mono)>; 2],
    restarted_at: Option<Mono>,
    is_standby: bool,
) -> PastFacts {
    let (long, periods) = (time_to_have_helped(policy.role), || periods.into_iter().flatten());
    let long_periods = periods().filter(|(since, until)| until.since(*since) >= long);
    let work_since = |at: Mono| periods().map(|(since, until)| until.since(since.max(at))).max().unwrap_or(0);
    let (facts, work_since_restart) = (&target.facts, restarted_at.map(work_since));
    let has_worked = !facts.never_healthy && work_since_restart != Some(0);
    PastFacts {
        is_idle: is_standby || does_no_work(target),
        is_dead: (facts.hung || facts.down) && has_worked && does_no_work(target),
        is_unreliable: target.past.is_unreliable(),
        is_standby,
        long_work_at: long_periods.map(|(_, until)| Mono(until.0 - long)).max(),
        work_since_restart,
        trial: Trial::Open,
    }
}

fn does_no_work(target: &Target) -> bool {
    use Signal::{FeedOverdue, Head, LastSignedAge, Reachable, RelayEventsAge, RelayLag};
    let stops_the_work = |finding: &Finding| {
        !finding.intermittent
            && matches!(
                finding.signal,
                Some(Reachable | Head | LastSignedAge | RelayEventsAge | RelayLag | FeedOverdue)
            )
    };
    let mut firing = target.facts.health.firing().filter(|finding| !finding.clearing);
    target.facts.pace != Some(Pace::Signs)
        && firing.any(|finding| stops_the_work(finding) || target.live.pod.place() == Place::Out)
}

/// Whether the next fault began long enough after the success of a step.
fn has_lasted(policy: &Policy, step: &NodeRemediation, next_fault: Server) -> bool {
    // A validator client works for up to an epoch before it attests.
    let began = if policy.counts_attestations() { acted_at(step) } else { changed_at(step) };
    step.phase() == Phase::Succeeded
        && began.is_some_and(|at| next_fault.since(at) >= time_to_have_helped(policy.role))
}

/// A failover has helped if the key then stayed with the new member.
fn judge_failovers(policy: &Policy, taken: &Steps<'_>, now: Server) -> Results {
    let failovers: Vec<_> = taken.iter().filter(|(_, step)| step.spec.action.failover.is_some()).collect();
    let judge = |(index, (at, step)): (usize, &&(Server, &NodeRemediation))| {
        let next = failovers.get(index + 1).map_or(now, |(at, _)| *at);
        let result = if has_lasted(policy, step, next) || step.spec.action.find_planned_switch().is_some() {
            StepResult::Helped
        } else {
            StepResult::UnprovenFailover
        };
        Some((step.metadata.uid.clone().filter(|_| now.since(*at) < DAY)?, result))
    };
    failovers.iter().enumerate().filter_map(judge).collect()
}

fn has_relapsed(step: &NodeRemediation) -> bool {
    step.status.as_ref().is_some_and(|status| status.reason == RemediationReason::Relapsed.name())
}

/// `own`: those of one replica.
fn judge_restarts(policy: &Policy, own: &Steps<'_>, last: &LastRestart<'_>, now: Server) -> Results {
    let work = last.replacement.and_then(|target| target.facts.past.work_since_restart);
    let judge = |(index, (at, step)): (usize, &(Server, &NodeRemediation))| {
        let result = match own.get(index + 1) {
            Some((_, next)) if has_lasted(policy, step, Server(next.spec.breach_at)) => StepResult::Helped,
            None if work >= Some(time_to_have_helped(policy.role)) => StepResult::Helped,
            None if last.find_working().is_some() => StepResult::Works,
            _ if step.phase() == Phase::Succeeded || has_relapsed(step) => StepResult::Relapsed,
            _ => StepResult::Unproven,
        };
        Some((step.metadata.uid.clone().filter(|_| now.since(*at) < DAY)?, result))
    };
    own.iter().enumerate().filter_map(judge).collect()
}

impl LastRestart<'_> {
    fn find_working(&self) -> Option<&Target> {
        self.replacement.filter(|target| target.facts.health.kind == HealthState::Healthy)
    }
}

/// A restart is the trial for the siblings that had stopped working before it.
fn find_trial(target: &Target, worked_at: Mono, restarts: &[LastRestart<'_>], now: Mono) -> Trial {
    let facts = &target.facts;
    if !facts.past.is_idle || facts.health.kind != HealthState::Unhealthy {
        return Trial::Open;
    }
    let of_siblings = || restarts.iter().filter(|restart| restart.step.spec.target.slot != facts.slot);
    let trials = || of_siblings().filter(|restart| restart.at >= worked_at);
    let failing = || facts.health.firing().filter(|finding| !finding.clearing);
    let has_passed = |restart: &LastRestart<'_>| {
        let Some(sibling) = restart.find_working().map(|sibling| &sibling.facts) else { return false };
        let is_ended = |finding: &Finding| {
            // An answer shows the end of a hang. The first attestation may take minutes more.
            restart.step.spec.rules.contains(&finding.rule)
                && (!sibling.never_healthy || finding.signal == Some(Signal::Reachable))
                && finding.observed_at.since(sibling.health.since) >= TRIAL_WORKS_FOR
        };
        now.since(restart.at) < TRIAL_COUNTS_FOR && failing().any(is_ended)
    };
    let is_unhelped = |restart: &LastRestart<'_>| restart.find_working().is_none_or(|of| of.facts.never_healthy);
    if trials().any(|restart| restart.step.phase() == Phase::Failed && is_unhelped(restart)) {
        Trial::Open
    } else if trials().any(has_passed) {
        Trial::Passed
    } else if trials().next().is_none() && of_siblings().any(is_unhelped) {
        Trial::Unrelated
    } else {
        Trial::Open
    }
}

/// A fault that keeps returning, and the change before which it did not happen. `None` if its replica has needed no repair within a day, or since Mainstay last changed its image.
pub(in crate::plan) fn find_recurrence(target: Member<'_>) -> Option<Recurrence> {
    let (Scope { entry, now, .. }, own) = (target.scope, target.steps().filter(|step| !step.spec.by_hand()));
    let taken = own.filter_map(|step| Some((acted_at(step)?, &step.spec))).collect::<Vec<_>>();
    let switched_at = taken.iter().filter(|(_, spec)| spec.action.image().is_some()).map(|(at, _)| *at).max();
    // A restart without a rule is for a partner, and one after a failover for the same fault.
    let count = |is_wanted: &dyn Fn(Server) -> bool| {
        let wanted = || taken.iter().filter(|(at, _)| is_wanted(*at)).map(|(_, spec)| spec);
        let restarts = wanted().filter(|spec| spec.action.restart.is_some() && !spec.rules.is_empty());
        restarts.count().max(wanted().filter(|spec| spec.action.fails_over_after_a_fault()).count())
    };
    let repairs =
        Some(count(&|at| now.server.since(at) < DAY && Some(at) > switched_at)).filter(|all| *all > 0)?;
    let change = target.describe_last_change(&entry.policy, now.mono).filter(|(_, changed_at)| {
        count(&|at| now.mono_at(at) < *changed_at && changed_at.since(now.mono_at(at)) < DAY) == 0
    });
    Some(Recurrence { repairs, change: change.map(|(what, _)| what) })
}

pub(in crate::plan) fn has_last_restart_failed(target: Member<'_>) -> bool {
    let restarts = target.steps().filter(|step| step.spec.action.restart.is_some());
    restarts.max_by_key(|step| acted_at(step)).is_some_and(|last| last.phase() == Phase::Failed)
}
