//! Keeps the fleet state current: syncs it with the caches, runs the probes that it needs and records their results.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
    time::Duration,
};

use kube::ResourceExt;
use mainstay_core::{
    fleet::{Touched, Wanted},
    plan::Replicas,
    policy::{Key, NetworkPlan, Policy, validate_network},
    signal::{Mono, Poll, Signal, Upgrade, Wall},
};
use mainstay_net::Client;
use mainstay_resources::{
    FailoverGroup, FailoverMember, Network, UpgradeStatus,
    policy::NodeHealthPolicyStatus,
    reported::{ConditionType, GroupPhase},
};
use mainstay_telemetry::{
    AnySource, ComparedHeights, Demand, Flag, Probe, ProbeKey, Runner, SIMULTANEOUS_POLLS, SharedAnswers, Target,
};
use tokio::{sync::mpsc, task::JoinSet};
use tokio_util::sync::CancellationToken;

use super::{
    commits,
    context::{Context, key_of},
    operator::named,
    ports,
    queries::Queries,
    readiness, references,
    running::Running,
    witnesses_and_governance::adapted,
};
use crate::server;

/// Longest interval between syncs of the fleet state with the caches.
const SYNC: Duration = Duration::from_secs(5);
/// How long the first sync waits for the first lists. A kind or a namespace that cannot be listed must not stop all work.
const LISTED_WITHIN: Duration = Duration::from_secs(30);
/// Interval between checks for expired hold durations.
const TICK: Duration = Duration::from_millis(250);
/// A sync or a tick is followed by a pause of this many times its duration, up to the longest (milliseconds): changes that come
/// all the time are taken together, and leave the lock of the fleet state to polls and steps.
const PAUSE_FACTOR: u64 = 20;
const LONGEST_PAUSE: u64 = 2_000;
/// The pause of a small fleet stays short also when CPU is.
const TARGETS_PER_MILLISECOND: u64 = 5;
/// A tick gives up that lock after so many evaluations.
const EVALUATIONS_AT_ONCE: usize = 256;
/// Capacity of the channel of poll results.
const WAITING_POLLS: usize = 4096;
/// How many are taken from it at once.
const POLLS_AT_ONCE: usize = 64;

/// The running probes, reference polls and queries.
struct Probes {
    runner: Runner<Arc<ProbeKey>>,
    client: Client,
    /// By policy.
    running: BTreeMap<Key, Running>,
    replicas: Replicas,
    references: Running,
    commits: Running,
    port_searches: Running,
    queries: Queries,
    heights: Arc<ComparedHeights>,
    /// By the name and the chain id of a network, and by namespace: no pod answers for those of another.
    shared: BTreeMap<[String; 3], Arc<SharedAnswers>>,
    /// Whether another replica leads.
    follows: Flag,
    out: mpsc::Sender<(Arc<ProbeKey>, Poll)>,
}

/// Starts the tasks. The pulses are those of the syncs and of the ticks.
pub(super) fn start(
    ctx: &Arc<Context>,
    queries: Queries,
    pulses: (server::Pulse, server::Pulse),
    tasks: &mut JoinSet<&'static str>,
    stop: &CancellationToken,
) {
    let (polls, waiting) = mpsc::channel(WAITING_POLLS);
    let heights = Arc::new(ComparedHeights::default());
    let probes = Probes {
        runner: Runner::new(Arc::clone(&ctx.clock), polls.clone(), SIMULTANEOUS_POLLS),
        client: ctx.probes.clone(),
        running: BTreeMap::new(),
        replicas: Replicas::default(),
        references: Running::default(),
        commits: Running::default(),
        port_searches: Running::default(),
        queries,
        heights: Arc::clone(&heights),
        shared: BTreeMap::new(),
        follows: Flag::default(),
        out: polls,
    };
    tasks.spawn(named("sync", follow(Arc::clone(ctx), probes, pulses.0, stop.clone())));
    // Beside the polls, so that a result need not wake another thread.
    ctx.poll_threads.enter(|| tasks.spawn(named("store", file(Arc::clone(ctx), waiting))));
    tasks.spawn(named("tick", tick(Arc::clone(ctx), heights, pulses.1, stop.clone())));
}

