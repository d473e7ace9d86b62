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
    Notice, Receipt, count,
    outbox::{Counted, Outbox, Outcome, Pacing, PendingNotice},
};
use crate::server::{Metrics, NoticeResult};

/// Sends requests to one sink.
pub(super) trait SinkClient: Send + Sync + 'static {
    /// One attempt, bounded in time and size.
    fn post(&self, posts: &[PendingNotice]) -> impl Future<Output = Outcome> + Send;
}

/// Access to the outbox of one sink.
pub(super) struct OutboxHandle {
    kind: &'static str,
    metrics: Metrics,
    shared: Arc<Shared>,
    wants_quotes: bool,
}

struct Shared {
    outbox: Mutex<Outbox>,
    changed: Notify,
}

impl Shared {
    fn outbox(&self) -> MutexGuard<'_, Outbox> {
        self.outbox.lock()
    }
}

impl OutboxHandle {
    pub(super) fn open(
        name: &str,
        kind: &'static str,
        pacing: Pacing,
        client: impl SinkClient,
        metrics: &Metrics,
        environment: &Environment,
    ) -> Self {
        let shared = Arc::new(Shared { outbox: Mutex::new(Outbox::new(name, pacing)), changed: Notify::new() });
        // Begin at 0, so that the first failure is an increase.
        for result in ["delivered", "gave_up", "queue_full"] {
            drop(metrics.notices.get_or_create(&NoticeResult { sink_kind: kind, result }));
        }
        tokio::spawn(run(Arc::clone(&shared), kind, client, metrics.clone(), environment.clone()));
        Self { kind, metrics: metrics.clone(), shared, wants_quotes: false }
    }

    pub(super) fn with_quotes(self, wants_quotes: bool) -> Self {
        Self { wants_quotes, ..self }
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
    pub(super) fn message(
        &self,
        notice: &Arc<Notice>,
        lasts: (Duration, Duration),
        receipt: &Arc<Receipt>,
    ) -> bool {
        self.put(|outbox, now| outbox.message(notice, lasts, receipt, now))
    }

    /// Returns whether the outbox had room.
    pub(super) fn fire(&self, notice: &Arc<Notice>, receipt: Option<(&Arc<Receipt>, Duration)>) -> bool {
        self.put(|outbox, now| outbox.fire(&self.add_quote(notice), receipt, now))
    }

    pub(super) fn end(&self, notice: &Arc<Notice>, at: Timestamp) {
        self.change(|outbox, now| outbox.end(&self.add_quote(notice), at, now));
    }

    pub(super) fn adopt(&self, notice: &Arc<Notice>, was_accepted: bool) {
        self.change(|outbox, now| outbox.adopt(notice, was_accepted, now));
    }

    pub(super) fn delay_alerts(&self, delay: Duration) {
        self.change(|outbox, now| outbox.delay_alerts(delay, now));
    }

    pub(super) fn has_accepted(&self, key: &str) -> bool {
        self.shared.outbox().has_accepted(key)
    }

    pub(super) fn end_of_another(&self, notice: &Arc<Notice>, at: Timestamp) {
        self.change(|outbox, now| outbox.end_of_another(notice, at, now));
    }

    pub(super) fn forget_alerts(&self) {
        self.change(|outbox, _| outbox.forget_alerts());
    }

    pub(super) fn owes(&self) -> bool {
        self.shared.outbox().owes()
    }

    fn put(&self, put: impl FnOnce(&mut Outbox, Instant) -> bool) -> bool {
        let taken = self.change(put);
        if !taken {
            count(&self.metrics, self.kind, "queue_full");
        }
        taken
    }

    fn change<T>(&self, change: impl FnOnce(&mut Outbox, Instant) -> T) -> T {
        let result = change(&mut self.shared.outbox(), Instant::now());
        self.shared.changed.notify_one();
        result
    }
}

async fn run(
    shared: Arc<Shared>,
    kind: &'static str,
    client: impl SinkClient,
    metrics: Metrics,
    environment: Environment,
) {
    let tally = |counted: Vec<Counted>| {
        for counted in counted {
            let result = match counted {
                Counted::Delivered => "delivered",
                Counted::GaveUp => "gave_up",
            };
            count(&metrics, kind, result);
        }
    };
    loop {
        let (posts, next) = {
            let (mut outbox, now) = (shared.outbox(), Instant::now());
            tally(outbox.expire(now));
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
        tally(shared.outbox().answered(&posts, &outcome, now, environment.random()));
    }
}
