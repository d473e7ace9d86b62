//! A hung node is restarted exactly once, whatever fails between the operator and the API server, and wherever the operator
//! is killed.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::Duration,
};

use axum::body::Bytes;
use http::{Method, Request};
use mainstay_apiserver::{Effect, Fault};
use mainstay_demo::virtual_time::{Interference, Replica};
use mainstay_test_support::fleet::Fleet;
use tokio::time::{Instant, sleep};

const NODES: u8 = 3;
const HUNG: &str = "full-nodes-1";
/// The preset's: the operator restarts no pod that is younger.
const WARM_UP: Duration = Duration::from_mins(5);
/// The preset's 3 minutes to detect the fault, as much again for a successor of the operator, and the restart.
const REPAIRED_WITHIN: Duration = Duration::from_mins(10);
/// For how long a second restart must not follow. The operator retries a failed request sooner.
const QUIET: Duration = Duration::from_secs(60);

/// A fleet in which one node hangs.
struct Incident {
    fleet: Fleet,
    operator: Replica,
    /// Faults for the operator that follows a killed one.
    faults_of_successor: Vec<Fault>,
    kills: usize,
    /// The operator cannot tell a refused eviction from the refused duplicate of its own, and returns the budget.
    eviction_may_be_uncounted: bool,
    /// The uids of all pods that ever existed, by name.
    pods: BTreeMap<String, BTreeSet<String>>,
}

impl Incident {
    /// `faults_at_start` meet the operator's first lists and watches.
    async fn begin(faults_at_start: &[Fault]) -> Self {
        let fleet = Fleet::new(1);
        fleet.add("full-nodes", "FullNode", NODES.into());
        sleep(WARM_UP).await;
        for fault in faults_at_start {
            fleet.cluster.api.faults().inject(fault.clone());
        }
        let operator = fleet.cluster.start_operator("first").expect("an operator");
        fleet.wait_until_healthy(NODES.into()).await;
        assert!(fleet.cluster.machines.hang(HUNG));
        Self {
            fleet,
            operator,
            faults_of_successor: Vec::new(),
            kills: 0,
            eviction_may_be_uncounted: false,
            pods: BTreeMap::new(),
        }
    }

    /// Lets a second pass, and replaces a killed operator as its Deployment would.
    async fn advance(&mut self) {
        for pod in self.fleet.pods() {
            let text = |field: &str| pod["metadata"][field].as_str().unwrap_or_default().to_owned();
            self.pods.entry(text("name")).or_default().insert(text("uid"));
        }
        if self.operator.has_ended() {
            self.kills += 1;
            for fault in self.faults_of_successor.drain(..) {
                self.fleet.cluster.api.faults().inject(fault);
            }
            self.operator =
                self.fleet.cluster.start_operator(&format!("successor-{}", self.kills)).expect("an operator");
        }
        sleep(Duration::from_secs(1)).await;
    }

    /// The names of recreated pods, and how often each was recreated.
    fn recreated(&self) -> Vec<(&str, usize)> {
        let counts = self.pods.iter().map(|(name, uids)| (name.as_str(), uids.len() - 1));
        counts.filter(|(_, times)| *times > 0).collect()
    }

    fn ledger_entries(&self, list: &str) -> usize {
        let ledgers = self.fleet.list("networkledgers");
        ledgers.iter().filter_map(|ledger| ledger["spec"][list].as_array()).map(Vec::len).sum()
    }

    /// Whether the pod was replaced, all are healthy, and no remediation or concurrency lock is left open.
    fn is_repaired(&self) -> bool {
        let remediations = self.fleet.list("noderemediations");
        !self.recreated().is_empty()
            && self.fleet.count_healthy() == u64::from(NODES)
            && remediations.iter().all(|of| of["metadata"]["finalizers"][0].is_null())
            && self.ledger_entries("seats") == 0
    }

    async fn assert_restarted_once(&mut self, case: &str) {
        let began = Instant::now();
        while !self.is_repaired() {
            let remediations = || {
                serde_json::json!(
                    self.fleet.list("noderemediations").iter().map(|of| &of["status"]).collect::<Vec<_>>()
                )
            };
            assert!(began.elapsed() < REPAIRED_WITHIN, "{case}: not repaired: {}", remediations());
            self.advance().await;
        }
        println!("{case}: repaired after {:.0?}", began.elapsed());
        for _ in 0..QUIET.as_secs() {
            self.advance().await;
        }
        assert_eq!(self.recreated(), [(HUNG, 1)], "{case}");
        let spent = self.ledger_entries("actions");
        assert!(
            spent == 1 || (spent == 0 && self.eviction_may_be_uncounted),
            "{case}: one restart counts {spent} times"
        );
    }
}

/// Whether a request changes the journal, the ledger or a pod. Other writes renew the lease or only report.
fn is_remediation_write(request: &Request<Bytes>) -> bool {
    let path = request.uri().path();
    request.method() != Method::GET
        && ["/noderemediations", "/networkledgers", "/pods/"].iter().any(|part| path.contains(part))
}

fn fault(method: &'static str, path: &str, times: u32, effect: Effect) -> Fault {
    Fault { method, path: path.into(), after: 0, times, effect }
}

