//! Which components need which: the settings of one name the Service of another.

use mainstay_core::client::Setting;
use mainstay_resources::policy::{Matching, Role};

use super::{
    Fact, Inventory,
    examine::Component,
    has_words,
    inventory::strip_ordinal,
    software::Software::{self, Beacon, CometBft, CometBftSigner, Execution, OpNode, ValidatorClient, Web3Signer},
    text,
};

/// Components by their places in one list.
#[derive(Clone, Debug)]
pub(crate) struct Pair {
    pub user: usize,
    pub needed: usize,
    pub matching: Fact<Matching>,
    /// Not so for the L1 node of op-node, and the nodes of a relayer.
    pub shares_chain: bool,
}

/// Whether the setting of a component may name another that it cannot work without.
fn may_need(user: &Component<'_>, setting: &Setting, needed: &Component<'_>) -> bool {
    let (software, other) = (user.guess.software, needed.guess.software);
    match (software, other) {
        (Beacon | OpNode, Execution) | (ValidatorClient, Beacon | Web3Signer) | (Beacon, Web3Signer) => true,
        // Erigon's rpcdaemon.
        (Execution, Execution) => setting.name == "private-api-addr",
        (Execution, CometBft) => setting.name.contains("heimdall"),
        (CometBft, CometBft) => {
            (user.role.value, needed.role.value) == (Role::Validator, Role::Sentry)
                && setting.name.contains("peers")
        }
        _ => !software.is_node() && other.is_node() && software.family() == other.family(),
    }
}

/// The hosts in a value, such as `http://a:1,id@b.c:2`. A bare word is too often something else.
fn list_hosts(value: &str) -> impl Iterator<Item = &str> {
    value.split([',', ' ']).filter_map(|address| {
        let (has_scheme, rest) = address.split_once("://").map_or((false, address), |(_, rest)| (true, rest));
        let authority = rest.split('/').next()?.rsplit('@').next()?.trim_matches(['[', ']', '"', '\'']);
        let (host, has_port) = authority.rsplit_once(':').map_or((authority, false), |(host, _)| (host, true));
        (has_scheme || has_port).then_some(host)
    })
}

/// Whether a host is a Service or a pod of a component, as seen from `namespace`.
fn is_host_of(host: &str, namespace: &str, component: &Component<'_>, services: &[&str]) -> bool {
    let parts: Vec<_> = host.split('.').take_while(|part| *part != "svc").collect();
    let own = component.workload.namespace.as_str();
    let is_service = |name: &str| services.contains(&name) || name == component.workload.name;
    // `geth-$ORDINAL` and `geth-0`.
    let is_pod = |name: &str| strip_ordinal(name.split("-$").next().unwrap_or(name)) == component.workload.name;
    match parts[..] {
        [name] => namespace == own && (is_service(name) || (name.contains('$') && is_pod(name))),
        [first, second] => {
            (second == own && is_service(first)) || (namespace == own && is_pod(first) && is_service(second))
        }
        [pod, service, second] => second == own && is_pod(pod) && is_service(service),
        _ => false,
    }
}

pub(crate) fn find_pairs(inventory: &Inventory, components: &[Component<'_>]) -> Vec<Pair> {
    let names = |of: &Component<'_>| {
        inventory.list_services(of.workload).map(|of| text(&of["metadata"]["name"])).collect()
    };
    let services: Vec<Vec<&str>> = components.iter().map(names).collect();
    let mut pairs = Vec::new();
    for (user, own) in components.iter().enumerate() {
        let hosts =
            own.container.settings.all.iter().flat_map(|of| list_hosts(&of.value).map(move |host| (of, host)));
        let hosts: Vec<_> = hosts.collect();
        for (needed, other) in components.iter().enumerate().filter(|(needed, _)| *needed != user) {
            let (software, other_software) = (own.guess.software, other.guess.software);
            if std::ptr::eq(own.workload, other.workload) {
                // Else two policies for one pod would be in conflict.
                let matching = Fact::guessed(Matching::SamePod, "both run in one pod");
                let shares_chain = matches!((software, other_software), (Beacon | OpNode, Execution));
                pairs.extend((needed < user).then_some(Pair { user, needed, matching, shares_chain }));
                continue;
            }
            let mention = hosts.iter().find(|(setting, host)| {
                may_need(own, setting, other)
                    && is_host_of(host, &own.workload.namespace, other, &services[needed])
            });
            let Some((setting, host)) = mention else { continue };
            let is_l1 = has_words(&setting.name, "l1");
            let is_engine = matches!((software, other_software), (Beacon | OpNode, Execution)) && !is_l1;
            let is_one_to_one = [own, other].iter().all(|of| of.workload.kind == "StatefulSet")
                && own.workload.replicas == other.workload.replicas
                && (host.contains('$') || (is_engine && own.workload.replicas == 1));
            let matching = if is_one_to_one { Matching::SameOrdinal } else { Matching::Any };
            let matching = Fact::guessed(matching, setting.describe());
            let shares_chain = !is_l1 && !is_client_of_many(software);
            // A remote signer dials its node, which is the one that needs the other.
            let (user, needed) = if software == CometBftSigner { (needed, user) } else { (user, needed) };
            pairs.push(Pair { user, needed, matching, shares_chain });
        }
    }
    pairs
}

pub(crate) const fn is_client_of_many(software: Software) -> bool {
    matches!(software.role(), Some(Role::Relayer | Role::Oracle))
}
