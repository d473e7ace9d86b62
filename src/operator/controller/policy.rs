//! Reconciles a policy: decides about each target, writes journal entries and reports the status.

use std::{collections::BTreeSet, sync::Arc};

use mainstay_core::{
    facts::{Blocked, Live, PeerView},
    incident::Incidents,
    plan::{
        self, Decision, DecisionContext, Guard, Hours, Outlook, Proposal, Refusal, Step, propose,
        steps::{About, acted_at},
    },
    policy::Policy,
    remediation::entry::entry,
    signal::{Mono, Now, Server},
    snapshot::{PolicySnapshot, Target},
};
use mainstay_resources::{LedgerSeat, NetworkLedgerSpec, NodeRemediation, Phase, policy::Mode};

use super::{
    context::{Context, key_of},
    large_policies,
    peers::Others,
    report::{self, Decided},
};
use crate::cluster::{self, journal, watch::Key};

/// Longest interval between reconciles of a policy (milliseconds).
const TICK: u64 = 30_000;
/// Interval while a step is pending (milliseconds).
const SOON: u64 = 2_000;
/// Shortest interval while a guard is about to end (milliseconds).
const AT_ONCE: u64 = 250;
/// An outlook evaluates the guards of every step, and a status has only the first incidents.
const MOST_OUTLOOKS: usize = 256;
const NO_LEADER: &str = "no replica of Mainstay can renew the leader lease: check the API server";

/// Reconciles one policy. Returns after how long to do so again (milliseconds).
pub async fn reconcile(ctx: Arc<Context>, key: Key) -> Option<u64> {
    if !ctx.alerts() {
        *ctx.known.incidents.lock() = Incidents::default();
        return None;
    }
    let now = ctx.now();
    let Some(object) = ctx.stores.policies.get(&key.namespace, &key.name) else {
        ctx.known.incidents.lock().forget(&key);
        ctx.known.service_obstacles.forget_policy(&key);
        ctx.known.dependent_services.forget_policy(&key);
        ctx.known.eviction_obstacles.forget_policy(&key);
        ctx.known.written_at.lock().remove(&key);
        ctx.known.growth_trials.forget(&key);
        let Some(invalid) = ctx.stores.policies.unreadable(&key.namespace, &key.name) else {
            ctx.notifier.end_all(&report::owner(&key.namespace, &key.name), now.wall.timestamp());
            return None;
        };
        if ctx.installation.shards.own.is_none() {
            report::unreadable_policy(&ctx, &invalid, now).await;
        }
        return Some(TICK);
    };
    if ctx.is_of_another_shard(&object.spec.network) {
        ctx.notifier.end_all(&report::owner(&key.namespace, &key.name), now.wall.timestamp());
        return Some(TICK);
    }
    let object = ctx.reports.complete_policy(&key, object);
    // The first reconcile of a process may come before its sync has seen the status.
    ctx.fleet().resume_policy(&key, &object.status.clone().unwrap_or_default(), now);
    if ctx.fleet().is_resuming(&key, now.mono) {
        return Some(SOON / 2);
    }
    let Some(mut snapshot) = ctx.snapshot(&key, now) else {
        report::not_evaluated(&ctx, &object, now);
        return Some(TICK);
    };
    let mut journal = journal_of(&ctx, &snapshot);
    // Without a leader, no repair is under way.
    let leads = ctx.leads();
    journal.retain(|entry| leads || entry.phase().is_final() || entry.phase() == Phase::AwaitingApproval);
    snapshot.note_journal(&journal, now);
    super::inspection::wake(&ctx, &snapshot, &journal, now.mono);
    report::observe(&ctx, &object, &mut snapshot, now).await;
    if leads && large_policies::rotates_in_batches(&snapshot) {
        ctx.read_owners_of_suspects(&snapshot).await;
    }
    if large_policies::waits_for_siblings(&ctx, &snapshot) && has_just_failed(&ctx, &key, now.mono) {
        return Some(SOON);
    }
    let (decided, again) = if leads {
        decide(&ctx, &snapshot, &journal, now).await.unwrap_or_else(|error| {
            tracing::warn!(policy = %key.name, namespace = %key.namespace, %error, "could not read the ledger");
            report::reconcile_error(&ctx.metrics, "policy", "read");
            (without_api_server(&snapshot, &error.to_string()), SOON)
        })
    } else {
        (without_api_server(&snapshot, NO_LEADER), TICK)
    };
    promote_awaited_rotations(&ctx, &key, &decided, &journal);
    if ctx.are_steps_waiting() && snapshot.policy.serves_clients() && has_just_failed(&ctx, &key, now.mono) {
        return Some(again.min(SOON));
    }
    let alert_due = report::policy(&ctx, &object, &snapshot, &journal, &decided, now).await;
    Some(alert_due.map_or(again, |due| due.min(again)))
}

