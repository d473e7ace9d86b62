//! Incidents: a list, and the time line of one.

use jiff::Timestamp;
use mainstay_analysis::incidents::{StepSummary, summarize};
use maud::{Markup, html};

use super::{Links, Page, state};
use crate::dashboard::facts::{Filter, State, format, incidents};

const LISTED: usize = 100;

pub(super) fn list(state: &State, filter: &Filter, links: &Links) -> Page {
    let (found, all) = incidents::recent(state, filter, LISTED);
    let shown = html! {
        h1 { "Incidents" }
        p.soft { (format::count(all, "step", "steps")) " in the journal, which keeps at least 7 days" }
        (table(&found, state.now, links))
        @if all > found.len() { p.soft { "The newest " (found.len()) ". For all: kubectl get nrem -A" } }
    };
    Page { title: "Incidents".to_owned(), parts: vec![("incidents", shown)] }
}

pub(super) fn table(rows: &[StepSummary], now: Timestamp, links: &Links) -> Markup {
    html! {
        @if rows.is_empty() {
            p.card.pad.soft { "No incident. Each step that Mainstay takes would be listed here, with how long it took." }
        } @else {
            div.card { table {
                thead { tr { th { "Target" } th { "Step" } th { "Result" } th.num { "Began" } th.num { "Recovered in" } } }
                tbody { @for row in rows { tr {
                    th scope="row" {
                        a href=(links.to(&["incidents", &row.namespace, &row.name])) { bdi { (row.pod) } }
                        span.soft { (row.network) }
                    }
                    td data-label="Step" { (row.step.name()) }
                    td data-label="Result" { (state(incidents::look(row), &row.word)) }
                    td.num data-label="Began" { (super::ago(row.began, now)) }
                    td.num data-label="Recovered in" {
                        @if let Some((_, took)) = row.stages.iter().find(|(label, _)| *label == "Recovered in") { (took) }
                        @else { span.soft { "–" } }
                    }
                } } }
            } }
        }
    }
}

pub(super) fn one(now: &State, namespace: &str, name: &str, links: &Links) -> Option<Page> {
    let is = |entry: &&std::sync::Arc<mainstay_resources::NodeRemediation>| {
        entry.metadata.namespace.as_deref() == Some(namespace) && entry.metadata.name.as_deref() == Some(name)
    };
    let entry = now.remediations.iter().find(is)?;
    let of = summarize(entry);
    let related = incidents::related(now, entry);
    let title = format!("{} {}: {}", of.pod, of.step.name(), of.word.to_lowercase());
    let head = html! {
        p.trail { a href=(links.to(&["incidents"])) { "Incidents" } " /" }
        h1 { bdi { (of.pod) } ": " (of.step.name()) }
        p { (state(incidents::look(&of), &of.word)) " " span.soft { (format::date(of.began)) " · network " (of.network) " · policy " (of.namespace) "/" (of.policy) } }
        @if !of.message.is_empty() { p { (of.message) } }
        @if !of.stages.is_empty() {
            dl.facts.card { @for (label, value) in &of.stages { div { dt { (label) } dd { (value) } } } }
        }
    };
    let why = html! {
        h2 { "Evidence " small { "at the time of the decision" } }
        ul.card.pad.plain {
            @for line in of.evidence.iter().chain(&of.before) { li { (line) } }
            @if of.evidence.is_empty() { li.soft { "The record has none: the step was requested by a person, or its record was too long." } }
        }
    };
    let events = html! {
        h2 { "What happened" }
        div.card { table {
            thead { tr { th { "Time (UTC)" } th { "Event" } th.num { "After the breach" } } }
            tbody { @for (at, event) in &of.events { tr {
                th scope="row" { time datetime=(at) { (format::clock(*at)) } }
                td.text data-label="Event" { (event) }
                td.num data-label="After the breach" { (format::millis(at.as_millisecond() - of.began.as_millisecond())) }
            } } }
        } }
        @if !related.is_empty() { h2 { "Other steps on " bdi { (of.slot) } " " small { "within an hour" } } (table(&related, now.now, links)) }
    };
    let again = html! {
        h2 { "Decide it again " small { "offline, from the recorded evidence" } }
        pre.card tabindex="0" { "kubectl get nrem " (of.name) " -n " (of.namespace) " -o yaml | mainstay replay -" }
    };
    Some(Page { title, parts: vec![("head", head), ("why", why), ("events", events), ("again", again)] })
}
