//! What to send to one sink, and when. A pure module: time and randomness are arguments.
//!
//! An active alert is sent repeatedly, because a receiver may restart or have replicas that share nothing. Alertmanager
//! expects this from its clients (Alertmanager 0.34, `docs/alerts_api.md`).

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use jiff::Timestamp;
use prometheus_client::metrics::counter::Counter;
use tokio::time::Instant;

use super::{Delivery, Notice, Receipt, State};
use crate::server::{Metrics, NoticeResult};

/// Maximum number of notices per sink, each up to about 5 kB; further ones are rejected at once.
pub(super) const MOST: usize = 4096;
/// After so long without acceptance, a notice is reported as not delivered.
pub(super) const GIVE_UP_AFTER: Duration = Duration::from_secs(600);
/// How long Mainstay tries to deliver the end of an alert.
const END_OWED_FOR: Duration = Duration::from_hours(24);
const FIRST_WAIT: Duration = Duration::from_secs(1);
const LONGEST_WAIT: Duration = Duration::from_secs(60);

/// Delivery rules of a kind of sink.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pacing {
    /// The name of the kind, as a metric label.
    pub(super) kind: &'static str,
    /// Interval between deliveries of an active alert.
    pub(super) repeat: Duration,
    /// After so long without another delivery, the receiver may consider an alert resolved.
    pub(super) expires_after: Duration,
    /// Whether the receiver ignores a delivery that repeats an earlier one.
    pub(super) deduplicates: bool,
    /// How long the end of an alert is repeated.
    pub(super) repeat_end_for: Duration,
    /// Maximum number of notices per request.
    pub(super) batch: usize,
    /// Shortest time between two requests.
    pub(super) spacing: Duration,
}

/// One notice to send now.
#[derive(Clone, Debug)]
pub(super) struct PendingNotice {
    pub(super) notice: Arc<Notice>,
    pub(super) state: State,
    revision: u64,
    /// The request is aborted then.
    pub(super) until: Instant,
}

/// The result of one request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The sink accepted it.
    Delivered,
    /// Try again, but not before the time that the sink named. `arrived`: the sink may have received the request anyway.
    Later { why: String, not_before: Option<Duration>, arrived: bool },
    /// The sink will never accept this content.
    Refused { why: String },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    /// Sent until it is accepted once. Receivers that support expiry may drop it after so long.
    Message { expires_after: Duration },
    /// An active alert, sent repeatedly until it ends.
    ActiveAlert,
    Ended {
        at: Timestamp,
        /// When the sink first accepted the end.
        accepted: Option<Instant>,
    },
}

/// Whether the receiver knows an alert, and so must get its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Receiver {
    Unaware,
    /// A request with it is pending.
    MayLearn,
    Knows,
}

#[derive(Debug)]
struct Item {
    notice: Arc<Notice>,
    kind: Kind,
    give_up_at: Instant,
    next: Instant,
    tries: u32,
    /// The sink accepted the current revision.
    accepted: bool,
    receiver: Receiver,
    /// A batch with it was rejected: it is now sent alone, so that it cannot block others.
    alone: bool,
    /// Whether the first quote is still worth a delivery.
    awaits_quote: bool,
    revision: u64,
    why: String,
    receipts: Vec<Arc<Receipt>>,
}

/// The notices for one sink.
#[derive(Debug)]
pub(super) struct Outbox {
    name: String,
    pacing: Pacing,
    items: BTreeMap<String, Item>,
    quiet_until: Option<Instant>,
    /// How long a new alert waits before its first delivery.
    delay: Duration,
    revisions: u64,
    delivered: Counter,
    gave_up: Counter,
    pub(super) queue_full: Counter,
}

impl PendingNotice {
    /// One that is in no outbox.
    pub(super) fn of(notice: Notice, state: State) -> Self {
        Self { notice: Arc::new(notice), state, revision: 0, until: Instant::now() + GIVE_UP_AFTER }
    }
}

impl Item {
    fn due(&self) -> Instant {
        if self.accepted { self.next } else { self.next.min(self.give_up_at) }
    }

    fn answer(&mut self) {
        for receipt in self.receipts.drain(..) {
            receipt.answer(Delivery::Delivered);
        }
    }

    fn fail(&mut self, sink: &str) {
        for receipt in self.receipts.drain(..) {
            receipt.fail(sink, &self.why);
        }
    }
}

impl Outbox {
    pub(super) fn new(name: &str, pacing: Pacing, metrics: &Metrics) -> Self {
        // They begin at 0, so that the first failure is an increase.
        let counter =
            |result| metrics.notices.get_or_create_owned(&NoticeResult { sink_kind: pacing.kind, result });
        Self {
            name: name.to_owned(),
            pacing,
            items: BTreeMap::new(),
            quiet_until: None,
            delay: Duration::ZERO,
            revisions: 0,
            delivered: counter("delivered"),
            gave_up: counter("gave_up"),
            queue_full: counter("queue_full"),
        }
    }

