//! Incidents: a list, and the account of one.

use jiff::Timestamp;
use mainstay_analysis::incidents::{Incident, Outcome};
use mainstay_core::cause::label;
use mainstay_resources::reported::Activity;
use maud::{Markup, html};

use super::{
    Links, Page, account,
    widgets::{ago, commands, name, prose, state},
};
use crate::dashboard::{
    facts::{ShownHealth, format},
    views::incidents::List,
};

const MOST_PODS: usize = 12;

pub(super) fn draw_list(view: &List, now: Timestamp, links: &Links) -> Page {
    let shown = html! {
        h1 { "Incidents" }
        @if view.count == 0 {
            p { "No incident. Each fault that leads to a step or a page is listed here, for at least 7 days." }
        } @else {
            p.soft { (format::count(view.count, "fault", "faults")) " that led to a step or a page. Each is kept for at least 7 days." }
        }
        (draw_table("", &view.incidents, now, links))
        @if view.count > view.incidents.len() { p.soft { "The newest " (view.incidents.len()) ". " code { "mainstay report" } " has all." } }
    };
    Page { title: "Incidents".to_owned(), parts: vec![("incidents", shown)] }
}

/// Nothing without any.
pub(super) fn draw_table(heading: &str, rows: &[Incident], now: Timestamp, links: &Links) -> Markup {
    html! { @if !rows.is_empty() {
        @if !heading.is_empty() { h2 { (heading) } }
        div.card { table {
            thead { tr { th { "Incident" } th { "Done" } th { "Outcome" } th.num { "Began" } th.num { "Lasted" } } }
            tbody { @for row in rows { tr {
                th scope="row" {
                    a href=(links.to(&["incidents", &row.namespace, &row.id])) { (prose(&row.account.effect)) }
                    span.soft { (name(&row.network)) @if let Some(cause) = row.account.cause { ", " (label(cause)) } }
                }
                td.text.soft { (prose(&row.account.describe_done(now))) }
                td data-label="Outcome" { (draw_outcome(row)) }
                td.num data-label="Began" { (ago(row.began, now)) }
                td.num data-label="Lasted" { @if let Some(seconds) = count_seconds(row) { (format::duration(seconds)) } @else { span.soft { "–" } } }
            } } }
        } }
    } }
}

/// From its start to its end.
fn count_seconds(incident: &Incident) -> Option<i64> {
    incident.seconds_to_recover.or_else(|| Some(incident.began.duration_until(incident.ended?).as_secs()))
}

fn draw_outcome(incident: &Incident) -> Markup {
    let (look, word) = match (incident.outcome, incident.account.activity) {
        (Outcome::Repaired | Outcome::RepairedOnRequest, _) if incident.planned => (ShownHealth::Healthy, "Done"),
        (Outcome::Repaired, _) if incident.only_rerouted => (ShownHealth::Healthy, "Recovered by itself"),
        (Outcome::Repaired, _) => (ShownHealth::Healthy, "Repaired"),
        (Outcome::RepairedOnRequest, _) => (ShownHealth::Healthy, "Repaired on request"),
        (Outcome::OperatorAlerted, _) if incident.ended.is_some() => (ShownHealth::Suspect, "Ended after a page"),
        (Outcome::OperatorAlerted, _) => (ShownHealth::Unhealthy, "Paged"),
        (Outcome::Unverified, Activity::Repairing) => (ShownHealth::Repairing, "Being repaired"),
        (Outcome::Unverified, _) if !incident.account.next.is_empty() => (ShownHealth::Unhealthy, "Ongoing"),
        (Outcome::Unverified, _) => (ShownHealth::Unknown, "No end recorded"),
    };
    state(look, word)
}

pub(super) fn draw_one(incident: &Incident, now: Timestamp, links: &Links) -> Page {
    let Incident { account, namespace, policy, network, .. } = incident;
    let times = [
        ("Detected after", incident.seconds_to_detect),
        ("First step after", incident.seconds_to_act),
        ("Work done again after", count_seconds(incident)),
    ];
    let head = html! {
        p.trail { a href=(links.to(&["incidents"])) { "Incidents" } " /" }
        h1 { (prose(&account.title())) }
        p {
            (draw_outcome(incident)) " "
            span.soft {
                (format::date(incident.began)) ", network " a href=(links.to(&["networks", network])) { (name(network)) } ", "
                @for pod in incident.pods.iter().take(MOST_PODS) { a href=(links.target(namespace, policy, pod)) { (name(pod)) } " " }
            }
        }
    };
    let times = html! {
        @if times.iter().any(|(_, seconds)| seconds.is_some()) { h2 { "Times " small { "from the first symptom" } } dl.facts.card {
            @for (heading, seconds) in times { @if let Some(seconds) = seconds { div { dt { (heading) } dd { (format::duration(seconds)) } } } }
        } }
    };
    let story = html! { div.columns {
        div { h2 { "In short" } div.card.pad { (account::draw_parts(account, false, now)) } }
        div { h2 { "What happened" } (account::draw_steps(account, now)) }
    } };
    let mut list =
        vec![("Write a post mortem", format!("mainstay report --incident {} -n {namespace}", incident.id))];
    list.extend(incident.steps.first().map(|step| {
        (
            "Decide its first step again, from the recorded evidence",
            format!("mainstay replay nrem/{} -n {namespace}", step.remediation),
        )
    }));
    let again = html! { h2 { "In a terminal" } (commands(&list)) };
    Page {
        title: account.title(),
        parts: vec![("head", head), ("story", story), ("times", times), ("commands", again)],
    }
}
