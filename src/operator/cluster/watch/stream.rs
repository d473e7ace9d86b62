//! One stream: lists and watches in a loop.

use std::{fmt::Display, time::Duration};

use futures::{StreamExt, pin_mut};
use kube::{
    Resource,
    api::{ListMeta, ListParams, WatchEvent, WatchParams},
    core::{Request, Status},
};
use mainstay_core::signal::Mono;

use super::{
    Key, Kind, Store, StreamEvent, WatchEnv, WatchState,
    guarded::{Guarded, Page},
    kind,
    table::is_newer,
};
use crate::cluster::clients::{CallError, Pulse, deadline};

/// How long the API server keeps a watch open (seconds), and so the highest age of an idle cache.
const WATCH_SECONDS: u32 = 25;
/// Silence after which a stream counts as dead: the server would have ended it by then.
const SILENCE: Duration = Duration::from_secs(WATCH_SECONDS as u64 + 5);
/// The time limit for one page of a list.
const PAGE_DEADLINE: Duration = Duration::from_secs(30);
/// Objects per page.
const PAGE: u32 = 500;

/// After a turn of this length (milliseconds) the count of failures starts again.
const WELL: u64 = 20_000;
/// A watch that the server ends sooner (milliseconds) counts as a failure, to prevent a busy loop.
const SHORT: u64 = 1_000;
/// The interval for listing again (milliseconds), plus up to half of it at random, even without errors. It limits how long a
/// lost event can have an effect.
const LIST_AGAIN: u64 = 600_000;
/// The longest `Retry-After` that is respected (milliseconds).
const LONGEST_RETRY_AFTER: u64 = 60_000;
/// The first pause after a failure, and the longest (milliseconds).
const FIRST_PAUSE: u64 = 500;
const LONGEST_PAUSE: u64 = 30_000;

pub(super) struct Stream<K> {
    env: WatchEnv,
    store: Store<K>,
    index: usize,
    kind: String,
    request: Request,
    pulse: Pulse,
}

/// A failed turn.
struct Interruption {
    why: String,
    /// The wait that the API server asks for (milliseconds).
    retry_after: u64,
    /// The version to continue from; `None` to list again.
    resume: Option<String>,
}

impl<K: Kind> Stream<K> {
    pub fn new(env: &WatchEnv, store: &Store<K>, index: usize, namespace: Option<&str>) -> Self {
        let kind = kind::<K>();
        Self {
            pulse: env.cache_age.stream(&kind, namespace),
            request: Request::new(K::Served::url_path(&(), namespace)),
            env: env.clone(),
            store: store.clone(),
            index,
            kind,
        }
    }

    pub async fn run(self) {
        let mut version = None;
        let mut failures = 0;
        let mut list_at = Mono(0);
        loop {
            let began = self.env.process.clock.mono();
            if version.is_none() || began >= list_at {
                version = None;
                list_at = began.plus(LIST_AGAIN + self.env.process.random() % (LIST_AGAIN / 2));
            }
            let turn = self.turn(version.take()).await;
            let lasted = self.env.process.clock.mono().since(began);
            if lasted >= WELL {
                failures = 0;
            }
            let mut pause = 0;
            match turn {
                Ok(seen) => {
                    version = Some(seen);
                    if lasted < SHORT {
                        failures += 1;
                        pause = pause_after(failures, self.env.process.random());
                    }
                }
                Err(Interruption { why, retry_after, resume }) => {
                    version = resume;
                    failures += 1;
                    pause = pause_after(failures, self.env.process.random()).max(retry_after);
                    self.count(StreamEvent::Failed);
                    tracing::debug!(kind = self.kind, why, pause, "a watch failed");
                    // A broken connection is not reported as long as the watch can continue.
                    if version.is_none() && self.store.set_state(self.index, WatchState::Waiting(why.clone())) {
                        tracing::warn!(kind = self.kind, why, "the cache does not follow the API server");
                    }
                }
            }
            tokio::time::sleep(Duration::from_millis(pause)).await;
        }
    }

    /// Lists, unless there is a version to continue from, and watches until the server ends the watch. Returns the version
    /// to continue from.
    async fn turn(&self, version: Option<String>) -> Result<String, Interruption> {
        let from = match version {
            Some(version) => version,
            None => self.list().await?,
        };
        self.watch(from).await
    }

    async fn list(&self) -> Result<String, Interruption> {
        let asked = self.env.process.clock.mono();
        let mut all = Vec::new();
        let mut page = self.page(None).await?;
        let version = loop {
            let ListMeta { continue_, resource_version, .. } = page.metadata.clone();
            // On another thread, so that the API server prepares the next page meanwhile.
            let decoding = self.env.process.spawn_blocking(|| page.decode::<K>());
            let next = match continue_.filter(|token| !token.is_empty()) {
                Some(token) => Some(self.page(Some(token)).await?),
                None => None,
            };
            let objects = decoding.await.map_err(Interruption::unreadable)?.map_err(Interruption::unreadable)?;
            all.extend(objects.into_iter().map(|listed| self.store.share(listed)));
            match next {
                Some(next) => page = next,
                None => break resource_version.unwrap_or_default(),
            }
        };
        if version.is_empty() {
            return Err(Interruption::again("failed to list: the answer has no resourceVersion".into()));
        }
        for object in &all {
            self.look_at(object);
        }
        self.store.replace(self.index, all);
        self.count(StreamEvent::Listed);
        // The list shows a state from after the request, so the request's time is a safe age.
        self.pulse.beat(asked);
        Ok(version)
    }