    /// Adds a message. `patience` is how long to try to deliver it. Returns false if the outbox is full.
    pub(super) fn message(
        &mut self,
        notice: &Arc<Notice>,
        (expires_after, patience): (Duration, Duration),
        receipt: &Arc<Receipt>,
        now: Instant,
    ) -> bool {
        self.put(notice, Kind::Message { expires_after }, patience, now, Some(receipt))
    }

    /// Adds an active alert. A known one keeps its schedule; new text is sent with the next repetition, and a new cause,
    /// a new urgency or the first quote at once.
    pub(super) fn fire(
        &mut self,
        notice: &Arc<Notice>,
        receipt: Option<(&Arc<Receipt>, Duration)>,
        now: Instant,
    ) -> bool {
        let patience = receipt.map_or(GIVE_UP_AFTER, |(_, patience)| patience);
        let receipt = receipt.map(|(receipt, _)| receipt);
        if let Some(item) = self.items.get_mut(&notice.dedupe_key)
            && item.kind == Kind::ActiveAlert
        {
            if (item.notice.cause, item.notice.can_wait) != (notice.cause, notice.can_wait)
                || (notice.quote.is_some() && std::mem::take(&mut item.awaits_quote))
            {
                item.next = item.next.min(now);
            }
            item.notice = Arc::clone(notice);
            item.receipts.extend(receipt.cloned());
            if item.accepted {
                item.answer();
            }
            return true;
        }
        self.put(notice, Kind::ActiveAlert, patience, now, receipt)
    }

    /// Continues an alert that another process has sent, or has tried to.
    pub(super) fn adopt(&mut self, notice: &Arc<Notice>, was_accepted: bool, now: Instant) {
        let key = &notice.dedupe_key;
        if self.items.get(key).is_none_or(|item| item.kind != Kind::ActiveAlert) {
            self.put(notice, Kind::ActiveAlert, GIVE_UP_AFTER, now, None);
        }
        if let Some(item) = self.items.get_mut(key).filter(|item| item.receiver == Receiver::Unaware) {
            (item.notice, item.receiver) = (Arc::clone(notice), Receiver::Knows);
            (item.accepted, item.awaits_quote) = (was_accepted, !was_accepted);
            item.next = if was_accepted && !self.pacing.deduplicates { now + self.pacing.repeat } else { now };
        }
    }

    /// A shorter delay also applies to the alerts that wait.
    pub(super) fn delay_alerts(&mut self, delay: Duration, now: Instant) {
        self.delay = delay;
        for item in self.items.values_mut().filter(|item| !item.accepted && item.tries == 0) {
            item.next = item.next.min(now + delay);
        }
    }

    pub(super) fn has_accepted(&self, key: &str) -> bool {
        self.items.get(key).is_some_and(|item| item.accepted)
    }

    /// Ends an alert with these words. If it was never sent, its end is not sent either.
    pub(super) fn end(&mut self, notice: &Arc<Notice>, at: Timestamp, now: Instant) {
        let key = &notice.dedupe_key;
        let standing = self.items.get(key).filter(|item| item.kind == Kind::ActiveAlert);
        let Some(known) = standing.map(|item| item.receiver != Receiver::Unaware) else { return };
        if known {
            self.put(notice, Kind::Ended { at, accepted: None }, END_OWED_FOR, now, None);
        } else if let Some(mut item) = self.items.remove(key) {
            "the alert ended before it was sent".clone_into(&mut item.why);
            item.fail(&self.name);
        }
    }

    /// Ends an alert that another process sent.
    pub(super) fn end_of_another(&mut self, notice: &Arc<Notice>, at: Timestamp, now: Instant) {
        if !self.items.contains_key(&notice.dedupe_key) {
            self.put(notice, Kind::Ended { at, accepted: None }, END_OWED_FOR, now, None);
        }
    }

    /// Drops active alerts, which another process handles now. Messages and ends are still delivered.
    pub(super) fn forget_alerts(&mut self) {
        self.items.retain(|_, item| item.kind != Kind::ActiveAlert);
    }

    fn put(
        &mut self,
        notice: &Arc<Notice>,
        kind: Kind,
        patience: Duration,
        now: Instant,
        receipt: Option<&Arc<Receipt>>,
    ) -> bool {
        if self.items.len() >= MOST && !self.items.contains_key(&notice.dedupe_key) {
            return false;
        }
        self.revisions += 1;
        let item = Item {
            notice: Arc::clone(notice),
            kind,
            give_up_at: now + patience,
            next: if kind == Kind::ActiveAlert { now + self.delay } else { now },
            tries: 0,
            accepted: false,
            receiver: Receiver::Unaware,
            alone: false,
            awaits_quote: notice.quote.is_none(),
            revision: self.revisions,
            why: "not sent in time".to_owned(),
            receipts: receipt.into_iter().cloned().collect(),
        };
        if let Some(mut before) = self.items.insert(notice.dedupe_key.clone(), item) {
            "replaced by a newer notice".clone_into(&mut before.why);
            before.fail(&self.name);
        }
        true
    }

