//! Names of a group and its members.

use mainstay_resources::FailoverGroup;

pub fn own_name(group: &FailoverGroup) -> (String, String) {
    (group.metadata.namespace.clone().unwrap_or_default(), group.metadata.name.clone().unwrap_or_default())
}

/// The name of each member with that of its pod.
pub fn pod_names(group: &FailoverGroup) -> impl Iterator<Item = (&String, String)> {
    group.spec.members.iter().filter_map(|member| Some((&member.name, member.pod_name()?)))
}

#[cfg(test)]
pub fn group(handover: &serde_json::Value) -> FailoverGroup {
    let spec = serde_json::json!({"network": "hub", "identity": "hub-1.k", "members": [], "handover": handover});
    FailoverGroup::new("val", serde_json::from_value(spec).unwrap())
}
