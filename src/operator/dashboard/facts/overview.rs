//! PURE. What needs attention, and the state of each network: the first page, as data.

use std::{cmp::Reverse, collections::BTreeSet, sync::Arc};

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_analysis::incidents::doing;
use mainstay_core::plan::record::Account;
use mainstay_resources::{
    NodeHealthPolicy, NodeRemediation, Phase,
    policy::{Mode, NodeHealthPolicyStatus, TargetStatus},
    reported::ConditionType,
};
use serde::Deserialize;

use super::{
    NetworkRow, State, format,
    networks::{outdated, row, size},
};

/// How a state is shown, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Look {
    Unhealthy,
    Suspect,
    Unknown,
    Repairing,
    Healthy,
}

/// Something that needs attention.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Matter {
    pub look: Look,
    /// The state in a word.
    pub word: String,
    pub subject: Subject,
    pub network: String,
    pub evidence: String,
    pub action: Action,
    pub since: Option<Timestamp>,
}

/// What a matter is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    Target { namespace: String, policy: String, pod: String },
    Policy { namespace: String, policy: String },
    Group { namespace: String, name: String },
    Network,
}

/// What Mainstay does about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    Active(String, String),
    Blocked(String),
    None(String),
}

#[derive(Clone, Debug, Default)]
pub struct Overview {
    pub matters: Vec<Matter>,
    /// Matters that are not listed.
    pub more: usize,
    pub networks: Vec<NetworkRow>,
    /// All targets.
    pub targets: usize,
    /// Policies that are paused, with the reason.
    pub paused: Vec<String>,
    /// Whether only a part of the fleet is shown.
    filtered: bool,
    /// Whether the policies could not be read.
    unread: bool,
}

/// What to show, as in the address of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct Filter {
    pub network: String,
    pub namespace: String,
    pub role: String,
    /// The name of a health state.
    pub health: String,
    /// A part of the name of a pod or a policy.
    pub q: String,
}

/// Listed on the first page at most.
const MOST: usize = 100;

/// Conditions that need attention, although nothing has failed.
const WARNINGS: [&str; 8] = [
    "Upgrading",
    "RunningOut",
    "VoteMissing",
    "UpgradeUnprepared",
    "RolloutStopped",
    "SlashingChanged",
    "GovernanceUnknown",
    "WitnessContradiction",
];

impl Filter {
    pub fn accepts(&self, policy: &NodeHealthPolicy) -> bool {
        let is = |wanted: &str, value: &str| wanted.is_empty() || wanted == value;
        is(&self.network, &policy.spec.network)
            && is(&self.namespace, policy.metadata.namespace.as_deref().unwrap_or_default())
            && is(&self.role, &format!("{:?}", policy.spec.role))
    }

    /// Whether a name contains the search text, whatever the letter case.
    pub fn finds(&self, name: &str) -> bool {
        self.q.is_empty() || name.to_lowercase().contains(&self.q.trim().to_lowercase())
    }

    pub fn wants(&self, health: &str) -> bool {
        self.health.is_empty() || self.health.eq_ignore_ascii_case(health)
    }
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

impl Overview {
    pub fn of(state: &State, filter: &Filter) -> Self {
        let mut overview = Self {
            filtered: *filter != Filter::default(),
            unread: state.policies.is_empty() && !state.notes.is_empty(),
            ..Self::default()
        };
        let mut networks = BTreeSet::new();
        for policy in state.policies.iter().filter(|policy| filter.accepts(policy)) {
            overview.add_policy(state, policy, filter);
            networks.insert(policy.spec.network.as_str());
        }
        // With a filter, the networks of the policies that it selects.
        let everything = filter.namespace.is_empty() && filter.role.is_empty();
        for network in &state.networks {
            let name = network.metadata.name.clone().unwrap_or_default();
            let wanted = filter.network.is_empty() || filter.network == name;
            if !wanted || !(everything || networks.contains(name.as_str())) {
                continue;
            }
            let conditions = network.status.iter().flat_map(|status| &status.conditions);
            for condition in conditions.filter(|of| of.status == "True") {
                let then = match condition.type_.as_str() {
                    "ChainStalled" | "Diverged" | "Upgrading" | "ClockSkew" | "Conflict" => {
                        "no node of it is restarted while this lasts"
                    }
                    "WitnessedOutage" => "witnesses never cause a step",
                    kind if WARNINGS.contains(&kind) => "an operator has to decide",
                    _ => continue,
                };
                overview.add_condition(Subject::Network, &name, condition, then);
            }
            overview.matters.extend(outdated(state, network));
            overview.networks.push(row(state, network));
        }
        for group in &state.groups {
            let (namespace, name) = names(&group.metadata);
            let wanted = filter.network.is_empty() || filter.network == group.spec.network;
            if !wanted || !(filter.namespace.is_empty() || filter.namespace == namespace) {
                continue;
            }
            let conditions = group.status.iter().flat_map(|status| &status.conditions);
            let reported = ["Blocked", "Invalid", "DuplicateKey", "Unlatched"];
            for condition in conditions.filter(|of| of.status == "True" && reported.contains(&of.type_.as_str())) {
                let subject = Subject::Group { namespace: namespace.clone(), name: name.clone() };
                overview.add_condition(subject, &group.spec.network, condition, "an operator has to decide");
            }
        }
        overview.matters.retain(|matter| filter.wants(&matter.word) && filter.finds(matter.name()));
        overview.matters.sort_by(|a, b| (a.look, a.since, a.name()).cmp(&(b.look, b.since, b.name())));
        overview.more += overview.matters.len().saturating_sub(MOST);
        overview.matters.truncate(MOST);
        overview.networks.sort_by_key(|row| {
            let worst = row.targets.iter().filter(|(_, count)| *count > 0).map(|(look, _)| *look).min();
            (Reverse(row.stalled), worst.unwrap_or(Look::Healthy), row.name.clone())
        });
        overview
    }

