//! What each guard checks: every function returns why it blocks the step, or nothing.

use mainstay_resources::policy::Mode;

use crate::{
    facts::{Blocked, Dependency, NodeFacts, Plan, PodFacts, Stop, Trial, WorkloadFacts},
    fleet::GROWTH,
    plan::{
        Facts, Hours, Step,
        ledger::{self, budget::Reached},
    },
    policy::required_healthy,
    signal::{Mono, Server, Signal},
};

/// An older cache (milliseconds) is not trusted; the watch renews it every 25 s.
const CACHE_MAX_AGE: u64 = 60_000;

pub(crate) fn emergency_stop(facts: &Facts<'_>) -> Option<Blocked> {
    match &facts.live.stop {
        Stop::Go => None,
        Stop::Stopped(why) => Blocked::because(format!("emergency stop is active: {why}")),
    }
}

pub(crate) fn old_schema(facts: &Facts<'_>) -> Option<Blocked> {
    old_crds(facts).or_else(|| crate::plan::ledger::written_later(facts.ledger).and_then(Blocked::because))
}

pub(crate) fn old_crds(facts: &Facts<'_>) -> Option<Blocked> {
    if facts.own.schema_current {
        return None;
    }
    Blocked::because("the CRDs are missing, or older than this operator: see its /readyz, and upgrade the chart")
}

pub(crate) fn mode(facts: &Facts<'_>) -> Option<Blocked> {
    if facts.policy.mode != Mode::Observe || facts.target.by_hand {
        return None;
    }
    Blocked::because("mode Observe: health is reported, and no step is taken")
}

/// An approval is worth nothing where its author can write any name.
pub(crate) fn approval(facts: &Facts<'_>) -> Option<Blocked> {
    if facts.policy.mode != Mode::Approve || facts.own.approvals_guarded {
        return None;
    }
    Blocked::because(
        "mode Approve needs admission control that ties every approval to its author: install the chart with \
         admission.enabled=true",
    )
}

pub(crate) fn paused(facts: &Facts<'_>) -> Option<Blocked> {
    let reasons = &facts.policy.limits.pause;
    if reasons.is_empty() {
        return None;
    }
    Blocked::because(format!("paused: {}", reasons.join("; ")))
}

pub(crate) fn never_touched(facts: &Facts<'_>) -> Option<Blocked> {
    let pod = facts.live.pod.present()?;
    if pod.ignored {
        Blocked::because("the pod opted out with mainstay.dev/ignore: remove that to allow steps")
    } else if pod.protected {
        Blocked::because("the pod belongs to Mainstay or to kube-system")
    } else if !pod.controlled {
        Blocked::because("the pod has no controller that would recreate it: run it in a StatefulSet")
    } else if pod.host_network && !facts.network.allows_host_network(&facts.policy.id.namespace) {
        Blocked::because("the pod uses the host network: a probe may reach another process of the machine")
    } else {
        None
    }
}

pub(crate) fn moved(facts: &Facts<'_>) -> Option<Blocked> {
    match &facts.live.pod {
        PodFacts::Gone => Blocked::because("the pod is gone"),
        PodFacts::Present(pod) if pod.uid != facts.target.uid => Blocked::because("another pod has its name now"),
        PodFacts::Present(pod) if pod.terminating => Blocked::because("the pod is already being deleted"),
        PodFacts::Present(_) => None,
    }
}

pub(crate) fn rollout(facts: &Facts<'_>) -> Option<Blocked> {
    match &facts.live.workload {
        WorkloadFacts::Settled => None,
        WorkloadFacts::RollingOut(what) | WorkloadFacts::Updated(what) => {
            Blocked::because(format!("a rollout is in progress: {what}"))
        }
    }
}

pub(crate) fn node_unfit(facts: &Facts<'_>) -> Option<Blocked> {
    match &facts.live.node {
        NodeFacts::Ready => None,
        NodeFacts::Unfit(why) => Blocked::because(format!("the Kubernetes node cannot take the pod: {why}")),
    }
}

pub(crate) fn crash_loop(facts: &Facts<'_>) -> Option<Blocked> {
    Blocked::because("the kubelet restarts its container again and again already")
        .filter(|_| facts.live.pod.is_in_crash_loop())
}

