//! Decides whether commits may renew the heights of a group's signers, and keeps the record's validators recent.

use futures::{StreamExt, future::join_all, stream};
use mainstay_core::{keys::count_chance_misses, signal::Mono};
use mainstay_resources::FailoverGroup;
use mainstay_signer::light_client::{Agreed, LightClient};
use mainstay_signing::{
    Height, Share,
    renewal::{Renewal, RenewalOffer, TrustedValidators, choose_heights},
};
use mainstay_telemetry::cometbft::{commit_at, key_address};

use super::{
    absence::find_key,
    names::own_name,
    observe::{Observation, read_share},
    signer_metrics::SignerMetrics,
};
use crate::controller::{chain_nodes, context::Context};

/// The pause between two checks while a renewal is in force, and else (milliseconds).
const EVERY: (u64, u64) = (600_000, 20_000);
/// Nothing can verify the first validators, so that many nodes have to show them, and none may show others.
const FIRST_WITNESSES: usize = 2;
/// So many commits show how often votes are left out.
const SAMPLED_COMMITS: u64 = 33;

#[derive(Clone, Debug, Default)]
pub struct RenewalCheck {
    asked_at: Option<Mono>,
    /// That of the last check, and how many nodes of this cluster and references have confirmed it.
    found: Option<(RenewalOffer, usize)>,
    /// Why commits can renew nothing, as far as the last check has shown.
    pub obstacle: Option<String>,
    /// Whether the term has a renewal whose end could not be proven, and should be sealed while its signer can do that.
    pub ends_the_term: bool,
}

impl RenewalCheck {
    /// For the other sites: that of the validators, if this one could work with a renewal.
    pub fn fingerprint(&self) -> Option<String> {
        let (offer, _) = self.found.as_ref().filter(|(offer, _)| offer.renewal.heights > 0)?;
        Some(offer.renewal.trusted.fingerprint())
    }

    /// `other_sites`: how many there are, if all have confirmed the fingerprint.
    pub fn find_offer(&self, other_sites: Option<usize>) -> Option<RenewalOffer> {
        let (offer, nodes) = self.found.as_ref()?;
        (offer.verified_from.is_some() || nodes + other_sites? >= FIRST_WITNESSES).then(|| offer.clone())
    }

    pub async fn ask(&mut self, ctx: &Context, group: &FailoverGroup, seen: &Observation) {
        let (record, now) = (seen.record(), ctx.clock.mono());
        let is_renewed = record.is_some_and(|record| record.renewed_heights() > 0);
        let every = if is_renewed && self.found.is_some() && self.obstacle.is_none() { EVERY.0 } else { EVERY.1 };
        let plan = ctx.fleet().network_plan(&group.spec.network);
        let (Some(plan), Some((chain, key))) = (plan, find_key(group)) else { return };
        if self.asked_at.is_some_and(|at| now.since(at) < every) {
            return;
        }
        *self = Self { asked_at: Some(now), ..Self::default() };
        let trusted = record.and_then(|record| record.renewal.as_ref()).map(|renewal| &renewal.trusted);
        if trusted.is_none() {
            self.obstacle = find_unready_signer(ctx, group, seen).await;
            if self.obstacle.is_some() {
                return;
            }
        }
        let members: Vec<_> = seen.pods.iter().map(|(_, pod)| pod).collect();
        let nodes = chain_nodes::list(ctx, &plan, &own_name(group).0, &members);
        let clients: Vec<_> = nodes
            .iter()
            .map(|node| LightClient { client: &ctx.probes, node: &node.base, chain: &chain, key })
            .collect();
        let offer = |heights, validators: &TrustedValidators| RenewalOffer {
            renewal: Renewal { heights, trusted: validators.clone() },
            verified_from: trusted.map(|trusted| trusted.height),
        };
        match LightClient::agree(&clients, trusted).await {
            Ok(Some(Agreed { validators, nodes })) => {
                let by_chance = read_chance_misses(ctx, nodes[0], validators.height, &key).await;
                let heights = choose_heights(plan.block_time, by_chance, seen.facts.window);
                self.found = Some((offer(heights, &validators), nodes.len()));
            }
            Ok(None) => {}
            Err(why) => {
                self.obstacle = Some(why.to_string());
                // The next term goes by its window. It keeps the validators, so that nodes cannot get others trusted in this way.
                self.found = trusted.map(|trusted| (offer(0, trusted), 0));
                // A switch could halt a chain that needs the key, and without a seal that key needs a person in any term.
                self.ends_the_term =
                    is_renewed && read_share(ctx, &group.spec.identity, &seen.pods, 0).await == Share::Small;
            }
        }
    }
}

/// A signer of an earlier release cannot read a record with a renewal, and would stop.
async fn find_unready_signer(ctx: &Context, group: &FailoverGroup, seen: &Observation) -> Option<String> {
    let has_pod = |name: &str| seen.facts.members.iter().any(|member| member.member() == name);
    if let Some(member) = group.spec.members.iter().find(|member| !has_pod(&member.name)) {
        return Some(format!("member {} has no pod, so the release of its signer is unknown", member.name));
    }
    let signers = join_all(seen.pods.iter().map(|(_, pod)| SignerMetrics::read(ctx, pod))).await;
    let mut members = seen.pods.iter().zip(signers);
    let ((member, _), _) =
        members.find(|(_, metrics)| !metrics.as_ref().is_some_and(SignerMetrics::reads_commits))?;
    Some(format!("the signer of {member} is of an earlier release, or does not reach its node's RPC"))
}

/// How many commits in a row may lack a sound validator. Only the cost of a failover rests on this, so the node is believed.
async fn read_chance_misses(ctx: &Context, node: &str, Height(head): Height, key: &[u8]) -> u64 {
    let own = key_address(key);
    let commits = stream::iter(head.saturating_sub(SAMPLED_COMMITS).max(1)..head)
        .map(|height| commit_at(&ctx.probes, node, height))
        .buffered(8)
        .take_while(|commit| std::future::ready(commit.is_some()));
    let commits: Vec<_> = commits.collect().await;
    count_chance_misses(
        commits
            .into_iter()
            .flatten()
            .map(|commit| commit.voted.into_iter().filter(|voter| *voter != own).collect()),
    )
}
