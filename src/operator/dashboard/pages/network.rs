//! One network: what needs attention, its chain, and the targets of each policy.

use std::collections::BTreeSet;

use jiff::Timestamp;
use maud::{Markup, html};

use super::{
    Links, Page, account, blocks, connected_chains, first, incidents, partners, policies, target_table, upgrade,
    widgets::{describe_mode, dots, name, prose},
};
use crate::dashboard::views::network::{NetworkView, PolicyTargets};

pub(super) fn draw(view: &NetworkView, now: Timestamp, links: &Links) -> Page {
    let row = &view.network;
    let head = html! {
        p.trail { a href=(links.to(&[""])) { "Networks" } " /" }
        h1 { (name(&row.name)) " " span.soft { (name(&row.chain)) } }
    };
    let notes: BTreeSet<_> = view.policies.iter().filter_map(|policy| policy.details.note.as_ref()).collect();
    let facts = html! {
        dl.facts.card {
            div data-quiet { dt { "Height" } dd { (first::draw_height(row)) } }
            div data-quiet { dt { "Newest block" } dd { (first::draw_newest_block(row, now)) } }
            div { dt { "References" } dd { (first::draw_references(row)) } }
            div { dt { "Targets" } dd { (dots(&row.targets)) } }
        }
        @for reference in &view.references { @if let Some(problem) = &reference.problem {
            p.note { "Reference " (name(&reference.name)) ": " (prose(problem)) }
        } }
        @for note in notes { p.note { (prose(note)) } }
    };
    let news = html! { @for (heading, message) in &view.news {
        h2 { (heading) }
        ul.card.pad.plain { @for part in message.split("; ") { li { (prose(part)) } } }
    } };
    let policies = html! {
        @for policy in &view.policies { (draw_policy(policy, links)) }
        @if view.policies_not_listed > 0 {
            p.soft { "And " a href={ (links.to(&["policies"])) "?network=" (super::encode(&row.name)) } { (view.policies_not_listed) " more policies" } "." }
        }
    };
    let parts = vec![
        ("head", head),
        ("attention", account::draw_problems(&view.attention, view.attention_not_listed, now, links)),
        ("facts", facts),
        ("upgrade", upgrade::draw(view, now, links)),
        ("groups", blocks::draw_groups(view, links)),
        ("validators", blocks::draw_validators(view, links)),
        ("partners", partners::draw(view, links)),
        ("paths", connected_chains::draw(&view.paths, true, links)),
        ("policies", policies),
        ("news", news),
        ("incidents", incidents::draw_table("Incidents", &view.incidents, now, links)),
    ];
    let title = match view.attention.len() + view.attention_not_listed {
        0 => row.name.clone(),
        1 => format!("1 problem in {}", row.name),
        problems => format!("{problems} problems in {}", row.name),
    };
    Page { title, parts }
}

fn draw_policy(PolicyTargets { summary, details }: &PolicyTargets, links: &Links) -> Markup {
    let counts = summary.counts;
    html! {
        h2 { (name(&summary.name)) " " small {
            "policy in " (name(&summary.namespace)) ", " (describe_mode(summary.mode)) "; "
            @if counts.targets == 0 { "no pod" } @else { (counts.healthy) " of " (counts.targets) " healthy" }
        } }
        (target_table::draw(&details.targets, false, links))
        @if details.count > details.targets.len() {
            p.soft { (details.targets.len()) " of " (details.count) ", those that are not healthy first. " a href={ (links.to(&[""])) "#search" } { "Search for a name" } " to see another one." }
        }
        (policies::draw_limitations(summary))
    }
}
