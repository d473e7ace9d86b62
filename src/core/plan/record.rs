//! A decision, recorded so that it can be repeated exactly, and offline. The record contains only what the decision is based
//! on: the policy without sources and rules, and the relevant part of the ledger.

use mainstay_resources::{LedgerSeat, NetworkLedgerSpec, PolicyRef, RemediationRef, policy::Severity};
use serde::{Deserialize, Serialize};

use super::{
    Decision, Facts, FleetFacts, GuardResult, Hours, OwnFacts, Step, guards::checks::repairs,
    ledger::budget::stands_for, propose,
};
use crate::{
    facts::{ChainFacts, JoinedFacts, Live, Results, TargetFacts},
    policy::{NetworkPlan, Policy},
    signal::{Now, Server, text::first_bytes},
};

/// The longest record (bytes), as in the schema of the journal.
const MOST: usize = 16_000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Record {
    /// The version of Mainstay that decided.
    pub engine: String,
    pub step: Step,
    /// The result of every guard of the step.
    pub guards: Vec<GuardResult>,
    pub target: TargetFacts,
    pub fleet: FleetFacts,
    /// Those of the actions in `ledger`.
    #[serde(default, skip_serializing_if = "Results::is_empty")]
    pub results: Results,
    pub chain: ChainFacts,
    pub joined: Vec<JoinedFacts>,
    pub live: Live,
    #[serde(default)]
    pub hours: Hours,
    pub own: OwnFacts,
    pub now: Now,
    pub installation: String,
    /// Without sources and rules: their result is the health state.
    pub policy: Policy,
    /// Without references.
    pub network: NetworkPlan,
    /// Only what the decision is based on.
    pub ledger: NetworkLedgerSpec,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Replay {
    /// The same step, and the same result of every guard.
    Same,
    Differs(String),
}

/// Serializes a decision. If the record is too long, sentences are shortened first, and then warnings are removed, except
/// those that block a restart. What decides is never cut: a record that is still too long stays empty.
pub(super) fn write_down(facts: &Facts<'_>, step: Step, guards: &[GuardResult]) -> String {
    let mut record = Record {
        engine: env!("CARGO_PKG_VERSION").into(),
        step,
        guards: guards.to_vec(),
        target: facts.target.clone(),
        fleet: facts.fleet,
        results: Results::new(),
        chain: facts.chain.clone(),
        joined: facts.joined.to_vec(),
        live: facts.live.clone(),
        hours: facts.hours.clone(),
        own: facts.own,
        now: facts.now,
        installation: facts.installation.to_owned(),
        policy: what_decides(facts.policy),
        network: of_network(facts.network, &facts.policy.id.namespace),
        ledger: narrowed(facts),
    };
    for sentence in [usize::MAX, 256, 64, 0] {
        let health = &mut record.target.health;
        for finding in &mut health.findings {
            finding.evidence = first_bytes(&finding.evidence, sentence).to_owned();
        }
        if sentence == 0 {
            let no_help = |signal| !repairs(signal);
            health.findings.retain(|finding| {
                finding.firing && (finding.severity >= Severity::Critical || finding.signal.is_some_and(no_help))
            });
        }
        // The restarts of a large fleet have not blocked this step, and would take more room than all else.
        if sentence != usize::MAX && !facts.policy.written.budget && step != Step::Page {
            let (replica, ledger) = (stands_for(&facts.target.slot), &mut record.ledger);
            ledger.actions.retain(|action| action.slot == replica);
            ledger.seats.retain(|lock| lock.slot == facts.target.slot);
        }
        let actions = record.ledger.actions.iter().map(|action| &action.remediation);
        record.results = actions.filter_map(|uid| Some((uid.clone(), *facts.results.get(uid)?))).collect();
        // Plain data with string keys cannot fail to serialize, and an empty record must not prevent a repair.
        let text = serde_json::to_string(&record).unwrap_or_default();
        if text.len() <= MOST {
            return text;
        }
    }
    String::new()
}

/// Sources and rules only lead to the health state, which is recorded.
fn what_decides(policy: &Policy) -> Policy {
    Policy { sources: Vec::new(), rules: Vec::new(), sinks: Vec::new(), ..policy.clone() }
}

fn of_network(network: &NetworkPlan, namespace: &str) -> NetworkPlan {
    let own = |names: &[String]| names.iter().filter(|name| *name == namespace).cloned().collect();
    NetworkPlan {
        references: Vec::new(),
        declared: Vec::new(),
        allowed_namespaces: own(&network.allowed_namespaces),
        host_network_namespaces: own(&network.host_network_namespaces),
        ..network.clone()
    }
}

/// The part of the ledger that a decision about this target is based on: every guard has the same result as with the whole.
pub fn narrowed(facts: &Facts<'_>) -> NetworkLedgerSpec {
    let (ledger, policy) = (facts.ledger, facts.policy);
    let of_network = facts.network.budget.iter().map(|limit| limit.per).max().unwrap_or(0);
    let longest = policy.longest_budget().max(super::ledger::HOUR);
    let seats = ledger.seats.iter().map(|lock| LedgerSeat {
        remediation: RemediationRef { namespace: String::new(), name: String::new(), ..lock.remediation.clone() },
        policy: PolicyRef { name: String::new(), ..lock.policy.clone() },
        since: 0,
        deadline: 0,
        previous_at: 0,
        ..lock.clone()
    });
    let actions = ledger.actions.iter().filter(|action| {
        let window = if action.policy == policy.id.uid { longest.max(of_network) } else { of_network };
        let locked = || ledger.seats.iter().any(|lock| lock.remediation.uid == action.remediation);
        action.simulated == facts.simulated() && (facts.now.server.since(Server(action.at)) < window || locked())
    });
    let slots = ledger.slots.iter().filter(|record| {
        record.policy == policy.id.uid && record.slot == facts.target.slot && record.simulated == facts.simulated()
    });
    // An unknown field blocks actions even if its entry is left out here.
    let unknown = std::iter::once(&ledger.other)
        .chain(ledger.seats.iter().map(|lock| &lock.other))
        .chain(ledger.actions.iter().map(|action| &action.other))
        .chain(ledger.slots.iter().map(|slot| &slot.other))
        .find(|other| other.first().is_some());
    NetworkLedgerSpec {
        installation: ledger.installation.clone(),
        retired_at: ledger.retired_at,
        seats: seats.collect(),
        actions: actions.cloned().collect(),
        slots: slots.cloned().collect(),
        other: unknown.cloned().unwrap_or_default(),
    }
}

impl Record {
    pub fn facts(&self) -> Facts<'_> {
        Facts {
            policy: &self.policy,
            network: &self.network,
            ledger: &self.ledger,
            installation: &self.installation,
            target: &self.target,
            fleet: self.fleet,
            results: &self.results,
            chain: &self.chain,
            joined: &self.joined,
            live: &self.live,
            hours: &self.hours,
            own: self.own,
            now: self.now,
        }
    }

    /// Repeats the decision, and compares the result.
    pub fn replay(&self) -> Replay {
        if self.is_page_about_a_blocked_step() {
            return self.compare_guards();
        }
        let proposal = match propose(&self.facts()) {
            Decision::Proposed(proposal) => proposal,
            Decision::Refused(refusal) => {
                let why = format!("it would now be blocked by {}: {}", refusal.guard.name(), refusal.held.why);
                return Replay::Differs(why);
            }
            Decision::Nothing => return Replay::Differs("no step would be proposed now".into()),
        };
        if proposal.step != self.step {
            let (then, now) = (self.step.name(), proposal.step.name());
            return Replay::Differs(format!("the step was {then}, and would be {now} now"));
        }
        self.compare_guards()
    }

    /// Earlier versions took the step `page` when another step had been blocked for too long. That alert is no step now.
    fn is_page_about_a_blocked_step(&self) -> bool {
        let facts = self.facts();
        let waited = self.now.mono.since(facts.breach_since());
        let steps = super::next_steps(&facts);
        self.step == Step::Page
            && self.target.outage.is_empty()
            && steps.len() > 1
            && steps.contains(&Step::Page)
            && self.policy.patience().is_some_and(|patience| waited >= patience)
    }

    fn compare_guards(&self) -> Replay {
        // A later version may have more guards; they let the step pass, or it would not be proposed.
        let guards = super::all(&self.facts(), self.step);
        match self.guards.iter().find(|then| !guards.contains(then)) {
            Some(then) => Replay::Differs(format!("the result of guard {} has changed", then.guard.name())),
            None => Replay::Same,
        }
    }
}
