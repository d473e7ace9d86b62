//! The status, Events, metrics and notices of a remediation.

use std::{collections::BTreeMap, sync::Arc};

use kube::Resource;
use mainstay_core::{
    plan::{
        Step,
        steps::{Verification, acted_at},
    },
    remediation::{Entry, entry::status_after},
    signal::{Now, Server, text::line},
};
use mainstay_resources::reported::{AlertLabel, RemediationReason};
use mainstay_resources::{NodeRemediation, NodeRemediationStatus, Phase};

use super::alert_labels;
use super::writer::{Report, Subject};
use crate::{
    cluster::event::Note,
    config::Messages,
    controller::context::Context,
    server::{ActionResult, Stage},
};

/// Milliseconds.
const ROTATES_WITHIN: u64 = 30_000;
const MOST_TEXT: usize = 1024;

/// The status after a journal entry.
pub fn journal_status(object: &NodeRemediation, entry: &Entry, now: Server) -> NodeRemediationStatus {
    let message = line(&explain(object, entry)).chars().take(MOST_TEXT).collect();
    NodeRemediationStatus { message, ..status_after(object, entry, now) }
}

/// A step that is not taken yet, or only as a dry run, says what it would change.
fn explain(object: &NodeRemediation, entry: &Entry) -> String {
    let is_proposal = matches!(entry.phase, Phase::DryRun | Phase::AwaitingApproval);
    let change = super::step_texts::describe_change(object).filter(|_| is_proposal);
    let is_untaken = matches!(entry.phase, Phase::Acting | Phase::Withdrawn | Phase::Superseded);
    let words = if is_untaken { "the step was already taken" } else { "the same" };
    let others = super::step_texts::describe_batch(object).map_or_default(|pods| format!("; {words} for {pods}"));
    change.map_or_else(|| entry.message.clone(), |change| format!("{}: {change}", entry.message)) + &others
}

/// Reports a change of phase that is already in the journal.
pub fn transition(ctx: &Context, object: &NodeRemediation, entry: &Entry, now: Now) {
    let (action, step) = (action(object), Step::of(&object.spec.action));
    let is_accepted = entry.phase == Phase::Verifying && entry.stage.is_none();
    tracing::info!(
        remediation = object.metadata.name,
        namespace = object.metadata.namespace,
        pod = object.spec.target.pod,
        action,
        phase = ?entry.phase,
        reason = entry.reason,
        why = entry.message,
        "remediation"
    );
    let breach = Server(object.spec.breach_at);
    // A duration in milliseconds is exact in a float.
    #[expect(clippy::cast_precision_loss)]
    let seconds = |at: Server| at.since(breach) as f64 / 1000.0;
    if is_accepted {
        ctx.metrics.healed(Stage::Detected, seconds(Server(object.spec.detected_at)));
        ctx.metrics.healed(Stage::Acted, seconds(Server(entry.acted_at.unwrap_or(now.server.0))));
    } else if entry.phase == Phase::Succeeded && matches!(step.spec().verification, Verification::Work { .. }) {
        ctx.metrics.healed(Stage::Healthy, seconds(now.server));
    }
    if entry.phase.is_final() {
        let result = result(entry.phase);
        ctx.metrics.remediations.get_or_create(&ActionResult { action, result }).inc();
    }
    let reported = Note {
        warning: matches!(entry.phase, Phase::Failed | Phase::Withdrawn),
        reason: entry.phase.into(),
        action: format!("{action}-{}", object.spec.attempt),
        note: format!("{}: {} ({})", object.spec.target.pod, explain(object, entry), entry.reason),
    };
    // A change of rotation passes all its phases within seconds, so one Event stands for them.
    let (phase, delay) = if step.is_a_rotation() {
        ("", if entry.phase.is_final() { 0 } else { ROTATES_WITHIN })
    } else {
        (result(entry.phase), 0)
    };
    let subject = Subject::Event(format!("{}/{phase}", uid(object)));
    ctx.reports.submit(subject, Report::Event(Box::new(object.object_ref(&())), reported), now.mono.plus(delay));
    if entry.phase.is_final() || is_accepted {
        send_message(ctx, object, entry, now);
    }
}

