//! The task of one sink, which sends one request at a time from its outbox.

use std::{future::Future, sync::Arc, time::Duration};

use jiff::Timestamp;
use mainstay_net::Environment;
use parking_lot::{Mutex, MutexGuard};
use tokio::{
    sync::Notify,
    time::{Instant, sleep_until, timeout_at},
};

use super::{
    Notice, Receipt,
    outbox::{Outbox, Outcome, PendingNotice},
};

/// Sends requests to one sink.
pub(super) trait SinkClient: Send + Sync + 'static {
    /// One attempt, bounded in time and size.
    fn post(&self, posts: &[PendingNotice]) -> impl Future<Output = Outcome> + Send;
}

/// Access to the outbox of one sink.
pub(super) struct OutboxHandle {
    shared: Arc<Shared>,
    wants_quotes: bool,
}

struct Shared {
    outbox: Mutex<Outbox>,
    changed: Notify,
}

impl OutboxHandle {
    pub(super) fn open(
        outbox: Outbox,
        client: impl SinkClient,
        wants_quotes: bool,
        environment: &Environment,
    ) -> Self {
        let shared = Arc::new(Shared { outbox: Mutex::new(outbox), changed: Notify::new() });
        tokio::spawn(run(Arc::clone(&shared), client, environment.clone()));
        Self { shared, wants_quotes }
    }

    /// The only place where a quote becomes a part of what is sent.
    fn add_quote(&self, notice: &Arc<Notice>) -> Arc<Notice> {
        match &notice.quote {
            None => Arc::clone(notice),
            Some(quote) if self.wants_quotes => {
                Arc::new(Notice { text: format!("{}\n{quote}", notice.text), ..Notice::clone(notice) }.bounded())
            }
            Some(_) => Arc::new(Notice { quote: None, ..Notice::clone(notice) }),
        }
    }

    /// Returns whether the outbox had room.
    pub(super) fn fire(&self, notice: &Arc<Notice>, receipt: Option<(&Arc<Receipt>, Duration)>) -> bool {
        self.put(|outbox, now| outbox.fire(&self.add_quote(notice), receipt, now))
    }

    pub(super) fn end(&self, notice: &Arc<Notice>, at: Timestamp) {
        self.change(|outbox, now| outbox.end(&self.add_quote(notice), at, now));
    }

    /// A change by this guard would not wake the task.
    pub(super) fn read(&self) -> MutexGuard<'_, Outbox> {
        self.shared.outbox.lock()
    }

    /// A change that adds a notice, and returns whether the outbox had room.
    pub(super) fn put(&self, put: impl FnOnce(&mut Outbox, Instant) -> bool) -> bool {
        let taken = self.change(put);
        if !taken {
            self.read().queue_full.inc();
        }
        taken
    }

    /// Changes the outbox, and wakes its task.
    pub(super) fn change<T>(&self, change: impl FnOnce(&mut Outbox, Instant) -> T) -> T {
        let result = change(&mut self.shared.outbox.lock(), Instant::now());
        self.shared.changed.notify_one();
        result
    }
}

async fn run(shared: Arc<Shared>, client: impl SinkClient, environment: Environment) {
    loop {
        let (posts, next) = {
            let (mut outbox, now) = (shared.outbox.lock(), Instant::now());
            outbox.expire(now);
            (outbox.due(now), outbox.next())
        };
        let Some(until) = posts.iter().map(|post| post.until).min() else {
            let wait = async {
                match next {
                    Some(next) => sleep_until(next).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                () = wait => {}
                () = shared.changed.notified() => {}
            }
            continue;
        };
        let answer = timeout_at(until, client.post(&posts)).await;
        let outcome = answer.unwrap_or_else(|_| Outcome::Later {
            why: "no answer in time".to_owned(),
            not_before: None,
            arrived: true,
        });
        let now = Instant::now();
        shared.outbox.lock().answered(&posts, &outcome, now, environment.random());
    }
}