    /// The page in one sentence.
    pub fn headline(&self) -> String {
        let matters = self.matters.len() + self.more;
        if self.unread {
            return "The policies could not be read".to_owned();
        }
        if self.filtered && matters == 0 {
            return "Nothing that matches needs attention".to_owned();
        }
        if matters > 0 {
            let needs = if matters == 1 { "needs" } else { "need" };
            return format!("{matters} {needs} attention");
        }
        match self.targets {
            0 => "Nothing is watched yet".to_owned(),
            1 => "The only target is healthy".to_owned(),
            targets => format!("All {} are healthy", format::count(targets, "target", "targets")),
        }
    }

    fn add_policy(&mut self, state: &State, policy: &NodeHealthPolicy, filter: &Filter) {
        let (namespace, name) = names(&policy.metadata);
        let network = &policy.spec.network;
        let Some(status) = &policy.status else { return };
        let original = state.original_of(policy);
        if original.is_none() {
            self.targets += size(status.counts.targets);
        }
        let original = original.and_then(|original| original.status.as_ref());
        let listed = original.map_or(&[][..], |original| &original.targets);
        let is_new = |pod: &str, health: &str| !listed.iter().any(|of| of.pod == pod && of.verdict == health);
        for target in status.targets.iter().filter(|target| is_new(&target.pod, &target.verdict)) {
            let warning = target.verdict == "Healthy";
            let look = if warning { Look::Suspect } else { Look::of(&target.verdict) };
            self.matters.push(Matter {
                look,
                word: if warning { "Warning".to_owned() } else { target.verdict.clone() },
                subject: Subject::Target {
                    namespace: namespace.clone(),
                    policy: name.clone(),
                    pod: target.pod.clone(),
                },
                network: network.clone(),
                evidence: target.why(),
                action: action(state, policy, target),
                since: target.since.as_ref().map(|since| since.0),
            });
        }
        self.add_steps(state, policy);
        if original.is_none() {
            self.add_outages(state, policy, status);
        }
        let unwell = size(status.counts.targets) - size(status.counts.healthy).min(size(status.counts.targets));
        if original.is_none() && unwell > status.targets.len() && filter.q.is_empty() {
            self.more += unwell - status.targets.len();
        }
        for condition in status.conditions.iter().filter(|of| of.status == "True") {
            let subject = || Subject::Policy { namespace: namespace.clone(), policy: name.clone() };
            match condition.type_.as_str() {
                "Paused" => self.paused.push(format!("{namespace}/{name}: {}", condition.message)),
                "RunningOut" => self.add_condition(
                    subject(),
                    network,
                    condition,
                    "a forecast only warns, unless a rule uses it",
                ),
                "PortMismatch" => self.add_condition(subject(), network, condition, "that source has no values"),
                "TelemetryLost" | "Conflict" | "StormActive" | "Invalid" | "MemoryExhausted" => {
                    let then = "its targets get no step while this lasts";
                    self.add_condition(subject(), network, condition, then);
                }
                _ => {}
            }
        }
    }

    /// What the list of targets does not show: no pod at all, and replicas whose pod is gone, terminating or flapping.
    fn add_outages(&mut self, state: &State, policy: &NodeHealthPolicy, status: &NodeHealthPolicyStatus) {
        let (namespace, name) = names(&policy.metadata);
        let network = &policy.spec.network;
        let healthy = ConditionType::Healthy.find(&status.conditions);
        if let Some(healthy) = healthy.filter(|of| of.status == "False" && status.counts.targets == 0) {
            let subject = Subject::Policy { namespace: namespace.clone(), policy: name.clone() };
            let condition = Condition { type_: healthy.reason.clone(), ..healthy.clone() };
            self.add_condition(subject, network, &condition, "the policy watches nothing");
        }
        for outage in status.outages.iter().filter(|outage| !outage.alert.is_empty()) {
            let is_listed = |of: &TargetStatus| of.pod == outage.pod || of.pod == outage.replica;
            if status.targets.iter().any(is_listed) || open_step(state, policy, &outage.replica).is_some() {
                continue;
            }
            self.matters.push(Matter {
                look: Look::Unhealthy,
                word: "Outage".to_owned(),
                subject: Subject::Target {
                    namespace: namespace.clone(),
                    policy: name.clone(),
                    pod: outage.pod.clone(),
                },
                network: network.clone(),
                evidence: format!(
                    "{}: its pod is gone, is terminating, or has worked for less than a minute",
                    outage.cause
                ),
                action: Action::None("it has an active alert".to_owned()),
                since: Some(outage.since.0),
            });
        }
    }