/// A restart does not help against these causes, and makes some worse: with a full disk the node does not start again; the
/// clock belongs to the machine; wallets, relayer clients and keys are state of the chain; without its signer a node exits
/// at the start, and without a beacon node a client waits; a fatal exit and a wrong state repeat themselves. A warning is
/// enough, because its threshold was chosen for this.
pub(crate) fn cause(facts: &Facts<'_>) -> Option<Blocked> {
    let known = facts.target.bad_release.as_ref().or(facts.target.logged_fault.as_ref());
    let known = known.or(facts.target.refusal_to_sign.as_ref());
    if let Some(known) = known.filter(|_| !facts.target.by_hand) {
        return Blocked::because(format!("{known}; a restart cannot repair this"));
    }
    let health = &facts.target.health;
    let mut firing = health.findings.iter().filter(|finding| finding.firing && !health.gives_way(finding));
    let found = firing.find(|finding| finding.signal.is_some_and(|signal| !repairs(signal)))?;
    Blocked::because(format!("{}; a restart cannot repair this", found.evidence))
}

/// Whether a restart can repair what is wrong with this signal.
pub(in crate::plan) const fn repairs(signal: Signal) -> bool {
    !matches!(
        signal,
        Signal::DiskUsedRatio
            | Signal::ClockOffset
            | Signal::WalletBalance
            | Signal::WalletRunway
            | Signal::ClientExpiry
            | Signal::TrustingPeriodUsed
            | Signal::Jailed
            | Signal::Tombstoned
            | Signal::DutiesLost
            | Signal::SignerAnswers
            | Signal::BeaconNodes
            | Signal::L1HeadAge
            | Signal::FatalExit
            | Signal::BlockHash
            | Signal::AppHash
    )
}

/// If everything is unhealthy at once, the cause is more likely one observer, network or release. With fewer than three
/// targets, that says too little.
pub(crate) fn telemetry_lost(facts: &Facts<'_>) -> Option<Blocked> {
    let fleet = facts.fleet;
    if fleet.targets < 3 {
        return None;
    }
    if fleet.unhealthy >= fleet.targets {
        return Blocked::because(format!(
            "all {} targets are unhealthy at once: check what they share (network, release, telemetry)",
            fleet.targets
        ));
    }
    // Unknown and suspect targets count as well: an outage that hits all at once is detected one target at a time, up to a
    // poll apart.
    if fleet.unhealthy.saturating_add(fleet.unknown).saturating_add(fleet.suspect) >= fleet.targets {
        return Blocked::because(format!(
            "none of {} targets is known to be healthy ({} unhealthy, {} suspect, {} unknown): check what they share",
            fleet.targets, fleet.unhealthy, fleet.suspect, fleet.unknown
        ));
    }
    if fleet.unknown > fleet.targets / 2 {
        return Blocked::because(format!(
            "the health of {} of {} targets is unknown: check the telemetry",
            fleet.unknown, fleet.targets
        ));
    }
    None
}

/// Passes only if the network's head rose after the breach began and is still rising: when a chain halts together with the
/// node, its last blocks arrive after the first failed poll.
pub(crate) fn network_stalled(facts: &Facts<'_>) -> Option<Blocked> {
    let chain = facts.chain;
    if let Some(halt) = &chain.witnessed_halt {
        return Blocked::because(halt);
    }
    if !chain.known {
        return Blocked::because("the chain may have halted: the network's head is unknown, check its references");
    }
    // Without a breach there is nothing to compare with, and the guard `Evidence` blocks the step.
    let breaches = facts.target.health.grounds().next().is_some();
    if breaches && chain.risen_at <= facts.breach_since() {
        return Blocked::because("the chain may have halted: no new block since the problem began");
    }
    let rest = facts.now.mono.since(chain.risen_at);
    if rest > chain.patience {
        return Blocked::because(format!("the chain may have halted: no new block for {} s", rest / 1000));
    }
    joined_network_stalled(facts)
}

