//! What is read of a group in every phase of its record, and what this process remembers of it.

use std::{collections::BTreeSet, sync::atomic::Ordering};

use mainstay_core::{
    plan::steps::failover::fitness::{find_punishment, rank_standby},
    pod::PodView,
    signal::Mono,
};
use mainstay_resources::{FailoverGroup, SigningOrder};
use mainstay_signing::{
    HandOver, Holder, HolderPod, Phase, Pod, Record,
    candidates::Candidate,
    finalizer::{MemberPod, is_missing, may_go},
    handover,
    key_check::Declared,
    key_set::additional_keys,
    mismatch,
    orders::queue::{Request, activation_of, ignored_pods},
    status::{State, Status},
};

use super::{
    super::{
        key_use::{self, Occasion},
        memory::Watched,
        names::{own_name, pod_names},
        state::Controller,
    },
    orders,
    shared_keys::find_shared_keys,
    stopped::Machines,
};
use crate::{
    cluster::{
        Failed, read_pod,
        signer_pod::read_signer_pod,
        signing::{Identity, read_identity},
    },
    controller::context::Context,
};

pub struct Reads {
    /// Why the group cannot be served. Then only its orders and pods are read.
    pub invalid: Option<Status>,
    /// The identity of a group that can be served.
    pub identity: Option<Identity>,
    pub orders: Vec<SigningOrder>,
    /// The same orders for the decision.
    pub requests: Vec<Request>,
    /// What the `init` or `adopt` says whose first term has not begun.
    pub declared: Declared,
    /// The pods of the members, by the names of the members.
    pub pods: Vec<(String, PodView)>,
    pub members: Vec<Candidate>,
    pub member_pods: Vec<MemberPod>,
    /// The keys of the next signing term beside that of the identity.
    pub next_keys: BTreeSet<String>,
    /// Which other identity has one of its keys.
    pub shared_keys: Option<String>,
    pub machine: Machines,
}

impl Reads {
    pub fn record(&self) -> Option<&Record> {
        self.identity.as_ref()?.readable()
    }

    /// How many heights a remote signer reserves; zero if that is unknown.
    pub fn window(&self) -> u64 {
        super::window(self.identity.as_ref()).and_then(|window| u64::try_from(window).ok()).unwrap_or(0)
    }

    pub fn ignored_pods(&self) -> BTreeSet<String> {
        ignored_pods(&self.requests).into_iter().chain(self.declared.ignored_pods.clone()).collect()
    }

    /// Why pods have to be asked for their keys before the decision.
    pub fn key_occasion(&self) -> Option<Occasion> {
        self.identity.as_ref()?;
        let executed = self.record().map(|record| record.term.activation);
        let begins =
            |order: &Request| Declared::by(&order.spec).is_some() && Some(activation_of(&order.uid)) != executed;
        if self.requests.iter().any(begins) {
            return Some(Occasion::Order);
        }
        self.record()
            .filter(|record| record.awaits_first_term() && record.shut.is_none())
            .map(|_| Occasion::FirstTerm)
    }

    pub fn pod(&self, member: &str) -> Option<&PodView> {
        self.pods.iter().find(|(name, _)| name == member).map(|(_, pod)| pod)
    }
}

