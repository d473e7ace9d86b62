//! Sends alerts and messages to named sinks, and a heartbeat that stops when Mainstay does not work.
//!
//! Calls never block an action: they return at once, and the delivery result can be awaited or ignored. An **alert** is
//! active until it ends: [`Notifier`] repeats all active alerts, so that a receiver that restarted or was unreachable gets
//! them too. A **message** is sent until it is accepted once. Delivery is at least once; receivers deduplicate by the dedupe
//! key. A hanging sink does not delay the others.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use jiff::Timestamp;
use mainstay_core::{cause::Cause, signal::text::first_bytes};
use mainstay_net::Environment;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use crate::{
    config::{Config, Messages, NamedSink},
    server::Metrics,
};

mod handover;
mod heartbeat;
mod http;
mod outbox;
mod pacing;
mod receipt;
mod replicas;
mod services;
mod sink;
mod wire;

pub use crate::config::Severity;
pub use handover::StoredAlert;
pub use heartbeat::heartbeat;
pub use http::{SinkClientError, describe_with_causes};
pub use receipt::Delivery;

use receipt::Receipt;

/// How long a caller waits for the result of an alert: an unreachable sink must not delay remediations.
const ACCEPTED_WITHIN: Duration = Duration::from_secs(60);
/// How long Alertmanager shows a message: longer than its default `group_wait` and `group_interval`.
const MESSAGE_SHOWN_FOR: Duration = Duration::from_secs(600);
const MAX_TITLE: usize = 256;
const MAX_TEXT: usize = 4096;

/// The content of an alert or message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Notice {
    /// Notices with equal keys are about the same incident.
    pub dedupe_key: String,
    pub severity: Severity,
    /// One line, truncated to 256 bytes.
    pub title: String,
    /// The details, truncated to 4096 bytes.
    pub text: String,
    /// Why a target or a chain does not work, if the notice is about that.
    pub cause: Option<Cause>,
    /// The id of its incident, if it is about one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incident: Option<String>,
    /// For a page: whether the work gets done meanwhile.
    #[serde(default)]
    pub can_wait: bool,
    /// Whether its cause is a guess.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guess: bool,
    /// The other policies whose pods this page stands for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_policies: Vec<String>,
    /// For an alert: whether its subject works again. Such words are sent only with its end.
    #[serde(skip)]
    pub has_recovered: bool,
    /// Lines of a pod's log, for the sinks that ask for them. They are not stored for the next leader.
    #[serde(skip)]
    pub quote: Option<String>,
    /// The affected network, namespace, policy and target. They must not change between notices of the same key.
    pub labels: BTreeMap<String, String>,
    /// When the incident began (wall clock).
    pub starts_at: Timestamp,
}

/// Whether the incident of a notice has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// It has not. After this time without another delivery, receivers that support expiry may consider it resolved.
    Firing { expires_after: Duration },
    /// It ended at this time (wall clock).
    Resolved { at: Timestamp },
}

/// An alert and the names of the sinks that get it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alert {
    /// Names of sinks; unknown ones are ignored.
    pub sinks: Vec<String>,
    pub notice: Notice,
}

/// Sends notices to sinks. Cheap to clone.
#[derive(Clone)]
pub struct Notifier {
    sinks: Arc<BTreeMap<String, sink::OutboxHandle>>,
    /// Their configuration, which selects the notices that each gets.
    selections: Arc<BTreeMap<String, NamedSink>>,
    standing: Arc<Mutex<BTreeMap<String, ActiveAlert>>>,
    /// The keys of alerts that this process has ended, and that the list of a former leader or a mark on a group may still have.
    ended: Arc<Mutex<BTreeSet<String>>>,
    handover: Arc<handover::Handover>,
    metrics: Metrics,
    environment: Environment,
}

/// An alert that has not ended.
struct ActiveAlert {
    owner: String,
    sinks: Vec<String>,
    notice: Arc<Notice>,
    /// The words for its end, while its subject works again.
    recovery: Option<Arc<Notice>>,
}

