//! Names a Network for each chain and a policy for each component, beside those that exist.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::Duration;
use serde_json::{Value, json};

use super::{
    Examined, Inventory,
    advice::{Situation, advise},
    chains,
    examine::Component,
    items,
    membership::{Chain, UNKNOWN_CHAIN, settle_chains},
    pairs::{find_pairs, is_client_of_many},
    policy::{MOST_PARTNERS, write_needs, write_policy},
    roles::note_remote_signers,
    selector::{choose_selector, selects},
    slug,
    software::Software,
    table::{Row, join_names},
    text,
    yaml::Resource,
};

/// The limit of `allowedNamespaces`.
const MOST_NAMESPACES: usize = 64;
/// Names become the values of labels, and some get a suffix.
const LONGEST_NAME: usize = 56;
/// Resources from which an operator creates pods.
const KINDS_WITH_PODS: [&str; 3] = ["CosmosFullNode", "ChainNode", "ChainNodeSet"];

#[derive(Debug)]
pub struct Proposal {
    pub(crate) resources: Vec<Resource>,
    pub(crate) rows: Vec<Row>,
    /// What concerns no single workload.
    pub(crate) notes: Vec<String>,
}

#[derive(Debug)]
pub(crate) struct Network<'a> {
    pub name: String,
    /// The object, if it exists already.
    pub existing: Option<&'a Value>,
    /// The pods that report its head.
    pub nodes: u64,
    /// The places of its components.
    members: Vec<usize>,
}

/// `keeps_existing`: whether the Networks and policies in the inventory stay as they are. Printed again, they would lose
/// their references and their mode when they are applied.
pub fn propose(inventory: &Inventory, examined: Vec<Examined<'_>>, keeps_existing: bool) -> Proposal {
    let mut examined = examined;
    examined.sort_by_key(|of| (&of.workload.namespace, &of.workload.name, &of.workload.kind));
    let notes = describe_others(&examined).into_iter().collect();
    let mut components: Vec<_> = examined.into_iter().flat_map(|of| of.components).collect();
    let pairs = find_pairs(inventory, &components);
    note_remote_signers(&mut components, &pairs);
    let existing = |kind, namespace: &str| if keeps_existing { inventory.list(kind, namespace) } else { &[] };
    let known = existing("Network", "");
    let find_policy = |of: &Component<'_>| {
        existing("NodeHealthPolicy", &of.workload.namespace).iter().find(|policy| {
            let network = known.iter().find(|network| network["metadata"]["name"] == policy["spec"]["network"]);
            selects(&policy["spec"]["selector"], &of.workload.labels)
                && network.is_none_or(|network| network["spec"]["family"] == json!(of.guess.software.family()))
        })
    };
    let watched: Vec<_> = components.iter().map(find_policy).collect();
    let chains = settle_chains(&mut components, &pairs);
    let networks = name_networks(&components, &chains, known, &watched);

    let mut taken = BTreeMap::<&str, BTreeSet<String>>::new();
    let mut names = Vec::new();
    for (component, policy) in components.iter().zip(&watched) {
        let namespace = component.workload.namespace.as_str();
        let taken = taken.entry(namespace).or_insert_with(|| list_names(existing("NodeHealthPolicy", namespace)));
        let shares_pod = components.iter().filter(|of| std::ptr::eq(of.workload, component.workload)).count() > 1;
        let wanted = format!("{}-{}", component.workload.name, if shares_pod { name_part(component) } else { "" });
        names
            .push(policy.map_or_else(|| take_name(&wanted, taken), |of| text(&of["metadata"]["name"]).to_owned()));
    }

    let mut proposal = Proposal { resources: Vec::new(), rows: Vec::new(), notes };
    let (mut policies, mut used) = (Vec::new(), BTreeMap::<&Chain, BTreeSet<&str>>::new());
    for (at, component) in components.iter().enumerate() {
        let (workload, network) = (component.workload, &networks[&chains[at]]);
        let others = inventory
            .workloads
            .iter()
            .filter(|of| of.namespace == workload.namespace && !std::ptr::eq(*of, workload));
        let selector = choose_selector(workload, others.map(|other| &other.labels));
        let situation = Situation {
            inventory,
            component,
            chain: &chains[at].1,
            network,
            has_selector: selector.is_some(),
            policy: watched[at],
        };
        proposal.rows.push(Row::of(component, &network.name, advise(&situation)));
        let Some(selector) = selector.filter(|_| watched[at].is_none()) else { continue };
        let mut policy = write_policy(component, &names[at], &network.name, selector);
        let joined = list_joined(component, &chains[at], &networks);
        for chain in joined.iter().copied().chain([&chains[at]]) {
            used.entry(chain).or_default().insert(&workload.namespace);
        }
        if !joined.is_empty() {
            policy.set("joins", joined.iter().map(|chain| networks[*chain].name.as_str()).collect(), None);
        }
        write_needs(&mut policy, &pairs, at, &components, &chains, &names);
        policies.push(policy);
    }
    for (chain, namespaces) in used {
        proposal.add_network(chain, &networks[chain], &namespaces, &components);
    }
    proposal.resources.extend(policies);
    for kind in KINDS_WITH_PODS.into_iter().filter(|kind| inventory.has_kind(kind)) {
        proposal.notes.push(format!("The pods of a {kind} are not in its manifest: run discover on the cluster."));
    }
    proposal
}

