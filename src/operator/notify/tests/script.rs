//! A sink that answers as scripted.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use mainstay_net::Environment;
use tokio::time::Instant;

use crate::{
    notify::{
        Notifier, State,
        outbox::{Outbox, Outcome, Pacing, PendingNotice},
        sink::{OutboxHandle, SinkClient},
    },
    server::Metrics,
};

/// Answers as scripted, then accepts; remembers what was posted and when.
#[derive(Clone, Default)]
pub struct Script {
    answers: Arc<Mutex<VecDeque<Outcome>>>,
    posts: Arc<Mutex<Vec<(String, bool, Instant)>>>,
    pub hangs: Arc<AtomicBool>,
    pub broken: Arc<AtomicBool>,
}

impl SinkClient for Script {
    async fn post(&self, posts: &[PendingNotice]) -> Outcome {
        let firing = |post: &PendingNotice| matches!(post.state, State::Firing { .. });
        let now = Instant::now();
        let posted = posts.iter().map(|post| (post.notice.dedupe_key.clone(), firing(post), now));
        self.posts.lock().unwrap().extend(posted);
        if self.hangs.load(Ordering::Relaxed) {
            std::future::pending::<()>().await;
        }
        if self.broken.load(Ordering::Relaxed) {
            return later(None);
        }
        self.answers.lock().unwrap().pop_front().unwrap_or(Outcome::Delivered)
    }
}

impl Script {
    pub fn then(self, outcome: Outcome) -> Self {
        self.answers.lock().unwrap().push_back(outcome);
        self
    }
    /// Key, whether it was firing, and when.
    pub fn posts(&self) -> Vec<(String, bool, Instant)> {
        self.posts.lock().unwrap().clone()
    }
    pub fn keys(&self) -> Vec<String> {
        self.posts().into_iter().map(|(key, ..)| key).collect()
    }
    pub fn notifier(&self) -> Notifier {
        notifier([("a", self)])
    }
}

pub fn notifier<const N: usize>(scripts: [(&str, &Script); N]) -> Notifier {
    let metrics = Metrics::default();
    let pacing = Pacing {
        kind: "webhook",
        repeat: Duration::from_secs(60),
        expires_after: Duration::from_secs(240),
        deduplicates: false,
        repeat_end_for: Duration::from_secs(300),
        batch: 1,
        spacing: Duration::ZERO,
    };
    let open = |(name, script): (&str, &Script)| {
        let outbox = Outbox::new(name, pacing, &metrics);
        (name.to_owned(), OutboxHandle::open(outbox, script.clone(), false, &Environment::system()))
    };
    let sinks: BTreeMap<_, _> = scripts.into_iter().map(open).collect();
    let (selections, standing, ended) = (Arc::default(), Arc::default(), Arc::default());
    Notifier {
        sinks: Arc::new(sinks),
        selections,
        standing,
        ended,
        handover: Arc::default(),
        metrics,
        environment: Environment::system(),
    }
}

pub fn names(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

pub fn later(after: Option<u64>) -> Outcome {
    Outcome::Later { why: "busy".into(), not_before: after.map(Duration::from_secs), arrived: false }
}

pub fn refused() -> Outcome {
    Outcome::Refused { why: "nonsense".into() }
}
