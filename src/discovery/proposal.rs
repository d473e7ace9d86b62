//! Puts the components on their chains, and writes a Network for each chain and a policy for each component.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_core::policy::preset;
use mainstay_resources::{
    Duration, Family,
    policy::{Matching, Role},
};
use serde_json::{Value, json};

use super::{
    Examined, Fact, Inventory,
    advice::{Situation, advise},
    chains,
    examine::{Component, Endpoint},
    items,
    pairs::{Pair, find_pairs, is_client_of_many},
    selector::{choose_selector, selects},
    slug,
    software::Software,
    table::{Row, join_names},
    text,
    yaml::Resource,
};

/// The limit of `needs` and of `joins`.
const MOST_PARTNERS: usize = 8;
/// The limit of `allowedNamespaces`.
const MOST_NAMESPACES: usize = 64;
/// Names become the values of labels, and some get a suffix.
const LONGEST_NAME: usize = 56;
/// The beginning of the id of a chain that nothing names.
pub(crate) const UNKNOWN_CHAIN: &str = "unknown-";
/// Resources from which an operator creates pods.
const KINDS_WITH_PODS: [&str; 3] = ["CosmosFullNode", "ChainNode", "ChainNodeSet"];

#[derive(Debug)]
pub struct Proposal {
    pub(crate) resources: Vec<Resource>,
    pub(crate) rows: Vec<Row>,
    /// What concerns no single workload.
    pub(crate) notes: Vec<String>,
}

type Chain = (Family, String);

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

/// The chain of each component: its own answer or setting, or that of a partner, or else a default.
fn settle_chains(components: &mut [Component<'_>], pairs: &[Pair]) -> Vec<Chain> {
    let inherit = |components: &mut [Component<'_>]| {
        // Twice: from an execution client to its beacon node, and on to the validator client.
        for pair in pairs.iter().chain(pairs) {
            let both = [(pair.user, pair.needed), (pair.needed, pair.user)];
            let is_upstream = is_client_of_many(components[pair.user].guess.software);
            for (to, from) in both.into_iter().take(if pair.shares_chain { 2 } else { is_upstream.into() }) {
                let (giver, taker) = (&components[from], &components[to]);
                let Some(known) = &giver.chains else { continue };
                let is_surer = taker
                    .chains
                    .as_ref()
                    .is_none_or(|own| pair.shares_chain && own.guess.is_some() && known.guess.is_none());
                let chain = chains::translate(
                    giver.guess.software.family(),
                    &known.value[0],
                    taker.guess.software.family(),
                );
                if let Some(chain) = chain.filter(|_| is_surer) {
                    components[to].chains =
                        Some(Fact::guessed(vec![chain], format!("it works with {}", giver.workload.name)));
                }
            }
        }
    };
    let use_defaults = |components: &mut [Component<'_>], are_nodes: bool| {
        for of in
            components.iter_mut().filter(|of| of.chains.is_none() && of.guess.software.is_node() == are_nodes)
        {
            of.chains = chains::find_default(of.workload, of.container, &of.guess);
        }
    };
    inherit(components);
    use_defaults(components, true);
    inherit(components);
    for at in 0..components.len() {
        let own = &components[at];
        if own.chains.is_some() || own.guess.software.is_node() {
            continue;
        }
        let is_neighbour = |of: &&Component<'_>| {
            of.guess.software.is_node()
                && of.guess.software.family() == own.guess.software.family()
                && of.workload.namespace == own.workload.namespace
        };
        let nearby: BTreeSet<_> = components
            .iter()
            .filter(is_neighbour)
            .filter_map(|of| of.chains.as_ref()?.value.first().cloned())
            .collect();
        if nearby.len() == 1 {
            components[at].chains =
                Some(Fact::guessed(nearby.into_iter().collect(), "the nodes of its namespace"));
        }
    }
    use_defaults(components, false);

    let of_nodes = components.iter().filter(|of| of.guess.software.is_node());
    let with_nodes: BTreeSet<_> =
        of_nodes.filter_map(|of| Some((of.guess.software.family(), of.chains.as_ref()?.value.first()?))).collect();
    let choose = |component: &Component<'_>| {
        let (family, named) =
            (component.guess.software.family(), component.chains.as_ref().map_or(&[][..], |of| &of.value));
        // A relayer is judged best on a chain whose head is known.
        let chain = named.iter().find(|chain| with_nodes.contains(&(family, *chain))).or(named.first());

        (family, chain.cloned().unwrap_or_else(|| name_unknown_chain(component)))
    };
    components.iter().map(choose).collect()
}

