//! Who may reach a proxy: those whom the `NetworkPolicies` of its nodes admit, port by port. The nodes see only the proxy's address.

use mainstay_resources::PROXY_OF;
use serde_json::{Value, json};

use super::{FIRST_PORT, Port};
use crate::{Inventory, Workload, examine::Component, items, objects::restricts_ingress};

/// The policies that restrict the ingress of a workload's pods.
pub(crate) fn list_closing<'a>(
    inventory: &'a Inventory,
    workload: &Workload,
) -> impl Iterator<Item = &'a Value> + use<'a> {
    inventory.list_selecting("NetworkPolicy", workload).filter(|policy| restricts_ingress(policy))
}

/// The rules for the ingress of the proxy; `None` if its nodes are open to all.
pub(super) fn copy_rules(inventory: &Inventory, component: &Component<'_>, ports: &[Port]) -> Option<Vec<Value>> {
    // That of an earlier run admits the proxy, and says nothing about its clients.
    let is_of_the_owner = |policy: &&Value| policy["metadata"]["labels"][PROXY_OF].is_null();
    let mut policies = list_closing(inventory, component.workload).filter(is_of_the_owner).peekable();
    policies.peek()?;
    let copy = |rule: &Value| {
        let entries = items(&rule["ports"]);
        let is_open =
            |port: &Port| entries.is_empty() || entries.iter().any(|entry| covers(entry, component, port.number));
        let own = ports.iter().zip(FIRST_PORT..).filter(|(port, _)| is_open(port));
        let own: Vec<_> = own.map(|(_, own)| json!({"port": own})).collect();
        // A rule without ports would open all.
        own.first()?;
        Some(if items(&rule["from"]).is_empty() {
            json!({"ports": own})
        } else {
            json!({"from": rule["from"], "ports": own})
        })
    };
    Some(policies.flat_map(|policy| items(&policy["spec"]["ingress"])).filter_map(copy).collect())
}

/// Whether an entry of a rule's `ports` means this port of the nodes.
fn covers(entry: &Value, component: &Component<'_>, number: u16) -> bool {
    let is_tcp = entry["protocol"].as_str().is_none_or(|protocol| protocol == "TCP");
    is_tcp
        && match &entry["port"] {
            Value::String(name) => component.container.ports.contains(&(Some(name.clone()), number)),
            first => first
                .as_u64()
                .is_none_or(|first| (first..=entry["endPort"].as_u64().unwrap_or(first)).contains(&number.into())),
        }
}
