//! `failover` lets another member of a `FailoverGroup` sign.

pub mod fitness;

use mainstay_resources::{Action, Duration, FailoverAction, Phase, SeatStep};
use serde_json::{Value, json};

use super::{Due, Situation, Step, StepLimits, StepSpec, Timing, Verification, Words};
use crate::{
    plan::{
        Guard, escalation,
        guards::{failover, start},
    },
    policy::{Escalation, FailoverStep, words::duration},
    signal::Server,
    snapshot::Target,
};

/// For a node that answers: a sound validator misses a block now and then.
const MISSED_BLOCKS: u64 = 4;
/// For this long (milliseconds) after a failover, the restart of the former signer is due.
const RESTART_WITHIN: u64 = 3_600_000;

pub(super) const SPEC: StepSpec = StepSpec {
    name: "failover",
    words: Words {
        noun: "failover",
        doing: "Failing over",
        to_do: "Fail over to a standby",
        done: "failed over",
        letter: "F",
        accepted: "a failover is ordered; waiting for the new active signer",
    },
    lock: Some(SeatStep::Failover),
    // It touches no pod: a rollout, a lost machine or few healthy others do not block it.
    exempt: {
        use Guard::*;
        #[rustfmt::skip]
        const EXEMPT: &[Guard] = &[
            Rollout, NodeUnfit, CrashLoop, Correlated, Dependency, NeverAnswered, Starting, HeavyBlock, Progress, Duty,
            Rerouted, MinHealthy,
        ];
        EXEMPT
    },
    checks: &[
        (Guard::Moved, failover::moved),
        (Guard::Cause, failover::cause),
        // The signing record shows whether a member is ready, and the commits whether it signs.
        (Guard::WarmUp, |facts| start::pod_warms_up(facts).filter(|_| facts.policy.written.warm_up)),
        (Guard::Failover, failover::helps),
    ],
    limits: |escalation| {
        let &FailoverStep { within, attempts, cooldown, .. } = escalation.failover.as_ref()?;
        Some(StepLimits { attempts, cooldown, ..StepLimits::within(within) })
    },
    is_left: Some(|facts, record| escalation::has_attempt_left(facts, record, Step::Failover)),
    gives_way: |guard, _| matches!(guard, Guard::Failover | Guard::Cause),
    trigger: Some(find_failing_signer),
    moves_the_work: true,
    action: |policy, _, about| {
        let step = policy.escalation.failover.as_ref()?;
        let failover = FailoverAction {
            group: step.group.clone(),
            identity: about.identity.clone(),
            epoch: about.epoch,
            within: Duration::from_millis(step.within),
            rollout: None,
        };
        Some(Action { failover: Some(failover), ..Action::default() })
    },
    timing: |action| action.failover.as_ref().map(|of| Timing::within(of.within)),
    verification: Verification::Handover,
    is_slow: true,
    describe: |action| {
        let FailoverAction { group, epoch, within, .. } = action.failover.as_ref()?;
        Some(format!("another member of FailoverGroup {group} signs after term {epoch}, within {within}"))
    },
    write_settings,
    explain: |escalation| {
        let line = format!(
            "  first, if another member is ready and a rule fires or {MISSED_BLOCKS} blocks are missed (1 by a silent node); then the restart"
        );
        escalation.fails_over_first().then_some(line).into_iter().collect()
    },
    ..StepSpec::BASE
};

fn write_settings(escalation: &Escalation, remediation: &mut Value) {
    let Some(FailoverStep { group, first, within, attempts, cooldown }) = &escalation.failover else { return };
    remediation["failover"] = json!({"group": group, "within": duration(*within)});
    if *attempts != FailoverStep::UNLIMITED {
        remediation["failover"]["attempts"] = json!(attempts);
    }
    if *cooldown > 0 {
        remediation["failover"]["cooldown"] = json!(duration(*cooldown));
    }
    if *first {
        remediation["failover"]["first"] = json!(true);
    }
}

/// Whether another member signs is decided by the signing record, which the guards read.
fn find_failing_signer(situation: &Situation<'_>) -> Vec<Due> {
    let Some(group) = situation.snapshot.group.as_ref().filter(|group| group.has_ready_standby) else {
        return Vec::new();
    };
    situation.find_due(|target| {
        let (health, missed) = (&target.facts.health, target.role.signing.missed_blocks);
        if group.signer.as_ref() != Some(&target.facts.uid) || health.quarantined() {
            None
        } else if missed >= MISSED_BLOCKS {
            Some(format!("it has missed {missed} blocks in a row, which the other validators have signed"))
        } else if missed > 0 && group.is_signer_silent {
            Some(
                "its node does not answer, and it has missed a block that the other validators have signed".into(),
            )
        } else {
            let planned = target.facts.rollout_switch.as_ref().filter(|switch| !switch.has_failed);
            let planned =
                || Some(format!("it is to get revision {}, so a standby signs first", planned?.revision));
            health.firing().next().map(|finding| finding.evidence.clone()).or_else(planned)
        }
    })
}

/// As a standby it may look healthy with the fault that kept it from signing.
pub(super) fn find_former_signer(situation: &Situation<'_>, target: &Target) -> Option<String> {
    let signer =
        situation.snapshot.group.as_ref()?.signer.as_ref().filter(|signer| **signer != target.facts.uid)?;
    let restarted = target.pod.details.containers.iter().filter(|container| container.restarted_by.is_some());
    let restarted_at = restarted.filter_map(|container| container.running_since).max();
    let is_recent =
        |at: i64| situation.now.server.since(Server(at)) < RESTART_WITHIN && restarted_at < Some(Server(at));
    let mut own = situation.journal.iter().filter(|entry| entry.spec.target.uid == target.facts.uid);
    own.any(|entry| {
        entry.spec.action.fails_over_after_a_fault()
            && !entry.spec.by_hand()
            && entry.phase() == Phase::Succeeded
            && entry.status.as_ref().and_then(|status| status.acted_at).is_some_and(is_recent)
    })
    .then(|| {
        let signer = situation.snapshot.targets.iter().find(|other| other.facts.uid == *signer);
        format!("{} signs now, because this pod had stopped", signer.map_or("another member", |of| &of.facts.pod))
    })
}
