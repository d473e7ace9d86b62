//! Re-routing: out of rotation, and back.

use mainstay_resources::{
    NetworkLedgerSpec, SeatStep,
    policy::{Mode, Severity},
};

use super::step_of;
use crate::{
    health::HealthState,
    plan::{
        Decision, Guard, Step, all,
        ledger::{self, Ask},
        testing::{Given, HOUR, MINUTE, SECOND, SERVER, SLOT, US, facts, remediation},
    },
    pod::{Place, Rotation, ServiceFacts, Services, Switch},
    policy::RerouteStep,
    signal::Server,
};

const STEP: RerouteStep = RerouteStep {
    after: Some(10 * SECOND),
    within: MINUTE,
    attempts: 3,
    stay: 30 * SECOND,
    quarantine_the_last: false,
    add_label: false,
};

fn service(name: &str, others: u32) -> ServiceFacts {
    ServiceFacts { name: name.into(), serves: true, others }
}

/// An unhealthy full node that serves in the Service `rpc`, with two others.
pub(super) fn serving() -> Given {
    facts().with(|given| given.policy.escalation.reroute = Some(STEP)).pod(|pod| {
        pod.rotation = Rotation {
            fails_its_probe: false,
            is_owned_by_label: false,
            switch: Switch::Label,
            place: Place::In,
            by: String::new(),
            since: 10 * HOUR,
            services: Services::Read(vec![service("rpc", 2)]),
        };
    })
}

/// A target that this policy took out of rotation `millis` ago.
pub(super) fn out(millis: u64) -> Given {
    serving().pod(|pod| {
        pod.rotation.place = Place::Out;
        pod.rotation.by = "policy-1".into();
        pod.rotation.since = millis;
    })
}

pub(super) fn held(given: &Given, step: Step) -> Vec<Guard> {
    all(&given.as_facts(), step).into_iter().filter(|said| said.held.is_some()).map(|said| said.guard).collect()
}

#[test]
fn the_preset_re_routes_full_nodes_but_no_signers() {
    assert_eq!(facts().policy.escalation.reroute, Some(RerouteStep { attempts: RerouteStep::UNLIMITED, ..STEP }));
    let preset =
        crate::policy::preset(mainstay_resources::Family::CometBFT, mainstay_resources::policy::Role::Validator);
    assert_eq!(preset.escalation.reroute, None);
}

#[test]
fn re_routing_comes_first_for_pods_in_rotation() {
    assert_eq!(step_of(&serving()), Some(Step::Reroute));
    assert_eq!(step_of(&facts()), Some(Step::Restart), "a pod without the label is not re-routed");
    let without = serving().with(|given| given.policy.escalation.reroute = None);
    assert_eq!(step_of(&without), Some(Step::Restart));
}

#[test]
fn syncing_and_new_nodes_are_re_routed_too() {
    let catching_up = serving().with(|given| {
        given.target.syncing = true;
        given.target.head_risen_at = given.now.mono;
    });
    assert_eq!(step_of(&catching_up), Some(Step::Reroute), "clients must not read old blocks");
    assert_eq!(step_of(&serving().pod(|pod| pod.age = SECOND)), Some(Step::Reroute));
}

#[test]
fn a_re_routed_target_has_time_to_recover_before_a_restart() {
    let soon = out(20 * SECOND);
    assert_eq!(soon.is_held_by(Guard::Rerouted).until, Some(soon.now.mono.plus(40 * SECOND)));
    assert_eq!(step_of(&out(60 * SECOND)), Some(Step::Restart));
    let no_restart = out(20 * SECOND).with(|given| given.policy.escalation.restart = None);
    assert_eq!(no_restart.refusal().guard, Guard::Rerouted, "no alert is sent yet");
    // A label that another policy set is no reason to wait.
    let theirs = soon.pod(|pod| pod.rotation.by = "another".into());
    assert_eq!(step_of(&theirs), Some(Step::Restart));
}

#[test]
fn silent_pod_that_its_own_probe_took_out_is_restarted_without_a_further_wait() {
    let silent = || {
        out(SECOND).with(|given| {
            for finding in &mut given.target.health.findings {
                (finding.signal, finding.breach_since) =
                    (Some(crate::signal::Signal::Reachable), crate::signal::Mono(0));
            }
        })
    };
    assert!(held(&silent(), Step::Restart).contains(&Guard::Rerouted));
    assert!(
        !held(&silent().pod(|pod| pod.rotation.fails_its_probe = true), Step::Restart).contains(&Guard::Rerouted)
    );
}

