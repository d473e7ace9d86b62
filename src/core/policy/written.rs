//! Which rules and limits the author of a policy has chosen. Those mean exactly what they say, while the limits of a preset
//! follow the results of the steps.

use mainstay_resources::{Duration, FILLED_DEFAULTS, NodeHealthPolicy, NodeHealthPolicySpec};

use super::{Limits, RestartStep, Rule, Written};

/// What `mainstay protect` of version 0.3 printed into every policy: the cooldown of the failover, the budget, and the label
/// that it selects.
const PRINTED_COOLDOWN: Duration = Duration::from_secs(600);
const PRINTED_BUDGET: [(i32, u64); 2] = [(6, 3_600_000), (10, 86_400_000)];
const MEMBER_LABEL: &str = "mainstay.dev/signer";

impl Written {
    /// Whether one of these limits is based on earlier steps.
    pub const fn counts_steps(self) -> bool {
        self.attempts || self.cooldown || self.budget || self.budget_per_target || self.storm
    }

    /// The value of the annotation [`FILLED_DEFAULTS`].
    pub fn list_unwritten_limits(self) -> String {
        let limits = [
            ("attempts", self.attempts),
            ("cooldown", self.cooldown),
            ("budget", self.budget),
            ("storm", self.storm),
            ("maxConcurrent", self.max_concurrent),
            ("warmUp", self.warm_up),
        ];
        limits.iter().filter(|(_, is_written)| !is_written).map(|(name, _)| *name).collect::<Vec<_>>().join(",")
    }
}

/// Each pair has the values of the policy, and those of its preset.
pub(super) fn find(
    object: &NodeHealthPolicy,
    rules: [&[Rule]; 2],
    restarts: [Option<RestartStep>; 2],
    [own, usual]: [&Limits; 2],
) -> Written {
    let has_rule = |name: &str| {
        let [own, usual] = rules.map(|rules| rules.iter().find(|rule| rule.name == name));
        own != usual
    };
    // A limit that `explain` has copied is the preset's until its value changes, as a rule always is.
    let copies = object.metadata.annotations.as_ref().and_then(|all| all.get(FILLED_DEFAULTS));
    let is_copy = |name: &str| copies.is_some_and(|copies| copies.split(',').any(|copy| copy.trim() == name));
    let is_chosen = |name: &str, is_present: bool, differs: bool| is_present && (differs || !is_copy(name));
    let (spec, guard) = (&object.spec, &object.spec.guard);
    let has_wait =
        |name: &str| has_rule(name) || (copies.is_none() && spec.rules.iter().any(|rule| rule.name == name));
    let restart = spec.remediation.as_ref().and_then(|steps| steps.restart.clone()).unwrap_or_default();
    let [attempts, usual_attempts] = restarts.map(|step| step.map(|step| (step.attempts, step.only_if_helped)));
    let [cooldown, usual_cooldown] =
        restarts.map(|step| step.map(|step| (step.cooldown, step.backoff_factor, step.backoff_max)));
    Written {
        silence_rule: has_rule("preset/silent"),
        head_rules: has_rule("preset/stalled") || has_rule("preset/behind"),
        signature_rule: has_rule("preset/unsigned"),
        silence_wait: has_wait("preset/silent"),
        signature_wait: has_wait("preset/unsigned"),
        event_wait: has_wait("preset/deaf"),
        packet_wait: has_wait("preset/undelivered"),
        attempts: is_chosen(
            "attempts",
            restart.attempts.is_some() || restart.only_if_helped == Some(false),
            attempts != usual_attempts,
        ) || is_chosen(
            "attempts",
            guard.new_incident_after.is_some(),
            own.new_incident_after != usual.new_incident_after,
        ),
        cooldown: is_chosen(
            "cooldown",
            restart.cooldown.is_some() || restart.backoff.is_some(),
            cooldown != usual_cooldown,
        ),
        budget: is_chosen("budget", guard.budget.is_some(), own.budget != usual.budget)
            && !has_printed_budget(spec),
        budget_per_target: !own.budget_per_target.is_empty(),
        storm: is_chosen("storm", guard.storm.is_some(), own.storm != usual.storm),
        max_concurrent: is_chosen(
            "maxConcurrent",
            guard.max_concurrent.is_some(),
            own.max_concurrent != usual.max_concurrent,
        ),
        // `explain` copies this limit without listing it.
        min_healthy: guard.min_healthy.is_some() && (own.min_healthy != usual.min_healthy || copies.is_none()),
        warm_up: is_chosen("warmUp", guard.warm_up.is_some(), own.warm_up != usual.warm_up),
    }
}

/// Whether the cooldown and the budget are those that `protect` printed. Each needs a second sign that the policy is from it.
fn compare_with_printed(spec: &NodeHealthPolicySpec) -> (bool, bool) {
    let Some(failover) = spec.remediation.as_ref().and_then(|steps| steps.failover.as_ref()) else {
        return (false, false);
    };
    let has_cooldown = failover.cooldown == Some(PRINTED_COOLDOWN);
    let budget = spec.guard.budget.iter().flatten().map(|limit| (limit.actions, limit.per.as_millis()));
    let has_budget = budget.eq(PRINTED_BUDGET);
    let has_label = spec.selector.match_labels.iter().flatten().any(|(name, _)| name == MEMBER_LABEL);
    (has_cooldown && (has_budget || has_label), has_budget && (has_cooldown || has_label))
}

pub(super) fn has_printed_cooldown(spec: &NodeHealthPolicySpec) -> bool {
    compare_with_printed(spec).0
}

fn has_printed_budget(spec: &NodeHealthPolicySpec) -> bool {
    compare_with_printed(spec).1
}
