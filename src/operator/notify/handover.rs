//! Alerts that outlive the process that sent them: the next leader inherits them, and an uninstall ends them.
//!
//! Their list is the only record of what the sinks have. A leader finds again which alerts should be open, and ends the others.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use jiff::{SignedDuration, Timestamp};
use mainstay_core::signal::text::first_bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::{
    sync::{Notify, oneshot},
    time::Instant,
};

use super::{ActiveAlert, Alert, Delivery, Notice, Notifier, outbox::GIVE_UP_AFTER};

/// An inherited alert ends if its owner does not report it within this time. A new leader needs minutes to observe again
/// what the former one knew.
pub(super) const CONFIRMED_WITHIN: Duration = Duration::from_secs(600);
/// If the alerts of the former leader cannot be read within this time, they are sent again.
const INHERITED_WITHIN: Duration = Duration::from_secs(10);
/// Two leaders may differ by so much about the start of one problem.
const SAME_START: SignedDuration = SignedDuration::from_secs(60);
/// How long Alertmanager shows a page that no process will repeat.
const LASTS_FOR: Duration = Duration::from_hours(7 * 24);
/// How much of a text is stored (bytes). It is needed only for the notice of the end.
const STORED_TEXT: usize = 256;

/// An active alert, as the next leader needs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredAlert {
    pub owner: String,
    pub sinks: Vec<String>,
    /// Those of them that have not accepted it yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pending: Vec<String>,
    pub notice: Notice,
}

#[derive(Default)]
pub(super) struct Handover {
    /// Alerts of a former leader that this one has neither sent nor ended, by key. They are not repeated.
    pub inherited: Mutex<BTreeMap<String, (StoredAlert, Instant)>>,
    /// Whether another process may lead before this one, and whether its alerts are still to be read.
    is_expected: AtomicBool,
    is_awaited: AtomicBool,
    uninstalling: AtomicBool,
    pub changed: Notify,
}

impl Handover {
    pub fn is_expected(&self) -> bool {
        self.is_expected.load(Ordering::Relaxed)
    }

    pub fn is_uninstalling(&self) -> bool {
        self.uninstalling.load(Ordering::Relaxed)
    }
}

impl Notifier {
    /// The alerts that a sink may show as active.
    pub fn active(&self) -> Vec<StoredAlert> {
        let standing = self.standing.lock();
        let own = standing.values().map(|alert| {
            let text = first_bytes(&alert.notice.text, STORED_TEXT).to_owned();
            let notice = Notice { text, quote: None, ..Notice::clone(&alert.notice) };
            let is_pending = |name: &&String| {
                self.sinks.get(*name).is_some_and(|of| !of.read().has_accepted(&notice.dedupe_key))
            };
            let pending = alert.sinks.iter().filter(is_pending).cloned().collect();
            StoredAlert { owner: alert.owner.clone(), sinks: alert.sinks.clone(), pending, notice }
        });
        own.chain(self.handover.inherited.lock().values().map(|(alert, _)| alert.clone())).collect()
    }

    /// Returns when an alert has begun or ended since the last call.
    pub async fn alerts_changed(&self) {
        self.handover.changed.notified().await;
    }

    /// The alerts of `owner` that a sink may show as active.
    pub fn list_open(&self, owner: &str) -> Vec<Notice> {
        let (standing, inherited) = (self.standing.lock(), self.handover.inherited.lock());
        let own = standing.values().filter(|alert| alert.owner == owner).map(|alert| &*alert.notice);
        let former = inherited.values().filter(|(alert, _)| alert.owner == owner).map(|(alert, _)| &alert.notice);
        own.chain(former).cloned().collect()
    }

    /// Lets new alerts wait a moment for [`Self::inherit`], because the sinks may have them from a former leader.
    pub fn expect_inheritance(&self) {
        self.handover.is_expected.store(true, Ordering::Relaxed);
        self.handover.is_awaited.store(true, Ordering::Relaxed);
        self.delay_alerts(INHERITED_WITHIN);
    }

