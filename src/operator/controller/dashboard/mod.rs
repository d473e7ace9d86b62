//! The data of the dashboard, from the caches and the fleet state. Only the last hour of the signals is kept for it while no
//! page is open.

mod blocks;
mod policy;
mod target;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use futures::future::BoxFuture;
use jiff::Timestamp;
use mainstay_analysis::{
    foresight::float,
    incidents::History,
    signal_history::{FINE, SignalHistory},
};
use mainstay_core::{
    facts::Stop,
    signal::{Mono, Now, Signal, Wall},
};
use mainstay_net::ServeError;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use super::context::{Context, key_of};
use crate::{
    cluster::{read_stop, watch::Key},
    dashboard::{
        self, Filter, FoundTargets, LiveNetwork, Lookup, PolicyDetails, RelayerValues, ShownHealth, State,
    },
    server,
};

/// The siblings in a chart.
const SIBLINGS: usize = 6;
/// For how long open pages share one state (milliseconds).
const SHARED: u64 = 500;
/// How often the emergency stop is read while a page is open (milliseconds).
const STOP_EVERY: u64 = 5_000;
const READ_AHEAD_EVERY: Duration = Duration::from_secs(600);

/// The operator as the source of a dashboard.
pub struct Source {
    ctx: Arc<Context>,
    state: Mutex<(Option<Mono>, Arc<State>)>,
    stop: tokio::sync::Mutex<(Option<Mono>, Option<String>)>,
    blocks: blocks::Blocks,
    /// Where both locks are needed, this one is taken before that of the fleet state.
    signals: Mutex<SignalHistory>,
    /// Whether the dashboard is served here, or `mainstay dashboard` has asked for details.
    is_used: AtomicBool,
    incidents: Arc<Mutex<History>>,
}

/// Serves the dashboard at `address` until `stop`.
pub async fn serve(source: Arc<Source>, address: &str, stop: CancellationToken) -> Result<(), ServeError> {
    let listener = mainstay_net::listen(address).await?;
    let address = listener.local_addr().map_err(ServeError::Serve)?;
    source.is_used.store(true, Ordering::Relaxed);
    let loopback = address.ip().is_loopback();
    tracing::info!(%address, "serves the dashboard");
    let router = dashboard::router(Arc::clone(&source) as _, loopback);
    tokio::select! {
        ended = dashboard::serve(listener, router) => ended.map_err(ServeError::Serve),
        () = source.read_decisions() => Ok(()),
        () = stop.cancelled() => Ok(()),
    }
}

impl Source {
    pub fn new(ctx: Arc<Context>) -> Self {
        let (state, stop, blocks) = (Mutex::default(), tokio::sync::Mutex::default(), blocks::Blocks::default());
        Self {
            ctx,
            state,
            stop,
            blocks,
            signals: Mutex::default(),
            is_used: AtomicBool::new(false),
            incidents: Arc::default(),
        }
    }

    /// Keeps the values of the signals for the charts. Runs until it is cancelled.
    pub async fn record(self: Arc<Self>) {
        let ctx = &self.ctx;
        loop {
            tokio::time::sleep(Duration::from_millis(FINE)).await;
            // A small fleet costs little, and has its charts at the first `mainstay dashboard`.
            if !self.is_used.load(Ordering::Relaxed)
                && ctx.fleet().size() > mainstay_analysis::signal_history::MOST_FINE
            {
                continue;
            }
            let policies = ctx.fleet().evaluated();
            for policy in policies {
                let now = ctx.clock.mono();
                self.signals.lock().sample(&policy, ctx.fleet().watched(&Key::of(&policy), now), now);
                tokio::task::yield_now().await;
            }
            self.signals.lock().retain(|key| ctx.stores.policies.get(&key.namespace, &key.name).is_some());
            ctx.metrics.signal_history.set(float(self.signals.lock().size()));
            self.blocks.forget_unused(ctx.clock.mono());
        }
    }

