//! The next upgrade of a network, and whether its nodes will pass it.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_core::{
    facts::{NetworkSnapshot, Stop},
    plan::steps::upgrade::skipped::explain_skipped_upgrades,
    plan::{Readiness, steps::Right},
    policy::{Key, upgrade::Scheduled},
    signal::{Now, Upgrade, Wall},
};
use mainstay_resources::{
    UpgradeStatus,
    reported::{ConditionReason, ConditionType},
};

use super::conditions::{NewCondition, countdown, listed, present};
use crate::{
    cluster,
    controller::{context::Context, policy::journal_of},
};

const HOUR: u64 = 3_600_000;
/// So that an upgrade on Monday morning has its message on Friday.
const MESSAGE_AHEAD: u64 = 72 * HOUR;
/// The time to declare and pull an image, and the time to roll one out.
const PAGE_AHEAD_OF_HALT: u64 = 2 * HOUR;
const PAGE_AHEAD_OF_FORK: u64 = 12 * HOUR;

/// `Upgrading`, and those that exist only while there is an upgrade.
pub(super) async fn conditions(
    ctx: &Context,
    network: &NetworkSnapshot,
    known: &[Condition],
    now: Now,
) -> Vec<NewCondition> {
    let mut conditions = vec![upgrading(network.upgrade.as_ref())];
    let skipped = listed(explain_skipped_upgrades(&ctx.fleet(), &network.plan.name).into_iter());
    let at_risk = |message| (ConditionType::UpgradeAtRisk, ConditionReason::DeadlineNear, message);
    let Some((upgrade, left)) = network.next_upgrade(now.wall) else {
        conditions.extend(present([at_risk(skipped)]));
        return conditions;
    };
    let readiness = assess(ctx, network, &upgrade, left, now).await;
    // The estimate wavers, and an alert must not.
    let is_within = |ahead: u64, kind: ConditionType| {
        left < if kind.find(known).is_some() { ahead + ahead / 4 } else { ahead }
    };
    let page_ahead = if upgrade.halts { PAGE_AHEAD_OF_HALT } else { PAGE_AHEAD_OF_FORK };
    // The nodes may run where no policy watches them.
    let lacks_image =
        readiness.is_empty() && upgrade.halts && network.plan.images_of(&upgrade.name).next().is_none();
    let is_unprepared = (lacks_image || !readiness.is_ready() || network.is_upgrade_unconfirmed)
        && is_within(MESSAGE_AHEAD, ConditionType::UpgradeUnprepared);
    let is_at_risk =
        network.plan.upgrades && readiness.is_at_risk() && is_within(page_ahead, ConditionType::UpgradeAtRisk);
    let advice = lacks_image.then(|| "no image is declared: name it in spec.declaredUpgrades".to_owned());
    let doubt = network.is_upgrade_unconfirmed.then(|| {
        "its plan can no longer be read, and may have changed: check the REST API of the nodes and references"
            .to_owned()
    });
    let outlook = listed(doubt.into_iter().chain(readiness.explain()).chain(advice)).unwrap_or_default();
    let message = format!("{upgrade}, in {}: {outlook}", countdown(left));
    let message_if = |holds: bool| holds.then(|| message.clone());
    conditions.extend(present([
        (ConditionType::UpgradePlanned, ConditionReason::ChainPlan, message_if(!is_unprepared)),
        (ConditionType::UpgradeUnprepared, ConditionReason::ImageMissing, message_if(is_unprepared)),
        at_risk(message_if(is_at_risk).or(skipped)),
    ]));
    conditions
}

async fn assess(ctx: &Context, network: &NetworkSnapshot, upgrade: &Scheduled, left: u64, now: Now) -> Readiness {
    let policies = ctx.fleet().evaluated();
    let snapshots = policies.iter().filter(|policy| policy.network == network.plan.name).filter_map(|policy| {
        let mut snapshot = ctx.snapshot(&Key::of(policy), now)?;
        snapshot.note_journal(&journal_of(ctx, &snapshot), now);
        Some(snapshot)
    });
    let snapshots: Vec<_> = snapshots.collect();
    let may_switch = left < MESSAGE_AHEAD && snapshots.iter().any(|of| of.policy.escalation.upgrade.is_some());
    let stop = if may_switch {
        cluster::read_stop(&ctx.clients.actuator, &ctx.installation.stop).await.ok()
    } else {
        None
    };
    let stop = if let Some(Stop::Stopped(why)) = &stop { Some(why.as_str()) } else { None };
    let is_granted = ctx.fleet().is_granted(Right::Upgrade);
    Readiness::assess(upgrade, &snapshots, is_granted, stop)
}

/// The chain upgrade that blocks restarts.
fn upgrading(upgrade: Option<&(Upgrade, bool)>) -> NewCondition {
    let near = upgrade.filter(|(_, near)| *near).map(|(upgrade, _)| upgrade);
    let message = near.map(|Upgrade { name, height, .. }| {
        format!("{name} at height {height}: nodes halt there until they run it, and none is restarted")
    });
    NewCondition::when(message, ConditionType::Upgrading, ConditionReason::HeightNear, ConditionReason::None)
}

/// The next upgrade and the last.
pub(super) fn status(network: &NetworkSnapshot, now: Now) -> [Option<UpgradeStatus>; 2] {
    let status = |upgrade: &Upgrade, due_at: Option<Wall>| UpgradeStatus {
        name: upgrade.name.clone(),
        height: i64::try_from(upgrade.height).unwrap_or(i64::MAX),
        without_halt: !upgrade.halts,
        due_at: due_at.map(Wall::to_time),
    };
    // In whole minutes, so that the status stays the same from one reconcile to the next.
    let due_at = Wall(now.wall_of(now.mono.plus(network.until_upgrade)).0 / 60_000 * 60_000);
    [
        network
            .upgrade
            .as_ref()
            .map(|(upgrade, _)| status(upgrade, (network.until_upgrade > 0).then_some(due_at))),
        network.passed_upgrade.as_ref().map(|upgrade| status(upgrade, None)),
    ]
}
