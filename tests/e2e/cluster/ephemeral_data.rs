//! A hung node with its database on an `emptyDir`, with the presets and a real kubelet.

use std::{fs, path::PathBuf};

use mainstay_test_support::cluster::{
    control::{get, install, pid, wait_at_most, wait_for},
    scenario::{PRESET_PATIENCE, Scenario},
};
use serde_json::json;

use super::{CHAIN, sink::Sink};

const POD: &str = "full-1";

#[test]
#[ignore = "needs the local cluster"]
fn hung_node_keeps_its_data_and_is_paged_until_its_container_may_be_restarted() {
    let sink = Sink::listen();
    let scenario = Scenario::with("ephemeral", CHAIN, &["--set-json", &sink.values()]);
    let node = json!({"name": "node", "env": [{"name": "CMT_DB_DIR", "value": "/blocks"}],
        "volumeMounts": [{"name": "blocks", "mountPath": "/blocks"}]});
    let pod = json!({"containers": [node], "volumes": [{"name": "blocks", "emptyDir": {}}]});
    scenario.kubectl(&[
        "patch",
        "statefulset",
        "full",
        "-p",
        &json!({"spec": {"template": {"spec": pod}}}).to_string(),
    ]);
    scenario.kubectl(&["rollout", "status", "statefulset/full", "--timeout=300s"]);
    scenario.apply(vec![scenario.preset_policy(
        "full-nodes",
        "FullNode",
        &json!({"role": "full"}),
        json!({"notify": ["test"]}),
    )]);
    scenario.wait_until_healthy("full-nodes", 3);

    let read_pod = || get(&["-n", &scenario.namespace, "pod", POD]);
    let find_volume =
        || PathBuf::from(format!("/proc/{}/root/blocks", pid(&scenario.namespace, POD).expect("a process")));
    assert!(find_volume().join("blockstore.db").is_dir());
    fs::write(find_volume().join("marker"), "kept").expect("a file");
    let before = read_pod();
    scenario.hang(POD);
    let page =
        wait_at_most("a page", PRESET_PATIENCE, || sink.received("page").pop()).expect("a page").to_string();
    assert!(page.contains("emptyDir blocks") && page.contains("containerRestart.enabled"), "{page}");
    assert_eq!(read_pod()["spec"], before["spec"]);

    let values = ["--set-json", &sink.values(), "--set", "containerRestart.enabled=true"];
    install(&scenario.system, &[&scenario.namespace], false, &values).expect("an upgrade");
    assert_eq!(scenario.wait_for_success(POD, "restart")["spec"]["action"]["restart"]["container"], "node");
    let after = read_pod();
    assert_eq!(after["metadata"]["uid"], before["metadata"]["uid"]);
    assert_eq!(after["status"]["containerStatuses"][0]["restartCount"], 1);
    wait_for("the end of the page", || sink.is_over());

    // Its image has a digest by now. The presets would wait a quarter of an hour.
    scenario.enforce_on_full_nodes("{warmUp: 5s}");
    scenario.hang(POD);
    let count_successes = || {
        scenario
            .journal(POD)
            .iter()
            .filter(|step| step["spec"]["action"]["restart"].is_object() && step["status"]["phase"] == "Succeeded")
            .count()
    };
    wait_at_most("a second restart", PRESET_PATIENCE, || (count_successes() == 2).then_some(()))
        .expect("a restart");
    assert_eq!(fs::read_to_string(find_volume().join("marker")).expect("the marker"), "kept");
    assert_eq!(scenario.forbidden(), Vec::<String>::new());
}
