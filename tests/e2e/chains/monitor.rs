//! Telemetry, health and decisions of the operator process without a cluster, driven by the test.

use std::{collections::BTreeMap, net::IpAddr, sync::Arc, time::Duration};

use mainstay_core::{
    facts::PodFacts,
    fleet::{Fleet, TargetKey},
    health::{HealthState, TargetHealth},
    plan::{Decision, DecisionContext, Hours, OwnFacts, Step, propose},
    pod::PodView,
    policy::{Key, validate, validate_network},
    signal::{Mono, Now, Poll, Reading, Server, Signal},
};
use mainstay_net::{Client, Clock, SystemClock, address::Reach};
use mainstay_resources::{Network, NetworkLedgerSpec, NodeHealthPolicy};
use mainstay_telemetry::{AnySource, Source, Target};
use mainstay_test_support::wait::PATIENCE;
use serde_json::{Value, json};

const NAMESPACE: &str = "chains";

pub struct Monitor {
    pub fleet: Fleet,
    pub clock: SystemClock,
    sources: Vec<(TargetKey, String, AnySource)>,
    references: Vec<(String, AnySource)>,
    /// The last poll of each source, by `TARGET/SOURCE`.
    pub polls: BTreeMap<String, Poll>,
    /// Every step that was proposed.
    pub proposed: Vec<(String, Step)>,
}

