//! What a failover group leaves behind: a signer whose group was deleted, and orders that no group carries out.
//!
//! No member takes over for a deleted group. The pod of its signer is kept until it is proven to have ended, and then
//! released, so that its namespace can be deleted. A group has no finalizer: the identity that names it is enough for this.

use std::sync::Arc;

use mainstay_core::{pod::PodView, signal::Server};
use mainstay_resources::{
    FailoverGroup, FailoverGroupSpec, Handover, OrderOutcome, SigningIdentity, SigningOrderStatus, Standby,
};
use mainstay_signing::{
    Event, HandOver, Phase, Record, Share,
    finalizer::{LABEL, SignerPod, may_go},
    orders::queue::TOGETHER,
    status::{RETRY, State, Status},
    step,
};

use super::{
    alerts, apply,
    memory::Watched,
    observe::{self, is_open, open_order, request},
    state::Controller,
    triggers,
};
use crate::{
    cluster::{
        Failed,
        signer_pod::{read_signer_pod, remove_finalizer},
        signing::{Identity, read_identity, write_record},
        unreadable,
        watch::{Invalid, Key},
    },
    controller::context::Context,
};

/// Stands for the orders of a namespace that no group carries out.
pub const NO_GROUP: &str = "";

/// Looks after what the deleted group of this name has left. Returns when it wants to be called again (milliseconds).
pub async fn clean_up(of: &Controller, key: &Key) -> Option<u64> {
    let ctx = &of.ctx;
    let stores = ctx.stores.failover.as_ref()?;
    // A group that was not listed yet is not deleted.
    if !stores.groups.is_ready() {
        return Some(RETRY);
    }
    let mut memory = of.recall(key);
    let of_group = |one: &Arc<SigningIdentity>| {
        let named = memory.group.as_ref().map(|group| &group.spec.identity);
        let same = named.is_none_or(|named| one.metadata.name.as_ref() == Some(named));
        same && one.spec.namespace == key.namespace
            && one.spec.group == key.name
            && !ctx.is_foreign(&one.spec.network)
    };
    // The group may have had another key before. The one counts whose signer may still have a pod.
    let launched = |one: &Arc<SigningIdentity>| {
        let record = one.status.as_ref().and_then(|status| Record::try_from(status).ok());
        record
            .is_some_and(|record| matches!(record.hand_over, HandOver::Launcher(..)) && record.holder().is_some())
    };
    let Some(identity) = stores.identities.list().into_iter().filter(of_group).max_by_key(launched) else {
        ctx.notifier.end_all(&alerts::owner(key), ctx.now().wall.timestamp());
        return None;
    };
    let name = identity.metadata.name.clone()?;
    let group = memory.group.clone().unwrap_or_else(|| unseen(ctx, key, &name, &identity.spec.network));
    let mut read = None;
    let status = advance(of, &key.namespace, &name, &mut memory, &mut read).await;
    if let Err(error) = &status {
        tracing::warn!(identity = name, %error, "failed to clean up after a deleted failover group");
    }
    alerts::update(of, key, &group, read.as_ref().and_then(Identity::readable), &status, &mut memory);
    of.remember(key, memory);
    Some(status.as_ref().map_or(RETRY, |status| status.state.pause()))
}

/// A group that this process has never seen: every sink is alerted.
fn unseen(ctx: &Context, key: &Key, identity: &str, network: &str) -> Arc<FailoverGroup> {
    let spec = FailoverGroupSpec {
        network: network.to_owned(),
        identity: identity.to_owned(),
        members: Vec::new(),
        handover: Handover::default(),
        standby: Standby::default(),
        automatic: false,
        notify: ctx.config.sinks.keys().cloned().collect(),
    };
    let mut group = FailoverGroup::new(&key.name, spec);
    group.metadata.namespace = Some(key.namespace.clone());
    Arc::new(group)
}

