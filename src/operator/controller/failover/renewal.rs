//! Decides whether commits may renew the heights of a group's signers, and keeps the record's validators recent.

use futures::future::join_all;
use mainstay_core::signal::Mono;
use mainstay_resources::FailoverGroup;
use mainstay_signer::light_client::{LightClient, Unverified, Verified};
use mainstay_signing::{
    Height, Record,
    renewal::{Renewal, RenewalOffer, TrustedValidators, choose_heights},
};

use super::{absence::find_key, names::own_name, observe::Observation, signer_metrics::SignerMetrics};
use crate::controller::{chain_nodes, context::Context};

/// The pause between two checks while a renewal is in force, and else (milliseconds).
const EVERY: (u64, u64) = (600_000, 20_000);
/// Nothing can verify the first validators, so that many nodes have to show them, and none may show others.
const FIRST_WITNESSES: usize = 2;

#[derive(Clone, Debug, Default)]
pub struct RenewalCheck {
    asked_at: Option<Mono>,
    /// That of the last check, and how many nodes of this cluster and references have confirmed it.
    found: Option<(RenewalOffer, usize)>,
    /// Why commits can renew nothing, as far as the last check has shown.
    pub obstacle: Option<String>,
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

    /// If the record has a renewal whose end could not be proven.
    pub fn warn(&self, record: Option<&Record>) -> Option<String> {
        let why = self.obstacle.as_ref().filter(|_| record.is_some_and(Record::needs_absence))?;
        Some(format!(
            "a failover without a seal would need a person, because {why}: `mainstay failover` begins a term that goes by its \
             window instead"
        ))
    }

    pub async fn ask(&mut self, ctx: &Context, group: &FailoverGroup, seen: &Observation) {
        let (record, now) = (seen.record(), ctx.clock.mono());
        let every = if record.map_or(0, Record::renewed_heights) > 0 && self.obstacle.is_none() {
            EVERY.0
        } else {
            EVERY.1
        };
        let plan = ctx.fleet().network_plan(&group.spec.network);
        let (Some(plan), Some((chain, key))) = (plan, find_key(group)) else { return };
        if self.asked_at.is_some_and(|at| now.since(at) < every) {
            return;
        }
        *self = Self { asked_at: Some(now), ..Self::default() };
        let trusted = record.and_then(|record| record.renewal.as_ref()).map(|renewal| &renewal.trusted);
        let offer = |heights, validators: &TrustedValidators| RenewalOffer {
            renewal: Renewal { heights, trusted: validators.clone() },
            verified_from: trusted.map(|trusted| trusted.height),
        };

        // A signer of an earlier release cannot read a record with a renewal, and would stop.
        let signers = join_all(seen.pods.iter().map(|(_, pod)| SignerMetrics::read(ctx, pod))).await;
        let is_ready =
            |metrics: &Option<SignerMetrics>| metrics.as_ref().is_some_and(SignerMetrics::reads_commits);
        let unready = seen.pods.iter().zip(&signers).find(|(_, metrics)| !is_ready(metrics));
        if let Some(((member, _), _)) = unready.filter(|_| trusted.is_none()) {
            self.obstacle =
                Some(format!("the signer of {member} is of an earlier release, or does not reach its node's RPC"));
            return;
        }
        let members: Vec<_> = seen.pods.iter().map(|(_, pod)| pod).collect();
        let nodes = chain_nodes::list(ctx, &plan, &own_name(group).0, &members);
        let read_all = async |trusted: Option<&TrustedValidators>| {
            let clients: Vec<_> = nodes
                .iter()
                .map(|node| LightClient { client: &ctx.probes, node: &node.base, chain: &chain, key })
                .collect();
            join_all(clients.iter().map(|client| client.read(trusted, Height(0), 1))).await
        };
        let mut answers = read_all(trusted).await;
        // Only later blocks can confirm the first validators.
        let shown = answers.iter().filter_map(find_validators);
        let chosen =
            if trusted.is_some() { shown.max_by_key(|of| of.height) } else { shown.min_by_key(|of| of.height) };
        let Some(chosen) = chosen.cloned() else {
            self.obstacle = answers.iter().find_map(find_contradiction);
            // The next term goes by its window. It keeps the validators, so that nodes cannot get others trusted in this way.
            self.found = trusted.filter(|_| self.obstacle.is_some()).map(|trusted| (offer(0, trusted), 0));
            return;
        };
        if trusted.is_none() {
            answers = read_all(Some(&chosen)).await;
            self.obstacle = answers.iter().find_map(find_contradiction);
        }
        if self.obstacle.is_none() {
            let heights = choose_heights(plan.block_time, seen.facts.window);
            self.found = Some((offer(heights, &chosen), answers.iter().filter_map(find_validators).count()));
        }
    }
}

fn find_validators(answer: &Result<Option<Verified>, Unverified>) -> Option<&TrustedValidators> {
    Some(&answer.as_ref().ok()?.as_ref()?.validators)
}

/// A node that does not answer contradicts nothing.
fn find_contradiction(answer: &Result<Option<Verified>, Unverified>) -> Option<String> {
    answer.as_ref().err().filter(|why| matches!(why, Unverified::Invalid(_))).map(ToString::to_string)
}
