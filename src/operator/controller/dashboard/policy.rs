//! The targets of one policy, with their partners and whether they will pass the next upgrade.

use std::cmp::Reverse;

use mainstay_core::{
    fleet::Fleet,
    health::HealthState,
    plan::{Readiness, steps::Right},
    pod::Place,
    policy::{
        Key,
        upgrade::{Activation, Scheduled},
    },
    signal::{Now, Reading, Signal, Value},
    views::Watched,
};
use mainstay_resources::policy::Matching;

use super::{
    super::{context::Context, policy::journal_of},
    time_of,
};
use crate::dashboard::{Partner, Partners, PolicyDetails, ShownHealth, TargetRow, UpgradeDetails, UpgradeOutlook};

const MOST_ROWS: usize = 50;
const MOST_PARTNERS: usize = 4;

/// Those that are not well first, each with the address that it signs with. `stop`: the reason of an emergency stop.
pub(super) fn describe(
    ctx: &Context,
    key: &Key,
    stop: Option<&str>,
    now: Now,
) -> (PolicyDetails, Vec<Option<String>>) {
    let upgrade = assess_upgrade(ctx, key, stop, now);
    let fleet = ctx.fleet();
    let outlook_of = |target: &Watched<'_>| {
        let (upgrade, _, readiness) = upgrade.as_ref()?;
        let (is_at_risk, problem) = readiness.find_problem(&target.pod)?;
        let image = target.policy().node_container(&target.pod)?.image.clone();
        let has_release = target.network.is_release_of(&upgrade.name, &image);
        Some(UpgradeOutlook { image, has_release, is_at_risk, problem: problem.map(str::to_owned) })
    };
    let mut targets: Vec<_> = fleet.watched(key, now.mono).map(|target| (outlook_of(&target), target)).collect();
    let outlooks = || targets.iter().filter_map(|(outlook, _)| outlook.as_ref());
    let upgrade = upgrade.as_ref().map(|(upgrade, left, _)| UpgradeDetails {
        name: upgrade.name.clone(),
        height: if let Activation::Height(height) = upgrade.activation { Some(height) } else { None },
        due_at: (*left > 0).then(|| time_of(now, now.mono.plus(*left))),
        pods: outlooks().count(),
        ready: outlooks().filter(|of| of.problem.is_none()).count(),
    });
    let count = targets.len();
    targets.sort_by_key(|(outlook, target)| {
        let has_problem = outlook.as_ref().is_some_and(|of| of.problem.is_some());
        // Pods keep their place while all are shown.
        let urgency =
            (count > MOST_ROWS).then(|| (ShownHealth::of(target.health.kind.name()), Reverse(has_problem)));
        (urgency, target.pod.name.len(), &target.pod.name)
    });
    let rows = targets.into_iter().take(MOST_ROWS).map(|(upgrade, target)| {
        let row = TargetRow { upgrade, needs: list_partners(&fleet, &target, now), ..describe_row(&target) };
        (row, target.signing_address().map(str::to_owned))
    });
    let (targets, addresses) = rows.unzip();
    (PolicyDetails { targets, count, upgrade, ..PolicyDetails::default() }, addresses)
}

pub(super) fn describe_row(target: &Watched<'_>) -> TargetRow {
    let known = |signal: Signal| match target.read(signal) {
        Reading::Known(sample) => Some(signal.format(&sample.value)),
        Reading::Unknown(_) => None,
    };
    // A node may be ahead of the quorum by the newest block.
    let lag = target.micros(Signal::HeadLag).map(|lag| Signal::Peers.format(&Value::Micros(lag.max(0))));
    TargetRow {
        namespace: target.pod.namespace.clone(),
        policy: target.policy().id.name.clone(),
        pod: target.pod.name.clone(),
        health: target.health.kind.name().to_owned(),
        behind: lag,
        peers: known(Signal::Peers),
        disk: known(Signal::DiskUsedRatio),
        unsigned_for: known(Signal::LastSignedAge),
        allowed_misses_used: known(Signal::MissedRatio),
        is_upstream: target.pod.is_serving(),
        is_out_of_rotation: target.pod.rotation(mainstay_core::signal::Server(0)).place == Place::Out,
        ..TargetRow::default()
    }
}

/// The next upgrade, the time until then (milliseconds), and the outlook of each pod.
fn assess_upgrade(ctx: &Context, key: &Key, stop: Option<&str>, now: Now) -> Option<(Scheduled, u64, Readiness)> {
    let network = ctx.stores.policies.get(&key.namespace, &key.name)?.spec.network.clone();
    let (upgrade, left) = ctx.fleet().network(&network, now.mono)?.next_upgrade(now.wall)?;
    let mut snapshot = ctx.snapshot(key, now)?;
    snapshot.note_journal(&journal_of(ctx, &snapshot), now);
    let is_granted = ctx.fleet().is_granted(Right::Upgrade);
    let readiness = Readiness::assess(&upgrade, &[snapshot], is_granted, stop);
    Some((upgrade, left, readiness))
}

fn list_partners(fleet: &Fleet, target: &Watched<'_>, now: Now) -> Vec<Partners> {
    let of_need = target.policy().needs.iter().map(|need| {
        let key = Key::new(&target.pod.namespace, &need.policy);
        let all = fleet.watched(&key, now.mono).map(|other| (target.pod.uses(&other.pod, need.matching), other));
        // Those that could serve instead are shown too.
        let mut pods: Vec<_> =
            all.filter(|(is_in_use, _)| *is_in_use || need.matching == Matching::Serving).collect();
        let count = pods.len();
        pods.sort_by_key(|(is_in_use, other)| {
            let urgency = (count > MOST_PARTNERS).then(|| (!is_in_use, other.health.kind == HealthState::Healthy));
            (urgency, &other.pod.name)
        });
        let pods = pods.iter().take(MOST_PARTNERS).map(|(is_in_use, other)| Partner {
            pod: other.pod.name.clone(),
            health: other.health.kind.name().to_owned(),
            is_in_use: *is_in_use,
        });
        Partners { policy: need.policy.clone(), matching: need.matching, pods: pods.collect(), count }
    });
    of_need.collect()
}