/// Syncs the fleet state whenever a cache changes and every few seconds, until `stop`.
async fn follow(ctx: Arc<Context>, mut probes: Probes, pulse: server::Pulse, stop: CancellationToken) {
    let stores = &ctx.stores;
    let (mut pods, mut policies) = (stores.pods.subscribe(), stores.policies.subscribe());
    let mut networks = stores.networks.subscribe();
    if stop
        .run_until_cancelled(tokio::time::timeout(LISTED_WITHIN, stores.wait_until_listed()))
        .await
        .is_some_and(|listed| listed.is_err())
    {
        tracing::warn!(waiting_for = stores.waiting(), "starting with incomplete caches: see /readyz");
    }
    while !stop.is_cancelled() {
        pulse.beat();
        let (synced, begun) = (generations(&ctx), ctx.clock.mono());
        sync(&ctx, &mut probes, &stop);
        // Fails only if it is set already.
        let _ = ctx.known.first_sync.set(());
        pause(&ctx, begun, &stop).await;
        let (now, due) = (|| ctx.clock.mono(), tokio::time::Instant::now() + SYNC);
        // Most changes of policies and networks are writes of their status, which need no sync.
        loop {
            tokio::select! {
                biased;
                () = stop.cancelled() => break,
                () = tokio::time::sleep_until(due) => break,
                changed = policies.changed() => changed.into_iter().for_each(|key| ctx.queues.policies.push(key, now())),
                changed = networks.changed() => changed.into_iter().for_each(|key| ctx.queues.networks.push(key.name, now())),
                changed = pods.changed() => break readiness::wake(&ctx, changed),
            }
            if generations(&ctx) != synced {
                break;
            }
        }
    }
}

/// Changes with the spec or the labels of any policy or network.
fn generations(ctx: &Context) -> u64 {
    let (policies, networks, mut hasher) =
        (ctx.stores.policies.list(), ctx.stores.networks.list(), DefaultHasher::new());
    for meta in policies.iter().map(|of| &of.metadata).chain(networks.iter().map(|of| &of.metadata)) {
        (&meta.uid, meta.generation, &meta.labels).hash(&mut hasher);
    }
    hasher.finish()
}

async fn pause(ctx: &Context, begun: Mono, stop: &CancellationToken) {
    let pause = (PAUSE_FACTOR * ctx.clock.mono().since(begun))
        .min(LONGEST_PAUSE)
        .min(ctx.fleet().size() as u64 / TARGETS_PER_MILLISECOND);
    if pause > 0 {
        stop.run_until_cancelled(tokio::time::sleep(Duration::from_millis(pause))).await;
    }
}

