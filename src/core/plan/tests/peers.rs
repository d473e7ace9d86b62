//! Before a step on a target that does not answer, another replica must confirm that.

use crate::{
    facts::{PeerReport, PeerView},
    plan::{
        Decision, Guard, Step, guards_of,
        record::{Record, Replay},
        testing::*,
    },
    pod::{Place, Rotation, ServiceFacts, Services},
    signal::{PeerObservation, Signal},
};

const REACHES: Result<PeerObservation, &str> = Ok(PeerObservation::Reaches { age: 500 });
const SILENT: Result<PeerObservation, &str> = Ok(PeerObservation::Silent { age: 500 });

fn silent() -> Given {
    facts().with(|given| {
        given.target.health.findings[0].signal = Some(Signal::Reachable);
        given.policy.limits.evidence_max_age = 30 * SECOND;
    })
}

fn unknown(why: &str) -> PeerObservation {
    PeerObservation::Unknown { why: why.into() }
}

/// The reports of the replicas `m-2`, `m-3`…
fn others(given: Given, reported: &[Result<PeerObservation, &str>]) -> Given {
    let said = reported.iter().enumerate().map(|(index, reported)| PeerReport {
        replica: format!("m-{}", index + 2),
        reported: reported.clone().map_err(str::to_owned),
    });
    let peers = PeerView::Asked(said.collect());
    given.with(|given| given.live.peers = peers)
}

#[test]
fn a_confirmed_silence_leads_to_a_restart() {
    silent().is_restarted();
    others(silent(), &[SILENT]).is_restarted();
    // One replica confirms it, and the other has just started to observe.
    others(silent(), &[Ok(unknown("not observed yet")), SILENT]).is_restarted();
}

#[test]
fn a_single_replica_needs_no_confirmation() {
    others(silent(), &[]).is_restarted();
}

#[test]
fn a_target_that_another_replica_reaches_is_not_restarted() {
    for reported in [&[REACHES][..], &[SILENT, REACHES], &[Err("no answer in time"), REACHES]] {
        let held = others(silent(), reported).is_held_by(Guard::Unconfirmed);
        let replica = format!("m-{}", reported.len() + 1);
        assert_eq!(
            held.why,
            format!("replica {replica} reaches the target: check the network between this replica and the target")
        );
    }
}

#[test]
fn a_ready_replica_that_does_not_answer_blocks_restarts() {
    for reported in [&[Err("no answer in time")][..], &[SILENT, Err("no answer in time")]] {
        let held = others(silent(), reported).is_held_by(Guard::Unconfirmed);
        assert!(held.why.contains("(no answer in time): check the network of this replica"), "{}", held.why);
    }
}

#[test]
fn an_unknown_or_old_observation_confirms_nothing() {
    let held = others(silent(), &[Ok(unknown("not observed yet"))]).is_held_by(Guard::Unconfirmed);
    assert_eq!(held.why, "no other replica confirms that the target does not answer: m-2: not observed yet");
    let seen = |age| others(silent(), &[Ok(PeerObservation::Silent { age })]);
    seen(30 * SECOND).is_restarted();
    let held = seen(30 * SECOND + 1).is_held_by(Guard::Unconfirmed);
    assert!(held.why.ends_with("m-2: its observation is too old"), "{}", held.why);
}

#[test]
fn replicas_that_cannot_be_found_block_restarts() {
    let lost = silent().with(|given| given.live.peers = PeerView::Unfound("403: forbidden".into()));
    let held = lost.is_held_by(Guard::Unconfirmed);
    assert!(held.why.ends_with("403: forbidden"), "{}", held.why);
}

#[test]
fn only_silence_needs_confirmation() {
    for reported in [REACHES, Err("no answer in time"), Ok(unknown("not observed yet"))] {
        others(facts(), &[reported]).is_restarted();
    }
    let old = silent().with(|given| given.target.health.findings[0].signal = None);
    others(old, &[REACHES]).is_restarted();
    // Silence needs confirmation even if other rules fire: without an answer, a recovery could not be seen.
    let both = silent().with(|given| {
        let mut stalled = given.target.health.findings[0].clone();
        stalled.signal = Some(Signal::Head);
        given.target.health.findings.insert(0, stalled);
    });
    others(both, &[REACHES]).is_held_by(Guard::Unconfirmed);
    // A breach that does not fire yet does not count.
    let breaching = facts().with(|given| {
        let mut silent = given.target.health.findings[0].clone();
        (silent.signal, silent.firing) = (Some(Signal::Reachable), false);
        given.target.health.findings.push(silent);
    });
    others(breaching, &[REACHES]).is_restarted();
}

#[test]
fn unconfirmed_silence_blocks_every_step_against_the_silent_pod() {
    for step in Step::ALL {
        // The evidence for a resync is an exit or an answer, never silence.
        let does_something = step == Step::Reroute || (step.disrupts() && step != Step::Resync);
        assert_eq!(guards_of(step).contains(&Guard::Unconfirmed), does_something, "{step:?}");
        assert_eq!(others(silent(), &[REACHES]).holding(step).contains(&Guard::Unconfirmed), does_something);
    }
}

#[test]
fn a_pod_that_others_reach_stays_in_its_services() {
    let serving = silent().pod(|pod| {
        let services = Services::Read(vec![ServiceFacts { name: "rpc".into(), serves: true, others: 2 }]);
        pod.rotation =
            Rotation { place: Place::In, by: String::new(), since: 10 * HOUR, services, ..Rotation::default() };
    });
    let confirmed = others(serving.clone(), &[SILENT]).decide();
    assert!(matches!(confirmed, Decision::Proposed(proposal) if proposal.step == Step::Reroute));
    let refused = others(serving, &[REACHES]).refusal();
    assert_eq!(
        (refused.step, refused.guard),
        (Some(Step::Reroute), Guard::Unconfirmed),
        "and it is not restarted instead"
    );
}

#[test]
fn records_name_the_peers_and_old_records_stay_valid() {
    let Decision::Proposed(proposal) = others(silent(), &[SILENT]).decide() else { panic!("a restart is due") };
    let record: Record = serde_json::from_str(&proposal.record).unwrap();
    assert_eq!(record.replay(), Replay::Same);
    assert!(matches!(&record.live.peers, PeerView::Asked(said) if said[0].replica == "m-2"));

    let mut old: serde_json::Value = serde_json::from_str(&proposal.record).unwrap();
    assert!(old["live"]["vantage"]["asked"][0]["told"].is_object(), "the stored name: {old}");
    old["live"].as_object_mut().unwrap().remove("vantage");
    old["guards"].as_array_mut().unwrap().retain(|said| said["guard"] != "Unconfirmed");
    let old: Record = serde_json::from_value(old).unwrap();
    assert_eq!((&old.live.peers, old.replay()), (&PeerView::Unread, Replay::Same));
}
