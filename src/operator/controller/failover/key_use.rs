//! Asks the signers of a chain which key they sign with, in every Network of its chain id. Behind a remote signer that is the
//! key of the remote signer.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures::{StreamExt, stream};
use kube::Resource;
use mainstay_core::{
    encoding::{to_hex, to_lower_hex},
    fleet::ChainPod,
    pod::PodView,
    policy::NetworkPlan,
    signal::Mono,
};
use mainstay_resources::reported::{ConditionType, EventAction, EventReason};
use mainstay_resources::{FailoverGroup, Family, policy::Role};
use mainstay_signing::{
    finalizer::LABEL,
    key_use::{KeyUse, User},
    split,
    who_signs::after,
};
use mainstay_telemetry::{cometbft::SigningKey, key_activity::read_own_key};
use parking_lot::Mutex;

use super::{
    memory::Watched,
    names::{own_name, pod_names},
};
use crate::{
    cluster::event,
    controller::{
        chain_nodes::{default_url, watched_url},
        context::Context,
    },
};

/// The time between two requests to a signer (milliseconds).
const EVERY: u64 = 15_000;
const AT_ONCE: usize = 128;
/// As many as one order can ignore.
const MOST_UNANSWERED: usize = 16;

/// How much depends on the answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Occasion {
    /// Signers are asked when it is time, and nothing waits for them.
    Routine,
    /// The same, and those that have never answered are asked again and awaited.
    FirstTerm,
    /// For an `init` or `adopt`, every watched pod is asked now: a jailed validator looks like a full node.
    Order,
}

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

