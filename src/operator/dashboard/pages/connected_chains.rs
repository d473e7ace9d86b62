//! Connected chains, each path drawn as network, relayer, networks.

use maud::{Markup, html};

use super::{Links, state};
use crate::dashboard::facts::{
    Look, State,
    connected_chains::{End, paths},
    format,
};

const MOST: usize = 20;

/// `network`: empty for all.
pub(super) fn section(now: &State, network: &str, links: &Links) -> Markup {
    let paths = paths(now, network);
    let end = |end: &End| {
        let (look, word) = match end.halted {
            Some(true) => (Look::Unhealthy, "Halted"),
            Some(false) => (Look::Healthy, "Makes blocks"),
            None => (Look::Unknown, "Unknown"),
        };
        html! { div.hop { a href=(links.to(&["networks", &end.name])) { bdi { (end.name) } } (state(look, word)) } }
    };
    let link = |ends: &[End]| html! { i.broken[ends.iter().any(|end| end.halted != Some(false))] {} };
    html! {
        @if !paths.is_empty() {
            h2 { "Connected chains " @if !network.is_empty() { small { "what stops when this network halts" } } }
            div.card { @for path in paths.iter().take(MOST) { div.pad {
                @let ((own, others), (look, word)) = (path.networks.split_at(1), path.state.shown());
                div.path {
                    div { (end(&own[0])) } (link(own))
                    div.hop { bdi { (path.namespace) "/" (path.policy) } (state(look, word)) }
                    (link(others)) div { @for other in others { (end(other)) } }
                }
                @if !path.cause.is_empty() { p { (path.cause) } }
                p.soft data-quiet {
                    @if let Some(backlog) = path.values.backlog { "Waiting packets: " (backlog) ". " }
                    @if let Some(age @ 1..) = path.values.backlog_age_seconds { "The oldest waits for " (format::duration(age)) ". " }
                    @if let Some(left @ 1..) = path.values.client_expiry_seconds { "The first light client expires in " (format::duration(left)) "." }
                }
            } } }
            @if paths.len() > MOST { p.soft { "The worst " (MOST) " of " a href=(links.to(&["api", "paths"])) { (paths.len()) " paths" } "." } }
        }
    }
}
