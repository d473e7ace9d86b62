//! What the file of a client changes in a preset.

use mainstay_resources::{
    Family, NodeHealthPolicySpec,
    policy::{PortName, Role},
};

use super::{
    ChainKind, Preset, nodes,
    pieces::{MINUTE, ONE, rule, source},
};
use crate::{
    policy::{ClientPlan, Condition, Problem, Source, SourceKind, WorkMetrics},
    signal::Signal,
};

impl ChainKind {
    /// With the client of a policy's pods, in place of the Network's.
    pub fn with_client_of(self, policy: &NodeHealthPolicySpec) -> Result<Self, Problem> {
        let client = match (&policy.client, policy.role, self.family) {
            (Some(written), ..) => Some(ClientPlan::validate(written, self.client.as_deref())?),
            (None, Role::Signer | Role::Relayer | Role::Oracle, _) => None,
            (None, Role::Validator, Family::Substrate) if self.client.is_none() => {
                Some(ClientPlan::shipped("polkadot")?)
            }
            (None, ..) => self.client,
        };
        let is_seen_on_chain =
            matches!(self.family, Family::CometBFT | Family::EthereumConsensus | Family::Solana);
        let is_described =
            client.as_ref().is_some_and(|client| client.work.is_some() || !client.requests.is_empty());
        if is_described && is_seen_on_chain && policy.role != Role::Signer && self.block_time.is_some() {
            let help = format!(
                "nodes of the family {:?} have sources of their own: write the role Signer, or give the Network the family Other",
                self.family
            );
            return Err(Problem::new("spec.client", help));
        }
        Ok(Self { client, ..self })
    }
}

impl ClientPlan {
    /// The source `rpc` at its usual port.
    pub fn find_api_source(&self) -> Option<Source> {
        let port = PortName::Number(self.spec.port.filter(|_| !self.requests.is_empty())?);
        let mut api = source("rpc", SourceKind::Api { port, requests: self.requests.clone() });
        api.options.path.clone_from(&self.spec.api_path);
        Some(api)
    }

    /// The source `work` at its usual port.
    pub fn find_work_source(&self) -> Option<Source> {
        let port = PortName::Number(self.spec.metrics_port.or(self.spec.port)?);
        let mut work = source("work", SourceKind::Work { port, metrics: Box::new(self.work.clone()?) });
        work.options.path =
            if self.spec.metrics_path.is_empty() { "/metrics" } else { &self.spec.metrics_path }.into();
        Some(work)
    }
}

impl Preset {
    pub(super) fn adapt_to_client(&mut self, client: &ClientPlan, role: Role, block_time: u64) {
        if let Some(api) = client.find_api_source() {
            self.sources = vec![api];
        }
        self.least_grace = client.spec.grace.map_or(self.least_grace, |grace| grace.as_millis() / 1_000);
        let warm_up = client.spec.warm_up.map_or(self.limits.warm_up, mainstay_resources::Duration::as_millis);
        let mut time_to_work = warm_up.saturating_sub(std::mem::replace(&mut self.limits.warm_up, warm_up));
        if let Some(work) = client.work.as_ref().filter(|_| matches!(role, Role::Validator | Role::Signer)) {
            self.sources.retain(|_| role == Role::Validator && work.head.0.is_empty());
            self.sources.extend(client.find_work_source());
            self.add_rules_of_work(work, role, block_time);
            time_to_work += (work.start_delay + work.longest_pause(block_time)) / MINUTE * MINUTE;
        }
        self.escalation.restart.iter_mut().for_each(|restart| restart.within += time_to_work);
    }

    fn add_rules_of_work(&mut self, work: &WorkMetrics, role: Role, block_time: u64) {
        let is_late = Condition::Above(work.longest_pause(block_time).cast_signed() * (ONE / 1_000));
        let unsigned = rule("unsigned", Signal::LastSignedAge, is_late, nodes::UNSIGNED_FOR);
        let (inactive, why) = nodes::describe_lost_duties();
        let mut rules = vec![
            (unsigned, "the client's work.within; only the time in which the chain moves counts"),
            if work.rotates {
                (inactive.warning(), "the active set changes with each era")
            } else {
                (inactive, why)
            },
        ];
        rules.extend(work.beacon_node_fails.0.first().map(|_| nodes::describe_lost_beacon_nodes()));
        if role == Role::Validator && !work.unready.0.is_empty() {
            let mute = rule("mute", Signal::SignerAnswers, Condition::Below(ONE), 2 * MINUTE);
            rules.push((mute.quarantine(), "it says that it waits for something else"));
        }
        self.rules.retain(|(usual, _)| rules.iter().all(|(own, _)| own.name != usual.name));
        self.rules.extend(rules);
    }
}
