//! Reports an uninstall to the failover groups that it leaves without Mainstay.
//!
//! `mainstay retire` writes the reason `Uninstalling` into their status. Only the leader can reach the sinks: it pages, and
//! confirms that with the reason `Uninstalled`. The next leader that finds this reason without an uninstall resolves the page.

use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta};
use kube::{Client, ResourceExt};
use mainstay_core::signal::{Server, Wall};
use mainstay_resources::{
    FailoverGroup,
    reported::{AlertLabel, ConditionReason, ConditionType, FailoverAlertKind},
};

use super::{
    context::Context,
    report::{NewCondition, alert_labels, condition},
};
use crate::{
    cluster::{Failed, active_alerts::AlertList, uninstall::write_conditions},
    notify::{Alert, Delivery, Notice, Severity},
};

/// An uninstall that has not stopped this process after so long has failed (milliseconds).
const UNINSTALL_WITHIN: u64 = 180_000;
const DELIVERED_WITHIN: Duration = Duration::from_secs(20);

pub const CONSEQUENCE: &str = "without Mainstay no signing term begins, so signing ends when the pod of the active signer is \
     replaced. Install Mainstay again, or move back to a plain validator (docs/failover/migrating.md#move-back)";

pub(super) fn is_under_way(begun_at: Option<Server>, now: Server) -> bool {
    begun_at.is_some_and(|at| at.0.abs_diff(now.0) < UNINSTALL_WITHIN)
}

/// `Uninstalling` or `Uninstalled`, and since when.
pub fn find_mark(conditions: &[Condition]) -> Option<(ConditionReason, Server)> {
    let ready = ConditionType::Ready.find(conditions)?;
    let reason = ConditionReason::parse(&ready.reason)?;
    matches!(reason, ConditionReason::Uninstalling | ConditionReason::Uninstalled)
        .then(|| (reason, Server::of(&ready.last_transition_time)))
}

/// Writes that the group is not ready, and that it is unknown from now on whether it signs.
pub async fn mark_group(
    client: &Client,
    group: &ObjectMeta,
    known: &[Condition],
    reason: ConditionReason,
    now: Server,
) -> Result<(), Failed> {
    let marks = [(ConditionType::Ready, Some(false)), (ConditionType::Signing, None)].map(|(kind, holds)| {
        let message = format!("Mainstay was uninstalled: {CONSEQUENCE}");
        condition(&[], NewCondition { kind, holds, reason, message }, group.generation, Wall(now.0))
    });
    let others = known.iter().filter(|known| marks.iter().all(|mark| mark.type_ != known.type_));
    write_conditions(client, group, &marks.iter().chain(others).cloned().collect::<Vec<_>>()).await
}

/// Sends or resolves the page. Returns whether the group is to be left alone, so that its status keeps the reason.
pub(super) async fn report(ctx: &Context, group: &FailoverGroup) -> bool {
    let conditions = group.status.as_ref().map_or(&[][..], |status| &status.conditions);
    let Some((reason, marked_at)) = find_mark(conditions) else { return false };
    if ctx.is_of_another_shard(&group.spec.network) {
        return false;
    }
    let (client, now) = (&ctx.clients.actuator, ctx.now());
    let list = AlertList::new(client, &ctx.installation.namespace, &ctx.installation.lease());
    // The uninstall deletes the list and the permissions while this process still runs.
    let begun_at = list.read().await.map_or(Some(marked_at), |listed| listed.uninstalled_at);
    let page = build_page(ctx, group, Wall(marked_at.0));
    if !is_under_way(begun_at, now.server) {
        if !ctx.is_foreign(&group.spec.network) {
            ctx.notifier.resolve_lasting(page, now.wall.timestamp());
        }
        return false;
    }
    if reason == ConditionReason::Uninstalling {
        let sent = tokio::time::timeout(DELIVERED_WITHIN, ctx.notifier.send_lasting(page)).await;
        if matches!(sent, Ok(Ok(Delivery::Delivered | Delivery::NoSink)))
            && let Err(error) =
                mark_group(client, &group.metadata, conditions, ConditionReason::Uninstalled, marked_at).await
        {
            tracing::warn!(group = group.name_any(), "{error}");
        }
    }
    true
}

fn build_page(ctx: &Context, group: &FailoverGroup, since: Wall) -> Alert {
    let (namespace, name) = (group.namespace().unwrap_or_default(), group.name_any());
    let notice = Notice {
        // It concerns no single signing term.
        dedupe_key: format!("failover/{}/none/{}", group.spec.identity, FailoverAlertKind::Uninstalled.name()),
        title: format!("{namespace}/{name}: Mainstay was uninstalled, and the next restart ends signing"),
        text: format!("{CONSEQUENCE}. Details: `kubectl -n {namespace} describe fog {name}`"),
        labels: alert_labels([
            (AlertLabel::Network, group.spec.network.clone()),
            (AlertLabel::Namespace, namespace),
            (AlertLabel::Group, name),
        ]),
        ..Notice::blank(Severity::Page, since.timestamp())
    };
    Alert { sinks: ctx.choose_sinks(&group.metadata, &group.spec.notify), notice }
}
