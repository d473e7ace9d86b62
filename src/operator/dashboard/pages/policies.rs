//! The policies, each with its escalation.

use maud::{Markup, html};

use super::{
    Links, Page,
    widgets::{describe_mode, dots, legend, name, prose},
};
use crate::dashboard::{
    facts::format,
    views::policies::{List, PolicySummary},
};

pub(super) fn draw(view: &List, links: &Links) -> Page {
    let shown = html! {
        h1 { "Policies" }
        @if view.policies.is_empty() {
            p { "No policy. " code { "mainstay discover" } " proposes some for the nodes of your cluster." }
        } @else {
            p.soft { (format::count(view.count, "policy", "policies")) @if view.count > view.policies.len() { ", of which these are the first " (view.policies.len()) } }
            div.card { table {
                thead { tr { th { "Policy" } th { "Network" } th { "Targets" } th { "If a target fails" } } }
                tbody { @for policy in &view.policies { tr {
                    th scope="row" { (name(&format!("{}/{}", policy.namespace, policy.name))) span.soft { (format!("{:?}", policy.role)) ", " (describe_mode(policy.mode)) } }
                    td data-label="Network" { a href=(links.to(&["networks", &policy.network])) { (name(&policy.network)) } }
                    td data-label="Targets" { (dots(&policy.looks)) }
                    td.text.half { (draw_escalation(policy)) (draw_limitations(policy)) }
                } } }
            } }
            (legend())
        }
    };
    Page { title: "Policies".to_owned(), parts: vec![("policies", shown)] }
}

pub(super) fn draw_escalation(policy: &PolicySummary) -> Markup {
    html! {
        @if policy.steps.is_empty() { span.soft { "It has no step." } }
        @else { ol.escalation.idle[!policy.mode.acts()] { @for step in &policy.steps {
            @let is_blocked = policy.protection.iter().any(|known| known.step == step.name() && !known.happens);
            li { span.pill.none { @if is_blocked { s { (step.spec().words.to_do) } } @else { (step.spec().words.to_do) } } }
        } } }
        @for sentence in crate::dashboard::describe_steps(&policy.protection).into_iter().chain(crate::dashboard::describe_connections(&policy.protection)) { p.soft { (prose(&sentence)) } }
    }
}

pub(super) fn draw_limitations(policy: &PolicySummary) -> Markup {
    html! { @if !policy.limitations.is_empty() {
        details.limitations id={ "limitations-" (policy.namespace) "-" (policy.name) } {
            summary { "What it cannot do" }
            @for limitation in &policy.limitations { p.soft { (prose(limitation)) } }
        }
    } }
}