    /// Steps on targets that are not listed: their pods are being replaced, or have just become healthy.
    fn add_steps(&mut self, state: &State, policy: &NodeHealthPolicy) {
        let (namespace, name) = names(&policy.metadata);
        let listed =
            |pod: &str| policy.status.iter().any(|status| status.targets.iter().any(|target| target.pod == pod));
        for entry in state.remediations.iter().filter(|entry| !entry.phase().is_final()) {
            let pod = &entry.spec.target.pod;
            let ours = entry.spec.policy.name == name && entry.metadata.namespace == policy.metadata.namespace;
            if !ours || listed(pod) {
                continue;
            }
            self.matters.push(Matter {
                look: Look::Repairing,
                word: "Repairing".to_owned(),
                subject: Subject::Target { namespace: namespace.clone(), policy: name.clone(), pod: pod.clone() },
                network: policy.spec.network.clone(),
                evidence: why(Account::of(&entry.spec.decision)),
                action: running(entry),
                since: Timestamp::from_millisecond(entry.spec.breach_at).ok().filter(|_| entry.spec.breach_at > 0),
            });
        }
    }

    fn add_condition(&mut self, subject: Subject, network: &str, condition: &Condition, then: &str) {
        self.matters.push(Matter {
            look: if WARNINGS.contains(&condition.type_.as_str()) { Look::Suspect } else { Look::Unhealthy },
            word: words(&condition.type_),
            subject,
            network: network.to_owned(),
            evidence: condition.message.clone(),
            action: Action::None(then.to_owned()),
            since: Some(condition.last_transition_time.0),
        });
    }
}

impl Matter {
    pub fn name(&self) -> &str {
        match &self.subject {
            Subject::Target { pod, .. } => pod,
            Subject::Policy { policy, .. } => policy,
            Subject::Group { name, .. } => name,
            Subject::Network => &self.network,
        }
    }
}

fn why(account: Account) -> String {
    account.diagnosis.map_or_else(|| account.evidence.join("; "), |diagnosis| diagnosis.to_string())
}

/// What Mainstay does about a target, or why it does nothing.
pub fn action(state: &State, policy: &NodeHealthPolicy, target: &TargetStatus) -> Action {
    if let Some(entry) = open_step(state, policy, &target.pod) {
        return running(entry);
    }
    if !target.guard_message.is_empty() {
        let until = target.until.as_ref().map(|until| format!(" (until {} UTC)", format::clock(until.0)));
        return Action::Blocked(target.guard_message.clone() + &until.unwrap_or_default());
    }
    match (policy.spec.mode, target.next.as_str()) {
        _ if target.verdict == "Suspect" => Action::None("the breach has not lasted long enough yet".to_owned()),
        (Mode::Observe, _) => Action::None("the policy only observes (mode Observe)".to_owned()),
        (_, "") => Action::None("no rule that leads to a step fires".to_owned()),
        (_, next) => Action::Active("Next".to_owned(), next.to_owned()),
    }
}

/// The remediation of a pod, or of its replica, that has not ended.
pub fn open_step<'a>(state: &'a State, policy: &NodeHealthPolicy, pod: &str) -> Option<&'a NodeRemediation> {
    let of_target = |entry: &&Arc<NodeRemediation>| {
        !entry.phase().is_final()
            && Some(&entry.spec.policy.name) == policy.metadata.name.as_ref()
            && entry.metadata.namespace == policy.metadata.namespace
            && (entry.spec.target.pod == pod || entry.spec.target.slot == pod)
    };
    state.remediations.iter().find(of_target).map(AsRef::as_ref)
}

pub fn running(entry: &NodeRemediation) -> Action {
    let (namespace, name) = names(&entry.metadata);
    if entry.phase() == Phase::AwaitingApproval {
        return Action::Blocked(format!("waits for approval: mainstay approve {name} -n {namespace}"));
    }
    let message = entry.status.as_ref().map(|status| status.message.clone()).unwrap_or_default();
    Action::Active(doing(entry).to_owned(), message)
}

/// The step of a remediation while it runs.
/// `ChainStalled` as `Chain stalled`.
fn words(kind: &str) -> String {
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

pub fn names(meta: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> (String, String) {
    (meta.namespace.clone().unwrap_or_default(), meta.name.clone().unwrap_or_default())
}
