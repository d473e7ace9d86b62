//! Causes that a restart cannot repair: the target is not restarted, and an operator is alerted.

use super::and;
use crate::{
    plan::{Decision, Guard, Step, testing::*},
    pod::{Place, ServiceFacts, Services},
    signal::Signal,
};

#[test]
fn causes_beyond_a_restart_block_it() {
    for signal in [
        Signal::DiskUsedRatio,
        Signal::ClockOffset,
        Signal::WalletBalance,
        Signal::WalletRunway,
        Signal::ClientExpiry,
        Signal::Jailed,
        Signal::Tombstoned,
        Signal::SignerAnswers,
        Signal::FatalExit,
        Signal::BlockHash,
        Signal::AppHash,
    ] {
        let held = and(facts(), signal).is_held_by(Guard::Cause);
        assert!(held.why.contains("a restart cannot repair this"), "{signal:?}: {}", held.why);
    }
}

#[test]
fn causes_that_a_restart_may_repair_do_not_block_it() {
    for signal in [Signal::Peers, Signal::RpcLatency, Signal::Reachable, Signal::MemoryUsedRatio, Signal::HeadLag]
    {
        and(facts(), signal).is_restarted();
    }
    let breaching =
        and(facts(), Signal::DiskUsedRatio).with(|given| given.target.health.findings[1].firing = false);
    breaching.is_restarted();
}

#[test]
fn causes_beyond_a_restart_do_not_block_re_routing() {
    let given = and(facts(), Signal::DiskUsedRatio).pod(|pod| {
        pod.rotation.place = Place::In;
        pod.rotation.since = 3_600_000;
        pod.rotation.services = Services::Read(vec![ServiceFacts { name: "rpc".into(), serves: true, others: 2 }]);
    });
    let Decision::Proposed(proposal) = given.decide() else { panic!("{:?}", given.decide()) };
    assert_eq!(proposal.step, Step::Reroute);
}
