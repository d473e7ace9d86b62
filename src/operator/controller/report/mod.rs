//! Reports by status, Events, metrics and notices. The typed fields of a status carry what the next process has to know.

mod alert_texts;
mod alerts;
mod conditions;
mod counters;
mod evidence;
mod forecasts;
mod governance;

mod incidents;
mod limitations;
mod network;
mod outages;
mod policy;
mod refresh;
mod remediation;
mod repairs;
mod rollouts;

mod step_texts;
mod unnoticed;
mod unreadable;
mod upgrades;
mod witnesses;
mod writer;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::context::Context;
use crate::cluster::status::{StatusRef, apply};

pub use alerts::{alert_labels, clocks, owner};
pub use conditions::{NewCondition, condition};
pub use counters::{effect, reconcile_error, refusal};
pub use evidence::double_signed;
pub use mainstay_core::plan::Decided;
pub use network::{invalid_network, network, network_owner};
pub use outages::observe;
pub use policy::{not_evaluated, policy};
pub use remediation::{journal_status, labels, proposed, transition};
pub use step_texts::current_page;

pub use unreadable::{unreadable_group, unreadable_network, unreadable_policy};
pub use writer::{Writer, write_reports};

/// Writes a status if it differs from the cached one. A failure is only logged: the next reconcile writes it again.
pub(in crate::controller) async fn show<K, S>(
    ctx: &Context,
    controller: &'static str,
    object: &ObjectMeta,
    cached: Option<&S>,
    status: &S,
) where
    K: kube::Resource<DynamicType = ()>,
    S: serde::Serialize + PartialEq + Sync,
{
    let (Some(name), Some(uid)) = (object.name.clone(), object.uid.clone()) else { return };
    let of = StatusRef { namespace: object.namespace.clone(), name, uid };
    if let Err(error) = apply::<K, S>(&ctx.clients.actuator, controller, &of, status, cached).await {
        tracing::warn!(controller, name = of.name, %error, "could not write a status");
        reconcile_error(&ctx.metrics, controller, "status");
    }
}