/// The first call of a process always waits for the answers: nothing is known before.
pub async fn ask(
    ctx: &Arc<Context>,
    keys: &Reported,
    group: &FailoverGroup,
    memory: &mut Watched,
    occasion: Occasion,
) {
    let now = ctx.clock.mono();
    let waits = memory.keys_asked.is_none() || occasion != Occasion::Routine;
    if !waits && memory.keys_asked.is_some_and(|asked| now.since(asked) < EVERY) {
        return;
    }
    let Some(chain) = ctx.fleet().network_plan(&group.spec.network) else { return };
    memory.keys_asked = Some(now);
    let mut due = list_urls(ctx, keys, group, &chain, occasion);
    // A pod that another group has just asked is skipped.
    due.retain(|uid, _| {
        let mut known = keys.0.lock();
        let is_late = |asked: &Asked| now.since(asked.at) >= EVERY || (waits && asked.key.is_none());
        let is_due = occasion == Occasion::Order || known.get(uid).is_none_or(is_late);
        if is_due {
            known.entry(uid.clone()).or_insert(Asked { at: now, key: None }).at = now;
        }
        is_due
    });
    let asking = ask_all(Arc::clone(ctx), keys.clone(), chain.family, due);
    if waits {
        asking.await;
    } else {
        tokio::spawn(asking);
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
    ctx.stores.networks.get("", network).map_or_default(|of| of.spec.allowed_namespaces.clone())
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

/// The namespaces that any Network of the chain admits.
fn allowed_on_chain(ctx: &Context, network: &str) -> BTreeSet<String> {
    let chain = ctx.stores.networks.get("", network).map(|network| network.spec.chain_id.clone());
    let same = ctx.stores.networks.list().into_iter().filter(|other| Some(&other.spec.chain_id) == chain.as_ref());
    same.flat_map(|other| other.spec.allowed_namespaces.clone()).collect()
}

/// Whether a pod can say which key it has, and that matters. Every sentry of an external signer reports its key.
fn can_report(group: &FailoverGroup, watched: &ChainPod<'_>) -> bool {
    watched.api().is_some()
        && watched.policy.family != Family::EthereumConsensus
        && (group.spec.handover.label.is_none() || watched.policy.role == Role::Validator)
}

/// The pods (uids) that may sign on this chain, in a group or not, with their URLs.
fn list_urls(
    ctx: &Context,
    keys: &Reported,
    group: &FailoverGroup,
    chain: &NetworkPlan,
    occasion: Occasion,
) -> BTreeMap<String, String> {
    let (members, allowed, pods) = (members(ctx), allowed_on_chain(ctx, &chain.name), ctx.stores.pods.list());
    // A pod that has ended signs nothing, and its address may belong to another pod.
    let running = || pods.iter().filter(|pod| !pod.finished);
    let here: BTreeSet<&str> = running().map(|pod| pod.uid.as_str()).collect();
    keys.0.lock().retain(|uid, _| here.contains(uid.as_str()));
    let is_signer = |pod: &&Arc<PodView>| {
        allowed.contains(&pod.namespace)
            && (pod.labels.contains_key(LABEL) || members.contains_key(&(pod.namespace.clone(), pod.name.clone())))
    };
    let signers = running().filter(is_signer);
    let mut urls: BTreeMap<_, _> =
        signers.filter_map(|pod| Some((pod.uid.clone(), default_url(pod, chain.family)?))).collect();
    let is_own = |key: &SigningKey| group.spec.identity.ends_with(&to_lower_hex(&key.public));
    let had_key =
        |uid: &String| keys.0.lock().get(uid).is_some_and(|asked| asked.key.as_ref().is_some_and(is_own));
    for watched in ctx.fleet().pods_of_chain(chain, None) {
        let uid = &watched.pod.uid;
        if can_report(group, &watched) && (occasion == Occasion::Order || watched.signs() || had_key(uid)) {
            urls.extend(watched_url(ctx, &watched).map(|url| (uid.clone(), url)));
        }
    }
    urls
}

async fn ask_all(ctx: Arc<Context>, keys: Reported, family: Family, urls: BTreeMap<String, String>) {
    let (ctx, keys) = (&ctx, &keys);
    let ask = |(uid, url): (String, String)| async move {
        if let Some(key) = read_own_key(&ctx.probes, &url, family).await {
            keys.0.lock().entry(uid).and_modify(|asked| asked.key = Some(key));
        }
    };
    stream::iter(urls).for_each_concurrent(AT_ONCE, ask).await;
}

fn full_name(pod: &PodView) -> String {
    format!("{}/{}", pod.namespace, pod.name)
}

/// A member's node takes another key mostly with a new template.
fn describe_release(pod: &PodView) -> Option<String> {
    // A member may have no policy that says which container is the node.
    let servers = pod.details.containers.iter().filter(|of| !of.is_sidecar && !of.ports.is_empty());
    let images: Vec<_> = servers.map(|container| &*container.image).collect();
    let revision = pod.revision()?;
    (!images.is_empty()).then(|| format!(" with revision {revision} and {}", images.join(", ")))
}

/// The watched validators outside of all groups whose keys are unknown: one that is down may come back with this key.
pub fn list_unanswered(
    ctx: &Context,
    keys: &Reported,
    group: &FailoverGroup,
    chain: &NetworkPlan,
    ignored: &BTreeSet<String>,
) -> Vec<String> {
    let (members, fleet) = (members(ctx), ctx.fleet());
    let is_unknown = |watched: &ChainPod<'_>| {
        let pod = watched.pod;
        watched.signs()
            && can_report(group, watched)
            && !members.contains_key(&(pod.namespace.clone(), pod.name.clone()))
            && keys.0.lock().get(&pod.uid).is_none_or(|asked| asked.key.is_none())
    };
    let unknown = fleet.pods_of_chain(chain, None).into_iter().filter(is_unknown);
    let unknown: BTreeSet<_> = unknown.map(|watched| full_name(watched.pod)).collect();
    unknown.difference(ignored).take(MOST_UNANSWERED).cloned().collect()
}

/// A validator client of Ethereum does not report its keys, but its policy may list them. Returns the pods (uids)
/// of such policies that have one of `keys` and no member of the group.
fn list_declared_users(ctx: &Context, group: &FailoverGroup, keys: &BTreeSet<&str>) -> BTreeSet<String> {
    let (fleet, namespace) = (ctx.fleet(), own_name(group).0);
    let chain = fleet.network_plan(&group.spec.network).filter(|chain| chain.family == Family::EthereumConsensus);
    let mut pods = chain.map_or_default(|chain| fleet.pods_of_chain(&chain, None));
    pods.retain(|watched| {
        watched.declared_keys().any(|key| keys.contains(key.to_lowercase().trim_start_matches("0x")))
    });
    let is_member =
        |pod: &PodView| pod.namespace == namespace && pod_names(group).any(|(_, name)| name == pod.name);
    let own: BTreeSet<_> =
        pods.iter().filter(|watched| is_member(watched.pod)).map(|watched| &watched.policy.id.uid).collect();
    pods.iter()
        .filter(|watched| !own.contains(&watched.policy.id.uid))
        .map(|watched| watched.pod.uid.clone())
        .collect()
}

/// Where the key of a group is used, as far as signers have reported. The active signer need not be a member any more.
/// `ignored`: pods (`namespace/name`) that do not sign with the key, by an operator's confirmation.
pub fn of(
    ctx: &Context,
    keys: &Reported,
    group: &FailoverGroup,
    active: Option<&str>,
    additional_keys: &BTreeSet<String>,
    ignored: &BTreeSet<String>,
) -> KeyUse {
    let (known, members) = (keys.0.lock().clone(), members(ctx));
    let Some((chain, own_key)) = split(&group.spec.identity) else { return KeyUse::Unknown };
    let all_keys = additional_keys.iter().map(String::as_str).chain([own_key]).collect();
    let declared = list_declared_users(ctx, group, &all_keys);
    let allowed = allowed_on_chain(ctx, &group.spec.network);
    let (namespace, own) = own_name(group);
    let pods = ctx.stores.pods.list();
    let of = |pod: &PodView| members.get(&(pod.namespace.clone(), pod.name.clone()));
    // Its key may be on its own volume, and it signs as soon as it has synced.
    let is_fenced = group.status.as_ref().is_some_and(|status| status.fence.is_some());
    let former = is_fenced.then(|| super::migration::find_former(ctx, group)).flatten();
    let revived: BTreeSet<_> =
        former.iter().flat_map(|(_, pods)| pods).filter(|pod| !pod.finished).map(|pod| &pod.uid).collect();
    let users = pods.iter().filter_map(|pod| {
        let (chain, key, source) = if declared.contains(&pod.uid) {
            (&*chain, own_key.to_owned(), " (by the validators that its policy lists)")
        } else if revived.contains(&pod.uid) {
            (
                &*chain,
                own_key.to_owned(),
                " (of the validator that this group replaces: scale it to zero, also in Git)",
            )
        } else {
            let key = known.get(&pod.uid)?.key.as_ref()?;
            (key.chain.as_str(), to_hex(&key.public), "")
        };
        let name = full_name(pod);
        if !allowed.contains(&pod.namespace) || ignored.contains(&name) {
            return None;
        }
        let of = of(pod);
        let ours = of.filter(|(group, _)| *group == own && pod.namespace == namespace);
        Some(User {
            pod: name + source + &ours.and_then(|_| describe_release(pod)).unwrap_or_default(),
            member: ours.map(|(_, member)| member.as_str()),
            group: of.map(|(group, _)| format!("{}/{group}", pod.namespace)),
            is_active: active == Some(pod.uid.as_str()),
            chain,
            key,
        })
    });
    KeyUse::of(&group.spec.identity, group.spec.handover.gate.is_some(), &users.collect::<Vec<_>>())
}
