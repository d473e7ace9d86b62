//! The data of the dashboard, from the caches and the fleet state. Nothing is kept for it while no page is open.

mod blocks;

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use futures::future::BoxFuture;
use jiff::Timestamp;
use mainstay_core::{
    fleet::Watched,
    health::HealthState,
    plan::Stop,
    policy::words,
    signal::{Mono, Now, Reading, SIGNALS, Signal, Unit, Unknown, Value, Wall},
};
use mainstay_net::ServeError;
use mainstay_resources::policy::Role;
use tokio_util::sync::CancellationToken;

use super::context::Context;
use crate::{
    cluster::{read_stop, watch::Key},
    dashboard::{self, Details, Filter, LiveNetwork, RelayerValues, SignalValue, State, TargetRow},
    server,
};

/// For how long open pages share one state (milliseconds).
const SHARED: u64 = 500;
/// How often the emergency stop is read while a page is open (milliseconds).
const STOP_EVERY: u64 = 5_000;

/// The operator as the source of a dashboard.
pub struct Source {
    ctx: Arc<Context>,
    state: Mutex<(Option<Mono>, Arc<State>)>,
    stop: tokio::sync::Mutex<(Option<Mono>, Option<String>)>,
    blocks: blocks::Blocks,
}

/// Serves the dashboard at `address` until `stop`.
pub async fn serve(source: Arc<Source>, address: &str, stop: CancellationToken) -> Result<(), ServeError> {
    let listener = mainstay_net::listen(address).await?;
    let address = listener.local_addr().map_err(ServeError::Serve)?;
    let loopback = address.ip().is_loopback();
    tracing::info!(%address, "serves the dashboard");
    let router = dashboard::router(Arc::clone(&source) as Arc<dyn dashboard::Source>, loopback);
    let learn = async {
        loop {
            source.blocks.learn(&source.ctx).await;
            tokio::time::sleep(Duration::from_secs(10)).await;
        }
    };
    tokio::select! {
        ended = dashboard::serve(listener, router) => ended.map_err(ServeError::Serve),
        () = learn => Ok(()),
        () = stop.cancelled() => Ok(()),
    }
}

impl Source {
    pub fn new(ctx: Arc<Context>) -> Self {
        let (state, stop, blocks) = (Mutex::default(), tokio::sync::Mutex::default(), blocks::Blocks::default());
        Self { ctx, state, stop, blocks }
    }

