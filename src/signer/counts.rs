//! The signer's metrics. All labels are closed sets.

use std::sync::Arc;

use mainstay_signing::signing::{Refusal, Step};
use parking_lot::Mutex;
use prometheus_client::{
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

use super::{answer::Outcome, frame::Broken, messages::kind, privval::Unknown};

/// The name and the value of a metric's only label.
type Label = [(&'static str, &'static str); 1];

/// The metrics, explained in [`Self::registry`]. Clones share their values.
#[derive(Clone, Debug, Default)]
pub struct Counts {
    pub connections: Counter,
    pub requests: Family<Label, Counter>,
    pub unknown_requests: Family<Label, Counter>,
    pub broken: Family<Label, Counter>,
    pub signatures: Family<Label, Counter>,
    pub refusals: Family<Label, Counter>,
    pub holding: Gauge,
    pub epoch: Gauge,
    pub window_left: Gauge,
    pub locked_out: Gauge,
    pub api_errors: Counter,
    pub record_unreadable: Gauge,
    pub wrong_account: Gauge,
    pub rpc_errors: Counter,
    pub reads_commits: Gauge,
    pub key_store_ready: Gauge,
    waiting: Gauge,
    waits_for: Arc<Mutex<Option<String>>>,
}

impl Counts {
    /// The number of requests with this outcome.
    pub fn of(&self, outcome: Outcome) -> u64 {
        self.requests.get_or_create(&[("outcome", outcome.name())]).get()
    }

    /// The number of connections that were closed for this reason.
    pub fn given_up(&self, reason: &'static str) -> u64 {
        self.broken.get_or_create(&[("reason", reason)]).get()
    }

    /// All metrics, with their exported names and help texts.
    pub fn registry(&self) -> Registry {
        let mut all = Registry::with_prefix("mainstay_gate");
        all.register("connections", "Connections to the node", self.connections.clone());
        all.register("requests", "Requests of the node, by outcome", self.requests.clone());
        all.register(
            "unknown_requests",
            "Refused requests of a type that the signer does not know",
            self.unknown_requests.clone(),
        );
        all.register("broken_connections", "Connections closed after an error, by reason", self.broken.clone());
        all.register("signatures", "Signatures that were approved, by step", self.signatures.clone());
        all.register("refusals", "Refused requests for a signature, by reason", self.refusals.clone());
        all.register("holding", "Whether this process may sign", self.holding.clone());
        all.register("epoch", "Number of the last known signing term", self.epoch.clone());
        all.register("window_left", "Reserved heights that are left to sign", self.window_left.clone());
        all.register("latched", "Whether signing is blocked until an operator acts", self.locked_out.clone());
        all.register("key_store_ready", "Whether its key or its tmkms can sign", self.key_store_ready.clone());
        all.register("rpc_errors", "Failed reads of the node's chain", self.rpc_errors.clone());
        all.register(
            "reads_commits",
            "Whether the last read of its node's commits succeeded",
            self.reads_commits.clone(),
        );
        all.register("api_errors", "Failed requests to the API server", self.api_errors.clone());
        all.register(
            "record_unreadable",
            "Whether the last request for the record failed",
            self.record_unreadable.clone(),
        );
        all.register(
            "wrong_account",
            "Whether its token at the arbiter is not its own",
            self.wrong_account.clone(),
        );
        all.register("waiting_for_operator", "Whether the next signing term is overdue", self.waiting.clone());
        all
    }

    /// The message of a signer that waits for Mainstay's operator.
    pub fn waits_for(&self) -> Option<String> {
        self.waits_for.lock().clone()
    }

    pub(super) fn set_waiting(&self, message: Option<String>) {
        self.waiting.set(message.is_some().into());
        *self.waits_for.lock() = message;
    }

    pub fn signed_so_far(&self, step: Step) -> u64 {
        self.signatures.get_or_create(&[("step", kind(step))]).get()
    }

    /// The number of refusals for this reason.
    pub fn refused_so_far(&self, why: Refusal) -> u64 {
        self.refusals.get_or_create(&[("reason", why.name())]).get()
    }

    pub(super) fn signed(&self, step: Step) {
        self.signatures.get_or_create(&[("step", kind(step))]).inc();
    }

    pub(super) fn refused(&self, why: Refusal) {
        self.refusals.get_or_create(&[("reason", why.name())]).inc();
    }

    pub(super) fn stand(&self, holding: bool, epoch: u64, left: u64, locked_out: bool) {
        self.holding.set(holding.into());
        self.epoch.set(i64::try_from(epoch).unwrap_or(i64::MAX));
        self.window_left.set(i64::try_from(left).unwrap_or(i64::MAX));
        self.locked_out.set(locked_out.into());
    }

    pub(super) fn answered(&self, outcome: Outcome) {
        self.requests.get_or_create(&[("outcome", outcome.name())]).inc();
    }

    /// Returns how many of its kind there have been.
    pub(super) fn count_unknown(&self, request: Unknown) -> u64 {
        self.unknown_requests.get_or_create(&[("request", request.name())]).inc() + 1
    }

    pub(super) fn gave_up(&self, broken: &Broken) {
        self.broken.get_or_create(&[("reason", broken.name())]).inc();
    }
}
