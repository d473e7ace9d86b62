//! Leader election between replicas at the API server in memory, which can lose responses.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use kube::Config;
use mainstay_apiserver::{ApiServer, Effect, Fault};
use mainstay_operator::leader::{Leadership, Timing, campaign, client};
use serde_json::{Value, json};
use tokio::{net::TcpListener, sync::oneshot, task::JoinHandle, time::sleep};

/// A fifth of the defaults.
const TIMING: Timing = Timing { lease: 3_000, renew_deadline: 2_000, retry: 400, call: 600 };

struct Election {
    server: ApiServer,
    config: Config,
}

struct Replica {
    leadership: Leadership,
    clock: mainstay_operator::cluster::clients::MonoClock,
    leave: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl Election {
    /// `with_lease`: with the free Lease of the chart. Without it, the first leader waits for one lease duration.
    async fn start(with_lease: bool) -> Self {
        let (server, listener) = (ApiServer::default(), TcpListener::bind("127.0.0.1:0").await.unwrap());
        if with_lease {
            let metadata = json!({"namespace": "default", "name": "mainstay", "labels": {"app": "mainstay"}});
            let lease =
                json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": {}});
            server.create(lease).unwrap();
        }
        let config = Config::new(format!("http://{}", listener.local_addr().unwrap()).parse().unwrap());
        tokio::spawn(server.clone().serve(listener));
        Self { server, config }
    }

    fn replica(&self, identity: &str) -> Replica {
        let environment = mainstay_net::Environment::system();
        let own = environment.clock.clone();
        let clock: mainstay_operator::cluster::clients::MonoClock = Arc::new(move || own.mono());
        let (leave, left) = oneshot::channel();
        let leave_asked = async { drop(left.await) };
        let client = client(self.config.clone(), &environment.transport).unwrap();
        let (leadership, task) =
            campaign(client, "default", "mainstay", identity, TIMING, &environment, leave_asked);
        Replica { leadership, clock, leave, task }
    }

    fn lease(&self) -> Value {
        Value::clone(&self.server.list("coordination.k8s.io", "v1", "leases")[0])
    }
}

impl Replica {
    fn leads(&self) -> bool {
        self.leadership.leads((self.clock)())
    }
}

#[tokio::test]
async fn leaving_leader_hands_over_at_once() {
    let election = Election::start(true).await;
    let mut a = election.replica("a");
    assert!(a.leadership.changed().await);
    let mut b = election.replica("b");
    sleep(Duration::from_secs(4)).await;
    assert!(a.leads() && !b.leads());
    let left = Instant::now();
    a.leave.send(()).unwrap();
    a.task.await.unwrap();
    assert!(!a.leadership.changed().await);
    assert!(b.leadership.changed().await);
    assert!(left.elapsed() < Duration::from_millis(TIMING.lease) / 2, "the lease was released");
    let lease = election.lease();
    assert_eq!(lease["metadata"]["labels"]["app"], "mainstay", "a write keeps the fields of others");
    assert_eq!(lease["spec"]["leaseTransitions"], 2);
}

#[tokio::test]
async fn crashed_leader_is_replaced_after_its_lease_expires() {
    let election = Election::start(true).await;
    let mut a = election.replica("a");
    assert!(a.leadership.changed().await);
    let mut b = election.replica("b");
    sleep(Duration::from_secs(1)).await;
    a.task.abort();
    assert!(!a.leadership.changed().await, "leadership expires by itself");
    assert!(b.leadership.changed().await);
    assert!(!a.leads());
    assert_eq!(election.lease()["spec"]["holderIdentity"], "b");
}

#[tokio::test]
async fn lost_responses_end_leadership_although_the_lease_is_held() {
    let election = Election::start(true).await;
    let mut a = election.replica("a");
    assert!(a.leadership.changed().await);
    let lost =
        Fault { method: "WRITE", path: "leases".into(), after: 0, times: u32::MAX, effect: Effect::AnswerLost };
    election.server.faults().inject(lost);
    assert!(!a.leadership.changed().await);
    assert_eq!(election.lease()["spec"]["holderIdentity"], "a");
    election.server.faults().clear();
    assert!(a.leadership.changed().await);
}

#[tokio::test]
async fn first_start_without_a_lease_waits_for_the_probation() {
    let election = Election::start(false).await;
    let start = Instant::now();
    assert!(election.replica("a").leadership.changed().await);
    assert!(start.elapsed() >= Duration::from_millis(TIMING.lease));
}
