//! What a recorded decision says to a person.

use super::{Outlook, Step, record::Record};
use crate::cause::{Diagnosis, Effect, PodKind};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordedEvidence {
    /// `None` for a target that worked. In the records of earlier versions, both are those of the first rule.
    pub diagnosis: Option<Diagnosis>,
    pub effect: Option<Effect>,
    pub pod_kind: PodKind,
    /// What made the step due, whatever the health of its target.
    pub trigger: Option<String>,
    /// Each firing rule with its evidence.
    pub rules: Vec<(String, String)>,
    /// For a page: the repairs that a guard blocked, each with its reason.
    pub blocked: Vec<(Step, String)>,
}

impl RecordedEvidence {
    /// Empty for a decision that cannot be read.
    pub fn of(decision: &str) -> Self {
        serde_json::from_str(decision).map_or_default(|record: Record| Self::of_record(&record))
    }

    fn of_record(record: &Record) -> Self {
        let target = &record.target;
        let grounds = || target.health.grounds().filter(|finding| !finding.evidence.is_empty());
        let of_rule = || grounds().find_map(|finding| Some(Effect::of_signal(finding.signal?).into()));
        Self {
            diagnosis: target
                .outage
                .diagnosis
                .clone()
                .or_else(|| grounds().find_map(|finding| Diagnosis::of_finding(finding, record.policy.family))),
            effect: target.outage.effect.or_else(of_rule),
            pod_kind: PodKind::of(&record.policy),
            trigger: target.triggers.iter().find(|of| of.step == record.step).map(|of| of.evidence.clone()),
            rules: grounds().map(|finding| (finding.rule.clone(), finding.evidence.clone())).collect(),
            blocked: if record.step == Step::Page { Outlook::of(&record.facts()).blocked } else { Vec::new() },
        }
    }

    /// The trigger, and each rule by its name.
    pub fn list_details(&self) -> Vec<String> {
        let rules = self.rules.iter().map(|(rule, evidence)| format!("{rule}: {evidence}"));
        self.trigger.iter().cloned().chain(rules).collect()
    }
}
