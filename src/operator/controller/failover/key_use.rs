//! Asks every signer regularly which key it signs with. Behind a remote signer that is the key of the remote signer. Keys of
//! other chains are not asked about, and a pod that does not answer has reported nothing.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use futures::future::join_all;
use kube::Resource;
use mainstay_core::{encoding::to_hex, fleet::PodView, signal::Mono};
use mainstay_resources::FailoverGroup;
use mainstay_resources::reported::{ConditionType, EventAction, EventReason};
use mainstay_signing::{
    finalizer::LABEL,
    key_use::{KeyUse, User},
    who_signs::after,
};
use mainstay_telemetry::cometbft::{SigningKey, signing_key};

use super::{
    memory::Watched,
    names::{own_name, pod_names, rpc},
};
use crate::{cluster::event, controller::context::Context};

/// The time between two requests to a signer (milliseconds).
const EVERY: u64 = 15_000;

/// What every signer has reported last, by the uids of pods.
#[derive(Clone, Default)]
pub struct Reported(Arc<Mutex<BTreeMap<String, Asked>>>);

/// What is known of one pod.
#[derive(Clone, Debug)]
struct Asked {
    at: Mono,
    /// Kept while the pod does not answer: it may have the key still.
    key: Option<SigningKey>,
}

impl Reported {
    fn all(&self) -> MutexGuard<'_, BTreeMap<String, Asked>> {
        // Plain data, which stays consistent if another thread panics.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Asks every signer, if it is time. Only the first reconcile of a process waits for the answers: nothing is known before.
pub async fn ask(ctx: &Arc<Context>, keys: &Reported, group: &FailoverGroup, memory: &mut Watched) {
    let now = ctx.clock.mono();
    let first = memory.keys_asked.is_none();
    if memory.keys_asked.is_none_or(|asked| now.since(asked) >= EVERY) {
        memory.keys_asked = Some(now);
        let asking = ask_all(Arc::clone(ctx), keys.clone(), group.spec.network.clone(), first);
        if first {
            asking.await;
        } else {
            tokio::spawn(asking);
        }
    }
}

/// Emits an Event when the key of a group is found to be used wrongly, unless a process before this one has.
pub async fn warn(ctx: &Context, group: &FailoverGroup, before: &KeyUse, now: &KeyUse, who_signs: &str) {
    let is_shown =
        group.status.iter().any(|known| ConditionType::DuplicateKey.find_true(&known.conditions).is_some());
    if let (None, Some(why), false) = (before.problem(), now.problem(), is_shown) {
        let note = after(who_signs, why);
        let reported = event::Note {
            warning: true,
            reason: EventReason::DuplicateKey,
            action: EventAction::NoFailover.name().into(),
            note,
        };
        ctx.events.report(&group.object_ref(&()), reported).await;
    }
}

/// The namespaces whose pods have a part in the failovers of a network.
fn allowed_by(ctx: &Context, network: &str) -> Vec<String> {
    ctx.stores.networks.get("", network).map(|of| of.spec.allowed_namespaces.clone()).unwrap_or_default()
}

/// The pods of all groups by namespace and name, each with its group and member.
fn members(ctx: &Context) -> BTreeMap<(String, String), (String, String)> {
    let Some(stores) = &ctx.stores.failover else { return BTreeMap::new() };
    let mut groups = stores.groups.list();
    groups.retain(|group| allowed_by(ctx, &group.spec.network).contains(&own_name(group).0));
    // Of two groups that name one member the one counts whose identity names it.
    groups.sort_by_key(|group| {
        let identity = stores.identities.get("", &group.spec.identity);
        identity.is_some_and(|of| Some(&of.spec.group) == group.metadata.name.as_ref())
    });
    let pods = groups.iter().flat_map(|group| {
        let (namespace, name) = own_name(group);
        pod_names(group).map(move |(member, pod)| ((namespace.clone(), pod), (name.clone(), member.clone())))
    });
    pods.collect()
}

/// Asks every pod that may sign on this network, in a group or not. A pod that another group has just asked is skipped,
/// unless it has never answered and the answer is awaited.
async fn ask_all(ctx: Arc<Context>, reported: Reported, network: String, waits: bool) {
    let (now, validators) = (ctx.clock.mono(), ctx.fleet().validators(&network));
    let (members, pods) = (members(&ctx), ctx.stores.pods.list());
    let allowed = allowed_by(&ctx, &network);
    let mut due = Vec::new();
    {
        let mut known = reported.all();
        // A pod that has ended signs nothing, and its address may belong to another pod.
        let running = || pods.iter().filter(|pod| !pod.finished);
        let here: BTreeSet<&str> = running().map(|pod| pod.uid.as_str()).collect();
        known.retain(|uid, _| here.contains(uid.as_str()));
        for pod in running() {
            let signs = pod.labels.contains_key(LABEL) && allowed.contains(&pod.namespace)
                || validators.contains(&pod.uid)
                || members.contains_key(&(pod.namespace.clone(), pod.name.clone()));
            let is_late = |asked: &Asked| now.since(asked.at) >= EVERY || (waits && asked.key.is_none());
            let late = known.get(&pod.uid).is_none_or(is_late);
            if let Some(at) = rpc(pod).filter(|_| signs && late) {
                known.entry(pod.uid.clone()).or_insert(Asked { at: now, key: None }).at = now;
                due.push((pod.uid.clone(), at));
            }
        }
    }
    let asking = due.iter().map(|(_, (ip, port))| signing_key(&ctx.probes, *ip, *port));
    let answers = join_all(asking).await;
    let mut known = reported.all();
    for ((uid, _), key) in due.into_iter().zip(answers) {
        if let (Some(asked), Some(key)) = (known.get_mut(&uid), key) {
            asked.key = Some(key);
        }
    }
}

/// Where the key of a group is used, as far as signers have reported. The active signer need not be a member any more.
/// `ignored`: pods (`namespace/name`) that do not sign with the key, by an operator's confirmation.
pub fn of(
    ctx: &Context,
    keys: &Reported,
    group: &FailoverGroup,
    active: Option<&str>,
    ignored: &BTreeSet<String>,
) -> KeyUse {
    let (known, members) = (keys.all().clone(), members(ctx));
    let allowed = allowed_by(ctx, &group.spec.network);
    let (namespace, own) = own_name(group);
    let pods = ctx.stores.pods.list();
    let of = |pod: &PodView| members.get(&(pod.namespace.clone(), pod.name.clone()));
    let users = pods.iter().filter_map(|pod| {
        let key = known.get(&pod.uid)?.key.as_ref()?;
        let name = format!("{}/{}", pod.namespace, pod.name);
        if !allowed.contains(&pod.namespace) || ignored.contains(&name) {
            return None;
        }
        let of = of(pod);
        let ours = of.filter(|(group, _)| *group == own && pod.namespace == namespace);
        Some(User {
            pod: name,
            member: ours.map(|(_, member)| member.as_str()),
            group: of.map(|(group, _)| format!("{}/{group}", pod.namespace)),
            is_active: active == Some(pod.uid.as_str()),
            chain: &key.chain,
            key: to_hex(&key.public),
        })
    });
    KeyUse::of(&group.spec.identity, group.spec.handover.gate.is_some(), &users.collect::<Vec<_>>())
}