/// A relayer that starts while one of its chains is unreachable gives up that chain, or exits.
pub(crate) fn joined_network_stalled(facts: &Facts<'_>) -> Option<Blocked> {
    let away = facts.joined.iter().find(|joined| !joined.known || !joined.moves)?;
    let what = match (away.known, away.has_halted) {
        (true, true) => "makes no blocks",
        (true, false) => "has shown no new block since the problem began",
        (false, _) => "has no known head, or is in another shard",
    };
    Blocked::because(format!("network {}, which the target needs, {what}", away.network))
}

/// Nodes halt at the upgrade height on purpose, and a restart does not install the new version.
pub(crate) fn upgrading(facts: &Facts<'_>) -> Option<Blocked> {
    let missed = || facts.chain.missed_upgrade.as_ref().filter(|_| !facts.target.by_hand);
    upgrade_is_near(facts).or_else(|| Blocked::because(format!("{}: install the new version", missed()?)))
}

pub(crate) fn upgrade_is_near(facts: &Facts<'_>) -> Option<Blocked> {
    let (name, height) = facts.chain.upgrade.as_ref()?;
    Blocked::because(format!(
        "the chain upgrades to {name} at height {height}: install the new version, nodes halt there without it"
    ))
}

pub(crate) fn diverged(facts: &Facts<'_>) -> Option<Blocked> {
    if !facts.chain.split {
        return None;
    }
    Blocked::because("the nodes follow different chains, and none has a majority: decide which is right")
}

/// A step is due by its trigger, or as a part of the escalation.
pub(crate) fn evidence_for(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    if let Some(Plan::Waits(why)) = facts.target.plan_of(step) {
        Blocked::because(why)
    } else if facts.target.triggers.iter().any(|trigger| trigger.step == step) {
        None
    } else if step.spec().is_left.is_none() {
        Blocked::because(format!("nothing calls for the {} now", step.spec().words.noun))
    } else {
        evidence(facts)
    }
}

/// Little can have changed since the last attempt.
pub(crate) fn withdrawn(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    facts.target.withdrawn.iter().find(|(of, _)| *of == step).map(|(_, blocked)| blocked.clone())
}

/// The target is unhealthy, and a firing rule has a fresh sample that breaches it.
pub(crate) fn evidence(facts: &Facts<'_>) -> Option<Blocked> {
    let health = &facts.target.health;
    let firing = || health.firing().filter(|finding| !finding.clearing);
    let Some(newest) = firing().map(|finding| finding.observed_at).max() else {
        return Blocked::because(match health.firing().next() {
            Some(_) => "the target recovers: its newest sample is good".into(),
            None => format!("the target is {} now", health.kind.name()),
        });
    };
    let age = |observed_at| facts.now.mono.since(observed_at);
    if !firing().any(|of| age(of.observed_at) <= facts.policy.evidence_max_age(of.signal)) {
        let age = age(newest);
        return Blocked::because(format!("the newest evidence is {} s old, too old to act on", age / 1000));
    }
    // After an outage of all targets some recover first. The others must be observed once more before they count as worse.
    if facts.fleet.targets >= 3 && facts.fleet.healthy_since >= Some(newest) {
        return Blocked::because(
            "no other target was healthy when this one was last observed: waiting for its next observation",
        );
    }
    None
}

pub(crate) fn ephemeral_data(facts: &Facts<'_>) -> Option<Blocked> {
    Blocked::because(&facts.target.ephemeral_data.as_ref()?.loss)
}

pub(crate) fn stale_cache(facts: &Facts<'_>) -> Option<Blocked> {
    let age = facts.own.cache_age;
    if age <= CACHE_MAX_AGE {
        return None;
    }
    Blocked::because(format!("the cache of pods is {} s old: check the connection to the API server", age / 1000))
}

pub(crate) fn budget(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    let spending = Some(facts.spending(step)).filter(|spending| !spending.allowance.is_free)?;
    reached(facts, spending.used_up(facts.now.server)?)
}

pub(crate) fn storm(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    let spending = Some(facts.spending(step)).filter(|spending| !spending.allowance.is_free)?;
    reached(facts, spending.storm(facts.now.server)?)
}

fn reached(facts: &Facts<'_>, limit: Reached) -> Option<Blocked> {
    match limit.until {
        Some(end) => held_until(facts, end, |_| limit.why.clone()),
        None => Blocked::because(limit.why),
    }
}

