//! Two operator processes that both act as the leader, and caches that are minutes old.

use std::time::Duration;

use mainstay_test_support::cluster::{
    rig::{kubectl, wait},
    stage::{LATER, SILENT, SOON, Stage},
};
use tokio::time::sleep;

use crate::cluster::{
    operator::{NO_REPLICAS, Operator, ProxiedApi, upstream},
    proxy::Lists,
};

const ESCALATION: &str = "{restart: {within: 4m, attempts: 2, cooldown: 5s}, page: {}}";
const GUARD: &str = "{minHealthy: 1, maxConcurrent: 1, warmUp: 1s, budget: [{actions: 10, per: 1h}]}";

/// Two operator processes of one installation. The proxy gives each its own Lease, so that both lead.
struct TwoLeaders {
    stage: Stage,
    other: String,
    apis: [ProxiedApi; 2],
    operators: [Operator; 2],
}

impl TwoLeaders {
    async fn new(name: &str) -> Self {
        let stage = Stage::with(name, &[], &NO_REPLICAS);
        let other = format!("{}-other", stage.system);
        kubectl(&["create", "namespace", &other]).expect("a namespace");
        let user = format!("{}:mainstay", stage.system);
        let allow = ["--verb=get,create,update", "--resource=leases.coordination.k8s.io"];
        kubectl(&[&["-n", &other, "create", "role", "lease"][..], &allow[..]].concat()).expect("a role");
        kubectl(&["-n", &other, "create", "rolebinding", "lease", "--role=lease", "--serviceaccount", &user])
            .expect("a binding");
        let leases = |namespace: &str| format!("/namespaces/{namespace}/leases");
        let apis = [
            ProxiedApi::open(&stage, "one", upstream()).await,
            ProxiedApi::open(&stage, "two", upstream().redirecting(&leases(&stage.system), &leases(&other))).await,
        ];
        let operators = [apis[0].operator("one"), apis[1].operator("two")];
        let rivals = Self { stage, other, apis, operators };
        wait("both to lead", SOON, || rivals.both_lead().then_some(())).expect("two leaders");
        let selector = "{app: cometbft, role: full}";
        rivals.stage.policy_on("full-nodes", "FullNode", "Enforce", selector, SILENT, ESCALATION, GUARD);
        rivals.stage.healthy("full-nodes", 3);
        rivals
    }

    fn both_lead(&self) -> bool {
        self.operators.iter().all(Operator::leads)
    }

    /// Waits until both hung nodes were restarted, once each and one after the other.
    fn healed_one_after_the_other(&self) {
        wait("both to be removed", LATER, || (self.stage.removals().len() >= 2).then_some(()))
            .expect("two removals");
        wait("the release of all locks", LATER, || (self.stage.seats() == 0).then_some(()))
            .expect("released locks");
        self.stage.healthy("full-nodes", 3);
        self.stage.removed_one_after_the_other(&["full-0", "full-2"]);
        assert!(self.both_lead(), "both still lead");
    }
}

impl Drop for TwoLeaders {
    fn drop(&mut self) {
        self.operators.iter().for_each(Operator::kill);
        drop(kubectl(&["delete", "namespace", &self.other, "--wait=false"]));
    }
}

// C01: two leaders act at the same time.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the local cluster: make e2e"]
async fn two_that_both_believe_they_lead_heal_one_node_after_the_other() {
    let rivals = TwoLeaders::new("rivals").await;
    rivals.stage.hang("full-0");
    rivals.stage.hang("full-2");
    rivals.healed_one_after_the_other();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the local cluster: make e2e"]
async fn stale_caches_cause_no_action() {
    let rivals = TwoLeaders::new("stale").await;
    // Watches report nothing, and new lists return old state.
    for api in &rivals.apis {
        api.proxy.freeze("pods", Lists::Stale);
    }
    // The caches do not show the replacement of this pod.
    rivals.stage.kubectl(&["delete", "pod", "full-2", "--grace-period=1"]);
    sleep(Duration::from_secs(130)).await;
    let known = rivals.stage.removals();
    assert_eq!(known, Vec::new(), "no action on a pod that the cache does not show");
    rivals.stage.hang("full-0");
    rivals.stage.hang("full-2");
    sleep(Duration::from_secs(30)).await;
    for api in &rivals.apis {
        api.proxy.thaw("pods");
    }
    rivals.healed_one_after_the_other();
}
