//! Which pods would not survive an upgrade, and what their owner has to do.

use std::collections::BTreeMap;

use mainstay_resources::policy::Mode;

use crate::{
    facts::{Plan, RolloutState},
    plan::{Step, steps::Right},
    pod::{PodView, PullState},
    policy::patience,
    policy::{
        Policy,
        upgrade::{Activation, Scheduled, image::repository},
    },
    snapshot::{PolicySnapshot, Target},
};

/// A pod that has stood at an upgrade for this long (milliseconds) is not being switched.
const SWITCHED_WITHIN: u64 = 120_000;
/// A new process of Mainstay has read the plan of the chain after this long (milliseconds).
const PLAN_READ_WITHIN: u64 = 20_000;
/// Pods that are named for each problem.
const NAMED: usize = 6;

/// From the best to the worst.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outlook {
    Ready,
    /// It may stop, or does so only for a moment.
    Doubtful(String),
    /// It stops, and stays so until a person acts.
    AtRisk(String),
}

/// The pods of a network before and during one upgrade.
#[derive(Clone, Debug, Default)]
pub struct Readiness(BTreeMap<String, Outlook>);

impl Readiness {
    /// `is_granted`: whether Mainstay may change images. `stop`: the reason of an emergency stop.
    pub fn assess(upgrade: &Scheduled, policies: &[PolicySnapshot], is_granted: bool, stop: Option<&str>) -> Self {
        let mut pods = BTreeMap::<String, Outlook>::new();
        for snapshot in policies.iter().filter(|snapshot| snapshot.policy.follows_the_chain()) {
            for target in snapshot.targets.iter().filter(|target| !target.pod.terminating) {
                let Some(outlook) = find_outlook(upgrade, snapshot, target, is_granted, stop) else { continue };
                // Of several policies, one that switches the pod is enough.
                let known = pods.entry(format!("{}/{}", target.pod.namespace, target.pod.name));
                let known = known.or_insert_with(|| outlook.clone());
                if outlook < *known || target.facts.bad_release.is_some() {
                    *known = outlook;
                }
            }
        }
        Self(pods)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// For a pod that the upgrade concerns: whether it is certain to stop, and what is missing, if anything.
    pub fn find_problem(&self, pod: &PodView) -> Option<(bool, Option<&str>)> {
        Some(match self.0.get(&format!("{}/{}", pod.namespace, pod.name))? {
            Outlook::Ready => (false, None),
            Outlook::Doubtful(why) => (false, Some(why)),
            Outlook::AtRisk(why) => (true, Some(why)),
        })
    }

    pub fn is_ready(&self) -> bool {
        self.0.values().all(|outlook| *outlook == Outlook::Ready)
    }

    pub fn is_at_risk(&self) -> bool {
        self.0.values().any(|outlook| matches!(outlook, Outlook::AtRisk(_)))
    }

    /// The count, and then each problem with its pods, the worst first.
    pub fn explain(&self) -> impl Iterator<Item = String> {
        let mut problems = BTreeMap::<&Outlook, Vec<&str>>::new();
        for (pod, outlook) in &self.0 {
            problems.entry(outlook).or_default().push(pod);
        }
        let ready = problems.get(&Outlook::Ready).map_or(0, Vec::len);
        let lines = problems.into_iter().rev().filter_map(|(outlook, pods)| {
            let (Outlook::Doubtful(why) | Outlook::AtRisk(why)) = outlook else { return None };
            let more = pods.len().saturating_sub(NAMED);
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            Some(format!("{}{more}: {why}", pods[..pods.len().min(NAMED)].join(", ")))
        });
        std::iter::once(format!("{ready} of {} nodes are ready", self.0.len())).chain(lines)
    }
}

/// `None` for a pod that the upgrade is not known to concern.
fn find_outlook(
    upgrade: &Scheduled,
    snapshot: &PolicySnapshot,
    target: &Target,
    is_granted: bool,
    stop: Option<&str>,
) -> Option<Outlook> {
    let (policy, network, pod) = (&snapshot.policy, &snapshot.network, &target.pod);
    let current = &policy.node_container(pod)?.image;
    if let Some(fault) = find_fault(upgrade, snapshot, target, current) {
        return Some(Outlook::AtRisk(fault));
    }
    if let (Activation::Height(height), Some(halt)) = (upgrade.activation, pod.details.setup.halt_height)
        && halt <= height.saturating_add(1)
    {
        return Some(Outlook::AtRisk(format!(
            "halt-height {halt} stops the new release too, and Mainstay changes only the image: at the halt, remove that \
             setting and commit the new image"
        )));
    }
    let knows_fork = match upgrade.activation {
        Activation::Time(time) => target.last_fork(policy).map(|fork| fork >= time),
        Activation::Height(_) => None,
    };
    // Cosmovisor may get its next binary from an init container.
    let copies_release = pod.details.setup.is_under_cosmovisor
        && network.images_of(&upgrade.name).any(|image| pod.images.iter().any(|own| own == image));
    let is_held_back = matches!(target.facts.plan_of(Step::Upgrade), Some(Plan::Waits(_)));
    let is_stuck = target.upgrade.stop.as_ref().is_some_and(|of| of.lasted > SWITCHED_WITHIN) && !is_held_back;
    if network.is_release_of(&upgrade.name, current) || knows_fork == Some(true) || (copies_release && !is_stuck) {
        return Some(Outlook::Ready);
    }
    let stuck = || is_stuck.then(|| "it has stopped at the upgrade, and was not switched".to_owned());
    if let Some(manager) = pod.find_upgrade_manager().filter(|_| knows_fork.is_none()) {
        let doubt = || Outlook::Doubtful(format!("{manager} upgrades it: check that it has the new release"));
        return Some(stuck().map_or_else(doubt, Outlook::AtRisk));
    }
    let Some(image) = network.find_image(&upgrade.name, current) else {
        return explain_missing_image(upgrade, snapshot, current, knows_fork);
    };
    let obstacle = find_obstacle(policy, pod, image, is_granted)
        .or_else(|| stop.map(|why| format!("the emergency stop is active: {why}")))
        .or_else(|| target.facts.stopped.as_ref().map(|why| format!("the cluster refuses the step: {why}")))
        .or_else(stuck);
    let rollout = snapshot.rollout.as_ref().map(|rollout| &rollout.state);
    if let Some(RolloutState::Stopped(why)) = rollout.filter(|_| !upgrade.halts) {
        return Some(Outlook::AtRisk(format!("the rollout has stopped ({why}): roll out a release that works")));
    }
    let is_committed =
        matches!(rollout, Some(RolloutState::Next { image, .. }) if network.is_release_of(&upgrade.name, image));
    let has_halted = target.unexecuted.map_or(0, |block| block.lasted()) > 0 || target.upgrade.stop.is_some();
    if let Some(asked_for) =
        target.upgrade.unplanned_for.filter(|_| upgrade.halts && !has_halted && obstacle.is_none())
    {
        let why = format!(
            "no source reports a plan on the chain, so it may pass the height with {current}: switch to {image} yourself, or \
             give a reference `rest` if there is a plan"
        );
        return Some(if asked_for < PLAN_READ_WITHIN { Outlook::Doubtful(why) } else { Outlook::AtRisk(why) });
    }
    Some(match obstacle {
        None if upgrade.halts && is_committed => Outlook::Doubtful(
            "its template has the new image already: a pod that is created before the height would fail".into(),
        ),
        None if upgrade.halts => Outlook::Ready,
        None => Outlook::Doubtful(format!("roll out {image} ahead, or it is switched only once it has stopped")),
        Some(why) if upgrade.halts => Outlook::AtRisk(why),
        Some(_) => Outlook::AtRisk(format!("roll out {image} ahead")),
    })
}

/// What is wrong with a pod, whichever image it will get.
fn find_fault(upgrade: &Scheduled, snapshot: &PolicySnapshot, target: &Target, current: &str) -> Option<String> {
    let (policy, network, facts) = (&snapshot.policy, &snapshot.network, &target.upgrade);
    let has_release = network.is_release_of(&upgrade.name, current);
    // The release of a plan in `x/upgrade` refuses to run ahead of it. That of a declared height may.
    let is_early = matches!(upgrade.activation, Activation::Height(at) if target.last_block().is_some_and(|(own, _)| own + 1 < at))
        && upgrade.halts
        && network.scheduled().all(|declared| declared != *upgrade)
        && policy.escalation.upgrade.is_some()
        && target.pod.find_upgrade_manager().is_none();
    // The new release may migrate its data before it opens its port.
    let is_down = target.chain.upgrade.is_some()
        && facts.silent_for > patience(policy.role)
        && facts.stop.is_none()
        && (target.answers.accepts_connections() || !has_release);
    Some(if let Some(failure) = &target.facts.bad_release {
        format!("{failure}: read its log, and declare an image that works")
    } else if has_release && target.unexecuted.is_some_and(|block| block.lasted() > SWITCHED_WITHIN) {
        format!(
            "it has halted, so {current} is not the new release, or it has a halt-height: declare that, or remove the setting"
        )
    } else if has_release && is_early {
        format!(
            "{current} runs ahead of the height, and counts as the new release: correct the declared image, or the pod's"
        )
    } else if is_down {
        "it does not answer, and nothing is restarted during an upgrade: read its log, and restart it".into()
    } else {
        return None;
    })
}

fn explain_missing_image(
    upgrade: &Scheduled,
    snapshot: &PolicySnapshot,
    current: &str,
    knows_fork: Option<bool>,
) -> Option<Outlook> {
    let (name, network) = (&upgrade.name, &snapshot.network);
    let declare = format!("add {{name: {name}, image: {}:TAG}} to spec.declaredUpgrades", repository(current));
    let is_known_by_name = matches!(upgrade.activation, Activation::Height(_))
        || network.scheduled().any(|declared| declared == *upgrade);
    if upgrade.halts {
        let step =
            if snapshot.policy.escalation.upgrade.is_some() { "" } else { ", and the step upgrade to its policy" };
        Some(Outlook::AtRisk(format!("no image is declared: {declare} of the Network{step}")))
    } else if knows_fork == Some(false) {
        Some(Outlook::AtRisk(format!("{current} does not know the fork: roll out a newer release")))
    } else {
        (is_known_by_name && network.images_of(name).next().is_none())
            .then(|| Outlook::Doubtful(format!("it needs the new release ahead: to have that checked, {declare}")))
    }
}

/// Why this policy would not switch the pod to a declared image without a person.
pub fn find_obstacle(policy: &Policy, pod: &PodView, image: &str, is_granted: bool) -> Option<String> {
    let name = &policy.id.name;
    let Some(step) = &policy.escalation.upgrade else {
        return Some(format!(
            "add the step upgrade to policy {name}, or switch to {image} yourself at the height"
        ));
    };
    Some(if !policy.mode.acts() {
        format!("policy {name} is in mode {:?}: set Enforce", policy.mode)
    } else if policy.mode == Mode::Approve && !step.approved.iter().any(|approved| approved == image) {
        format!("the switch needs approval: add {image} to remediation.upgrade.approved of policy {name}")
    } else if !policy.limits.pause.is_empty() {
        format!("policy {name} is paused")
    } else if !is_granted {
        Right::Upgrade.explain_absence()
    } else if pod.ignored || pod.owner.is_none() || pod.find_upgrade_manager().is_some() {
        "Mainstay leaves this pod alone: switch it yourself".into()
    } else if let Some(PullState::Failed(reason)) = pod.find_pull(image) {
        format!("{image} cannot be pulled ({reason}): check its name, the registry and the pod's imagePullSecrets")
    } else {
        return None;
    })
}