#[test]
fn the_last_pod_of_a_service_is_restarted_instead() {
    let last = serving().pod(|pod| {
        pod.rotation.services = Services::Read(vec![service("archive", 3), service("rpc", 0)]);
    });
    assert_eq!(held(&last, Step::Reroute), [Guard::Rotation]);
    assert_eq!(step_of(&last), Some(Step::Restart), "what cannot be re-routed can still be restarted");
    let none = serving().pod(|pod| pod.rotation.services = Services::Read(Vec::new()));
    assert_eq!(held(&none, Step::Reroute), [Guard::Rotation]);
}

/// The same pod with a readiness gate instead of the label.
fn gated(given: Given) -> Given {
    given.pod(|pod| pod.rotation.switch = Switch::Gate)
}

#[test]
fn readiness_gate_and_label_lead_to_the_same_decisions() {
    assert_eq!(step_of(&gated(serving())), Some(Step::Reroute));
    let last = serving().pod(|pod| pod.rotation.services = Services::Read(vec![service("rpc", 0)]));
    assert_eq!(held(&gated(last), Step::Reroute), [Guard::Rotation]);
    assert_eq!(gated(out(20 * SECOND)).refusal().guard, Guard::Rerouted);
    assert_eq!(step_of(&gated(out(MINUTE).health(HealthState::Healthy))), Some(Step::Rejoin));
    let theirs = out(MINUTE).health(HealthState::Healthy).pod(|pod| pod.rotation.by = String::new());
    assert_eq!(gated(theirs).decide(), Decision::Nothing, "only the policy that closed the gate opens it");
    let unnoticed = gated(serving()).pod(|pod| pod.rotation.services = Services::Read(Vec::new()));
    let said = all(&unnoticed.as_facts(), Step::Reroute);
    let why = said.into_iter().find_map(|said| said.held).expect("a blocked step").why;
    assert!(why.contains("readiness gate"), "{why}");
}

#[test]
fn old_records_without_a_switch_mean_the_label() {
    let before = serde_json::json!({"place": "in", "by": "", "since": 5, "services": "unread"});
    let rotation: Rotation = serde_json::from_value(before).unwrap();
    assert_eq!((rotation.switch, rotation.place), (Switch::Label, Place::In));
}

#[test]
fn quarantine_re_routes_and_the_last_pod_only_if_configured() {
    let forked =
        |given: Given| given.with(|given| given.target.health.findings[0].severity = Severity::Quarantine);
    assert_eq!(step_of(&forked(serving())), Some(Step::Reroute));
    assert_eq!(step_of(&forked(out(SECOND))), Some(Step::Page), "neither a restart nor time repairs it");
    let last = || forked(serving()).pod(|pod| pod.rotation.services = Services::Read(vec![service("rpc", 0)]));
    assert_eq!(step_of(&last()), Some(Step::Page));
    let chosen = last().with(|given| {
        given.policy.escalation.reroute = Some(RerouteStep { quarantine_the_last: true, ..STEP });
    });
    assert_eq!(step_of(&chosen), Some(Step::Reroute));
}

#[test]
fn an_outage_of_all_targets_empties_no_service() {
    let all_of_them = serving().unhealthy(3).healthy_others(0);
    assert!(held(&all_of_them, Step::Reroute).contains(&Guard::TelemetryLost));
    assert_eq!(step_of(&all_of_them), None);
}

#[test]
fn a_healthy_target_returns_to_rotation_even_during_a_pause() {
    let well = |millis| {
        out(millis).health(HealthState::Healthy).with(|given| {
            given.policy.limits.pause = vec!["release".into()];
        })
    };
    assert_eq!(step_of(&well(MINUTE)), Some(Step::Rejoin));
    let soon = well(10 * SECOND).refusal();
    assert_eq!((soon.step, soon.guard), (Some(Step::Rejoin), Guard::Rotation));
    for kind in [HealthState::Unknown, HealthState::Suspect] {
        assert_eq!(out(HOUR).health(kind).decide(), Decision::Nothing, "{kind:?}");
    }
    let theirs = well(MINUTE).pod(|pod| pod.rotation.by = "another".into());
    assert_eq!(theirs.decide(), Decision::Nothing, "only the policy that took it out returns it");
}

#[test]
fn re_routing_is_limited_in_time_and_number() {
    let back = serving().pod(|pod| {
        pod.rotation.by = "policy-1".into();
        pod.rotation.since = 10 * SECOND;
    });
    assert_eq!(held(&back, Step::Reroute), [Guard::Rotation]);
    let often = serving().record(|record| {
        record.reroutes = 3;
        record.last_at = SERVER - 1;
    });
    assert_eq!(step_of(&often), Some(Step::Restart), "three re-routings per incident are the limit");
}

