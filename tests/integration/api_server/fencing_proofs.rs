//! What proves to the operator that a launcher has ended, and what does not.

use std::time::Duration;

use mainstay_signer::registry::Identity;
use mainstay_signing::{
    Boot, LaunchedSigner, Phase, Pod, Proof, Record,
    finalizer::FINALIZER,
    node_off::OUT_OF_SERVICE,
    signing::{Launcher, Me},
};
use mainstay_test_support::{
    requests::{JSON, MERGE, create, get, send},
    wait::eventually,
};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::api_server::fixtures::{
    example::{Example, GROUP, KEY, NAMESPACE, failover_values, pod_path},
    installation::install_admission_policies,
    operator::Operator,
    orders::INIT,
    signers::sync_launcher,
};

const LEASES: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
/// The wait with the shortest hold: before its end, there is no proof.
const PROOF_WAIT: Duration = Duration::from_millis(25_400);

/// Two members with launchers, and their operator.
struct LauncherGroup {
    _operator: Operator,
    example: Example,
    pods: [Pod; 2],
}

fn node_path(member: &str) -> String {
    format!("/api/v1/nodes/node-of-{member}")
}

/// Changes the example's pod: a launcher instead of the remote signer.
fn use_launcher(pod: &mut Value) {
    pod["metadata"]["finalizers"] = json!([FINALIZER]);
    pod["spec"]["initContainers"].as_array_mut().unwrap().retain(|one| one["name"] != "signer");
    let signer = &mut pod["spec"]["containers"][0];
    signer["command"] = json!(["mainstay", "gate", "--identity", KEY, "--member", "x", "--grace", "20", "--"]);
    signer["args"] = json!(["signer", "run"]);
    pod["spec"]["terminationGracePeriodSeconds"] = json!(60);
}

impl LauncherGroup {
    /// The first of two members is the active signer, and its process has claimed the term.
    async fn start() -> Self {
        let example = Example::install_for_operator(&failover_values()).await;
        install_admission_policies(&example.server, &failover_values(), &["-rotation"]).await;
        let handover = json!({"gate": null, "launcher": {"hold": "20s"}});
        example.patch(GROUP, &json!({"spec": {"automatic": true, "handover": handover}})).await;
        for member in ["a", "b"] {
            Self::create_silent_node(&example, member).await;
        }
        // The pods have to be younger than the nodes, and creation times are whole seconds.
        sleep(Duration::from_millis(1_100)).await;
        let pods =
            [example.create_pod_with("a", use_launcher).await, example.create_pod_with("b", use_launcher).await];
        for member in ["a", "b"] {
            example.set_pod_phase(member, "Running").await;
        }
        let this = Self { _operator: example.server.start_failover_operator(), example, pods };
        this.example.begin_order(&INIT).await;
        this.claim_term("a", 1).await;
        this
    }

    async fn create_silent_node(example: &Example, member: &str) {
        let admin = &example.server.client;
        let name = format!("node-of-{member}");
        let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}});
        create(admin, &node).await;
        let lease = json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
            "metadata": {"name": name, "namespace": "kube-node-lease"},
            "spec": {"holderIdentity": name, "renewTime": "2026-01-01T00:00:00.000000Z"}});
        send(admin, "POST", LEASES, JSON, &lease).await.unwrap();
        let lost = json!({"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}});
        send(admin, "PATCH", &format!("{}/status", node_path(member)), MERGE, &lost).await.unwrap();
    }

    async fn renew_node_lease(&self, member: &str, at: &str) {
        self.example.patch(&format!("{LEASES}/node-of-{member}"), &json!({"spec": {"renewTime": at}})).await;
    }

    async fn set_taint(&self, member: &str, tainted: bool) {
        let taints = if tainted { json!([{"key": OUT_OF_SERVICE, "effect": "NoExecute"}]) } else { json!([]) };
        self.example.patch(&node_path(member), &json!({"spec": {"taints": taints}})).await;
    }

    /// The kubelet reports that every container of the pod has ended, and renews its Lease.
    async fn report_pod_ended(&self, member: &str) {
        let pod = get(&self.example.server.client, &pod_path(member)).await.unwrap();
        let end = json!({"exitCode": 0, "reason": "Completed", "startedAt": "2026-01-01T00:00:00Z",
            "finishedAt": "2026-01-01T00:00:10Z"});
        let of = |list: &str| -> Vec<Value> {
            let all = pod["spec"][list].as_array().cloned().unwrap_or_default();
            let one = |container: Value| {
                json!({"name": container["name"], "image": "i", "imageID": "", "ready": false, "restartCount": 0,
                    "state": {"terminated": end}})
            };
            all.into_iter().map(one).collect()
        };
        let status = json!({"status": {"phase": "Failed", "containerStatuses": of("containers"),
            "initContainerStatuses": of("initContainers")}});
        self.example.patch(&format!("{}/status", pod_path(member)), &status).await;
        self.renew_node_lease(member, "2026-01-01T00:00:20.000000Z").await;
    }

    /// Waits until a member is the signer of a term. A process of its pod then claims the term.
    async fn claim_term(&self, member: &str, epoch: u64) {
        let pod = self.pods.iter().find(|pod| pod.member == member).unwrap();
        let is_offered = |record: &Record| {
            record.term.epoch.0 == epoch
                && matches!(&record.phase, Phase::Active(holder) if holder.pod.uid == pod.uid)
        };
        self.example.wait_for_record(&format!("term {epoch} is offered to {member}"), is_offered).await;
        let mut process = Launcher::new(Me { pod: pod.clone().into(), boot: Boot(7) }, LaunchedSigner::Command);
        let identity = Identity::new(self.example.signer_client(pod).await, KEY);
        // The claim fails if the operator writes at the same time.
        eventually("the term is claimed", async || {
            sync_launcher(&mut process, &identity)
                .await
                .map_err(|error| error.to_string())?
                .ok_or("no claim".to_owned())
        })
        .await;
    }

    async fn wait_until_revoked(&self) -> Instant {
        self.example
            .wait_for_record("the signer is revoked", |of| matches!(of.phase, Phase::Revoking { .. }))
            .await;
        Instant::now()
    }

    async fn wait_until_pod_is_gone(&self, member: &str) {
        let read = async || get(&self.example.server.client, &pod_path(member)).await;
        eventually(&format!("the pod of {member} is gone"), async || read().await.err().ok_or("it exists")).await;
    }

    /// Checks that the signing term is still the same after the operator would have acted.
    async fn assert_term_stays(&self, epoch: u64) {
        self.example.server.observe_for(Duration::from_secs(5)).await;
        assert_eq!(self.example.record().await.unwrap().term.epoch.0, epoch);
    }
}

