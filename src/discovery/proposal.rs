//! Proposes a Network for each chain in each namespace, and a policy for each component, beside those that exist.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools as _;
use mainstay_resources::{Duration, Family, policy::Role};
use serde_json::{Value, json};

use super::{
    Examined, Inventory,
    advice::{Situation, advise, fit_to_signer},
    chains,
    examine::Component,
    items,
    left_out::describe_left_out,
    membership::{Chain, UNKNOWN_CHAIN, settle_chains},
    objects::{allows_namespace, name_of},
    pairs::{describe_missing_partner, find_pairs, is_client_of_many},
    policy::{MOST_PARTNERS, write_needs, write_policy},
    proxy::Proxies,
    references::{Reference, assign_references, count_observers, suggest_reference},
    rehearsal::predict_protection,
    relayer,
    roles::note_remote_signers,
    services::{name_service, write_service},
    subjects::{Place, Subject, list_names, list_subjects, shorten, take_name},
    table::Row,
    text,
    yaml::Resource,
};

#[derive(Debug)]
pub struct Proposal {
    pub(crate) resources: Vec<Resource>,
    pub(crate) rows: Vec<Row>,
    /// Reasons, each with its workloads.
    pub(crate) left_out: Vec<(String, Vec<String>)>,
    pub proxies: Proxies,
}

#[derive(Debug)]
pub(crate) struct Network<'a> {
    pub name: String,
    /// The object, if it exists already.
    pub existing: Option<&'a Value>,
    /// The pods of the namespace that report its head.
    pub nodes: u64,
    members: Vec<&'a Component<'a>>,
    /// A relayer's endpoint as a reference, if its namespace has no node to ask.
    of_relayer: Option<Value>,
}

impl Network<'_> {
    fn has_head(&self) -> bool {
        let has_references = |existing: &Value| !items(&existing["spec"]["references"]).is_empty();
        self.nodes > 0 || self.existing.map_or(self.of_relayer.is_some(), has_references)
    }
}

#[derive(Debug, Default)]
pub struct Options {
    /// Whether the Networks and policies in the inventory are printed too. Applied, they lose their references and their mode.
    pub includes_existing: bool,
    pub references: Vec<Reference>,
}

