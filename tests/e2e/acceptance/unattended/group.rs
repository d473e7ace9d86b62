//! A group as `mainstay protect` prints it. Only `soak` is shorter.

use mainstay_test_support::cluster::control::{get, wait_for};
use serde_json::{Value, json};

use super::{FIRST, Testnet};
use crate::{
    acceptance::protect::{migrate, type_command, wait_for_status},
    cluster::upgrades::fleet::{BROKEN, NEXT},
};

const A: &str = "single-a-0";
const B: &str = "single-b-0";
const POLICY: &str = "single-members";

/// Member a signs.
fn start(name: &str) -> Testnet {
    let testnet = Testnet::start(name, |_| ());
    testnet.enforce(&json!({"restart": {}, "rollout": {"soak": "40s"}, "page": {}}));
    let scenario = &testnet.fleet.scenario;
    migrate(scenario, ["", ""], || ());
    wait_for_status(scenario, "member a signs", 6);
    scenario.kubectl(&["delete", "nhp", "single"]);
    scenario.wait_until_healthy(POLICY, 2);
    testnet.wait_for_signatures(10);
    testnet
}

/// Gives both members this image, and changes the arguments of their node.
fn release(testnet: &Testnet, image: &str, change: impl Fn(&mut Vec<Value>)) {
    for set in ["single-a", "single-b"] {
        let mut template =
            get(&["-n", &testnet.fleet.scenario.namespace, "statefulset", set])["spec"]["template"].take();
        let arguments = template["spec"]["containers"][0]["args"].as_array_mut().unwrap();
        change(arguments);
        testnet.fleet.change_container(set, json!({"image": image, "args": arguments}));
    }
}

fn wait_for_page(testnet: &Testnet, words: &str) {
    testnet.fleet.wait_for_notice("page", words);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn damaged_signer_is_failed_over_and_repaired_and_the_group_passes_an_upgrade() {
    let testnet = start("damaged-member");
    let (fleet, scenario) = (&testnet.fleet, &testnet.fleet.scenario);
    let identity = get(&["-n", &scenario.namespace, "failovergroup", "single"])["spec"]["identity"].take();
    assert_eq!(
        get(&["signingidentity", identity.as_str().unwrap()])["spec"]["window"],
        15,
        "150 misses lead to jail"
    );

    let since = testnet.head();
    testnet.damage_block_store(A, |_| ());
    scenario.wait_for_success(A, "resync");
    let missed = testnet.list_missed_blocks(since);
    println!("damaged data: {} blocks were missed", missed.len());
    assert!(missed.len() <= 10, "{missed:?}");

    scenario.wait_until_healthy(POLICY, 2);
    let since = testnet.head();
    type_command(&format!("mainstay failover single -n {} --to a", scenario.namespace)).unwrap();
    wait_for_status(scenario, "member a signs", 2);
    testnet.wait_for_signatures(10);
    assert_eq!(testnet.list_missed_blocks(since), [0; 0]);

    fleet.declare(NEXT);
    let height = fleet.plan_upgrade(30);
    fleet.wait_for_height("val-0", height + 15);
    let missed = testnet.list_missed_blocks(height);
    println!("upgrade at {height}: missed {missed:?}");
    assert!(missed.iter().all(|block| *block < height + 10), "{missed:?}");
    for member in [A, B] {
        scenario.wait_for_success(member, "upgrade");
        assert_eq!(fleet.image(member), NEXT);
    }
    testnet.finish(&[A], 0);
}

#[test]
#[ignore = "needs `make acceptance`"]
fn group_rolls_itself_out_and_keeps_its_key_from_releases_that_fail() {
    let testnet = start("group-rollout");
    let (fleet, scenario) = (&testnet.fleet, &testnet.fleet.scenario);
    let since = testnet.head();
    release(&testnet, FIRST, |arguments| arguments.push(json!("--log_level=warn")));
    wait_for_status(scenario, "former revision (single-a-0, single-b-0)", 2);
    scenario.wait_for_success(A, "rollout");
    wait_for_status(scenario, "member b signs", 1);
    assert_eq!((testnet.list_missed_blocks(since), fleet.sink.received("page")), (Vec::new(), Vec::new()));

    release(&testnet, BROKEN, |_| ());
    wait_for_page(&testnet, BROKEN);
    assert_eq!((testnet.list_missed_blocks(since), fleet.image(B)), (Vec::new(), json!(FIRST)));

    // Its node follows the chain, and passes no vote on.
    let silence = json!([{"name": "WASMD_CONSENSUS_PEER_GOSSIP_SLEEP_DURATION", "value": "1h"}]);
    for set in ["single-a", "single-b"] {
        fleet.change_container(set, json!({"image": FIRST, "env": silence}));
    }
    wait_for_page(&testnet, &format!("{FIRST}, and has given the key back"));
    testnet.wait_for_signatures(10);
    let missed = testnet.list_missed_blocks(since);
    println!("a release that does not sign: {} blocks were missed", missed.len());
    assert!((1..=10).contains(&missed.len()), "{missed:?}");
    wait_for("the stop", || fleet.condition(&["nhp", POLICY], "RolloutStopped"));

    // Its node makes a key of its own, so it never gets that of the group.
    let since = testnet.head();
    release(&testnet, FIRST, |arguments| arguments.retain(|of| !of.to_string().contains("priv_validator_laddr")));
    wait_for_page(&testnet, &format!("{FIRST}, signs with the key"));
    assert_eq!(testnet.list_missed_blocks(since), [0; 0]);
    testnet.finish(&[B, A, A, A, A], 3);
}