/// One write at most: what comes next is for the next reconcile.
async fn advance(
    of: &Controller,
    namespace: &str,
    name: &str,
    memory: &mut Watched,
    read: &mut Option<Identity>,
) -> Result<Status, Failed> {
    let (actuator, now) = (&of.ctx.clients.actuator, of.ctx.clock.mono());
    let done = || Ok(Status::new(State::Left, ""));
    let Some(identity) = read_identity(actuator, name).await? else { return done() };
    let identity = read.insert(identity).clone();
    let record = match &identity.record {
        Ok(record) => record.as_ref(),
        Err(why) => return Ok(Status::new(State::BrokenRecord, why.to_string())),
    };
    let Some(record) = record.filter(|record| matches!(record.hand_over, HandOver::Launcher(..))) else {
        return release_pods(of, namespace).await?.map_or_else(done, Ok);
    };
    memory.note(record, now);
    let machine = of.read_signer_machine(record).await?;
    of.note_machine(record, &machine, memory);
    if let Some(broken) = release_pods(of, namespace).await? {
        return Ok(broken);
    }
    let Some(holder) = record.holder() else { return done() };
    let signer_pod = match signers(&of.ctx, namespace).into_iter().find(|pod| pod.uid == holder.pod.uid) {
        Some(pod) => read_signer_pod(actuator, namespace, &pod.name).await?,
        None => None,
    };
    let signer_pod = signer_pod.filter(|signer_pod| signer_pod.uid == holder.pod.uid);
    let (event, missing) = match (&record.phase, &signer_pod) {
        (Phase::Active(_), Some(signer_pod)) if signer_pod.deleted => {
            (Event::Wanted { epoch: record.term.epoch }, String::new())
        }
        // It signs while its pod runs: a group can be created again.
        (Phase::Active(_), _) => return done(),
        _ => {
            let (proof, missing) =
                observe::proof(of, memory, record, holder, signer_pod.as_ref(), &machine).await?;
            (Event::Found { proof, share: Share::Unknown, waited: memory.revoking_for(now) }, missing)
        }
    };
    let next = step(record, event);
    if next == *record {
        return Ok(Status::new(State::Leaving, format!("its group was deleted{missing}")));
    }
    let written = write_record(actuator, &identity, &next).await?;
    tracing::info!(identity = name, phase = ?next.phase, "signing record of a deleted group written");
    if let Some(record) = written.readable() {
        memory.note(record, now);
    }
    *read = Some(written);
    Ok(Status::new(State::Changing, "its group was deleted"))
}

/// The pods of a namespace with the label of signers, as the cache has them.
fn signers(ctx: &Context, namespace: &str) -> Vec<Arc<PodView>> {
    let pods = ctx.stores.pods.list().into_iter();
    pods.filter(|pod| pod.namespace == namespace && pod.labels.contains_key(LABEL)).collect()
}

/// Removes the finalizer from pods that prove nothing: no identity of this namespace names them, and no group looks after
/// them. Returns the state if a record cannot be read: it may name any of them.
async fn release_pods(of: &Controller, namespace: &str) -> Result<Option<Status>, Failed> {
    let (ctx, actuator) = (&of.ctx, &of.ctx.clients.actuator);
    let Some(stores) = ctx.stores.failover.as_ref() else { return Ok(None) };
    let mut held: Vec<(String, SignerPod)> = Vec::new();
    for pod in signers(ctx, namespace).into_iter().filter(|pod| pod.terminating) {
        let key = Key { namespace: namespace.to_owned(), name: pod.name.clone() };
        if !triggers::is_member(ctx, &key)
            && let Some(signer_pod) = read_signer_pod(actuator, namespace, &pod.name).await?
            && signer_pod.is_held()
        {
            held.push((pod.name.clone(), signer_pod));
        }
    }
    if held.is_empty() {
        return Ok(None);
    }
    let known = stores.identities.list().into_iter().filter(|one| one.spec.namespace == namespace);
    let known = known.filter_map(|one| one.metadata.name.clone());
    // One that cannot be read may be of this namespace, too.
    let broken = stores.identities.invalid().into_iter().map(|one| one.key.name.clone());
    for name in known.chain(broken) {
        let Some(identity) = read_identity(actuator, &name).await? else { continue };
        if identity.spec.is_ok_and(|spec| spec.namespace != namespace) {
            continue;
        }
        let record = match identity.record {
            Ok(record) => record,
            Err(why) => {
                return Ok(Some(Status::new(State::BrokenRecord, format!("SigningIdentity {name}: {why}"))));
            }
        };
        held.retain(|(_, signer_pod)| may_go(record.as_ref(), &signer_pod.uid));
    }
    for (pod, signer_pod) in held {
        let outcome = remove_finalizer(actuator, namespace, &pod, &signer_pod).await;
        tracing::info!(pod, uid = signer_pod.uid, %outcome, "finalizer removed from a pod of a deleted group");
    }
    Ok(None)
}

/// Refuses the orders of a namespace that no group carries out: the identity is misspelt, its group was deleted, or the
/// group or the order cannot be read. Returns when it wants to be called again (milliseconds).
pub async fn answer_orders(of: &Controller, namespace: &str) -> Option<u64> {
    match refuse_orders(&of.ctx, namespace).await {
        Ok(left) => left.then_some(RETRY),
        Err(error) => {
            tracing::warn!(namespace, %error, "failed to answer an order that no group carries out");
            Some(RETRY)
        }
    }
}

/// The namespaces with orders that no group carries out.
pub fn keys(ctx: &Context) -> Vec<Key> {
    let Some(stores) = ctx.stores.failover.as_ref().filter(|stores| stores.groups.is_ready()) else {
        return Vec::new();
    };
    let groups = stores.groups.list();
    let orders = stores.orders.list().into_iter().filter(|order| is_open(order));
    let orphaned = orders.filter_map(|order| {
        let namespace = order.metadata.namespace.clone()?;
        let has_group = groups.iter().any(|group| {
            group.metadata.namespace.as_ref() == Some(&namespace) && group.spec.identity == order.spec.identity
        });
        (!has_group).then(|| Key { namespace, name: NO_GROUP.into() })
    });
    let invalid = stores.orders.invalid().into_iter();
    let invalid = invalid.map(|order| Key { namespace: order.key.namespace.clone(), name: NO_GROUP.into() });
    orphaned.chain(invalid).collect()
}

