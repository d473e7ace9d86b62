//! What validators did in the last blocks, and who signs for a failover group.

use mainstay_analysis::incidents::signer::Signing;
use mainstay_resources::policy::Role;
use maud::{Markup, html};

use super::{
    Links,
    widgets::{capitalize, health, name, prose, state},
};
use crate::dashboard::{
    facts::{Mark, ShownHealth, TargetRow, format},
    views::network::{Group, Member, NetworkView},
};

/// One column for each block, the newest on the right.
pub(super) fn draw_strip(blocks: &[Mark]) -> Markup {
    let class = |mark: Mark| match mark {
        Mark::Proposed => "proposed",
        Mark::Signed => "signed",
        Mark::MissedAlone => "missed",
        Mark::MissedWithMany => "common",
    };
    html! { div.strip role="img" aria-label=(count_marks(blocks)) { @for mark in blocks { i class=(class(*mark)) {} } } }
}

pub(super) fn count_marks(blocks: &[Mark]) -> String {
    let count = |mark: Mark| blocks.iter().filter(|of| **of == mark).count();
    let (alone, many, proposed) = (count(Mark::MissedAlone), count(Mark::MissedWithMany), count(Mark::Proposed));
    format!(
        "Of {} blocks: {alone} missed alone, {many} missed with many others, {proposed} proposed",
        blocks.len()
    )
}

pub(super) fn draw_legend() -> Markup {
    html! { p.legend {
        span { i.signed {} "signed" } " " span { i.proposed {} "proposed" } " "
        span { i.missed {} "missed alone" } " " span { i.common {} "missed with many others" }
    } }
}

/// Those of all policies; nothing unless one of them is seen to sign or to miss.
pub(super) fn draw_validators(view: &NetworkView, links: &Links) -> Markup {
    let policies = || view.policies.iter().filter(|policy| policy.summary.role == Role::Validator);
    let rows: Vec<_> = policies().flat_map(|policy| &policy.details.targets).collect();
    let height = policies().map(|policy| policy.details.height).max().filter(|height| *height > 0);
    let is_standby = |row: &TargetRow| {
        let groups = view.failover_groups.iter().filter(|group| group.namespace == row.namespace);
        groups.flat_map(|group| &group.members).any(|of| of.pod.as_ref() == Some(&row.pod) && of.signing.is_none())
    };
    html! { @if rows.iter().any(|row| !row.blocks.is_empty() || row.unsigned_for.is_some()) {
        h2 { "Validators " @if let Some(height) = height { small data-quiet { "one column a block, up to " (format::number(height.cast_signed())) } } }
        ul.card.validators data-quiet { @for row in &rows { li {
            div { a href=(links.target(&row.namespace, &row.policy, &row.pod)) { (name(&row.pod)) } (health(&row.health)) }
            @if is_standby(row) { p.soft { "Another member of its group is the signer." } }
            @else if !row.blocks.is_empty() { (draw_strip(&row.blocks)) }
            @else if let Some(age) = &row.unsigned_for { p.soft { "Time without a signature: " (age) } }
            @else { p.soft { "No key of it is known to be in the active set." } }
            p.soft {
                @let missed = row.blocks.iter().filter(|mark| **mark == Mark::MissedAlone).count();
                @if !row.blocks.is_empty() && !is_standby(row) { span.bad[missed > 0] { (missed) " missed" } }
                @if let Some(used) = &row.allowed_misses_used { " " span.line { (used) " of the way to jail" } }
            }
        } } }
        @if height.is_some() { (draw_legend()) }
    } }
}

pub(super) fn draw_groups(view: &NetworkView, links: &Links) -> Markup {
    html! { @for group in &view.failover_groups {
        h2 { "Who signs " small { "failover group " (name(&format!("{}/{}", group.namespace, group.name))) } }
        div.card.pad {
            p.lead { (prose(&capitalize(&group.signer))) "." }
            ul.boxes { @for member in &group.members { (draw_member(view, group, member, links)) } }
        }
    } }
}

fn draw_member(view: &NetworkView, group: &Group, member: &Member, links: &Links) -> Markup {
    let mut rows = view.policies.iter().flat_map(|policy| &policy.details.targets);
    let row = rows.find(|row| row.namespace == group.namespace && member.pod.as_ref() == Some(&row.pod));
    let (look, word) = match (member.signing, member.can_take_over) {
        (Some(Signing::Signs), _) => (ShownHealth::Healthy, "Signs"),
        (Some(Signing::IsActive), _) => (ShownHealth::Healthy, "Active signer"),
        (Some(Signing::MaySign), _) => (ShownHealth::Suspect, "May still sign"),
        (Some(Signing::Stopped), _) => (ShownHealth::Suspect, "Does not sign"),
        (None, true) => (ShownHealth::Healthy, "Stands by"),
        (None, false) => (ShownHealth::Unhealthy, "Cannot take over"),
    };
    html! { li.box.used[matches!(member.signing, Some(Signing::Signs | Signing::IsActive))] {
        b { "Member " (name(&member.name)) }
        @if let Some(row) = row { a href=(links.target(&row.namespace, &row.policy, &row.pod)) { (name(&row.pod)) } }
        @else if let Some(pod) = &member.pod { (name(pod)) }
        (state(look, word))
        @if !member.message.is_empty() { p.soft { (prose(&member.message)) } }
    } }
}
