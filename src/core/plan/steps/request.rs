//! What the steps have in common that only ask the target's process for something.

use mainstay_resources::{Duration, RequestAction, reported::RemediationReason};

use super::{Class, StepLimits, StepSpec, Verification};
use crate::{
    facts::Blocked,
    health::Finding,
    plan::{Guard, guards::start, ledger},
    signal::Signal,
    snapshot::Target,
};

pub(super) const BASE: StepSpec = StepSpec {
    class: Class::Request,
    // A request costs no capacity, and loses no progress. It does no harm during a halt either.
    exempt: {
        use Guard::*;
        #[rustfmt::skip]
        const EXEMPT: &[Guard] = &[
            Rollout, NodeUnfit, Cause, Window, TelemetryLost, Correlated, Growth, NetworkStalled, Unconfirmed,
            WarmUp, HeavyBlock, Progress, Duty, Rerouted, Budget, Storm, MinHealthy,
        ];
        EXEMPT
    },
    checks: &[
        (Guard::Starting, start::awaits_answer),
        (Guard::MaxConcurrent, |facts| {
            ledger::slot_is_locked(&facts.locks_of_others(), facts.policy, &facts.target.slot)
                .and_then(Blocked::because)
        }),
    ],
    verification: Verification::Effect {
        success: RemediationReason::Healthy,
        message: |pod| format!("{pod} is healthy and works again"),
    },
    ..StepSpec::BASE
};

/// It is repeated while it is due, ever more rarely.
pub(super) const fn limits(within: u64) -> StepLimits {
    StepLimits { cooldown: 2 * within, backoff_factor: 2, backoff_max: 3_600_000, ..StepLimits::within(within) }
}

pub(super) const fn action(within: u64) -> RequestAction {
    RequestAction { within: Duration::from_millis(within) }
}

/// The findings that still breach, warnings too. None if the process could not answer a request, or must stay as it is.
pub(super) fn find_breaches(target: &Target) -> impl Iterator<Item = &Finding> {
    let health = &target.facts.health;
    let can_be_asked = !health.quarantined() && health.critical().all(|of| of.signal != Some(Signal::Reachable));
    health.findings.iter().filter(move |finding| can_be_asked && !finding.clearing)
}
