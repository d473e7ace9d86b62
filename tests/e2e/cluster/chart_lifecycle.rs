//! An upgrade and an uninstall of Mainstay during a remediation.

use mainstay_test_support::cluster::{
    control::{install, kubectl, remediations, uninstall},
    scenario::Scenario,
};

#[test]
#[ignore = "needs the local cluster"]
fn chart_upgrade_and_uninstall_during_a_remediation_leave_nothing_stuck() {
    let scenario = Scenario::new("life");
    let guard = "{minHealthy: 1, warmUp: 5s, budget: [{actions: 10, per: 1h}]}";
    scenario.enforce_on_full_nodes(guard);

    scenario.hang("full-1");
    scenario.wait_for_phase("full-1", "Verifying");
    let upgrade = ["--set-json", r#"podAnnotations={"example.org/upgraded":"yes"}"#];
    install(&scenario.system, &[&scenario.namespace], false, &upgrade).expect("an upgrade");
    scenario.wait_until_healed("full-1");
    assert_eq!(scenario.removals().len(), 1, "the next leader resumes, and repeats no action");
    assert_eq!(scenario.concurrency_locks(), 0);

    scenario.wait_until_healthy("full-nodes", 3);
    scenario.hang("full-2");
    scenario.wait_for_phase("full-2", "Verifying");
    // Checked before the uninstall, which revokes permissions while the process still runs.
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
    uninstall(&scenario.system).expect("an uninstall");
    for remediation in remediations(&scenario.namespace) {
        assert!(remediation["metadata"]["finalizers"].is_null(), "{remediation}");
        let phase = remediation["status"]["phase"].as_str().unwrap_or_default().to_owned();
        assert!(["Succeeded", "Failed", "Withdrawn"].contains(&phase.as_str()), "{remediation}");
    }
    assert_eq!(scenario.concurrency_locks(), 0);
    assert_eq!(scenario.removals().len(), 2);
    let left =
        kubectl(&["-n", &scenario.system, "get", "deploy,job,pod,cm,sa,role,rolebinding", "-o", "name"]).unwrap();
    let ours: Vec<_> =
        left.lines().filter(|name| name.contains("mainstay") && !name.starts_with("pod/")).collect();
    assert_eq!(ours, Vec::<&str>::new());
    // The CRDs stay, and with them all custom resources.
    assert!(scenario.kubectl(&["get", "nhp", "-o", "name"]).contains("full-nodes"));

    // A new installation continues with them.
    install(&scenario.system, &[&scenario.namespace], false, &[]).expect("an installation");
    scenario.wait_until_healthy("full-nodes", 3);
}
