//! `page` alerts an operator.

use serde_json::json;

use super::{Class, StepLimits, StepSpec, Timing, Verification, Words};
use crate::plan::{Guard, escalation, guards::checks};

pub(super) const SPEC: StepSpec = StepSpec {
    name: "page",
    words: Words {
        noun: "alert",
        doing: "Alerting",
        to_do: "Page a person",
        done: "paged",
        letter: "P",
        accepted: "an alert was delivered",
    },
    class: Class::Alert,
    // It changes nothing.
    exempt: {
        use Guard::*;
        #[rustfmt::skip]
        const EXEMPT: &[Guard] = &[
            EmergencyStop, Approval, Paused, NeverTouched, Moved, Rollout, NodeUnfit, CrashLoop, Cause, Window,
            TelemetryLost, Correlated, Growth, Dependency, Upgrading, Diverged, NetworkStalled, Unconfirmed,
            StaleCache, WarmUp, NeverAnswered, Starting, HeavyBlock, Progress, Duty, Exhausted, Budget, Storm,
            MinHealthy, MaxConcurrent,
        ];
        EXEMPT
    },
    checks: &[(Guard::OldSchema, checks::old_crds), (Guard::Cooldown, escalation::dry_run_wait)],
    limits: |escalation| escalation.page.then_some(StepLimits::within(0)),
    is_left: Some(|facts, record| facts.policy.escalation.page && !record.paged),
    timing: |action| action.page.as_ref().map(|_| Timing::default()),
    verification: Verification::Delivery,
    recovers: false,
    write_settings: |escalation, remediation| {
        remediation["page"] = if escalation.page { json!({}) } else { json!({"enabled": false}) };
    },
    ..StepSpec::BASE
};