impl Notice {
    /// One without key, words and labels, which is about no incident.
    pub const fn blank(severity: Severity, starts_at: Timestamp) -> Self {
        Self {
            dedupe_key: String::new(),
            severity,
            title: String::new(),
            text: String::new(),
            cause: None,
            incident: None,
            can_wait: false,
            is_guess: false,
            other_policies: Vec::new(),
            has_recovered: false,
            quote: None,
            labels: BTreeMap::new(),
            starts_at,
        }
    }

    fn is_urgent(&self) -> bool {
        self.severity == Severity::Page && !self.can_wait
    }

    fn bounded(mut self) -> Self {
        self.title.truncate(first_bytes(&self.title, MAX_TITLE).len());
        self.text.truncate(first_bytes(&self.text, MAX_TEXT).len());
        self
    }
}

impl Notifier {
    /// Opens one outbox per sink. Must be called within a tokio runtime.
    pub fn new(config: &Config, metrics: Metrics, environment: &Environment) -> Result<Self, SinkClientError> {
        let mut open = BTreeMap::new();
        for (name, named) in &config.sinks {
            let client = http::HttpSinkClient::new(named, config.dashboard_url.as_ref(), environment)?;
            let outbox = outbox::Outbox::new(name, pacing::of(named), &metrics);
            open.insert(name.clone(), sink::OutboxHandle::open(outbox, client, named.logs, environment));
        }
        Ok(Self {
            sinks: Arc::new(open),
            selections: Arc::new(config.sinks.clone()),
            standing: Arc::default(),
            ended: Arc::default(),
            handover: Arc::default(),
            metrics,
            environment: environment.clone(),
        })
    }