    pub fn awaits_inheritance(&self) -> bool {
        self.handover.is_awaited.load(Ordering::Relaxed)
    }

    /// Takes over the alerts of a former leader: they are not sent again, and get their end.
    pub fn inherit(&self, alerts: Vec<StoredAlert>) {
        let mut standing = self.standing.lock();
        for alert in alerts {
            let key = alert.notice.dedupe_key.clone();
            if !self.ended.lock().remove(&key) {
                self.handover.inherited.lock().insert(key.clone(), (alert, Instant::now()));
            }
            if let Some(ActiveAlert { owner, sinks, notice, .. }) = standing.remove(&key) {
                self.open(&mut standing, &owner, Alert { sinks, notice: Notice::clone(&notice) }, None);
            }
        }
        self.handover.is_awaited.store(false, Ordering::Relaxed);
        self.delay_alerts(Duration::ZERO);
    }

    fn delay_alerts(&self, delay: Duration) {
        self.sinks.values().for_each(|sink| sink.change(|outbox, now| outbox.delay_alerts(delay, now)));
    }

    /// Continues an inherited alert as if this process had sent it. The former leader may have ended one that began long before.
    pub(super) fn adopt(&self, standing: &mut BTreeMap<String, ActiveAlert>, current: &Notice) {
        let key = &current.dedupe_key;
        let is_same = |alert: &StoredAlert| current.starts_at.duration_since(alert.notice.starts_at) < SAME_START;
        let Some((alert, _)) = self.handover.inherited.lock().remove(key).filter(|(alert, _)| is_same(alert))
        else {
            return;
        };
        let StoredAlert { owner, sinks, pending, notice } = alert;
        let notice = Arc::new(notice);
        for (name, sink) in self.sinks.iter().filter(|(name, _)| sinks.contains(name)) {
            sink.change(|outbox, now| outbox.adopt(&notice, !pending.contains(name), now));
        }
        standing.insert(key.to_owned(), ActiveAlert { owner, sinks, notice, recovery: None });
    }

    /// During an uninstall every alert ends and none begins, because no process would end it later.
    pub fn set_uninstalling(&self, uninstalling: bool, at: Timestamp) {
        let mut standing = self.standing.lock();
        self.handover.uninstalling.store(uninstalling, Ordering::Relaxed);
        if uninstalling {
            for alert in std::mem::take(&mut *standing).into_values() {
                self.close(&alert, &alert.sinks, at);
            }
            self.end_inherited(at, |_, _| true);
        }
    }

    /// Sends a page that an uninstall does not end. It is not repeated.
    pub fn send_lasting(&self, page: Alert) -> oneshot::Receiver<Delivery> {
        self.ended.lock().remove(&page.notice.dedupe_key);
        self.send_within(&page.sinks, page.notice, (LASTS_FOR, GIVE_UP_AFTER))
    }

    /// Resolves such a page, of this process or an earlier one, once.
    pub fn resolve_lasting(&self, page: Alert, at: Timestamp) {
        if self.ended.lock().insert(page.notice.dedupe_key.clone()) {
            self.end_of_another(&self.permitted(&page.sinks, &page.notice), page.notice.bounded(), at);
        }
    }

    /// Sends the end of an alert that another process has sent.
    pub(super) fn end_of_another(&self, sinks: &[String], notice: Notice, at: Timestamp) {
        let notice = Arc::new(notice);
        self.each(sinks, |sink| sink.change(|outbox, now| outbox.end_of_another(&notice, at, now)));
    }

    /// `is_over` also gets the time since the alert was inherited.
    pub(super) fn end_inherited(&self, at: Timestamp, is_over: impl Fn(&StoredAlert, Duration) -> bool) {
        self.handover.inherited.lock().retain(|_, (alert, since)| {
            let ends = is_over(alert, since.elapsed());
            if ends {
                self.end_of_another(&alert.sinks, alert.notice.clone(), at);
            }
            !ends
        });
    }
}
