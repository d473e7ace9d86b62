//! A plain validator, a failover group and Hermes hang within one minute, again and again. They share a namespace and a Network, and
//! so every limit.

use std::{
    thread::{scope, sleep},
    time::{Duration, Instant},
};

use mainstay_local_cluster::kind::Kind;
use mainstay_test_support::cluster::{
    control::{get, kubectl, wait_at_most},
    scenario::{PRESET_PATIENCE, Scenario},
};
use serde_json::json;

use super::{
    chains::{DESTINATION, HUB, SOURCE},
    relayers::fleet::{Fleet, Setup},
    scenario::{enforce, finish, join},
    validators::{assert_no_evidence, has_signed, read_key, start_group, wait_until_signing},
};

const ROUNDS_APART: Duration = Duration::from_mins(7);
const FAULTS_APART: Duration = Duration::from_secs(25);
/// What a repair may take more than after a single fault, and more again without the pods of Mainstay.
const LATER: Duration = Duration::from_secs(30);
const LATER_AFTER_DELETION: Duration = Duration::from_mins(1);

/// Returns for how long the key has not signed.
fn hang_validator(scenario: &Scenario, pod: &str, key: &str) -> Duration {
    let hung_at = Instant::now();
    scenario.hang(pod);
    wait_until_signing(key, false);
    wait_at_most("its signature", PRESET_PATIENCE, || has_signed(key).filter(|has| *has)).expect("a repair");
    hung_at.elapsed()
}

#[test]
#[ignore = "needs `make acceptance`"]
fn validator_group_and_hermes_that_hang_together_three_times_work_again_almost_as_soon_as_alone() {
    let (mut fleet, sync) = Fleet::start_cold("bad-hour", Setup::WithoutStandby);
    join(&mut fleet.scenario, HUB, 2, 0);
    let (first_block, plain_key) = (HUB.head(), read_key(&fleet.scenario, "val-0"));
    let (members, group_key) = start_group(fleet.scenario.clone(), Kind::Cometbft);
    let scenario = &fleet.scenario;
    enforce(scenario, "val", json!({}));
    let joins = [SOURCE, DESTINATION].map(|chain| format!("{}-{}", scenario.namespace, chain.name));
    let change = json!({"spec": {"network": scenario.namespace, "joins": joins}}).to_string();
    scenario.kubectl(&["patch", "nhp", "hermes", "--type=merge", "-p", &change]);
    let flow = fleet.transfers.start_flow();
    fleet.transfers.wait_for_arrivals(2);
    scenario.wait_until_healthy("hermes", 1);

    let hang_signer = || {
        let group = get(&["-n", &scenario.namespace, "failovergroup", "gated"]);
        let signer = format!("member-{}-0", group["status"]["holder"].as_str().expect("a signer"));
        hang_validator(scenario, &signer, &group_key)
    };
    let hang_plain = || hang_validator(scenario, "val-0", &plain_key);
    let hang_hermes = || {
        let (pod, hung_at) = (fleet.relayer_pod(), Instant::now());
        scenario.hang(&pod);
        fleet.transfers.wait_for_arrivals(1);
        hung_at.elapsed()
    };
    // A new process needs a moment to show that it works.
    HUB.wait_for_blocks(30);
    let began = Instant::now();
    let signer = hang_signer();
    scenario.wait_for_success("member-a-0", "restart");
    let plain = hang_plain();
    scenario.wait_for_success("val-0", "restart");
    let alone = [signer, plain, hang_hermes()];
    println!("alone: the group, the validator and Hermes work again after {alone:.0?}");

    for round in 1..=3 {
        sleep((began + round * ROUNDS_APART).saturating_duration_since(Instant::now()));
        let loses_mainstay = round == 3;
        let together = scope(|scope| {
            let signer = scope.spawn(hang_signer);
            sleep(FAULTS_APART / 4);
            if loses_mainstay {
                let pods = ["pods", "-l", "app.kubernetes.io/component=operator", "--wait=false"];
                kubectl(&[&["-n", &scenario.system, "delete"], &pods[..]].concat()).expect("a deletion");
            }
            sleep(FAULTS_APART * 3 / 4);
            let plain = scope.spawn(hang_plain);
            sleep(FAULTS_APART);
            [signer, plain, scope.spawn(hang_hermes)].map(|fault| fault.join().expect("a repair"))
        });
        println!("round {round}: they work again after {together:.0?}");
        let later = if loses_mainstay { LATER + LATER_AFTER_DELETION } else { LATER };
        assert!(together.iter().zip(alone).all(|(time, alone)| *time <= alone + later), "{together:?}, {alone:?}");
    }

    fleet.transfers.assert_each_arrives_once(1 + flow.stop());
    sync.stop();
    let have_ended = || (scenario.removals().len() == 12 && scenario.concurrency_locks() == 0).then_some(());
    wait_at_most("one restart for each fault", PRESET_PATIENCE, have_ended).expect("restarts");
    members.check();
    assert_no_evidence(first_block);
    let removed = scenario.removals();
    finish(scenario, &fleet.sink, &removed.iter().map(|(pod, _)| pod.as_str()).collect::<Vec<_>>(), 0);
}
