//! Sources that are read once for all targets, such as named Prometheus queries: one task per policy and source.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use mainstay_core::fleet::TargetKey;
use mainstay_core::{
    policy::{Policy, Source, SourceKind},
    signal::{Mono, Poll, Signal, Unknown, Value},
};
use mainstay_net::Client;
use mainstay_telemetry::{History, ProbeKey, Prometheus, Query};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::{context::Context, disks, ibc, running::Running};
use crate::cluster::watch::Key;

const NO_PROMETHEUS: &str = "the operator's configuration has no section `prometheus`";

/// A query source of a policy.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Wanted {
    policy: Key,
    source: Source,
}

pub(super) struct Queries {
    running: Running,
    /// One for each namespace.
    disks: Running,
    /// The HTTP client for the Prometheus server in the configuration.
    client: Client,
}

impl Queries {
    pub fn new(client: Client) -> Self {
        Self { running: Running::default(), disks: Running::default(), client }
    }

    /// Starts the queries that these policies need and stops the others.
    pub fn follow(
        &mut self,
        ctx: &Arc<Context>,
        policies: &[Arc<Policy>],
        out: &mpsc::Sender<(Arc<ProbeKey>, Poll)>,
        stop: &CancellationToken,
    ) {
        let queries =
            policies.iter().filter(|of| ctx.fleet().has_replicas(&Key::of(of))).flat_map(|of| wanted(of));
        self.running.follow(queries, stop, |query, running| {
            let (ctx, out) = (Arc::clone(ctx), out.clone());
            if let SourceKind::Ibc(_) = query.source.kind {
                tokio::spawn(running.run_until_cancelled_owned(ibc::watch(ctx, query.policy, query.source, out)));
            } else {
                tokio::spawn(running.run_until_cancelled_owned(ask(ctx, self.client.clone(), query, out)));
            }
        });
        let watched = policies.iter().filter(|_| ctx.config.prometheus.is_some());
        let namespaces: BTreeSet<_> = watched.map(|policy| policy.id.namespace.clone()).collect();
        self.disks.follow(namespaces, stop, |namespace, running| {
            let task = disks::follow(Arc::clone(ctx), self.client.clone(), namespace);
            tokio::spawn(running.run_until_cancelled_owned(task));
        });
    }
}

fn wanted(policy: &Policy) -> impl Iterator<Item = Wanted> + '_ {
    let key = Key::of(policy);
    let queries = policy.sources.iter().filter(|source| source.kind.is_a_query()).cloned();
    queries.map(move |source| Wanted { policy: key.clone(), source })
}

/// Queries periodically until it is cancelled.
async fn ask(ctx: Arc<Context>, client: Client, wanted: Wanted, out: mpsc::Sender<(Arc<ProbeKey>, Poll)>) {
    let Wanted { policy, source } = wanted;
    let SourceKind::Prometheus { query: name, target_label, signal, .. } = &source.kind else { return };
    let query = |text: String| Query {
        text,
        namespace: policy.namespace.clone(),
        target_label: target_label.clone(),
        signal: *signal,
        stale_after: source.stale_after(),
        timeout: Duration::from_millis(source.timeout),
    };
    // Loads the history, so that a restart of Mainstay does not restart the hold durations of rules.
    if let Ok((server, text)) = server(&ctx, &client, name).await {
        match server.history(&query(text), HISTORY, ctx.clock.as_ref()).await {
            Ok(history) => remember(&ctx, &policy, &source, *signal, &history),
            Err(why) => tracing::debug!(policy = %policy.name, query = name, %why, "could not load the history"),
        }
    }
    loop {
        let targets = ctx.fleet().pods_of(&policy);
        let names: Vec<String> = targets.iter().map(|(name, _)| name.clone()).collect();
        let reported = match server(&ctx, &client, name).await {
            Ok((server, text)) => server.ask(&query(text), &names, ctx.clock.as_ref()).await,
            Err(why) => {
                let poll = poll_with(*signal, Err(Unknown::OurSide(why)), ctx.clock.mono());
                names.iter().map(|name| (name.clone(), poll.clone())).collect()
            }
        };
        for ((_, uid), (_, poll)) in targets.into_iter().zip(reported) {
            let target = TargetKey { policy: policy.clone(), uid };
            if out.send((ProbeKey::new(target, &source), poll)).await.is_err() {
                return;
            }
        }
        tokio::time::sleep(Duration::from_millis(source.every)).await;
    }
}

fn poll_with(signal: Signal, value: Result<Value, Unknown>, at: Mono) -> Poll {
    Poll { asked_at: at, observed_at: at, values: vec![(signal, value)], ..Poll::default() }
}

/// How far back the history is loaded.
const HISTORY: Duration = Duration::from_secs(3600);

fn remember(ctx: &Context, policy: &Key, source: &Source, signal: Signal, history: &History) {
    let now = ctx.now();
    for (name, uid) in ctx.fleet().pods_of(policy) {
        let Some(points) = history.get(&name) else { continue };
        let polls: Vec<_> =
            points.iter().map(|(at, value)| poll_with(signal, Ok(value.clone()), now.mono_of(*at))).collect();
        let target = TargetKey { policy: policy.clone(), uid };
        ctx.fleet().remember(&target, &source.name, &polls, now.mono);
        ctx.queues.policies.push(policy.clone(), now.mono);
    }
}

/// The configured server and the text of the named query.
async fn server(ctx: &Context, client: &Client, name: &str) -> Result<(Prometheus, String), String> {
    let prometheus = ctx.config.prometheus.as_ref().ok_or(NO_PROMETHEUS)?;
    let text = prometheus.queries.get(name).ok_or_else(|| {
        let known: Vec<_> = prometheus.queries.keys().map(String::as_str).collect();
        format!("the operator's configuration has no query \"{name}\"; it has [{}]", known.join(", "))
    })?;
    Ok((connect(ctx, client).await?, text.clone()))
}

pub(super) async fn connect(ctx: &Context, client: &Client) -> Result<Prometheus, String> {
    let prometheus = ctx.config.prometheus.as_ref().ok_or(NO_PROMETHEUS)?;
    let access = prometheus.server.access.clone();
    // Credentials are read at each use, because they may rotate.
    let headers =
        ctx.environment.spawn_blocking(move || access.headers()).await.map_err(|error| error.to_string())??;
    Ok(Prometheus::new(client.clone(), prometheus.server.url.as_str(), headers))
}
