//! `memory` raises the limit of a running pod. The template stays as it is, so each later pod gets the same change.

use mainstay_resources::{Action, Duration, MemoryAction, NodeRemediation, Phase, Size};

use super::{
    Right, Situation, Step, StepLimits, StepSpec, Timing, Words,
    plan::{self, Obstacle, impossible},
    write_step,
};
use crate::{
    plan::Guard,
    pod::{ContainerView, PodView},
    policy::{MemoryStep, Policy},
    snapshot::Target,
};

const MINUTE: u64 = 60_000;
/// Two kills within this time (milliseconds) are no accident.
const REPEATED_WITHIN: u64 = 60 * MINUTE;
/// A container that runs for this long (milliseconds) has enough.
pub const SURVIVES_FOR: u64 = 5 * MINUTE;
/// That, the longest back-off of the kubelet, and time to spare.
const WITHIN: u64 = 15 * MINUTE;

pub(super) const SPEC: StepSpec = StepSpec {
    name: "memory",
    words: Words {
        noun: "higher memory limit",
        doing: "Raising a memory limit",
        to_do: "Raise its memory limit",
        done: "memory limit raised",
        letter: "M",
        accepted: "the limit is raised; waiting for the container to keep running",
    },
    checks: &[
        (Guard::Precondition, |facts| plan::precondition(facts, Step::Memory)),
        (Guard::MaxConcurrent, |facts| plan::resize_is_locked(facts, Step::Memory)),
        // A dry run changes nothing, so the kills go on.
        (Guard::Cooldown, |facts| {
            crate::plan::escalation::cooldown_of_dry_run(facts, Step::Memory, REPEATED_WITHIN)
        }),
    ],
    limits: |escalation| escalation.memory.as_ref().map(|_| StepLimits::within(WITHIN)),
    trigger: Some(|situation| {
        let Some(step) = &situation.snapshot.policy.escalation.memory else { return Vec::new() };
        let evidence = |target: &Target| find_shortage(situation, target);
        situation.plan_due(Step::Memory, evidence, |target, known| plan_limit(situation, step, target, known))
    }),
    timing: |action| action.memory.as_ref().map(|of| Timing::within(of.within)),
    stages: 2,
    describe: |action| {
        let MemoryAction { container, from, to, .. } = action.memory.as_ref()?;
        Some(format!("the memory limit of container {container} rises from {from} to {to}"))
    },
    write_settings: |steps, remediation| write_step(remediation, "memory", steps.memory.as_ref()),
    explain: |escalation| {
        let line = |MemoryStep { max, by, .. }: &MemoryStep| {
            format!("memory: after two memory kills in an hour, raise the limit by {by}, up to {max}")
        };
        escalation.memory.iter().map(line).collect()
    },
    ..plan::RESIZE
};

impl Policy {
    pub(crate) fn resized_container<'a>(&self, pod: &'a PodView) -> Option<&'a ContainerView> {
        match &self.escalation.memory.as_ref()?.container {
            Some(name) => pod.container(name),
            None => self.node_container(pod),
        }
    }
}

/// With the limit that the pod before had, if this one still lacks it.
fn find_shortage(situation: &Situation<'_>, target: &Target) -> Option<(String, Option<Size>)> {
    let container =
        situation.snapshot.policy.resized_container(&target.pod).filter(|_| !target.pod.terminating)?;
    let last = situation.last_taken(target, Step::Memory);
    if let Some((entry, before)) = last.and_then(|(_, entry)| Some((entry, entry.spec.action.memory.as_ref()?)))
        && entry.spec.target.uid != target.facts.uid
        && (&before.container, Some(before.template)) == (&container.name, container.memory_limit)
        && container.running_since.or(container.failed_at).is_some()
    {
        let evidence = format!("the pod before needed {}, and the template has {}", before.to, before.template);
        return Some((evidence, Some(before.to)));
    }
    let (kill, now) = (container.memory_kill()?, situation.now.server);
    let is_under_way = last.is_some_and(|(_, entry)| !entry.phase().is_final());
    // A kill before the new limit took effect says nothing about it.
    let raised =
        last.map(|(at, of)| super::changed_at(of).filter(|_| of.phase() == Phase::Succeeded).unwrap_or(at));
    let is_new = Some(kill) > raised && now.since(kill) < REPEATED_WITHIN;
    let kills = &target.past.memory_kills;
    // The kubelet backs off only after repeated exits, also those before this process started.
    let is_repeated = target.pod.waiting_reason == "CrashLoopBackOff"
        || kills.iter().any(|other| *other < kill && kill.since(*other) <= REPEATED_WITHIN);
    let evidence = format!("container {} was killed for memory repeatedly", container.name);
    (is_under_way || (is_new && is_repeated)).then_some((evidence, None))
}

fn plan_limit(
    situation: &Situation<'_>,
    step: &MemoryStep,
    target: &Target,
    known: Option<Size>,
) -> Result<Action, Obstacle> {
    situation.require(Right::Memory)?;
    let container = situation.snapshot.policy.resized_container(&target.pod);
    let Some((name, from)) = container.and_then(|of| Some((of.name.clone(), of.memory_limit?))) else {
        return impossible("the container has no memory limit, so its machine lacks memory: raise its request");
    };
    if target.pod.details.is_autoscaled {
        return impossible("a VerticalPodAutoscaler sets the resources of the pod: leave the step memory out");
    }
    if let Some(why) = &target.pod.details.resize_refusal {
        return impossible(format!("its machine cannot give the pod {from}: {why}"));
    }
    if from >= step.max {
        return impossible(format!(
            "container {name} has reached memory.max ({}): raise that, or reduce its caches",
            step.max
        ));
    }
    let to = known.unwrap_or_else(|| from.raised_by(step.by)).min(step.max);
    let raised = situation.last_taken(target, Step::Memory).and_then(|(_, of)| find_raise(of, &target.pod));
    let template = raised.map_or(from, |before| before.template);
    let memory = MemoryAction { container: name, template, from, to, within: Duration::from_millis(WITHIN) };
    Ok(Action { memory: Some(memory), ..Action::default() })
}

/// The change of this remediation, if this very pod has it.
pub fn find_raise<'a>(entry: &'a NodeRemediation, pod: &PodView) -> Option<&'a MemoryAction> {
    let action = entry.spec.action.memory.as_ref().filter(|_| entry.spec.target.uid == pod.uid)?;
    (pod.container(&action.container)?.memory_limit > Some(action.template)).then_some(action)
}
