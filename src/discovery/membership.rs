//! Which chain each component is on.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::Family;

use super::{
    Fact, chains,
    examine::Component,
    pairs::{Pair, is_client_of_many},
    slug,
};

/// The beginning of the id of a chain that nothing names.
pub(crate) const UNKNOWN_CHAIN: &str = "unknown-";

/// Its family and its id.
pub(crate) type Chain = (Family, String);

/// The chain of each component: its own answer or setting, or that of a partner, or else a default.
pub(crate) fn settle_chains(components: &mut [Component<'_>], pairs: &[Pair]) -> Vec<Chain> {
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
    let leaders = find_leaders(components.len(), pairs);
    // What speaks against the default of one speaks against that of its partners.
    let doubted: BTreeSet<_> = (components.iter().zip(&leaders))
        .filter(|(of, _)| chains::has_other_chain(of.workload, of.container, &of.guess))
        .map(|(_, leader)| leader)
        .collect();
    let use_defaults = |components: &mut [Component<'_>], are_nodes: bool| {
        for (of, leader) in components.iter_mut().zip(&leaders) {
            if of.chains.is_none() && of.guess.software.is_node() == are_nodes && !doubted.contains(leader) {
                of.chains = chains::find_default(&of.guess);
            }
        }
    };
    inherit(components);
    use_defaults(components, true);
    inherit(components);
    let mut of_neighbours = BTreeMap::<_, BTreeSet<String>>::new();
    for node in components.iter().filter(|component| component.guess.software.is_node()) {
        of_neighbours
            .entry((&node.workload.namespace, node.guess.software.family()))
            .or_default()
            .extend(node.chains.iter().filter_map(|chains| chains.value.first().cloned()));
    }
    for client in
        components.iter_mut().filter(|component| component.chains.is_none() && !component.guess.software.is_node())
    {
        let only = of_neighbours
            .get(&(&client.workload.namespace, client.guess.software.family()))
            .filter(|chains| chains.len() == 1);
        client.chains =
            only.map(|chain| Fact::guessed(chain.iter().cloned().collect(), "the nodes of its namespace"));
    }
    use_defaults(components, false);

    let of_nodes = components.iter().filter(|of| of.guess.software.is_node());
    let with_nodes: BTreeSet<_> = of_nodes
        .filter_map(|of| {
            Some((&of.workload.namespace, of.guess.software.family(), of.chains.as_ref()?.value.first()?))
        })
        .collect();
    // A signer has the chain of its node, also if that has no name.
    let name_giver = |at: usize| {
        let node = pairs.iter().find(|pair| pair.needed == at && pair.shares_chain).map(|pair| pair.user);
        let is_signer = components[at].role.value == mainstay_resources::policy::Role::Signer;
        &components[node.filter(|_| is_signer).unwrap_or(at)]
    };
    let choose = |(at, component): (usize, &Component<'_>)| {
        let (family, named) =
            (component.guess.software.family(), component.chains.as_ref().map_or(&[][..], |of| &of.value));
        // A relayer is judged best on a chain whose head is known.
        let chain = named
            .iter()
            .find(|chain| with_nodes.contains(&(&component.workload.namespace, family, *chain)))
            .or(named.first());

        (family, chain.cloned().unwrap_or_else(|| name_unknown_chain(name_giver(at))))
    };
    components.iter().enumerate().map(choose).collect()
}

/// For each component, the first of those that are on its chain by these pairs.
fn find_leaders(count: usize, pairs: &[Pair]) -> Vec<usize> {
    let mut leaders: Vec<_> = (0..count).collect();
    // From an execution client to its beacon node, its validator client and that one's signer.
    for pair in [pairs; 4].into_iter().flatten().filter(|pair| pair.shares_chain) {
        let first = leaders[pair.user].min(leaders[pair.needed]);
        (leaders[pair.user], leaders[pair.needed]) = (first, first);
    }
    leaders
}

/// Workloads share it only if they seem to be on one chain: a person writes one id for all of them.
fn name_unknown_chain(Component { workload, container, .. }: &Component<'_>) -> String {
    let named = container.settings.find(&["chain", "network"]).map(|setting| &setting.value);
    let hint = named.filter(|name| !name.contains(['/', ':'])).unwrap_or(&container.image[1]);
    let described = container.client.filter(|(client, _)| !client.requests.is_empty());
    let hint = described
        .map_or_else(|| hint.clone(), |(client, _)| format!("{}-{}", client.id, named.map_or("", |_| hint)));
    slug(&format!("{UNKNOWN_CHAIN}{:.32}-{hint:.32}", workload.namespace))
}
