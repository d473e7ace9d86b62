//! Explains one remediation: why it was proposed, and what became of it.

use std::fmt::Write as _;

use kube::ResourceExt;
use mainstay_core::plan::Step;
use mainstay_resources::{NodeRemediation, Phase};
use serde_json::{Value, json};

use super::Explanation;
use crate::cli::remediation::{describe, format_command, list_evidence};

pub fn explain(object: &NodeRemediation, is_verbose: bool) -> Explanation {
    let mut text = describe(object);
    for evidence in list_evidence(object).iter().filter(|_| is_verbose) {
        let _ = writeln!(text, "  {evidence}");
    }
    for change in object.status.iter().flat_map(|status| &status.timeline) {
        let _ = writeln!(text, "    {}  {:?} {}", change.at.0, change.phase, change.reason);
    }
    if object.phase() == Phase::AwaitingApproval {
        let _ = writeln!(text, "  to approve it: {}", format_command("approve", object));
    }
    if !object.spec.decision.is_empty() {
        let _ = writeln!(text, "  every guard of the decision: {}", format_command("replay", object));
    }
    Explanation {
        namespace: object.namespace().unwrap_or_default(),
        text,
        data: to_data(object),
        is_unwatched: false,
    }
}

pub fn to_data(object: &NodeRemediation) -> Value {
    let (spec, status) = (&object.spec, object.status.clone().unwrap_or_default());
    json!({
        "kind": "NodeRemediation", "namespace": object.namespace(), "name": object.name_any(),
        "createdAt": object.metadata.creation_timestamp,
        "network": spec.network, "policy": spec.policy.name, "pod": spec.target.pod,
        "step": Step::of(&spec.action).name(), "attempt": spec.attempt, "requestedBy": spec.requested_by,
        "evidence": list_evidence(object),
        "phase": status.phase, "reason": status.reason, "message": status.message, "timeline": status.timeline,
    })
}
