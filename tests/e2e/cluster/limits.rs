//! Limits apply in spite of two policies for the same pods, a selector that matches too much, wrong clocks, and leaders that
//! are killed one after the other.

use std::{
    fs,
    path::PathBuf,
    thread,
    time::{Duration, Instant},
};

use mainstay_test_support::cluster::{
    rig::{get, now, pid, remediations, signal, wait},
    stage::{SILENT, SOON, Stage},
};
use serde_json::Value;

use crate::cluster::operator::{NO_REPLICAS, Operator, ProxiedApi, upstream};

const FULL: &str = "{app: cometbft, role: full}";
const ESCALATION: &str = "{restart: {within: 4m, attempts: 2, cooldown: 5s}, page: {}}";
/// Long enough for a wrong removal to happen.
const A_WHILE: Duration = Duration::from_secs(20);
/// Every policy is evaluated again within this time.
const TICK: Duration = Duration::from_secs(35);
/// Targets that a policy gets this long after its creation count as new: a minute, and a slow start.
const SETTLED: Duration = Duration::from_secs(70);
const HOUR: i64 = 3_600_000;

/// A guard for one action at a time, and `budget` actions per hour.
fn guard(budget: u32) -> String {
    format!("{{minHealthy: 1, maxConcurrent: 1, warmUp: 1s, budget: [{{actions: {budget}, per: 1h}}]}}")
}

/// Creates a policy in the mode `Enforce`.
fn enforce(stage: &Stage, name: &str, selector: &str, guard: &str) {
    stage.policy_on(name, "FullNode", "Enforce", selector, SILENT, ESCALATION, guard);
}

/// Whether a policy reports a conflict with another one.
fn is_contested(stage: &Stage, policy: &str) -> bool {
    let conditions = get(&["-n", &stage.namespace, "nhp", policy])["status"]["conditions"].clone();
    let conditions = conditions.as_array().cloned().unwrap_or_default();
    conditions.iter().any(|found| found["type"] == "Conflict" && found["status"] == "True")
}

