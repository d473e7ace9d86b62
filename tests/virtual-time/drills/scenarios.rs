//! `mainstay simulate --scenario` predicts what the operator does.

use mainstay_analysis::simulation::{self, What};
use mainstay_core::{
    fleet::testing,
    plan::Step,
    policy::{NetworkPlan, Policy},
};
use mainstay_demo::{
    DemoError,
    drill::{self, Report, SyntheticTelemetry},
};
use mainstay_resources::{Duration, Family};
use serde_json::json;

/// A simulation begins this long before its fault (seconds).
const LEAD: u64 = 600;
const LENGTH: u64 = 1_200;
/// The simulation decides every 5 s, and its polls take no time.
const TOLERANCE: u64 = 20;

/// The seconds from the fault to the first re-routing and the first restart; whether there is a page; and the number of restarts.
fn simulate(policy: Policy, name: &str, pods: usize) -> ([Option<u64>; 2], (bool, u32)) {
    let drill = drill::resized_scenario(name, pods, Duration::from_secs(LEAD + LENGTH)).unwrap();
    let allowed_namespaces = vec![policy.id.namespace.clone()];
    let network = NetworkPlan { allowed_namespaces, ..simulation::synthetic_network(&policy) };
    let nodes = SyntheticTelemetry::new(&drill, &policy, &network);
    let result = simulation::run_scenario(nodes, policy, &network, |_, _| {}).unwrap();
    let first = |step: Step| {
        let begun = result.events.iter().find(|event| matches!(event.what, What::Begun(of, _) if of == step));
        begun.map(|event| (event.at / 1000).checked_sub(LEAD).expect("no step before the fault"))
    };
    let restarts =
        result.events.iter().filter(|event| matches!(event.what, What::Begun(Step::Restart, _))).count();
    ([first(Step::Reroute), first(Step::Restart)], (first(Step::Page).is_some(), restarts.try_into().unwrap()))
}

#[test]
#[ignore = "simulates hours"]
fn simulation_and_operator_take_the_same_steps() {
    let cases: Vec<_> = drill::SCENARIOS.iter().flat_map(|name| [1, 2, 5].map(|pods| (*name, pods))).collect();
    let resize = |(name, pods): &(&str, usize)| drill::resized_scenario(name, *pods, Duration::from_secs(LENGTH));
    let drills: Vec<_> = cases.iter().map(|case| resize(case).unwrap()).collect();
    let mut differences = Vec::new();
    let compare = |index: usize, report: Result<Report, DemoError>| {
        let ((name, pods), Report { times, pages, restarts, .. }) = (cases[index], report?);
        // The alert about a halt is the Network's, and `simulate` shows a policy.
        let is_paged = pages.iter().any(|page| page.cause.as_deref() != Some("ChainHalted"));
        let policy = testing::policy("p", Family::CometBFT, &json!({"notify": ["oncall"]}));
        let (real, simulated) =
            (([times.reroute, times.restart], (is_paged, restarts)), simulate(policy, name, pods));
        let is_close = |(real, simulated): (Option<u64>, Option<u64>)| match real.zip(simulated) {
            // A restart takes longer in a drill, where a hung process uses up its grace period.
            Some((real, _)) if times.restart.is_some_and(|restart| real > restart) => true,
            Some((real, simulated)) => real.abs_diff(simulated) <= TOLERANCE,
            None => real == simulated,
        };
        if real.1 != simulated.1 || !real.0.into_iter().zip(simulated.0).all(is_close) {
            differences.push(format!("{name}, {pods} pods: the operator {real:?}, the simulation {simulated:?}"));
        }
        Ok::<_, DemoError>(())
    };
    drill::run_all(&drills, 1, compare).unwrap();
    assert!(differences.is_empty(), "{differences:#?}");
}

#[test]
fn simulated_validator_clients_are_healthy_until_one_hangs() {
    let source = json!({"name": "rpc", "scrape": {"port": 5064, "reads": "EthereumValidator"}});
    let spec = json!({"role": "Validator", "notify": ["oncall"], "telemetry": [source]});
    let ([_, restart], _) = simulate(testing::policy("p", Family::EthereumConsensus, &spec), "hung", 5);
    assert!(restart.is_some_and(|restart| restart <= 200), "{restart:?}");
}
