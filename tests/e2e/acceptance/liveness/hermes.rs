//! A relayer works again when a transfer arrives that was sent after its fault.

use std::{thread::sleep, time::Duration};

use mainstay_test_support::cluster::control::{block_to, now};

use super::{report_medians, run_together};
use crate::acceptance::{
    relayers::fleet::{Fleet, Setup},
    scenario::finish,
};

const SIDES: [Setup; 2] = [Setup::Plain, Setup::OnlyLivenessProbe];

/// The milliseconds until it works again, if it does within four minutes.
fn measure(name: &str, setup: Setup, fault: impl FnOnce(&Fleet, &str)) -> Option<i64> {
    let (fleet, sync) = Fleet::start(&format!("{name}-{}", setup == Setup::Plain), setup);
    let (pod, began_at) = (fleet.relayer_pod(), now());
    fault(&fleet, &pod);
    fleet.transfers.send();
    while fleet.transfers.count_arrivals() < 2 && now() - began_at < 240_000 {
        sleep(Duration::from_millis(500));
    }
    let time = (fleet.transfers.count_arrivals() == 2).then(|| now() - began_at);
    if setup == Setup::Plain {
        fleet.scenario.wait_for_success("hermes", "restart");
        finish(&fleet.scenario, &fleet.sink, &[&pod], 0);
    }
    sync.stop();
    time
}

#[test]
#[ignore = "needs `make bench NAME=liveness`"]
fn hung_hermes_relays_again_no_later_than_its_twin() {
    let hang = |fleet: &Fleet, pod: &str| _ = fleet.scenario.hang(pod);
    let measure =
        |round, side: usize| measure(&format!("probe-hermes-{round}"), SIDES[side], hang).expect("a repair");
    let [own, twin] =
        report_medians("a hung Hermes", run_together(|round| run_together(|side| measure(round, side))));
    assert!(own <= twin);
}

#[test]
#[ignore = "needs `make bench NAME=liveness`"]
fn hermes_without_events_is_repaired_and_its_twin_is_not() {
    let cut = |fleet: &Fleet, pod: &str| {
        block_to(&fleet.scenario.namespace, pod, "26657", true).expect("a packet filter");
    };
    let [own, twin] = run_together(|side| measure("probe-deaf", SIDES[side], cut));
    println!("a Hermes without events: Mainstay {own:?} ms, the probe {twin:?}");
    assert_eq!((own.is_some(), twin), (true, None));
}
