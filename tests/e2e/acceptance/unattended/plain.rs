//! A validator with its own key and signing state.

use std::fs;

use mainstay_test_support::cluster::control::{container_pid, wait_for};
use serde_json::{Value, json};

use super::{FIRST, Frozen, Testnet, copy, find_volume};

const POD: &str = "single-0";
const STATE: &str = "priv_validator_state.json";

/// Its command needs `cp`, so the program is mounted into the node's image. The last init container notes with which
/// state the node starts.
fn add_init_containers(pod: &mut Value) {
    let program = env!("CARGO_BIN_EXE_mainstay");
    let mount = |name: &str, path: &str| json!({"name": name, "mountPath": path});
    let restore = "--restore=download=cp -r /archive/data .";
    let prepare = json!({"name": "mainstay-prepare", "image": FIRST, "imagePullPolicy": "Never",
        "command": ["/mainstay", "prepare", "--home=/home/node", "--reset=data", "--new-size=1Mi", restore],
        "volumeMounts": [mount("home", "/home/node"), mount("orders", "/etc/mainstay-resync"), mount("program", "/mainstay"),
            {"name": "home", "mountPath": "/archive", "subPath": "lost+found", "readOnly": true}]});
    let note = json!({"name": "note", "image": FIRST, "imagePullPolicy": "Never",
        "command": ["cp", format!("/home/node/data/{STATE}"), "/home/node/lost+found/at-start"],
        "volumeMounts": [mount("home", "/home/node")]});
    pod["initContainers"].as_array_mut().unwrap().extend([prepare, note]);
    pod["volumes"].as_array_mut().unwrap().extend([
        json!({"name": "orders", "configMap": {"name": "mainstay-resync", "optional": true}}),
        json!({"name": "program", "hostPath": {"path": program, "type": "File"}}),
    ]);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn validator_is_restored_with_its_own_signing_state_and_does_not_start_without_it() {
    let testnet = Testnet::start("own-state", add_init_containers);
    let resync = json!({"from": [{"prepare": "download"}], "keepSigningState": true, "cooldown": "1s"});
    testnet.enforce(&json!({"restart": {}, "resync": resync, "page": {}}));
    let (scenario, sink) = (&testnet.fleet.scenario, &testnet.fleet.sink);
    let home = find_volume(scenario, "home-single-0");
    let paused = Frozen::process(container_pid(&scenario.namespace, POD, "node").unwrap());
    copy(&home.join("data"), &home.join("lost+found"));
    paused.thaw();
    testnet.wait_for_signatures(15);

    let (since, mut own) = (testnet.head(), Vec::new());
    testnet.damage_block_store(POD, |data| own = fs::read(data.join(STATE)).unwrap());
    assert_ne!(fs::read(home.join("lost+found/data").join(STATE)).unwrap(), own);
    scenario.wait_for_success(POD, "resync");
    testnet.wait_for_signatures(5);
    assert_eq!(fs::read(home.join("lost+found/at-start")).unwrap(), own);
    println!("{} blocks were missed", testnet.list_missed_blocks(since).len());
    assert_eq!(sink.received("page"), Vec::<Value>::new());

    testnet.damage_block_store(POD, |data| fs::write(data.join(STATE), "").unwrap());
    let page = wait_for("a page", || sink.received("page").into_iter().next());
    println!("{}: {}", page["title"], page["text"]);
    assert!(page["text"].as_str().unwrap().contains("signing state is"), "{page}");
    let since = testnet.head();
    testnet.fleet.wait_for_height("val-0", since + 20);
    assert!(testnet.list_missed_blocks(since).len() > 20);
    assert_eq!(fs::read(home.join("data").join(STATE)).unwrap(), b"");
    testnet.finish(&[POD], 1);
}
