//! Removals of pods beside Kubernetes' own controllers of disruption budgets and namespaces.

use mainstay_test_support::cluster::{
    rig::{apply, audit, kubectl, wait_for},
    stage::Stage,
};

#[test]
#[ignore = "needs the local cluster"]
fn disruption_budget_blocks_the_eviction_of_a_full_node_and_not_the_deletion_of_a_validator() {
    let stage = Stage::new("budget");
    stage.full_nodes("{warmUp: 5s}");
    stage.policy("validators", "Validator", "validator", "Enforce", "{warmUp: 5s}");
    stage.healthy("validators", 4);
    apply(&format!(
        "apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{name: all, namespace: {}}}
spec: {{maxUnavailable: 0, selector: {{matchLabels: {{app: cometbft}}}}}}",
        stage.namespace
    ))
    .expect("a budget");

    stage.hang("val-2");
    stage.healed("val-2");
    let deleted = audit(&stage.system).into_iter().filter(|line| line["verb"] == "delete");
    let deleted = deleted.filter(|line| line["objectRef"]["resource"] == "pods");
    assert_eq!(deleted.map(|line| line["objectRef"]["name"].clone()).next_back(), Some("val-2".into()));

    stage.hang("full-1");
    stage.wait_for_phase("full-1", "Withdrawn");
    stage.removed_one_after_the_other(&["val-2"]);
    stage.kubectl(&["delete", "pdb", "all"]);
    stage.healed("full-1");
    stage.removed_one_after_the_other(&["full-1", "val-2"]);
    assert_eq!(stage.forbidden(), Vec::<String>::new());
}

/// Kubernetes deletes Mainstay's Role in the namespace before the remediation has ended.
#[test]
#[ignore = "needs the local cluster"]
fn restart_does_not_block_the_deletion_of_its_namespace() {
    let stage = Stage::with("namespace", &["--validators", "1"], &[]);
    stage.full_nodes("{warmUp: 5s}");
    stage.hang("full-0");
    stage.wait_for_phase("full-0", "Verifying");
    kubectl(&["delete", "namespace", &stage.namespace, "--wait=false"]).expect("a deletion");
    wait_for("the namespace to be gone", || kubectl(&["get", "namespace", &stage.namespace]).err());
    wait_for("the concurrency lock to be released", || (stage.seats() == 0).then_some(()));
    assert_eq!(stage.removals().into_iter().map(|(pod, _)| pod).collect::<Vec<_>>(), ["full-0"]);
}
