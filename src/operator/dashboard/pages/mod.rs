//! Draws the views. Each page consists of parts with an id, so that an update replaces only what has changed.

mod account;
mod blocks;
mod chart;
mod connected_chains;
mod first;
mod incidents;
mod links;
mod network;
mod partners;
mod policies;
mod target;
mod target_table;
mod upgrade;
mod version;
mod widgets;
mod worth;

use links::{Links, encode};
use mainstay_core::signal::text::{is_invisible, line};
use maud::{DOCTYPE, Markup, PreEscaped, html};
pub use version::{fingerprint, version};

use super::{
    facts::{Filter, State, format},
    views::View,
};

pub(super) struct Page {
    /// For the tab; the most important number first.
    pub title: String,
    pub parts: Vec<(&'static str, Markup)>,
}

/// `path`: the address of the page. `view`: what it says, or why it does not exist.
pub(super) fn draw(view: Result<&View, &str>, state: &State, path: &str, filter: &Filter) -> Page {
    let (links, now) = (&Links::from(path), state.now);
    let mut page = match view {
        Ok(View::First(view)) => first::draw(view, state, filter, links),
        Ok(View::Network(view)) => network::draw(view, now, links),
        Ok(View::Target(view)) => target::draw(view, now, links),
        Ok(View::Incidents(view)) => incidents::draw_list(view, now, links),
        Ok(View::Incident(view)) => incidents::draw_one(view, now, links),
        Ok(View::Policies(view)) => policies::draw(view, links),
        Err(why) => {
            let missing = html! { h1 { "Not found" } p { (widgets::prose(why)) } p { a href=(links.to(&[""])) { "See all networks" } } };
            Page { title: "Not found".to_owned(), parts: vec![("missing", missing)] }
        }
    };
    let banners = html! {
        @for banner in &state.banners { p.banner { (widgets::prose_with_last_command(banner)) } }
        @for note in state.list_notes() { p.note { (widgets::prose(note)) } }
    };
    page.parts.insert(0, ("banners", banners));
    // The markup has no such character of its own, and one from outside could turn a line around.
    for (_, part) in page.parts.iter_mut().filter(|(_, part)| part.0.contains(is_invisible)) {
        *part = PreEscaped(line(&part.0));
    }
    Page { title: line(&page.title), ..page }
}

/// The whole document. `address`: its path with the query.
pub(super) fn document(page: &Page, address: &str, state: &State) -> Markup {
    let path = address.split('?').next().unwrap_or_default();
    let links = Links::from(path);
    let section =
        path.trim_start_matches('/').split('/').next().filter(|of| ["incidents", "policies"].contains(of));
    let json = format!("{}{address}", links.to(&["api"]));
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="robots" content="noindex";
                title { (page.title) " · Mainstay" }
                link rel="icon" href=(links.to(&["icon.svg"]));
                link rel="stylesheet" href=(links.to(&["style.css"]));
                link rel="alternate" type="application/json" href=(json);
                script src=(links.to(&["live.js"])) defer {}
                noscript { meta http-equiv="refresh" content="15"; }
            }
            body data-now=(state.now) data-paused[state.is_paused]
                data-live={ (links.to(&["live"])) "?page=" (encode(address)) "&version=" (version(page)) } {
                a.skip href="#main" { "Skip to content" }
                header.bar {
                    div {
                        a.brand href=(links.to(&[""])) { "Mainstay" }
                        nav aria-label="Main" {
                            @for (name, to) in [("Networks", ""), ("Incidents", "incidents"), ("Policies", "policies")] {
                                a href=(links.to(&[to])) aria-current=[(section.unwrap_or_default() == to).then_some("page")] { (name) }
                            }
                        }
                        p #connection { "As of " (format::clock(state.now)) " UTC" }
                    }
                }
                main #main tabindex="-1" {
                    @for (id, part) in &page.parts { div id=(id) { (part) } }
                }
                footer { "Times are UTC. " a href=(json) { "This page as JSON" } span #copied .skip role="status" {} }
            }
        }
    }
}
