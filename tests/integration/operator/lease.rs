//! Leader election by itself, with the shipped timing, at an API server that can lose responses.

use std::time::Duration;

use mainstay_apiserver::{Effect, Fault};
use mainstay_demo::virtual_time::VirtualCluster;
use mainstay_net::Environment;
use mainstay_operator::leader::{Leadership, Timing, campaign};
use serde_json::{Value, json};
use tokio::{
    sync::oneshot,
    task::JoinHandle,
    time::{Instant, sleep},
};

struct Candidate {
    leadership: Leadership,
    environment: Environment,
    leave: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl Candidate {
    fn start(cluster: &VirtualCluster, identity: &str) -> Self {
        let (environment, client) = (cluster.environment(), cluster.client().expect("a client"));
        let (leave, left) = oneshot::channel();
        let leave_asked = async { drop(left.await) };
        let (leadership, task) =
            campaign(client, "default", "mainstay", identity, Timing::default(), &environment, leave_asked);
        Self { leadership, environment, leave, task }
    }

    fn leads(&self) -> bool {
        self.leadership.leads(self.environment.clock.mono())
    }
}

/// With the free lease of the chart.
fn cluster_with_lease() -> VirtualCluster {
    let cluster = VirtualCluster::bare(1).expect("a cluster");
    let metadata = json!({"namespace": "default", "name": "mainstay", "labels": {"app": "mainstay"}});
    let lease = json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": {}});
    cluster.create(lease).expect("a valid lease");
    cluster
}

fn lease(cluster: &VirtualCluster) -> Value {
    Value::clone(&cluster.api.list("coordination.k8s.io", "v1", "leases")[0])
}

fn lease_duration() -> Duration {
    Duration::from_millis(Timing::default().lease)
}

#[tokio::test(start_paused = true)]
async fn leaving_leader_hands_over_at_once() {
    let cluster = cluster_with_lease();
    let mut a = Candidate::start(&cluster, "a");
    assert!(a.leadership.changed().await);
    let mut b = Candidate::start(&cluster, "b");
    sleep(2 * lease_duration()).await;
    assert!(a.leads() && !b.leads());
    let left = Instant::now();
    a.leave.send(()).unwrap();
    a.task.await.unwrap();
    assert!(!a.leadership.changed().await);
    assert!(b.leadership.changed().await);
    assert!(left.elapsed() < lease_duration() / 2, "the lease was released");
    let lease = lease(&cluster);
    assert_eq!(lease["metadata"]["labels"]["app"], "mainstay", "a write keeps the fields of others");
    assert_eq!(lease["spec"]["leaseTransitions"], 2);
}

#[tokio::test(start_paused = true)]
async fn crashed_leader_is_replaced_after_its_lease_expires() {
    let cluster = cluster_with_lease();
    let mut a = Candidate::start(&cluster, "a");
    assert!(a.leadership.changed().await);
    let mut b = Candidate::start(&cluster, "b");
    sleep(lease_duration()).await;
    a.task.abort();
    assert!(!a.leadership.changed().await, "leadership expires by itself");
    assert!(b.leadership.changed().await);
    assert!(!a.leads());
    assert_eq!(lease(&cluster)["spec"]["holderIdentity"], "b");
}

#[tokio::test(start_paused = true)]
async fn lost_responses_end_leadership_although_the_lease_is_held() {
    let cluster = cluster_with_lease();
    let mut a = Candidate::start(&cluster, "a");
    assert!(a.leadership.changed().await);
    let lost =
        Fault { method: "WRITE", path: "leases".into(), after: 0, times: u32::MAX, effect: Effect::AnswerLost };
    cluster.api.faults().inject(lost);
    assert!(!a.leadership.changed().await);
    assert_eq!(lease(&cluster)["spec"]["holderIdentity"], "a");
    cluster.api.faults().clear();
    assert!(a.leadership.changed().await);
}

#[tokio::test(start_paused = true)]
async fn first_start_without_a_lease_waits_for_the_probation() {
    let cluster = VirtualCluster::bare(1).unwrap();
    let start = Instant::now();
    assert!(Candidate::start(&cluster, "a").leadership.changed().await);
    assert!(start.elapsed() >= lease_duration());
}
