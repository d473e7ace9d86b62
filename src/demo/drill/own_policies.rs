//! PURE. Puts the user's own Network and policies into drills, without the parts that nothing simulates.

use std::collections::BTreeSet;

use mainstay_core::{
    limitations::{limitations, list_protection},
    policy::{self, Policy, Step},
    signal::Signal,
};
use mainstay_resources::{
    Family, NetworkSpec, NodeHealthPolicy,
    policy::{Exporter, Protection, Role, TelemetrySource},
};
use serde_json::{Map, Value, json};

use super::{
    format::{Drill, Network},
    manifests::SET_BY_THE_DRILL,
    validate,
};
use crate::chain::{Software, ValidatorClient};

const ASSUMPTIONS: &str = "drills assume a sink, a second node and Services that follow re-routing: `mainstay status` checks your cluster";

#[derive(Clone, Debug)]
pub struct OwnPolicies {
    network: Network,
    /// Each policy's role, whether it is for Ethereum validator clients, and the fields of its spec.
    policies: Vec<(Role, bool, Map<String, Value>)>,
    /// What the drills run without, for the user.
    pub left_out: Vec<String>,
    /// By policy.
    protection: Vec<(String, Vec<Protection>)>,
}

fn fields(object: Value) -> Map<String, Value> {
    if let Value::Object(fields) = object { fields } else { Map::new() }
}

impl OwnPolicies {
    /// `policies` are those of this network.
    pub fn new(spec: &NetworkSpec, policies: &[NodeHealthPolicy]) -> Result<Self, String> {
        if spec.family == Family::Other && spec.client.is_none() {
            return Err("drills simulate the family Other only with a client in the Network: write one, or use `mainstay demo --node`".into());
        }
        let (mut own_spec, mut left_out) = (fields(json!(spec)), Vec::new());
        for field in ["witnesses", "governance"] {
            left_out.extend(own_spec.remove(field).map(|_| format!("the Network's {field}")));
        }
        let (family, block_time, references) = (
            Some(spec.family),
            policy::ChainKind::from(spec).block_time.map(mainstay_resources::Duration::from_millis),
            spec.references.len(),
        );
        let network = Network {
            family,
            block_time,
            references,
            own_spec,
            client: spec.client.as_deref().cloned(),
            blocks: spec.blocks,
            ..Network::default()
        };
        let mut own = Self { network, policies: Vec::new(), left_out, protection: Vec::new() };
        for object in policies {
            let role = object.spec.role;
            if own.policies.iter().any(|(other, ..)| *other == role) {
                return Err(format!("two policies have the role {role:?}: give the drills one of them"));
            }
            let is_for_clients = spec.family == Family::EthereumConsensus
                && policy::validate(object, spec).is_ok_and(|policy| policy.has_only_validator_clients());
            let client = is_for_clients.then_some(Software::ValidatorClient(ValidatorClient::Lighthouse));
            let fields = own.simulate(object.clone(), spec, client.unwrap_or(own.network.software(role)))?;
            own.policies.push((role, is_for_clients, fields));
            own.protection.extend(find_protection(object, spec));
        }
        Ok(own)
    }

    /// What each policy would do in mode `Enforce`, and what the drills assume for that.
    pub fn describe_protection(&self) -> impl Iterator<Item = String> {
        self.protection
            .iter()
            .flat_map(|(name, steps)| {
                mainstay_operator::dashboard::describe_steps(steps)
                    .into_iter()
                    .map(move |sentence| format!("in mode Enforce, a pod of {name} is {sentence}"))
            })
            .chain([ASSUMPTIONS.to_owned()])
    }