/// A change of rotation keeps its lock until it is verified, which is as urgent as a step that waits for that lock.
fn promote_awaited_rotations(
    ctx: &Context,
    policy: &Key,
    decided: &[Decided<'_>],
    journal: &[Arc<NodeRemediation>],
) {
    let awaits_lock = |Decided { target, decision, .. }: &Decided<'_>| {
        matches!(decision, Decision::Refused(refusal) if refusal.guard == Guard::MaxConcurrent
            && !refusal.step.is_some_and(|step| has_rotated(ctx, target, step)))
    };
    if decided.iter().any(awaits_lock) {
        let rotations =
            journal.iter().filter(|of| Step::of(&of.spec.action).is_a_rotation() && journal::is_held(of));
        for name in rotations.filter_map(|entry| entry.metadata.name.clone()) {
            ctx.queues.remediations.promote(&Key { namespace: policy.namespace.clone(), name });
        }
    }
}

/// Whether it has outages, and all are too young for an alert. Their report can then wait for the steps of others.
fn has_just_failed(ctx: &Context, key: &Key, now: Mono) -> bool {
    let began =
        ctx.known.incidents.lock().of(key).and_then(|outages| outages.all().map(|(_, outage)| outage.since).min());
    began.is_some_and(|at| now.since(at) < TICK)
}

/// No step can be taken, but outages are reported all the same.
fn without_api_server<'a>(snapshot: &'a PolicySnapshot, why: &str) -> Vec<Decided<'a>> {
    let decided = snapshot.targets.iter().map(|target| {
        let decision = if target.may_need_a_step() {
            Decision::Refused(Refusal { guard: Guard::StaleCache, ..moved(why) })
        } else {
            Decision::Nothing
        };
        Decided { target, decision, outlook: None }
    });
    decided.collect()
}

/// Decides about every target, ordered by name, and writes a journal entry for each step to take.
async fn decide<'a>(
    ctx: &Context,
    snapshot: &'a PolicySnapshot,
    journal: &[Arc<NodeRemediation>],
    now: Now,
) -> Result<(Vec<Decided<'a>>, u64), cluster::Failed> {
    let mut ledger = if snapshot.targets.iter().any(Target::may_need_a_step) {
        let stored = ctx.read_recent_ledger(&snapshot.network.name).await?;
        plan::ledger::inherit_actions(stored, &snapshot.policy.id, &ctx.stores.remediations.list())
    } else if snapshot.targets.iter().any(|target| target.facts.outage.diagnosis.is_some()) {
        // Nothing is decided: it only shows which steps are left.
        ctx.known.ledger(&snapshot.network.name).spec
    } else {
        NetworkLedgerSpec::default()
    };
    snapshot.add_pending_locks(&mut ledger, journal);

    let hours = Hours::of(&snapshot.policy, now);
    let mut round = DecisionContext::new(snapshot, &ctx.installation.name, ledger, hours, ctx.own_facts(), now);
    let (mut decided, mut others) = (Vec::new(), Others::default());
    let (mut again, mut outlooks) = (TICK, 0);
    for target in &snapshot.targets {
        let mut decision = round.propose(target);
        if let Decision::Proposed(proposal) = &decision {
            match begin(ctx, target, proposal, journal, &round, &mut others, now).await {
                // Counts against the later targets of this round, although it has no concurrency lock yet.
                Ok(Begun::Yes(lock)) => round.lock(lock),
                Ok(Begun::No(refusal)) => decision = Decision::Refused(refusal),
                // A failed read or write blocks only its own target.
                Err(error) => {
                    tracing::warn!(pod = target.facts.pod, %error, "could not begin a remediation");
                    report::reconcile_error(&ctx.metrics, "policy", "begin");
                    decision = Decision::Refused(moved(&error.to_string()));
                }
            }
            // The last pod of a Service stays in it for its whole outage, and each attempt costs several live reads.
            let stays_in_service =
                matches!(&decision, Decision::Refused(refusal) if refusal.step == Some(Step::Reroute));
            if !stays_in_service {
                again = again.min(SOON);
            }
        }
        if let Decision::Refused(refusal) = &decision {
            report::refusal(&ctx.metrics, refusal.guard);
            again = again.min(retry_after(refusal, target, now.mono));
        }
        let is_described = target.facts.outage.diagnosis.is_some() && outlooks < MOST_OUTLOOKS;
        outlooks += usize::from(is_described);
        let outlook = is_described.then(|| Outlook::of(&round.facts(target, &target.live)));
        decided.push(Decided::new(target, decision, outlook));
    }
    Ok((decided, again))
}

