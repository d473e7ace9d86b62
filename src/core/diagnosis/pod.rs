//! Causes that Kubernetes reports: of the machine, the pod and its containers.

use crate::{
    cause::{Cause, Diagnosis},
    diagnosis::Case,
    facts::{Start, SyncFacts},
    pod::PodView,
    policy::reads_op_node,
    signal::Mono,
};

/// A crash is noticed up to a few polls before the kubelet records it, and clocks differ (milliseconds).
const EXIT_SLACK: u64 = 15_000;
/// A pod may take this much longer than its grace period to end (milliseconds).
const ENDING_SLACK: u64 = 30_000;
/// By this age of a container, its log has shown whether its start gets on (milliseconds).
const LOG_READ_WITHIN: u64 = 40_000;

impl Diagnosis {
    pub(crate) fn of_repeated_crashes(pod: &PodView) -> Self {
        Self::new(Cause::Unknown, format!("a container crashes again and again: {}", pod.last_exit))
            .with_advice("read why with `mainstay explain pod/NAME` or `kubectl logs --previous`")
    }
}

pub(super) fn lost_machine(case: &Case<'_>) -> Option<Diagnosis> {
    let how = case.lost_machine?;
    Some(Diagnosis::new(Cause::MachineLost, format!("its Kubernetes node {} {how}", case.target.pod.machine())))
}

/// Each kill begins the start again, so it never ends. Kubernetes names the probe only in events, which Mainstay does not read.
pub(super) fn killed_by_probe(case: &Case<'_>) -> Option<Diagnosis> {
    let pod = &case.target.pod;
    case.target.find_repeated_crashes(case.now.mono).filter(|_| has_not_recovered_from_exit(case))?;
    let (kind, allowed) = case.policy.node_container(pod)?.find_impatient_probe(pod)?;
    let evidence = format!(
        "its {kind} probe ends it again and again before it has started: the probe allows about {} s",
        allowed.as_secs()
    );
    let advice = "give its container a startupProbe that allows the whole start, or remove the probe";
    Some(Diagnosis { is_guess: true, ..Diagnosis::new(Cause::Configuration, evidence).with_advice(advice) })
}

pub(super) fn known_exit(case: &Case<'_>) -> Option<Diagnosis> {
    let pod = &case.target.pod;
    let exit = pod
        .known_exit
        .filter(|exit| !exit.is_inferred && (pod.fatal_exit || has_not_recovered_from_exit(case)))?;
    let line = if exit.line.is_empty() { String::new() } else { format!(" with \"{}\"", exit.line) };
    let evidence = format!("its container ended{line}: {}", exit.meaning);
    Some(Diagnosis { lasting: exit.is_fatal(), is_guess: exit.is_guess, ..Diagnosis::new(exit.cause, evidence) })
}

/// Whether the pod has not answered since its last exit. An exit of last week explains no hang of today.
pub(crate) fn has_not_recovered_from_exit(case: &Case<'_>) -> bool {
    let now = case.now;
    let Some(exited_at) = case.target.pod.exited_at else { return false };
    let ago = now.server.since(exited_at);
    !case.target.pod.waiting_reason.is_empty()
        || case.silent_since().is_some_and(|since| ago <= now.mono.since(since) + EXIT_SLACK)
}

/// The first of its repeated crashes, while it is down by the last. The kubelet says `CrashLoopBackOff` only while it waits.
pub(crate) fn find_crash_loop(case: &Case<'_>) -> Option<Mono> {
    let (first, last) = case.target.find_repeated_crashes(case.now.mono)?;
    let may_start = case.now.mono.since(last) > crate::policy::LONGEST_PATIENCE;
    (has_not_recovered_from_exit(case) && !may_start).then_some(first)
}

pub(super) fn crash_loop(case: &Case<'_>) -> Option<Diagnosis> {
    find_crash_loop(case).map(|_| Diagnosis::of_repeated_crashes(&case.target.pod))
}

/// Without a source, the pod's readiness is all that is known.
pub(super) fn not_ready(case: &Case<'_>) -> Option<Diagnosis> {
    if !case.policy.sources.is_empty() || case.target.pod.ready {
        return None;
    }
    let has_just_started = case.target.facts.running_for.is_none_or(|age| age < case.policy.limits.warm_up);
    let diagnosis = if has_just_started {
        Diagnosis::new(Cause::Starting, "its containers have just started, and its pod is not ready")
    } else {
        Diagnosis::new(Cause::Failing, "its pod is not ready")
    };
    Some(diagnosis.with_advice("read the pod's log, and why its readiness probe fails: kubectl describe pod"))
}