/// Whether some orders were too young to be refused.
async fn refuse_orders(ctx: &Context, namespace: &str) -> Result<bool, Failed> {
    let Some(stores) = ctx.stores.failover.as_ref().filter(|stores| stores.groups.is_ready()) else {
        return Ok(true);
    };
    let here =
        stores.groups.list().into_iter().filter(|group| group.metadata.namespace.as_deref() == Some(namespace));
    let groups: Vec<_> =
        here.map(|group| (group.metadata.name.clone().unwrap_or_default(), group.spec.identity.clone())).collect();
    let broken = stores.groups.invalid();
    let broken: Vec<_> =
        broken.iter().filter(|one| one.key.namespace == namespace).map(|one| one.key.name.as_str()).collect();
    let mut young = false;
    for cached in stores.orders.list() {
        let identity = &cached.spec.identity;
        let (Some(name), true) = (&cached.metadata.name, cached.metadata.namespace.as_deref() == Some(namespace))
        else {
            continue;
        };
        let Some(why) = orphaned(namespace, identity, &groups, &broken).filter(|_| is_open(&cached)) else {
            continue;
        };
        // The installation that owns the network answers it.
        if stores.identities.get("", identity).is_some_and(|one| ctx.is_foreign(&one.spec.network)) {
            continue;
        }
        if request(ctx, &cached).age < TOGETHER {
            young = true;
        } else if let Some(live) = open_order(ctx, namespace, name, identity).await? {
            let refused = SigningOrderStatus { outcome: Some(OrderOutcome::Refused), reason: why, member: None };
            apply::answer(ctx, &live, &refused).await?;
        }
    }
    for invalid in stores.orders.invalid() {
        if invalid.key.namespace == namespace {
            young |= refuse_unreadable(ctx, &invalid).await?;
        }
    }
    Ok(young)
}

/// Refuses an order of a later version: its unknown field may restrict it, and while it is open, no policy fails over.
/// Returns whether it was too young for that.
async fn refuse_unreadable(ctx: &Context, invalid: &Invalid) -> Result<bool, Failed> {
    let (actuator, Key { namespace, name }) = (&ctx.clients.actuator, &invalid.key);
    let live = unreadable::open_order(actuator, namespace, name).await?;
    // It may have been replaced by a readable order of the same name.
    let Some(order) = live.filter(|live| live.metadata.uid.as_ref() == Some(&invalid.uid)) else {
        return Ok(false);
    };
    let identity = ctx.stores.failover.as_ref().and_then(|stores| stores.identities.get("", &order.identity));
    if identity.is_some_and(|one| ctx.is_foreign(&one.spec.network)) {
        return Ok(false);
    }
    let created = order.metadata.creation_timestamp.as_ref().map_or(0, |time| time.0.as_millisecond());
    if ctx.known.ages.age(&invalid.uid, Server(created), ctx.now()) < TOGETHER {
        return Ok(true);
    }
    let begun = if order.accepted { "a later version began it, and that is not undone: " } else { "" };
    let reason = format!("{begun}{}, and give the order again", invalid.why);
    unreadable::refuse_order(actuator, &order, &reason).await?;
    tracing::warn!(order = name, namespace, reason, "refused a signing order that this version cannot read");
    Ok(false)
}

/// Why no group carries out an order about this identity, if none does: by the groups of its namespace, and those that
/// cannot be read.
fn orphaned(namespace: &str, identity: &str, groups: &[(String, String)], broken: &[&str]) -> Option<String> {
    if groups.iter().any(|(_, of)| of == identity) {
        return None;
    }
    let mut all: Vec<_> = groups.iter().map(|(name, of)| format!("{name} has {of}")).collect();
    all.extend(broken.iter().map(|name| format!("{name} cannot be read, see `kubectl describe fog {name}`")));
    let all = if all.is_empty() { "there is no group".into() } else { all.join("; ") };
    let advice = if broken.is_empty() {
        "name a group in the order, as `mainstay failover GROUP` does"
    } else {
        "correct what cannot be read, and give the order again"
    };
    Some(format!(
        "no FailoverGroup of the namespace {namespace} that can be read has the identity {identity}: {all}: {advice}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_without_a_group_is_answered_with_the_existing_groups() {
        let groups = [("val".to_owned(), "hub-1.aa".to_owned())];
        assert_eq!(orphaned("cosmos", "hub-1.aa", &groups, &[]), None);
        let why = orphaned("cosmos", "hub-1.ab", &groups, &["odd"]).unwrap();
        assert!(why.contains("the identity hub-1.ab") && why.contains("val has hub-1.aa"), "{why}");
        assert!(why.contains("odd cannot be read"), "{why}");
        assert!(orphaned("cosmos", "hub-1.ab", &[], &[]).unwrap().contains("there is no group"));
    }
}
