//! Open orders, live.

use mainstay_core::signal::Server;
use mainstay_resources::{FailoverGroup, OrderOutcome, SigningOrder};
use mainstay_signing::{
    Record,
    key_check::Declared,
    orders::queue::{Request, activation_of},
};

use super::super::names::own_name;
use crate::{
    cluster::{Failed, signing::read_order},
    controller::context::Context,
};

/// Whether another group of this namespace names the same identity, and the identity names that group.
pub fn are_for_another(ctx: &Context, group: &FailoverGroup) -> bool {
    let ((namespace, own), name) = (own_name(group), &group.spec.identity);
    let Some(stores) = &ctx.stores.failover else { return false };
    let of = stores.identities.get("", name).filter(|of| of.spec.namespace == namespace && of.spec.group != own);
    let other = of.and_then(|of| stores.groups.get(&namespace, &of.spec.group));
    other.is_some_and(|other| other.spec.identity == *name)
}

/// The open orders about an identity, oldest first. The cache lists them, and the API server says how each stands: an order
/// is answered once, and the cache may not have the answer yet.
pub async fn open(ctx: &Context, namespace: &str, identity: &str) -> Result<Vec<SigningOrder>, Failed> {
    let cached = ctx.stores.failover.iter().flat_map(|stores| stores.orders.list());
    let mut orders = Vec::new();
    for cached in cached.filter(|order| order.metadata.namespace.as_deref() == Some(namespace)) {
        if cached.spec.identity == identity && is_open(&cached) {
            let name = cached.metadata.name.as_deref().unwrap_or_default();
            orders.extend(open_order(ctx, namespace, name, identity).await?);
        }
    }
    orders.sort_by_key(|order| (order.metadata.creation_timestamp.clone(), order.metadata.name.clone()));
    Ok(orders)
}

/// The current state of an order, if it is about this identity and not over.
pub async fn open_order(
    ctx: &Context,
    namespace: &str,
    name: &str,
    identity: &str,
) -> Result<Option<SigningOrder>, Failed> {
    let live = read_order(&ctx.clients.actuator, namespace, name).await?;
    Ok(live.filter(|live| live.spec.identity == identity && is_open(live)))
}

/// What the order says that has begun this record. Its spec never changes, so the cache is enough.
pub fn find_declared(ctx: &Context, record: &Record) -> Option<Declared> {
    let mut cached = ctx.stores.failover.iter().flat_map(|stores| stores.orders.list());
    let order =
        cached.find(|order| order.metadata.uid.as_deref().map(activation_of) == Some(record.term.activation))?;
    Declared::by(&order.spec)
}

pub fn is_open(order: &SigningOrder) -> bool {
    let outcome = order.status.as_ref().and_then(|status| status.outcome);
    matches!(outcome, None | Some(OrderOutcome::Accepted))
}

/// An order as the decision sees it.
pub fn request(ctx: &Context, order: &SigningOrder) -> Request {
    let meta = &order.metadata;
    let age = match (&meta.uid, &meta.creation_timestamp) {
        (Some(uid), Some(given)) => ctx.known.ages.age(uid, Server(given.0.as_millisecond()), ctx.now()),
        _ => 0,
    };
    Request {
        uid: meta.uid.clone().unwrap_or_default(),
        spec: order.spec.clone(),
        status: order.status.clone(),
        age,
    }
}
