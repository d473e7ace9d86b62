//! A hung node is restarted exactly once, whatever fails between the operator and the API server, and wherever the operator
//! is killed. The operator process is real; the API server and the nodes are those of `mainstay demo`.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

use futures::{StreamExt, stream};
use mainstay_apiserver::{ApiServer, Effect, Fault};
use mainstay_demo::Stage;
use mainstay_resources::crds;

/// Generous: the machine may be busy.
const SOON: Duration = Duration::from_secs(150);
const NODE: &str = "full-nodes-1";
/// Concurrent clusters: each waits most of its time.
const AT_ONCE: usize = 3;

/// The uids of all pods that ever existed, by name.
#[derive(Default)]
struct Pods(BTreeMap<String, BTreeSet<String>>);

impl Pods {
    fn look(&mut self, server: &ApiServer) {
        for pod in server.list("", "v1", "pods") {
            let text = |field: &str| pod["metadata"][field].as_str().unwrap_or_default().to_owned();
            self.0.entry(text("name")).or_default().insert(text("uid"));
        }
    }

    /// The names of recreated pods, and how often each was recreated.
    fn renewed(&self) -> Vec<(&str, usize)> {
        let made = self.0.iter().map(|(name, uids)| (name.as_str(), uids.len() - 1));
        made.filter(|(_, times)| *times > 0).collect()
    }
}

/// Whether the operator reports all full nodes as healthy.
fn are_healthy(server: &ApiServer) -> bool {
    let policies = server.list("mainstay.dev", "v1alpha1", "nodehealthpolicies");
    let mut full_nodes = policies.iter().filter(|policy| policy["metadata"]["name"] == "full-nodes");
    full_nodes.any(|policy| policy["status"]["counts"]["healthy"] == 5)
}

/// Hangs a node while these faults occur, and waits until it is healthy again. With `dies`, the operator is killed after the
/// last fault, and its successor gets those faults. Returns whether all faults occurred.
async fn heals(title: &str, faults: &[Fault], dies: Option<&[Fault]>) -> bool {
    let mut stage = Stage::set(env!("CARGO_BIN_EXE_mainstay").into(), crds::all(), None).await.expect("a stage");
    let server = stage.server.clone();
    // The operator lists objects and starts its watches at its start; all other faults are injected later.
    let starts = |fault: &Fault| fault.method == "WATCH" || matches!(fault.effect, Effect::Stale(_));
    let (watches, others): (Vec<_>, Vec<_>) = faults.iter().cloned().partition(starts);
    for fault in watches {
        server.faults().inject(fault);
    }
    stage.healthy().await.unwrap_or_else(|error| panic!("{title}: {error}"));
    for fault in others {
        server.faults().inject(fault);
    }
    let (mut pods, begun, mut dies) = (Pods::default(), Instant::now(), dies);
    assert!(stage.machines.hang(NODE));
    while pods.renewed().is_empty() || !are_healthy(&server) {
        stage.turn().await.unwrap_or_else(|error| panic!("{title}: {error}"));
        pods.look(&server);
        if let Some(later) = dies.take_if(|_| server.faults().are_over()) {
            for fault in later {
                server.faults().inject(fault.clone());
            }
            stage.restart().await.expect("another operator");
        }
        assert!(begun.elapsed() < SOON, "{title}: not repaired\n{}", stage.log());
    }
    let over = server.faults().are_over();
    server.faults().clear();
    // A second restart would happen soon.
    for _ in 0..50 {
        stage.turn().await.unwrap_or_else(|error| panic!("{title}: {error}"));
        pods.look(&server);
    }
    assert_eq!(pods.renewed(), [(NODE, 1)], "{title}");
    let ledgers = server.list("mainstay.dev", "v1alpha1", "networkledgers");
    let spent: usize =
        ledgers.iter().filter_map(|ledger| ledger["spec"]["actions"].as_array()).map(Vec::len).sum();
    assert!(spent <= 1, "{title}: one restart spent the budget of {spent}");
    println!("{title}: repaired after {:.1} s", begun.elapsed().as_secs_f64());
    over
}

