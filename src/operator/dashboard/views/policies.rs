//! The policies: what each watches, what it would do, and what it could not.

use mainstay_core::{plan::Step, policy::validate};
use mainstay_resources::{
    NodeHealthPolicy,
    policy::{Mode, Role},
    reported::ConditionType,
};
use serde::Serialize;

use crate::dashboard::facts::{Filter, ShownHealth, State, count_by_health, names};

const MOST: usize = 200;

#[derive(Debug, Serialize)]
pub struct List {
    pub policies: Vec<PolicySummary>,
    /// With those that are left out.
    pub count: usize,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PolicySummary {
    pub namespace: String,
    pub name: String,
    pub network: String,
    pub role: Role,
    pub mode: Mode,
    /// The number of targets with each look.
    #[serde(skip)]
    pub looks: Vec<(ShownHealth, usize)>,
    pub counts: mainstay_resources::policy::Counts,
    /// What it does about a target that fails, the gentlest step first.
    pub steps: Vec<Step>,
    /// Which of them would happen.
    pub protection: Vec<mainstay_resources::policy::Protection>,
    /// What it could not do, and what its manifests lack.
    pub limitations: Vec<String>,
}

impl List {
    pub fn of(state: &State, filter: &Filter) -> Self {
        let found =
            || state.policies.iter().filter(|of| filter.accepts(of) && filter.finds(names(&of.metadata).1));
        Self {
            policies: found().take(MOST).map(|policy| PolicySummary::of(state, policy)).collect(),
            count: found().count(),
        }
    }
}

impl PolicySummary {
    pub fn of(state: &State, policy: &NodeHealthPolicy) -> Self {
        use ConditionType::{
            AheadOfTemplate, Backlog, Limited, Optimistic, RepairBlocked, RollingOut, SignalsMissing,
        };
        let ((namespace, name), spec) = (names(&policy.metadata), &policy.spec);
        let conditions = policy.status.as_ref().map_or(&[][..], |status| &status.conditions);
        let limitations =
            [Limited, RepairBlocked, AheadOfTemplate, RollingOut, SignalsMissing, Backlog, Optimistic];
        let limitations =
            limitations.into_iter().filter_map(|kind| Some(kind.find_true(conditions)?.message.clone()));
        let valid =
            state.find_network(&spec.network).and_then(|network| validate(policy, network.spec.family).ok());
        let is_routine = |step: &Step| {
            matches!(step, Step::Rejoin | Step::Pull | Step::Rollout | Step::Rollback | Step::Upgrade)
        };
        let mut steps: Vec<_> =
            valid.iter().flat_map(|of| of.escalation.steps()).filter(|step| !is_routine(step)).collect();
        if valid.is_some_and(|of| of.escalation.fails_over_first()) {
            steps.sort_by_key(|step| *step != Step::Failover);
        }
        Self {
            namespace: namespace.into(),
            name: name.into(),
            network: spec.network.clone(),
            role: spec.role,
            mode: spec.mode,
            looks: count_by_health([policy]),
            counts: policy.status.as_ref().map_or_default(|status| status.counts),
            steps,
            protection: policy.status.iter().flat_map(|status| status.protection.clone()).collect(),
            limitations: limitations.collect(),
        }
    }
}
