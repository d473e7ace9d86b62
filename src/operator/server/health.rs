//! Liveness and readiness.

use std::{collections::BTreeMap, fmt, sync::Arc, time::Duration};

use jiff::Timestamp;
use parking_lot::Mutex;
use serde::Serialize;
use tokio::time::Instant;

/// The essential tasks and their last heartbeats. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Liveness(Arc<Mutex<BTreeMap<&'static str, Beat>>>);

/// The heartbeat of one essential task. Dropping it does not unregister the task: one that ended counts as stuck.
#[derive(Clone, Debug)]
pub struct Pulse {
    name: &'static str,
    liveness: Liveness,
}

#[derive(Clone, Copy, Debug)]
struct Beat {
    at: Instant,
    bound: Duration,
}

/// The gates that must be open before this process is ready. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Readiness(Arc<Mutex<BTreeMap<&'static str, GateReport>>>);

/// One condition for readiness. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Gate {
    name: &'static str,
    readiness: Readiness,
}

/// The response of `/readyz`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ReadinessReport {
    /// Every gate is ready, and there is at least one.
    pub ready: bool,
    pub gates: BTreeMap<&'static str, GateReport>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct GateReport {
    #[serde(flatten)]
    pub state: GateState,
    /// When it entered this state (wall clock).
    pub since: Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "state")]
pub enum GateState {
    Ready,
    Waiting {
        /// What it waits for, in readable form.
        #[serde(rename = "for")]
        what: String,
    },
}

impl Liveness {
    /// Registers an essential task, which must call [`Pulse::beat`] at least once per `bound`.
    pub fn pulse(&self, name: &'static str, bound: Duration) -> Pulse {
        self.0.lock().insert(name, Beat { at: Instant::now(), bound });
        Pulse { name, liveness: self.clone() }
    }

    /// The tasks without a heartbeat for longer than their bound.
    pub fn stuck(&self) -> Vec<&'static str> {
        let beats = self.0.lock();
        beats.iter().filter(|(_, beat)| beat.at.elapsed() > beat.bound).map(|(name, _)| *name).collect()
    }
}

impl Pulse {
    pub fn beat(&self) {
        if let Some(beat) = self.liveness.0.lock().get_mut(self.name) {
            beat.at = Instant::now();
        }
    }
}

impl Readiness {
    /// Registers a gate, which is closed until [`Gate::ready`].
    pub fn gate(&self, name: &'static str) -> Gate {
        let gate = Gate { name, readiness: self.clone() };
        gate.waiting("the start");
        gate
    }

    pub fn report(&self) -> ReadinessReport {
        let gates = self.0.lock().clone();
        ReadinessReport {
            ready: !gates.is_empty() && gates.values().all(|gate| gate.state == GateState::Ready),
            gates,
        }
    }
}

impl Gate {
    /// Closes the gate, waiting for `what`, such as `CustomResourceDefinition networks.mainstay.dev`.
    pub fn waiting(&self, what: impl Into<String>) {
        self.set(GateState::Waiting { what: what.into() });
    }

    pub fn ready(&self) {
        self.set(GateState::Ready);
    }

    fn set(&self, state: GateState) {
        let mut gates = self.readiness.0.lock();
        // Repeating a state must not reset `since`.
        if gates.get(self.name).is_none_or(|gate| gate.state != state) {
            gates.insert(self.name, GateReport { state, since: Timestamp::now() });
        }
    }
}

/// The readable report: one line per gate, then the result.
impl fmt::Display for ReadinessReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, GateReport { state, since }) in &self.gates {
            match state {
                GateState::Ready => writeln!(f, "[+] {name} ready since {since:.0}")?,
                GateState::Waiting { what } => writeln!(f, "[-] {name} waiting for {what} since {since:.0}")?,
            }
        }
        writeln!(f, "{}", if self.ready { "ready" } else { "not ready" })
    }
}