    /// The fields of a policy that a drill can run.
    fn simulate(
        &mut self,
        mut object: NodeHealthPolicy,
        network: &NetworkSpec,
        software: Software,
    ) -> Result<Map<String, Value>, String> {
        let name = object.metadata.name.clone().unwrap_or_default();
        let mut leave_out = |part: String| self.left_out.push(format!("{part} of the policy {name}"));
        let signals = |object: &NodeHealthPolicy| {
            let signals =
                |policy: Policy| policy.sources.iter().flat_map(|source| source.kind.signals()).collect();
            policy::validate(object, network).map(signals).map_err(|problem| format!("policy {name}: {problem}"))
        };
        let all_signals: BTreeSet<_> = signals(&object)?;
        let (kept, others): (_, Vec<TelemetrySource>) =
            object.spec.telemetry.drain(..).partition(|source| answers(software, source));
        object.spec.telemetry = kept;
        for source in others {
            leave_out(format!("the source {}", source.name));
        }
        for source in &mut object.spec.telemetry {
            // A simulated node has its API at the root of every port.
            let ports =
                [&mut source.execution, &mut source.consensus, &mut source.substrate, &mut source.web3signer];
            ports
                .into_iter()
                .chain([&mut source.op_node, &mut source.hermes, &mut source.chainlink])
                .flatten()
                .for_each(|of| of.path = None);
            source.solana.iter_mut().for_each(|of| of.path = None);
            source.scrape.iter_mut().for_each(|of| of.path = None);
            source.cometbft.iter_mut().for_each(|of| of.path = None);
            if source.cometbft.as_mut().and_then(|of| of.rest.take()).is_some() {
                leave_out(format!("the REST API of the source {}", source.name));
            }
        }
        let rules = std::mem::take(&mut object.spec.rules);
        let kept_signals: BTreeSet<_> = signals(&object)?;
        for rule in rules {
            let input = rule.signal.as_ref().and_then(|name| Signal::named(&name.0)).map(Signal::input);
            if input.is_some_and(|input| all_signals.contains(&input) && !kept_signals.contains(&input)) {
                leave_out(format!("the rule {}", rule.name));
            } else {
                object.spec.rules.push(rule);
            }
        }
        let mut spec = json!(object.spec);
        for (parent, field) in [
            ("/remediation", "job"),
            ("/remediation", "failover"),
            ("/remediation", "standby"),
            ("/remediation", "dialPeers"),
            ("/guard", "approvals"),
            ("", "adaptToSlashing"),
            ("", "joins"),
            ("", "needs"),
            ("/remediation", "switchUpstream"),
            ("", "volume"),
            ("/remediation/memory", "container"),
            ("/remediation/resync/from/0/snapshot", "cronJob"),
            ("/remediation/resync/from/1/snapshot", "cronJob"),
            ("/remediation/resync/from/2/snapshot", "cronJob"),
            ("/remediation/resync/from/3/snapshot", "cronJob"),
        ] {
            if spec.pointer_mut(parent).and_then(Value::as_object_mut).and_then(|of| of.remove(field)).is_some() {
                leave_out(format!("`{field}`"));
            }
        }
        let mut spec = fields(spec);
        spec.retain(|field, _| field != "mode" && !SET_BY_THE_DRILL.contains(&field.as_str()));
        Ok(spec)
    }

    /// The drill with this Network and these policies; `None` if it is about another family or other roles, or needs a
    /// reference that the Network lacks.
    pub fn apply(&self, drill: &Drill) -> Option<Drill> {
        let mut own = Drill { network: self.network.clone(), ..drill.clone() };
        let mut is_concerned = false;
        for workload in own.workloads.iter_mut().filter(|workload| workload.is_watched()) {
            let kind = (workload.role, workload.is_validator_client());
            if let Some((.., fields)) = self.policies.iter().find(|(role, clients, _)| (*role, *clients) == kind) {
                workload.policy.clone_from(fields);
                is_concerned = true;
            }
        }
        let has_family = drill.network.client.is_none()
            && drill.network.family.is_none_or(|family| family == self.network.family());
        // A pair takes two policies of one role, and `needs`.
        let has_pairs = drill.workloads.iter().any(|workload| workload.execution_of.is_some());
        (has_family && !has_pairs && is_concerned && validate::check(&own).is_ok()).then_some(own)
    }
}

/// A manifest shows neither the labels of the pods nor the sinks of the installation.
fn find_protection(object: &NodeHealthPolicy, network: &NetworkSpec) -> Option<(String, Vec<Protection>)> {
    let policy = Policy {
        mode: mainstay_resources::policy::Mode::Enforce,
        sinks: vec![String::new()],
        ..policy::validate(object, network).ok()?
    };
    let network =
        policy::validate_network(&mainstay_resources::Network::new(&policy.network, network.clone())).ok();
    let mut found = limitations(&policy, network.as_ref(), None);
    found.retain(|limitation| limitation.reason != mainstay_resources::reported::ConditionReason::NoReferences);
    let mut steps = list_protection(&policy, &found, None, true);
    for step in steps.iter_mut().filter(|step| step.happens) {
        if step.step == Step::Reroute.name() && policy.escalation.reroute.is_some_and(|reroute| !reroute.add_label)
        {
            step.change = "the drills assume the label mainstay.dev/in-rotation on pods and Service; write reroute: {addLabel: true}".into();
        }
    }
    Some((policy.id.name, steps))
}

/// Whether the simulated software answers a source.
fn answers(software: Software, source: &TelemetrySource) -> bool {
    let reads = |exporter: Exporter| {
        source.signals.is_empty()
            && source.scrape.as_ref().is_some_and(|of| of.reads.is_none_or(|of| of == exporter))
    };
    match software {
        _ if source.api.is_some() || source.work.is_some() => true,
        Software::CometBft { .. } | Software::Signer => source.cometbft.is_some(),
        Software::Geth | Software::Besu => source.execution.is_some(),
        Software::Lighthouse => source.consensus.is_some(),
        Software::OpNode => source.op_node.is_some(),
        Software::Polkadot => source.substrate.is_some(),
        Software::Agave => source.solana.is_some(),
        Software::Web3Signer => source.web3signer.is_some(),
        Software::Hermes => source.hermes.is_some() || reads(Exporter::Hermes),
        Software::Hyperlane => reads(Exporter::Hyperlane),
        Software::Chainlink => source.chainlink.is_some() || source.feed.is_some(),
        Software::ValidatorClient(_) => reads(Exporter::EthereumValidator),
        Software::Pyth => reads(Exporter::Pyth),
        Software::Described => false,
    }
}
