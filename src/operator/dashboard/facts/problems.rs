//! PURE. What needs attention in one policy, one network or one failover group.

use std::collections::BTreeSet;

use mainstay_analysis::incidents::{Account, History, find_upstream_policy, signer::describe_signer};
use mainstay_core::plan::Step;
use mainstay_resources::{
    Condition, FailoverGroup, IncidentStatus, Network, NodeHealthPolicy, NodeRemediation,
    reported::{Activity, Attention, Cause, ConditionReason, ConditionType},
};
use serde::Serialize;

use super::{State, names, networks::size};

/// Decides the colour and the icon of a state. The worst is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum ShownHealth {
    Unhealthy,
    Suspect,
    Unknown,
    Repairing,
    Healthy,
}

/// Something that needs attention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    #[serde(rename = "look")]
    pub shown_health: ShownHealth,
    /// In a word, such as `Unhealthy`.
    pub state: String,
    #[serde(flatten)]
    pub subject: Subject,
    pub network: String,
    /// The first of its pods.
    pub pods: Vec<String>,
    /// The number of all of them.
    pub pod_count: usize,
    pub account: Account,
    /// The condition that it explains.
    #[serde(skip)]
    pub condition: Option<ConditionType>,
    /// Whether its pods are healthy: they have recovered, or have only a warning.
    #[serde(skip)]
    pub is_healthy: bool,
    /// The policy of the failing pod that its pods need.
    #[serde(skip)]
    pub caused_by: String,
    /// The effects of the problems that it explains.
    #[serde(skip)]
    pub consequences: Vec<String>,
}

/// What a problem is about.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind")]
pub enum Subject {
    #[serde(rename = "Pod")]
    Target {
        namespace: String,
        policy: String,
        pod: String,
    },
    #[serde(rename = "NodeHealthPolicy")]
    Policy {
        namespace: String,
        policy: String,
    },
    #[serde(rename = "FailoverGroup")]
    Group {
        namespace: String,
        name: String,
    },
    Network,
}

impl Subject {
    /// With the words that name it.
    fn of_group(group: &FailoverGroup) -> (Self, String) {
        let (namespace, name) = names(&group.metadata);
        (
            Self::Group { namespace: namespace.into(), name: name.into() },
            format!("failover group {namespace}/{name}"),
        )
    }
}

impl ShownHealth {
    pub fn of(health: &str) -> Self {
        match health {
            "Unhealthy" => Self::Unhealthy,
            "Suspect" => Self::Suspect,
            "Healthy" => Self::Healthy,
            _ => Self::Unknown,
        }
    }

    /// The name of its style.
    pub const fn class(self) -> &'static str {
        match self {
            Self::Unhealthy => "unhealthy",
            Self::Suspect => "suspect",
            Self::Unknown => "unknown",
            Self::Repairing => "repairing",
            Self::Healthy => "healthy",
        }
    }
}

impl Problem {
    pub(super) fn new(
        (shown_health, state): (ShownHealth, &str),
        subject: Subject,
        network: &str,
        account: Account,
    ) -> Self {
        let pods: Vec<_> = if let Subject::Target { pod, .. } = &subject { vec![pod.clone()] } else { Vec::new() };
        let (state, network) = (state.to_owned(), network.to_owned());
        Self {
            shown_health,
            state,
            subject,
            network,
            pod_count: pods.len(),
            pods,
            account,
            condition: None,
            is_healthy: false,
            caused_by: String::new(),
            consequences: Vec::new(),
        }
    }

    fn of_condition(subject: Subject, (name, network): (&str, &str), condition: &Condition) -> Option<Self> {
        let account = Account::of_condition(name, condition)?;
        let kind = if condition.status == "True" { &condition.type_ } else { &condition.reason };
        let problem = Self::new((find_shown_health(&account), &split_words(kind)), subject, network, account);
        Some(Self { condition: ConditionType::parse(&condition.type_), ..problem })
    }

