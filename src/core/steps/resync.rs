//! `resync` replaces the data of a node that signs nothing.

mod cause;
mod source;

use mainstay_resources::{
    Action, Duration, RESET, ResyncAction,
    policy::{DataSource, Resync, ResyncCause, Role},
};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{
    Right, Situation, Step, StepLimits, StepSpec, Timing, Words,
    plan::{self, Obstacle, impossible, waits},
};
use crate::{
    fleet::TargetSnapshot,
    health::HealthState,
    plan::{Blocked, Guard, guards::start, ledger},
    policy::Problem,
    signal::Signal,
};

const HOUR: u64 = 3_600_000;
/// Every reference has been asked for a block by then (milliseconds).
const ALL_REPORT_WITHIN: u64 = 60_000;
/// Those of a swap of volumes. In place there are two.
pub const STAGES: u8 = 7;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ResyncStep {
    pub from: Vec<DataSource>,
    pub causes: Vec<ResyncCause>,
    pub without_sibling: bool,
    pub keep_old: Duration,
    pub within: Duration,
    pub cooldown: Duration,
}

pub(super) const SPEC: StepSpec = StepSpec {
    name: "resync",
    words: Words {
        noun: "resync",
        doing: "Resyncing",
        to_do: "Replace its data",
        done: "data replaced",
        letter: "Y",
        accepted: "the new data are ordered; waiting for a healthy replacement",
    },
    // Its trigger has evidence of its own that the node neither starts nor catches up, and that its release works.
    exempt: {
        use Guard::*;
        &[CrashLoop, Cause, Unconfirmed, WarmUp, NeverAnswered, Progress, Rerouted, MinHealthy]
    },
    checks: &[
        (Guard::SigningKey, plan::signing_key),
        (Guard::Precondition, |facts| plan::precondition(facts, Step::Resync)),
        (Guard::Starting, start::pod_is_pending),
        (Guard::MaxConcurrent, |facts| {
            ledger::resync_refused(
                &facts.locks_of_others(),
                facts.policy,
                facts.network.max_concurrent,
                &facts.target.slot,
            )
            .and_then(Blocked::because)
        }),
    ],
    limits: |escalation| {
        let step = escalation.resync.as_ref()?;
        let attempts = u32::try_from(step.from.len()).unwrap_or(1);
        Some(StepLimits { attempts, ..StepLimits::within(step.within.as_millis()) })
    },
    trigger: Some(|situation| {
        let Some(step) = &situation.snapshot.policy.escalation.resync else { return Vec::new() };
        let evidence = |target: &TargetSnapshot| cause::find(situation, step, target);
        situation.plan_due(Step::Resync, evidence, |target, found| plan_resync(situation, step, target, found))
    }),
    is_planned: true,
    replaces_the_pod: true,
    timing: |action| {
        action.resync.as_ref().map(|of| Timing { within: of.within.as_millis(), clear: of.clear.as_millis() })
    },
    stages: STAGES,
    is_slow: true,
    describe,
    write_settings: |escalation, remediation| {
        if let Some(step) = &escalation.resync {
            remediation["resync"] = json!(step);
        }
    },
    explain: |escalation| {
        let Some(step) = &escalation.resync else { return Vec::new() };
        let sources: Vec<_> = step.from.iter().map(|of| of.prepare.as_deref().unwrap_or("a snapshot")).collect();
        let causes: Vec<_> = step.causes.iter().map(|cause| format!("{cause:?}")).collect();
        vec![
            format!("resync: replace the data by {}, for {}", sources.join(", then by "), causes.join(", ")),
            format!("  the old data are kept for {}; fails after {}", step.keep_old, step.within),
        ]
    },
    ..StepSpec::BASE
};

fn describe(action: &Action) -> Option<String> {
    let ResyncAction { prepare, snapshot, keep_old, .. } = action.resync.as_ref()?;
    Some(match (prepare.as_deref(), snapshot) {
        (_, Some(swap)) => format!(
            "claim {} is deleted, the pod is evicted, and both return with a volume of {} from snapshot {}; volume {} is \
             kept for {keep_old}",
            swap.claim.name, swap.size, swap.name, swap.volume
        ),
        (Some(RESET), _) => {
            format!("the pod is evicted, and starts without its data, which are kept for {keep_old}")
        }
        (command, _) => format!("the pod is evicted, and its init container runs the command {}", command?),
    })
}