/// Fails if a reference fits no Network.
pub fn propose(
    inventory: &Inventory,
    mut examined: Vec<Examined<'_>>,
    options: &Options,
) -> Result<Proposal, String> {
    examined.sort_by_key(|Examined { workload, .. }| (&workload.namespace, &workload.name, &workload.kind));
    let left_out = describe_left_out(
        inventory,
        examined.iter().filter(|examined| examined.components.is_empty()).map(|examined| examined.workload),
    );
    let mut components: Vec<_> = examined.into_iter().flat_map(|examined| examined.components).collect();
    let standbys = relayer::prepare(inventory, &mut components);
    let mut pairs = find_pairs(inventory, &components);
    note_remote_signers(&mut components, &pairs);
    let chains = settle_chains(&mut components, &pairs);
    let subjects = list_subjects(inventory, &components, chains, &standbys, options.includes_existing);
    let stored = inventory.list("Network", "");
    let mut networks = group_networks(&subjects, if options.includes_existing { &[] } else { stored });
    name_networks(&mut networks, stored, options.includes_existing);
    let upstreams = relayer::choose_upstreams(inventory, &mut pairs, &subjects);

    let with_policies = subjects.iter().filter(|of| of.selector.is_some() && of.existing.is_none());
    let used: BTreeSet<_> =
        with_policies.flat_map(|of| list_joined(of, &networks).into_iter().chain([&of.place])).collect();
    let proxies = Proxies::describe(inventory, &subjects);
    let mut proposal = Proposal { resources: Vec::new(), rows: Vec::new(), left_out, proxies };
    let objects = proposal.add_networks(&used, &networks, inventory, &options.references)?;

    let mut service_names = BTreeMap::new();
    for (at, subject @ Subject { component, place, name, .. }) in subjects.iter().enumerate() {
        let (workload, network, is_upstream) = (component.workload, &networks[place], upstreams.contains(&at));
        let situation = Situation { inventory, subject, network, protection: &[] };
        inventory.add_bindings(&mut proposal.resources, subject, is_upstream);
        let Some(selector) = subject.selector.as_ref().filter(|_| subject.existing.is_none()) else {
            proposal.rows.push(Row::of(component, &network.name, advise(&situation)));
            continue;
        };
        let steps = relayer::list_steps(component, &standbys, is_upstream);
        let mut policy = write_policy(subject, &network.name, selector.clone(), steps);
        let joined = list_joined(subject, &networks);
        let served = [place].into_iter().chain(joined.iter().copied());
        let gaps = relayer::write_source(
            &mut policy,
            component,
            served.map(|place| (&*place.0.1, &*networks[place].name)),
        );
        if !joined.is_empty() {
            policy.set("joins", joined.iter().map(|place| networks[*place].name.as_str()).collect(), None);
        }
        let own_pairs =
            &pairs[pairs.partition_point(|pair| pair.user < at)..pairs.partition_point(|pair| pair.user <= at)];
        write_needs(&mut policy, own_pairs, subject, &subjects);
        let observers = count_observers(&network.members, &workload.namespace);
        let (object, counts) = (&objects[network.name.as_str()], (network.nodes, observers));
        let protection =
            &mut predict_protection(inventory, workload, &policy.object, object, counts).unwrap_or_default();
        fit_to_signer(protection, component, own_pairs.iter().map(|pair| &components[pair.needed]));
        let mut advice = advise(&Situation { protection, ..situation });
        advice.changes.extend(describe_missing_partner(component, own_pairs, &components));
        advice.changes.extend(gaps.into_iter().chain(describe_unread_network(subject, network)));
        advice.changes.extend(relayer::describe_upstreams(inventory, own_pairs, &subjects));
        advice.changes.iter().for_each(|change| policy.remark(change));
        relayer::write_standby_commands(&mut policy, component, &standbys);
        proposal.rows.push(Row::of(component, &network.name, advice));
        proposal.resources.push(policy);
        let taken = service_names
            .entry(&workload.namespace)
            .or_insert_with(|| list_names(inventory.list("Service", &workload.namespace)));
        let service = take_name(&name_service(name, "healthy"), taken);
        proposal.resources.extend(write_service(inventory, component, &service, selector));
        if is_upstream {
            proposal.resources.extend(relayer::write_upstream_service(inventory, component, name, selector));
        }
    }
    Ok(proposal)
}

fn describe_unread_network(subject: &Subject<'_>, network: &Network<'_>) -> Option<String> {
    let is_unread = subject.component.relayer.is_some() && !network.has_head() && !subject.has_unknown_chain();
    let line = "`references: [{name: a, url: URL}]`";
    is_unread.then(|| format!("Network/{} has no references, so it cannot be read: add {line}", network.name))
}

fn is_of_chain(network: &Value, (family, id): &Chain) -> bool {
    network["spec"]["family"] == json!(family) && crate::described::is_chain_of(&network["spec"], id)
}

/// Those that do not exist have no name yet.
fn group_networks<'a>(subjects: &[Subject<'a>], existing: &'a [Value]) -> BTreeMap<Place<'a>, Network<'a>> {
    let mut networks = BTreeMap::new();
    let in_use: BTreeSet<_> =
        subjects.iter().filter_map(|of| Some((&of.place, text(&of.existing?["spec"]["network"])))).collect();
    // A relayer's own endpoint shows the head of a chain that has no node here.
    let of_relayers = subjects.iter().flat_map(|of| {
        let served = of.component.relayer.iter().flat_map(|relayer| &relayer.chains);
        served.map(move |chain| (of.component, ((Family::CometBFT, chain.id.clone()), of.place.1), Some(chain)))
    });
    for (component, place, relayed) in
        subjects.iter().map(|of| (of.component, of.place.clone(), None)).chain(of_relayers)
    {
        let network = networks.entry(place).or_insert_with_key(|place @ (chain, namespace)| {
            // A Network may give its chain by another name, such as the genesis hash.
            let is_used = |network: &&Value| {
                network["spec"]["family"] == json!(chain.0) && in_use.contains(&(place, name_of(network)))
            };
            let is_open = |network: &&Value| allows_namespace(network, namespace) && is_of_chain(network, chain);
            let existing = existing.iter().find(is_used).or_else(|| existing.iter().find(is_open));
            let name = existing.map_or_default(|of| name_of(of).to_owned());
            Network { name, existing, nodes: 0, members: Vec::new(), of_relayer: None }
        });
        if let Some(relayed) = relayed {
            let is_neighbour = |other: &&Component<'_>| {
                let own = component.workload.namespace.as_str();
                let namespace = relayed.host.as_deref().map(|host| host.split('.').nth(1).unwrap_or(own));
                // As a reference, a validator would vote on its own head.
                let may_be_endpoint =
                    other.role.value == Role::Validator && namespace == Some(&other.workload.namespace);
                may_be_endpoint || (other.workload.namespace == own && other.serves_rpc())
            };
            if !network.members.iter().any(is_neighbour) {
                network.of_relayer = network.of_relayer.take().or_else(|| relayed.reference.clone());
            }
            if network.members.is_empty() && network.existing.is_none() {
                network.members.push(component);
            }
            continue;
        }
        network.members.push(component);
        if component.guess.software.is_node() && !component.is_follower() {
            network.nodes += component.workload.replicas;
        }
    }
    networks
}

