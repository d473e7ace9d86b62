//! The probes by which the kubelet restarts a container (Kubernetes 1.33, `pkg/kubelet/prober/worker.go`).

use std::time::Duration;

use serde::{Deserialize, de::IgnoredAny};

use super::{ContainerView, PodView};

/// A liveness or a startup probe. Times are seconds.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct KubeletProbe {
    initial_delay_seconds: u32,
    period_seconds: u32,
    timeout_seconds: u32,
    failure_threshold: u32,
    termination_grace_period_seconds: Option<u64>,
    #[serde(rename = "tcpSocket", deserialize_with = "is_present")]
    only_connects: bool,
}

fn is_present<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    Ok(Option::<IgnoredAny>::deserialize(deserializer)?.is_some())
}

impl Default for KubeletProbe {
    fn default() -> Self {
        Self {
            initial_delay_seconds: 0,
            period_seconds: 10,
            timeout_seconds: 1,
            failure_threshold: 3,
            termination_grace_period_seconds: None,
            only_connects: false,
        }
    }
}

impl KubeletProbe {
    /// From the start of a failure: the earliest time at which the container gets its signal, and the latest at which it is killed.
    fn find_reaction(&self, pod: &PodView) -> (Duration, Duration) {
        let seconds = |seconds: u32| Duration::from_secs(seconds.into());
        let (period, timeout) = (seconds(self.period_seconds), seconds(self.timeout_seconds));
        let grace = Duration::from_secs(self.termination_grace_period_seconds.unwrap_or(pod.grace));
        let latest = period.max(timeout).saturating_mul(self.failure_threshold).saturating_add(timeout);
        let earliest = period.saturating_mul(self.failure_threshold.saturating_sub(1));
        let bound = |time: Duration| time.min(Duration::from_hours(24));
        (bound(earliest), bound(latest.saturating_add(grace)))
    }
}

impl ContainerView {
    /// The same for a hang. The kernel accepts the connections of a hung process, so a probe that only connects passes.
    pub fn find_reaction_to_hang(&self, pod: &PodView) -> Option<(Duration, Duration)> {
        self.liveness_probe.as_ref().filter(|probe| !probe.only_connects).map(|probe| probe.find_reaction(pod))
    }

    /// The kind of the probe that has ended its last run, and the time that it allows a start, if the length of that run is what
    /// this probe leaves a container that never passes it.
    pub fn find_impatient_probe(&self, pod: &PodView) -> Option<(&'static str, Duration)> {
        let startup = self.startup_probe.as_ref().map(|probe| ("startup", probe));
        let (kind, probe) = startup.or(self.liveness_probe.as_ref().map(|probe| ("liveness", probe)))?;
        let (delay, (earliest, latest)) =
            (Duration::from_secs(probe.initial_delay_seconds.into()), probe.find_reaction(pod));
        let run = self.run_before_signal?.checked_sub(delay)?;
        // The times of a status are whole seconds, and the runtime needs a moment.
        let is_its_time = run + Duration::from_secs(1) >= earliest && run <= latest + Duration::from_secs(5);
        is_its_time.then_some((kind, delay + earliest + Duration::from_secs(probe.period_seconds.into())))
    }
}