    async fn page(&self, continue_token: Option<String>) -> Result<Page, Interruption> {
        let params = ListParams { continue_token, ..ListParams::default().limit(PAGE) };
        let request = self.request.list(&params).map_err(|error| Interruption::again(error.to_string()))?;
        // Not `Client::request`, which would log a whole list if it cannot parse it.
        let text = deadline(PAGE_DEADLINE, self.env.client.request_text(request)).await;
        Page::new(text.map_err(|error| Interruption::of("list", &error))?).map_err(Interruption::unreadable)
    }

    async fn watch(&self, from: String) -> Result<String, Interruption> {
        let params = WatchParams::default().timeout(WATCH_SECONDS);
        let request =
            self.request.watch(&params, &from).map_err(|error| Interruption::again(error.to_string()))?;
        // If the start is refused, the next turn lists again: 410 and 504 "too large resource version" would otherwise
        // repeat for ever.
        let events = deadline(SILENCE, self.env.client.request_events::<Guarded<K>>(request)).await;
        let events = events.map_err(|error| Interruption::of("watch", &error))?;
        self.count(StreamEvent::Started);
        self.alive();
        pin_mut!(events);
        let mut seen = from;
        loop {
            let Ok(event) = tokio::time::timeout(SILENCE, events.next()).await else {
                self.count(StreamEvent::Frozen);
                return Err(Interruption::again(format!("no data for {} s", SILENCE.as_secs())));
            };
            match event {
                None => return Ok(seen),
                Some(Ok(WatchEvent::Error(status))) => return Err(Interruption::of_status("watch", &status)),
                Some(Ok(event)) => {
                    self.alive();
                    let version = self.take(event);
                    if !version.is_empty() && is_newer(&version, &seen) {
                        seen = version;
                    }
                }
                // The connection broke, but the version is still valid.
                Some(Err(error @ kube::Error::ReadEvents(_))) => {
                    return Err(Interruption { resume: Some(seen), ..Interruption::again(error.to_string()) });
                }
                Some(Err(error)) => return Err(Interruption::of("watch", &error.into())),
            }
        }
    }

    /// Applies an event and returns its version.
    fn take(&self, event: WatchEvent<Guarded<K>>) -> String {
        let (version, news) = match event {
            WatchEvent::Added(object) | WatchEvent::Modified(object) => {
                self.look_at(&object);
                (object.head.version.clone(), self.store.apply(object))
            }
            WatchEvent::Deleted(object) => (object.head.version.clone(), self.store.remove(&object.head)),
            WatchEvent::Bookmark(bookmark) => return bookmark.metadata.resource_version,
            WatchEvent::Error(_) => return String::new(),
        };
        self.count(if news { StreamEvent::Applied } else { StreamEvent::Stale });
        version
    }

    fn look_at(&self, object: &Guarded<K>) {
        if let Err(invalid) = &object.object {
            let (key, why): (&Key, _) = (&invalid.key, invalid.why.as_str());
            tracing::warn!(kind = self.kind, %key, why, "an object cannot be read");
            self.count(StreamEvent::Invalid);
        }
    }

    fn alive(&self) {
        self.pulse.beat(self.env.process.clock.mono());
        if self.store.set_state(self.index, WatchState::Live) {
            tracing::info!(kind = self.kind, "the cache follows the API server");
        }
    }

    fn count(&self, what: StreamEvent) {
        self.env.counters.count(&self.kind, what);
    }
}

/// Exponential backoff with jitter, so that replicas and streams that failed together do not retry together:
/// between half of the current limit and all of it.
fn pause_after(failures: u32, chance: u64) -> u64 {
    let doublings = failures.saturating_sub(1).min(16);
    let full = (FIRST_PAUSE << doublings).min(LONGEST_PAUSE);
    full / 2 + chance % (full / 2 + 1)
}

impl Interruption {
    fn again(why: String) -> Self {
        Self { why, retry_after: 0, resume: None }
    }

    fn unreadable(error: impl Display) -> Self {
        Self::again(format!("failed to read a list: {error}"))
    }

    fn of(what: &str, error: &CallError) -> Self {
        match error {
            CallError::Kube(kube::Error::Api(status)) => Self::of_status(what, status),
            CallError::Kube(_) | CallError::Deadline(_) => Self::again(format!("failed to {what}: {error}")),
        }
    }

    fn of_status(what: &str, status: &Status) -> Self {
        let hint = match status.code {
            403 => " (the operator lacks the permission)",
            404 => " (is the CRD installed?)",
            _ => "",
        };
        let why = format!("failed to {what}: {} {}{hint}", status.code, status.message);
        let retry_after = status.details.as_ref().map_or(0, |details| u64::from(details.retry_after_seconds));
        Self { retry_after: retry_after.saturating_mul(1_000).min(LONGEST_RETRY_AFTER), ..Self::again(why) }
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