    /// Lets `mainstay dashboard` read the details of targets.
    pub fn describe(self: &Arc<Self>, api: &server::DetailsApi) {
        let source = Arc::clone(self);
        api.opens(move |policy, pod| {
            let source = Arc::clone(&source);
            Box::pin(async move {
                let (key, pod) = {
                    let (fleet, now) = (source.ctx.fleet(), source.ctx.clock.mono());
                    let policy = fleet.evaluated().into_iter().find(|of| of.id.uid == policy)?;
                    let key = Key::of(&policy);
                    let pod = fleet.watched(&key, now).find(|target| target.pod.uid == pod)?.pod.name.clone();
                    (key, pod)
                };
                let details = dashboard::Source::details(source.as_ref(), &key.namespace, &key.name, &pod).await?;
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
            banners
                .push("No replica holds the leader lease: nothing is restarted, and no alert is sent.".to_owned());
        }
        if let Some(waiting) = stores.waiting() {
            banners.push(format!("The data is incomplete: the operator waits for {waiting}."));
        }
        let fleet = ctx.fleet();
        let live = fleet.networks().into_iter().filter_map(|plan| {
            let head = fleet.network(&plan.name, now.mono)?.head?;
            Some((
                plan.name.clone(),
                LiveNetwork { height: head.height, risen_at: head.rise().map(|rise| at(now, rise)) },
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
            now: wall(now.wall),
            networks: stores.networks.list(),
            policies: stores.policies.list(),
            remediations: stores.remediations.list(),
            groups: stores.failover.iter().flat_map(|failover| failover.groups.list()).collect(),
            live: live.collect(),
            banners,
            notes: Vec::new(),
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
            if let Some(state) = fresh(&self.state.lock().unwrap_or_else(PoisonError::into_inner)) {
                return state;
            }
            let stop = self.stop(now.mono).await;
            let state = Arc::new(self.objects(now, stop));
            *self.state.lock().unwrap_or_else(PoisonError::into_inner) = (Some(now.mono), Arc::clone(&state));
            state
        })
    }

    fn targets(&self, filter: &Filter, most: usize) -> Option<(Vec<TargetRow>, usize)> {
        let now = self.ctx.clock.mono();
        let policies = self.ctx.stores.policies.list();
        let mut found = Vec::new();
        let fleet = self.ctx.fleet();
        for policy in policies.iter().filter(|policy| filter.accepts(policy)) {
            let Some((namespace, name)) = policy.metadata.namespace.clone().zip(policy.metadata.name.clone())
            else {
                continue;
            };
            for target in fleet.watched(&Key { namespace, name }, now) {
                if filter.finds(&target.pod.name) && filter.wants(target.health().kind.name()) {
                    found.push((rank(target.health().kind), target));
                }
            }
        }
        let all = found.len();
        found.sort_by(|(a, one), (b, other)| (a, &one.pod.name).cmp(&(b, &other.pod.name)));
        Some((found.into_iter().take(most).map(|(_, target)| row(&target)).collect(), all))
    }

    fn details<'a>(&'a self, namespace: &'a str, policy: &'a str, pod: &'a str) -> BoxFuture<'a, Option<Details>> {
        let key = Key { namespace: namespace.to_owned(), name: policy.to_owned() };
        let now = self.ctx.now();
        let details =
            self.ctx.fleet().watched(&key, now.mono).find(|target| target.pod.name == pod).map(|target| {
                let validator = (target.policy.role == Role::Validator).then(|| target.slot());
                (details(&target, now), validator)
            });
        Box::pin(async move {
            let (mut details, validator) = details?;
            if let Some(findings) = self.ctx.foresight().findings(&key) {
                let forecasts = findings.forecasts.iter().filter(|of| of.pod == pod);
                details.forecasts = forecasts.map(|of| (of.goal.event.clone(), of.arrival)).collect();
                details.anomalies = findings
                    .anomalies
                    .iter()
                    .filter(|of| of.pod == pod)
                    .map(|of| (wall(of.at), of.sentence()))
                    .collect();
            }
            if let Some(slot) = validator {
                (details.blocks, details.height) = self.blocks.of(&self.ctx, &key, &slot).await;
            }
            Some(details)
        })
    }
}

const fn rank(health: HealthState) -> u8 {
    match health {
        HealthState::Unhealthy => 0,
        HealthState::Suspect => 1,
        HealthState::Unknown => 2,
        HealthState::Healthy => 3,
    }
}

fn row(target: &Watched<'_>) -> TargetRow {
    let known = |signal| match target.read(signal) {
        Reading::Known(sample) => Some(amount(signal, &sample.value)),
        Reading::Unknown(_) => None,
    };
    TargetRow {
        namespace: target.pod.namespace.clone(),
        policy: target.policy.id.name.clone(),
        pod: target.pod.name.clone(),
        health: target.health().kind.name().to_owned(),
        // A node may be ahead of the quorum by the newest block.
        behind: target.micros(Signal::HeadLag).map(|lag| (lag.max(0) / 1_000_000).to_string()),
        peers: known(Signal::Peers),
        disk: known(Signal::DiskUsedRatio),
    }
}

fn details(target: &Watched<'_>, now: Now) -> Details {
    let rules = &target.policy.rules;
    let own = rules.iter().map(|rule| rule.signal).filter(|signal| matches!(signal, Signal::Custom(_)));
    let mut signals: Vec<_> = SIGNALS.iter().copied().chain(own).collect();
    signals.dedup();
    let shown = signals.into_iter().filter_map(|signal| {
        let value = match target.read(signal) {
            Reading::Known(sample) => Ok(amount(signal, &sample.value)),
            // Most software does not offer most signals.
            Reading::Unknown(Unknown::Unsupported | Unknown::NotYet) => return None,
            Reading::Unknown(why) => Err(why.to_string()),
        };
        let rules = rules.iter().filter(|rule| rule.signal == signal).map(words::sentence).collect();
        Some(SignalValue { name: signal.name().to_owned(), value, rules })
    });
    Details {
        health: target.health().kind.name().to_owned(),
        signals: shown.collect(),
        observed_since: Some(at(now, target.observed_since)),
        changes: target.changes().map(|(since, health)| (at(now, since), health.name().to_owned())).collect(),
        ..Details::default()
    }
}

/// A value with its unit.
fn amount(signal: Signal, value: &Value) -> String {
    match (signal.unit(), value) {
        (Unit::Flag, Value::Whole(flag)) => if *flag == 1 { "yes" } else { "no" }.to_owned(),
        (Unit::Ratio, Value::Micros(share)) => format!("{}.{} %", share / 10_000, (share / 1_000 % 10).abs()),
        (Unit::Seconds, value) => format!("{value} s"),
        (Unit::PerSecond, value) => format!("{value}/s"),
        (Unit::Text, Value::Text(text)) if text.is_empty() => "none".to_owned(),
        (_, value) => value.to_string(),
    }
}

fn at(now: Now, mono: Mono) -> Timestamp {
    wall(now.wall_of(mono))
}

fn wall(at: Wall) -> Timestamp {
    super::report::timestamp(at)
}
