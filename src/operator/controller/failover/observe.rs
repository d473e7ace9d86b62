//! Reads everything that the decision about one group rests on: live, and only what the phase of its record makes relevant.

use std::sync::atomic::Ordering;

use mainstay_core::{fleet::PodView, plan::Stop, signal::Mono};
use mainstay_resources::{FailoverGroup, SigningOrder};
use mainstay_signing::{
    Activation, HandOver, Height, Holder, HolderPod, Observed, Phase, Pod, Record, SEAL_WITHIN,
    candidates::Candidate,
    handover,
    key_set::additional_keys,
    mismatch,
    orders::queue::{ignored_pods, wanted},
    status::{State, Status},
};
use ring::rand::{SecureRandom, SystemRandom};

use super::{
    key_use,
    memory::Watched,
    names::{own_name, pod_of},
    state::Controller,
};
use crate::{
    cluster::{
        self, Failed, JobOrder, Outcome,
        namespace::is_leaving,
        read_pod,
        signing::{Identity, read_identity},
        signing_label::LabelledPod,
    },
    controller::context::Context,
};

mod external;
mod nodes;
mod orders;
mod shared_keys;
mod stopped;

use external::Current;
pub use nodes::{allowed_misses, head};
pub use orders::{is_open, open_order, request};
use shared_keys::find_shared_keys;
pub use stopped::proof;
use stopped::{Machines, proof_of};

/// What was read, and what can be written because of it.
pub struct Observation {
    /// What the decision rests on.
    pub facts: Observed,
    /// The identity, with its resourceVersion.
    pub identity: Option<Identity>,
    /// The pods of the members, by the names of the members.
    pub pods: Vec<(String, PodView)>,
    pub orders: Vec<SigningOrder>,
    /// The pods that the Service of the signer leads to.
    pub labelled: Vec<LabelledPod>,
    /// The owner's job that can be run now.
    pub job: Option<JobOrder>,
}

impl Observation {
    /// The signing record, if there is one that can be read.
    pub fn record(&self) -> Option<&Record> {
        self.facts.record.as_ref().ok()?.as_ref()
    }

    fn pod(&self, member: &str) -> Option<&PodView> {
        self.pods.iter().find(|(name, _)| name == member).map(|(_, pod)| pod)
    }
}

/// Reads what there is to know about a group now. `written`: its identity, if this process has just written it.
pub async fn observe(
    of: &Controller,
    group: &FailoverGroup,
    memory: &mut Watched,
    written: Option<Box<Identity>>,
) -> Result<Observation, Failed> {
    let (ctx, actuator) = (&of.ctx, &of.ctx.clients.actuator);
    let (namespace, name) = own_name(group);
    let mut identity = match written {
        Some(identity) => Some(*identity),
        None => read_identity(actuator, &group.spec.identity).await?,
    };
    let invalid = invalid(ctx, group, identity.as_ref());
    // The group that the identity names answers the orders about it.
    let answers = invalid.is_none() || !orders::are_for_another(ctx, group);
    let orders = if answers { orders::open(ctx, &namespace, &group.spec.identity).await? } else { Vec::new() };
    let facts = Observed {
        schema_current: ctx.known.schema_current.load(Ordering::Acquire),
        namespace: namespace.clone(),
        group: name,
        orders: orders.iter().map(|order| request(ctx, order)).collect(),
        ..Observed::default()
    };
    let mut seen =
        Observation { facts, identity: None, pods: Vec::new(), orders, labelled: Vec::new(), job: None };
    let now = ctx.clock.mono();
    seen.pods = pods(ctx, &namespace, group).await?;
    seen.facts.members = candidates(ctx, group, &seen.pods, now);
    if invalid.is_some() {
        seen.facts.invalid = invalid;
        return Ok(seen);
    }
    if let Some(Err(why)) = identity.as_mut().map(|identity| &mut identity.record) {
        why.later |= ctx.known.schema_later.load(Ordering::Relaxed);
    }
    seen.facts.record = identity.as_ref().map_or(Ok(None), |identity| identity.record.clone());
    seen.facts.window = window(identity.as_ref()).and_then(|window| u64::try_from(window).ok()).unwrap_or(0);
    let spec = identity.as_ref().and_then(|identity| identity.spec.as_ref().ok());
    seen.facts.next_keys = spec.map(|spec| additional_keys(&group.spec.identity, spec)).unwrap_or_default();
    seen.identity = identity;
    if let Some(record) = seen.record() {
        memory.note(record, now);
    }
    let holder = seen.record().and_then(Record::holder).cloned();
    let active = holder.as_ref().map(|holder| holder.pod.uid.as_str());
    let may_begin =
        holder.is_none() && seen.record().is_some() && seen.facts.members.iter().any(|one| one.rank.is_ok());
    let shared = find_shared_keys(ctx, &group.spec.identity, &seen.facts.next_keys, may_begin).await?;
    let used = key_use::of(ctx, &of.keys, group, active, &ignored_pods(&seen.facts.orders));
    memory.key = match shared {
        Some(why) => used.shared(why),
        None => used,
    };
    seen.facts.key_elsewhere = memory.key.elsewhere().map(str::to_owned);
    memory.key.exclude_unfit(&mut seen.facts.members);
    let uids: Vec<_> = seen.pods.iter().map(|(_, pod)| pod.uid.clone()).collect();
    seen.facts.punished = memory.is_punished(ctx.fleet().punished_at(&group.spec.network, &uids, now));
    seen.facts.last_signer = memory.last_signer(group).map(str::to_owned);
    seen.facts.lost_record = last_signer(group);
    seen.facts.next_hand_over = handover::of(&group.spec).unwrap_or(HandOver::Gate);
    seen.facts.hands_over_memory = group.spec.handover.solana_identity.is_some();
    if let Some(record) = seen.record().cloned() {
        let machine = of.watch_machine(&record, memory).await?;
        by_phase(of, group, memory, &record, machine, &mut seen).await?;
    }
    Ok(seen)
}