/// Workloads share it only if they seem to be on one chain: a person writes one id for all of them.
fn name_unknown_chain(Component { workload, container, .. }: &Component<'_>) -> String {
    let named = container.settings.find(&["chain", "network"]).map(|setting| &setting.value);
    let hint = named.filter(|name| !name.contains(['/', ':'])).unwrap_or(&container.image[1]);
    slug(&format!("{UNKNOWN_CHAIN}{:.32}-{hint:.32}", workload.namespace))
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

fn write_policy(component: &Component<'_>, name: &str, network: &str, selector: Value) -> Resource {
    let (workload, software, role) = (component.workload, component.guess.software, component.role.value);
    let metadata = json!({"name": name, "namespace": workload.namespace});
    let mut policy = Resource::new("NodeHealthPolicy", metadata);
    policy.about = format!("{} {}: {}", workload.kind, workload.name, software.name());
    policy.set("network", network.into(), component.chains.as_ref().and_then(|chains| chains.guess.as_deref()));
    policy.set("role", json!(role), component.role.guess.as_deref());
    policy.set("selector", selector, None);
    policy.set("mode", "Observe".into(), None);
    // By this name it replaces the source of the preset.
    let main =
        preset(software.family(), role).sources.first().map_or_else(|| "metrics".into(), |of| of.name.clone());
    let write = |software: Software, name: &str, of: &Endpoint| {
        software.write_source(name, &of.port.value, of.is_metrics, of.path)
    };
    if let Some(endpoint) = &component.endpoint {
        let mut source = write(software, &main, endpoint);
        let answered = component.answer.as_ref().and_then(|answer| answer.vote_account.as_deref());
        let account = answered.or_else(|| Some(&component.container.settings.find(&["vote-account"])?.value));
        let is_address = |text: &&str| {
            (32..=44).contains(&text.len())
                && text.chars().all(|of| of.is_ascii_alphanumeric() && !"0OIl".contains(of))
        };
        // Replicas have different accounts.
        if let Some(account) =
            account.filter(is_address).filter(|_| role == Role::Validator && workload.replicas == 1)
            && source["solana"].is_object()
        {
            source["solana"]["voteAccount"] = account.into();
        }
        policy.push("telemetry", source, endpoint.port.guess.as_deref());
    }
    if let Some(endpoint) = &component.validator_client {
        policy.push(
            "telemetry",
            write(Software::ValidatorClient, "validator-client", endpoint),
            endpoint.port.guess.as_deref(),
        );
    }
    policy
}

fn write_needs(
    policy: &mut Resource,
    pairs: &[Pair],
    user: usize,
    components: &[Component<'_>],
    chains: &[Chain],
    names: &[String],
) {
    let own: Vec<_> = pairs.iter().filter(|pair| pair.user == user).collect();
    let mut written = BTreeSet::from([&names[user]]);
    for pair in &own {
        let (needed, name) = (&components[pair.needed], &names[pair.needed]);
        let is_alike = |other: &&&Pair| {
            (components[other.needed].guess.software, &chains[other.needed])
                == (needed.guess.software, &chains[pair.needed])
        };
        // With a fallback, the failure of one of them explains nothing.
        if own.iter().filter(is_alike).count() > 1 && pair.matching.value != Matching::SamePod {
            policy.remark(&format!("it uses {name} among others, so that is no need"));
        } else if needed.workload.namespace != components[user].workload.namespace {
            policy.remark(&format!(
                "it uses {}/{name}, and needs reach no other namespace",
                needed.workload.namespace
            ));
        } else if written.len() <= MOST_PARTNERS && written.insert(name) {
            policy.push(
                "needs",
                json!({"policy": name, "match": pair.matching.value}),
                pair.matching.guess.as_deref(),
            );
        }
    }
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