/// A Network has the name of its chain, followed by its namespace if another namespace has that chain too. Applying it must
/// replace no `stored` Network, except one of its own namespace that `is_printed_again`.
fn name_networks(networks: &mut BTreeMap<Place<'_>, Network<'_>>, stored: &[Value], is_printed_again: bool) {
    let (mut taken, namespaces) = (list_names(stored), networks.keys().counts_by(|(chain, _)| chain.clone()));
    for ((chain @ (family, id), namespace), network) in networks.iter_mut().filter(|(_, of)| of.existing.is_none())
    {
        let plain = if id.starts_with(UNKNOWN_CHAIN) { id.clone() } else { chains::name_network(*family, id) };
        let [plain, qualified] = [&plain, &format!("{plain:.32}-{namespace}")].map(|name| shorten(name));
        let mut own = stored.iter().filter(|of| is_printed_again && allows_namespace(of, namespace));
        let again =
            own.find_map(|of| [&plain, &qualified].into_iter().find(|name| of["metadata"]["name"] == **name));
        let is_shared = namespaces[chain] > 1
            || stored.iter().any(|of| is_of_chain(of, chain) && !allows_namespace(of, namespace));
        network.name =
            again.cloned().unwrap_or_else(|| take_name(if is_shared { &qualified } else { &plain }, &mut taken));
    }
}

impl Component<'_> {
    /// Whether it is a node for clients.
    pub fn serves_rpc(&self) -> bool {
        matches!(self.role.value, Role::FullNode | Role::Sentry)
    }

    /// Erigon's rpcdaemon has no head of its own.
    pub fn is_follower(&self) -> bool {
        self.container.settings.programs.iter().any(|program| program == "rpcdaemon")
    }
}

/// Only chains with nodes or references: while the head of a joined network is unknown, the relayer is never restarted.
fn list_joined<'a, 'b>(
    subject: &Subject<'b>,
    networks: &'a BTreeMap<Place<'b>, Network<'_>>,
) -> Vec<&'a Place<'b>> {
    let Subject { component, place: own @ ((family, _), namespace), .. } = subject;
    let named =
        component.chains.iter().filter(|_| is_client_of_many(component.guess.software)).flat_map(|of| &of.value);
    let known = named.filter_map(|id| networks.get_key_value(&((*family, id.clone()), *namespace)));
    known
        .filter(|(place, network)| *place != own && network.has_head())
        .map(|(place, _)| place)
        .take(MOST_PARTNERS)
        .collect()
}