/// Reads a group live. `written`: its identity, if this process has just written it.
pub async fn read_group(
    of: &Controller,
    group: &FailoverGroup,
    written: Option<Box<Identity>>,
    memory: &mut Watched,
) -> Result<Reads, Failed> {
    let (ctx, name, namespace) = (&of.ctx, &group.spec.identity, own_name(group).0);
    let mismatch = group.has_sites().then(|| super::super::sites::find_mismatch(of, group)).flatten();
    let read = match (mismatch, of.find_site(group), written) {
        (Some(why), ..) => Err(Status::new(State::Invalid, why)),
        (_, Some(site), _) => site.read(ctx, group, &mut memory.sites).await.map(Some),
        (.., Some(identity)) => Ok(Some(*identity)),
        (.., None) => Ok(read_identity(&ctx.clients.actuator, name).await?),
    };
    let invalid = match &read {
        Ok(identity) => invalid(ctx, group, identity.as_ref()),
        Err(status) => Some(status.clone()),
    };
    let mut identity = read.ok().flatten().filter(|_| invalid.is_none());
    if let Some(Err(why)) = identity.as_mut().map(|identity| &mut identity.record) {
        why.later |= ctx.known.schema_later.load(Ordering::Relaxed);
    }
    // The group that the identity names answers the orders about it.
    let answers = invalid.is_none() || !orders::are_for_another(ctx, group);
    let orders = if answers { orders::open(ctx, &namespace, name).await? } else { Vec::new() };
    let requests = orders.iter().map(|order| orders::request(ctx, order)).collect();
    let pods = pods(of, &namespace, group).await?;
    let members = candidates(ctx, group, &pods, ctx.clock.mono());
    let member_pods = match identity.as_ref().map(|identity| &identity.record) {
        Some(Ok(record)) => member_pods(ctx, group, record.as_ref()).await?,
        Some(Err(_)) | None => Vec::new(),
    };
    let record = identity.as_ref().and_then(Identity::readable);
    let spec = identity.as_ref().and_then(|identity| identity.spec.as_ref().ok());
    let next_keys = spec.map_or_default(|spec| additional_keys(name, spec));
    let may_begin =
        record.is_some_and(|record| record.holder().is_none()) && members.iter().any(|one| one.rank.is_ok());
    let shared_keys = find_shared_keys(ctx, name, &next_keys, may_begin).await?;
    let adopted = record.filter(|record| record.awaits_first_term());
    let declared = adopted.and_then(|record| orders::find_declared(ctx, record)).unwrap_or_default();
    // Last, because the time of this read is remembered.
    let machine = match record {
        Some(record) => of.read_signer_machine(record).await?,
        None => None,
    };
    Ok(Reads {
        invalid,
        identity,
        orders,
        requests,
        declared,
        pods,
        members,
        member_pods,
        next_keys,
        shared_keys,
        machine,
    })
}

/// Remembers what was just read: since when something holds, and what counts only if it is seen twice.
pub fn update_memory(of: &Controller, group: &FailoverGroup, reads: &Reads, memory: &mut Watched) {
    let Some(identity) = &reads.identity else { return };
    let (ctx, now, record) = (&of.ctx, of.ctx.clock.mono(), reads.record());
    if let Some(record) = record {
        memory.note(record, now);
        memory.note_claims(record, super::find_polled_head(ctx, group));
        of.note_machine(record, &reads.machine, memory);
        if let Phase::Active(holder @ Holder { boot: Some(_), .. }) = &record.phase
            && let HolderPod::Running { waiting } =
                holder_pod(group, record, holder, reads.pod(&holder.pod.member))
        {
            memory.saw_waiting(&waiting, now);
        }
    }
    if identity.record.is_ok() {
        memory.finalizer_removed = is_missing(record, &reads.member_pods);
    }
    let active = record.and_then(Record::holder).map(|holder| holder.pod.uid.as_str());
    let used = key_use::of(ctx, &of.keys, group, active, &reads.next_keys, &reads.ignored_pods());
    memory.key_in_pod = used.elsewhere().map(str::to_owned);
    memory.key = match reads.shared_keys.clone() {
        Some(why) => used.shared(why),
        None => used,
    };
    let uids: Vec<_> = reads.pods.iter().map(|(_, pod)| pod.uid.clone()).collect();
    memory.saw_punishment(find_punishment(&ctx.fleet(), &group.spec.network, &uids, now));
}

/// Why a group cannot be served, if it contradicts its identity or its network.
fn invalid(ctx: &Context, group: &FailoverGroup, identity: Option<&Identity>) -> Option<Status> {
    let name = &group.spec.identity;
    let invalid = |why: String| Some(Status::new(State::Invalid, why));
    let Some(identity) = identity else {
        return invalid(format!("there is no SigningIdentity {name}: an administrator has to create it"));
    };
    let own = own_name(group);
    let network = ctx.stores.networks.get("", &group.spec.network);
    if let Some(network) = &network
        && !network.spec.allowed_namespaces.contains(&own.0)
    {
        return invalid(format!("the network {} does not admit the namespace {}", group.spec.network, own.0));
    }
    let spec = match &identity.spec {
        Ok(spec) => spec,
        Err(why) => {
            let why = format!("SigningIdentity {name} cannot be read: {why}: an administrator has to correct it");
            return Some(Status::new(State::IdentityUnreadable, why));
        }
    };
    let chain = network.as_ref().map(|network| network.spec.chain_id.as_str());
    let why = mismatch((&own.0, &own.1), &group.spec, spec, chain);
    why.or_else(|| handover::of(&group.spec).err()).and_then(invalid)
}