fn sync(ctx: &Arc<Context>, probes: &mut Probes, stop: &CancellationToken) {
    let networks: Vec<NetworkPlan> = ctx
        .stores
        .networks
        .list()
        .iter()
        .filter_map(|network| Some((validate_network(network).ok()?, read_block_time(network))))
        .filter(|(plan, _)| !ctx.is_of_another_shard(&plan.name))
        .map(|(plan, stored)| ctx.fleet().pace(plan, stored))
        .collect();
    let stored = ctx.stores.policies.list();
    let policies: Vec<Policy> = stored
        .iter()
        .filter_map(|policy| {
            let network = networks.iter().find(|network| network.name == policy.spec.network)?;
            let slashing =
                ctx.known.external.lock().get(&network.name).and_then(|of| of.governance.as_ref()?.slashing);
            let mut valid = ports::with_learned(ctx, policy, adapted(policy, network, slashing)?);
            valid.sinks = ctx.choose_sinks(&policy.metadata, &valid.sinks);
            Some(valid)
        })
        .collect();
    let now = ctx.clock.mono();
    // Without the API server no pod is replaced, and polls show the rest. Otherwise its outage would be that of every target.
    let is_frozen = ctx.known.alerting.was_leaderless_lately(now);
    let age = ctx.stores.pods.age(now).filter(|_| !is_frozen).unwrap_or(0);
    let seen_at = Mono(now.0.saturating_sub(age));
    let pods = probes.replicas.assign(ctx.stores.pods.list(), ctx.stores.remediations.list());
    // Before any probe starts: a new pod may have the address of one that had a credential.
    super::credentials::bind_to_pods(ctx, pods);
    let members = list_members(ctx);
    let (wanted, policies, touched) = {
        let mut fleet = ctx.fleet();
        let wanted = fleet.sync(networks.clone(), policies, pods, seen_at, now);

        for policy in &stored {
            let empty = NodeHealthPolicyStatus::default();
            fleet.resume_policy(&key_of(&policy.metadata), policy.status.as_ref().unwrap_or(&empty), ctx.now());
        }
        fleet.note_declared_signers(&members);
        fleet.note_standbys(list_standbys(ctx));
        for network in ctx.stores.networks.list() {
            let Some(status) = &network.status else { continue };
            let [next, last] = [&status.upgrade, &status.last_upgrade].map(|of| of.as_ref().map(read_upgrade));
            fleet.restore_upgrades(&network.name_any(), next.as_ref(), last.as_ref(), now);
            let halt = ConditionType::ChainStalled
                .find_true(&status.conditions)
                .filter(|halt| halt.observed_generation == network.metadata.generation);
            let head = status
                .reference_head
                .as_ref()
                .filter(|_| status.observed_generation == network.metadata.generation);
            let since =
                head.and_then(|head| head.risen_at.as_ref()).or(halt.map(|halt| &halt.last_transition_time));
            if let Some((head, since)) = head.zip(since) {
                // A stored time has lost its fraction of a second.
                let since = ctx.now().mono_of(Wall(since.0.as_millisecond() + 1_000));
                fleet.resume_head(&network.name_any(), (head.height.unsigned_abs(), since), halt.is_some());
            }
        }
        (wanted, fleet.evaluated(), fleet.take_urgent_policies())
    };
    wake(ctx, touched);
    super::labelling::wake(ctx);
    for policy in &policies {
        commits::note_group(ctx, policy);
    }
    probes.follows.set(!ctx.alerts());
    ctx.poll_threads.enter(|| probes.follow(wanted, &networks, stop));
    let searches = ctx.fleet().list_port_searches();
    ports::forget_outdated(ctx, &stored, &searches);
    probes.port_searches.follow(searches, stop, |search, running| {
        tokio::spawn(running.run_until_cancelled_owned(ports::search(Arc::clone(ctx), search)));
    });
    probes.follow_references(ctx, &networks, stop);
    let validators = policies.iter().filter(|policy| commits::is_wanted(ctx, policy, &members));
    probes.commits.follow(validators.map(|policy| Key::of(policy)), stop, |policy, running| {
        tokio::spawn(running.run_until_cancelled_owned(commits::watch(Arc::clone(ctx), policy)));
    });
    let out = probes.out.clone();
    probes.queries.follow(ctx, &policies, &out, stop);
}

/// The pods of all failover groups.
pub(super) fn list_members(ctx: &Context) -> BTreeSet<Key> {
    let groups = ctx.stores.list_groups();
    groups
        .iter()
        .flat_map(|group| group.spec.members.iter().filter_map(move |member| pod_of(group, member)))
        .collect()
}

/// The pods of the members that do not sign. During a handover, any may be the next signer.
fn list_standbys(ctx: &Context) -> BTreeSet<Key> {
    let standbys = ctx.stores.list_groups().into_iter().filter_map(|group| {
        let status = group.status.as_ref().filter(|of| of.phase.as_deref() == Some(GroupPhase::Active.name()))?;
        let signer = status.holder.as_ref()?;
        let others = group.spec.members.iter().filter(|member| member.name != *signer);
        Some(others.filter_map(|member| pod_of(&group, member)).collect::<Vec<_>>())
    });
    standbys.flatten().collect()
}