impl Monitor {
    /// One network and one policy, for targets with these names and ports on loopback.
    pub fn new(network: &Value, policy: &Value, targets: &[(&str, &[(&str, u16)])]) -> Self {
        let mut object = json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "Network",
            "metadata": {"name": "net", "uid": "net"}, "spec": network,
        });
        object["spec"]["allowedNamespaces"] = json!([NAMESPACE]);
        let network: Network = serde_json::from_value(object).unwrap();
        let network = validate_network(&network).unwrap();
        let mut object = json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
            "metadata": {"name": "nodes", "namespace": NAMESPACE, "uid": "policy", "generation": 1},
            "spec": policy,
        });
        object["spec"]["network"] = json!("net");
        object["spec"]["mode"] = json!("Enforce");
        object["spec"]["selector"] = json!({"matchLabels": {"app": "node"}});
        let object: NodeHealthPolicy = serde_json::from_value(object).unwrap();
        let policy = validate(&object, network.family).unwrap();

        let clock = SystemClock::start();
        let client = Client::new(Reach::Anywhere, &[]).unwrap();
        let pods: Vec<Arc<PodView>> = targets.iter().map(|(name, ports)| Arc::new(pod(name, ports))).collect();
        let mut fleet = Fleet::default();
        let wanted: Vec<_> = fleet
            .sync(vec![network.clone()], vec![policy.clone()], &pods, Mono(0), clock.mono())
            .into_values()
            .flatten()
            .collect();
        let sources = wanted.into_iter().map(|wanted| {
            let target = Target {
                ip: IpAddr::from([127, 0, 0, 1]),
                ports: &wanted.ports,
                chain_id: &network.chain_id,
                family: network.family,
                references: &network.references,
            };
            let source = AnySource::at(target, &wanted.source, &client).unwrap();
            (wanted.target, wanted.source.name.clone(), source)
        });
        let references = network.references.iter().map(|reference| {
            let timeout = Duration::from_secs(2);
            let source = AnySource::of_reference(network.family, &network.chain_id, reference, &client, timeout);
            (reference.name.clone(), source.unwrap())
        });
        let (sources, references) = (sources.collect(), references.collect());
        let (polls, proposed) = (BTreeMap::new(), Vec::new());
        Self { fleet, clock, sources, references, polls, proposed }
    }

    /// Polls every source once, evaluates the targets, and stores the proposed steps.
    pub async fn round(&mut self) {
        let asks = self.fleet.asks().into_iter().next().map_or_else(|| Arc::from([]), |(_, asks)| asks);
        for (name, source) in &mut self.references {
            let poll = source.poll(&self.clock, &asks).await;
            self.fleet.file_reference("net", name, &poll, self.clock.mono());
        }
        for (target, name, source) in &mut self.sources {
            let poll = source.poll(&self.clock, &asks).await;
            self.fleet.file(target, name, &poll, self.clock.mono());
            self.polls.insert(format!("{}/{name}", target.uid), poll);
        }
        self.fleet.tick(self.clock.mono());
        for name in self.names() {
            if let Decision::Proposed(proposal) = self.decide(&name) {
                self.proposed.push((name, proposal.step));
            }
        }
    }

    /// Runs one round per second.
    pub async fn rounds(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.round().await;
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }

    /// Runs one round per second until `is` returns true.
    pub async fn until(&mut self, what: &str, is: impl Fn(&Self) -> bool) {
        let seconds = PATIENCE.as_secs();
        for _ in 0..seconds {
            self.round().await;
            if is(self) {
                return;
            }
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        let health_states: Vec<_> = self.names().iter().map(|name| (name.clone(), self.health(name))).collect();
        panic!("waited {seconds} s for {what}: {health_states:#?}");
    }

    pub fn names(&self) -> Vec<String> {
        self.fleet.pods_of(&key()).into_iter().map(|(name, _)| name).collect()
    }

    fn now(&self) -> Now {
        // The pods started long ago by the API server's clock, which here is the machine's.
        Now { mono: self.clock.mono(), wall: self.clock.wall(), server: Server(self.clock.wall().0) }
    }

    pub fn health(&self, target: &str) -> TargetHealth {
        let snapshot = self.fleet.snapshot(&key(), self.clock.mono(), self.now().server).unwrap();
        snapshot.targets.into_iter().find(|known| known.facts.pod == target).unwrap().facts.health
    }

    pub fn kind(&self, target: &str) -> HealthState {
        self.health(target).kind
    }

    /// A signal of the last poll of a source, in millionths.
    pub fn reported(&self, target: &str, source: &str, signal: Signal) -> Result<u64, String> {
        let poll = self.polls.get(&format!("{target}/{source}")).ok_or("never polled")?;
        let value = poll.values.iter().find(|(known, _)| *known == signal).map(|(_, value)| value);
        let value = value.ok_or("not reported")?.as_ref().map_err(ToString::to_string)?;
        value.micros().and_then(|micros| u64::try_from(micros).ok()).ok_or_else(|| value.to_string())
    }

    /// The decision about a target, as if its pod were an hour old.
    pub fn decide(&self, target: &str) -> Decision {
        let now = self.now();
        let snapshot = self.fleet.snapshot(&key(), now.mono, now.server).unwrap();
        let of = snapshot.targets.iter().find(|known| known.facts.pod == target).unwrap();
        let mut live = of.live.clone();
        if let PodFacts::Present(pod) = &mut live.pod {
            pod.age = 3_600_000;
        }
        let own = OwnFacts { cache_age: 0, schema_current: true, approvals_guarded: true };
        let round = DecisionContext::new(
            &snapshot,
            "chains/mainstay",
            NetworkLedgerSpec::default(),
            Hours::default(),
            own,
            now,
        );
        propose(&round.facts(of, &live))
    }

    /// Which guard blocks a target, and why.
    pub fn blocked_by(&self, target: &str) -> String {
        match self.decide(target) {
            Decision::Refused(refusal) => format!("{}: {}", refusal.guard.name(), refusal.held.why),
            Decision::Nothing => "nothing to do".into(),
            Decision::Proposed(proposal) => format!("proposed {}", proposal.step.name()),
        }
    }

    pub fn restarts(&self) -> usize {
        self.proposed.iter().filter(|(_, step)| *step == Step::Restart).count()
    }

    /// The snapshot of the network.
    pub fn network(&self) -> mainstay_core::facts::NetworkSnapshot {
        self.fleet.network("net", self.clock.mono()).unwrap()
    }

    /// A signal of a target as rules read it, which may be a derived one.
    pub fn read(&self, target: &str, signal: Signal) -> Reading {
        self.fleet.read(&TargetKey { policy: key(), uid: target.into() }, signal, self.clock.mono())
    }
}

fn key() -> Key {
    Key { namespace: NAMESPACE.into(), name: "nodes".into() }
}

fn pod(name: &str, ports: &[(&str, u16)]) -> PodView {
    let ports: Vec<_> =
        ports.iter().map(|(name, port)| json!({"name": name, "containerPort": port, "protocol": "TCP"})).collect();
    serde_json::from_value(json!({
        "metadata": {
            "name": name, "namespace": NAMESPACE, "uid": name, "resourceVersion": "1",
            "labels": {"app": "node"},
            "ownerReferences": [{"kind": "StatefulSet", "name": "node", "uid": "set", "controller": true}],
        },
        "spec": {"containers": [{"name": "node", "ports": ports}], "terminationGracePeriodSeconds": 30},
        "status": {
            "phase": "Running", "podIP": "127.0.0.1", "startTime": "2026-01-01T00:00:00Z",
            "conditions": [{"type": "Ready", "status": "True"}],
        },
    }))
    .unwrap()
}