/// What only matters in one phase of the record.
async fn by_phase(
    of: &Controller,
    group: &FailoverGroup,
    memory: &mut Watched,
    record: &Record,
    machine: Machines,
    seen: &mut Observation,
) -> Result<(), Failed> {
    let (ctx, now) = (&of.ctx, of.ctx.clock.mono());
    let namespace = seen.facts.namespace.clone();
    match &record.phase {
        Phase::Active(holder) => {
            let member = &holder.pod.member;
            seen.facts.holder = holder_pod(group, record, holder, seen.pod(member));
            if let HolderPod::Running { waiting } = &mut seen.facts.holder {
                if holder.boot.is_some() {
                    memory.saw_waiting(waiting, now);
                }
                memory.waits(now).clone_into(waiting);
                let network = ctx.fleet().network(&group.spec.network, now);
                seen.facts.head = network.and_then(|network| network.head).map(|head| Height(head.height));
                external::activate(Current { of, group, memory, record, holder }, seen).await?;
            } else if seen.pod(member).is_none() {
                seen.facts.automatic = is_automatic(ctx, group).await?;
            }
        }
        Phase::Revoking { holder, .. } => {
            let waited = memory.revoking_for(now);
            seen.facts.waited = waited;
            // The voting power matters only if the signer has not said what it signed last.
            if record.hand_over == HandOver::Gate && !record.is_tight() && waited >= SEAL_WITHIN {
                seen.facts.share = nodes::share(ctx, &group.spec.identity, &seen.pods).await;
            }
            if record.hand_over.is_claimed() {
                (seen.facts.proof, seen.facts.no_proof) =
                    proof_of(of, group, memory, record, holder, &machine).await?;
            } else {
                external::revoke(Current { of, group, memory, record, holder }, seen).await?;
            }
        }
        Phase::Fenced(_) => {
            seen.facts.namespace_ends = is_leaving(&ctx.clients.actuator, &namespace).await?;
            // An order decides even during an emergency stop.
            let is_ordered = wanted(&seen.facts.orders, record.term.epoch).is_some();
            seen.facts.automatic = !is_ordered && is_automatic(ctx, group).await?;
            seen.facts.activation = draw()?;
        }
    }
    Ok(())
}

/// How many heights a remote signer reserves, as administrators wrote it.
pub fn window(identity: Option<&Identity>) -> Option<i64> {
    Some(identity?.spec.as_ref().ok()?.window)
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

/// Who signed last with this identity by the status of the group, if it had a record.
fn last_signer(group: &FailoverGroup) -> Option<String> {
    let status = group.status.as_ref().filter(|status| status.identity.as_ref() == Some(&group.spec.identity))?;
    Some(status.holder.clone().unwrap_or_else(|| "no member".into()))
}

async fn pods(ctx: &Context, namespace: &str, group: &FailoverGroup) -> Result<Vec<(String, PodView)>, Failed> {
    let mut pods = Vec::new();
    for member in &group.spec.members {
        let read = read_pod(&ctx.clients.actuator, namespace, &pod_of(member)).await?;
        pods.extend(read.map(|pod| (member.name.clone(), pod)));
    }
    Ok(pods)
}

fn candidates(ctx: &Context, group: &FailoverGroup, pods: &[(String, PodView)], now: Mono) -> Vec<Candidate> {
    let fleet = ctx.fleet();
    let candidate = |(member, pod): &(String, PodView)| {
        let node = pod.node.clone().unwrap_or_default();
        let of = Pod { member: member.clone(), uid: pod.uid.clone(), node };
        Candidate { pod: of.into(), rank: fleet.standby(pod, &group.spec.standby, now) }
    };
    pods.iter().map(candidate).collect()
}

fn holder_pod(group: &FailoverGroup, record: &Record, holder: &Holder, pod: Option<&PodView>) -> HolderPod {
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

/// Whether another member may take over without an operator: not during an emergency stop.
async fn is_automatic(ctx: &Context, group: &FailoverGroup) -> Result<bool, Failed> {
    if !group.spec.automatic {
        return Ok(false);
    }
    let stop = cluster::read_stop(&ctx.clients.actuator, &ctx.installation.stop).await;
    Ok(stop? == Stop::Go)
}

fn draw() -> Result<Activation, Failed> {
    let mut bytes = [0; 16];
    let drawn = SystemRandom::new().fill(&mut bytes);
    let outcome = |_| Outcome::Unknown("the system provides none".into());
    drawn.map_err(|error| Failed { doing: "draw a random number", outcome: outcome(error) })?;
    Ok(Activation(u128::from_be_bytes(bytes)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_record_of_the_same_identity_can_be_lost() {
        let mut group = super::super::names::group(&json!({"gate": {}}));
        assert_eq!(last_signer(&group), None);
        for (identity, expected) in [("hub-1.k", Some("b")), ("hub-1.j", None)] {
            group.status = serde_json::from_value(json!({"holder": "b", "identity": identity})).unwrap();
            assert_eq!(last_signer(&group).as_deref(), expected);
        }
    }
}