#[tokio::test]
async fn taint_on_a_silent_node_is_a_proof_and_a_deleted_node_is_none() {
    let group = LauncherGroup::start().await;
    group.example.delete_by_force(&pod_path("a")).await;
    group.wait_until_revoked().await;
    group.example.wait_for_message("Ready", "False Proof", "node node-of-a does not have the taint").await;
    // The machine comes back with its taint, which then proves nothing.
    group.set_taint("a", true).await;
    group.example.wait_for_message("Ready", "False Proof", "has not had its taint for long enough").await;
    group.renew_node_lease("a", "2026-01-01T00:00:01.000000Z").await;
    group.example.wait_for_message("Ready", "False Proof", "may be an old one").await;
    group.example.server.observe_for(PROOF_WAIT).await;
    group.example.wait_for_condition("Blocked", "True Proof").await;
    group.assert_term_stays(1).await;

    group.set_taint("a", false).await;
    group.example.wait_for_message("Ready", "False Proof", "node node-of-a does not have the taint").await;
    let begun = Instant::now();
    group.set_taint("a", true).await;
    let has_proof = |record: &Record| record.term.epoch.0 == 2 || matches!(record.phase, Phase::Fenced(_));
    if let Phase::Fenced(proof) = group.example.wait_for_record("there is a proof", has_proof).await.phase {
        assert_eq!(proof, Proof::NodeOff(group.pods[0].clone().into()));
    }
    // A loaded machine only adds to this time.
    assert!(begun.elapsed() + Duration::from_millis(200) > PROOF_WAIT, "{:?}", begun.elapsed());
    group.example.server.wait_for_log("NodeOff").await;
    group.claim_term("b", 2).await;
    group.wait_until_pod_is_gone("a").await;

    // The Kubernetes node of the next signer is deleted.
    group.example.delete_by_force(&pod_path("b")).await;
    group.wait_until_revoked().await;
    group.set_taint("b", true).await;
    group.example.delete_by_force(&node_path("b")).await;
    group.example.wait_for_message("Ready", "False Proof", "node node-of-b is gone, which proves nothing").await;
    group.example.server.observe_for(PROOF_WAIT).await;
    // The node is recreated under the same name, and marked as off.
    send(&group.example.server.client, "DELETE", &format!("{LEASES}/node-of-b"), JSON, &json!({})).await.unwrap();
    LauncherGroup::create_silent_node(&group.example, "b").await;
    group.set_taint("b", true).await;
    group.example.wait_for_message("Ready", "False Proof", "node node-of-b is younger than the pod").await;
    group.example.wait_for_condition("Blocked", "True Proof").await;
    group.assert_term_stays(2).await;
}

