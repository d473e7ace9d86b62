//! What the spec of a pod and the members of a quorum add to the judgement, which no drill can describe.

use std::sync::Arc;

use mainstay_resources::Family;
use serde_json::{Value as Json, json};

use crate::{
    diagnosis::{Case, diagnose},
    fleet::{
        Fleet, TargetKey,
        testing::{network, pod, policy},
    },
    health::HealthState,
    keys::Votes,
    plan::steps::restart::grace::find_grace,
    pod::PodView,
    policy::{Key, Policy, Step},
    signal::{CounterReading, Mono, Now, Poll, QuorumReport, Reported, Server, Signal, Timeout, Value, Wall},
    snapshot::Target,
};

struct Watch {
    fleet: Fleet,
    policy: Policy,
    pods: Vec<Arc<PodView>>,
    now: Mono,
}

fn key() -> Key {
    Key { namespace: "n".into(), name: "p".into() }
}

fn answer(values: &[(Signal, u64)], reported: Reported) -> Poll {
    let values =
        values.iter().chain(&[(Signal::Reachable, 1)]).map(|(signal, value)| (*signal, Ok(Value::Whole(*value))));
    Poll { values: values.collect(), reported, ..Poll::default() }
}

fn silence(timeout: Option<Timeout>) -> Poll {
    Poll { values: vec![(Signal::Reachable, Ok(Value::Whole(0)))], timeout, ..Poll::default() }
}

