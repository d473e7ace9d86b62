//! Feeds a cache from kube's `watcher`, and starts a new one, with a new list, after any doubt.
//!
//! The watcher of kube-runtime 5.3.0 loses four things that the tests of this folder show. It hides bookmarks and new
//! connections, so a quiet cache looks stale. It never lists again after a refused or frozen watch, nor regularly. It has no
//! time limit for a list. And it repeats a watch that ends at once without a pause.

use std::{collections::BTreeMap, pin::pin, time::Duration};

use futures::StreamExt;
use http::Request;
use http_body_util::BodyExt;
use kube::{
    Api, Client,
    api::ApiResource,
    client::Body,
    core::Status,
    runtime::watcher::{self, Event, watcher},
};
use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until},
};
use tracing::{Dispatch, instrument::WithSubscriber};

use super::{Kind, Store, WatchEnv, raw::Raw};
use crate::server::WatchKind;

/// How long the API server keeps a watch open (seconds), and so the highest age of an idle cache.
const WATCH_SECONDS: u32 = 25;
/// Silence after which a list or a watch counts as dead. A second later, the watcher would reconnect without a list.
const SILENCE: Duration = Duration::from_secs(WATCH_SECONDS as u64 + 4);
/// Two watches in a row that end sooner count as a failure, to prevent a busy loop.
const SHORT: Duration = Duration::from_secs(1);
/// A watch that ends sooner was cut. After a watcher has run for this long, the count of failures starts again.
const WELL: Duration = Duration::from_secs(20);
/// The interval for listing again (milliseconds), plus up to half of it at random, even without errors. It limits how long a
/// lost event can have an effect.
const LIST_AGAIN: u64 = 600_000;
/// The longest `Retry-After` that is respected (milliseconds).
const LONGEST_RETRY_AFTER: u64 = 60_000;
/// The first pause after a failure, and the longest (milliseconds).
const FIRST_PAUSE: u64 = 500;
const LONGEST_PAUSE: u64 = 30_000;

pub(super) struct Stream<K> {
    pub env: WatchEnv,
    pub store: Store<K>,
    pub namespace: Option<String>,
}

/// The last thing that happened to a watch request.
#[derive(Clone, Copy)]
enum Traffic {
    Sent,
    /// It was accepted, or has brought data.
    Received,
}

/// Why a watcher was given up, and the wait that the API server asks for (milliseconds).
struct Interruption(String, u64);

impl<K: Kind> Stream<K> {
    pub async fn run(self) {
        let mut failures = 0;
        loop {
            let began = Instant::now();
            let outcome = self.follow().await;
            if began.elapsed() >= WELL {
                failures = 0;
            }
            let Err(Interruption(why, retry_after)) = outcome else { continue };
            failures += 1;
            self.count_restart();
            let before = self.store.change_health(self.namespace.as_ref(), |health| {
                health.is_live = false;
                health.failure.replace(why.clone())
            });
            if before.as_ref() != Some(&why) {
                tracing::warn!(kind = self.store.kind(), why, "the cache does not follow the API server");
            }
            sleep(Duration::from_millis(pause_after(failures, self.env.process.random()).max(retry_after))).await;
        }
    }