    /// Reads the recorded decisions of the journal ahead, so that the first visitor does not wait for that. Does not end.
    async fn read_decisions(&self) {
        let stores = &self.ctx.stores;
        while !stores.remediations.is_ready() {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        loop {
            let journal = stores.remediations.list();
            self.incidents.lock().group(journal.iter().map(AsRef::as_ref), []);
            drop(journal);
            tokio::time::sleep(READ_AHEAD_EVERY).await;
        }
    }

    /// Lets `mainstay dashboard` read the details of policies and targets.
    pub fn describe(self: &Arc<Self>, api: &server::DetailsApi) {
        use dashboard::Source as _;
        let source = Arc::clone(self);
        api.opens(move |policy, pod| {
            source.is_used.store(true, Ordering::Relaxed);
            let source = Arc::clone(&source);
            Box::pin(async move {
                let key = Key::of(&*source.ctx.fleet().evaluated().into_iter().find(|of| of.id.uid == policy)?);
                let Some(uid) = pod else {
                    return serde_json::to_value(source.policy(&key.namespace, &key.name).await).ok();
                };
                let now = source.ctx.clock.mono();
                let pod = source.ctx.fleet().watched(&key, now).find(|of| of.pod.uid == uid)?.pod.name.clone();
                let Lookup::Found(details) = source.target(&key.namespace, &key.name, &pod).await else {
                    return None;
                };
                serde_json::to_value(details).ok()
            })
        });
    }

    fn objects(&self, now: Now, stop: Option<String>) -> State {
        let ctx = &self.ctx;
        let stores = &ctx.stores;
        let mut banners: Vec<_> = stop
            .map(|why| {
                let namespace = &ctx.installation.stop.namespace;
                format!("Emergency stop: {why}. No pod is touched until `mainstay resume -n {namespace}`.")
            })
            .into_iter()
            .collect();
        if !ctx.lead.is_led(now.mono) {
            banners.push("No replica holds the leader lease: nothing is repaired.".to_owned());
        }
        if let Some(waiting) = stores.waiting() {
            banners.push(format!("The data is incomplete: Mainstay waits for {waiting}."));
        }
        let fleet = ctx.fleet();
        let live = fleet.networks().into_iter().filter_map(|plan| {
            let head = fleet.network(&plan.name, now.mono)?.head?;
            Some((
                plan.name.clone(),
                LiveNetwork { height: head.height, risen_at: head.rise().map(|rise| time_of(now, rise)) },
            ))
        });
        let relayers = fleet.evaluated().into_iter().filter(|policy| !policy.joins.is_empty()).map(|policy| {
            let key = Key::of(&policy);
            let all = |signal| {
                fleet.watched(&key, now.mono).filter_map(move |target| Some(target.micros(signal)? / 1_000_000))
            };
            let values = RelayerValues {
                backlog: all(Signal::RelayBacklog).max(),
                backlog_age_seconds: all(Signal::RelayBacklogAge).max(),
                client_expiry_seconds: all(Signal::ClientExpiry).min(),
            };
            ((key.namespace, key.name), values)
        });
        State {
            relayers: relayers.collect(),
            now: now.wall.timestamp(),
            networks: stores.networks.list(),
            policies: stores.policies.list(),
            remediations: stores.remediations.list(),
            groups: stores.list_groups(),
            live: live.collect(),
            banners,
            history: Arc::clone(&self.incidents),
            ..State::default()
        }
    }

    async fn stop(&self, now: Mono) -> Option<String> {
        let mut known = self.stop.lock().await;
        if known.0.is_none_or(|at| now.since(at) >= STOP_EVERY) {
            // If it cannot be read, the guard of each step says so.
            if let Ok(stop) = read_stop(&self.ctx.clients.actuator, &self.ctx.installation.stop).await {
                known.1 = match stop {
                    Stop::Go => None,
                    Stop::Stopped(why) => Some(why),
                };
            }
            known.0 = Some(now);
        }
        known.1.clone()
    }
}

impl dashboard::Source for Source {
    fn state(&self) -> BoxFuture<'_, Arc<State>> {
        Box::pin(async move {
            let now = self.ctx.now();
            let fresh = |of: &(Option<Mono>, Arc<State>)| {
                of.0.filter(|at| now.mono.since(*at) < SHARED).map(|_| Arc::clone(&of.1))
            };
            if let Some(state) = fresh(&self.state.lock()) {
                return state;
            }
            let stop = self.stop(now.mono).await;
            let state = Arc::new(self.objects(now, stop));
            *self.state.lock() = (Some(now.mono), Arc::clone(&state));
            state
        })
    }

