//! Crash loops whose lines no table has, under a policy that allows new data as a trial.

use std::{
    fs,
    path::{Path, PathBuf},
};

use mainstay_test_support::cluster::control::{pid, wait_for};
use serde_json::json;

use super::{Fleet, Frozen, POLICY, Setup, add_init_container};

/// The node sources the file `start` of its home first, if there is one. Returns the home of `full-1`.
fn start_and_damage(name: &str, damage: impl Fn(&Path)) -> (Fleet, PathBuf) {
    let steps = json!({"resync": {"from": [{"prepare": "reset"}], "discardHistory": true, "causes": ["Stalled"]}});
    let fleet = Fleet::start(Setup::new(name, steps), |pod| {
        add_init_container(pod);
        let script = "[ ! -f /home/node/start ] || . /home/node/start; exec cometbft \"$@\"";
        pod["containers"][0]["command"] = json!(["/bin/sh", "-c", script, "sh"]);
    });
    fleet.scenario.wait_until_healthy(POLICY, 2);
    for _ in 0..6 {
        fleet.wait_for_new_blocks("full-1");
    }
    let process = Frozen::process(pid(&fleet.scenario.namespace, "full-1").expect("a process"));
    let home = fleet.storage.folder_of("data-full-1");
    damage(&home);
    process.kill();
    (fleet, home)
}

fn count_restarts(fleet: &Fleet) -> u64 {
    fleet.pod("full-1")["status"]["containerStatuses"][0]["restartCount"].as_u64().unwrap_or(0)
}

#[test]
#[ignore = "needs `make acceptance`"]
fn deleted_block_store_is_repaired() {
    let (fleet, _) = start_and_damage("no-blocks", |home| {
        fs::remove_dir_all(home.join("data/blockstore.db")).expect("a store");
    });
    wait_for("the trial", || fleet.scenario.removals().pop());
    fleet.wait_for_new_blocks("full-1");
    assert_eq!(fleet.scenario.wait_for_success("full-1", "resync")["spec"]["action"]["resync"]["trial"], true);
    fleet.finish(&["full-1"], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn wrong_flag_is_paged_with_its_line_and_costs_no_data() {
    let (fleet, home) = start_and_damage("flag", |home| {
        fs::write(home.join("start"), "set -- \"$@\" --p2p.sedes=x").expect("a file");
    });
    let page = wait_for("a page", || fleet.sink.received("page").into_iter().next());
    // The first restart follows the kill, and each further one a crash by the flag.
    assert!(count_restarts(&fleet) <= 3);
    assert!(
        page["cause"] == "Configuration" && page["text"].to_string().contains("unknown flag: --p2p.sedes"),
        "{page}"
    );
    // A trial would be due at the sixth exit.
    for restarts in [5, 6] {
        wait_for("further crashes", || (count_restarts(&fleet) >= restarts).then_some(()));
    }
    assert!(!home.join(".mainstay").exists());
    fleet.finish(&[], 1);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn old_data_return_if_new_ones_do_not_help() {
    let (fleet, home) = start_and_damage("undo", |home| fs::write(home.join("start"), "exit 3").expect("a file"));
    for exists in [false, true] {
        wait_for("a move of the old data", || (home.join("data/blockstore.db").exists() == exists).then_some(()));
    }
    wait_for("a page", || fleet.sink.received("page").into_iter().next());
    fs::remove_file(home.join("start")).expect("a file");
    fleet.wait_for_new_blocks("full-1");
    fleet.finish(&["full-1", "full-1"], 1);
}
