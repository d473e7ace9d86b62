//! A relayer whose endpoint is a Service of watched nodes gets one of them at a time.

use std::collections::BTreeSet;

use mainstay_core::client::Software;
use mainstay_resources::{SERVING, policy::Matching};
use serde_json::{Value, json};

use crate::{
    Inventory, examine::Component, labels::advise_label, objects::name_of, pairs::Pair, services::name_service,
    subjects::Subject, yaml::Resource,
};

/// Names, and the usual numbers.
const PORTS: [(&str, u16); 2] = [("rpc", 26657), ("grpc", 9090)];

/// Changes the matching of those pairs, and returns the places of their nodes.
pub(crate) fn choose_upstreams(
    inventory: &Inventory,
    pairs: &mut [Pair],
    subjects: &[Subject<'_>],
) -> BTreeSet<usize> {
    let can_switch = |pair: &Pair| {
        let (relayer, nodes) = (subjects[pair.user].component, subjects[pair.needed].component);
        let has_step = |policy: &Value| policy["spec"]["remediation"]["switchUpstream"].is_object();
        relayer.relayer.is_some()
            && subjects[pair.user].existing.is_none()
            && nodes.guess.software == Software::CometBft
            && nodes.can_be_rerouted()
            && inventory.will_give_label(nodes.workload, SERVING)
            && nodes.workload.namespace == relayer.workload.namespace
            && subjects[pair.needed].existing.is_none_or(has_step)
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
    services.find(|service| !service["spec"]["selector"][SERVING].is_null()).map(name_of)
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
    let mut service = Resource::new("Service", &nodes.workload.namespace, &name_service(policy, "upstream"));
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
pub(crate) fn describe_upstreams(inventory: &Inventory, pairs: &[Pair], subjects: &[Subject<'_>]) -> Vec<String> {
    let describe = |pair: &Pair| {
        let (user, Subject { component: nodes, name: policy, .. }) =
            (subjects[pair.user].component, &subjects[pair.needed]);
        let relayer = user.relayer.as_ref()?;
        if pair.matching.value != Matching::Serving {
            let is_possible = nodes.can_be_rerouted() && nodes.workload.namespace == user.workload.namespace;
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
        let service = find_service(inventory, nodes).map_or_else(|| name_service(policy, "upstream"), Into::into);
        let mut hosts = relayer.chains.iter().filter_map(|chain| chain.host.as_deref()?.split('.').next());
        hosts.all(|host| host != service).then(|| {
            format!("once the policy {policy} is enforced, point rpc_addr, grpc_addr and event_source to the Service {service}")
        })
    };
    pairs.iter().filter_map(describe).collect()
}
