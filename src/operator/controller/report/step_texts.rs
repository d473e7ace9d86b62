//! The alerts and messages about remediations.

use std::collections::BTreeSet;

use jiff::Timestamp;
use mainstay_analysis::incidents::{Account, History, StepState, TakenStep};
use mainstay_core::{
    cause::label,
    plan::{RecordedEvidence, Step, steps::recovers},
};
use mainstay_resources::{NodeRemediation, Phase, reported::Activity};

use super::{
    incidents::describe_outage_of,
    remediation::{labels, uid},
};
use crate::{
    controller::context::Context,
    notify::{Alert, Notice, Severity},
};

/// The alert of a step `page`, to the sinks in its journal entry.
pub(super) fn page(object: &NodeRemediation) -> Alert {
    let spec = &object.spec;
    let sinks = spec.action.page.as_ref().map_or(&[][..], |page| &page.sinks);
    let own_key = || format!("{}/{}/{}", spec.policy.uid, spec.target.slot, uid(object));
    alert(object, sinks, find_key_of_outage(object).unwrap_or_else(own_key))
}

/// The same with what is known of its outage now.
pub fn current_page(ctx: &Context, object: &NodeRemediation) -> Alert {
    let mut alert = page(object);
    alert.notice.quote = super::outages::find_quote(ctx, object);
    if let Some(account) = describe_outage_of(ctx, object) {
        write(&mut alert.notice, object, &account, ctx.now().wall.timestamp());
    }
    alert
}

fn key_of_phase(object: &NodeRemediation) -> String {
    format!("{}/{:?}", uid(object), object.phase())
}

/// All pages about a replica are one alert. The entries of earlier releases keep the keys with which they were sent.
fn find_key_of_outage(object: &NodeRemediation) -> Option<String> {
    object.incident().map(|_| format!("{}/{}/outage", object.spec.policy.uid, object.spec.target.slot))
}

/// The message about a step that was accepted or has ended.
pub(super) fn message(ctx: &Context, object: &NodeRemediation, now: Timestamp) -> Notice {
    let journal = ctx.stores.remediations.list();
    let mut account = History::describe_step(object, journal.iter().map(AsRef::as_ref)).account;
    let step = TakenStep::of(object);
    let spec = step.step.spec();
    let has_recovered = step.step == Step::Rejoin && step.state == StepState::Running
        || (recovers(object) && !spec.moves_the_work);
    if !has_recovered && let Some(current) = describe_outage_of(ctx, object) {
        account.context = current.context;
        account.advice = "nothing: you are paged if Mainstay cannot repair it".into();
    }
    if step.state != StepState::Running && !has_recovered && account.activity == Activity::None {
        account.add_context(&format!("Result of the {}: {}.", spec.words.noun, step.message));
    }
    let title = if has_recovered && account.cause.is_some() {
        let cause =
            account.name_cause().unwrap_or_else(|| label(mainstay_resources::reported::Cause::Unknown).to_owned());
        format!("{} works again: {} ({cause})", step.pod, step.summarize())
    } else {
        let mut result =
            if step.state == StepState::Running { spec.words.doing.to_owned() } else { step.summarize() };
        result[..1].make_ascii_uppercase();
        format!("{result}: {}", account.title())
    };
    Notice {
        dedupe_key: key_of_phase(object),
        title,
        text: account.to_text(now) + &add_change(object),
        incident: object.incident().map(Into::into),
        is_guess: account.is_guess,
        ..describe_subject(object, Severity::Notify, now)
    }
}