pub(crate) fn window(facts: &Facts<'_>) -> Option<Blocked> {
    let Hours { closed, until } = facts.hours;
    let why = closed.as_ref()?;
    Some(Blocked { why: why.clone(), until: *until })
}

/// The fault is repaired where it is. Without `needs`, a relayer or an oracle may depend on any node of its networks.
pub(crate) fn dependency(facts: &Facts<'_>) -> Option<Blocked> {
    if let Some(Dependency { why, until, .. }) = facts.target.dependency.as_ref().filter(|_| !facts.target.by_hand)
    {
        return Some(Blocked { why: why.clone(), until: *until });
    }
    if facts.policy.follows_the_chain() || !facts.policy.needs.is_empty() {
        return None;
    }
    let own = facts.ledger.seats.iter().find(|lock| {
        // No node makes it hang.
        let is_unrelated = facts.target.hung
            && (facts.target.outranks.contains(&lock.remediation.uid) || facts.target.past.trial == Trial::Passed);
        ledger::limits_others(lock)
            && lock.policy.uid != facts.policy.id.uid
            && !lock.slot.is_empty()
            && !is_unrelated
    });
    if let Some(lock) = own {
        return Blocked::because(format!(
            "{} of the same network is being remediated, and the target may depend on it",
            lock.slot
        ));
    }
    let joined = facts.joined.iter().find(|joined| joined.healing && !facts.target.hung)?;
    Blocked::because(format!("the target needs network {}, where a node is being remediated", joined.network))
}

/// If only one Kubernetes node is affected, a restart would put the pod back on it. A zone is large enough for two unhealthy
/// targets by chance, so that it counts only if none of its targets is healthy.
pub(crate) fn correlated(facts: &Facts<'_>) -> Option<Blocked> {
    let fleet = facts.fleet;
    let in_zone = fleet.unhealthy_in_zone;
    if in_zone >= 2 && in_zone == fleet.unhealthy && fleet.well_in_zone == 0 && fleet.healthy_others > 0 {
        return Blocked::because(format!(
            "all {in_zone} unhealthy targets are in one zone, where none is healthy: check the zone"
        ));
    }
    let here_alone = fleet.unhealthy_here >= 2 && fleet.unhealthy_here == fleet.unhealthy;
    if !here_alone || fleet.well_elsewhere == 0 {
        return None;
    }
    Blocked::because(format!(
        "all {} unhealthy targets are on one Kubernetes node, and {} on others are healthy: check that node",
        fleet.unhealthy, fleet.well_elsewhere
    ))
}

/// A selector that suddenly matches far more pods may be a mistake.
pub(crate) fn growth(facts: &Facts<'_>) -> Option<Blocked> {
    let fleet = facts.fleet;
    if fleet.new_targets < 3 || fleet.new_targets <= fleet.targets / 2 {
        return None;
    }
    Blocked::because(format!(
        "{} of {} targets are new within {} min: check that the selector is meant to match them",
        fleet.new_targets,
        fleet.targets,
        GROWTH / 60_000
    ))
}

pub(crate) fn min_healthy(facts: &Facts<'_>) -> Option<Blocked> {
    let share = facts.policy.limits.min_healthy;
    let required = required_healthy(share, facts.fleet.targets);
    if facts.fleet.healthy_others >= required {
        return None;
    }
    Blocked::because(format!(
        "the policy keeps {required} of its {} targets healthy ({share}), and the number of healthy others is {}",
        facts.fleet.targets, facts.fleet.healthy_others
    ))
}

pub(crate) fn max_concurrent(facts: &Facts<'_>, step: Step) -> Option<Blocked> {
    let (locks, most) = (facts.locks_of_others(), facts.network.max_concurrent);
    ledger::lock_refused(&locks, facts.policy, most, &facts.target.slot, &facts.allowance(step))
        .and_then(Blocked::because)
}

/// Converts a time of the API server's clock into one of the monotonic clock.
pub(in crate::plan) fn held_until(facts: &Facts<'_>, end: Server, why: impl Fn(u64) -> String) -> Option<Blocked> {
    let left = end.since(facts.now.server);
    if left == 0 {
        return None;
    }
    Blocked::until(Mono(facts.now.mono.0 + left), why(left / 1000))
}
