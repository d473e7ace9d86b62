//! Connected chains, each path drawn as network, relayer, networks.

use maud::{Markup, html};

use super::{
    Links,
    widgets::{name, prose, state},
};
use crate::dashboard::facts::{
    ShownHealth,
    connected_chains::{End, Path},
    format,
};

const MOST: usize = 20;

pub(super) fn draw(paths: &[Path], is_of_one_network: bool, links: &Links) -> Markup {
    let end = |end: &End| {
        let (look, word) = match end.halted {
            Some(true) => (ShownHealth::Unhealthy, "Halted"),
            Some(false) => (ShownHealth::Healthy, "Makes blocks"),
            None => (ShownHealth::Unknown, "Unknown"),
        };
        html! { div.box { a href=(links.to(&["networks", &end.name])) { (name(&end.name)) } (state(look, word)) } }
    };
    let link = |ends: &[End]| html! { span.link.broken[ends.iter().any(|end| end.halted != Some(false))] {} };
    html! {
        @if !paths.is_empty() {
            h2 { "Connected chains " @if is_of_one_network { small { "what stops when this network halts" } } }
            div.card { @for path in paths.iter().take(MOST) { div.pad {
                @let ((own, others), (look, word), values) = (path.networks.split_at(1), path.state.shown(), path.values);
                div.path {
                    (end(&own[0])) (link(own))
                    div.box { (name(&format!("{}/{}", path.namespace, path.policy))) (state(look, word)) }
                    (link(others)) div.ends { @for other in others { (end(other)) } }
                }
                @if !path.cause.is_empty() { p { (prose(&path.cause)) } }
                p.soft data-quiet {
                    @if let Some(backlog) = values.backlog { "Waiting packets: " (backlog) ". " }
                    @if let Some(age @ 1..) = values.backlog_age_seconds { "The oldest waits for " (format::duration(age)) ". " }
                    @if let Some(left @ 1..) = values.client_expiry_seconds { "The first light client expires in " (format::duration(left)) "." }
                }
            } } }
            @if paths.len() > MOST { p.soft { "The worst " (MOST) " of " a href=(links.to(&["api", "paths"])) { (paths.len()) " paths" } "." } }
        }
    }
}