/// The message about an incident that has ended without a page. `last`: the step that ended it.
pub(super) fn summary(last: &NodeRemediation, steps: &[&NodeRemediation], now: Timestamp) -> Notice {
    let mut account = History::describe_step(last, steps.iter().copied()).account;
    account.done = steps.iter().map(|entry| TakenStep::of(entry)).collect();
    let (step, incident) = (TakenStep::of(last), last.incident().unwrap_or_default());
    let replicas: BTreeSet<_> = steps.iter().map(|entry| &entry.spec.target.slot).collect();
    let subject = match replicas.len() {
        1 => format!("{} works", step.pod),
        count => format!("{count} pods of policy {} work", last.spec.policy.name),
    };
    let cause = account.name_cause().map_or_default(|cause| format!(" ({cause})"));
    Notice {
        dedupe_key: format!("{}/{incident}/summary", last.spec.policy.uid),
        title: format!("{subject} again: {}{cause}", step.summarize()),
        text: account.to_text(now),
        incident: Some(incident.into()),
        is_guess: account.is_guess,
        ..describe_subject(last, Severity::Notify, now)
    }
}

/// Gives the alert of a remediation the words of an account.
pub(super) fn write(notice: &mut Notice, object: &NodeRemediation, account: &Account, now: Timestamp) {
    let (spec, namespace) = (&object.spec, object.metadata.namespace.as_deref().unwrap_or_default());
    let text = super::alert_texts::describe(account, namespace, &spec.policy.name, now);
    super::alert_texts::classify(notice, account);
    notice.cause = account.cause.or(notice.cause);
    (notice.title, notice.text) = match &spec.action.page {
        // Without a recorded decision, its own text is all that is known.
        Some(page) if spec.by_hand() || account.evidence.is_empty() => {
            (account.title(), format!("{}\n{text}", page.text))
        }
        None if object.phase() == Phase::AwaitingApproval => {
            (format!("{}: {}", account.title(), TakenStep::of(object).summarize()), text + &add_change(object))
        }
        _ => (account.title(), text),
    };
}

/// For a step whose changes depend on more than the policy.
pub(super) fn describe_change(object: &NodeRemediation) -> Option<String> {
    let step = Step::of(&object.spec.action).spec();
    (step.describe)(&object.spec.action).filter(|_| step.is_planned)
}

/// The other pods of a change of rotation.
pub(super) fn describe_batch(object: &NodeRemediation) -> Option<String> {
    const NAMED: usize = 5;
    match &object.status.as_ref()?.other_pods[..] {
        [] => None,
        pods if pods.len() <= NAMED => Some(pods.join(", ")),
        pods => Some(format!("{} and {} more", pods[..NAMED].join(", "), pods.len() - NAMED)),
    }
}

fn add_change(object: &NodeRemediation) -> String {
    let batch = || describe_batch(object).map(|pods| format!("\nTogether with: {pods}"));
    describe_change(object).map(|change| format!("\nChange: {change}")).or_else(batch).unwrap_or_default()
}

/// A notice without key and words.
fn describe_subject(object: &NodeRemediation, severity: Severity, starts_at: Timestamp) -> Notice {
    let cause = RecordedEvidence::of(&object.spec.decision).diagnosis.map(|diagnosis| diagnosis.cause);
    Notice { cause, labels: labels(object), ..Notice::blank(severity, starts_at) }
}

/// With the words of the recorded decision.
fn alert(object: &NodeRemediation, sinks: &[String], dedupe_key: String) -> Alert {
    let began = object.metadata.creation_timestamp.as_ref().map_or(Timestamp::UNIX_EPOCH, |time| time.0);
    let mut notice = Notice { dedupe_key, ..describe_subject(object, Severity::Page, began) };
    write(&mut notice, object, &History::describe_step(object, []).account, began);
    Alert { sinks: sinks.to_vec(), notice }
}

/// `sinks`: the current ones of the policy. A request by hand names its own.
pub(super) fn describe_alert(object: &NodeRemediation, sinks: &[String]) -> Alert {
    let spec = &object.spec;
    match spec.action.page {
        _ if object.phase() == Phase::AwaitingApproval => {
            alert(object, sinks, format!("{}/{}/approval", spec.policy.uid, spec.target.slot))
        }
        Some(_) if spec.by_hand() => page(object),
        Some(_) => Alert { sinks: sinks.to_vec(), ..page(object) },
        // Its outcome is unknown, and Mainstay does not try again.
        None => alert(object, sinks, find_key_of_outage(object).unwrap_or_else(|| key_of_phase(object))),
    }
}