    /// Whether its pod works, and no step is due.
    pub fn is_warning(&self) -> bool {
        self.is_healthy && self.shown_health == ShownHealth::Suspect && self.account.activity == Activity::None
    }

    pub fn name(&self) -> &str {
        match &self.subject {
            Subject::Target { pod, .. } => pod,
            Subject::Policy { policy, .. } => policy,
            Subject::Group { name, .. } => name,
            Subject::Network => &self.network,
        }
    }
}

/// `open_steps`: the remediations that have not ended.
pub fn list_of_policy(state: &State, policy: &NodeHealthPolicy, open_steps: &[&NodeRemediation]) -> Vec<Problem> {
    use ConditionType::{
        Conflict, DoubleSigned, Invalid, MemoryExhausted, PortMismatch, RolloutStopped, RunningOut, StormActive,
        TelemetryLost,
    };
    let ((namespace, name), network) = (names(&policy.metadata), &policy.spec.network);
    let Some(status) = &policy.status else { return Vec::new() };
    let of_policy = || Subject::Policy { namespace: namespace.into(), policy: name.into() };
    let of_pod = |pod: &str| Subject::Target { namespace: namespace.into(), policy: name.into(), pod: pod.into() };
    let mut problems = Vec::new();
    for (incident, account) in Account::list_of_policy(policy, state.remediations.iter().map(AsRef::as_ref)) {
        let shown = match incident.health.as_str() {
            "Healthy" => (ShownHealth::Repairing, "Recovering"),
            health => (ShownHealth::of(health), health),
        };
        problems.push(Problem {
            pods: incident.pods.clone(),
            pod_count: size(incident.count.unwrap_or(0)),
            is_healthy: ShownHealth::of(&incident.health) == ShownHealth::Healthy,
            caused_by: find_origin(policy, incident).to_owned(),
            ..Problem::new(
                shown,
                incident.pods.first().map_or_else(of_policy, |pod| of_pod(pod)),
                network,
                account,
            )
        });
    }
    let has_incidents = !problems.is_empty();
    let mut covered: BTreeSet<_> =
        status.incidents.iter().flat_map(|of| of.pods.iter().chain(&of.replicas)).collect();
    for entry in open_steps.iter().filter(|of| Some(&of.spec.policy.uid) == policy.metadata.uid.as_ref()) {
        let target = &entry.spec.target;
        if Step::of(&entry.spec.action) != Step::Pull
            && !covered.contains(&target.slot)
            && covered.insert(&target.pod)
        {
            let account = History::describe_step(entry, state.remediations.iter().map(AsRef::as_ref)).account;
            problems.push(Problem::new(
                (ShownHealth::Repairing, "Repairing"),
                of_pod(&target.pod),
                network,
                account,
            ));
        }
    }
    let is_counted = |cause: &str| {
        status.incidents.iter().any(|of| of.cause == cause && size(of.count.unwrap_or(0)) > of.pods.len())
    };
    for target in status.targets.iter().filter(|of| !covered.contains(&of.pod) && !is_counted(&of.cause)) {
        let shown = match target.verdict.as_str() {
            "Healthy" => (ShownHealth::Suspect, "Warning"),
            health => (ShownHealth::of(health), health),
        };
        let account = Account::of_target(target, policy.spec.mode, state.now);
        let is_healthy = ShownHealth::of(&target.verdict) == ShownHealth::Healthy;
        problems.push(Problem { is_healthy, ..Problem::new(shown, of_pod(&target.pod), network, account) });
    }
    // An incident says what blocks its steps.
    let is_reported =
        |condition: &&Condition| match (ConditionType::parse(&condition.type_), condition.status.as_str()) {
            (Some(ConditionType::Healthy), "False") => status.counts.targets == 0 && !has_incidents,
            (Some(TelemetryLost | StormActive), "True") => !has_incidents,
            (
                Some(
                    RunningOut | PortMismatch | Conflict | Invalid | MemoryExhausted | RolloutStopped
                    | DoubleSigned,
                ),
                "True",
            ) => true,
            _ => false,
        };
    let label = format!("policy {namespace}/{name}");
    let refused = ConditionType::Ready
        .find(&status.conditions)
        .filter(|ready| ready.reason == ConditionReason::NotAllowed.name());
    problems.extend(refused.map(|ready| {
        let account = Account {
            since: Some(ready.last_transition_time.0),
            evidence: ready.message.clone(),
            attention: Attention::Later,
            advice: format!("run `kubectl edit network {network}`"),
            ..Account::new(format!("{label} watches nothing: its pods are not restarted, re-routed or paged"))
        };
        Problem::new((find_shown_health(&account), &split_words(&ready.reason)), of_policy(), network, account)
    }));
    let conditions = status.conditions.iter().filter(is_reported);
    problems.extend(
        conditions.filter_map(|condition| Problem::of_condition(of_policy(), (&label, network), condition)),
    );
    problems
}

