//! The status of objects that this build cannot parse: their metadata suffices to write one.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, ObjectMeta};
use mainstay_core::signal::Now;
use mainstay_resources::reported::{ConditionReason, ConditionType};
use mainstay_resources::{
    FailoverGroup, FailoverGroupStatus, Network, NetworkStatus, NodeHealthPolicy, policy::NodeHealthPolicyStatus,
};

use super::{
    conditions::{NewCondition, condition},
    show,
};
use crate::{cluster::watch::Invalid, controller::context::Context};

const MOST_TEXT: usize = 512;

pub async fn unreadable_policy(ctx: &Context, invalid: &Invalid, now: Now) {
    let status = |observed_generation, conditions| NodeHealthPolicyStatus {
        observed_generation,
        conditions,
        // Without them a step would be allowed. Without `replicas` it is only blocked.
        signers: invalid.signers.clone(),
        ..NodeHealthPolicyStatus::default()
    };
    unreadable::<NodeHealthPolicy, _>(ctx, "policy", invalid, now, status).await;
}

pub async fn unreadable_network(ctx: &Context, invalid: &Invalid, now: Now) {
    let status = |observed_generation, conditions| NetworkStatus {
        observed_generation,
        conditions,
        ..NetworkStatus::default()
    };
    unreadable::<Network, _>(ctx, "network", invalid, now, status).await;
}

/// Uses a field manager of its own, so that the recorded holder stays in the status for a build that can read the group.
pub async fn unreadable_group(ctx: &Context, invalid: &Invalid, now: Now) {
    let status = |observed_generation, conditions| FailoverGroupStatus {
        observed_generation,
        conditions,
        ..FailoverGroupStatus::default()
    };
    unreadable::<FailoverGroup, _>(ctx, "unreadable", invalid, now, status).await;
}

async fn unreadable<K, S>(
    ctx: &Context,
    controller: &'static str,
    invalid: &Invalid,
    now: Now,
    status: impl Fn(Option<i64>, Vec<Condition>) -> S,
) where
    K: kube::Resource<DynamicType = ()>,
    S: serde::Serialize + PartialEq + Sync,
{
    let status = |conditions| status(Some(invalid.generation), conditions);
    let (known, next) = (status(invalid.conditions.clone()), status(conditions(invalid, now)));
    show::<K, S>(ctx, controller, &metadata(invalid), Some(&known), &next).await;
}

fn conditions(invalid: &Invalid, now: Now) -> Vec<Condition> {
    let why: String = invalid.why.chars().take(MOST_TEXT).collect();
    let reported = [
        NewCondition::new(ConditionType::Ready, false, ConditionReason::Invalid, why.clone()),
        NewCondition::new(ConditionType::Invalid, true, ConditionReason::Unreadable, why),
    ];
    reported.map(|reported| condition(&invalid.conditions, reported, Some(invalid.generation), now.wall)).into()
}

fn metadata(invalid: &Invalid) -> ObjectMeta {
    let Invalid { key, uid, .. } = invalid;
    ObjectMeta {
        name: Some(key.name.clone()),
        namespace: Some(key.namespace.clone()).filter(|namespace| !namespace.is_empty()),
        uid: Some(uid.clone()),
        ..ObjectMeta::default()
    }
}