pub(crate) fn compile(written: &Resync, role: Role) -> Result<ResyncStep, Problem> {
    const PLACE: &str = "spec.remediation.resync";
    if !matches!(role, Role::FullNode | Role::Sentry) {
        let help = "only the data of full nodes and sentries are replaced: others could lose their signing state";
        return Err(Problem::new(PLACE, help));
    }
    if written.from.is_empty() || written.from.iter().any(|of| of.prepare.is_some() == of.snapshot.is_some()) {
        return Err(Problem::new(format!("{PLACE}.from"), "list sources, each with one of prepare and snapshot"));
    }
    // The journal has to remember it for so long.
    let at_most_a_week = |written: Option<Duration>, hours, field| {
        let time = written.unwrap_or(Duration::from_millis(hours * HOUR));
        let is_short = time.as_millis() <= ledger::LONGEST;
        is_short.then_some(time).ok_or_else(|| Problem::new(format!("{PLACE}.{field}"), "write at most 168h"))
    };
    let usual = || vec![ResyncCause::DataCorrupt, ResyncCause::WrongState, ResyncCause::Behind];
    Ok(ResyncStep {
        from: written.from.clone(),
        causes: if written.causes.is_empty() { usual() } else { written.causes.clone() },
        without_sibling: written.without_sibling,
        keep_old: at_most_a_week(written.keep_old, 72, "keepOld")?,
        within: plan::within(written.within, 6 * HOUR, "resync")?,
        cooldown: at_most_a_week(written.cooldown, 24, "cooldown")?,
    })
}

fn plan_resync(
    situation: &Situation<'_>,
    step: &ResyncStep,
    target: &TargetSnapshot,
    found: cause::Found,
) -> Result<Action, Obstacle> {
    situation.require(Right::Resync)?;
    if !target.pod.has_ordinal() {
        return impossible("the next pod would have another name: a resync needs a StatefulSet, or numbered pods");
    }
    check_fork(situation, target)?;
    check_release(situation, step, target, found.cause)?;
    let (prepare, snapshot) = source::choose(situation, step, target, found.cause)?;
    if !found.is_certain {
        return waits("the next start of its container may succeed");
    }
    let clear = Duration::from_millis(situation.snapshot.policy.clear_for());
    let resync = ResyncAction { prepare, snapshot, keep_old: step.keep_old, within: step.within, clear };
    Ok(Action { resync: Some(resync), ..Action::default() })
}

/// A majority of own nodes can outvote the one that is right, together with its reference.
fn check_fork(situation: &Situation<'_>, target: &TargetSnapshot) -> Result<(), Obstacle> {
    let Some(fork) = target.facts.health.firing().find(|of| of.signal == Some(Signal::BlockHash)) else {
        return Ok(());
    };
    if situation.repair_facts(target).has_two_camps {
        impossible("it is not the only node with other blocks: decide which chain is right")
    } else if situation.now.mono.since(fork.breach_since) < ALL_REPORT_WITHIN {
        waits("other nodes may have the same blocks")
    } else {
        Ok(())
    }
}

/// New data do not help against a faulty or outdated release. And data that are only old are the last good copy, unless
/// another node works.
fn check_release(
    situation: &Situation<'_>,
    step: &ResyncStep,
    target: &TargetSnapshot,
    cause: ResyncCause,
) -> Result<(), Obstacle> {
    let policy = &*situation.snapshot.policy;
    let image = policy.node_container(&target.pod).map_or("", |container| container.image.as_str());
    if target.facts.health.findings.iter().any(|of| of.firing && of.signal == Some(Signal::Outdated)) {
        return impossible("its release does not know the next fork: upgrade it");
    }
    let images: Vec<_> = situation
        .fleet
        .healthy_nodes(policy)
        .filter_map(|(of, pod)| Some(&of.node_container(pod)?.image))
        .collect();
    if images.iter().any(|other| *other == image) {
        return Ok(());
    }
    let mut siblings = situation.snapshot.targets.iter().filter(|of| of.facts.slot != target.facts.slot);
    if siblings.clone().any(|of| matches!(of.facts.health.kind, HealthState::Suspect | HealthState::Unknown)) {
        return waits(format!("no node with the image {image} is known to work"));
    }
    if siblings.next().is_some() {
        return impossible(format!("no other node works with the image {image}, so the release may be at fault"));
    }
    let facts = situation.repair_facts(target);
    if let Some(former) = facts.good_image.filter(|former| former != image) {
        return impossible(format!("the node worked with {former}, so the release {image} may be at fault"));
    }
    if !step.without_sibling {
        return impossible("no other node shows that its release works: add one, or write withoutSibling: true");
    }
    if cause == ResyncCause::Behind && facts.behind_by.is_some() && images.is_empty() {
        return impossible("its data are old, and the last good copy: replace them yourself");
    }
    Ok(())
}
