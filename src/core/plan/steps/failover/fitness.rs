//! How likely a pod can sign next for its failover group. Safety does not depend on it: a wrong choice only costs time.

use mainstay_resources::{Standby, policy::Role};

use crate::{
    fleet::Fleet,
    health::HealthState,
    pod::PodView,
    policy::SourceKind,
    signal::{Mono, Now, Signal},
};

/// 0 if a policy finds the pod healthy, 1 if no policy knows; otherwise why it cannot sign.
pub fn rank_standby(fleet: &Fleet, pod: &PodView, least: &Standby, now: Mono) -> Result<u8, String> {
    if pod.terminating {
        return Err("its pod is being deleted".into());
    }
    if pod.phase != "Running" || pod.node.is_none() {
        return Err(format!("its pod is {}", if pod.phase.is_empty() { "Pending" } else { &pod.phase }));
    }
    if !pod.waiting_reason.is_empty() {
        return Err(format!("a container of its pod is waiting: {}", pod.waiting_reason));
    }
    let mut rank = 1;
    for target in fleet.members_of(&pod.uid, Now::of(now)) {
        let policy = target.policy();
        // All members share the misses of their key, and only a member that signs can end them.
        let health = &target.health;
        let is_only_the_key = health.firing().map(|finding| finding.signal == Some(Signal::MissedRatio)).min();
        match health.kind {
            HealthState::Unhealthy if is_only_the_key != Some(true) => {
                return Err(format!("policy {} finds it unhealthy", policy.id.name));
            }
            HealthState::Unknown => continue,
            HealthState::Healthy | HealthState::Suspect | HealthState::Unhealthy => {}
        }
        if target.find_sync(policy, now).0 {
            return Err("it is catching up".into());
        }
        let value = |signal| target.micros(signal).map(|micros| micros / 1_000_000);
        // One missing answer is enough here, although the target is not unhealthy yet.
        if value(Signal::Reachable) == Some(0) {
            return Err("it does not answer".into());
        }
        // Without the current numbers, so that the message changes only when the outcome does.
        let every = policy.sources.first().map_or(0, |source| source.every);
        let between_polls = every / target.scope.block_time().max(1);
        if value(Signal::HeadLag).is_some_and(|lag| lag > i128::from(least.max_lag) + i128::from(between_polls)) {
            return Err(format!("it is more than {} blocks behind", least.max_lag));
        }
        if value(Signal::Peers).is_some_and(|peers| peers < i128::from(least.min_peers)) {
            return Err(format!("it has fewer than {} peers", least.min_peers));
        }
        rank = 0;
    }
    Ok(rank)
}

/// When a node of this network last reported that the chain has barred the key of one of these pods (uids) from signing for ever.
/// Anyone who may write a policy can point most sources anywhere, so only the chain's own answer through a validator's node counts.
pub fn find_punishment(fleet: &Fleet, network: &str, pods: &[String], now: Mono) -> Option<Mono> {
    let all = pods.iter().flat_map(|uid| fleet.members_of(uid, Now::of(now)));
    let validators = all.filter(|of| of.policy().role == Role::Validator && of.policy().network == network);
    let reports = validators.flat_map(|target| {
        let chains = target
            .policy()
            .sources
            .iter()
            .filter(|of| matches!(of.kind, SourceKind::CometBft { rest: Some(_), .. }));
        chains.filter_map(move |of| {
            target.values.reported_by(Signal::Tombstoned, target.policy().rank(&of.name)?, now)
        })
    });
    reports.filter(|reported| reported.value.micros() > Some(0)).map(|reported| reported.observed_at).max()
}