    /// The names without a configured sink that this namespace may use.
    pub fn unknown<'a>(&self, namespace: &str, names: &'a [String]) -> Vec<&'a str> {
        let names = names.iter().map(String::as_str);
        names.filter(|name| !self.sinks.contains_key(*name) || !self.serves(name, namespace)).collect()
    }

    /// The names of the sinks that a namespace may use.
    pub fn names(&self, namespace: &str) -> impl Iterator<Item = &str> {
        self.sinks.keys().map(String::as_str).filter(|name| self.serves(name, namespace))
    }

    fn serves(&self, sink: &str, namespace: &str) -> bool {
        let namespaces = self.selections.get(sink).and_then(|selection| selection.namespaces.as_ref());
        namespaces.is_none_or(|namespaces| namespaces.iter().any(|of| of == namespace))
    }

    /// The sinks that may get a notice. One without a namespace concerns the whole cluster, and its sender has chosen them.
    fn permitted(&self, names: &[String], notice: &Notice) -> Vec<String> {
        let namespace = notice.labels.get("namespace");
        let wants = |name: &&String| {
            self.selections.get(*name).is_none_or(|selection| {
                notice.severity >= selection.min_severity
                    && selection.can_wait.is_none_or(|wanted| wanted != notice.is_urgent())
            }) && namespace.is_none_or(|namespace| self.serves(name, namespace))
        };
        names.iter().filter(wants).cloned().collect()
    }

    /// Those of the sinks that ask for these messages about steps.
    pub fn select(&self, mut names: Vec<String>, messages: Messages) -> Vec<String> {
        names.retain(|name| self.selections.get(name).is_none_or(|selection| selection.messages == messages));
        names
    }

    /// Sends a message to every sink in `names`. The returned receiver gets the result within ten minutes; dropping it does
    /// not cancel the delivery.
    #[must_use = "await it for the result, or drop it"]
    pub fn send(&self, names: &[String], notice: Notice) -> oneshot::Receiver<Delivery> {
        self.send_within(names, notice, (MESSAGE_SHOWN_FOR, outbox::GIVE_UP_AFTER))
    }

    /// Sends an alert of `owner` and repeats it until it ends. The returned receiver gets the result within a minute.
    #[must_use = "await it for the result, or drop it"]
    pub fn fire(&self, owner: &str, alert: Alert) -> oneshot::Receiver<Delivery> {
        let (receipt, delivery) = Receipt::new();
        self.open(&mut self.standing.lock(), owner, alert, Some(&receipt));
        delivery
    }

    /// Ends one alert and notifies the sinks that may have received it.
    pub fn end(&self, key: &str, at: Timestamp) {
        self.end_inherited(at, |alert, _| alert.notice.dedupe_key == key);
        if let Some(ended) = self.standing.lock().remove(key) {
            self.close(&ended, &ended.sinks, at);
        }
    }

    /// Sets the active alerts of `owner` to `firing`, and sends the difference. All others end, unless `keep` returns true for the key.
    /// Those of a former leader first get some time to be found again.
    pub fn sync(&self, owner: &str, firing: Vec<Alert>, keep: impl Fn(&str) -> bool, at: Timestamp) {
        let mut standing = self.standing.lock();
        let firing_keys: BTreeSet<_> = firing.iter().map(|alert| &alert.notice.dedupe_key).collect();
        for (key, ended) in
            standing.extract_if(.., |key, known| known.owner == owner && !keep(key) && !firing_keys.contains(key))
        {
            // The sinks get no end of what this process has not sent. If a former leader has sent it, it ends as an inherited alert.
            if self.awaits_inheritance() && self.sinks.values().any(|sink| sink.read().has_accepted(&key)) {
                self.ended.lock().insert(key);
            }
            self.close(&ended, &ended.sinks, at);
        }
        for alert in firing {
            self.open(&mut standing, owner, alert, None);
        }
        self.end_inherited(at, |alert, age| {
            alert.owner == owner && age >= handover::CONFIRMED_WITHIN && !keep(&alert.notice.dedupe_key)
        });
    }

    /// Changes the title with which each open alert of `owner` would end now.
    pub fn retitle_ends(&self, owner: &str, retitle: impl Fn(&str) -> String) {
        for alert in self.standing.lock().values_mut().filter(|alert| alert.owner == owner) {
            let notice = Notice { title: retitle(&alert.notice.title), ..Notice::clone(&alert.notice) };
            alert.recovery = Some(Arc::new(notice.bounded()));
        }
    }

    /// Ends the alerts of a former leader that `owner` has not reported again, because it knows all that the former leader knew.
    pub fn end_unconfirmed(&self, owner: &str, keep: impl Fn(&str) -> bool, at: Timestamp) {
        self.end_inherited(at, |alert, _| alert.owner == owner && !keep(&alert.notice.dedupe_key));
    }

    /// Ends all alerts of `owner`, which no longer exists.
    pub fn end_all(&self, owner: &str, at: Timestamp) {
        self.sync(owner, Vec::new(), |_| false, at);
        self.end_unconfirmed(owner, |_| false, at);
    }

    /// Stops repeating alerts without ending them, because another replica leads and handles them.
    pub fn hand_over(&self) {
        self.standing.lock().clear();
        self.ended.lock().clear();
        self.handover.inherited.lock().clear();
        self.sinks.values().for_each(|sink| sink.change(|outbox, _| outbox.forget_alerts()));
        if self.handover.is_expected() {
            self.expect_inheritance();
        }
    }

    /// Waits until the sinks have accepted all notices. The caller sets a timeout.
    pub async fn idle(&self) {
        while self.sinks.values().any(|sink| sink.read().owes()) {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    fn send_within(
        &self,
        names: &[String],
        notice: Notice,
        lasts: (Duration, Duration),
    ) -> oneshot::Receiver<Delivery> {
        let (receipt, delivery) = Receipt::new();
        let names = self.permitted(names, &notice);
        let notice = Arc::new(notice.bounded());
        self.addressed(&names, &receipt, |sink| {
            sink.put(|outbox, now| outbox.message(&notice, lasts, &receipt, now))
        });
        delivery
    }

    fn open(
        &self,
        standing: &mut BTreeMap<String, ActiveAlert>,
        owner: &str,
        alert: Alert,
        receipt: Option<&Arc<Receipt>>,
    ) {
        if self.handover.is_uninstalling() {
            return;
        }
        let Alert { sinks, mut notice } = alert;
        self.adopt(standing, &notice);
        if let Some(ActiveAlert { notice: known, .. }) = standing.get(&notice.dedupe_key) {
            // Alertmanager knows an alert by its labels and its start, and a sink that loses and regains it would page again.
            notice.labels.clone_from(&known.labels);
            notice.can_wait &= known.can_wait;
            notice.starts_at = known.starts_at;
        }
        if notice.has_recovered && receipt.is_none() {
            if let Some(known) = standing.get_mut(&notice.dedupe_key) {
                known.recovery = Some(Arc::new(notice.bounded()));
            }
            return;
        }
        let sinks = self.permitted(&sinks, &notice);
        if let Some(known) = standing.get(&notice.dedupe_key) {
            let left: Vec<_> = known.sinks.iter().filter(|name| !sinks.contains(name)).cloned().collect();
            self.close(known, &left, self.environment.timestamp());
        }
        self.ended.lock().remove(&notice.dedupe_key);

        let notice = Arc::new(notice.bounded());
        let now = ActiveAlert {
            owner: owner.to_owned(),
            sinks: sinks.clone(),
            notice: Arc::clone(&notice),
            recovery: None,
        };
        if standing.insert(notice.dedupe_key.clone(), now).is_none() {
            self.handover.changed.notify_one();
        }
        match receipt {
            Some(receipt) => {
                self.addressed(&sinks, receipt, |mailbox| mailbox.fire(&notice, Some((receipt, ACCEPTED_WITHIN))));
            }
            None => self.each(&sinks, |mailbox| {
                mailbox.fire(&notice, None);
            }),
        }
    }

    fn close(&self, alert: &ActiveAlert, names: &[String], at: Timestamp) {
        self.each(names, |mailbox| mailbox.end(alert.recovery.as_ref().unwrap_or(&alert.notice), at));
        self.handover.changed.notify_one();
    }

    fn each(&self, names: &[String], act: impl Fn(&sink::OutboxHandle)) {
        names.iter().filter_map(|name| self.sinks.get(name)).for_each(act);
    }

    /// Runs `put` for each named sink, and records in the receipt where that fails.
    fn addressed(&self, names: &[String], receipt: &Arc<Receipt>, put: impl Fn(&sink::OutboxHandle) -> bool) {
        if !names.iter().any(|name| self.sinks.contains_key(name)) {
            receipt.answer(Delivery::NoSink);
            return;
        }
        for name in names {
            match self.sinks.get(name) {
                None => receipt.fail(name, "no such sink is configured"),
                Some(mailbox) if !put(mailbox) => receipt.fail(name, "its queue is full"),
                Some(_) => {}
            }
        }
    }
}

/// Sends one alert and its end to a sink, each in one attempt. Returns why it was not accepted.
pub async fn test(config: &Config, sink: &NamedSink, notice: Notice) -> Result<(), String> {
    let environment = Environment::system();
    let client = http::HttpSinkClient::new(sink, config.dashboard_url.as_ref(), &environment)
        .map_err(|error| error.to_string())?;
    for state in
        [State::Firing { expires_after: ACCEPTED_WITHIN }, State::Resolved { at: environment.timestamp() }]
    {
        let post = outbox::PendingNotice::of(notice.clone(), state);
        match sink::SinkClient::post(&client, &[post]).await {
            outbox::Outcome::Delivered => {}
            outbox::Outcome::Refused { why } | outbox::Outcome::Later { why, not_before: None, .. } => {
                return Err(why);
            }
            outbox::Outcome::Later { why, not_before: Some(wait), .. } => {
                return Err(format!("{why}; it asks to wait for {} s", wait.as_secs_f64().ceil()));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
