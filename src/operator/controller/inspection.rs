//! Reads what the cache of pods cannot show about the targets that need it: logs, machines, claims, snapshots and templates.
//!
//! It has a queue of its own: the log of a pod on a lost machine takes the whole deadline, and must delay no decision.

use std::sync::Arc;

use futures::future::join_all;
use mainstay_core::{
    facts::{Claim, CronJobFacts, Inspection, Machine},
    fleet::TargetKey,
    health::HealthState,
    plan::{Step, steps::Right},
    pod::PodView,
    policy::Key,
    signal::{Mono, Now},
    snapshot::{PolicySnapshot, Target},
};
use mainstay_resources::{NodeRemediation, Phase};

use super::{context::Context, policy::journal_of, templates};
use crate::cluster::{self, Failed};

/// A shorter failure is a pause (milliseconds).
const DOWN_FOR: u64 = 10_000;
/// Intervals for a target that is down, one whose disk is short of space, and one whose claim has grown (milliseconds).
const WHILE_DOWN: u64 = 20_000;
const WHILE_DUE: u64 = 45_000;
const AFTER_GROWTH: u64 = 600_000;
/// Kubernetes notices a lost machine within this time, and a standby waits for that (milliseconds).
const MACHINE_IS_LOST_WITHIN: u64 = 90_000;
const WHILE_MACHINE_IS_IN_DOUBT: u64 = 3_000;

/// A node that has halted may have done so before this process began (milliseconds).
const HALTED_BEFORE: u64 = 24 * 3_600_000;
/// Targets in one pass, and at the same time.
const MOST: usize = 32;
const AT_ONCE: usize = 4;

/// What is to be read about one target.
#[expect(clippy::struct_excessive_bools, reason = "one for each part of an inspection")]
struct Wanted<'a> {
    target: &'a Target,
    /// For how long it has not worked (milliseconds).
    down_for: u64,
    log: bool,
    machine: bool,
    claim: bool,
    snapshots: bool,
    due: Mono,
}

fn wanted<'a>(
    ctx: &Context,
    snapshot: &'a PolicySnapshot,
    journal: &[Arc<NodeRemediation>],
    now: Mono,
) -> Vec<Wanted<'a>> {
    let (policy, fleet) = (&snapshot.policy, ctx.fleet());
    let reads_lines = fleet.is_granted(Right::Logs) || !policy.log_lines.is_empty();
    let swaps = policy.escalation.resync.iter().flat_map(|step| &step.from).any(|of| of.snapshot.is_some());
    let grows = policy.escalation.grow.is_some() && fleet.is_granted(Right::Grow);
    let of_target = |target: &'a Target| {
        let (facts, known) = (&target.facts, target.inspection.as_deref());
        let is_well = facts.health.kind == HealthState::Healthy;
        let down_for =
            if is_well { 0 } else { now.since(target.past.work.map_or(target.first_seen, |work| work.until)) };
        // It is healthy for as long as the chain stands too.
        let down_for = if target.upgrade.is_halted { HALTED_BEFORE } else { down_for };
        let is_down = (down_for >= DOWN_FOR || (!is_well && target.pod.fatal_exit)) && target.pod.node.is_some();
        let snapshots = swaps && fleet.is_granted(Right::Snapshots) && facts.plan_of(Step::Resync).is_some();
        let growths =
            || journal.iter().filter(|of| of.spec.action.grow.is_some() && of.spec.target.slot == facts.slot);
        let read = known.and_then(|known| known.claim.as_ref()?.as_ref().ok());
        let is_unread = |entry: &Arc<NodeRemediation>| {
            let found = entry.spec.action.grow.as_ref().zip(read).filter(|_| entry.phase() == Phase::Succeeded);
            found.is_some_and(|(growth, claim)| claim.uid == growth.claim.uid && claim.request < growth.to)
        };
        let is_growing = growths().any(|entry| !entry.phase().is_final() || is_unread(entry));
        let is_due = grows && (facts.plan_of(Step::Grow).is_some() || is_growing);
        let claim = snapshots || is_due || (grows && growths().next().is_some());
        let log =
            is_down && reads_lines && (!target.pod.is_pending() || target.pod.details.failing_init.is_some());
        let may_fail_over =
            is_down && policy.escalation.standby.is_some() && !target.answers.accepts_connections();
        let machine = may_fail_over || (is_down && policy.escalation.r#move.is_some());
        let every = match (is_down, is_due) {
            (true, _) if may_fail_over && down_for < MACHINE_IS_LOST_WITHIN => WHILE_MACHINE_IS_IN_DOUBT,
            (true, _) => WHILE_DOWN,
            (false, true) => WHILE_DUE,
            (false, false) => AFTER_GROWTH,
        };
        let is_whole = |of: &&Inspection| of.claim.is_some() >= claim && of.snapshots.is_some() >= snapshots;
        let due = known.filter(is_whole).map_or(now, |known| known.read_at.plus(every));
        (log || machine || claim).then_some(Wanted { target, down_for, log, machine, claim, snapshots, due })
    };
    snapshot.targets.iter().filter_map(of_target).collect()
}