/// When to decide again about a blocked step (milliseconds). Most guards end by a change that has no event of its own, such
/// as the next observation of another replica, and most of them soon: so the interval grows with the wait.
fn retry_after(refusal: &Refusal, target: &Target, now: Mono) -> u64 {
    match (refusal.held.until, refusal.guard) {
        (Some(until), _) => until.since(now).max(AT_ONCE),
        // A node that is held back may have been healthy for weeks.
        (None, Guard::Evidence) if refusal.step == Some(Step::Upgrade) => SOON,
        (None, Guard::Mode | Guard::Outranked | Guard::Exhausted) => TICK,
        (None, _) => (now.since(target.facts.health.since) / 16).max(SOON),
    }
}

enum Begun {
    Yes(Option<LedgerSeat>),
    No(Refusal),
}

/// Decides again with live data and writes the journal entry. Its name identifies the attempt, so that another replica, or
/// this one after a crash, finds it.
async fn begin(
    ctx: &Context,
    target: &Target,
    proposal: &Proposal,
    journal: &[Arc<NodeRemediation>],
    round: &DecisionContext<'_>,
    others: &mut Others,
    now: Now,
) -> Result<Begun, cluster::Failed> {
    let snapshot = round.snapshot();
    let policy = &snapshot.policy;
    let (proposal, about) = if proposal.step == Step::Page {
        (proposal.clone(), About::default())
    } else {
        match check_again(ctx, target, proposal.step, round, others, now).await? {
            Ok(confirmed) => confirmed,
            Err(refusal) => return Ok(Begun::No(refusal)),
        }
    };
    let slot = &target.facts.slot;
    let record = plan::ledger::record(round.ledger(), &policy.id.uid, slot, false).attempt;
    let own = journal.iter().filter(|entry| entry.spec.target.slot == *slot && !entry.spec.by_hand());
    let known = own.map(|entry| entry.spec.attempt);
    // No replica comes near the largest number by counting. A stored one that leaves no room is ignored.
    let first = known.chain([record]).filter(|attempt| *attempt < i32::MAX / 2).max().unwrap_or(0).max(0) + 1;
    // Skips entries that are missing from the cache, but only final ones.
    for attempt in first..first + 8 {
        let object = entry(policy, &target.facts, &proposal, &about, attempt, now);
        match journal::create(&ctx.clients.actuator, &object).await? {
            journal::Created::New(object) => {
                // Its watch queues it.
                report::proposed(&object, proposal.step);
                return Ok(Begun::Yes(snapshot.expected_lock(&object)));
            }
            journal::Created::Exists(object) if object.phase().is_final() => {}
            journal::Created::Exists(object) => {
                ctx.queues.remediations.push(key_of(&object.metadata), ctx.clock.mono());
                return Ok(Begun::Yes(snapshot.expected_lock(&object)));
            }
        }
    }
    Ok(Begun::No(moved("the state changed during the check")))
}

/// Decides about a proposed step again, with what the fleet state does not have. The result may be another step.
async fn check_again(
    ctx: &Context,
    target: &Target,
    step: Step,
    round: &DecisionContext<'_>,
    others: &mut Others,
    now: Now,
) -> Result<Result<(Proposal, About), Refusal>, cluster::Failed> {
    let (policy, checks, uid) = (&round.snapshot().policy, &ctx.known.live_checks, &target.facts.uid);
    let has_changed = || Ok(Err(moved("the state changed during the check")));
    if let Some(refusal) = checks.find_refusal(uid, step, now.mono).filter(|_| policy.serves_clients()) {
        return Ok(Err(refusal));
    }
    if has_rotated(ctx, target, step) {
        return has_changed();
    }
    let services = if step.is_a_rotation() { Some(ctx.list_services(&policy.id.namespace).await?) } else { None };
    let mut ask_peers = async || {
        if target.facts.health.is_a_silence() {
            others.say(ctx, &policy.id.uid, uid).await
        } else {
            PeerView::Unread
        }
    };
    let confirmed = match &services {
        Some(services) => {
            large_policies::confirm_rotation(ctx, round, (target, step), services, &ask_peers().await).await?
        }
        None => None,
    };
    let (proposal, live) = if let Some(confirmed) = confirmed {
        confirmed
    } else {
        let live = read_live(ctx, policy, (target, step), services.as_ref(), now);
        let (peers, live) = Box::pin(futures::future::join(ask_peers(), live)).await;
        let live = Live { peers, ..live? };
        match propose(&round.facts(target, &live)) {
            // The `CronJob` was not read for a job that is next only now: the next reconcile does.
            Decision::Proposed(again) if again.step == Step::Job && step != Step::Job => return has_changed(),
            Decision::Proposed(again) => (again, live),
            Decision::Refused(refusal) => {
                checks.note(uid, step, Err(refusal.clone()), now.mono);
                return Ok(Err(refusal));
            }
            Decision::Nothing => return has_changed(),
        }
    };
    let about = About::of(&live);
    if step.is_a_rotation() && policy.mode == Mode::Enforce {
        checks.note(uid, step, Ok(live), now.mono);
    }
    Ok(Ok((proposal, about)))
}

