//! An upgrade and an uninstall of Mainstay during a remediation.

use mainstay_test_support::cluster::{
    rig::{install, kubectl, remediations, uninstall},
    stage::Stage,
};

#[test]
#[ignore = "needs the local cluster"]
fn chart_upgrade_and_uninstall_during_a_remediation_leave_nothing_stuck() {
    let stage = Stage::new("life");
    let guard = "{minHealthy: 1, warmUp: 5s, budget: [{actions: 10, per: 1h}]}";
    stage.full_nodes(guard);

    stage.hang("full-1");
    stage.wait_for_phase("full-1", "Verifying");
    let upgrade = ["--set-json", r#"podAnnotations={"example.org/upgraded":"yes"}"#];
    install(&stage.system, &[&stage.namespace], false, &upgrade).expect("an upgrade");
    stage.healed("full-1");
    assert_eq!(stage.removals().len(), 1, "the next leader resumes, and repeats no action");
    assert_eq!(stage.seats(), 0);

    stage.healthy("full-nodes", 3);
    stage.hang("full-2");
    stage.wait_for_phase("full-2", "Verifying");
    // Checked before the uninstall, which revokes permissions while the process still runs.
    assert_eq!(stage.forbidden(), Vec::<String>::new());
    uninstall(&stage.system).expect("an uninstall");
    for remediation in remediations(&stage.namespace) {
        assert!(remediation["metadata"]["finalizers"].is_null(), "{remediation}");
        let phase = remediation["status"]["phase"].as_str().unwrap_or_default().to_owned();
        assert!(["Succeeded", "Failed", "Withdrawn"].contains(&phase.as_str()), "{remediation}");
    }
    assert_eq!(stage.seats(), 0);
    assert_eq!(stage.removals().len(), 2);
    let left =
        kubectl(&["-n", &stage.system, "get", "deploy,job,pod,cm,sa,role,rolebinding", "-o", "name"]).unwrap();
    let ours: Vec<_> =
        left.lines().filter(|name| name.contains("mainstay") && !name.starts_with("pod/")).collect();
    assert_eq!(ours, Vec::<&str>::new());
    // The CRDs stay, and with them all custom resources.
    assert!(stage.kubectl(&["get", "nhp", "-o", "name"]).contains("full-nodes"));

    // A new installation continues with them.
    install(&stage.system, &[&stage.namespace], false, &[]).expect("an installation");
    stage.healthy("full-nodes", 3);
}
