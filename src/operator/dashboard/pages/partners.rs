//! Pairs and upstreams: each pod beside the pods that it needs.

use mainstay_resources::policy::Matching;
use maud::{Markup, html};

use super::{
    Links,
    widgets::{health, name},
};
use crate::dashboard::{
    facts::{Partners, ShownHealth, TargetRow},
    views::network::NetworkView,
};

const MOST: usize = 20;

pub(super) fn draw(view: &NetworkView, links: &Links) -> Markup {
    let rows = view.policies.iter().flat_map(|policy| &policy.details.targets);
    let mut all: Vec<_> = rows.flat_map(|row| row.needs.iter().map(move |partners| (row, partners))).collect();
    if all.len() > MOST {
        all.sort_by_key(|(row, partners)| {
            partners.pods.iter().map(|of| ShownHealth::of(&of.health)).chain([ShownHealth::of(&row.health)]).min()
        });
    }
    html! { @if !all.is_empty() {
        h2 { "Pairs and upstreams " small { "each pod, and the pods that it needs" } }
        ul.card.needs { @for (row, partners) in all.iter().take(MOST) { (draw_need(row, partners, links)) } }
        @if all.len() > MOST { p.soft { "The worst " (MOST) " of " (all.len()) "." } }
    } }
}

fn draw_need(row: &TargetRow, partners: &Partners, links: &Links) -> Markup {
    let works = partners.pods.iter().any(|of| of.is_in_use && ShownHealth::of(&of.health) == ShownHealth::Healthy);
    let relation = match partners.matching {
        Matching::Any => "needs one of",
        Matching::SameOrdinal => "is paired with",
        Matching::SamePod => "shares its pod with",
        Matching::Serving => "reads from",
    };
    let is_switched = partners.matching == Matching::Serving;
    // The line leads to the first.
    let mut pods: Vec<_> = partners.pods.iter().collect();
    pods.sort_by_key(|partner| !partner.is_in_use);
    html! { li {
        div.box { a href=(links.target(&row.namespace, &row.policy, &row.pod)) { (name(&row.pod)) } (health(&row.health)) }
        span.link.broken[!works] { (relation) }
        ul.boxes {
            @for partner in pods { li.box.used[is_switched && partner.is_in_use].spare[is_switched && !partner.is_in_use] {
                a href=(links.target(&row.namespace, &partners.policy, &partner.pod)) {
                    (name(if partners.matching == Matching::SamePod { &partners.policy } else { &partner.pod }))
                }
                (health(&partner.health))
                @if is_switched { span.soft { (if partner.is_in_use { "in use" } else { "not in use" }) } }
            } }
            @if partners.pods.is_empty() { li.box.spare { "no pod of policy " (name(&partners.policy)) } }
            @if partners.count > partners.pods.len() { li.soft { "and " (partners.count - partners.pods.len()) " more" } }
        }
    } }
}