/// Whether the cache shows the effect of a change of rotation. The fleet state follows it a moment later.
fn has_rotated(ctx: &Context, target: &Target, step: Step) -> bool {
    let cached = ctx.stores.pods.get(&target.pod.namespace, &target.pod.name);
    cached.is_some_and(|pod| Some(pod.rotation(ctx.now().server).place) == step.place())
}

async fn read_live(
    ctx: &Context,
    policy: &Policy,
    (target, step): (&Target, Step),
    services: Option<&cluster::ServiceList>,
    now: Now,
) -> Result<Live, cluster::Failed> {
    let job = policy.escalation.job.as_ref().filter(|_| step == Step::Job);
    let also = cluster::Also {
        services,
        only_pod: false,
        cron_job: job.map(|job| (job.cron_job.as_str(), "")),
        // Read for every step: with the live data, the next step may turn out to be a failover.
        group: policy.escalation.failover.as_ref().map(|step| cluster::GroupRef {
            name: &step.group,
            network: &policy.network,
            pod: &target.facts.uid,
            order: "",
        }),
    };
    ctx.read_live(&policy.id.namespace, &target.facts.pod, now.server, also).await
}

fn moved(why: &str) -> Refusal {
    let held = Blocked { why: why.into(), until: None };
    Refusal { step: None, guard: Guard::Moved, held, results: Vec::new() }
}

/// The cached journal entries of a policy.
pub(super) fn journal_of(ctx: &Context, snapshot: &PolicySnapshot) -> Vec<Arc<NodeRemediation>> {
    let id = &snapshot.policy.id;
    let all = ctx.stores.remediations.list();
    all.into_iter()
        .filter(|entry| entry.metadata.namespace.as_deref() == Some(&id.namespace) && entry.serves(id))
        .collect()
}

/// Deletes old entries; keeps the last 10 of each slot, its last of each step that later pods need too, and everything younger than 7 days.
pub async fn sweep(ctx: &Context) {
    const KEPT: usize = 10;
    const AGE: u64 = 7 * 24 * 3_600_000;
    let now = ctx.now().server;
    let mut entries = ctx.stores.remediations.list();
    entries.sort_by_key(|entry| std::cmp::Reverse(entry.metadata.creation_timestamp.as_ref().map(|at| at.0)));
    let mut seen = std::collections::BTreeMap::<(Option<String>, String, String), usize>::new();
    let mut lasting = BTreeSet::new();
    for entry in entries {
        let spec = &entry.spec;
        let slot = (entry.metadata.namespace.clone(), spec.policy.uid.clone(), spec.target.slot.clone());
        let place = seen.entry(slot.clone()).or_default();
        *place += 1;
        let old = now.since(entry.metadata.creation_timestamp.as_ref().map_or(now, Server::of)) > AGE;
        // Later pods of the replica get their memory limit or their image from it, and no data that were of no use.
        let step = Step::of(&spec.action);
        let outlasts_the_pod = (matches!(step, Step::Memory | Step::Resync) || step.changes_the_image())
            && acted_at(&entry).is_some();
        let is_needed = outlasts_the_pod && lasting.insert((slot, step));
        if *place > KEPT
            && !is_needed
            && super::old_volumes::find_open_swap(&entry).is_none()
            && old
            && entry.phase().is_final()
            && !journal::is_held(&entry)
            && let Err(error) = journal::delete(&ctx.clients.actuator, &entry).await
        {
            tracing::debug!(%error, "could not delete an old remediation");
        }
    }
}
