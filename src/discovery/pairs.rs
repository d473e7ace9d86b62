//! Which components need which: the settings of one name the Service of another.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_core::client::{
    Setting,
    Software::{self, Beacon, CometBft, CometBftSigner, Execution, OpNode, ValidatorClient, Web3Signer},
};
use mainstay_resources::policy::{Matching, Role};

use super::{Fact, Inventory, examine::Component, has_words, inventory::strip_ordinal, objects::name_of};

const ENGINE_PORT: &str = ":8551";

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
fn may_need(user: &Component<'_>, setting: &str, needed: &Component<'_>) -> bool {
    let (software, other) = (user.guess.software, needed.guess.software);
    match (software, other) {
        (Beacon | OpNode, Execution)
        | (ValidatorClient, Beacon | Web3Signer | Software::DistributedValidator)
        | (Beacon, Web3Signer) => true,
        // Erigon's rpcdaemon.
        (Execution, Execution) => setting == "private-api-addr",
        (Execution, CometBft) => setting.contains("heimdall"),
        (CometBft, CometBft) => {
            (user.role.value, needed.role.value) == (Role::Validator, Role::Sentry) && setting.contains("peers")
        }
        _ => !software.is_node() && other.is_node() && software.family() == other.family(),
    }
}

/// The hosts in a value, such as `http://a:1,id@b.c:2`. A bare word is too often something else.
pub(crate) fn list_hosts(value: &str) -> impl Iterator<Item = &str> {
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

/// A host that a component may connect to.
struct Mention<'a> {
    host: &'a str,
    /// `None` if only another container of its pod has it, or the API of a relayer.
    setting: Option<&'a Setting>,
}

/// The components with the names of their Services.
struct Directory<'a> {
    components: &'a [Component<'a>],
    services: Vec<Vec<&'a str>>,
    /// By namespace, and the name of their workload or of a Service.
    places: BTreeMap<(&'a str, &'a str), Vec<usize>>,
}

