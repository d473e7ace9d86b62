//! A relayer whose endpoint is a Service of watched nodes gets one of them at a time.

use std::collections::BTreeSet;

use mainstay_core::client::Software;
use mainstay_resources::{SERVING, policy::Matching};
use serde_json::{Value, json};

use crate::{Inventory, examine::Component, labels::advise_label, pairs::Pair, text, yaml::Resource};

/// Names, and the usual numbers.
const PORTS: [(&str, u16); 2] = [("rpc", 26657), ("grpc", 9090)];

/// Changes the matching of those pairs, and returns the places of their nodes. `watched`: the policies that exist.
pub(crate) fn choose_upstreams(
    inventory: &Inventory,
    pairs: &mut [Pair],
    components: &[Component<'_>],
    watched: &[Option<&Value>],
) -> BTreeSet<usize> {
    let can_switch = |pair: &Pair| {
        let (relayer, nodes) = (&components[pair.user], &components[pair.needed]);
        let has_step = |policy: &Value| policy["spec"]["remediation"]["switchUpstream"].is_object();
        relayer.relayer.is_some()
            && watched[pair.user].is_none()
            && nodes.guess.software == Software::CometBft
            && nodes.can_be_rerouted()
            && inventory.will_give_label(nodes.workload, SERVING)
            && nodes.workload.namespace == relayer.workload.namespace
            && watched[pair.needed].is_none_or(has_step)
    };
    let mut upstreams = BTreeSet::new();
    for pair in pairs.iter_mut().filter(|pair| can_switch(pair)) {
        pair.matching.value = Matching::Serving;
        upstreams.insert(pair.needed);
    }
    upstreams
}

fn find_service<'a>(inventory: &'a Inventory, nodes: &Component<'_>) -> Option<&'a str> {
    let mut services = inventory.list_selecting("Service", nodes.workload);
    services
        .find(|service| !service["spec"]["selector"][SERVING].is_null())
        .map(|of| text(&of["metadata"]["name"]))
}

/// The name of a Service begins with a letter.
fn name_service(policy: &str) -> String {
    format!("{:.48}-upstream", policy.trim_start_matches(|first: char| !first.is_ascii_alphabetic()))
}

/// `None` if there is one.
pub(crate) fn write_upstream_service(
    inventory: &Inventory,
    nodes: &Component<'_>,
    policy: &str,
    selector: &Value,
) -> Option<Resource> {
    if find_service(inventory, nodes).is_some() {
        return None;
    }
    let mut service =
        Resource::new("Service", json!({"name": name_service(policy), "namespace": nodes.workload.namespace}));
    service.about = "One pod that works, for relayers. It is empty until the policy acts.".into();
    let mut labels = selector["matchLabels"].clone();
    labels[SERVING] = "true".into();
    service.set("selector", labels, None);
    let describe = |(name, usual): (&str, u16)| {
        let declared = nodes.container.ports.iter().find(|port| port.0.as_deref() == Some(name));
        json!({"name": name, "port": usual, "targetPort": declared.map_or(usual, |port| port.1)})
    };
    service.set("ports", PORTS.map(describe).into_iter().collect(), None);
    Some(service)
}

/// What is left to do for the nodes of a relayer. `pairs`: its own.
pub(crate) fn describe_upstreams(
    inventory: &Inventory,
    pairs: &[Pair],
    components: &[Component<'_>],
    policies: &[String],
) -> Vec<String> {
    let describe = |pair: &Pair| {
        let (relayer, nodes, policy) =
            (components[pair.user].relayer.as_ref()?, &components[pair.needed], &policies[pair.needed]);
        if pair.matching.value != Matching::Serving {
            let is_possible =
                nodes.can_be_rerouted() && nodes.workload.namespace == components[pair.user].workload.namespace;
            let what = if is_possible && !inventory.will_give_label(nodes.workload, SERVING) {
                format!("{}, and run `mainstay discover` again", advise_label(nodes.workload, SERVING))
            } else if is_possible {
                format!("add `switchUpstream: {{}}` to the steps of the policy {policy}")
            } else {
                "it needs a policy in its own namespace for two or more full nodes, with the step switchUpstream"
                    .into()
            };
            return Some(format!("to get another node when its own fails, {what}"));
        }
        let service = find_service(inventory, nodes).map_or_else(|| name_service(policy), Into::into);
        let mut hosts = relayer.chains.iter().filter_map(|chain| chain.host.as_deref()?.split('.').next());
        hosts.all(|host| host != service).then(|| {
            format!("once the policy {policy} is enforced, point rpc_addr, grpc_addr and event_source to the Service {service}")
        })
    };
    pairs.iter().filter_map(describe).collect()
}
