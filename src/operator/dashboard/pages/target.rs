//! One target: its incident with the steps to come, and what was observed.

use jiff::Timestamp;
use maud::{Markup, html};

use super::{
    Links, Page, account, blocks,
    chart::{self, Marks},
    incidents, policies,
    widgets::{commands, describe_mode, health, name, prose, since, state, value},
};
use crate::dashboard::{
    facts::{Details, Period, SignalValue, format},
    views::target::{GONE, Target},
};

pub(super) fn draw(view: &Target, now: Timestamp, links: &Links) -> Page {
    let (pod, policy) = (&view.pod, &view.policy);
    let (namespace, account) = (&policy.namespace, view.attention.as_ref().map(|problem| &problem.account));
    let head = html! {
        p.trail { a href=(links.to(&[""])) { "Networks" } " / " a href=(links.to(&["networks", &policy.network])) { (name(&policy.network)) } " /" }
        @match view.attention.as_ref().filter(|problem| problem.pod_count == 1) {
            Some(problem) => { h1 { (prose(&problem.account.effect)) } }
            None => { h1 { (name(pod)) } }
        }
        p {
            @match view.attention.as_ref().filter(|problem| problem.pod_count == 1) {
                Some(problem) => { (state(problem.shown_health, &problem.state)) }
                None => { (health(&view.health)) }
            }
            " " @if let Some(at) = account.and_then(|of| of.since) { (since(at, now)) " " }
            span.soft { "policy " (name(&format!("{namespace}/{}", policy.name))) ", " (describe_mode(policy.mode)) }
        }
    };
    let story = html! { @match (&view.attention, account) {
        (Some(problem), Some(account)) => { div.columns {
            div {
                h2 { @if problem.pod_count > 1 { (prose(&account.effect)) } @else { "In short" } }
                div.card.pad { (account::draw_parts(account, false, now)) }
            }
            @if !account.done.is_empty() || !account.steps_to_come.is_empty() {
                div { h2 { "Steps" } (account::draw_steps(account, now)) }
            }
        } }
        _ if view.health == GONE => {}
        _ => { div.standby { span.soft { "If it fails:" } (policies::draw_escalation(policy)) } }
    } };
    let details = view.details.as_ref();
    let steps = view.incidents.iter().map(|incident| &incident.account).chain(account).flat_map(|of| &of.done);
    let period = details.and_then(|of| of.period).unwrap_or_else(|| Period::ending_at(now, 3_600_000));
    let marks = Marks::of(
        period,
        steps.filter(|step| {
            step.pod.is_empty() || step.pod == *pod || view.incidents.iter().all(|of| of.pods.len() < 2)
        }),
    );
    let terminal = commands(&[
        ("Explain it", format!("mainstay explain pod/{pod} -n {namespace}")),
        ("Read its log", format!("kubectl logs {pod} -n {namespace} --all-containers --tail=100")),
        ("Read its events", format!("kubectl describe pod {pod} -n {namespace}")),
    ]);
    let parts = vec![
        ("head", head),
        ("story", story),
        ("note", html! { @if let Some(note) = &view.note { p.note { (prose(note)) } } }),
        ("blocks", html! { @if let Some(details) = details { (draw_blocks(details)) } }),
        (
            "hour",
            html! { @if let Some(details) = details {
                h2 { "Health " small { "in the last " (format::between(period.from, period.until)) ", with the steps that were taken" } }
                (chart::draw_health(details, &marks))
            } },
        ),
        ("findings", html! { @if let Some(details) = details { (draw_findings(details)) } }),
        ("signals", html! { @if let Some(details) = details { (draw_signals(&details.signals, &marks)) } }),
        ("incidents", incidents::draw_table("Incidents", &view.incidents, now, links)),
        ("commands", html! { h2 { "In a terminal" } (terminal) }),
    ];
    Page { title: format!("{pod}: {}", view.health.to_lowercase()), parts }
}

fn draw_blocks(details: &Details) -> Markup {
    html! { @if !details.blocks.is_empty() {
        h2 { "Blocks " small data-quiet { "one column each, up to " (format::number(details.height.cast_signed())) } }
        div.card.pad data-quiet { (blocks::draw_strip(&details.blocks)) (blocks::draw_legend()) p.soft { (blocks::count_marks(&details.blocks)) "." } }
    } }
}

fn draw_findings(details: &Details) -> Markup {
    html! {
        @if !details.forecasts.is_empty() { h2 { "Forecasts " small { "with their 95 % range" } } (chart::draw_forecasts(details)) }
        @if !details.anomalies.is_empty() {
            h2 { "Anomalies " small { "of the last hour; they lead to no action" } }
            ul.card.pad.plain { @for (at, what) in &details.anomalies { li { (prose(what)) " " span.soft { (format::date(*at)) } } } }
        }
    }
}

/// Those with a rule first. A chart keeps its place while its rule is breached, so that nothing jumps.
fn draw_signals(signals: &[SignalValue], marks: &Marks<'_>) -> Markup {
    let (drawn, others): (Vec<_>, Vec<_>) = signals.iter().partition(|signal| chart::is_drawn(signal));
    let (ruled, unruled): (Vec<_>, Vec<_>) = drawn.into_iter().partition(|signal| !signal.rules.is_empty());
    let draw_charts = |signals: &[&SignalValue]| html! { div.charts { @for signal in signals { (chart::draw_signal(signal, marks)) } } };
    let written: Vec<_> = signals.iter().flat_map(|signal| &signal.rules).collect();
    html! { @if !signals.is_empty() {
        h2 { "Signals" }
        @if !ruled.is_empty() || !unruled.is_empty() { p.legend {
            span { i.line.curve {} "this replica" } " "
            @if signals.iter().any(|signal| !signal.siblings.is_empty()) { span { i.line.sibling {} "its siblings" } " " }
            span { i.upright {} "a step" }
        } }
        (draw_charts(&ruled))
        @if !unruled.is_empty() {
            details #unruled open[ruled.is_empty()] { summary { (unruled.len()) " more without a rule" } (draw_charts(&unruled)) }
        }
        @if !others.is_empty() { details #values open[ruled.is_empty() && unruled.is_empty()] {
            summary { "Other values" }
            dl.values.card data-quiet { @for signal in &others { div {
                dt { (prose(&chart::heading(signal))) }
                dd.bad[signal.is_breached] { @match &signal.value { Ok(text) => { (value(text)) } Err(why) => { span.soft { "unknown: " (prose(why)) } } } }
            } } }
        } }
        @if !written.is_empty() { details #rules {
            summary { "The rules, as a policy writes them" }
            ul.card.pad.plain { @for rule in written { li { code { (prose(rule)) } } } }
        } }
    } }
}