pub(super) fn not_running(case: &Case<'_>) -> Option<Diagnosis> {
    const EVENTS: &str = "read the pod's events: kubectl describe pod";
    let pod = &case.target.pod;
    if pod.terminating {
        return Some(if pod.deleted_by.is_some_and(|due| case.now.server.since(due) > ENDING_SLACK) {
            Diagnosis::new(Cause::Hung, "the pod is Terminating, and has not ended")
                .with_advice("check the pod's finalizers and its Kubernetes node")
        } else {
            Diagnosis::new(Cause::Starting, "the pod is Terminating, to be replaced or removed")
                .with_advice(EVENTS)
        });
    }
    if pod.finished {
        let evidence = format!("its pod is {}, and its controller has not replaced it", pod.phase);
        return Some(Diagnosis::new(Cause::Failing, evidence).with_advice("read the pod's events, and delete it"));
    }
    Some(match pod.waiting_reason.as_str() {
        "" if pod.phase != "Pending" => return None,
        "" if pod.node.is_none() => {
            Diagnosis::new(Cause::Starting, "the pod is Pending: no Kubernetes node has taken it").with_advice(
                "read the pod's events for the resource or volume that it lacks: kubectl describe pod",
            )
        }
        "" | "ContainerCreating" => {
            Diagnosis::new(Cause::Starting, "the pod is Pending: its containers have not started")
                .with_advice(EVENTS)
        }
        "PodInitializing" => Diagnosis::new(Cause::Starting, "an init container runs"),
        "CrashLoopBackOff" => Diagnosis::of_repeated_crashes(pod),
        // The kubelet tries again, and a registry may be back by then.
        reason => Diagnosis {
            lasting: reason == "InvalidImageName",
            ..Diagnosis::new(Cause::Configuration, format!("a container cannot start: {reason}"))
                .with_advice(EVENTS)
        },
    })
}

/// `has_exited`: which of the two kinds of lines counts.
pub(super) fn logged_line(case: &Case<'_>, has_exited: bool) -> Option<Diagnosis> {
    let logged =
        case.target.logged_cause().filter(|logged| logged.has_exited == has_exited && !logged.is_inferred())?;
    if has_exited && !has_not_recovered_from_exit(case) && case.target.pod.running_since.is_some() {
        return None;
    }
    let diagnosis = Diagnosis::new(logged.cause, &logged.evidence);
    Some(Diagnosis {
        lasting: diagnosis.lasting && !logged.is_guess && (has_exited || logged.forbids_restart()),
        is_guess: logged.is_guess,
        ..diagnosis
    })
}

/// What shows that a symptom is a part of the node's start.
fn find_start(case: &Case<'_>, found: &Diagnosis) -> Option<&'static str> {
    let facts = &case.target.facts;
    let lacks_blocks = matches!(found.cause, Cause::Stalled | Cause::Behind) && facts.never_healthy;
    let has_failed_before = facts.awaits_verification || facts.restart_has_failed;
    // A relayer gets no events until its start is over.
    let lacks_events = found.cause == Cause::Upstream
        && facts.dependency.is_none()
        && case.policy.role == mainstay_resources::policy::Role::Relayer;
    if matches!(facts.start, Start::Progresses(_)) && (found.depth() < 2 || lacks_events) {
        Some("it does not work yet, and its start shows progress")
    } else if matches!(facts.start, Start::Unseen(_)) && found.depth() < 2 && !has_failed_before {
        Some("it has not worked since its start, and may scan, migrate or replay data")
    } else if lacks_blocks && facts.sync == SyncFacts::Nothing && reads_op_node(&case.policy.sources) {
        Some("it reports no block yet, as op-node does while it walks back through L1")
    } else {
        let is_new = facts.running_for.is_some_and(|age| age < LOG_READ_WITHIN);
        (lacks_blocks && is_new).then_some("its container has just started, and has not caught up yet")
    }
}

/// The innermost error explains a crash loop or a symptom. What a process logged before it hung, or logs while it starts, does not.
pub(super) fn refine(case: &Case<'_>, found: Diagnosis) -> Diagnosis {
    let (pod, is_in_a_loop) = (&case.target.pod, find_crash_loop(case).is_some());
    let crashes = is_in_a_loop || pod.waiting_reason == "CrashLoopBackOff" || pod.fatal_exit;
    if let Some(evidence) = find_start(case, &found).filter(|_| !crashes) {
        return Diagnosis::new(Cause::Starting, evidence);
    }
    let logged = case.target.logged_cause().filter(|logged| logged.is_inferred() && logged.has_exited == crashes);
    let by_exit = pod
        .known_exit
        .filter(|exit| exit.is_inferred && crashes)
        .map(|exit| (exit.cause, exit.is_guess, format!("by its last words, {}", exit.meaning)));
    let inferred = logged.map(|logged| (logged.cause, logged.is_guess, logged.evidence.clone())).or(by_exit);
    let is_open = matches!(found.cause, Cause::Unknown | Cause::Stalled | Cause::Failing);
    let Some((inner, is_guess, meaning)) = inferred.filter(|_| is_open) else { return found };
    let diagnosis = Diagnosis::new(
        if inner == Cause::Unknown { found.cause } else { inner },
        format!("{}; {meaning}", found.evidence),
    );
    Diagnosis { lasting: found.lasting || (diagnosis.lasting && is_in_a_loop && !is_guess), is_guess, ..diagnosis }
}
