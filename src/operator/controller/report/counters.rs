//! Increments the counters.

use mainstay_core::plan::Guard;

use crate::server::{self, Metrics};

pub fn reconcile_error(metrics: &Metrics, controller: &'static str, kind: &'static str) {
    metrics.reconcile_errors.get_or_create(&server::Controller { controller, kind }).inc();
}

pub fn refusal(metrics: &Metrics, guard: Guard) {
    metrics.refusals.get_or_create(&server::Guard { guard: guard.name() }).inc();
}

pub fn effect(metrics: &Metrics, effect: &'static str, outcome: &'static str) {
    metrics.effects.get_or_create(&server::Effect { effect, outcome }).inc();
}