/// Only those of this site.
async fn pods(of: &Controller, namespace: &str, group: &FailoverGroup) -> Result<Vec<(String, PodView)>, Failed> {
    let site = of.find_site(group).map(|site| &site.name);
    let here = group.spec.members.iter().filter(|member| member.site.as_ref() == site);
    let reads =
        here.filter_map(|member| Some((member.name.clone(), member.pod_name()?))).map(async |(member, pod)| {
            Ok::<_, Failed>(read_pod(&of.ctx.clients.actuator, namespace, &pod).await?.map(|pod| (member, pod)))
        });
    Ok(futures::future::try_join_all(reads.collect::<Vec<_>>()).await?.into_iter().flatten().collect())
}

fn candidates(ctx: &Context, group: &FailoverGroup, pods: &[(String, PodView)], now: Mono) -> Vec<Candidate> {
    let fleet = ctx.fleet();
    let candidate = |(member, pod): &(String, PodView)| {
        let node = pod.node.clone().unwrap_or_default();
        let of = Pod { member: member.clone(), uid: pod.uid.clone(), node };
        Candidate { pod: of.into(), rank: rank_standby(&fleet, pod, &group.spec.standby, now) }
    };
    pods.iter().map(candidate).collect()
}

pub fn holder_pod(group: &FailoverGroup, record: &Record, holder: &Holder, pod: Option<&PodView>) -> HolderPod {
    match pod {
        // A launcher's signing term is over although its pod is there, once it is sealed or the pod is being deleted. The
        // finalizer keeps such a pod until its end is proven, and its successor is not created before.
        Some(pod) if pod.uid == holder.pod.uid => {
            let launched = matches!(record.hand_over, HandOver::Launcher(..));
            if launched && (record.sealed.is_some() || pod.terminating) {
                return HolderPod::Replaced;
            }
            HolderPod::Running { waiting: pod.waiting_reason.clone() }
        }
        Some(_) => HolderPod::Replaced,
        None if group.spec.members.iter().any(|member| member.name == holder.pod.member) => HolderPod::Gone,
        None => HolderPod::NoMember,
    }
}

/// The pods of members that have the finalizer, or need it.
async fn member_pods(
    ctx: &Context,
    group: &FailoverGroup,
    record: Option<&Record>,
) -> Result<Vec<MemberPod>, Failed> {
    let (namespace, mut pods) = (own_name(group).0, Vec::new());
    for (_, name) in pod_names(group) {
        // A pod that was created before the group changed its `handover` has the finalizer, too.
        let is_going = || ctx.stores.pods.get(&namespace, &name).is_some_and(|pod| pod.terminating);
        if !group.spec.handover.needs_latch() && !is_going() {
            continue;
        }
        let Some(pod) = read_signer_pod(&ctx.clients.actuator, &namespace, &name).await? else { continue };
        // The other records are read only for a pod that could be released.
        let could_go = pod.is_held() && may_go(record, &pod.uid);
        let is_named_elsewhere = !could_go || is_named_by_another(ctx, group, &pod.uid).await?;
        pods.push(MemberPod { name, pod, is_named_elsewhere });
    }
    Ok(pods)
}

/// Whether the record of another identity of this namespace may name a pod.
async fn is_named_by_another(ctx: &Context, group: &FailoverGroup, uid: &str) -> Result<bool, Failed> {
    let namespace = own_name(group).0;
    let identities = ctx.stores.failover.iter().flat_map(|stores| stores.identities.list());
    let others = identities.filter(|one| one.spec.namespace == namespace);
    for name in others.filter_map(|one| one.metadata.name.clone()).filter(|name| *name != group.spec.identity) {
        let Some(other) = read_identity(&ctx.clients.actuator, &name).await? else { continue };
        // A record that cannot be read may name it.
        if other.record.is_err() || !may_go(other.readable(), uid) {
            return Ok(true);
        }
    }
    Ok(false)
}