#[test]
#[ignore = "needs the local cluster: make e2e"]
fn two_policies_on_one_pod_touch_nothing_until_one_of_them_comes_first() {
    let stage = Stage::new("claims");
    let both = ["one", "other"];
    for policy in both {
        enforce(&stage, policy, FULL, &guard(10));
    }
    for policy in both {
        stage.healthy(policy, 3);
    }
    stage.hang("full-1");
    for policy in both {
        let why = stage.blocked_by(policy, "full-1", "Conflict");
        assert!(why.contains("acts on this pod with the same priority"), "{why}");
        assert!(is_contested(&stage, policy), "{policy} reports the conflict");
    }
    // Both policies are evaluated at least once more.
    thread::sleep(TICK);
    assert_eq!(stage.removals(), Vec::new(), "with the same priority, neither policy acts");
    assert_eq!(remediations(&stage.namespace), Vec::<Value>::new(), "no remediation was created");

    stage.kubectl(&["patch", "nhp", "other", "--type=merge", "-p", r#"{"spec": {"priority": 1}}"#]);
    stage.healed("full-1");
    for policy in both {
        stage.healthy(policy, 3);
    }
    // Longer than the other policy waits before its next evaluation.
    thread::sleep(TICK);
    stage.removed_one_after_the_other(&["full-1"]);
    let journal = remediations(&stage.namespace);
    let by: Vec<_> = journal.iter().map(|entry| entry["spec"]["policy"]["name"].as_str()).collect();
    assert!(by.iter().all(|policy| *policy == Some("other")), "the policy with the higher priority acts: {by:?}");
    assert!(both.iter().all(|policy| !is_contested(&stage, policy)), "the conflict is over");
    assert_eq!(stage.seats(), 0);
    assert_eq!(stage.forbidden(), Vec::<String>::new());
}

/// Pauses the processes of all these pods at nearly the same time.
fn hang_at_once(stage: &Stage, pods: &[String]) -> Vec<u32> {
    let stopped: Vec<u32> = pods.iter().map(|pod| pid(&stage.namespace, pod).expect("a process")).collect();
    for pid in &stopped {
        signal(*pid, "STOP").expect("a signal");
    }
    stopped
}

#[test]
#[ignore = "needs the local cluster: make e2e"]
fn widened_selector_causes_no_restart() {
    let stage = Stage::with("wide", &["--validators", "1", "--full-nodes", "11"], &[]);
    // No other guard blocks.
    let permissive = "{minHealthy: 0, maxConcurrent: 100, warmUp: 1s, budget: [{actions: 100, per: 1h}]}";
    enforce(&stage, "mine", "{statefulset.kubernetes.io/pod-name: full-0}", permissive);
    let begun = Instant::now();
    stage.healthy("mine", 1);
    stage.hang("full-0");
    stage.healed("full-0");
    let before = stage.removals();
    assert_eq!(before.len(), 1, "the original target is restarted: {before:?}");
    thread::sleep(SETTLED.saturating_sub(begun.elapsed()));

    enforce(&stage, "mine", FULL, permissive);
    stage.healthy("mine", 11);
    let others: Vec<String> = (1..=10).map(|ordinal| format!("full-{ordinal}")).collect();
    let mut stopped = hang_at_once(&stage, &others);
    // The original target is healthy, so the telemetry is not lost.
    for pod in &others {
        let why = stage.blocked_by("mine", pod, "Growth");
        assert!(why.contains("of 11 targets are new"), "{why}");
    }
    thread::sleep(A_WHILE);
    assert_eq!(stage.removals(), before, "new targets are not restarted");

    // If the original target hangs, too, a common cause is assumed.
    stopped.push(stage.hang("full-0").0);
    stage.blocked_by("mine", "full-0", "TelemetryLost");
    thread::sleep(A_WHILE);
    assert_eq!(stage.removals(), before, "no restart if all targets fail at once");
    for pid in stopped {
        signal(pid, "CONT").expect("a signal");
    }
    stage.healthy("mine", 11);
    assert_eq!(stage.removals(), before);
    assert_eq!(stage.seats(), 0);
    assert_eq!(stage.forbidden(), Vec::<String>::new());
}

/// Replicas of one installation, as processes that the test starts.
struct Replicas {
    stage: Stage,
    api: ProxiedApi,
    members: Vec<Operator>,
    joined: u32,
}

impl Replicas {
    async fn new(name: &str) -> Self {
        let stage = Stage::with(name, &[], &NO_REPLICAS);
        let api = ProxiedApi::open(&stage, name, upstream()).await;
        Self { stage, api, members: Vec::new(), joined: 0 }
    }

    /// Starts another replica with additional environment variables.
    fn join(&mut self, environment: &[(&str, &str)]) {
        self.joined += 1;
        let name = format!("replica-{}", self.joined);
        self.members.push(self.api.operator_in(&name, environment));
    }

    /// Starts a replica whose wall clock is `hours` ahead, and waits until it leads. Its monotonic clock is correct.
    fn join_with_clock(&mut self, hours: i64) {
        let (library, offset) = (faketime(), format!("{:+}", hours * HOUR / 1000));
        self.join(&[
            ("LD_PRELOAD", library.to_str().expect("a path")),
            ("FAKETIME", offset.as_str()),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        ]);
        self.wait_for_leader();
        // The Lease contains the time of the leader's clock, for information only.
        let lease = get(&["-n", &self.stage.system, "lease", "mainstay"]);
        let renewed = lease["spec"]["renewTime"].as_str().unwrap_or_default();
        let renewed: jiff::Timestamp = renewed.parse().expect("a time");
        let ahead = renewed.as_millisecond() - now();
        assert!((ahead - hours * HOUR).abs() < 60_000, "its clock is {ahead} ms ahead");
    }

    /// Shuts all replicas down.
    fn stop(&mut self) {
        for member in self.members.drain(..) {
            member.end();
        }
    }

    fn leader(&self) -> Option<usize> {
        self.members.iter().position(Operator::leads)
    }

    fn wait_for_leader(&self) {
        wait("a replica to lead", SOON, || self.leader()).expect("a leader");
    }

    /// The policy of the full nodes.
    fn enforce(&self, budget: u32) {
        enforce(&self.stage, "full-nodes", FULL, &guard(budget));
    }

    /// Waits until both hung nodes were restarted, once each and one after the other.
    fn two_are_healed_one_after_the_other(&self) {
        let stage = &self.stage;
        for pod in ["full-0", "full-2"] {
            stage.healed(pod);
        }
        stage.healthy("full-nodes", 3);
        stage.removed_one_after_the_other(&["full-0", "full-2"]);
        assert_eq!(stage.seats(), 0);
    }

    /// Hangs the third node, which the exhausted budget blocks.
    fn the_third_waits(&self) {
        self.stage.hang("full-1");
        self.stage.blocked_by("full-nodes", "full-1", "Budget");
        thread::sleep(A_WHILE);
        let removals = self.stage.removals();
        assert_eq!(removals.len(), 2, "two per hour, whichever replica leads: {removals:?}");
    }
}

impl Drop for Replicas {
    fn drop(&mut self) {
        self.members.iter().for_each(Operator::kill);
    }
}

/// The library that changes a process's wall clock; its folder depends on the architecture.
fn faketime() -> PathBuf {
    let folders = fs::read_dir("/usr/lib").expect("libraries").flatten();
    let mut found = folders.map(|folder| folder.path().join("faketime/libfaketimeMT.so.1"));
    found.find(|library| library.is_file()).expect("Debian's package libfaketime")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the local cluster and libfaketime: make e2e"]
async fn a_clock_one_hour_off_changes_no_limit() {
    let begun = now();
    let mut replicas = Replicas::new("clock").await;
    // By a clock that is behind, all pods started in the future, and their warm-up would not end.
    replicas.join_with_clock(-1);
    replicas.enforce(2);
    replicas.stage.healthy("full-nodes", 3);
    replicas.stage.hang("full-0");
    replicas.stage.hang("full-2");
    replicas.two_are_healed_one_after_the_other();

    // The next clock is two hours ahead of this one, so that the hourly budget would seem to be free again.
    replicas.stop();
    replicas.join_with_clock(1);
    replicas.the_third_waits();
    replicas.enforce(3);
    replicas.stage.healed("full-1");
    replicas.stage.healthy("full-nodes", 3);
    assert_eq!(replicas.stage.removals().len(), 3, "a hung node is restarted once");
    assert_eq!(replicas.stage.seats(), 0);

    let actions = get(&["networkledger", &replicas.stage.namespace])["spec"]["actions"].clone();
    let actions = actions.as_array().cloned().unwrap_or_default();
    let times: Vec<_> = actions.iter().filter_map(|action| action["at"].as_i64()).collect();
    assert_eq!(times.len(), 3, "{actions:?}");
    assert!(times.iter().all(|at| (begun..=now()).contains(at)), "by the API server's clock: {times:?}");
    assert_eq!(replicas.stage.forbidden(), Vec::<String>::new());
    replicas.stop();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the local cluster: make e2e"]
async fn a_leader_killed_every_five_seconds_exceeds_no_limit() {
    let mut replicas = Replicas::new("heirs").await;
    replicas.join(&[]);
    replicas.join(&[]);
    replicas.wait_for_leader();
    replicas.enforce(2);
    replicas.stage.healthy("full-nodes", 3);
    replicas.stage.hang("full-0");
    replicas.stage.hang("full-2");

    // The next leader waits until the Lease of the killed one has expired. The time is enough for several leaders.
    let begun = Instant::now();
    let mut killed = 0;
    while begun.elapsed() < Duration::from_secs(90) {
        thread::sleep(Duration::from_secs(5));
        if let Some(leader) = replicas.leader() {
            replicas.members.swap_remove(leader).kill();
            replicas.join(&[]);
            killed += 1;
        }
        assert!(replicas.stage.seats() <= 1, "one at a time");
    }
    println!("{killed} leaders were killed, and {} pods removed meanwhile", replicas.stage.removals().len());
    assert!(killed >= 3, "{killed} leaders were killed");

    replicas.two_are_healed_one_after_the_other();
    replicas.the_third_waits();
    assert_eq!(replicas.stage.forbidden(), Vec::<String>::new());
}
