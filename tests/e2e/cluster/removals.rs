//! Removals of pods beside Kubernetes' own controllers of disruption budgets and namespaces.

use mainstay_test_support::cluster::{
    control::{apply, audit, kubectl, wait_for},
    scenario::Scenario,
};

#[test]
#[ignore = "needs the local cluster"]
fn disruption_budget_blocks_the_eviction_of_a_full_node_and_not_the_deletion_of_a_validator() {
    let scenario = Scenario::new("budget");
    scenario.enforce_on_full_nodes("{warmUp: 5s}");
    scenario.policy("validators", "Validator", "validator", "Enforce", "{warmUp: 5s}");
    scenario.wait_until_healthy("validators", 4);
    apply(&format!(
        "apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{name: all, namespace: {}}}
spec: {{maxUnavailable: 0, selector: {{matchLabels: {{app: cometbft}}}}}}",
        scenario.namespace
    ))
    .expect("a budget");

    scenario.hang("val-2");
    scenario.wait_until_healed("val-2");
    let deleted = audit(&scenario.system).into_iter().filter(|line| line["verb"] == "delete");
    let deleted = deleted.filter(|line| line["objectRef"]["resource"] == "pods");
    assert_eq!(deleted.map(|line| line["objectRef"]["name"].clone()).next_back(), Some("val-2".into()));

    scenario.hang("full-1");
    scenario.wait_for_phase("full-1", "Withdrawn");
    scenario.removed_one_after_the_other(&["val-2"]);
    scenario.kubectl(&["delete", "pdb", "all"]);
    scenario.wait_until_healed("full-1");
    scenario.removed_one_after_the_other(&["full-1", "val-2"]);
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}

/// Kubernetes deletes Mainstay's Role in the namespace before the remediation has ended.
#[test]
#[ignore = "needs the local cluster"]
fn restart_does_not_block_the_deletion_of_its_namespace() {
    let scenario = Scenario::with("namespace", &["--validators", "1"], &[]);
    scenario.enforce_on_full_nodes("{warmUp: 5s}");
    scenario.hang("full-0");
    scenario.wait_for_phase("full-0", "Verifying");
    kubectl(&["delete", "namespace", &scenario.namespace, "--wait=false"]).expect("a deletion");
    wait_for("the namespace to be gone", || kubectl(&["get", "namespace", &scenario.namespace]).err());
    wait_for("the concurrency lock to be released", || (scenario.concurrency_locks() == 0).then_some(()));
    assert_eq!(scenario.removals().into_iter().map(|(pod, _)| pod).collect::<Vec<_>>(), ["full-0"]);
}
