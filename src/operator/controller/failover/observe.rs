//! Collects everything that the decision about one group rests on: what [`reads`] has in every phase, what this process
//! remembers, and what only the phase of the record makes relevant.

use std::sync::atomic::Ordering;

use mainstay_core::{facts::Stop, pod::PodView};
use mainstay_resources::{FailoverGroup, SigningOrder};
use mainstay_signing::{
    Activation, HandOver, Height, HolderPod, Observed, Phase, Proof, RecentCommits, Record, SEAL_WITHIN, Share,
    handover, orders::queue::wanted,
};
use ring::rand::{SecureRandom, SystemRandom};

use super::{absence, key_check, memory::Watched, names::own_name, state::Controller};
use crate::{
    cluster::{
        self, Failed, JobOrder, Outcome, namespace::is_leaving, signing::Identity, signing_label::LabelledPod,
    },
    controller::context::Context,
};

mod external;
mod nodes;
mod orders;
mod reads;
mod shared_keys;
mod stopped;

use external::{Current, ExternalReads};
pub use nodes::{allowed_misses, head as read_head, share as read_share};
pub use orders::{is_open, open_order, request};
use reads::holder_pod;
pub use reads::{Reads, read_group, update_memory};
pub use stopped::proof;
use stopped::proof_of;

/// For so long after a revocation, only the seal is awaited (milliseconds): a signer reads its record twice a second.
const SEAL_FIRST: u64 = 600;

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
    /// For the other sites.
    pub report: Option<mainstay_signing::sites::SiteReport>,
}

impl Observation {
    /// The signing record, if there is one that can be read.
    pub fn record(&self) -> Option<&Record> {
        self.facts.record.as_ref().ok()?.as_ref()
    }

    /// Whether the current signing term is that of this pod.
    pub fn is_active(&self, pod: &PodView) -> bool {
        self.record().and_then(Record::holder).is_some_and(|holder| holder.pod.uid == pod.uid)
    }
}

/// The facts of [`Observed`] that only matter in one phase of the record. Those of other phases permit nothing.
#[derive(Default)]
struct PhaseFacts {
    holder: HolderPod,
    head: Option<Height>,
    automatic: bool,
    waited: u64,
    share: Option<Share>,
    proof: Option<Proof>,
    no_proof: String,
    external: ExternalReads,
    namespace_ends: bool,
    activation: Activation,
}

/// The head of the group's network, according to the references and the nodes of its namespace.
pub fn find_polled_head(ctx: &Context, group: &FailoverGroup) -> Option<u64> {
    ctx.fleet().head_in(group.metadata.namespace.as_deref()?, &group.spec.network)
}