    /// Runs one watcher until the next list is due.
    async fn follow(&self) -> Result<(), Interruption> {
        let (reporter, mut traffic) = watch::channel(Traffic::Sent);
        let (client, resource) =
            (reporting(self.env.client.clone(), reporter), ApiResource::erase::<K::Served>(&()));
        let api = match &self.namespace {
            Some(namespace) => Api::<Raw>::namespaced_with(client, namespace, &resource),
            None => Api::all_with(client, &resource),
        };
        let mut events = pin!(watcher(api, watcher::Config::default().timeout(WATCH_SECONDS)));
        let list_at =
            Instant::now() + Duration::from_millis(LIST_AGAIN + self.env.process.random() % (LIST_AGAIN / 2));
        let (asked, mut listed, mut starts) = (self.env.process.clock.mono(), BTreeMap::new(), [None; 2]);
        loop {
            let event = tokio::select! {
                biased;
                Ok(()) = traffic.changed() => {
                    match *traffic.borrow() {
                        Traffic::Received => self.note_life(),
                        Traffic::Sent => self.note_start(&mut starts)?,
                    }
                    continue;
                }
                () = sleep_until(list_at) => return Ok(()),
                // kube would log a whole list that it cannot parse, and pods may have secrets in their variables.
                Some(event) = events.next().with_subscriber(Dispatch::none()) => event,
                () = sleep(SILENCE) => {
                    return Err(Interruption(format!("no data from the API server for {} s", SILENCE.as_secs()), 0));
                }
            };
            match event {
                // After a broken connection, the watcher continues from its version.
                Ok(Event::Init) | Err(watcher::Error::WatchFailed(kube::Error::ReadEvents(_))) => {}
                Ok(Event::InitApply(raw)) => listed.extend([self.store.decode(&raw)]),
                Ok(Event::InitDone) => {
                    // The list shows a state from after the request, so the request's time is a safe age.
                    self.store.replace(self.namespace.as_ref(), std::mem::take(&mut listed), asked);
                    self.count_restart();
                }
                Ok(Event::Apply(raw)) => {
                    let (key, entry) = self.store.decode(&raw);
                    self.store.apply(&key, Some(entry));
                }
                Ok(Event::Delete(raw)) => self.store.apply(&raw.head.key(), None),
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// `starts`: those of the last two watches, the older first.
    fn note_start(&self, starts: &mut [Option<Instant>; 2]) -> Result<(), Interruption> {
        let [older, last] = std::mem::replace(starts, [starts[1], Some(Instant::now())]);
        if older.is_some_and(|at| at.elapsed() < 2 * SHORT) {
            return Err(Interruption(
                "each watch ends at once: check the proxies in front of the API server".into(),
                0,
            ));
        }
        if last.is_some_and(|at| at.elapsed() < WELL) {
            self.count_restart();
        }
        Ok(())
    }

    fn note_life(&self) {
        let was_live = self.store.change_health(self.namespace.as_ref(), |health| {
            (health.alive_at, health.failure) = (Some(self.env.process.clock.mono()), None);
            std::mem::replace(&mut health.is_live, true)
        });
        if !was_live {
            tracing::info!(kind = self.store.kind(), "the cache follows the API server");
        }
    }

    fn count_restart(&self) {
        self.env.restarts.get_or_create(&WatchKind { kind: self.store.kind() }).inc();
    }
}

/// The same client, which reports the traffic of its watch requests.
fn reporting(client: Client, traffic: watch::Sender<Traffic>) -> Client {
    let send = move |request: Request<Body>| {
        let is_watch = request.uri().query().is_some_and(|query| query.contains("watch=true"));
        let (client, traffic) = (client.clone(), traffic.clone());
        let report = move |what, counts: bool| {
            if is_watch && counts {
                traffic.send_replace(what);
            }
        };
        async move {
            report(Traffic::Sent, true);
            let response = client.send(request).await?;
            let is_accepted = response.status().is_success();
            report(Traffic::Received, is_accepted);
            let report_frame = move |frame| {
                report(Traffic::Received, is_accepted);
                frame
            };
            Ok::<_, kube::Error>(response.map(|body| body.map_frame(report_frame)))
        }
    };
    Client::new(tower::service_fn(send), "")
}

/// Exponential backoff with jitter, so that replicas and streams that failed together do not retry together:
/// between half of the current limit and all of it.
fn pause_after(failures: u32, chance: u64) -> u64 {
    let doublings = failures.saturating_sub(1).min(16);
    let full = (FIRST_PAUSE << doublings).min(LONGEST_PAUSE);
    full / 2 + chance % (full / 2 + 1)
}

impl From<watcher::Error> for Interruption {
    fn from(error: watcher::Error) -> Self {
        use watcher::Error::{InitialListFailed, NoResourceVersion, WatchError, WatchFailed, WatchStartFailed};
        let (what, error) = match error {
            InitialListFailed(error) => ("list", error),
            WatchStartFailed(error) | WatchFailed(error) => ("watch", error),
            WatchError(status) => ("watch", kube::Error::Api(status)),
            NoResourceVersion => return Self(error.to_string(), 0),
        };
        let kube::Error::Api(status) = error else { return Self(format!("failed to {what}: {error}"), 0) };
        let Status { code, message, details, .. } = *status;
        let hint = match code {
            403 => " (the operator lacks the permission)",
            404 => " (is the CRD installed?)",
            _ => "",
        };
        let retry_after = details.map_or(0, |details| u64::from(details.retry_after_seconds) * 1_000);
        Self(format!("failed to {what}: {code} {message}{hint}"), retry_after.min(LONGEST_RETRY_AFTER))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_to_a_limit_with_jitter() {
        let longest: Vec<_> = (1..9).map(|failures| (0..60_000).map(|n| pause_after(failures, n)).max()).collect();
        let expected = [500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000].map(Some);
        assert_eq!(longest, expected);
        assert_eq!((pause_after(1, 0), pause_after(u32::MAX, 0)), (250, 15_000));
    }
}
