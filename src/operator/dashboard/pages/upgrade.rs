//! The countdown to an upgrade, and whether each pod will pass it.

use jiff::Timestamp;
use maud::{Markup, html};

use super::{
    Links,
    widgets::{countdown, name, prose, state},
};
use crate::dashboard::{
    facts::{ShownHealth, UpgradeOutlook, format},
    views::network::NetworkView,
};

const MOST: usize = 24;

pub(super) fn draw(view: &NetworkView, now: Timestamp, links: &Links) -> Markup {
    let Some(upgrade) = &view.upgrade else { return html! {} };
    let rows = view.policies.iter().flat_map(|policy| &policy.details.targets);
    let mut pods: Vec<_> = rows.filter_map(|row| Some((row, row.upgrade.as_ref()?))).collect();
    pods.sort_by_key(|(_, outlook)| describe(outlook).0.min(ShownHealth::Repairing));
    let left = upgrade.height.zip(view.network.height).map(|(height, head)| height.cast_signed() - head);
    let switched = pods.iter().filter(|(_, outlook)| outlook.has_release).count();
    html! {
        h2 { "Upgrade " (name(&upgrade.name)) }
        div.card {
            dl.facts data-quiet {
                div { dt { "Due" } dd {
                    @match upgrade.due_at {
                        // A chain halts before the block of its upgrade.
                        _ if left.is_some_and(|left| left <= 1) => { "now" span.soft { "the chain waits for the new release" } }
                        Some(at) => { (countdown(at, now)) span.soft { "about " (format::date(at)) } }
                        None => { "unknown" }
                    }
                } }
                @if let Some(height) = upgrade.height { div { dt { "At height" } dd {
                    (format::number(height.cast_signed()))
                    @if let Some(left @ 2..) = left { span.soft { (format::number(left)) " blocks to go" } }
                } } }
                @if upgrade.pods > 0 { div { dt { "Pods that will pass it" } dd.bad[upgrade.ready < upgrade.pods] {
                    (upgrade.ready) " of " (upgrade.pods)
                    span.soft { (switched) " with the new release" }
                } } }
            }
            @if !pods.is_empty() { ul.boxes.pad { @for (row, outlook) in pods.iter().take(MOST) {
                @let (look, word) = describe(outlook);
                li.box {
                    a href=(links.target(&row.namespace, &row.policy, &row.pod)) { (name(&row.pod)) }
                    (state(look, word))
                    p.soft { @if let Some(problem) = &outlook.problem { (prose(problem)) } @else { "runs " (name(&outlook.image)) } }
                }
            } } }
        }
        @if upgrade.pods > pods.len().min(MOST) { p.soft { "The " (pods.len().min(MOST)) " pods that are least ready, of " (upgrade.pods) "." } }
    }
}

const fn describe(outlook: &UpgradeOutlook) -> (ShownHealth, &'static str) {
    match outlook {
        UpgradeOutlook { is_at_risk: true, .. } => (ShownHealth::Unhealthy, "Will stop"),
        UpgradeOutlook { problem: Some(_), .. } => (ShownHealth::Suspect, "May stop"),
        UpgradeOutlook { has_release: true, .. } => (ShownHealth::Repairing, "Has the new release"),
        UpgradeOutlook { .. } => (ShownHealth::Repairing, "Ready to switch"),
    }
}
