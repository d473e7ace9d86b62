//! The steps `grow`, `memory`, `move` and `resync` with real kubelets and `CometBFT`, at the presets' pace. All manifests are
//! applied by force every ten seconds.

mod fleet;
mod prometheus;
mod storage;
mod unknown_faults;

use std::{fs, process::Command, sync::mpsc, time::Duration};

use mainstay_test_support::cluster::{
    control::{block, component_pid, get, pid, run, signal, state, wait_for},
    scenario::get_json,
};
use serde_json::{Value, json};

use super::{
    chains::HUB,
    repeated::Repeated,
    scenario::{TAINT, wait_for_second_machine},
};
use crate::cluster::failover::frozen::Frozen;
use fleet::{Fleet, POLICY, Setup};
use prometheus::Prometheus;
use storage::MIB;

#[test]
#[ignore = "needs `make acceptance`"]
fn file_system_that_fills_grows_before_the_node_fails() {
    let _prometheus = Prometheus::start(|| storage::measure_small_disk("e2e-grow"));
    let steps = json!({"grow": {"max": "1Gi"}});
    let fleet = Fleet::start(Setup { has_small_disk: true, ..Setup::new("grow", steps) }, |_| ());
    fleet.scenario.wait_until_healthy(POLICY, 2);
    let (uid, disk) = (fleet.pod("full-1")["metadata"]["uid"].clone(), fleet.storage.small_disk());

    // Without more room, this fills it in five minutes.
    disk.append(80 * MIB);
    let writer = Repeated::start(Duration::from_secs(15), move || disk.append(MIB));
    let growth = fleet.scenario.wait_for_success("full-1", "grow");
    writer.stop();
    assert_eq!(growth["spec"]["action"]["grow"]["to"], "125Mi");
    let disk = fleet.storage.small_disk();
    disk.append(105 * MIB - disk.used());

    fleet.wait_for_condition("AheadOfTemplate", "commit storage: 125Mi");
    fleet.wait_for_new_blocks("full-1");
    let pod = fleet.pod("full-1");
    assert_eq!(
        (&pod["metadata"]["uid"], &pod["status"]["containerStatuses"][0]["restartCount"]),
        (&uid, &json!(0))
    );
    let claim = get(&["-n", &fleet.scenario.namespace, "pvc", "data-full-1"]);
    assert_eq!(claim["spec"]["resources"]["requests"]["storage"], "125Mi");
    fleet.finish(&[], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn container_that_is_killed_for_memory_runs_again_with_more() {
    let setup = Setup::new("memory", json!({"memory": {"max": "1Gi"}}));
    let fleet = Fleet::start(setup, |pod| {
        // Before it becomes the node, full-1 waits for the kubelet to see it run, and fills a buffer of 64 MiB, which takes twice as much.
        pod["volumes"]
            .as_array_mut()
            .expect("volumes")
            .push(json!({"name": "sleep", "hostPath": {"path": "/bin/sleep"}}));
        let node = &mut pod["containers"][0];
        let sleep = json!({"name": "sleep", "mountPath": "/bin/sleep", "readOnly": true});
        node["volumeMounts"].as_array_mut().expect("mounts").push(sleep);
        let fill = "[ $POD = full-0 ] || (sleep 10; x=12345678; \
             for i in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23; do x=$x$x; done)";
        node["command"] =
            json!(["/bin/sh", "-c", format!("{} && exec cometbft \"$@\"", fill.replace('$', "$$")), "sh"]);
        node["resources"]["limits"] = json!({"memory": "120Mi"});
    });
    fleet.scenario.wait_until_healthy(POLICY, 2);
    let status = || fleet.pod("full-1")["status"]["containerStatuses"][0].clone();
    // Minutes later, the kubelet may no longer show it.
    assert_eq!(status()["lastState"]["terminated"]["reason"], "OOMKilled");
    fleet.scenario.wait_for_success("full-1", "memory");

    assert_ne!(status()["resources"]["limits"]["memory"], "120Mi");
    fleet.wait_for_new_blocks("full-1");
    fleet.wait_for_condition("AheadOfTemplate", "whose template has 120Mi");
    fleet.finish(&[], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn pod_leaves_a_machine_that_is_gone_and_stays_where_only_the_kubelet_died() {
    wait_for_second_machine();
    let fleet = Fleet::start(Setup::new("move", json!({"move": {}})), |pod| {
        let rule = json!({"key": "kubernetes.io/hostname", "operator": "In", "values": ["node2"]});
        pod["tolerations"] = json!([{"key": TAINT, "operator": "Exists"}]);
        pod["affinity"] = json!({"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution":
            [{"weight": 100, "preference": {"matchExpressions": [rule]}}]}});
    });
    let (scenario, place) = (&fleet.scenario, |name| {
        let pod = fleet.pod(name);
        (pod["spec"]["nodeName"].clone(), pod["metadata"]["uid"].clone())
    });
    scenario.wait_until_healthy(POLICY, 2);
    let (survivor, node_id) = (place("full-0"), fleet.node_id("full-1"));
    assert_eq!([&survivor.0, &place("full-1").0], ["node2", "node2"]);

    // To full-1 it happens as on a machine without power, and to full-0 as with a kubelet that has died.
    let process = pid(&scenario.namespace, "full-1").expect("a process");
    let kubelet = Frozen::process(component_pid("kubelet-2"));
    block(&scenario.namespace, "full-1", "--dport", "26657", true).expect("a packet filter");
    signal(process, "KILL").expect("a signal");
    scenario.wait_for_success("full-1", "move");

    assert_eq!((place("full-1").0, fleet.node_id("full-1")), (json!("node1"), node_id));
    assert_eq!(place("full-0"), survivor);
    fleet.wait_for_new_blocks("full-0");
    kubelet.thaw();
    wait_for_second_machine();
    // The second time by force.
    fleet.finish(&["full-1", "full-1"], 0);
}

fn damage_database(fleet: &Fleet) {
    let process = Frozen::process(pid(&fleet.scenario.namespace, "full-1").expect("a process"));
    let database = fleet.storage.folder_of("data-full-1").join("data/blockstore.db");
    for file in fs::read_dir(database).expect("a database").flatten() {
        if file.file_name().to_string_lossy().starts_with("MANIFEST") {
            fs::write(file.path(), "damaged").expect("a file");
        }
    }
    process.kill();
}

#[test]
#[ignore = "needs `make acceptance`"]
fn damaged_database_without_the_step_is_paged_once_with_its_cause() {
    let fleet = Fleet::start(Setup::new("page", json!({})), |_| ());
    fleet.scenario.wait_until_healthy(POLICY, 2);
    damage_database(&fleet);
    let page = wait_for("a page", || fleet.sink.received("page").into_iter().next());
    assert_eq!([&page["cause"], &page["labels"]["pod"]], ["DataCorrupt", "full-1"], "{page}");
    let count_crashes = || fleet.pod("full-1")["status"]["containerStatuses"][0]["restartCount"].as_u64();
    wait_for("further crashes", || count_crashes().filter(|count| *count >= 4));
    fleet.finish(&[], 1);
}

fn add_init_container(pod: &mut Value) {
    let orders = json!({"name": "orders", "configMap": {"name": "mainstay-resync", "optional": true}});
    pod["volumes"].as_array_mut().expect("volumes").push(orders);
    pod["initContainers"] = json!([{"name": "mainstay-prepare", "image": "mainstay:dev", "imagePullPolicy": "Never",
            "args": ["prepare", "--home=/home/node", "--reset=data"],
            "volumeMounts": [{"name": "data", "mountPath": "/home/node"}, {"name": "orders", "mountPath": "/etc/mainstay-resync"}]}]);
}

/// Damages the database of `full-1`, and waits until it serves again as the same node. Returns its remediation.
fn damage_and_wait_for_resync(fleet: &Fleet) -> Value {
    // Mainstay has to have seen it work, and after any snapshot.
    for _ in 0..6 {
        fleet.wait_for_new_blocks("full-1");
    }
    let (node_id, keys) = (fleet.node_id("full-1"), fleet.read_keys("full-1"));
    damage_database(fleet);
    let resync = fleet.scenario.wait_for_success("full-1", "resync");
    assert_eq!((fleet.node_id("full-1"), fleet.read_keys("full-1")), (node_id, keys));
    fleet.wait_for_new_blocks("full-1");
    resync
}

#[test]
#[ignore = "needs `make acceptance`"]
fn damaged_database_is_reset_in_place_and_can_be_put_back() {
    let steps = json!({"resync": {"from": [{"prepare": "reset"}], "discardHistory": true}});
    let fleet = Fleet::start(Setup::new("reset", steps), add_init_container);
    fleet.scenario.wait_until_healthy(POLICY, 2);
    let (namespace, (sender, seen)) = (fleet.scenario.namespace.clone(), mpsc::channel());
    let reader = Repeated::start(Duration::from_secs(5), move || {
        let orders = get(&["-n", &namespace, "configmap", "mainstay-resync"]);
        drop(sender.send(orders["data"]["full-1"].as_str().unwrap_or_default().to_owned()));
    });
    let resync = damage_and_wait_for_resync(&fleet);
    reader.stop();

    let order = seen.iter().find_map(|order| serde_json::from_str::<Value>(&order).ok()).expect("an order");
    let trusted = &order["trustedBlock"];
    let block = get_json((&HUB.address(0), 26657), &format!("/block?height={}", trusted["height"]));
    assert_eq!(trusted["hash"].as_str().expect("a hash"), block["result"]["block_id"]["hash"]);
    let old = format!(".mainstay/{}/old/data/blockstore.db", resync["metadata"]["uid"].as_str().expect("a uid"));
    assert!(fleet.storage.folder_of("data-full-1").join(old).is_dir());
    let orders = || get(&["-n", &fleet.scenario.namespace, "configmap", "mainstay-resync"]);
    wait_for("the removal of the order", || orders()["data"]["full-1"].is_null().then_some(()));
    let confirmation = format!("confirmed_{}", resync["metadata"]["uid"].as_str().expect("a uid"));
    assert!(orders()["data"][&confirmation].is_string());

    let restore = || {
        let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
        command.args(["old-data", "restore", "full-1", "-n", &fleet.scenario.namespace]);
        run(command.env("KUBECONFIG", state().join("kubeconfig")), None).expect("the old data");
    };
    restore();
    assert!(orders()["data"][&confirmation].is_null());
    let restarts = || fleet.pod("full-1")["status"]["containerStatuses"][0]["restartCount"].as_u64();
    wait_for("crashes on the damaged database", || restarts().filter(|count| *count >= 2));
    // This time from a pod that crashes, and back to the synced data.
    restore();
    fleet.wait_for_new_blocks("full-1");
    fleet.finish(&["full-1"], 0);
}

fn swap_volumes(name: &str, taken_of: &str, source: &Value, prepare: impl Fn(&Fleet)) {
    let fleet = Fleet::start(Setup::new(name, json!({"resync": {"from": [{"snapshot": source}]}})), |_| ());
    fleet.scenario.wait_until_healthy(POLICY, 2);
    prepare(&fleet);
    let paused = Frozen::process(pid(&fleet.scenario.namespace, taken_of).expect("a process"));
    fleet.storage.take_snapshot(&format!("data-{taken_of}"));
    paused.thaw();
    fleet.wait_for_new_blocks(taken_of);
    let old = fleet.storage.volume_of("data-full-1");
    damage_and_wait_for_resync(&fleet);

    let (new, reclaim) = (fleet.storage.volume_of("data-full-1"), "persistentVolumeReclaimPolicy");
    let state = |volume: &str| {
        let found = get(&["pv", volume]);
        [found["status"]["phase"].clone(), found["spec"][reclaim].clone()]
    };
    wait_for("the new volume's own reclaim policy", || (state(&new) == ["Bound", "Delete"]).then_some(()));
    assert_eq!(state(&old), ["Released", "Retain"]);
    fleet.finish(&["full-1"], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn damaged_database_is_replaced_by_its_own_snapshot() {
    swap_volumes("snapshot", "full-1", &json!({}), |_| ());
}

#[test]
#[ignore = "needs `make acceptance`"]
fn damaged_database_is_replaced_by_the_snapshot_of_a_sibling_with_its_own_keys() {
    swap_volumes("sibling", "full-0", &json!({"cronJob": "own-keys"}), |fleet| {
        let [node_key, validator_key, _] = fleet.read_keys("full-1");
        let config = fs::read_to_string(fleet.storage.folder_of("data-full-1").join("config/config.toml"));
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}, "stringData":
            {"node_key.json": node_key, "priv_validator_key.json": validator_key, "config.toml": config.expect("a file")}});
        let model = fleet.pod("full-1")["spec"].clone();
        let container = json!({"name": "keys", "image": model["containers"][0]["image"], "imagePullPolicy": "Never",
            "command": ["/bin/sh", "-c", "cp /keys/* /new/config/"],
            "volumeMounts": [{"name": "keys", "mountPath": "/keys"}, {"name": "new", "mountPath": "/new"}]});
        let pod = json!({"restartPolicy": "Never", "securityContext": model["securityContext"], "containers": [container],
            "volumes": [{"name": "keys", "secret": {"secretName": "keys"}},
                {"name": "new", "persistentVolumeClaim": {"claimName": format!("mainstay-resync-{POLICY}")}}]});
        let cron_job = json!({"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "own-keys"},
            "spec": {"schedule": "@yearly", "suspend": true, "jobTemplate": {"spec": {"template": {"spec": pod}}}}});
        fleet.scenario.apply(vec![secret, cron_job]);
    });
}
