//! `reroute` takes a pod out of its Services, and `rejoin` returns it.

pub mod labelling;

use mainstay_resources::{Action, Duration, RotationAction, SeatStep, SlotRecord, reported::RemediationReason};
use serde_json::{Value, json};

use super::{Class, Step, StepLimits, StepSpec, Timing, Verification, Words};
use crate::{
    plan::{ENDPOINTS, Facts, Guard, guards::rotation, ledger},
    pod::Place,
    policy::{Escalation, Policy, RerouteStep, words::duration},
};

const ACCEPTED: &str = "the rotation of the pod is changed; waiting for the endpoints to follow";

pub(super) const REROUTE: StepSpec = StepSpec {
    name: "reroute",
    words: Words {
        noun: "re-routing",
        doing: "Re-routing",
        to_do: "Take out of its Services",
        done: "taken out of its Services",
        letter: "O",
        accepted: ACCEPTED,
    },
    class: Class::Rotation,
    lock: Some(SeatStep::Reroute),
    // It disrupts no pod, so young pods, syncing pods and rollouts do not block it. But it must not empty a Service.
    exempt: {
        use Guard::*;
        &[
            Rollout, NodeUnfit, CrashLoop, Cause, Window, Correlated, Growth, Dependency, WarmUp, Starting,
            HeavyBlock, Progress, Duty, Rerouted, Cooldown, Budget, Storm, MinHealthy,
        ]
    },
    checks: &[
        (Guard::TelemetryLost, rotation::no_other_is_healthy),
        (Guard::Upgrading, crate::plan::guards::checks::upgrade_is_near),
        (Guard::NetworkStalled, rotation::network_stalled),
        (Guard::Evidence, rotation::evidence),
        (Guard::Rotation, rotation::may_leave),
        (Guard::Exhausted, rotation::exhausted),
        (Guard::MaxConcurrent, rotation::one_at_a_time),
    ],
    limits: |escalation| {
        escalation
            .reroute
            .as_ref()
            .map(|step| StepLimits { attempts: step.attempts, ..StepLimits::within(step.within) })
    },
    is_left: Some(is_left),
    gives_way: |guard, next| match guard {
        // With no healthy pod to take its clients, a restart may still be tried.
        Guard::TelemetryLost | Guard::NetworkStalled => next == Step::Restart,
        _ => matches!(guard, Guard::Rotation | Guard::Exhausted),
    },
    action: |policy, _, _| Some(Action { reroute: Some(action(policy)?), ..Action::default() }),
    timing: |action| action.reroute.as_ref().map(|of| Timing::within(of.within)),
    verification: Verification::Effect {
        success: RemediationReason::OutOfRotation,
        message: |pod| format!("no Service sends new connections to {pod}"),
    },
    recovers: false,
    write_settings,
    ..StepSpec::BASE
};

pub(super) const REJOIN: StepSpec = StepSpec {
    name: "rejoin",
    words: Words {
        noun: "return to its Services",
        doing: "Returning",
        to_do: "Return to its Services",
        done: "returned to its Services",
        letter: "I",
        accepted: ACCEPTED,
    },
    class: Class::Rotation,
    lock: Some(SeatStep::Rejoin),
    // It ends a change that was approved, so not even a pause blocks it.
    exempt: {
        use Guard::*;
        #[rustfmt::skip]
        const EXEMPT: &[Guard] = &[
            Approval, Paused, Rollout, NodeUnfit, CrashLoop, Cause, Window, TelemetryLost, Correlated, Growth,
            Dependency, Upgrading, Diverged, NetworkStalled, Unconfirmed, WarmUp, NeverAnswered, Starting,
            HeavyBlock, Progress, Duty, Rerouted, Exhausted, Cooldown, Budget, Storm, MinHealthy,
        ];
        EXEMPT
    },
    checks: &[
        (Guard::Evidence, rotation::is_well),
        (Guard::Rotation, rotation::may_return),
        (Guard::MaxConcurrent, rotation::one_at_a_time),
    ],
    limits: |escalation| escalation.reroute.as_ref().map(|_| StepLimits::within(ENDPOINTS)),
    action: |policy, _, _| Some(Action { rejoin: Some(action(policy)?), ..Action::default() }),
    timing: |action| action.rejoin.as_ref().map(|of| Timing::within(of.within)),
    verification: Verification::Effect {
        success: RemediationReason::InRotation,
        message: |pod| format!("its Services send new connections to {pod}"),
    },
    ..StepSpec::BASE
};

/// After a dry run only the record says that the pod would no longer serve.
fn is_left(facts: &Facts<'_>, record: &SlotRecord) -> bool {
    let serves = facts.live.pod.place() == Place::In && !(facts.simulated() && record.reroutes > 0);
    serves && facts.policy.escalation.reroute.as_ref().is_some_and(|step| !ledger::rerouted_enough(record, step))
}

fn action(policy: &Policy) -> Option<RotationAction> {
    policy.escalation.reroute.as_ref().map(|_| RotationAction { within: Duration::from_millis(ENDPOINTS) })
}

fn write_settings(escalation: &Escalation, remediation: &mut Value) {
    let Some(RerouteStep { after, within, attempts, stay, quarantine_the_last, add_label }) = escalation.reroute
    else {
        return;
    };
    let value = &mut remediation["reroute"];
    value["within"] = json!(duration(within));
    if attempts != RerouteStep::UNLIMITED {
        value["attempts"] = json!(attempts);
    }
    value["stay"] = json!(duration(stay));
    if let Some(after) = after {
        value["after"] = json!(duration(after));
    }
    if quarantine_the_last {
        value["quarantineTheLast"] = json!(true);
    }
    if add_label {
        value["addLabel"] = json!(true);
    }
}