pub(super) fn pod_of(group: &FailoverGroup, member: &FailoverMember) -> Option<Key> {
    Some(Key { namespace: group.namespace().unwrap_or_default(), name: member.pod_name()? })
}

/// An edit may have changed the chain.
fn read_block_time(network: &Network) -> Option<u64> {
    let status =
        network.status.as_ref().filter(|status| status.observed_generation == network.metadata.generation)?;
    Some(status.block_time?.as_millis())
}

fn read_upgrade(status: &UpgradeStatus) -> Upgrade {
    Upgrade { name: status.name.clone(), height: status.height.unsigned_abs(), halts: !status.without_halt }
}

impl Probes {
    fn follow(&mut self, wanted: BTreeMap<Key, Vec<Wanted>>, networks: &[NetworkPlan], stop: &CancellationToken) {
        for NetworkPlan { name, chain_id, block_time, allowed_namespaces, .. } in networks {
            for namespace in allowed_namespaces {
                self.shared
                    .entry([name, chain_id, namespace].map(String::clone))
                    .or_default()
                    .set_block_time(*block_time);
            }
        }
        let (runner, client) = (&self.runner, &self.client);
        let mut start = |probe: Wanted, running| {
            let key = ProbeKey::new(probe.target.clone(), &probe.source);
            let network = &probe.network;
            let target = Target {
                ip: probe.ip,
                ports: &probe.ports,
                chain_id: &network.chain_id,
                family: network.family,
                references: &network.references,
            };
            if let Some(source) = AnySource::at(target, &probe.source, client) {
                let every = Duration::from_millis(probe.every);
                let share = probe.target.policy.namespace.clone();
                let asks = self.heights.of(&format!("{share}/{}", network.name));
                let repeats_failures = probe.repeats_failures;
                let source = source.schedule(Demand {
                    urgent: probe.urgent,
                    every: probe.source.every,
                    seed: key.seed(),
                    is_reference: false,
                    doubt: key.doubt.clone(),
                    follows: self.follows.clone(),
                    shared: Arc::clone(
                        self.shared
                            .entry([&network.name, &network.chain_id, &share].map(String::clone))
                            .or_default(),
                    ),
                });
                let source = source.with_timeouts_of(&probe.source);
                runner.spawn(Probe { key, source, share, every, repeats_failures, asks }, running);
            }
        };
        for (policy, probes) in wanted {
            let (mut running, is_needed) = (self.running.remove(&policy).unwrap_or_default(), !probes.is_empty());
            running.follow(probes, stop, &mut start);
            self.running.extend(is_needed.then_some((policy, running)));
        }
        self.shared.retain(|_, answers| Arc::strong_count(answers) > 1);
    }

    fn follow_references(&mut self, ctx: &Arc<Context>, networks: &[NetworkPlan], stop: &CancellationToken) {
        let wanted = networks
            .iter()
            .flat_map(|network| network.references.iter().map(|reference| (network.clone(), reference.clone())));
        self.references.follow(wanted, stop, |(network, reference), running| {
            let asks = self.heights.of(&network.name);
            let task = references::watch(Arc::clone(ctx), network, reference, asks);
            tokio::spawn(running.run_until_cancelled_owned(task));
        });
    }
}