/// The fault begins with the first write of the remediation: earlier, renewals of the lease would use it up.
async fn assert_restarted_once_despite(fault: Fault) {
    let mut incident = Incident::begin(&[]).await;
    incident.eviction_may_be_uncounted = fault.effect == Effect::Repeated;
    let (api, is_endless, mut pending) =
        (incident.fleet.cluster.api.clone(), fault.times == u32::MAX, Some(fault));
    incident.operator.intercept(move |request| {
        if let Some(fault) = pending.take_if(|_| is_remediation_write(request)) {
            api.faults().inject(fault);
        }
        None
    });
    incident.assert_restarted_once("with the fault").await;
    assert_eq!(incident.fleet.cluster.api.faults().are_over(), !is_endless, "the fault must have occurred");
    assert_eq!(incident.kills, 0, "the operator must not exit");
}

async fn assert_restarted_once_despite_at_start(fault: Fault) {
    let mut incident = Incident::begin(&[fault]).await;
    incident.assert_restarted_once("with the fault").await;
    assert!(incident.fleet.cluster.api.faults().are_over(), "the fault must have occurred");
    assert_eq!(incident.kills, 0, "the operator must not exit");
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_late_answers() {
    assert_restarted_once_despite(fault("", "", 20, Effect::Late(Duration::from_secs(2)))).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_requests_that_never_arrive() {
    assert_restarted_once_despite(fault("", "", 10, Effect::Lost)).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_a_lost_answer_to_the_eviction() {
    assert_restarted_once_despite(fault("POST", "/eviction", 1, Effect::AnswerLost)).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_an_eviction_that_arrives_twice() {
    assert_restarted_once_despite(fault("POST", "/eviction", 1, Effect::Repeated)).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_lost_answers_to_journal_writes() {
    assert_restarted_once_despite(fault("WRITE", "/noderemediations", 3, Effect::AnswerLost)).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_throttling() {
    assert_restarted_once_despite(fault("", "", 10, Effect::Refused(429, Some(1)))).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_internal_errors() {
    assert_restarted_once_despite(fault("", "", 10, Effect::Refused(500, None))).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_an_unavailable_api_server() {
    assert_restarted_once_despite(fault("", "", 10, Effect::Refused(503, None))).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_a_server_clock_that_is_an_hour_ahead() {
    assert_restarted_once_despite(fault("", "", u32::MAX, Effect::Clock(3_600))).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_broken_watches() {
    assert_restarted_once_despite_at_start(fault("WATCH", "", 4, Effect::Cut)).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_expired_watches() {
    assert_restarted_once_despite_at_start(fault("WATCH", "", 4, Effect::Expired)).await;
}

#[tokio::test(start_paused = true)]
async fn node_is_restarted_once_despite_a_stale_list_of_pods() {
    assert_restarted_once_despite_at_start(fault("GET", "/pods", 1, Effect::Stale(30))).await;
}

/// Runs an incident in which `kill` meets the write with this index. Returns the writes of the first operator.
fn run_incident(kill: Option<(usize, Interference)>) -> Vec<String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("a runtime").block_on(async {
        let (mut incident, writes) = (Incident::begin(&[]).await, Arc::new(Mutex::new(Vec::new())));
        let seen = Arc::clone(&writes);
        incident.operator.intercept(move |request| {
            let mut seen = is_remediation_write(request).then(|| seen.lock().expect("no panic"))?;
            seen.push(format!("{} {}", request.method(), request.uri().path()));
            kill.filter(|(index, _)| index + 1 == seen.len()).map(|(_, how)| how)
        });
        incident.assert_restarted_once(&format!("kill {kill:?}")).await;
        assert_eq!(incident.kills, usize::from(kill.is_some()), "kill {kill:?}");
        writes.lock().expect("no panic").clone()
    })
}

/// Runs repeat themselves, so one without a kill shows all writes at which the operator can be killed.
fn kill_at_every_write(how: Interference) {
    let writes = run_incident(None);
    for part in ["/noderemediations", "/networkledgers", "/eviction"] {
        assert!(writes.iter().any(|write| write.contains(part)), "no write to {part}: {writes:#?}");
    }
    for (index, write) in writes.iter().enumerate() {
        println!("write {index}: {write}");
        assert_eq!(run_incident(Some((index, how))), writes[..=index]);
    }
}

#[test]
fn node_is_restarted_once_if_the_operator_is_killed_before_any_write() {
    kill_at_every_write(Interference::KillBefore);
}

#[test]
fn node_is_restarted_once_if_the_operator_is_killed_after_any_write() {
    kill_at_every_write(Interference::KillAfter);
}

/// The successor cannot read the definitions until after it has taken the lease.
#[tokio::test(start_paused = true)]
async fn new_operator_completes_an_announced_restart_that_a_guard_blocks_at_first() {
    let mut incident = Incident::begin(&[]).await;
    incident
        .operator
        .intercept(|request| request.uri().path().ends_with("/eviction").then_some(Interference::KillBefore));
    incident.faults_of_successor.push(fault("GET", "/customresourcedefinitions", 6, Effect::Refused(403, None)));
    incident.assert_restarted_once("killed before the eviction").await;
    assert_eq!(incident.kills, 1);
    assert!(incident.fleet.cluster.api.faults().are_over(), "the fault must have occurred");
}
