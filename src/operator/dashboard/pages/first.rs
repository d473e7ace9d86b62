//! The first page: what needs attention, and all networks, worst first.

use maud::{Markup, html};

use super::{Links, Page, action, ago, dots, incident, legend, network::target_table, since, state};
use crate::dashboard::facts::{
    Filter, Matter, NetworkRow, Overview, Source, State, format, incidents, overview::Subject,
};

/// Listed incidents and found targets at most.
const INCIDENTS: usize = 5;
const FOUND: usize = 50;

pub(super) fn page(state: &State, source: &dyn Source, filter: &Filter, links: &Links) -> Page {
    let overview = Overview::of(state, filter);
    let headline = overview.headline();
    let all = format::count(overview.targets, "target", "targets");
    let found = if filter.q.trim().is_empty() { None } else { source.targets(filter, FOUND) };
    let parts = vec![
        (
            "headline",
            html! {
                h1 { (headline) }
                p.soft { (all) " in " (format::count(overview.networks.len(), "network", "networks")) }
                @for paused in &overview.paused { p.note { "Paused: " (paused) } }
            },
        ),
        ("search", search(filter, state)),
        (
            "found",
            html! {
                @if found.is_none() && !filter.q.trim().is_empty() {
                    p.note { "Only targets that need attention can be found here: the names of the others are in the operator's memory." }
                }
                @if let Some((rows, number)) = found {
                    h2 { "Found " small { (format::count(number, "target", "targets")) } }
                    (target_table(&rows, links))
                }
            },
        ),
        ("attention", attention(&overview, state, links)),
        ("networks", networks(&overview.networks, state, links)),
        ("paths", super::connected_chains::section(state, &filter.network, links)),
        (
            "incidents",
            html! {
                h2 { "Latest incidents" }
                (incident::table(&incidents::recent(state, filter, INCIDENTS).0, state.now, links))
            },
        ),
    ];
    Page { title: headline, parts }
}

fn search(filter: &Filter, state: &State) -> Markup {
    let namespaces: std::collections::BTreeSet<_> =
        state.policies.iter().filter_map(|policy| policy.metadata.namespace.as_deref()).collect();
    let choice = |label: &str, name: &str, chosen: &str, all: &str, values: &[&str]| {
        html! {
            label { span { (label) } select name=(name) {
                option value="" { (all) }
                @for value in values { option value=(value) selected[chosen == *value] { (value) } }
            } }
        }
    };
    let namespaces: Vec<_> = namespaces.into_iter().collect();
    let roles = ["FullNode", "Sentry", "Validator", "Signer", "Relayer", "Oracle"];
    html! {
        form.search role="search" {
            label { span { "Name" } input type="search" name="q" value=(filter.q) placeholder="pod or policy"; }
            (choice("Namespace", "namespace", &filter.namespace, "all", &namespaces))
            (choice("Role", "role", &filter.role, "all", &roles))
            (choice("State", "health", &filter.health, "all", &["Unhealthy", "Suspect", "Unknown", "Warning"]))
            button { "Show" }
        }
    }
}

pub(super) fn attention(overview: &Overview, now: &State, links: &Links) -> Markup {
    html! {
        h2 { "Needs attention" }
        @if overview.matters.is_empty() && overview.more == 0 {
            p.card.pad.soft { "Nothing. Unhealthy, suspect and unknown targets would be listed here, with what Mainstay does about them." }
        } @else {
            ul.attention.card { @for matter in &overview.matters { (row(matter, now, links)) } }
            @if overview.more > 0 { p.soft { "and " (format::count(overview.more, "more target", "more targets")) ": open a network or search for a name" } }
        }
    }
}

fn row(matter: &Matter, now: &State, links: &Links) -> Markup {
    let href = match &matter.subject {
        Subject::Target { namespace, policy, pod } => links.target(namespace, policy, pod),
        Subject::Policy { .. } | Subject::Group { .. } | Subject::Network => {
            links.to(&["networks", &matter.network])
        }
    };
    let kind = match &matter.subject {
        Subject::Target { .. } => matter.network.clone(),
        Subject::Policy { namespace, .. } => format!("policy in {namespace}"),
        Subject::Group { namespace, .. } => format!("failover group in {namespace}"),
        Subject::Network => "network".to_owned(),
    };
    html! {
        li {
            (state(matter.look, &matter.word))
            div { a href=(href) { bdi { (matter.name()) } } " " span.soft { (kind) } }
            div { p { (matter.evidence) } p { (action(&matter.action)) } }
            @if let Some(at) = matter.since { (since(at, now.now)) } @else { span {} }
        }
    }
}

fn networks(rows: &[NetworkRow], now: &State, links: &Links) -> Markup {
    html! {
        h2 { "Networks " small { "worst first" } }
        @if rows.is_empty() {
            p.card.pad.soft { "None. Each chain that a Network describes would have a line here." }
        } @else {
            div.card { table {
                thead { tr { th { "Network" } th { "Targets" } th.num { "Height" } th.num { "Newest block" } th.num { "References" } th { "Next upgrade" } } }
                tbody { @for row in rows { tr {
                    th scope="row" { a href=(links.to(&["networks", &row.name])) { bdi { (row.name) } } span.soft { (row.chain) } }
                    td data-label="Targets" { (dots(&row.targets)) }
                    td.num data-quiet data-label="Height" { @if let Some(height) = row.height { (format::number(height)) } @else { span.soft { "unknown" } } }
                    td.num data-label="Newest block" { (newest(row, now)) }
                    td.num data-label="References" { (references(row)) }
                    td data-label="Next upgrade" { (upgrade(row)) }
                } } }
            } }
            (legend())
        }
    }
}

pub(super) fn newest(row: &NetworkRow, now: &State) -> Markup {
    html! {
        @match row.risen_at {
            Some(at) if row.stalled => { span.bad { (ago(at, now.now)) } }
            Some(at) => { (ago(at, now.now)) }
            None if row.height.is_some() && !row.stalled => { "in the last minute" }
            None => { span.soft { "unknown" } }
        }
    }
}

pub(super) fn references(row: &NetworkRow) -> Markup {
    let (answering, all) = row.references;
    html! {
        @if all == 0 { span.soft { "none" } }
        @else if answering == all { (answering) " of " (all) " answer" }
        @else { span.warn { (answering) " of " (all) " answer" } }
    }
}

pub(super) fn upgrade(row: &NetworkRow) -> Markup {
    html! {
        @if let Some((name, height, left)) = &row.upgrade {
            bdi { (name) }
            @if let Some(left) = left { " in about " (format::duration(*left)) }
            span.soft { "at height " (format::number(*height)) }
        } @else { span.soft { "none planned" } }
    }
}
