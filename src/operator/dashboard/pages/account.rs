//! The account of an incident, and its steps: those that were taken, and those to come.

use jiff::Timestamp;
use mainstay_analysis::incidents::{Account, StepState, TakenStep};
use mainstay_resources::reported::{Activity, Attention};
use maud::{Markup, html};

use super::{
    Links,
    widgets::{capitalize, countdown, name, prose, prose_with_commands, since, state},
};
use crate::dashboard::facts::{Problem, Subject, format};

const MOST_PODS: usize = 8;
const MOST_STEPS: usize = 30;

/// What needs attention; nothing if nothing does.
pub(super) fn draw_problems(problems: &[Problem], more: usize, now: Timestamp, links: &Links) -> Markup {
    html! {
        @if !problems.is_empty() { h2.skip { "Needs attention" } ul.problems { @for problem in problems { (draw_problem(problem, now, links)) } } }
        @if more > 0 { p.soft { "And " (more) " more: open a network, or search for a name." } }
    }
}

fn draw_problem(problem: &Problem, now: Timestamp, links: &Links) -> Markup {
    let (account, network) = (&problem.account, links.to(&["networks", &problem.network]));
    let policy = if let Subject::Target { namespace, policy, .. } = &problem.subject {
        Some((namespace, policy))
    } else {
        None
    };
    let href = policy
        .map_or_else(|| network.clone(), |(namespace, policy)| links.target(namespace, policy, problem.name()));
    html! {
        li class={ "card problem " (problem.shown_health.class()) "-edge" } {
            div.headline {
                (state(problem.shown_health, &problem.state))
                h3 { a href=(href) { (prose(&account.effect)) } }
                @if let Some(at) = account.since { (since(at, now)) }
            }
            p.soft.place {
                "network " a href=(network) { (name(&problem.network)) }
                @if let Some((namespace, policy)) = policy {
                    ", policy " (name(&format!("{namespace}/{policy}")))
                    @if problem.pod_count > 1 {
                        ": " @for pod in problem.pods.iter().take(MOST_PODS) { a href=(links.target(namespace, policy, pod)) { (name(pod)) } " " }
                        @if problem.pod_count > MOST_PODS { "and " (problem.pod_count - MOST_PODS) " more" }
                    }
                }
            }
            (draw_parts(account, matches!(problem.subject, Subject::Group { .. }), now))
        }
    }
}

/// All but the effect, which is the heading. `has_commands`: whether the evidence is Mainstay's own, and says what to run.
pub(super) fn draw_parts(account: &Account, has_commands: bool, now: Timestamp) -> Markup {
    let cause = account.date_cause(now);
    html! {
        @if !account.context.is_empty() { p.context { (prose(&account.context)) } }
        dl.account {
            @if !cause.is_empty() { div { dt { "Cause" } dd data-quiet { @if has_commands { (prose_with_commands(&cause)) } @else { (prose(&cause)) } } } }
            div { dt { "Done" } dd { (prose(&account.describe_done(now))) } }
            @if !account.next.is_empty() { div { dt { "Next" } dd data-quiet { (draw_activity(account)) (prose(&account.next)) (draw_time(account, now)) } } }
            div { dt { "What to do" } dd {
                @match account.attention {
                    Attention::Now => { span.pill.urgent { "Act now" } " " }
                    Attention::Later => { span.pill.blocked { "Can wait" } " " }
                    Attention::None => {}
                }
                (prose_with_commands(if account.advice.is_empty() { "nothing" } else { &account.advice }))
                @if let Some(at) = account.paged_at() { " " span.soft { "(paged at " (format::moment(at, now)) ")" } }
            } }
        }
    }
}

fn draw_activity(account: &Account) -> Markup {
    let running = account.done.iter().rfind(|step| step.state == StepState::Running);
    html! { @match account.activity {
        Activity::Repairing => { span.pill.active { (running.map_or("Repairing", |of| of.step.spec().words.doing)) } " " }
        Activity::Blocked => { span.pill.blocked { "Blocked" } " " }
        Activity::Waiting => { span.pill.none { "Waiting" } " " }
        Activity::None => {}
    } }
}

fn draw_time(account: &Account, now: Timestamp) -> Markup {
    html! { @if let Some(at) = account.next_at.filter(|at| *at > now) {
        " " span.soft { (account.word_before_time()) " " (format::moment(at, now)) ", " (countdown(at, now)) }
    } }
}

/// From the fault, by the steps that were taken, to those that may follow.
pub(super) fn draw_steps(account: &Account, now: Timestamp) -> Markup {
    let has_several_pods = account.done.iter().any(|of| !of.pod.is_empty() && of.pod != account.done[0].pod);
    let hidden = account.done.len().saturating_sub(MOST_STEPS);
    let is_idle = account.done.iter().all(|step| step.ended.is_some());
    html! { ol.steps.card {
        @if let Some(at) = account.since { li.fault { b { "The fault began" } p { (format::moment(at, now)) } } }
        @if hidden > 0 { li.done { b { (format::count(hidden, "earlier step", "earlier steps")) } } }
        @for step in &account.done[hidden..] { (draw_step(step, has_several_pods, now)) }
        @if let Some(at) = account.until { li.over { b { "The work is done again" } p { (format::moment(at, now)) } } }
        @for (index, step) in account.steps_to_come.iter().enumerate() {
            @let is_next = index == 0 && is_idle;
            li.ahead.next[is_next] {
                b { (step.spec().words.to_do) }
                p { @match account.activity {
                    Activity::Blocked if is_next => { "blocked" (draw_time(account, now)) }
                    Activity::Waiting if is_next => { "if the fault lasts" (draw_time(account, now)) }
                    _ if is_next => { "next" }
                    _ => { "if that does not help" }
                } }
            }
        }
    } }
}

fn draw_step(step: &TakenStep, with_pod: bool, now: Timestamp) -> Markup {
    let class = match step.state {
        StepState::Done if step.is_a_page() => "fault",
        StepState::Done => "done",
        StepState::Running | StepState::AwaitsApproval => "running",
        StepState::Failed | StepState::Unverified => "failed",
        StepState::Withdrawn | StepState::DryRun => "ahead",
    };
    let heading = if step.state == StepState::Running {
        step.step.spec().words.doing.to_owned()
    } else {
        capitalize(&step.summarize())
    };
    let took = step.ended.map(|at| step.at.duration_until(at).as_secs()).filter(|seconds| *seconds > 0);
    html! { li class=(class) {
        b { (heading) @if with_pod && !step.pod.is_empty() { ": " (name(&step.pod)) } }
        p {
            (format::moment(step.at, now))
            @if let Some(seconds) = took { ", took " (format::duration(seconds)) }
            @if !step.message.is_empty() && !step.is_a_page() { ": " (prose(&step.message)) }
        }
    } }
}
