//! Writes Events and the status of policies and networks, so that no reconcile waits for that. A newer report replaces one that is
//! not written yet. Reports wait for steps, are limited in rate, and slow down with the API server.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use kube::ResourceExt;
use mainstay_core::signal::Mono;
use mainstay_resources::{Network, NetworkStatus, NodeHealthPolicy, policy::NodeHealthPolicyStatus};
use parking_lot::Mutex;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::{
    cluster::{
        event::{Note, Regarding},
        watch::Key,
    },
    controller::{
        context::{Context, Stores, key_of},
        queue::{self, Priority, Queue},
    },
};

/// Each pauses after a write for as long as that took, within these bounds (milliseconds): at most 40 writes a second in all.
const WORKERS: usize = 2;
const SHORTEST_PAUSE: u64 = 50;
const LONGEST_PAUSE: u64 = 2_000;
/// For so long a report waits while steps do (milliseconds).
const LONGEST_WAIT: u64 = 8_000;
/// Further Events are dropped. The journal and the log have what they would say.
const MOST_WAITING: usize = 2_000;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    Policy(Key),
    Network(String),
    Event(String),
}

/// A status is in a copy of its object.
pub(super) enum Report {
    Policy(Arc<NodeHealthPolicy>),
    Network(Arc<Network>),
    Event(Box<Regarding>, Note),
}

pub struct Writer {
    waiting: Mutex<BTreeMap<Subject, Arc<Report>>>,
    queue: Arc<Queue<Subject>>,
}

impl Writer {
    pub fn new(stores: &Stores) -> Self {
        let of_policy = stores.prioritize_policies();
        let queue = Queue::with_priority(move |subject| match subject {
            Subject::Policy(key) => of_policy(key),
            Subject::Network(_) => Priority::Normal,
            Subject::Event(_) => Priority::Low,
        });
        Self { waiting: Mutex::default(), queue }
    }

    pub(super) fn submit(&self, subject: Subject, report: Report, due: Mono) {
        if !matches!(subject, Subject::Event(_)) || self.waiting.lock().len() < MOST_WAITING {
            self.waiting.lock().insert(subject.clone(), Arc::new(report));
            self.queue.push(subject, due);
        }
    }

    /// With the status that waits, because the next one continues it.
    pub fn complete_policy(&self, key: &Key, mut cached: Arc<NodeHealthPolicy>) -> Arc<NodeHealthPolicy> {
        if let Some(Report::Policy(next)) =
            self.waiting.lock().get(&Subject::Policy(key.clone())).map(AsRef::as_ref)
            && next.metadata.uid == cached.metadata.uid
        {
            Arc::make_mut(&mut cached).status.clone_from(&next.status);
        }
        cached
    }

    pub fn complete_network(&self, name: &str, mut cached: Arc<Network>) -> Arc<Network> {
        if let Some(Report::Network(next)) =
            self.waiting.lock().get(&Subject::Network(name.into())).map(AsRef::as_ref)
            && next.metadata.uid == cached.metadata.uid
        {
            Arc::make_mut(&mut cached).status.clone_from(&next.status);
        }
        cached
    }
}

/// Runs until `stop`, and then writes what waits: the next leader continues from it.
pub async fn write_reports(ctx: Arc<Context>, stop: CancellationToken) {
    let work = |subject| write_in_turn(Arc::clone(&ctx), subject, stop.clone());
    queue::run("report", Arc::clone(&ctx.reports.queue), Arc::clone(&ctx.clock), WORKERS, stop.clone(), work)
        .await;
    let left: Vec<_> = ctx.reports.waiting.lock().keys().cloned().collect();
    let write_all = async {
        for subject in &left {
            write(&ctx, subject).await;
        }
    };
    let _ = tokio::time::timeout(Duration::from_millis(LONGEST_PAUSE), write_all).await;
}

async fn write_in_turn(ctx: Arc<Context>, subject: Subject, stop: CancellationToken) -> Option<u64> {
    ctx.reports.waiting.lock().get(&subject)?;
    // Without a leader, the next status continues this one, so that conditions keep their age.
    if ctx.alerts() && !ctx.leads() {
        return Some(LONGEST_PAUSE);
    }
    stop.run_until_cancelled(wait_for_steps(&ctx, &subject)).await;
    let begun = ctx.clock.mono();
    write(&ctx, &subject).await;
    sleep(Duration::from_millis(ctx.clock.mono().since(begun).clamp(SHORTEST_PAUSE, LONGEST_PAUSE))).await;
    None
}

async fn wait_for_steps(ctx: &Context, subject: &Subject) {
    let is_urgent =
        matches!(subject, Subject::Policy(key) if ctx.stores.prioritize_policies()(key) == Priority::High);
    let begun = ctx.clock.mono();
    while !is_urgent && ctx.are_steps_waiting() && ctx.clock.mono().since(begun) < LONGEST_WAIT {
        sleep(Duration::from_millis(SHORTEST_PAUSE)).await;
    }
}

/// A status that fails is not repeated here: the next reconcile finds that the cache has another.
async fn write(ctx: &Context, subject: &Subject) {
    let Some(report) = ctx.reports.waiting.lock().get(subject).cloned() else { return };
    match (subject, &*report) {
        (_, Report::Event(regarding, note)) => {
            ctx.events.report(regarding, note.clone()).await;
        }
        (Subject::Policy(key), Report::Policy(next)) if ctx.leads() => {
            let cached = ctx.stores.policies.get(&key.namespace, &key.name);
            if let Some(cached) = cached.filter(|cached| cached.metadata.uid == next.metadata.uid) {
                ctx.known.written_at.lock().insert(key.clone(), ctx.clock.mono());
                let (known, status) = (cached.status.as_ref(), next.status.clone().unwrap_or_default());
                super::show::<NodeHealthPolicy, _>(ctx, "policy", &cached.metadata, known, &status).await;
            }
        }
        (Subject::Network(name), Report::Network(next)) if ctx.leads() => {
            if let Some((cached, status)) = ctx.stores.networks.get("", name).zip(next.status.as_ref()) {
                super::show::<Network, _>(ctx, "network", &next.metadata, cached.status.as_ref(), status).await;
            }
        }
        _ => {}
    }
    let mut waiting = ctx.reports.waiting.lock();
    if waiting.get(subject).is_some_and(|newest| Arc::ptr_eq(newest, &report)) {
        waiting.remove(subject);
    }
}

/// Changes within this time after a write are written together (milliseconds).
pub(super) const JOINED_FOR: u64 = 2_000;

pub(super) fn submit_policy(ctx: &Context, object: &NodeHealthPolicy, status: NodeHealthPolicyStatus) {
    if object.status.as_ref() != Some(&status) {
        let (key, now) = (key_of(&object.metadata), ctx.clock.mono());
        let due = ctx.known.written_at.lock().get(&key).map_or(now, |at| at.plus(JOINED_FOR).max(now));
        let next = NodeHealthPolicy {
            metadata: object.metadata.clone(),
            spec: object.spec.clone(),
            status: Some(status),
        };
        ctx.reports.submit(Subject::Policy(key), Report::Policy(Arc::new(next)), due);
    }
}

pub(super) fn submit_network(ctx: &Context, object: &Network, status: NetworkStatus) {
    if object.status.as_ref() != Some(&status) {
        let next = Network { status: Some(status), ..object.clone() };
        ctx.reports.submit(Subject::Network(object.name_any()), Report::Network(Arc::new(next)), ctx.clock.mono());
    }
}