#[tokio::test]
async fn removed_finalizer_is_reported_and_proves_nothing() {
    let group = LauncherGroup::start().await;
    group.example.wait_for_condition("Unlatched", "False Latched").await;
    group.example.patch(&pod_path("a"), &json!({"metadata": {"finalizers": null}})).await;
    group.example.wait_for_message("Unlatched", "True FinalizerGone", "mainstay.dev/signer").await;
    group.example.patch(&pod_path("a"), &json!({"metadata": {"finalizers": [FINALIZER]}})).await;
    group.example.wait_for_condition("Unlatched", "False Latched").await;

    group.example.patch(&pod_path("a"), &json!({"metadata": {"finalizers": null}})).await;
    group.example.delete_by_force(&pod_path("a")).await;
    group.wait_until_pod_is_gone("a").await;
    group.wait_until_revoked().await;
    group.example.wait_for_message("Blocked", "True Proof", "mainstay release").await;
    group.example.wait_for_message("Ready", "False Proof", "its pod is gone").await;
    // The taint does not help either, because it is unknown on which node the pod was.
    group.set_taint("a", true).await;
    group.example.server.observe_for(PROOF_WAIT).await;
    group.assert_term_stays(1).await;
}

#[tokio::test]
async fn no_member_takes_over_in_a_deleted_namespace() {
    let group = LauncherGroup::start().await;
    send(&group.example.server.client, "DELETE", &format!("/api/v1/namespaces/{NAMESPACE}"), JSON, &json!({}))
        .await
        .unwrap();
    group.example.delete_by_force(&pod_path("a")).await;
    group.example.wait_for_condition("Blocked", "True Proof").await;
    group.example.wait_for_message("Ready", "False Proof", "its pod has not ended").await;
    group.report_pod_ended("a").await;
    group.wait_until_pod_is_gone("a").await;
    group.example.wait_for_message("Ready", "False Leaving", "is being deleted").await;
    group.assert_term_stays(1).await;
    let record = group.example.record().await.unwrap();
    assert_eq!(record.phase, Phase::Fenced(Proof::KubeletConfirmed(group.pods[0].clone().into())));
    // The pod of a standby is not needed as evidence.
    group.example.delete_by_force(&pod_path("b")).await;
    group.wait_until_pod_is_gone("b").await;
}

#[tokio::test]
async fn orphaned_signer_of_a_deleted_group_is_fenced_before_its_pod_is_removed() {
    let group = LauncherGroup::start().await;
    send(&group.example.server.client, "DELETE", &format!("/api/v1/namespaces/{NAMESPACE}"), JSON, &json!({}))
        .await
        .unwrap();
    group.example.delete_by_force(GROUP).await;
    // The signer keeps its term as long as its pod is not deleted.
    group.example.server.observe_for(Duration::from_secs(6)).await;
    assert!(matches!(group.example.record().await.unwrap().phase, Phase::Active(_)));
    for member in ["a", "b"] {
        group.example.delete_by_force(&pod_path(member)).await;
    }
    group.wait_until_pod_is_gone("b").await;
    let begun = group.wait_until_revoked().await;
    let is_blocked = |of: &Record| matches!(of.phase, Phase::Revoking { blocked: Some(_), .. });
    group.example.wait_for_record("the failover is blocked", is_blocked).await;
    assert!(!group.example.server.is_virtual() || begun.elapsed() + Duration::from_secs(1) > PROOF_WAIT);
    assert!(get(&group.example.server.client, &pod_path("a")).await.is_ok(), "the pod's object is evidence");
    group.report_pod_ended("a").await;
    group.wait_until_pod_is_gone("a").await;
    let record = group.example.record().await.unwrap();
    assert_eq!(record.phase, Phase::Fenced(Proof::KubeletConfirmed(group.pods[0].clone().into())));
}

/// A launcher whose predecessor in the pod ended without a seal does not stay up, and the group reports it. Then the group
/// gets another handover method: a pod that is evidence is still kept, and other pods can be removed.
#[tokio::test]
async fn crashing_launcher_is_reported_and_replaced_with_any_handover() {
    let group = LauncherGroup::start().await;
    group.example.wait_for_condition("Ready", "True Held").await;
    let waits = json!({"status": {"containerStatuses": [{"name": "node", "image": "i", "imageID": "", "ready": false,
        "restartCount": 3, "state": {"waiting": {"reason": "CrashLoopBackOff"}}}]}});
    group.example.patch(&format!("{}/status", pod_path("a")), &waits).await;
    group.example.wait_for_message("Ready", "False NotUp", "CrashLoopBackOff").await;

    group.example.patch(GROUP, &json!({"spec": {"handover": {"launcher": null, "gate": {}}}})).await;
    group.example.delete_by_force(&pod_path("b")).await;
    group.wait_until_pod_is_gone("b").await;
    group.example.delete_by_force(&pod_path("a")).await;
    group.wait_until_revoked().await;
    group.example.server.observe_for(Duration::from_secs(5)).await;
    assert!(get(&group.example.server.client, &pod_path("a")).await.is_ok(), "the pod's object is evidence");
    group.report_pod_ended("a").await;
    group.wait_until_pod_is_gone("a").await;
    let record = group.example.record().await.unwrap();
    assert_eq!(record.phase, Phase::Fenced(Proof::KubeletConfirmed(group.pods[0].clone().into())));
}