/// So that a node that was missed is noticed.
fn describe_others(examined: &[Examined<'_>]) -> Option<String> {
    let others = examined.iter().filter(|of| of.components.is_empty());
    let mut others: Vec<_> = others
        .map(|of| of.workload)
        .filter(|of| of.containers.iter().any(|of| !of.is_no_node() && !of.is_named_like_a_signer()))
        .collect();
    // Nodes keep data.
    others.sort_by_key(|workload| workload.kind != "StatefulSet");
    let names: Vec<_> = others.iter().map(|of| format!("{}/{}", of.namespace, of.name)).collect();
    (!names.is_empty())
        .then(|| format!("Not recognised: {}. If one is a node, name its API port `rpc`.", join_names(&names)))
}

fn name_networks<'a>(
    components: &[Component<'_>],
    chains: &[Chain],
    existing: &'a [Value],
    watched: &[Option<&Value>],
) -> BTreeMap<Chain, Network<'a>> {
    let (mut networks, mut taken) = (BTreeMap::new(), list_names(existing));
    for (at, (family, id)) in chains.iter().enumerate() {
        let network = networks.entry((*family, id.clone())).or_insert_with(|| {
            let is_same = |network: &&Value| {
                let (spec, name) = (&network["spec"], &network["metadata"]["name"]);
                // A Network may give its chain by another name, such as the genesis hash.
                let mut users = chains.iter().zip(watched).filter(|(chain, _)| **chain == chains[at]);
                spec["family"] == json!(family)
                    && (spec["chainId"] == *id
                        || users.any(|(_, policy)| policy.is_some_and(|of| of["spec"]["network"] == *name)))
            };
            let existing = existing.iter().find(is_same);
            let wanted =
                if id.starts_with(UNKNOWN_CHAIN) { id.clone() } else { chains::name_network(*family, id) };
            let name = existing
                .map_or_else(|| take_name(&wanted, &mut taken), |of| text(&of["metadata"]["name"]).to_owned());
            Network { name, existing, nodes: 0, members: Vec::new() }
        });
        let component = &components[at];
        network.members.push(at);
        if component.guess.software.is_node() && !component.is_follower() {
            network.nodes += component.workload.replicas;
        }
    }
    networks
}

impl Component<'_> {
    /// Erigon's rpcdaemon has no head of its own.
    pub fn is_follower(&self) -> bool {
        self.container.settings.programs.iter().any(|program| program == "rpcdaemon")
    }
}