/// The policy whose incident may explain this one. A client is restarted when its upstream is switched.
fn find_origin<'a>(policy: &'a NodeHealthPolicy, incident: &'a IncidentStatus) -> &'a str {
    let is_restarted = incident.cause == Cause::Starting.name() && incident.activity == Activity::Repairing.name();
    find_upstream_policy(policy).filter(|_| is_restarted).unwrap_or(&incident.caused_by)
}

/// All that concerns one upgrade is one problem.
pub(super) fn list_of_network(network: &Network) -> Vec<Problem> {
    use ConditionType::{ChainStalled, UpgradeAtRisk, UpgradeUnprepared, Upgrading};
    let name = names(&network.metadata).1;
    let Some(status) = &network.status else { return Vec::new() };
    let holds = |kind: ConditionType| kind.find_true(&status.conditions).is_some();
    let is_repeated = |kind: ConditionType| match kind {
        ChainStalled => holds(UpgradeAtRisk) && holds(Upgrading),
        Upgrading => holds(UpgradeAtRisk) || holds(ChainStalled),
        UpgradeUnprepared => holds(UpgradeAtRisk),
        _ => false,
    };
    let conditions = status.conditions.iter().filter(|of| of.status == "True");
    let problems = conditions.filter(|of| !ConditionType::parse(&of.type_).is_some_and(is_repeated)).filter_map(
        |condition| {
            let general = Problem::of_condition(Subject::Network, (&format!("network {name}"), name), condition)?;
            let Some(incident) = status.incidents.iter().find(|of| of.condition == condition.type_) else {
                return Some(general);
            };
            let account = Account::of_status(incident);
            Some(Problem { shown_health: find_shown_health(&account), account, ..general })
        },
    );
    problems.collect()
}

pub(super) fn list_of_group(group: &FailoverGroup) -> Vec<Problem> {
    use ConditionType::{Blocked, DoubleSigned, DuplicateKey, Invalid, Unlatched};
    let conditions = group.status.as_ref().map_or(&[][..], |status| &status.conditions);
    let describe = |kind: ConditionType| {
        let (subject, label) = Subject::of_group(group);
        let mut problem =
            Problem::of_condition(subject, (&label, &group.spec.network), kind.find_true(conditions)?)?;
        problem.account.add_context(&format!("At present {}.", describe_signer(group)));
        if kind == Unlatched {
            "No finalizer".clone_into(&mut problem.state);
        }
        Some(problem)
    };
    [DoubleSigned, Blocked, Invalid, DuplicateKey, Unlatched]
        .into_iter()
        .filter_map(describe)
        .chain(find_uninstall(group).or_else(|| find_idle_key(group)).or_else(|| find_unfit_site(group)))
        .collect()
}