    fn find<'a>(&'a self, filter: &'a Filter, most: usize) -> BoxFuture<'a, FoundTargets> {
        let (now, policies) = (self.ctx.clock.mono(), self.ctx.stores.policies.list());
        let fleet = self.ctx.fleet();
        let keys = policies.iter().filter(|policy| filter.accepts(policy)).map(|policy| key_of(&policy.metadata));
        let mut found = Vec::new();
        for key in keys {
            let has_name = |pod: &str| filter.finds(pod) || filter.finds(&key.name);
            found.extend(
                fleet
                    .watched(&key, now)
                    .filter(|of| has_name(&of.pod.name) && filter.wants(of.health.kind.name())),
            );
        }
        found.sort_by_key(|target| (ShownHealth::of(target.health.kind.name()), &target.pod.name));
        let targets = found.iter().take(most).map(policy::describe_row).collect();
        Box::pin(std::future::ready(FoundTargets { targets, count: found.len(), note: None }))
    }

    fn policy<'a>(&'a self, namespace: &'a str, name: &'a str) -> BoxFuture<'a, PolicyDetails> {
        Box::pin(async move {
            let (key, now) = (Key::new(namespace, name), self.ctx.now());
            let stop = self.stop(now.mono).await;
            let (mut details, addresses) = policy::describe(&self.ctx, &key, stop.as_deref(), now);
            let object = self.ctx.stores.policies.get(namespace, name);
            if let Some(object) = object.filter(|_| addresses.iter().any(Option::is_some)) {
                self.blocks.update(&self.ctx, &object.spec.network).await;
                for (row, address) in details.targets.iter_mut().zip(addresses) {
                    let Some(address) = address else { continue };
                    (row.blocks, details.height) = self.blocks.list_marks(&object.spec.network, &address);
                }
            }
            details
        })
    }

    fn target<'a>(&'a self, namespace: &'a str, policy: &'a str, pod: &'a str) -> BoxFuture<'a, Lookup> {
        let (key, now) = (Key::new(namespace, policy), self.ctx.now());
        let found = {
            let (history, fleet) = (self.signals.lock(), self.ctx.fleet());
            fleet.watched(&key, now.mono).find(|target| target.pod.name == pod).map(|target| {
                let others = fleet.watched(&key, now.mono).map(|other| other.name.clone());
                let siblings: Vec<_> =
                    others.filter(|replica| *replica != target.name.as_str()).take(SIBLINGS).collect();
                let signer =
                    target.signing_address().map(|address| (target.network.name.clone(), address.to_owned()));
                (target::describe(&target, &siblings, &history, now), signer)
            })
        };
        Box::pin(async move {
            let Some((mut details, signer)) = found else { return Lookup::Absent };
            if let Some(findings) = self.ctx.foresight.lock().findings(&key) {
                let forecasts = findings.forecasts.iter().filter(|of| of.pod == pod);
                details.forecasts = forecasts.map(|of| (of.goal.event.clone(), of.arrival)).collect();
                let anomalies = findings.anomalies.iter().filter(|of| of.pod == pod);
                details.anomalies = anomalies.map(|of| (of.at.timestamp(), of.sentence())).collect();
            }
            if let Some((network, address)) = signer {
                self.blocks.update(&self.ctx, &network).await;
                (details.blocks, details.height) = self.blocks.list_marks(&network, &address);
            }
            Lookup::Found(Box::new(details))
        })
    }
}

/// In whole seconds, so that a page stays the same although the two clocks are read one after the other.
fn time_of(now: Now, at: Mono) -> Timestamp {
    Wall(now.wall_of(at).0 / 1000 * 1000).timestamp()
}
