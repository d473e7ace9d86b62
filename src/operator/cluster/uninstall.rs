//! The failover groups that an uninstall leaves behind, and what their status says about it.
//!
//! Objects are read untyped: a group or a record of a later version may sign too.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta};
use kube::{
    Client,
    api::{DynamicObject, ListParams, Patch},
};
use mainstay_resources::{FailoverGroup, SigningIdentity};
use serde_json::json;

use super::{
    Failed, Verb,
    call::{call, find, patching, untyped},
    ledger,
    objects::{items, text},
    watch::Key,
};

/// The groups that have a signing record, in these namespaces or in all. Between two signing terms a group does not sign,
/// and needs Mainstay all the more.
pub async fn list_groups_with_record(client: &Client, namespaces: &[String]) -> Result<Vec<Key>, Failed> {
    let identities = untyped::<SigningIdentity>(client, None);
    let identities = find("list the signing identities", identities.list(&ListParams::default())).await?;
    let begun = identities.into_iter().flatten().filter(|identity| identity.data["status"].is_object());
    let mut groups: Vec<_> = begun
        .map(|DynamicObject { data, .. }| Key {
            namespace: text(&data["spec"]["namespace"]).into(),
            name: text(&data["spec"]["group"]).into(),
        })
        .filter(|group| namespaces.is_empty() || namespaces.contains(&group.namespace))
        .collect();
    groups.extend(list_groups_with_sites(client, namespaces).await?);
    groups.sort();
    groups.dedup();
    Ok(groups)
}

/// Their records are at an arbiter, and their status says that there is one.
async fn list_groups_with_sites(client: &Client, namespaces: &[String]) -> Result<Vec<Key>, Failed> {
    let everywhere = namespaces.is_empty().then_some(None);
    let mut found = Vec::new();
    for namespace in everywhere.into_iter().chain(namespaces.iter().map(Some)) {
        let api = untyped::<FailoverGroup>(client, namespace.map(String::as_str));
        for DynamicObject { metadata, data, .. } in
            find("list the failover groups", api.list(&ListParams::default())).await?.into_iter().flatten()
        {
            if data["spec"]["members"][0]["site"].is_string() && data["status"]["identity"].is_string() {
                found.push(Key {
                    namespace: metadata.namespace.unwrap_or_default(),
                    name: metadata.name.unwrap_or_default(),
                });
            }
        }
    }
    Ok(found)
}

pub struct LiveGroup {
    pub metadata: ObjectMeta,
    pub conditions: Vec<Condition>,
}

/// `None` if it does not exist, or its network belongs to another installation.
pub async fn read_own_group(client: &Client, installation: &str, key: &Key) -> Result<Option<LiveGroup>, Failed> {
    let groups = untyped::<FailoverGroup>(client, Some(&key.namespace));
    let found = find("read the failover group", groups.get(&key.name)).await?;
    let Some(DynamicObject { metadata, data, .. }) = found else { return Ok(None) };
    let owner = ledger::get(client, text(&data["spec"]["network"])).await?.installation;
    let conditions = items(&data["status"]["conditions"]).cloned().flat_map(serde_json::from_value).collect();
    Ok((owner.is_empty() || owner == installation).then_some(LiveGroup { metadata, conditions }))
}

/// Replaces the conditions, if the group has not changed since it was read.
pub async fn write_conditions(
    client: &Client,
    group: &ObjectMeta,
    conditions: &[Condition],
) -> Result<(), Failed> {
    let change =
        json!({"metadata": {"resourceVersion": group.resource_version}, "status": {"conditions": conditions}});
    let (params, change) = (patching("mainstay-uninstall"), Patch::Merge(change));
    let groups = untyped::<FailoverGroup>(client, group.namespace.as_deref());
    let request = groups.patch_status(group.name.as_deref().unwrap_or_default(), &params, &change);
    call("write the status of the failover group", Verb::Write, request).await.map(drop)
}
