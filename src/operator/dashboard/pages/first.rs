//! The first page: what needs attention, all networks, worst first, and what Mainstay has done.

use std::collections::BTreeSet;

use jiff::Timestamp;
use maud::{Markup, html};

use super::{
    Links, Page, account, connected_chains, incidents, target_table,
    widgets::{ago, countdown, dots, legend, name, prose},
    worth,
};
use crate::dashboard::{
    facts::{Filter, NetworkRow, State, format},
    views::first::First,
};

const MOST_NETWORKS: usize = 200;

pub(super) fn draw(view: &First, state: &State, filter: &Filter, links: &Links) -> Page {
    let now = state.now;
    let headline = html! {
        h1 { (view.summary) }
        @if view.networks.is_empty() && !filter.is_set() {
            p { "Each chain that a Network describes gets a line here. " code { "mainstay discover" } " proposes Networks and policies." }
        } @else {
            p.soft { (format::count(view.targets, "target", "targets")) " in " (format::count(view.networks.len(), "network", "networks")) }
        }
        @for paused in &view.paused { p.note { "Paused: " (prose(paused)) } }
    };
    let found = html! { @if let Some(found) = &view.found {
        h2 { "Found " small { (format::count(found.count, "target", "targets")) @if found.count > found.targets.len() { ", of which these are the first" } } }
        @if let Some(note) = &found.note { p.note { (prose(note)) } }
        (target_table::draw(&found.targets, true, links))
    } };
    let (folded, open): (Vec<_>, Vec<_>) =
        view.attention.iter().cloned().partition(|problem| view.warnings.is_some() && problem.is_warning());
    let attention = html! {
        (account::draw_problems(&open, view.attention_not_listed, now, links))
        @if let Some(warnings) = &view.warnings {
            details id="warnings" { summary { (warnings) } (account::draw_problems(&folded, 0, now, links)) }
        }
    };
    let parts = vec![
        ("headline", headline),
        ("attention", attention),
        ("search", draw_search(filter, state)),
        ("found", found),
        ("networks", draw_networks(&view.networks, now, links)),
        ("paths", connected_chains::draw(&view.paths, false, links)),
        ("worth", worth::draw(&view.worth, filter, now, links)),
        ("incidents", incidents::draw_table("Latest incidents", &view.incidents, now, links)),
    ];
    Page { title: view.summary.clone(), parts }
}

fn draw_search(filter: &Filter, state: &State) -> Markup {
    let namespaces: BTreeSet<_> =
        state.policies.iter().filter_map(|policy| policy.metadata.namespace.as_deref()).collect();
    let choice = |label: &str, name: &str, chosen: &str, values: &[&str]| {
        html! {
            label { span { (label) } select name=(name) {
                option value="" { "all" }
                @for value in values { option value=(value) selected[chosen == *value] { (value) } }
            } }
        }
    };
    html! {
        form.search role="search" {
            label.wide { span { "Name" } input type="search" name="q" value=(filter.q) placeholder="pod or policy"; }
            (choice("Namespace", "namespace", &filter.namespace, &Vec::from_iter(namespaces)))
            (choice("Role", "role", &filter.role, &Filter::ROLES))
            (choice("State", "health", &filter.health, &Filter::STATES))
            @if !filter.network.is_empty() { input type="hidden" name="network" value=(filter.network); }
            button { "Show" }
        }
    }
}

fn draw_networks(rows: &[NetworkRow], now: Timestamp, links: &Links) -> Markup {
    html! { @if !rows.is_empty() {
        h2 { "Networks " small { "worst first" } }
        div.card { table {
            thead { tr { th { "Network" } th { "Targets" } th.num { "Height" } th.num { "Newest block" } th.num { "References" } th { "Next upgrade" } } }
            tbody { @for row in rows.iter().take(MOST_NETWORKS) { tr {
                th scope="row" { a href=(links.to(&["networks", &row.name])) { (name(&row.name)) } span.soft { (name(&row.chain)) } }
                td data-label="Targets" { (dots(&row.targets)) }
                td.num data-quiet data-label="Height" { (draw_height(row)) }
                td.num data-quiet data-label="Newest block" { (draw_newest_block(row, now)) }
                td.num data-label="References" { (draw_references(row)) }
                td data-quiet data-label="Next upgrade" { div {
                    @if let Some(upgrade) = &row.upgrade {
                        (name(&upgrade.name)) @if let Some(at) = upgrade.due_at.filter(|at| *at > now) { " " (countdown(at, now)) }
                        span.soft.line { "at height " (format::number(upgrade.height)) }
                    } @else { span.soft { "none known" } }
                } }
            } } }
        } }
        @if rows.len() > MOST_NETWORKS { p.soft { "The worst " (MOST_NETWORKS) " of " (rows.len()) "." } }
        (legend())
    } }
}

pub(super) fn draw_height(row: &NetworkRow) -> Markup {
    html! { @if let Some(height) = row.height { (format::number(height)) } @else { "unknown" } }
}

pub(super) fn draw_newest_block(row: &NetworkRow, now: Timestamp) -> Markup {
    html! {
        @match row.risen_at {
            Some(at) => { span.bad[row.stalled] { (ago(at, now)) } }
            None if row.height.is_some() && !row.stalled => { "in the last minute" }
            None => { "unknown" }
        }
    }
}

pub(super) fn draw_references(row: &NetworkRow) -> Markup {
    let (answering, all) = (row.references.answering, row.references.declared);
    html! { @if all == 0 { "none" } @else { span.warn[answering < all] { (answering) " of " (all) " answer" } } }
}
