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

/// How a state is shown, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Look {
    Unhealthy,
    Suspect,
    Unknown,
    Repairing,
    Healthy,
}

/// Something that needs attention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Matter {
    pub look: Look,
    /// The state in a word.
    #[serde(rename = "state")]
    pub word: String,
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
    /// The effects of the matters that it explains.
    #[serde(skip)]
    pub consequences: Vec<String>,
}

/// What a matter is about.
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

impl Look {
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

impl Matter {
    pub(super) fn new((look, word): (Look, &str), subject: Subject, network: &str, account: Account) -> Self {
        let pods: Vec<_> = if let Subject::Target { pod, .. } = &subject { vec![pod.clone()] } else { Vec::new() };
        let (word, network) = (word.to_owned(), network.to_owned());
        Self {
            look,
            word,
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
        let matter = Self::new((look_of(&account), &split_words(kind)), subject, network, account);
        Some(Self { condition: ConditionType::parse(&condition.type_), ..matter })
    }

    /// Whether its pod works, and no step is due.
    pub fn is_warning(&self) -> bool {
        self.is_healthy && self.look == Look::Suspect && self.account.activity == Activity::None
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
pub fn list_of_policy(state: &State, policy: &NodeHealthPolicy, open_steps: &[&NodeRemediation]) -> Vec<Matter> {
    use ConditionType::{
        Conflict, DoubleSigned, Invalid, MemoryExhausted, PortMismatch, RolloutStopped, RunningOut, StormActive,
        TelemetryLost,
    };
    let ((namespace, name), network) = (names(&policy.metadata), &policy.spec.network);
    let Some(status) = &policy.status else { return Vec::new() };
    let of_policy = || Subject::Policy { namespace: namespace.into(), policy: name.into() };
    let of_pod = |pod: &str| Subject::Target { namespace: namespace.into(), policy: name.into(), pod: pod.into() };
    let mut matters = Vec::new();
    for (incident, account) in Account::list_of_policy(policy, state.remediations.iter().map(AsRef::as_ref)) {
        let shown = match incident.health.as_str() {
            "Healthy" => (Look::Repairing, "Recovering"),
            health => (Look::of(health), health),
        };
        matters.push(Matter {
            pods: incident.pods.clone(),
            pod_count: size(incident.count.unwrap_or(0)),
            is_healthy: Look::of(&incident.health) == Look::Healthy,
            caused_by: find_origin(policy, incident).to_owned(),
            ..Matter::new(shown, incident.pods.first().map_or_else(of_policy, |pod| of_pod(pod)), network, account)
        });
    }
    let has_incidents = !matters.is_empty();
    let mut covered: BTreeSet<_> =
        status.incidents.iter().flat_map(|of| of.pods.iter().chain(&of.replicas)).collect();
    for entry in open_steps.iter().filter(|of| Some(&of.spec.policy.uid) == policy.metadata.uid.as_ref()) {
        let target = &entry.spec.target;
        if Step::of(&entry.spec.action) != Step::Pull
            && !covered.contains(&target.slot)
            && covered.insert(&target.pod)
        {
            let account = History::describe_step(entry, state.remediations.iter().map(AsRef::as_ref)).account;
            matters.push(Matter::new((Look::Repairing, "Repairing"), of_pod(&target.pod), network, account));
        }
    }
    let is_counted = |cause: &str| {
        status.incidents.iter().any(|of| of.cause == cause && size(of.count.unwrap_or(0)) > of.pods.len())
    };
    for target in status.targets.iter().filter(|of| !covered.contains(&of.pod) && !is_counted(&of.cause)) {
        let shown = match target.verdict.as_str() {
            "Healthy" => (Look::Suspect, "Warning"),
            health => (Look::of(health), health),
        };
        let account = Account::of_target(target, policy.spec.mode, state.now);
        let is_healthy = Look::of(&target.verdict) == Look::Healthy;
        matters.push(Matter { is_healthy, ..Matter::new(shown, of_pod(&target.pod), network, account) });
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
    matters.extend(refused.map(|ready| {
        let account = Account {
            since: Some(ready.last_transition_time.0),
            evidence: ready.message.clone(),
            attention: Attention::Later,
            advice: format!("run `kubectl edit network {network}`"),
            ..Account::new(format!("{label} watches nothing: its pods are not restarted, re-routed or paged"))
        };
        Matter::new((look_of(&account), &split_words(&ready.reason)), of_policy(), network, account)
    }));
    let conditions = status.conditions.iter().filter(is_reported);
    matters.extend(
        conditions.filter_map(|condition| Matter::of_condition(of_policy(), (&label, network), condition)),
    );
    matters
}

/// The policy whose incident may explain this one. A client is restarted when its upstream is switched.
fn find_origin<'a>(policy: &'a NodeHealthPolicy, incident: &'a IncidentStatus) -> &'a str {
    let is_restarted = incident.cause == Cause::Starting.name() && incident.activity == Activity::Repairing.name();
    find_upstream_policy(policy).filter(|_| is_restarted).unwrap_or(&incident.caused_by)
}

/// All that concerns one upgrade is one matter.
pub(super) fn list_of_network(network: &Network) -> Vec<Matter> {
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
    let matters = conditions.filter(|of| !ConditionType::parse(&of.type_).is_some_and(is_repeated)).filter_map(
        |condition| {
            let general = Matter::of_condition(Subject::Network, (&format!("network {name}"), name), condition)?;
            let Some(incident) = status.incidents.iter().find(|of| of.condition == condition.type_) else {
                return Some(general);
            };
            let account = Account::of_status(incident);
            Some(Matter { look: look_of(&account), account, ..general })
        },
    );
    matters.collect()
}

pub(super) fn list_of_group(group: &FailoverGroup) -> Vec<Matter> {
    use ConditionType::{Blocked, DoubleSigned, DuplicateKey, Invalid, Unlatched};
    let (namespace, name) = names(&group.metadata);
    let conditions = group.status.as_ref().map_or(&[][..], |status| &status.conditions);
    let describe = |kind: ConditionType| {
        let subject = Subject::Group { namespace: namespace.into(), name: name.into() };
        let label = format!("failover group {namespace}/{name}");
        let mut matter =
            Matter::of_condition(subject, (&label, &group.spec.network), kind.find_true(conditions)?)?;
        matter.account.add_context(&format!("At present {}.", describe_signer(group)));
        if kind == Unlatched {
            "No finalizer".clone_into(&mut matter.word);
        }
        Some(matter)
    };
    [DoubleSigned, Blocked, Invalid, DuplicateKey, Unlatched]
        .into_iter()
        .filter_map(describe)
        .chain(find_uninstall(group).or_else(|| find_idle_key(group)).or_else(|| find_unfit_site(group)))
        .collect()
}

fn describe_group(
    group: &FailoverGroup,
    word: &str,
    effect: &str,
    evidence: String,
    attention: Attention,
) -> Matter {
    let (namespace, name) = names(&group.metadata);
    let account = Account {
        evidence,
        attention,
        advice: "see to what the cause names; `mainstay failover` lets a fit standby sign".to_owned(),
        ..Account::new(format!("failover group {namespace}/{name} {effect}"))
    };
    Matter::new(
        (look_of(&account), word),
        Subject::Group { namespace: namespace.into(), name: name.into() },
        &group.spec.network,
        account,
    )
}

/// All pods may be healthy meanwhile.
fn find_idle_key(group: &FailoverGroup) -> Option<Matter> {
    use ConditionReason::{
        Ahead, ArbiterUnreachable, HolderGone, NobodyFit, NotActivated, NotClaimed, NotUp, Passed, RecordGone,
        Sealed, Stopped,
    };
    let ready = ConditionType::Ready.find(&group.status.as_ref()?.conditions)?;
    let effect = match ConditionReason::parse(&ready.reason)? {
        ArbiterUnreachable => "stops signing without its arbiter",
        Ahead | HolderGone | NobodyFit | NotActivated | NotClaimed | NotUp | Passed | RecordGone | Sealed
        | Stopped => "does not sign",
        _ => return None,
    };
    Some(describe_group(group, "Not signing", effect, ready.message.clone(), Attention::Now))
}

/// No policy of this cluster shows the members of another.
fn find_unfit_site(group: &FailoverGroup) -> Option<Matter> {
    let status = group.status.as_ref().filter(|status| status.arbiter.is_some() && status.holder.is_some())?;
    let member = status.members.iter().find(|member| !member.fit)?;
    Some(describe_group(
        group,
        "Member unfit",
        "has a member that cannot sign",
        format!("{}: {}", member.name, member.message),
        Attention::Now,
    ))
}

fn find_uninstall(group: &FailoverGroup) -> Option<Matter> {
    let ready = ConditionType::Ready.find(&group.status.as_ref()?.conditions);
    let ready = ready.filter(|ready| ready.reason == ConditionReason::Uninstalled.name())?;
    let (namespace, name) = names(&group.metadata);
    let account = Account {
        since: Some(ready.last_transition_time.0),
        evidence: ready.message.clone(),
        attention: Attention::Now,
        advice: "install Mainstay again".to_owned(),
        ..Account::new(format!("failover group {namespace}/{name} stops signing at its next restart"))
    };
    let subject = Subject::Group { namespace: namespace.into(), name: name.into() };
    Some(Matter::new((look_of(&account), &ready.reason), subject, &group.spec.network, account))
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

const fn look_of(account: &Account) -> Look {
    match account.attention {
        Attention::Now => Look::Unhealthy,
        Attention::Later => Look::Suspect,
        Attention::None => Look::Repairing,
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
