//! `failover` lets another member of a `FailoverGroup` sign.

use mainstay_resources::{Action, Duration, FailoverAction, SeatStep};
use serde_json::{Value, json};

use super::{Step, StepLimits, StepSpec, Timing, Verification, Words};
use crate::{
    plan::{
        Guard, escalation,
        guards::{failover, start},
    },
    policy::{Escalation, FailoverStep, words::duration},
};

pub(super) const SPEC: StepSpec = StepSpec {
    name: "failover",
    words: Words {
        noun: "failover",
        doing: "Failing over",
        letter: "F",
        accepted: "a failover is ordered; waiting for the new active signer",
    },
    lock: Some(SeatStep::Failover),
    // It touches no pod: a rollout, a lost machine or few healthy others do not block it.
    exempt: {
        use Guard::*;
        &[
            Rollout,
            NodeUnfit,
            CrashLoop,
            Correlated,
            Dependency,
            NeverAnswered,
            Starting,
            HeavyBlock,
            Progress,
            Rerouted,
            MinHealthy,
        ]
    },
    checks: &[
        (Guard::Moved, failover::moved),
        (Guard::Cause, failover::cause),
        (Guard::WarmUp, start::pod_warms_up),
        (Guard::Failover, failover::helps),
    ],
    limits: |escalation| {
        let &FailoverStep { within, attempts, cooldown, .. } = escalation.failover.as_ref()?;
        Some(StepLimits { attempts, cooldown, ..StepLimits::within(within) })
    },
    is_left: Some(|facts, record| escalation::has_attempt_left(facts, record, Step::Failover)),
    gives_way: |guard, _| matches!(guard, Guard::Failover | Guard::Cause),
    moves_the_work: true,
    action: |policy, _, about| {
        let step = policy.escalation.failover.as_ref()?;
        let failover = FailoverAction {
            group: step.group.clone(),
            identity: about.identity.clone(),
            epoch: about.epoch,
            within: Duration::from_millis(step.within),
        };
        Some(Action { failover: Some(failover), ..Action::default() })
    },
    timing: |action| action.failover.as_ref().map(|of| Timing { within: of.within.as_millis(), clear: 0 }),
    verification: Verification::Handover,
    is_slow: true,
    describe: |action| {
        let FailoverAction { group, epoch, within, .. } = action.failover.as_ref()?;
        Some(format!("another member of FailoverGroup {group} signs after term {epoch}, within {within}"))
    },
    write_settings,
    ..StepSpec::BASE
};

fn write_settings(escalation: &Escalation, remediation: &mut Value) {
    let Some(FailoverStep { group, within, attempts, cooldown }) = &escalation.failover else { return };
    remediation["failover"] = json!({"group": group, "within": duration(*within), "attempts": attempts, "cooldown": duration(*cooldown)});
}
