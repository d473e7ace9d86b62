//! What the witnesses of a network say, as conditions.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_telemetry::witness::Claim;

use mainstay_resources::reported::{ConditionReason, ConditionType};

use super::conditions::{NewCondition, listed, message_of, present};
use crate::controller::witnesses_and_governance::Witnessed;

/// Until the witnesses were read, the known conditions stay.
pub(super) fn conditions(witnessed: Option<&Witnessed>, known: &[Condition]) -> Vec<NewCondition> {
    let condition = |kind, reason, message: fn(&Witnessed) -> Option<String>| {
        (kind, reason, witnessed.map_or_else(|| message_of(known, kind).map(str::to_owned), message))
    };
    present([
        condition(ConditionType::Witnessed, ConditionReason::StatementsRead, |of| {
            let absent = (!of.absent.is_empty()).then(|| format!("no valid statement from {}", of.absent));
            Some(of.tallies.iter().map(ToString::to_string).chain(absent).collect::<Vec<_>>().join("; "))
        }),
        condition(ConditionType::WitnessedOutage, ConditionReason::Quorum, |of| {
            listed(
                of.tallies.iter().filter(|tally| tally.majority() == Some(Claim::Down)).map(ToString::to_string),
            )
        }),
        condition(ConditionType::WitnessContradiction, ConditionReason::TwoStatements, |of| {
            listed(of.contradictions.iter().cloned())
        }),
    ])
}
