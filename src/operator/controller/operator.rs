//! Starts all tasks, and stops them in an order that leaves no action half done.

use std::{net::IpAddr, sync::Arc, time::Duration};

use futures::future::BoxFuture;
use mainstay_core::{
    fleet::{Fleet, Memory},
    signal::PeerObservation,
};
use mainstay_net::ServeError;
use mainstay_net::{Environment, Transport, address::Reach};
use tokio::task::{JoinHandle, JoinSet};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::{
    Options, alerting,
    caches::watch_all,
    clocks,
    context::{Context, Queues, key_of},
    dashboard, failover, fleet_metrics, gauges,
    installation::Installation,
    network, observation, own_health, policy,
    poll_threads::PollThreads,
    queries::Queries,
    queue, readiness, remediation, schema, witnesses_and_governance,
};
use crate::{
    cluster::{
        StopRef,
        clients::{Clients, ConnectError, MonoClock},
        event::Events,
        watch::WatchEnv,
    },
    config::{Access, Config, ConfigError, Heartbeat},
    leader,
    notify::{Notifier, SinkClientError, heartbeat},
    server::{self, ServedState},
};

/// Why Mainstay could not start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Client(#[from] ConnectError),
    #[error("failed to find the API server: {0}")]
    Cluster(#[from] kube::config::InferConfigError),
    #[error(transparent)]
    Lead(#[from] leader::LeadError),
    #[error(transparent)]
    Sinks(#[from] SinkClientError),
    #[error(transparent)]
    Serve(#[from] ServeError),
    #[error("{0}")]
    Authorities(String),
    #[error("failed to create the client for probes: {0}")]
    Probes(#[from] mainstay_net::BuildError),
    #[error("failed to start the threads for polls: {0}")]
    PollThreads(std::io::Error),
    #[error("failed to read --installation {0}: write namespace/name")]
    Installation(String),
    #[error("an essential task ended unexpectedly ({0}): the process exits to be restarted")]
    Task(&'static str),
}

/// Interval between updates of the heartbeat's metric if no sink gets the heartbeat.
const UNHEARD: Duration = Duration::from_secs(60);
/// How long a shutdown waits for running work.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(20);

/// One running replica of Mainstay. Dropping it stops its tasks without waiting for them.
pub struct Operator {
    ctx: Arc<Context>,
    vitals: ServedState,
    pub(super) dashboard: Arc<dashboard::Source>,
    pub(super) stop: CancellationToken,
    /// Tasks that never end before `stop`. Each returns its name.
    pub(super) essential: JoinSet<&'static str>,
    /// Tasks that act, and must end before the lease is released.
    acted: TaskTracker,
    campaign: JoinHandle<()>,
}

impl Operator {
    /// Starts all tasks. They take time, random numbers and the network from `environment`.
    pub fn start(
        options: Options,
        config: Config,
        cluster: kube::Config,
        environment: Environment,
    ) -> Result<Self, RunError> {
        let Some((namespace, name)) = options.installation.split_once('/') else {
            return Err(RunError::Installation(options.installation));
        };
        let vitals = ServedState::default();
        let stop = CancellationToken::new();
        let mut essential = JoinSet::new();

        let (transport, denied) = (&environment.transport, addresses(&cluster));
        let mono: MonoClock = {
            let clock = Arc::clone(&environment.clock);
            Arc::new(move || clock.mono())
        };
        let clients = Clients::connect(cluster.clone(), transport, &mono)?;
        let site = options
            .site
            .map(|(name, arbiter)| failover::Site::connect(name, arbiter, transport, &mono))
            .transpose()?;
        let lease = options.shards.qualified(name);
        let acted = TaskTracker::new();
        let no_more_acts = {
            let (stop, acted) = (stop.clone(), acted.clone());
            async move {
                stop.cancelled().await;
                acted.wait().await;
            }
        };
        let (lead, campaign) = leader::campaign(
            leader::client(cluster, transport)?,
            namespace,
            &lease,
            &options.identity,
            leader::Timing::default(),
            &environment,
            no_more_acts,
        );

        let reach = if options.probe_loopback { Reach::Anywhere } else { Reach::PodsOnly };
        let metrics = vitals.metrics.clone();
        let env = WatchEnv {
            client: clients.watcher.clone(),
            process: environment.clone(),
            restarts: metrics.watch_restarts.clone(),
        };
        let stores = watch_all(&env, &options.namespaces, options.failover, &mut essential);
        let queries = Queries::new(prometheus(&config, transport, reach, &denied)?);
        let ctx = Arc::new(Context {
            events: Events::new(clients.actuator.clone(), options.identity.clone(), environment.clone()),
            notifier: Notifier::new(&config, metrics.clone(), &environment)?,
            queues: Queues::new(&stores),
            reports: super::report::Writer::new(&stores),
            stores,
            fleet: parking_lot::Mutex::new(Fleet::within(Memory::of(options.memory)).with_rights(options.granted)),
            probes: mainstay_net::Client::through(
                config.reference_proxy.as_ref(),
                transport.clone(),
                reach,
                &denied,
                &[],
            )?
            .with_credentials(config.credentials.iter().map(|named| Arc::clone(&named.credential))),
            poll_threads: PollThreads::start(transport).map_err(RunError::PollThreads)?,
            lead,
            foresight: parking_lot::Mutex::default(),
            metrics,
            clock: Arc::clone(&environment.clock),
            environment,
            config,
            installation: Installation {
                name: options.installation.clone(),
                namespaces: options.namespaces,
                namespace: namespace.to_owned(),
                pod: options.pod,
                shards: options.shards,
                stop: StopRef {
                    namespace: namespace.to_owned(),
                    name: format!("{name}-stop"),
                    lease: name.to_owned(),
                },
                // The name that the chart gives to cluster-scoped objects of this release.
                approval_policy: format!("{}-approval", options.installation.replace('/', ".")),
                unbounded: options.unbounded,
            },
            known: super::context::Known::default(),
            clients,
        });
        let failover = Arc::new(failover::Controller::new(Arc::clone(&ctx), options.node_off, site));
        start_tasks(&ctx, &failover, queries, &vitals, &mut essential, &acted, &stop);
        let maps = (0..options.learned_config_maps).map(|index| format!("{lease}-learned-{index}")).collect();
        acted.spawn(super::learning::follow(Arc::clone(&ctx), maps, stop.clone()));
        tokio::spawn(super::alert_handover::follow(Arc::clone(&ctx), stop.clone()));
        let dashboard = Arc::new(dashboard::Source::new(Arc::clone(&ctx)));
        dashboard.describe(&vitals.details_api);
        tokio::spawn(stop.clone().run_until_cancelled_owned(Arc::clone(&dashboard).record()));
        tokio::spawn(stop.clone().run_until_cancelled_owned(super::incident_metrics::follow(Arc::clone(&ctx))));
        Ok(Self { ctx, vitals, dashboard, stop, essential, acted, campaign })
    }

    /// Health, metrics, peer observations and the details of targets.
    pub fn routes(&self) -> axum::Router {
        server::router(self.vitals.clone())
    }

    /// What the pages of the dashboard are made of.
    pub fn dashboard_source(&self) -> Arc<dyn crate::dashboard::Source> {
        self.dashboard.clone()
    }

    /// Runs until `shutdown` or a failure. Then actions reach their next safe point, and the lease is released.
    pub async fn run_until(mut self, shutdown: impl Future<Output = ()>) -> Result<(), RunError> {
        let result = tokio::select! {
            biased;
            () = shutdown => Ok(()),
            _ = &mut self.campaign => Err(RunError::Task("leadership")),
            Some(ended) = self.essential.join_next() => Err(RunError::Task(ended.unwrap_or("panic"))),
        };
        tracing::info!("shutting down: running actions continue to their next safe point");
        self.stop.cancel();
        self.acted.close();
        let farewell = async {
            self.acted.wait().await;
            if result.is_ok() {
                // Releases the lease, now that no action runs.
                let _ = (&mut self.campaign).await;
            }
            self.ctx.notifier.idle().await;
        };
        if tokio::time::timeout(SHUTDOWN_TIMEOUT, farewell).await.is_err() {
            tracing::warn!("shutdown timed out; the next leader resumes unfinished remediations");
        }
        result
    }
}

impl Drop for Operator {
    fn drop(&mut self) {
        self.stop.cancel();
        self.campaign.abort();
    }
}

/// The client for the configured Prometheus server.
fn prometheus(
    config: &Config,
    transport: &Transport,
    reach: Reach,
    denied: &[IpAddr],
) -> Result<mainstay_net::Client, RunError> {
    let access = config.prometheus.as_ref().map(|prometheus| &prometheus.server.access);
    let authorities = access.map(Access::authorities).transpose().map_err(RunError::Authorities)?;
    Ok(mainstay_net::Client::over(transport.clone(), reach, denied, &authorities.unwrap_or_default())?)
}

/// Starts the tasks that observe, decide and act.
fn start_tasks(
    ctx: &Arc<Context>,
    failover: &Arc<failover::Controller>,
    queries: Queries,
    vitals: &ServedState,
    essential: &mut JoinSet<&'static str>,
    acted: &TaskTracker,
    stop: &CancellationToken,
) {
    show(ctx, vitals);
    gauges::register(ctx);
    fleet_metrics::register(ctx);
    let pulse = |name| vitals.liveness.pulse(name, Duration::from_secs(120));
    observation::start(ctx, queries, (pulse("sync"), pulse("tick")), essential, stop);
    essential.spawn(named("journal", remediation::follow(Arc::clone(ctx))));
    essential.spawn(named("external", witnesses_and_governance::follow(Arc::clone(ctx), stop.clone())));
    essential.spawn(named("evidence", super::evidence::follow(Arc::clone(ctx), stop.clone())));
    // No readiness gate: a standby replica is as ready as the leader.
    essential.spawn(named("lead", follow_leadership(Arc::clone(ctx), Arc::clone(failover), stop.clone())));
    let wake = {
        let (ctx, failover) = (Arc::clone(ctx), Arc::clone(failover));
        move || look_at_everything(&ctx, &failover)
    };
    essential
        .spawn(named("alerting", alerting::follow(Arc::clone(ctx), vitals.peer_api.clone(), wake, stop.clone())));
    essential.spawn(named("clocks", clocks::follow(Arc::clone(ctx), stop.clone())));
    essential
        .spawn(named("schema", schema::follow(Arc::clone(ctx), vitals.readiness.gate("schema"), stop.clone())));
    essential.spawn(named(
        "caches",
        own_health::follow(
            Arc::clone(ctx),
            vitals.readiness.gate("caches"),
            vitals.heartbeat.gate("operator"),
            stop.clone(),
        ),
    ));

    let queues = &ctx.queues;
    // Tracked, because their actions must end before the lease is released.
    let after_sync = |controller| acted.spawn(run_after_first_sync(Arc::clone(ctx), stop.clone(), controller));
    after_sync(control("policy", &queues.policies, ctx, stop, policy::reconcile));
    after_sync(control("remediation", &queues.remediations, ctx, stop, remediation::reconcile));
    after_sync(control("network", &queues.networks, ctx, stop, network::reconcile));
    acted.spawn(super::report::write_reports(Arc::clone(ctx), stop.clone()));
    acted.spawn(control("gate", &queues.gates, ctx, stop, readiness::reconcile));
    let inspect = control("inspection", &queues.inspections, ctx, stop, super::inspection::reconcile);
    tokio::spawn(stop.clone().run_until_cancelled_owned(inspect));
    acted.spawn(control("label", &queues.labels, ctx, stop, super::labelling::reconcile));
    if ctx.stores.failover.is_some() {
        let groups = Arc::clone(failover);
        after_sync(control("failover", &queues.groups, ctx, stop, move |_, key| {
            Arc::clone(&groups).reconcile(key)
        }));
        essential.spawn(named("failover", Arc::clone(failover).follow(stop.clone())));
    }

    let config = ctx.config.heartbeat.clone().unwrap_or(Heartbeat { every: UNHEARD, sinks: Vec::new() });
    let (notifier, sender) = (ctx.notifier.clone(), ctx.installation.shards.qualified(&ctx.installation.name));
    let ctx = Arc::clone(ctx);
    essential.spawn(named("heartbeat", async move {
        own_health::started(&ctx).await;
        heartbeat(notifier, config, sender, || std::future::ready(own_health::works(&ctx))).await;
    }));
}

/// Reconciles the keys of a queue until `stop`.
fn control<K, F>(
    name: &'static str,
    keys: &Arc<queue::Queue<K>>,
    ctx: &Arc<Context>,
    stop: &CancellationToken,
    reconcile: impl Fn(Arc<Context>, K) -> F + Send + 'static,
) -> BoxFuture<'static, ()>
where
    K: Ord + Clone + Send + std::fmt::Debug + 'static,
    F: Future<Output = Option<u64>> + Send + 'static,
{
    let (clock, workers, ctx) = (Arc::clone(&ctx.clock), ctx.config.concurrency.into(), Arc::clone(ctx));
    let work = move |key| reconcile(Arc::clone(&ctx), key);
    Box::pin(queue::run(name, Arc::clone(keys), clock, workers, stop.clone(), work))
}

/// A process may lead before it has read the cluster. A reconciler would then take what is not listed yet for missing.
async fn run_after_first_sync(ctx: Arc<Context>, stop: CancellationToken, reconciler: impl Future<Output = ()>) {
    if stop.run_until_cancelled(ctx.known.first_sync.wait()).await.is_some() {
        reconciler.await;
    }
}

/// The address of the API server, if its URL has an IP address: probes must not reach it.
fn addresses(cluster: &kube::Config) -> Vec<IpAddr> {
    cluster.cluster_url.host().and_then(|host| host.trim_matches(['[', ']']).parse().ok()).into_iter().collect()
}

pub(super) async fn named(name: &'static str, task: impl Future<Output = ()>) -> &'static str {
    task.await;
    name
}

/// The pause of an essential task, which must not end. After `stop` it lasts for ever.
pub(super) async fn rest(time: Duration, stop: &CancellationToken) {
    if stop.run_until_cancelled(tokio::time::sleep(time)).await.is_none() {
        std::future::pending::<()>().await;
    }
}

/// A new leader reconciles every object, and so resumes unfinished remediations from the journal.
async fn follow_leadership(ctx: Arc<Context>, failover: Arc<failover::Controller>, stop: CancellationToken) {
    let mut lead = ctx.lead.clone();
    while let Some(leads) = stop.run_until_cancelled(lead.changed()).await {
        tracing::info!(leads, "leadership changed");
        ctx.metrics.leader.set(i64::from(leads));
        if leads {
            ctx.known.ages.lead(ctx.clock.mono());
            look_at_everything(&ctx, &failover);
        }
    }
}

fn look_at_everything(ctx: &Context, failover: &failover::Controller) {
    let now = ctx.clock.mono();
    failover.wake_all();
    readiness::wake_all(ctx);
    for object in ctx.stores.remediations.list() {
        ctx.queues.remediations.push(key_of(&object.metadata), now);
    }
    for object in ctx.stores.policies.list() {
        ctx.queues.policies.push(key_of(&object.metadata), now);
    }
    for object in ctx.stores.networks.list() {
        ctx.queues.networks.push(key_of(&object.metadata).name, now);
    }
    // Unreadable objects too: their status has to show the error.
    for invalid in ctx.stores.policies.invalid() {
        ctx.queues.policies.push(invalid.key.clone(), now);
    }
    for invalid in ctx.stores.networks.invalid() {
        ctx.queues.networks.push(invalid.key.name.clone(), now);
    }
}

/// Serves the observations of this replica to the others.
fn show(ctx: &Arc<Context>, vitals: &ServedState) {
    let weak = Arc::downgrade(ctx);
    vitals.peer_api.opens(move |policy, pod| match weak.upgrade() {
        Some(ctx) => {
            let (mut fleet, now) = (ctx.fleet(), ctx.clock.mono());
            fleet.note_peer_question(pod, now);
            fleet.peer_observation(policy, pod, now)
        }
        None => PeerObservation::Unknown { why: "the replica is shutting down".into() },
    });
}
