//! The condition `DoubleSigned` of policies and failover groups.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta};
use mainstay_resources::reported::{ConditionReason, ConditionType};

use super::conditions::NewCondition;
use crate::controller::context::Context;

/// Evidence never goes away. It is reported for so long (milliseconds).
const SHOWN_FOR: u64 = 24 * 3_600_000;

/// By what this process has found, or else by the `known` conditions, which outlast it.
pub fn double_signed(ctx: &Context, object: &ObjectMeta, known: &[Condition]) -> Option<NewCondition> {
    let (kind, now, mut evidence) = (ConditionType::DoubleSigned, ctx.now(), ctx.known.evidence.lock());
    evidence.retain(|_, (_, found_at)| now.mono.since(*found_at) < SHOWN_FOR);
    let found = evidence.get(object.uid.as_ref()?).map(|(message, _)| message);
    let is_recent =
        |shown: &&Condition| now.wall.0.abs_diff(shown.last_transition_time.0.as_millisecond()) < SHOWN_FOR;
    let message = found.or(kind.find_true(known).filter(is_recent).map(|shown| &shown.message))?.clone();
    Some(NewCondition::new(kind, true, ConditionReason::EvidenceOnChain, message))
}