fn name_part(component: &Component<'_>) -> &'static str {
    match component.guess.software {
        Software::Execution => "execution",
        Software::Beacon => "consensus",
        software => software.name(),
    }
}

fn list_names(objects: &[Value]) -> BTreeSet<String> {
    objects.iter().map(|object| text(&object["metadata"]["name"]).to_owned()).collect()
}

fn take_name(wanted: &str, taken: &mut BTreeSet<String>) -> String {
    let wanted = Some(slug(&format!("{:.LONGEST_NAME$}", slug(wanted)))).filter(|name| !name.is_empty());
    let wanted = wanted.unwrap_or_else(|| "unnamed".into());
    let mut name = wanted.clone();
    for number in 2.. {
        if taken.insert(name.clone()) {
            break;
        }
        name = format!("{wanted}-{number}");
    }
    name
}

/// Only chains with nodes: while the head of a joined network is unknown, the relayer is never restarted.
fn list_joined<'a>(
    component: &Component<'_>,
    own: &Chain,
    networks: &'a BTreeMap<Chain, Network<'_>>,
) -> Vec<&'a Chain> {
    let named =
        component.chains.iter().filter(|_| is_client_of_many(component.guess.software)).flat_map(|of| &of.value);
    let known = named.filter_map(|id| networks.get_key_value(&(own.0, id.clone())));
    known
        .filter(|(chain, network)| *chain != own && network.nodes > 0)
        .map(|(chain, _)| chain)
        .take(MOST_PARTNERS)
        .collect()
}

impl Proposal {
    fn add_network(
        &mut self,
        (family, id): &Chain,
        network: &Network<'_>,
        namespaces: &BTreeSet<&str>,
        all: &[Component<'_>],
    ) {
        let name = &network.name;
        if let Some(existing) = network.existing {
            let allowed = items(&existing["spec"]["allowedNamespaces"]);
            for namespace in namespaces.iter().filter(|namespace| allowed.iter().all(|known| known != *namespace))
            {
                self.notes.push(format!(
                    "Network/{name} exists and is not printed: add {namespace} to its allowedNamespaces."
                ));
            }
            return;
        }
        let members: Vec<_> = network.members.iter().map(|at| &all[*at]).collect();
        let answers = || members.iter().filter_map(|member| member.answer.as_ref());
        let mut resource = Resource::new("Network", json!({"name": name}));
        let guess = members.first().map(|first| first.guess.from.as_str()).filter(|_| answers().next().is_none());
        resource.set("family", json!(family), guess);
        let guesses: Option<Vec<_>> =
            members.iter().map(|of| of.chains.as_ref().map_or(Some(""), |of| of.guess.as_deref())).collect();
        let guess = guesses.map(|all| {
            all.into_iter()
                .find(|from| !from.is_empty())
                .unwrap_or("none; write the id that the chain's nodes report")
        });
        resource.set("chainId", id.as_str().into(), guess);
        // Slots without a block would make a measured time a little longer than the well-known one.
        let (measured, usual) =
            (answers().find_map(|answer| answer.block_time), chains::find_block_time(*family, id));
        let usual = usual.filter(|usual| measured.is_none_or(|measured| 10 * measured.abs_diff(*usual) < *usual));
        match usual.or(measured).filter(|time| (100..=600_000).contains(time)) {
            Some(time) => resource.set(
                "blockTime",
                json!(Duration::about_millis(time)),
                measured.is_none().then_some("usual on this chain"),
            ),
            None => resource.remark("Mainstay measures the block time"),
        }
        resource.set("allowedNamespaces", namespaces.iter().take(MOST_NAMESPACES).copied().collect(), None);
        if namespaces.len() > MOST_NAMESPACES {
            self.notes.push(format!(
                "Network/{name} has nodes in {} namespaces, and can allow only {MOST_NAMESPACES}.",
                namespaces.len()
            ));
        }
        let on_hosts = members.iter().filter(|member| member.workload.uses_host_network());
        let on_hosts: BTreeSet<_> = on_hosts.map(|member| member.workload.namespace.as_str()).collect();
        if !on_hosts.is_empty() {
            resource.remark(&format!(
                "hostNetworkNamespaces: {}  # lets Mainstay poll ports of those Kubernetes nodes",
                json!(on_hosts)
            ));
        }
        self.resources.push(resource);
    }

    /// Whether any blockchain software was found.
    pub fn has_findings(&self) -> bool {
        !self.rows.is_empty()
    }
}
