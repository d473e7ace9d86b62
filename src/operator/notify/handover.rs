//! Alerts that outlive the process that sent them: the next leader inherits them, and an uninstall ends them.
//!
//! A leader derives most alerts again from the objects. It cannot do so for an object that was deleted before it led.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use jiff::Timestamp;
use mainstay_core::signal::text::first_bytes;
use serde::{Deserialize, Serialize};
use tokio::{
    sync::{Notify, oneshot},
    time::Instant,
};

use super::{Alert, Delivery, Notice, Notifier, outbox::GIVE_UP_AFTER};

/// An inherited alert ends if its owner does not report it within this time. A new leader needs minutes to observe again
/// what the former one knew.
pub(super) const CONFIRMED_WITHIN: Duration = Duration::from_secs(600);
/// How long Alertmanager shows a page that no process will repeat.
const LASTS_FOR: Duration = Duration::from_secs(7 * 24 * 3_600);
/// How much of a text is stored (bytes). It is needed only for the notice of the end.
const STORED_TEXT: usize = 256;

/// An active alert, as the next leader needs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredAlert {
    pub owner: String,
    pub sinks: Vec<String>,
    pub notice: Notice,
}

type Inherited = BTreeMap<String, (StoredAlert, Instant)>;

#[derive(Default)]
pub(super) struct Handover {
    /// Alerts of a former leader that this one has neither sent nor ended, by key. They are not repeated.
    inherited: Mutex<Inherited>,
    uninstalling: AtomicBool,
    pub opened: Notify,
}

impl Handover {
    pub fn inherited(&self) -> MutexGuard<'_, Inherited> {
        self.inherited.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn forget(&self, key: &str) {
        self.inherited().remove(key);
    }

    pub fn is_uninstalling(&self) -> bool {
        self.uninstalling.load(Ordering::Relaxed)
    }
}

impl Notifier {
    /// The alerts that a sink may show as active.
    pub fn active(&self) -> Vec<StoredAlert> {
        let standing = self.standing();
        let own = standing.values().map(|alert| {
            let text = first_bytes(&alert.notice.text, STORED_TEXT).to_owned();
            let notice = Notice { text, quote: None, ..Notice::clone(&alert.notice) };
            StoredAlert { owner: alert.owner.clone(), sinks: alert.sinks.clone(), notice }
        });
        own.chain(self.handover.inherited().values().map(|(alert, _)| alert.clone())).collect()
    }

    /// Returns when an alert has begun since the last call.
    pub async fn alert_begun(&self) {
        self.handover.opened.notified().await;
    }

    /// Takes on the duty to end the alerts of a former leader.
    pub fn inherit(&self, alerts: Vec<StoredAlert>) {
        let standing = self.standing();
        for alert in alerts {
            let key = alert.notice.dedupe_key.clone();
            if !standing.contains_key(&key) && !self.ended().contains_key(&key) {
                self.handover.inherited().insert(key, (alert, Instant::now()));
            }
        }
    }

    /// During an uninstall every alert ends and none begins, because no process would end it later.
    pub fn set_uninstalling(&self, uninstalling: bool, at: Timestamp) {
        let mut standing = self.standing();
        self.handover.uninstalling.store(uninstalling, Ordering::Relaxed);
        if uninstalling {
            for (key, alert) in std::mem::take(&mut *standing) {
                self.close(&key, &alert.sinks, at);
            }
            self.end_inherited(at, |_, _| true);
        }
    }

    /// Sends a page that an uninstall does not end. It is not repeated.
    pub fn send_lasting(&self, page: Alert) -> oneshot::Receiver<Delivery> {
        self.ended().remove(&page.notice.dedupe_key);
        self.send_within(&page.sinks, page.notice, (LASTS_FOR, GIVE_UP_AFTER))
    }

    /// Resolves such a page, of this process or an earlier one, once.
    pub fn resolve_lasting(&self, page: Alert, at: Timestamp) {
        let owner = page.notice.dedupe_key.clone();
        self.sync(&owner, Vec::new(), vec![page], |_, _| false, at);
    }

    /// `is_over` also gets the time since the alert was inherited.
    pub(super) fn end_inherited(&self, at: Timestamp, is_over: impl Fn(&StoredAlert, Duration) -> bool) {
        self.handover.inherited().retain(|_, (alert, since)| {
            let ends = is_over(alert, since.elapsed());
            if ends {
                let notice = Arc::new(alert.notice.clone());
                self.each(&alert.sinks, |mailbox| mailbox.end_of_another(&notice, at));
            }
            !ends
        });
    }
}
