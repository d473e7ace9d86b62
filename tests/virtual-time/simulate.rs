//! The scenarios of `mainstay simulate`, with its five nodes and four hours.

#![allow(clippy::unwrap_used)]

use mainstay_analysis::simulation::{self, SimulationResult};
use mainstay_core::{fleet::testing, health::HealthState, plan::Step, policy::NetworkPlan};
use mainstay_demo::drill::{self, SyntheticTelemetry};
use mainstay_resources::{Duration, Family};
use serde_json::{Value, json};

fn scenario(name: &str) -> SimulationResult {
    scenario_with(name, json!({}))
}

fn scenario_with(name: &str, mut spec: Value) -> SimulationResult {
    spec["notify"] = json!(["oncall"]);
    let policy = testing::policy("rpc", Family::CometBFT, &spec);
    let network = NetworkPlan {
        allowed_namespaces: vec![policy.id.namespace.clone()],
        ..simulation::synthetic_network(&policy)
    };
    let drill = drill::resized_scenario(name, 5, Duration::from_secs(4 * 3_600)).unwrap();
    simulation::run_scenario(SyntheticTelemetry::new(&drill, &policy, &network), policy, &network, |_, _| {})
        .unwrap()
}

fn steps(result: &SimulationResult, step: Step) -> u32 {
    result.tracks.values().map(|track| track.count(step)).sum()
}

fn is_well(result: &SimulationResult) -> bool {
    result
        .tracks
        .values()
        .all(|track| track.health_states.last().is_some_and(|(_, kind)| *kind == HealthState::Healthy))
}

#[test]
fn hung_node_is_restarted_once_and_recovers() {
    for name in ["hung", "stuck"] {
        let result = scenario(name);
        let counts = [Step::Reroute, Step::Restart, Step::Rejoin, Step::Page].map(|step| steps(&result, step));
        assert_eq!(counts[1..2], [1], "{name}: {counts:?}");
        assert_eq!(counts[3], 0, "{name}: no alert is sent");
        assert!(is_well(&result), "{name}");
    }
}

#[test]
fn fault_that_is_back_at_once_gets_one_restart_and_one_page() {
    let result = scenario("wedged");
    let repairs = result.events.iter().filter_map(|event| match event.what {
        simulation::What::Begun(step @ (Step::Restart | Step::Page), _) => Some(step),
        _ => None,
    });
    assert_eq!(repairs.collect::<Vec<_>>(), [Step::Restart, Step::Page]);
}

#[test]
fn lagging_and_unreachable_fleets_are_not_restarted() {
    for name in ["behind", "cut", "halt"] {
        let result = scenario(name);
        assert_eq!(steps(&result, Step::Restart), 0, "{name}");
        assert!(is_well(&result), "{name}");
    }
}

#[test]
fn hung_fleet_is_restarted_together_after_one_trial() {
    let result = scenario("all");
    let steps = result.events.iter().filter_map(|event| match event.what {
        simulation::What::Begun(Step::Restart, _) => Some(None),
        simulation::What::Ended(Step::Restart, _, phase, _) => Some(Some(phase)),
        _ => None,
    });
    let (begins, succeeds) = (None, Some(mainstay_resources::Phase::Succeeded));
    assert_eq!(steps.collect::<Vec<_>>(), [&[begins, succeeds][..], &[begins; 4], &[succeeds; 4]].concat());
}

#[test]
fn half_of_a_fleet_is_restarted_after_one_trial() {
    let result = scenario("half");
    let restarts: Vec<_> = result
        .events
        .iter()
        .filter_map(|event| match event.what {
            simulation::What::Begun(Step::Restart, _) => Some(event.at),
            _ => None,
        })
        .collect();
    assert!(matches!(restarts[..], [trial, second, third] if trial < second && second == third), "{restarts:?}");
}

#[test]
fn simulation_is_deterministic() {
    assert_eq!(scenario("hung"), scenario("hung"));
}

#[test]
fn job_ends_a_fault_that_returns_after_restarts() {
    let result = scenario_with(
        "wedged",
        json!({"remediation": {"restart": {"attempts": 1}, "job": {"cronJob": "resync"}}}),
    );
    assert!(steps(&result, Step::Job) == 1 && is_well(&result), "{result:?}");
}