impl Proposal {
    /// Returns the objects by name, whether they are printed or exist.
    fn add_networks<'a>(
        &mut self,
        used: &BTreeSet<&Place<'a>>,
        networks: &'a BTreeMap<Place<'a>, Network<'_>>,
        inventory: &Inventory,
        references: &[Reference],
    ) -> Result<BTreeMap<&'a str, Value>, String> {
        let (mut objects, mut printed) = (BTreeMap::new(), Vec::new());
        for (place, network) in networks.iter().filter(|(place, _)| used.contains(place)) {
            let is_new =
                objects.insert(network.name.as_str(), network.existing.cloned().unwrap_or_default()).is_none();
            printed.extend((is_new && network.existing.is_none()).then_some((place, network)));
        }
        let names: Vec<_> = printed
            .iter()
            .map(|(((_, id), _), of)| (of.name.as_str(), crate::described::strip_client(id)))
            .collect();
        for ((place, network), references) in printed.into_iter().zip(assign_references(references, &names)?) {
            let others = networks.iter().filter(|(other, _)| other.0 == place.0 && other.1 != place.1);
            let elsewhere = others.flat_map(|(_, other)| &other.members).copied();
            let suggested = suggest_reference(inventory, &network.members, elsewhere);
            objects.insert(&network.name, self.add_network(place, network, suggested, inventory, references));
        }
        Ok(objects)
    }

    /// Returns the object. `suggested`: a reference in another namespace.
    fn add_network(
        &mut self,
        ((family, id), namespace): &Place<'_>,
        network: &Network<'_>,
        suggested: Option<Value>,
        inventory: &Inventory,
        references: Vec<Value>,
    ) -> Value {
        let Network { name, members, .. } = network;
        let answers = || members.iter().filter_map(|member| member.answer.as_ref());
        let mut resource = Resource::new("Network", namespace, name);
        let guess = members.first().map(|first| first.guess.from.as_str()).filter(|_| answers().next().is_none());
        resource.set("family", json!(family), guess);
        let guesses: Option<Vec<_>> =
            members.iter().map(|of| of.chains.as_ref().map_or(Some(""), |of| of.guess.as_deref())).collect();
        let guess = guesses.map(|all| {
            all.into_iter()
                .find(|from| !from.is_empty())
                .unwrap_or("none; write the id that the chain's nodes report")
        });
        resource.set("chainId", crate::described::strip_client(id).into(), guess);
        let client = members.iter().find_map(|member| member.find_client_with_requests());
        if let Some(client) = client {
            resource.set(
                "client",
                if client.read_from.is_empty() { json!(client.spec) } else { json!({"name": client.id}) },
                None,
            );
        }
        // Slots without a block would make a measured time a little longer than the well-known one.
        let (measured, usual) =
            (answers().find_map(|answer| answer.block_time), chains::find_block_time(*family, id));
        let usual = usual.filter(|usual| measured.is_none_or(|measured| 10 * measured.abs_diff(*usual) < *usual));
        match usual.or(measured).filter(|time| (100..=600_000).contains(time)) {
            _ if client.is_some_and(|client| client.block_time.is_some()) => {}
            Some(time) => resource.set(
                "blockTime",
                json!(Duration::about_millis(time)),
                measured.is_none().then_some("usual on this chain"),
            ),
            None => resource.remark("Mainstay measures the block time"),
        }
        // A Network that is printed again must not lock out the namespaces that it has.
        let stored = inventory.list("Network", "").iter().filter(|stored| stored["metadata"]["name"] == *name);
        let allowed = stored.flat_map(|stored| items(&stored["spec"]["allowedNamespaces"])).map(text);
        resource.set("allowedNamespaces", json!(allowed.chain([*namespace]).collect::<BTreeSet<_>>()), None);
        let on_hosts = members.iter().filter(|member| member.workload.uses_host_network());
        let on_hosts: BTreeSet<_> = on_hosts.map(|member| member.workload.namespace.as_str()).collect();
        if !on_hosts.is_empty() {
            resource.remark(&format!(
                "hostNetworkNamespaces: {}  # lets Mainstay poll ports of those Kubernetes nodes",
                json!(on_hosts)
            ));
        }
        if let Some(reference) = suggested.filter(|_| references.is_empty()) {
            let why = "shows whether the validator signs, but the owner of that namespace could get it restarted";
            resource.remark(&format!("references: [{reference}]  # {why}"));
        }
        if let Some(reference) = network.of_relayer.clone().filter(|_| references.is_empty()) {
            resource.push(
                "references",
                reference,
                Some("the endpoint of a relayer; add others, or its stall looks like a halt"),
            );
        }
        for reference in references {
            resource.push("references", reference, None);
        }
        let object = resource.object.clone();
        self.resources.push(resource);
        object
    }

    /// Whether any blockchain software was found.
    pub fn has_findings(&self) -> bool {
        !self.rows.is_empty()
    }
}