#[test]
fn a_dry_run_records_re_routing_once() {
    let dry = serving().mode(Mode::DryRun);
    assert_eq!(step_of(&dry), Some(Step::Reroute));
    let taken = ledger::take(&dry.ledger, &ask(&dry, "r1", 1, Step::Reroute)).unwrap();
    assert_eq!(taken.seats, []);
    let again = ledger::take(&taken, &ask(&dry, "r1", 1, Step::Reroute)).unwrap();
    assert_eq!(again, taken, "a repeated record counts once");
    let after = dry.with(|given| given.ledger = taken);
    assert_eq!(step_of(&after), None, "the step gets the time of a real one");
    let later = after.with(|given| given.ledger.slots[0].last_at -= 3_600_000);
    assert_eq!(step_of(&later), Some(Step::Restart));
}

pub(super) fn ask<'a>(given: &'a Given, uid: &str, attempt: i32, step: Step) -> Ask<'a> {
    Ask {
        installation: US,
        policy: &given.policy,
        network_max: given.network.max_concurrent,
        allowance: ledger::Allowance::default(),
        network_budget: &[],
        remediation: remediation(uid),
        slot: SLOT,
        attempt,
        step,
        services: vec!["rpc".into()],
        simulated: given.as_facts().simulated(),
        long_health: None,
        deadline: Server(SERVER + 60_000),
        now: Server(SERVER),
    }
}

fn refused(ledger: &NetworkLedgerSpec, ask: &Ask<'_>) -> Option<Guard> {
    ledger::take(ledger, ask).err().map(|refused| refused.guard)
}

#[test]
fn one_change_at_a_time_per_service_does_not_block_restarts() {
    let given = serving();
    let first = ask(&given, "r1", 1, Step::Reroute);
    let taken = ledger::take(&given.ledger, &first).unwrap();
    assert_eq!((taken.seats[0].step, taken.actions.len()), (SeatStep::Reroute, 0), "it counts against no budget");
    assert_eq!(ledger::take(&taken, &first).unwrap(), taken, "a repeated request takes nothing more");
    let other = Ask { slot: "gaia-1", ..ask(&given, "r2", 1, Step::Reroute) };
    assert_eq!(refused(&taken, &other), Some(Guard::MaxConcurrent));
    let restart = Ask { step: Step::Restart, ..other.clone() };
    assert!(ledger::take(&taken, &restart).is_ok());
    assert_eq!(refused(&taken, &Ask { slot: SLOT, ..restart }), Some(Guard::MaxConcurrent), "the slot is locked");
    let freed = ledger::release(&taken, &first.claim(), true, false);
    assert!(ledger::take(&freed, &other).is_ok());
}

#[test]
fn replacement_can_only_be_re_routed_until_its_restart_is_verified() {
    let verified = |given: Given| {
        let ledger = ledger::take(&given.ledger, &ask(&given, "r1", 1, Step::Restart)).unwrap();
        given.with(|given| (given.ledger, given.target.awaits_verification) = (ledger, true))
    };
    let given = verified(serving());
    assert_eq!(step_of(&given), Some(Step::Reroute));
    let taken = ledger::take(&given.ledger, &ask(&given, "r2", 2, Step::Reroute)).unwrap();
    assert_eq!(refused(&taken, &ask(&given, "r3", 3, Step::Rejoin)), Some(Guard::MaxConcurrent));
    let without_restart = verified(out(HOUR)).with(|given| given.policy.escalation.restart = None);
    assert_eq!(step_of(&without_restart), None, "not even a page");
}

#[test]
fn only_re_routings_that_were_done_count() {
    let given = serving();
    let mut record = given.ledger.clone();
    for attempt in 1..=3 {
        let asked = ask(&given, &format!("r{attempt}"), attempt, Step::Reroute);
        record = ledger::take(&record, &asked).unwrap();
        record = ledger::release(&record, &asked.claim(), true, false);
    }
    let fourth = ask(&given, "r4", 4, Step::Reroute);
    assert_eq!(refused(&record, &fourth), Some(Guard::Exhausted));
    // The return to rotation is always allowed, and not counted.
    let back = ask(&given, "r5", 5, Step::Rejoin);
    let taken = ledger::take(&record, &back).unwrap();
    assert_eq!(taken.slots[0].reroutes, 3);
    let last = ask(&given, "r3", 3, Step::Reroute);
    let locked = ledger::take(&given.ledger, &last).unwrap();
    let given_back = ledger::release(&locked, &last.claim(), false, false);
    assert_eq!((given_back.slots[0].reroutes, given_back.seats.len()), (0, 0));
}

#[test]
fn disagreeing_endpoints_name_their_service() {
    let rotation = serving().as_facts().live.pod.clone();
    let crate::facts::PodFacts::Present(pod) = rotation else { panic!("a pod") };
    assert_eq!(pod.rotation.disagrees(Step::Reroute).map(|service| service.name.as_str()), Some("rpc"));
    assert_eq!(pod.rotation.disagrees(Step::Rejoin), None);
}
