//! What `upgrade` and `rollback` have in common: they change the image of a pod that does no work with its present one.

use mainstay_resources::{Duration, ImageAction, Phase};

use super::{Class, Situation, Step, StepSpec};
use crate::{plan::Guard, policy::Policy, snapshot::Target};

pub(super) const SWITCH: StepSpec = StepSpec {
    class: Class::Image,
    // All nodes halt at once, and the chain does not wait for a maintenance window.
    exempt: {
        use Guard::*;
        #[rustfmt::skip]
        const EXEMPT: &[Guard] = &[
            Rollout, NodeUnfit, CrashLoop, Cause, Window, TelemetryLost, Correlated, Growth, Dependency, Upgrading,
            Diverged, NetworkStalled, Unconfirmed, WarmUp, NeverAnswered, Starting, HeavyBlock, Progress, Duty, Rerouted,
            Exhausted, Budget, Storm, MinHealthy, MaxConcurrent,
        ];
        EXEMPT
    },
    is_planned: true,
    is_slow: true,
    ..StepSpec::BASE
};

/// An [`ImageAction`] without its times.
pub(super) struct Change {
    release: String,
    template: String,
    from: String,
    pub to: String,
}

impl Change {
    pub fn new(release: &str, template: &str, from: &str, to: &str) -> Self {
        Self { release: release.into(), template: template.into(), from: from.into(), to: to.into() }
    }

    pub fn into_action(self, within: Duration, policy: &Policy) -> ImageAction {
        let Self { release, template, from, to } = self;
        ImageAction { release, template, from, to, within, clear: Duration::from_millis(policy.clear_for()) }
    }
}

impl Situation<'_> {
    /// `None` for a pod that is being deleted.
    pub(super) fn node_image<'t>(&self, target: &'t Target) -> Option<&'t str> {
        let container = self.snapshot.policy.node_container(&target.pod).filter(|_| !target.pod.terminating)?;
        Some(&container.image)
    }

    /// A change that the pod has and the journal only announces, because a process died in between. It stays due, so that the
    /// next process goes on to verify it.
    pub(super) fn find_unrecorded_change(&self, target: &Target, step: Step) -> Option<Change> {
        let mut entries = self.entries_of(target, step);
        let entry = entries.find(|of| of.phase() == Phase::Acting && of.spec.target.uid == target.facts.uid)?;
        let ImageAction { release, template, from, to, .. } = entry.spec.action.image()?;
        (self.node_image(target)? == to).then(|| Change::new(release, template, from, to))
    }
}