/// Sorted by their users. The components of one workload follow each other.
pub(crate) fn find_pairs(inventory: &Inventory, components: &[Component<'_>]) -> Vec<Pair> {
    let (directory, mut pairs) = (Directory::of(inventory, components), Vec::new());
    for (user, own) in components.iter().enumerate() {
        let (software, first) = (own.guess.software, pairs.len());
        // Else two policies for one pod would be in conflict.
        for needed in (0..user).rev().take_while(|other| std::ptr::eq(components[*other].workload, own.workload)) {
            let shares_chain = drives(software, components[needed].guess.software);
            pairs.push(Pair {
                user,
                needed,
                matching: Fact::guessed(Matching::SamePod, "both run in one pod"),
                shares_chain,
            });
        }
        let settings = own.container.settings.all.iter();
        let upstreams =
            own.relayer.iter().flat_map(|relayer| &relayer.chains).filter_map(|chain| chain.host.as_deref());
        pairs.extend(
            directory.resolve(
                user,
                settings
                    .flat_map(|setting| {
                        list_hosts(&setting.value).map(move |host| Mention { host, setting: Some(setting) })
                    })
                    .chain(upstreams.map(|host| Mention { host, setting: None })),
            ),
        );
        let signer = (software == ValidatorClient).then_some(Web3Signer);
        for kind in find_partner_kind(software).into_iter().chain(signer) {
            let is_partner = |pair: &Pair| pair.shares_chain && components[pair.needed].guess.software == kind;
            if pairs[first..].iter().any(is_partner) {
                continue;
            }
            // A sidecar may name any node for its own use, but not an Engine API.
            let urls =
                own.workload.urls.iter().filter(|url| software == ValidatorClient || url.contains(ENGINE_PORT));
            pairs.extend(
                directory
                    .resolve(
                        user,
                        urls.flat_map(|url| list_hosts(url)).map(|host| Mention { host, setting: None }),
                    )
                    .into_iter()
                    .filter(is_partner),
            );
        }
    }
    pairs.sort_by_key(|pair| (pair.user, pair.needed));
    pairs
}

/// Whether the first sends the second its blocks, over the Engine API.
pub(crate) const fn drives(software: Software, other: Software) -> bool {
    matches!((software, other), (Beacon | OpNode, Execution))
}

/// What it cannot work without.
const fn find_partner_kind(software: Software) -> Option<Software> {
    match software {
        Beacon | OpNode => Some(Execution),
        ValidatorClient => Some(Beacon),
        _ => None,
    }
}

/// Says which partner a component must have, if none of its `pairs` has it.
pub(crate) fn describe_missing_partner(
    own: &Component<'_>,
    pairs: &[Pair],
    components: &[Component<'_>],
) -> Option<String> {
    let software = own.guess.software;
    let missing = match find_partner_kind(software) {
        Some(kind)
            if !pairs.iter().any(|pair| pair.shares_chain && components[pair.needed].guess.software == kind) =>
        {
            kind.name()
        }
        None if is_client_of_many(software) && pairs.is_empty() => "upstream node",
        _ => return None,
    };
    Some(format!(
        "its {missing} was not found in its namespace, so a fault of that may cost it a restart: if it does run there, name its policy in `needs`"
    ))
}

impl<'a> Directory<'a> {
    fn of(inventory: &'a Inventory, components: &'a [Component<'a>]) -> Self {
        let (mut services, mut places) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for (place, Component { workload, .. }) in components.iter().enumerate() {
            let own: Vec<_> = inventory.list_selecting("Service", workload).map(name_of).collect();
            for name in own.iter().copied().chain([workload.name.as_str()]) {
                places.entry((workload.namespace.as_str(), name)).or_default().push(place);
            }
            services.push(own);
        }
        Self { components, services, places }
    }

    /// One pair for each component of another workload that these hosts mean.
    fn resolve(&self, user: usize, mentions: impl Iterator<Item = Mention<'a>>) -> Vec<Pair> {
        let (own, mut found) = (&self.components[user], BTreeMap::<usize, Vec<Mention<'_>>>::new());
        let namespace = own.workload.namespace.as_str();
        for Mention { host, setting } in mentions {
            let (first, rest) = host.split_once('.').unwrap_or((host, ""));
            let names = [first, strip_ordinal(first.split("-$").next().unwrap_or(first))];
            let keys =
                rest.split('.').chain([namespace]).flat_map(|namespace| names.map(|name| (namespace, name)));
            for needed in keys.filter_map(|key| self.places.get(&key)).flatten() {
                let other = &self.components[*needed];
                if !std::ptr::eq(own.workload, other.workload)
                    && may_need(own, setting.map_or("", |setting| &setting.name), other)
                    && is_host_of(host, namespace, other, &self.services[*needed])
                {
                    found.entry(*needed).or_default().push(Mention { host, setting });
                }
            }
        }
        found.into_iter().map(|(needed, mentions)| self.build_pair(user, needed, &mentions)).collect()
    }

    fn build_pair(&self, user: usize, needed: usize, mentions: &[Mention<'_>]) -> Pair {
        let (own, other, Mention { host, setting }) =
            (&self.components[user], &self.components[needed], &mentions[0]);
        let (software, is_l1) =
            (own.guess.software, setting.is_some_and(|setting| has_words(&setting.name, "l1")));
        let has_host_per_pod = mentions.iter().map(|mention| mention.host).collect::<BTreeSet<_>>().len() as u64
            >= own.workload.replicas;
        let is_one_to_one = [own, other].iter().all(|component| component.workload.kind == "StatefulSet")
            && own.workload.replicas == other.workload.replicas
            && (host.contains('$') || (drives(software, other.guess.software) && !is_l1 && has_host_per_pod));
        let elsewhere =
            if own.relayer.is_some() { "its rpc_addr" } else { "an address in another container of its pod" };
        let from = setting.map_or_else(|| elsewhere.into(), Setting::describe);
        let matching = Fact::guessed(if is_one_to_one { Matching::SameOrdinal } else { Matching::Any }, from);
        // A remote signer dials its node, which is the one that needs the other.
        let (user, needed) = if software == CometBftSigner { (needed, user) } else { (user, needed) };
        Pair { user, needed, matching, shares_chain: !is_l1 && !is_client_of_many(software) }
    }
}

pub(crate) const fn is_client_of_many(software: Software) -> bool {
    matches!(software.role(), Some(Role::Relayer | Role::Oracle))
}