/// The current sinks of the policy.
fn sinks(ctx: &Context, object: &NodeRemediation) -> Vec<String> {
    let namespace = object.metadata.namespace.as_deref().unwrap_or_default();
    let policy = ctx.stores.policies.get(namespace, &object.spec.policy.name);
    policy.map_or_default(|policy| ctx.choose_sinks(&policy.metadata, &policy.spec.notify))
}

pub(super) fn uid(object: &NodeRemediation) -> String {
    object.metadata.uid.clone().unwrap_or_default()
}

/// Sends a message about each accepted action and each end. An end that needs a person has an alert: see [`super::step_texts::describe_alert`].
fn send_message(ctx: &Context, object: &NodeRemediation, entry: &Entry, now: Now) {
    let spec = &object.spec;
    let mut sinks = sinks(ctx, object);
    // A step outside of an incident, and one that a person has to take, is in no summary.
    let is_reported_to_all = entry.phase.is_final()
        && (entry.phase == Phase::DryRun || (object.incident().is_none() && spec.action.rejoin.is_none()));
    if !is_reported_to_all {
        sinks = ctx.notifier.select(sinks, Messages::PerStep);
    }
    if sinks.is_empty() || spec.action.page.is_some() || entry.reason == RemediationReason::Unverified.name() {
        return;
    }
    // Every pod has a pull before every upgrade, and the network has one alert about those that fail.
    if spec.action.pull.is_some() {
        return;
    }
    let notice = super::step_texts::message(ctx, object, now.wall.timestamp());
    // Not awaited: the notifier retries by itself.
    drop(ctx.notifier.send(&sinks, notice));
}

/// Sends one message about an incident that has ended without a page, if a step was taken in it.
pub(super) fn send_summary(ctx: &Context, incident: &str, journal: &[Arc<NodeRemediation>], now: Now) {
    let is_taken = |entry: &&NodeRemediation| entry.incident() == Some(incident) && acted_at(entry).is_some();
    let mut steps: Vec<_> = journal.iter().map(AsRef::as_ref).filter(is_taken).collect();
    steps.sort_by_key(|entry| acted_at(entry));
    let Some(last) = steps.iter().rfind(|of| !Step::of(&of.spec.action).is_a_rotation()).or(steps.last()) else {
        return;
    };
    let sinks = ctx.notifier.select(sinks(ctx, last), Messages::PerIncident);
    if !sinks.is_empty() {
        drop(ctx.notifier.send(&sinks, super::step_texts::summary(last, &steps, now.wall.timestamp())));
    }
}

/// Logs a step that has a new journal entry and will be taken.
pub fn proposed(object: &NodeRemediation, step: Step) {
    tracing::info!(
        remediation = object.metadata.name,
        namespace = object.metadata.namespace,
        pod = object.spec.target.pod,
        step = step.name(),
        rules = ?object.spec.rules,
        "remediation created"
    );
}

/// The labels of notices about a remediation.
pub fn labels(object: &NodeRemediation) -> BTreeMap<String, String> {
    let spec = &object.spec;
    alert_labels([
        (AlertLabel::Namespace, object.metadata.namespace.clone().unwrap_or_default()),
        (AlertLabel::Network, spec.network.clone()),
        (AlertLabel::Policy, spec.policy.name.clone()),
        (AlertLabel::Pod, spec.target.pod.clone()),
        (AlertLabel::Slot, spec.target.slot.clone()),
    ])
}

pub(super) fn action(object: &NodeRemediation) -> &'static str {
    Step::of(&object.spec.action).name()
}

fn result(phase: Phase) -> &'static str {
    match phase {
        Phase::Pending => "pending",
        Phase::AwaitingApproval => "awaiting_approval",
        Phase::Acting => "acting",
        Phase::Verifying => "verifying",
        Phase::Succeeded => "succeeded",
        Phase::Failed => "failed",
        Phase::Superseded => "superseded",
        Phase::Withdrawn => "withdrawn",
        Phase::DryRun => "dry_run",
    }
}
