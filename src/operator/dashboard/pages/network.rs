//! One network: its chain, and the targets of each policy.

use crate::dashboard::describe_signer;
use mainstay_resources::{FailoverGroup, NodeHealthPolicy};
use maud::{Markup, html};

use super::{Links, Page, action, dots, first, incident, legend, state};
use crate::dashboard::facts::{
    Filter, Look, Overview, Source, State, Subject, TargetRow, format, incidents,
    overview::{self, names},
};

/// Targets on one page.
const TARGETS: usize = 200;
const INCIDENTS: usize = 10;

pub(super) fn page(
    state: &State,
    source: &dyn Source,
    name: &str,
    filter: &Filter,
    links: &Links,
) -> Option<Page> {
    let filter = Filter { network: name.to_owned(), ..filter.clone() };
    let overview = Overview::of(state, &Filter { network: name.to_owned(), ..Filter::default() });
    let row = overview.networks.first()?;
    let matters = overview.matters.len() + overview.more;
    let mut whole = overview.clone();
    whole.matters.retain(|matter| matches!(matter.subject, Subject::Network | Subject::Group { .. }));
    whole.more = 0;
    let facts = html! {
        p.trail { a href=(links.to(&[""])) { "Networks" } " /" }
        h1 { bdi { (row.name) } " " span.soft { (row.chain) } }
        dl.facts.card {
            div data-quiet { dt { "Height" } dd { @if let Some(height) = row.height { (format::number(height)) } @else { "unknown" } } }
            div { dt { "Newest block" } dd { (first::newest(row, state)) } }
            div { dt { "References" } dd { (first::references(row)) } }
            div { dt { "Next upgrade" } dd { (first::upgrade(row)) } }
            div { dt { "Targets" } dd { (dots(&row.targets)) } }
        }
    };
    let listed = source.targets(&filter, TARGETS);
    let targets = html! {
        @if let Some((rows, all)) = &listed {
            h2 { "Targets " small { (format::count(*all, "target", "targets")) } }
            (target_table(rows, links))
            @if *all > rows.len() { p.soft { "The first " (rows.len()) ", those that are not healthy before others. Search for a name to see another one." } }
        }
        (legend())
    };
    let policies: Vec<_> = state.policies.iter().filter(|policy| policy.spec.network == name).collect();
    let parts = vec![
        ("facts", facts),
        ("attention", html! { @if !whole.matters.is_empty() { (first::attention(&whole, state, links)) } }),
        ("paths", super::connected_chains::section(state, name, links)),
        ("outside", outside(state, name)),
        (
            "groups",
            html! { @for group in state.groups.iter().filter(|of| of.spec.network == name) { (self::group(group)) } },
        ),
        ("policies", html! { @for policy in policies { (self::policy(state, policy, links)) } }),
        ("targets", targets),
        (
            "incidents",
            html! {
                h2 { "Incidents" }
                (incident::table(&incidents::recent(state, &filter, INCIDENTS).0, state.now, links))
            },
        ),
    ];
    let title = if matters > 0 {
        format!("{matters} in {name} {} attention", if matters == 1 { "needs" } else { "need" })
    } else {
        name.to_owned()
    };
    Some(Page { title, parts })
}

/// The conditions of governance and witnesses that need no attention.
fn outside(state: &State, name: &str) -> Markup {
    let network = state.networks.iter().find(|network| network.metadata.name.as_deref() == Some(name));
    let conditions =
        || network.and_then(|network| network.status.as_ref()).into_iter().flat_map(|status| &status.conditions);
    let sections = [
        ("Proposals", "Open proposals"),
        ("UpgradePlanned", "Planned upgrade"),
        ("Forecast", "Forecast"),
        ("Slashing", "Slashing"),
        ("Witnessed", "Witnesses"),
    ];
    html! { @for (kind, title) in sections { @if let Some(condition) = conditions().find(|of| of.type_ == kind) {
        h2 { (title) }
        ul.card.pad.plain { @for part in condition.message.split("; ") { li { (part) } } }
    } } }
}

/// A failover group: who signs, and who could take over.
fn group(group: &FailoverGroup) -> Markup {
    let (namespace, name) = names(&group.metadata);
    let status = group.status.clone().unwrap_or_default();
    html! {
        h2 { bdi { (name) } " " small { "failover group in " (namespace) } }
        div.card.pad {
            p { strong { (describe_signer(group)) } }
            ul.plain { @for member in &status.members { li {
                (member.name) ": " @if member.message.is_empty() { "ready to take over" } @else { (member.message) }
            } } }
        }
    }
}

/// A policy with the targets that are not healthy.
fn policy(now: &State, policy: &NodeHealthPolicy, links: &Links) -> Markup {
    let (namespace, name) = names(&policy.metadata);
    let status = policy.status.clone().unwrap_or_default();
    let counts = status.counts;
    html! {
        h2 { bdi { (name) } " " small { "in " (namespace) ", mode " (format!("{:?}", policy.spec.mode)) ", " (counts.healthy) " of " (counts.targets) " healthy" } }
        @for condition in status.conditions.iter().filter(|of| of.status == "True" && !["Ready", "Healthy", "Acting", "SinksReady"].contains(&of.type_.as_str())) {
            p.note { strong { (condition.type_) } " " (condition.message) }
        }
        @if status.targets.is_empty() {
            p.card.pad.soft { "No target of this policy needs attention." }
        } @else {
            ul.attention.card { @for target in &status.targets { li {
                (state(Look::of(&target.verdict), &target.verdict))
                div { a href=(links.target(&namespace, &name, &target.pod)) { bdi { (target.pod) } } }
                div { p { (target.why()) } p { (action(&overview::action(now, policy, target))) } }
                @if let Some(at) = &target.since { (super::since(at.0, now.now)) } @else { span {} }
            } } }
        }
    }
}

pub(super) fn target_table(rows: &[TargetRow], links: &Links) -> Markup {
    let cell = |label: &str, value: &Option<String>| {
        html! { td.num data-label=(label) { @if let Some(value) = value { (value) } @else { span.soft { "–" } } } }
    };
    html! {
        @if rows.is_empty() {
            p.card.pad.soft { "No target matches." }
        } @else {
            div.card { table {
                thead { tr { th { "Target" } th { "Health" } th.num { "Blocks behind" } th.num { "Peers" } th.num { "Disk used" } } }
                tbody { @for row in rows { tr {
                    th scope="row" { a href=(links.target(&row.namespace, &row.policy, &row.pod)) { bdi { (row.pod) } } span.soft { (row.namespace) "/" (row.policy) } }
                    td data-label="Health" { (state(Look::of(&row.health), &row.health)) }
                    (cell("Blocks behind", &row.behind)) (cell("Peers", &row.peers)) (cell("Disk used", &row.disk))
                } } }
            } }
        }
    }
}
