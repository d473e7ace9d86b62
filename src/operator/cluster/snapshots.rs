//! The `VolumeSnapshot`s of a namespace (`snapshot.storage.k8s.io/v1`).

use kube::{Client, api::ListParams, core::Request};
use mainstay_core::facts::VolumeSnapshot;
use serde_json::Value;

use super::{
    Failed, Outcome,
    call::{find, unsent},
    objects::{items, size, text, time},
};

const MOST: u32 = 2_000;

/// Those that are ready to use; none in a cluster without that API.
pub async fn list_snapshots(client: &Client, namespace: &str) -> Result<Vec<VolumeSnapshot>, Failed> {
    const DOING: &str = "list the volume snapshots";
    let snapshots =
        Request::new(format!("/apis/snapshot.storage.k8s.io/v1/namespaces/{namespace}/volumesnapshots"));
    let request = snapshots.list(&ListParams::default().limit(MOST)).map_err(unsent(DOING))?;
    let list: Value = find(DOING, client.request(request)).await?.unwrap_or_default();
    if !text(&list["metadata"]["continue"]).is_empty() {
        return Err(Failed { doing: DOING, outcome: Outcome::Refused(format!("there are more than {MOST}")) });
    }
    Ok(items(&list["items"]).filter_map(decode).collect())
}

fn decode(snapshot: &Value) -> Option<VolumeSnapshot> {
    let (metadata, status) = (&snapshot["metadata"], &snapshot["status"]);
    (status["readyToUse"] == true && metadata["deletionTimestamp"].is_null()).then_some(())?;
    Some(VolumeSnapshot {
        name: text(&metadata["name"]).into(),
        labels: serde_json::from_value(metadata["labels"].clone()).unwrap_or_default(),
        claim: text(&snapshot["spec"]["source"]["persistentVolumeClaimName"]).into(),
        taken_at: time(&status["creationTime"]).or_else(|| time(&metadata["creationTimestamp"]))?,
        size: size(&status["restoreSize"]).unwrap_or(mainstay_resources::Size(0)),
    })
}