/// Completes what was read of a group. `memory` has been updated with it.
pub async fn observe(
    of: &Controller,
    group: &FailoverGroup,
    memory: &mut Watched,
    reads: Reads,
) -> Result<Observation, Failed> {
    let window = reads.window();
    let key_check = key_check::check(of, group, &reads, &mut memory.key_check).await;
    let phase = match reads.record() {
        Some(record) => read_phase(of, group, memory, &reads, record).await?,
        None => PhaseFacts::default(),
    };
    let commits = match reads
        .record()
        .filter(|record| record.needs_absence() && !matches!(record.phase, Phase::Active(_)))
    {
        // A signer that runs seals within a second, and that is not kept waiting for nodes.
        Some(record) if record.holder().is_none() || phase.waited >= SEAL_FIRST => {
            absence::read(&of.ctx, group, &reads.pods, record, &mut memory.absence).await
        }
        _ => RecentCommits::Awaited,
    };
    let skips_chain = reads.declared.skips_chain;
    let beacon_clock = match reads.record() {
        Some(record) => memory.beacon_clock.find(&of.ctx, group, record).await,
        None => None,
    };
    let Reads { invalid, identity, orders, requests, pods, mut members, member_pods, next_keys, .. } = reads;
    if invalid.is_none() {
        memory.key.exclude_unfit(&mut members);
    }
    let (namespace, name) = own_name(group);
    let mut facts = Observed {
        schema_current: of.ctx.known.schema_current.load(Ordering::Acquire),
        namespace,
        group: name,
        invalid,
        record: identity.as_ref().map_or(Ok(None), |identity| identity.record.clone()),
        lost_record: last_signer(group),
        orders: requests,
        members,
        member_pods,
        next_hand_over: handover::of(&group.spec).unwrap_or(HandOver::Gate),
        next_keys,
        hands_over_memory: group.spec.handover.solana_identity.is_some(),
        beacon_clock,
        automatic: phase.automatic,
        key_elsewhere: memory.key.elsewhere().map(str::to_owned),
        key_in_pod: memory.key_in_pod.clone(),
        key_check,
        skips_chain,
        renewal: memory.renewal.find_offer(Some(0)),
        is_renewal_unverifiable: memory.renewal.ends_the_term,
        commits,
        punished: memory.is_punished(),
        last_signer: memory.last_signer(group).map(str::to_owned),
        holder: phase.holder,
        head: phase.head,
        window,
        proof: phase.proof,
        no_proof: phase.no_proof,
        share: phase.share.unwrap_or(Share::Unknown),
        waited: phase.waited,
        external: phase.external.facts,
        namespace_ends: phase.namespace_ends,
        activation: phase.activation,
        sites: None,
    };
    let mut report = None;
    if let Some(site) = of.find_site(group).filter(|_| facts.invalid.is_none()) {
        report = Some(site.complete(&of.ctx, group, &pods, &mut facts, memory).await?);
    } else if facts.needs_head() {
        facts.head = nodes::head(&of.ctx, &pods).await;
    }
    Ok(Observation {
        facts,
        identity,
        pods,
        orders,
        labelled: phase.external.labelled,
        job: phase.external.job,
        report,
    })
}

async fn read_phase(
    of: &Controller,
    group: &FailoverGroup,
    memory: &Watched,
    reads: &Reads,
    record: &Record,
) -> Result<PhaseFacts, Failed> {
    let (ctx, now, mut facts) = (&of.ctx, of.ctx.clock.mono(), PhaseFacts::default());
    let current = |holder| Current { of, group, memory, record, holder, orders: &reads.requests };
    match &record.phase {
        Phase::Active(holder) => {
            let pod = reads.pod(&holder.pod.member);
            facts.holder = holder_pod(group, record, holder, pod);
            if let HolderPod::Running { waiting } = &mut facts.holder {
                memory.waits(now).clone_into(waiting);
                facts.head = find_polled_head(ctx, group).map(Height);
                facts.external = external::activate(current(holder)).await?;
            } else if pod.is_none() {
                facts.automatic = is_automatic(ctx, group).await?;
            }
        }
        Phase::Revoking { holder, .. } => {
            facts.waited = memory.revoking_for(now);
            // The voting power matters only if the signer has not said what it signed last.
            if record.hand_over == HandOver::Gate
                && !record.is_tight()
                && !record.needs_absence()
                && facts.waited >= SEAL_WITHIN
            {
                facts.share = Some(nodes::share(ctx, &group.spec.identity, &reads.pods, 0).await);
            }
            if record.hand_over.is_claimed() {
                (facts.proof, facts.no_proof) =
                    proof_of(of, group, memory, record, holder, &reads.machine).await?;
            } else {
                facts.external = external::revoke(current(holder), facts.waited).await?;
            }
        }
        Phase::Fenced(_) => {
            facts.namespace_ends = is_leaving(&ctx.clients.actuator, &own_name(group).0).await?;
            // An order decides even during an emergency stop.
            let is_ordered = wanted(&reads.requests, record.term.epoch).is_some();
            facts.automatic = !is_ordered && is_automatic(ctx, group).await?;
            facts.activation = draw()?;
        }
    }
    Ok(facts)
}

/// How many heights a remote signer reserves, as administrators wrote it.
pub fn window(identity: Option<&Identity>) -> Option<i64> {
    Some(identity?.spec.as_ref().ok()?.window)
}

/// Who signed last with this identity by the status of the group, if it had a record.
fn last_signer(group: &FailoverGroup) -> Option<String> {
    let status = group.status.as_ref().filter(|status| status.identity.as_ref() == Some(&group.spec.identity))?;
    Some(status.holder.clone().unwrap_or_else(|| "no member".into()))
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