fn describe_group(group: &FailoverGroup, state: &str, effect: &str, evidence: String) -> Problem {
    let (subject, label) = Subject::of_group(group);
    let account = Account {
        evidence,
        attention: Attention::Now,
        advice: "follow docs/failover/runbooks.md; `mainstay failover` lets a ready standby sign".to_owned(),
        ..Account::new(format!("{label} {effect}"))
    };
    Problem::new((find_shown_health(&account), state), subject, &group.spec.network, account)
}

/// All pods may be healthy meanwhile.
fn find_idle_key(group: &FailoverGroup) -> Option<Problem> {
    use ConditionReason::{
        Ahead, ArbiterUnreachable, HolderGone, NobodyFit, NotActivated, NotClaimed, NotUp, Passed, RecordGone,
        Sealed, Stopped,
    };
    let ready = ConditionType::Ready.find(&group.status.as_ref()?.conditions)?;
    let effect = match ConditionReason::parse(&ready.reason)? {
        ArbiterUnreachable => "cannot fail over without its arbiter",
        Ahead | HolderGone | NobodyFit | NotActivated | NotClaimed | NotUp | Passed | RecordGone | Sealed
        | Stopped => "does not sign",
        _ => return None,
    };
    Some(describe_group(group, "Not signing", effect, ready.message.clone()))
}

/// No policy of this cluster shows the members of another.
fn find_unfit_site(group: &FailoverGroup) -> Option<Problem> {
    let status = group.status.as_ref().filter(|status| status.arbiter.is_some() && status.holder.is_some())?;
    let member = status.members.iter().find(|member| !member.fit)?;
    let evidence = format!("{}: {}", member.name, member.message);
    Some(describe_group(group, "Member unfit", "has a member that cannot sign", evidence))
}

fn find_uninstall(group: &FailoverGroup) -> Option<Problem> {
    let ready = ConditionType::Ready.find(&group.status.as_ref()?.conditions);
    let ready = ready.filter(|ready| ready.reason == ConditionReason::Uninstalled.name())?;
    let (subject, label) = Subject::of_group(group);
    let account = Account {
        since: Some(ready.last_transition_time.0),
        evidence: ready.message.clone(),
        attention: Attention::Now,
        advice: "install Mainstay again".to_owned(),
        ..Account::new(format!("{label} stops signing at its next restart"))
    };
    Some(Problem::new((find_shown_health(&account), &ready.reason), subject, &group.spec.network, account))
}

/// The health of a pod that a policy selects, by its status alone, and why.
pub fn infer_health<'a>(policy: &'a NodeHealthPolicy, pod: &str) -> (&'a str, &'a str) {
    let Some(status) = &policy.status else {
        return ("Unknown", "the policy has no status: check that Mainstay runs, and manages this namespace");
    };
    let listed = status.targets.iter().filter(|of| of.verdict != "Healthy").count();
    if let Some(target) = status.targets.iter().find(|target| target.pod == pod) {
        (&target.verdict, &target.evidence)
    } else if status.observed_generation < policy.metadata.generation {
        ("Unknown", "the status is older than the last change of the policy")
    } else if status.counts.healthy == 0 {
        ("Unknown", "the status does not list it, and has no healthy target")
    } else if size(status.counts.targets - status.counts.healthy) > listed {
        ("Unknown", "the status lists only some of the targets that are not healthy")
    } else {
        ("Healthy", "no rule fires, so no step is needed")
    }
}

const fn find_shown_health(account: &Account) -> ShownHealth {
    match account.attention {
        Attention::Now => ShownHealth::Unhealthy,
        Attention::Later => ShownHealth::Suspect,
        Attention::None => ShownHealth::Repairing,
    }
}

/// `ChainStalled` as `Chain stalled`.
fn split_words(kind: &str) -> String {
    let mut words = String::new();
    for c in kind.chars() {
        if c.is_ascii_uppercase() && !words.is_empty() {
            words.push(' ');
            words.push(c.to_ascii_lowercase());
        } else {
            words.push(c);
        }
    }
    words
}