/// Records poll results until all senders are gone.
async fn file(ctx: Arc<Context>, mut polls: mpsc::Receiver<(Arc<ProbeKey>, Poll)>) {
    // Many at once: the runtime would interrupt this task after 128 single ones, and let more than that arrive meanwhile.
    let mut arrived = Vec::new();
    while polls.recv_many(&mut arrived, POLLS_AT_ONCE).await > 0 {
        for (key, poll) in arrived.drain(..) {
            ctx.metrics.polls.get_or_create(&server::Poll { source: key.kind, result: result(&poll) }).inc();
            let now = ctx.clock.mono();
            let touched = {
                let mut fleet = ctx.fleet();
                let touched = fleet.file(&key.target, &key.source, &poll, now);
                key.doubt.set(fleet.is_in_doubt(&key.target.uid, now));
                touched
            };
            wake(&ctx, touched);
        }
    }
}

/// The result of a poll, as a metric label. Polls of feeds, wallets and queries do not include reachability.
fn result(poll: &Poll) -> &'static str {
    match poll.value(Signal::Reachable) {
        Some(Ok(reachable)) if reachable.whole() == Some(1) => "answered",
        Some(Ok(_)) => "silent",
        None if poll.values.iter().any(|(_, value)| value.is_ok()) => "answered",
        Some(Err(_)) | None => "unknown",
    }
}

/// Updates everything that depends on the time, until `stop`.
async fn tick(ctx: Arc<Context>, heights: Arc<ComparedHeights>, pulse: server::Pulse, stop: CancellationToken) {
    let mut ticks = tokio::time::interval(TICK);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    while stop.run_until_cancelled(ticks.tick()).await.is_some() {
        pulse.beat();
        let (begun, mut last) = (ctx.clock.mono(), None);
        loop {
            let touched;
            (touched, last) = ctx.fleet().tick_after(last.as_ref(), EVALUATIONS_AT_ONCE, ctx.clock.mono());
            wake(&ctx, touched);
            if last.is_none() {
                break;
            }
            tokio::task::yield_now().await;
        }
        heights.publish(list_asks(&ctx));
        pause(&ctx, begun, &stop).await;
    }
}

/// The heights for the references of each `NETWORK`, and for the pods of each `NAMESPACE/NETWORK`.
fn list_asks(ctx: &Context) -> Vec<(String, Arc<[u64]>)> {
    let fleet = ctx.fleet();
    let of_pods = fleet.list_asks_of_namespaces();
    let of_pods = of_pods.map(|(namespace, network, heights)| (format!("{namespace}/{network}"), heights.into()));
    of_pods.chain(fleet.asks()).collect()
}

pub(super) fn wake(ctx: &Context, touched: Touched) {
    if touched.is_empty() {
        return;
    }
    let now = ctx.clock.mono();
    for health in touched.turned {
        ctx.metrics.health_transitions.get_or_create(&server::HealthLabel { verdict: health.name() }).inc();
    }
    let partners: Vec<_> =
        touched.policies.iter().flat_map(|policy| ctx.fleet().partner_policies(policy)).collect();
    for policy in touched.policies.into_iter().chain(partners) {
        ctx.queues.policies.push(policy, now);
    }
    for network in touched.networks {
        ctx.queues.networks.push(network, now);
    }
}

#[cfg(test)]
mod tests {
    use mainstay_core::signal::{Unknown, Value};

    use super::*;

    #[test]
    fn poll_result_depends_on_reachability_and_values() {
        let poll =
            |values: &[(Signal, Result<Value, Unknown>)]| Poll { values: values.to_vec(), ..Poll::default() };
        let ours = || Err(Unknown::OurSide("no route".into()));
        for (values, expected) in [
            (vec![(Signal::Reachable, Ok(Value::Whole(1)))], "answered"),
            (vec![(Signal::Reachable, Ok(Value::Whole(0))), (Signal::Head, Ok(Value::Whole(9)))], "silent"),
            (vec![(Signal::Reachable, ours())], "unknown"),
            (vec![(Signal::FeedAge, ours()), (Signal::FeedOverdue, Ok(Value::Whole(0)))], "answered"),
            (vec![(Signal::FeedAge, ours())], "unknown"),
            (vec![], "unknown"),
        ] {
            assert_eq!(result(&poll(&values)), expected, "{values:?}");
        }
    }
}