    /// When the next action is due.
    pub(super) fn next(&self) -> Option<Instant> {
        let quiet = |item: &Item| match self.quiet_until {
            Some(quiet) if item.accepted => item.next.max(quiet),
            Some(quiet) => item.next.max(quiet).min(item.give_up_at),
            None => item.due(),
        };
        self.items.values().map(quiet).min()
    }

    /// Whether any notice is not accepted yet.
    pub(super) fn owes(&self) -> bool {
        self.items.values().any(|item| !item.accepted)
    }

    /// The notices to send now, in one request.
    pub(super) fn due(&mut self, now: Instant) -> Vec<PendingNotice> {
        if self.quiet_until.is_some_and(|quiet| quiet > now) {
            return Vec::new();
        }
        let mut due: Vec<_> = self.items.values_mut().filter(|item| item.next <= now).collect();
        due.sort_by_key(|item| item.next);
        let alone = due.first().is_some_and(|first| first.alone);
        let most = if alone { 1 } else { self.pacing.batch };
        let batch = due.into_iter().filter(|item| item.alone == alone).take(most);
        let expires_after = self.pacing.expires_after;
        batch
            .map(|item| {
                if item.receiver == Receiver::Unaware {
                    item.receiver = Receiver::MayLearn;
                }
                let state = match item.kind {
                    Kind::Message { expires_after } => State::Firing { expires_after },
                    Kind::ActiveAlert => State::Firing { expires_after },
                    Kind::Ended { at, .. } => State::Resolved { at },
                };
                let until = if item.accepted { now + GIVE_UP_AFTER } else { item.give_up_at };
                PendingNotice { notice: Arc::clone(&item.notice), state, revision: item.revision, until }
            })
            .collect()
    }

    /// Gives up notices that were not accepted in time. An active alert is still retried.
    pub(super) fn expire(&mut self, now: Instant) {
        let name = &self.name;
        self.items.retain(|key, item| {
            if item.accepted || item.give_up_at > now {
                return true;
            }
            self.gave_up.inc();
            tracing::warn!(sink = %name, %key, why = %item.why, "gave up delivering a notice");
            item.fail(name);
            item.give_up_at = now + GIVE_UP_AFTER;
            item.kind == Kind::ActiveAlert
        });
    }

    /// Applies the result of a request.
    pub(super) fn answered(&mut self, posts: &[PendingNotice], outcome: &Outcome, now: Instant, dice: u64) {
        let wanted = match outcome {
            // No notice waits longer than this, so longer delays are cut.
            Outcome::Later { not_before: Some(quiet), .. } => (*quiet).min(GIVE_UP_AFTER),
            _ => Duration::ZERO,
        };
        self.quiet_until = self.quiet_until.max(Some(now + wanted.max(self.pacing.spacing)));
        for post in posts {
            let key = &post.notice.dedupe_key;
            // A notice that changed meanwhile is due again anyway.
            let Some(item) = self.items.get_mut(key).filter(|item| item.revision == post.revision) else {
                continue;
            };
            if item.receiver == Receiver::MayLearn {
                item.receiver = Receiver::Unaware;
            }
            let stays = match outcome {
                Outcome::Delivered => {
                    item.receiver = Receiver::Knows;
                    if !std::mem::replace(&mut item.accepted, true) {
                        self.delivered.inc();
                    }
                    (item.tries, item.alone) = (0, false);
                    item.answer();
                    item.next = now + self.pacing.repeat;
                    match &mut item.kind {
                        Kind::Message { .. } => false,
                        Kind::ActiveAlert => true,
                        Kind::Ended { accepted, .. } => {
                            item.next <= *accepted.get_or_insert(now) + self.pacing.repeat_end_for
                        }
                    }
                }
                Outcome::Later { why, arrived, .. } => {
                    if *arrived {
                        item.receiver = Receiver::Knows;
                    }
                    item.tries += 1;
                    item.why.clone_from(why);
                    item.next = now + wait(item.tries, dice);
                    true
                }
                Outcome::Refused { .. } if posts.len() > 1 => {
                    item.alone = true;
                    true
                }
                Outcome::Refused { why } => {
                    self.gave_up.inc();
                    tracing::warn!(sink = %self.name, %key, %why, "a sink rejected a notice");
                    item.why.clone_from(why);
                    item.fail(&self.name);
                    item.next = now + GIVE_UP_AFTER;
                    item.give_up_at = item.next + GIVE_UP_AFTER;
                    item.kind == Kind::ActiveAlert
                }
            };
            if !stays {
                self.items.remove(key);
            }
        }
    }
}

/// Exponential backoff from a second to a minute, with a random factor between one half and one.
fn wait(tries: u32, dice: u64) -> Duration {
    let whole = FIRST_WAIT.saturating_mul(1 << tries.saturating_sub(1).min(6)).min(LONGEST_WAIT);
    let half = u64::try_from(whole.as_millis() / 2).unwrap_or(u64::MAX);
    Duration::from_millis(half + dice % (half + 1))
}
