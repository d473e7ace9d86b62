//! Sets a simulation up: its limits, its network and its references.

use mainstay_core::{
    fleet::Fleet,
    policy::{self, NetworkPlan, Policy, Reference},
    signal::Now,
};
use mainstay_resources::{
    Duration, Family,
    policy::{Mode, Role},
};

use super::{Recording, SimulationResult, Stage, run};
use crate::foresight::Foresight;

/// Limit of a simulation (milliseconds): four weeks.
const LONGEST: u64 = 28 * 86_400_000;

/// Why nothing could be simulated.
#[derive(Debug, thiserror::Error)]
pub enum SimulationError {
    #[error(
        "scenarios simulate only nodes that follow a chain, and the policy's role is {0:?}: use --recording instead"
    )]
    Role(Role),
    #[error("{0} is longer than four weeks: write a shorter --for")]
    Long(Duration),
    #[error("the recording lasts from {0:.0} to {1:.0}, longer than four weeks: correct its times, or cut it")]
    LongRecording(jiff::Timestamp, jiff::Timestamp),
}

/// Stands in for a network that no file describes: only its name, family and block time matter.
pub fn synthetic_network(policy: &Policy) -> NetworkPlan {
    let block_time = match policy.family {
        Family::EthereumExecution | Family::EthereumConsensus => 12_000,
        Family::Solana => 400,
        Family::CometBFT | Family::Substrate | Family::Other => 6_000,
    };
    NetworkPlan {
        has_own_max_concurrent: false,
        name: policy.network.clone(),
        uid: "simulated".into(),
        family: policy.family,
        chain_id: "simulated".into(),
        block_time,
        allowed_namespaces: Vec::new(),
        references: Vec::new(),
        is_irregular: false,
        client: None,
        stalled_after: (20 * block_time).max(60_000),
        max_concurrent: 1,
        budget: Vec::new(),
        upgrades: false,
        declared: Vec::new(),
        host_network_namespaces: Vec::new(),
    }
}

/// Runs a policy, as in mode `Enforce`, against a fault on a synthetic chain.
pub fn run_scenario(
    mut stage: impl Stage,
    policy: Policy,
    network: &NetworkPlan,
    progress: impl FnMut(u64, u64),
) -> Result<SimulationResult, SimulationError> {
    if !policy.follows_the_chain() {
        return Err(SimulationError::Role(policy.role));
    }
    if stage.until() > LONGEST {
        return Err(SimulationError::Long(Duration::from_millis(stage.until())));
    }
    Ok(run(&mut stage, &Policy { mode: Mode::Enforce, ..policy }, network, forecasts(), progress))
}

/// Runs a policy against a recording. `progress` gets the simulated and the total time.
pub fn run_recording(
    mut recording: Recording,
    policy: &Policy,
    network: &mut NetworkPlan,
    progress: impl FnMut(u64, u64),
) -> Result<SimulationResult, SimulationError> {
    let until = recording.until();
    if until > LONGEST {
        let from = recording.begins_at();
        let time = |at| jiff::Timestamp::from_millisecond(at).unwrap_or_default();
        return Err(SimulationError::LongRecording(time(from), time(from.saturating_add_unsigned(until))));
    }
    network.references = recording.references().map(reference).collect();
    Ok(run(&mut recording, policy, network, forecasts(), progress))
}

fn forecasts() -> impl FnMut(&mut Fleet, &Policy, Now) {
    let mut foresight = Foresight::default();
    move |fleet, policy, now| {
        if policy.rules.iter().any(|rule| matches!(rule.condition, policy::Condition::Forecast(_))) {
            foresight.observe(fleet, policy, now);
        }
    }
}

fn reference(name: &str) -> Reference {
    Reference { name: name.to_owned(), url: "recorded".into(), rest: None }
}