fn pod_with(containers: &Json, status: &Json) -> Arc<PodView> {
    let volumes = json!([{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]);
    let pod = json!({"metadata": {"name": "a", "namespace": "n", "uid": "a", "labels": {"app": "x"}},
        "spec": {"containers": containers, "volumes": volumes, "terminationGracePeriodSeconds": 30},
        "status": {"phase": "Running", "containerStatuses": status}});
    Arc::new(serde_json::from_value(pod).unwrap())
}

impl Watch {
    fn new(family: Family, spec: &Json, pods: Vec<Arc<PodView>>) -> Self {
        Self { fleet: Fleet::default(), policy: policy("p", family, spec), pods, now: Mono(1_000_000) }
    }

    fn of_signer(containers: &Json) -> Self {
        let mut watch = Self::new(
            Family::EthereumConsensus,
            &json!({"role": "Signer"}),
            vec![pod_with(containers, &json!([]))],
        );
        watch.run(30, |_, _| answer(&[(Signal::SignerAnswers, 1)], Reported::default()));
        watch
    }

    /// The chain makes a block for each poll.
    fn run(&mut self, seconds: u64, poll: impl Fn(usize, u64) -> Poll) {
        for _ in 0..seconds / 5 {
            self.now = self.now.plus(5_000);
            let (now, height) = (self.now, self.now.0 / 5_000);
            let mut plan = network("net", &format!("{:?}", self.policy.family), &["n"]);
            plan.references = vec![crate::policy::Reference { name: "r".into(), url: String::new(), rest: None }];
            self.fleet.sync(vec![plan], vec![self.policy.clone()], &self.pods, now, now);
            let at = |poll| Poll { asked_at: now, observed_at: now, ..poll };
            self.fleet.file_reference(
                "net",
                "r",
                &at(answer(&[(Signal::Head, height)], Reported::default())),
                now,
            );
            for (index, pod) in self.pods.iter().enumerate() {
                let target = TargetKey { policy: key(), uid: pod.uid.clone() };
                self.fleet.file(&target, &self.policy.sources[0].name, &at(poll(index, height)), now);
            }
        }
    }

    fn list_targets(&self) -> Vec<Target> {
        self.fleet.snapshot(&key(), self.now, Server(0)).unwrap().targets
    }

    fn list_states(&self) -> Vec<HealthState> {
        self.list_targets().iter().map(|target| target.facts.health.kind).collect()
    }

    /// The seconds until it is unhealthy.
    fn hang(&mut self) -> u64 {
        let began = self.now.plus(5_000);
        while self.list_states() != [HealthState::Unhealthy] {
            self.run(5, |_, _| silence(Some(Timeout::Answer)));
        }
        self.now.since(began) / 1_000
    }
}

#[test]
fn liveness_probe_that_can_end_a_hang_goes_first() {
    let http = json!({"httpGet": {"port": 9000}});
    let lenient = json!({"httpGet": {"port": 9000}, "failureThreshold": 30});
    for (probe, wait) in [(Json::Null, 20), (http, 80), (json!({"tcpSocket": {"port": 9000}}), 20), (lenient, 20)]
    {
        let mut watch = Watch::of_signer(&json!([{"name": "signer", "livenessProbe": probe}]));
        assert!(
            (wait - 5..=wait).contains(&watch.fleet.list_waits(&key())[0].seconds.unsigned_abs().into()),
            "{probe}"
        );
        assert_eq!(watch.hang(), wait, "{probe}");
    }
}

#[test]
fn process_that_the_kubelet_has_just_started_gets_no_short_wait() {
    let containers = json!([{"name": "signer"}]);
    let mut watch = Watch::of_signer(&containers);
    watch.hang();
    assert!(watch.list_targets()[0].facts.has_short_wait);
    watch.pods = vec![pod_with(&containers, &json!([{"name": "signer", "restartCount": 1}]))];
    watch.run(60, |_, _| silence(Some(Timeout::Answer)));
    assert!(!watch.list_targets()[0].facts.has_short_wait);
}

#[test]
fn grace_is_cut_only_if_no_container_loses_anything_by_a_kill() {
    let (own, mounts) = (json!({"name": "signer"}), json!([{"name": "data", "mountPath": "/data"}]));
    for (containers, grace) in [
        (json!([own]), Some(5)),
        (json!([own, {"name": "proxy"}]), Some(5)),
        (json!([own, {"name": "database", "volumeMounts": mounts}]), None),
        (json!([{"name": "signer", "image": "offchainlabs/prysm/validator:v7.1.6"}]), None),
        (json!([{"name": "signer", "image": "own", "args": ["--wallet-dir=/wallet"]}]), None),
        (json!([{"name": "signer", "image": "own", "args": ["--validator-keys=/keys:/passwords"]}]), None),
        (json!([{"name": "signer", "lifecycle": {"preStop": {"sleep": {"seconds": 9}}}}]), None),
    ] {
        let mut watch = Watch::of_signer(&containers);
        watch.hang();
        assert_eq!(
            find_grace(watch.fleet.member(&key(), "a", Now::of(watch.now)).unwrap(), Step::Restart),
            grace,
            "{containers}"
        );
    }
}

#[test]
fn probe_that_keeps_killing_a_start_is_named() {
    let containers = json!([{"name": "signer", "livenessProbe": {"httpGet": {"port": 9000}}}]);
    for (exit_code, ran_for, is_named) in [(137, 60, true), (0, 30, true), (1, 30, false), (137, 600, false)] {
        let mut watch = Watch::of_signer(&containers);
        for restarts in 1..=3 {
            let [started, finished] = [ran_for, 0]
                .map(|ago| jiff::Timestamp::from_second(watch.now.0.cast_signed() / 1_000 - ago).unwrap());
            let end = json!({"exitCode": exit_code, "startedAt": started, "finishedAt": finished});
            let status = json!([{"name": "signer", "restartCount": restarts, "state": {"running": {}}, "lastState": {"terminated": end}}]);
            watch.pods = vec![pod_with(&containers, &status)];
            watch.run(30, |_, _| silence(None));
        }
        let now = Now { mono: watch.now, wall: Wall(0), server: Server(watch.now.0.cast_signed()) };
        let found = diagnose(&Case::alone(&watch.policy, &watch.list_targets()[0], now));
        assert_eq!(found.evidence.contains("its liveness probe ends it again and again"), is_named, "{found}");
    }
}

#[test]
fn cosigners_are_not_healthy_while_none_knows_of_a_signature() {
    for (ages, state) in [([900, 2], HealthState::Healthy), ([900, 100], HealthState::Unknown)] {
        let spec = json!({"role": "Signer", "client": {"name": "horcrux"}});
        let mut watch = Watch::new(Family::CometBFT, &spec, vec![pod("n", "a", "x"), pod("n", "b", "x")]);
        watch.run(60, |index, height| {
            let quorum = QuorumReport { signature_age: Some(1_000 * ages[index]), ..QuorumReport::default() };
            let counters = vec![CounterReading { count: Some(height), ..CounterReading::default() }];
            answer(&[], Reported { counters, quorum: Some(Box::new(quorum)), ..Reported::default() })
        });
        assert_eq!(watch.list_states(), [state; 2], "{ages:?}");
    }
}

#[test]
fn nodes_that_share_a_key_are_in_doubt_and_not_at_fault_while_no_commit_has_it() {
    let mut watch =
        Watch::new(Family::CometBFT, &json!({"role": "Validator"}), vec![pod("n", "a", "x"), pod("n", "b", "x")]);
    for (signs, state) in
        [(true, HealthState::Healthy), (false, HealthState::Unknown), (true, HealthState::Healthy)]
    {
        for _ in 0..60 {
            watch.run(5, |_, height| {
                let values = [(Signal::Head, height), (Signal::Signing, 1), (Signal::Syncing, 0)];
                answer(&values, Reported { address: Some("A".into()), ..Reported::default() })
            });
            let voted = (0..50).map(|other| other.to_string()).chain(signs.then(|| "A".into())).collect();
            let commit = Votes {
                height: watch.now.0 / 5_000,
                time: watch.now.0.cast_signed(),
                voted,
                absent: (!signs).into(),
            };
            watch.fleet.file_commit(&key(), &commit, watch.now);
        }
        assert_eq!(watch.list_states(), [state; 2]);
    }
}

#[test]
fn node_gets_the_time_that_its_database_needs_unless_it_has_nothing_to_save() {
    let written = json!({"remediation": {"restart": {"graceIfHung": "60s"}}});
    let rollup = json!({"telemetry": [{"name": "rpc", "opNode": {"port": 9545}}]});
    for (family, spec, hangs, grace) in [
        (Family::EthereumExecution, json!({}), true, Some(300)),
        (Family::EthereumExecution, json!({"client": {"name": "geth", "grace": "20s"}}), true, None),
        (Family::EthereumExecution, written, true, Some(60)),
        (Family::EthereumExecution, rollup, true, None),
        (Family::Solana, json!({}), true, Some(60)),
        (Family::CometBFT, json!({}), false, Some(120)),
        (Family::CometBFT, json!({}), true, None),
    ] {
        let mut watch = Watch::new(family, &spec, vec![pod_with(&json!([{"name": "node"}]), &json!([]))]);
        watch.run(30, |_, _| answer(&[(Signal::Head, 1)], Reported::default()));
        watch.run(if hangs { 200 } else { 0 }, |_, _| silence(Some(Timeout::Answer)));
        assert_eq!(
            find_grace(watch.fleet.member(&key(), "a", Now::of(watch.now)).unwrap(), Step::Restart),
            grace,
            "{family:?} {spec}"
        );
    }
}