/// Each scenario ends as documented in docs/demo.md, which the exit code shows.
#[tokio::test]
#[ignore = "takes two minutes: make scenarios"]
async fn every_scenario_ends_as_documented() {
    let scenarios = mainstay_demo::NAMES.into_iter().map(|name| ("--scenario", name));
    let runs = scenarios.chain([("--node", "examples/near/near.yaml")]).map(|(flag, name)| async move {
        let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_mainstay"));
        let output = command.args(["demo", "--once", flag, name]).output().await.expect("a program");
        let said = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
        println!("{name}: {}", said.lines().last().unwrap_or_default());
        assert!(output.status.success(), "{name}: {said}");
    });
    stream::iter(runs).buffer_unordered(AT_ONCE).collect::<Vec<_>>().await;
}

fn fault(method: &'static str, path: &str, times: u32, effect: Effect) -> Fault {
    Fault { method, path: path.into(), after: 0, times, effect }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_is_restarted_once_despite_api_server_faults() {
    let late = Effect::Late(Duration::from_secs(2));
    let cases = [
        ("late answers", fault("", "", 20, late)),
        ("requests that never arrive", fault("", "", 10, Effect::Lost)),
        ("an eviction whose answer is lost", fault("POST", "/eviction", 1, Effect::AnswerLost)),
        ("an eviction that arrives twice", fault("POST", "/eviction", 1, Effect::Repeated)),
        ("writes whose answers are lost", fault("WRITE", "/noderemediations", 3, Effect::AnswerLost)),
        ("too many requests", fault("", "", 10, Effect::Refused(429, Some(1)))),
        ("internal errors", fault("", "", 10, Effect::Refused(500, None))),
        ("a server that is not there", fault("", "", 10, Effect::Refused(503, None))),
        ("watches that break", fault("WATCH", "", 4, Effect::Cut)),
        ("watches from too long ago", fault("WATCH", "", 4, Effect::Expired)),
        ("old versions of pods", fault("GET", "/pods", 1, Effect::Stale(30))),
        ("a clock that is an hour ahead", fault("", "", 1_000, Effect::Clock(3_600))),
    ];
    let all = cases.map(|(title, fault)| async move {
        // Only the wrong clock lasts until the end of the test.
        let lasts = matches!(fault.effect, Effect::Clock(_));
        assert!(heals(title, &[fault], None).await || lasts, "{title}: the fault never occurred");
    });
    Box::pin(stream::iter(all).buffer_unordered(AT_ONCE).collect::<Vec<_>>()).await;
}

/// Kills the operator at each of these writes. In every second case the write is lost, in the others only its response.
async fn heals_although_killed(writes: impl Iterator<Item = u32>) -> usize {
    let cases = writes.map(|after| async move {
        let effect = if after % 2 == 0 { Effect::AnswerLost } else { Effect::Lost };
        let write = Fault { after, ..fault("WRITE", "/namespaces/demo/", 1, effect) };
        heals(&format!("killed at write {after}"), &[write], Some(&[])).await
    });
    let died: Vec<bool> = stream::iter(cases).buffer_unordered(AT_ONCE).collect().await;
    died.into_iter().filter(|died| *died).count()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_is_restarted_once_despite_killed_operators() {
    assert_eq!(heals_although_killed([0, 3, 4].into_iter()).await, 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes a minute: make scenarios"]
async fn node_is_restarted_once_wherever_the_operator_is_killed() {
    assert!(heals_although_killed(0..10).await >= 6);
}

/// The successor cannot read the CRDs until after it has taken the lease.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_operator_completes_an_announced_restart_that_a_guard_blocks_at_first() {
    let announcement = fault("WRITE", "/noderemediations/", 1, Effect::Late(Duration::from_secs(30)));
    let unread = fault("GET", "/customresourcedefinitions", 6, Effect::Refused(403, None));
    assert!(heals("killed before the eviction", &[announcement], Some(&[unread])).await);
}
