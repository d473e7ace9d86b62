//! The failover groups that depend on the installation that is removed.

use std::time::Duration;

use kube::Client;
use mainstay_core::signal::Server;
use mainstay_operator::{
    cluster::{
        Failed, Outcome,
        uninstall::{list_groups_with_record, read_own_group},
        watch::Key,
    },
    controller::uninstall::{CONSEQUENCE, find_mark, mark_group},
};
use mainstay_resources::reported::ConditionReason::{self, Uninstalled, Uninstalling};
use tokio::time::{sleep, timeout};

use crate::cli::terminal::warn;

/// Enough for a change of leader. With the wait for the end of alerts, it fits into the two minutes of the chart's hook.
const PAGED_WITHIN: Duration = Duration::from_secs(30);

pub(super) fn full_name(group: &Key) -> String {
    format!("{}/{}", group.namespace, group.name)
}

/// `must_know`: whether a missing permission is an error. An installation without `failover.enabled` has none, and no groups.
pub(super) async fn find_signing(
    client: &Client,
    installation: &str,
    namespaces: &[String],
    must_know: bool,
) -> Result<Vec<Key>, Failed> {
    let is_refused = |failed: &Failed| matches!(failed.outcome, Outcome::Refused(_));
    let groups = match list_groups_with_record(client, namespaces).await {
        Err(failed) if is_refused(&failed) && !must_know => Vec::new(),
        listed => listed?,
    };
    let mut own = Vec::new();
    for group in groups {
        match read_own_group(client, installation, &group).await {
            // The Role of a deleted namespace is gone, and its identities stay.
            Err(failed) if is_refused(&failed) && !must_know => warn(&format!("{}: {failed}", full_name(&group))),
            read => own.extend(read?.map(|_| group)),
        }
    }
    Ok(own)
}

/// Leaves the reason in the status of the group, and waits until the leader has paged its sinks.
pub(super) async fn report_uninstall(
    client: &Client,
    installation: &str,
    key: &Key,
    now: Server,
) -> Result<(), Failed> {
    let name = full_name(key);
    warn(&format!("failover group {name}: {CONSEQUENCE}"));
    // Returns whether nothing is left to do. A reconcile that was under way may overwrite the reason.
    let ensure = async |reason: ConditionReason| {
        let Some(group) = read_own_group(client, installation, key).await? else { return Ok(true) };
        // The page of an earlier attempt may not have been sent. Conditions have whole seconds.
        let found =
            find_mark(&group.conditions).filter(|(_, at)| at.0 / 1000 == now.0 / 1000).map(|(found, _)| found);
        if found != Some(reason) && found != Some(Uninstalled) {
            mark_group(client, &group.metadata, &group.conditions, reason, now).await?;
        }
        Ok::<_, Failed>(found == Some(Uninstalled))
    };
    let paged = async {
        while ensure(Uninstalling).await != Ok(true) {
            sleep(Duration::from_secs(1)).await;
        }
    };
    if timeout(PAGED_WITHIN, paged).await.is_err() {
        warn(&format!(
            "failover group {name}: no page is confirmed, because no leader runs or its sinks fail: inform its team"
        ));
        ensure(Uninstalled).await?;
    }
    Ok(())
}
