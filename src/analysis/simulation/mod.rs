//! PURE. Simulates a policy against recorded or synthetic telemetry: what it would have done, when, and why not.
//!
//! Health, decisions, ledger and remediations come from the operator's own code; only the cluster and the chain are
//! replaced.

#[cfg(test)]
mod pace_tests;
mod recorded;
mod remediation;
mod result;
mod run;
mod setup;
#[cfg(test)]
mod tests;

use std::sync::Arc;

pub use recorded::Recording;
pub use result::{Event, SimulationResult, Track, What};
pub use run::{EPOCH, run};
pub use setup::{SimulationError, run_recording, run_scenario, synthetic_network};

use mainstay_core::{
    plan::Step,
    pod::{Owner, PodView},
    signal::{Poll, Server},
};

/// The label that a simulated policy selects.
const LABEL: (&str, &str) = ("mainstay.dev/simulated", "true");
/// How long a simulated pod takes to terminate (milliseconds).
pub const GRACE: u64 = 10_000;
/// The age of the simulated pods at the beginning (milliseconds).
const AGE: i64 = 86_400_000;

/// Replaces the cluster and the chain. Times are milliseconds from the beginning.
pub trait Stage {
    /// The length of the simulation.
    fn until(&self) -> u64;
    /// The wall clock at the beginning (milliseconds since the Unix epoch).
    fn begins_at(&self) -> i64;
    /// The interval at which its telemetry changes; 0 if that is at every poll.
    fn spacing(&self) -> u64 {
        0
    }
    /// Advances the time to `now`.
    fn tick(&mut self, now: u64);
    fn pods(&self) -> Vec<Pod>;
    /// The result of polling this pod; `None` if it is terminating.
    fn poll(&self, pod: &Pod) -> Option<Poll>;
    /// The result of polling each reference.
    fn references(&self) -> Vec<(String, Poll)>;
    /// Takes a step on a pod. Returns whether it was accepted.
    fn act(&mut self, pod: &str, step: Step) -> bool;
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pod {
    /// Also the name of its slot.
    pub name: String,
    /// How often it was recreated.
    pub made: u32,
    /// Milliseconds since the Unix epoch.
    pub started: i64,
    pub terminating: bool,
    pub serves: bool,
    /// When `serves` last changed (milliseconds since the Unix epoch).
    pub turned_at: Option<i64>,
}

impl Pod {
    pub fn new(name: &str, begins_at: i64) -> Self {
        let started = begins_at.saturating_sub(AGE);
        Self { name: name.into(), made: 0, started, terminating: false, serves: true, turned_at: None }
    }

    pub fn uid(&self) -> String {
        format!("{}-{}", self.name, self.made)
    }

    fn view(&self, namespace: &str, policy: &str) -> Arc<PodView> {
        let labels = [LABEL, (mainstay_resources::IN_ROTATION, if self.serves { "true" } else { "false" })];
        Arc::new(PodView {
            namespace: namespace.into(),
            name: self.name.clone(),
            uid: self.uid(),
            resource_version: self.made.to_string(),
            labels: labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into(),
            rotated_by: self.turned_at.map_or_default(|_| policy.to_owned()),
            rotated_at: self.turned_at.map(Server),
            ip: Some("10.0.0.1".into()),
            // Each on a Kubernetes node of its own.
            node: Some(self.name.clone()),
            owner: Some(Owner { kind: "StatefulSet".into(), name: "simulated".into(), uid: "simulated".into() }),
            terminating: self.terminating,
            grace: GRACE / 1000,
            started: Some(Server(self.started)),
            ready: true,
            phase: "Running".into(),
            ..PodView::default()
        })
    }
}