/// Queues a policy for when the next inspection of a target is due.
pub(super) fn wake(ctx: &Context, snapshot: &PolicySnapshot, journal: &[Arc<NodeRemediation>], now: Mono) {
    if let Some(due) = wanted(ctx, snapshot, journal, now)
        .iter()
        .map(|of| of.due)
        .chain(templates::next_reading(ctx, snapshot, now))
        .min()
    {
        ctx.queues.inspections.push(Key::of(&snapshot.policy), due.max(now));
    }
}

pub(super) async fn reconcile(ctx: Arc<Context>, key: Key) -> Option<u64> {
    if ctx.are_steps_waiting() && ctx.stores.prioritize_policies()(&key) != super::queue::Priority::High {
        return Some(DOWN_FOR);
    }
    let now = ctx.now();
    let snapshot = ctx.snapshot(&key, now).filter(|_| ctx.leads())?;
    let journal = journal_of(&ctx, &snapshot);
    templates::read_if_due(&ctx, &snapshot, now.mono).await;
    let mut all = wanted(&ctx, &snapshot, &journal, now.mono);
    // The longest wait first.
    all.sort_by_key(|of| (of.due > now.mono, of.target.inspection.as_ref().map(|known| known.read_at)));
    let due = all.iter().take(MOST).take_while(|of| of.due <= now.mono).count();
    let usual = if all[..due].iter().any(|wanted| wanted.log) {
        super::logs::read_usual_lines(&ctx, &snapshot).await
    } else {
        None
    }
    .unwrap_or_default();
    for chunk in all[..due].chunks(AT_ONCE) {
        let found = join_all(chunk.iter().map(|of| inspect(&ctx, &snapshot, &journal, of, &usual, now))).await;
        for (Wanted { target, .. }, inspection) in chunk.iter().zip(found) {
            let target = TargetKey { policy: key.clone(), uid: target.facts.uid.clone() };
            if ctx.fleet().file_inspection(&target, inspection) {
                ctx.queues.policies.push(key.clone(), ctx.clock.mono());
            }
        }
    }
    let next = all[due..].iter().map(|of| of.due.since(now.mono).max(1_000));
    let templates = templates::next_reading(&ctx, &snapshot, now.mono).map(|at| at.since(now.mono).max(5_000));
    next.chain(templates).chain((due > 0).then_some(WHILE_DOWN)).min()
}

async fn inspect(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    journal: &[Arc<NodeRemediation>],
    wanted: &Wanted<'_>,
    usual: &mainstay_core::signal::log::UsualLines,
    now: Now,
) -> Inspection {
    let (client, policy, pod) = (&ctx.clients.actuator, &snapshot.policy, &*wanted.target.pod);
    let mut found = Inspection { read_at: ctx.clock.mono(), ..Inspection::default() };
    if wanted.machine {
        found.machine = Some(read_machine(ctx, pod).await.map_err(|error| error.to_string()));
    }
    if wanted.claim {
        found.claim = Some(match policy.chain_claim(pod) {
            Ok(name) => read_claim(ctx, pod, name).await,
            Err(why) => Err(why),
        });
    }
    if wanted.snapshots {
        found.snapshots =
            Some(cluster::list_snapshots(client, &pod.namespace).await.map_err(|why| why.to_string()));
        let sources = policy.escalation.resync.iter().flat_map(|step| &step.from);
        let names: Vec<_> = sources.filter_map(|of| of.snapshot.as_ref()?.cron_job.clone()).collect();
        for name in names {
            let state = cluster::read_cron_job(client, &pod.namespace, &name, "").await;
            found.cron_jobs.insert(name, state.unwrap_or(CronJobFacts::Unread));
        }
    }
    let is_lost = matches!(found.machine, Some(Ok(Machine { lost_since: Some(_), .. })));
    if wanted.log && !is_lost {
        let read = super::logs::read(ctx, snapshot, journal, (wanted.target, wanted.down_for), usual, now).await;
        (found.logged, found.quote, found.progress) = (read.logged, read.quote, read.progress);
    }
    found
}

async fn read_machine(ctx: &Context, pod: &PodView) -> Result<Machine, Failed> {
    let (client, node) = (&ctx.clients.actuator, pod.node.as_deref().unwrap_or_default());
    let mut machine = cluster::read_machine(client, node).await?;
    if (machine.lost_since.is_some() || machine.is_cordoned) && ctx.fleet().is_granted(Right::Move) {
        for (_, name) in &pod.details.claims {
            let claim = cluster::read_claim(client, &pod.namespace, name).await?;
            let volume = match claim.filter(|claim| !claim.volume.is_empty()) {
                Some(claim) => cluster::read_volume(client, &claim.volume).await?,
                None => None,
            };
            if volume.as_ref().is_some_and(|volume| volume.is_local_to(node)) {
                machine.local_claim = Some(name.clone());
            }
            if volume.is_none_or(|volume| volume.admits_several_writers()) {
                machine.shared_claim = Some(name.clone());
            }
        }
    }
    Ok(machine)
}

async fn read_claim(ctx: &Context, pod: &PodView, name: &str) -> Result<Claim, String> {
    let client = &ctx.clients.actuator;
    let claim = cluster::read_claim(client, &pod.namespace, name).await.map_err(|error| error.to_string())?;
    let template = cluster::read_claim_template(client, pod, name).await.map_err(|error| error.to_string())?;
    let template = template.and_then(|template| template.size());
    claim.map(|claim| Claim { template, ..claim }).ok_or_else(|| format!("there is no claim {name}"))
}
