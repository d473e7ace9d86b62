//! The pages. Each consists of parts with an id, so that an update replaces only what has changed.

mod connected_chains;
mod first;
mod incident;
mod network;
mod target;
mod version;

use jiff::Timestamp;
use maud::{DOCTYPE, Markup, html};

use super::facts::{Action, Filter, Look, Source, State, format};
pub use version::{fingerprint, version};

pub(super) struct Page {
    /// For the tab; the most important number first.
    pub title: String,
    pub parts: Vec<(&'static str, Markup)>,
}

/// Links between pages, relative, so that they work under any prefix.
#[derive(Clone, Debug)]
pub(super) struct Links {
    root: String,
}

impl Links {
    /// `path`: the address of the page that has the links.
    pub fn from(path: &str) -> Self {
        Self { root: "../".repeat(path.trim_start_matches('/').matches('/').count()) }
    }

    fn to(&self, parts: &[&str]) -> String {
        let encoded = parts.iter().map(|part| encoded(part)).collect::<Vec<_>>().join("/");
        format!("{}{encoded}", if self.root.is_empty() { "./" } else { &self.root })
    }

    fn target(&self, namespace: &str, policy: &str, pod: &str) -> String {
        self.to(&["targets", namespace, policy, pod])
    }
}

fn encoded(part: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    part.bytes()
        .map(|byte| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}

/// The page at an address; `None` if there is none.
pub(super) async fn page(source: &dyn Source, path: &str, filter: &Filter) -> Option<Page> {
    let state = source.state().await;
    let links = Links::from(path);
    let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
    let mut page = match parts.as_slice() {
        [""] => first::page(&state, source, filter, &links),
        ["incidents"] => incident::list(&state, filter, &links),
        ["incidents", namespace, name] => incident::one(&state, namespace, name, &links)?,
        ["networks", name] => network::page(&state, source, name, filter, &links)?,
        ["targets", namespace, policy, pod] => {
            target::page(&state, source, namespace, policy, pod, &links).await?
        }
        _ => return None,
    };
    page.parts.insert(0, ("banners", banners(&state)));
    Some(page)
}

fn banners(state: &State) -> Markup {
    html! {
        @for banner in &state.banners { p.banner { (banner) } }
        @for note in &state.notes { p.note { (note) } }
    }
}

/// The whole document. `path`: its address with the query.
pub(super) fn document(page: &Page, path: &str, now: Timestamp) -> Markup {
    let plain = path.split('?').next().unwrap_or_default();
    let links = Links::from(plain);
    let current = |here: bool| here.then_some("page");
    let incidents = plain.starts_with("/incidents");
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
                script src=(links.to(&["live.js"])) defer {}
                noscript { meta http-equiv="refresh" content="15"; }
            }
            body data-now=(now) data-live={ (links.to(&["live"])) "?page=" (encoded(path)) "&version=" (version(page)) } {
                a.skip href="#main" { "Skip to content" }
                header.bar {
                    div {
                        a.brand href=(links.to(&[""])) { "Mainstay" }
                        nav aria-label="Main" {
                            a href=(links.to(&[""])) aria-current=[current(!incidents)] { "Networks" }
                            a href=(links.to(&["incidents"])) aria-current=[current(incidents)] { "Incidents" }
                        }
                        p #connection { "As of " (format::clock(now)) " UTC" }
                    }
                }
                main #main tabindex="-1" {
                    @for (id, part) in &page.parts { div id=(id) { (part) } }
                }
            }
        }
    }
}

fn state(look: Look, word: &str) -> Markup {
    html! { span class={ "state " (look.class()) } { (word) } }
}

fn action(action: &Action) -> Markup {
    let (class, label, text) = match action {
        Action::Active(label, text) => ("active", label.as_str(), text),
        Action::Blocked(text) => ("blocked", "Blocked", text),
        Action::None(text) => ("none", "No action", text),
    };
    html! { span class={ "pill " (class) } { (label) } " " (text) }
}

/// How long ago something began. The browser counts on.
fn since(at: Timestamp, now: Timestamp) -> Markup {
    html! { time datetime=(at) title=(format::date(at)) data-since { "for " (format::between(at, now)) } }
}

fn ago(at: Timestamp, now: Timestamp) -> Markup {
    html! { span { time datetime=(at) title=(format::date(at)) data-age { (format::between(at, now)) } " ago" } }
}

/// Targets as dots, or as counts if there are many.
fn dots(targets: &[(Look, usize)]) -> Markup {
    const MOST: usize = 30;
    let present = targets.iter().filter(|(_, count)| *count > 0);
    let text =
        present.clone().map(|(look, count)| format!("{count} {}", look.class())).collect::<Vec<_>>().join(", ");
    let all: usize = targets.iter().map(|(_, count)| count).sum();
    if all == 0 {
        return html! { span.soft { "none" } };
    }
    if all > MOST {
        return html! { span.counts { @for (look, count) in present { (state(*look, &format!("{count} {}", look.class()))) " " } } };
    }
    html! {
        span.dots role="img" aria-label=(text) title=(text) {
            @for (look, count) in present { @for _ in 0..*count { i class={ "dot " (look.class()) } {} } }
        }
    }
}

fn legend() -> Markup {
    let looks = [
        (Look::Healthy, "healthy"),
        (Look::Repairing, "being repaired"),
        (Look::Suspect, "suspect"),
        (Look::Unhealthy, "unhealthy"),
        (Look::Unknown, "unknown, never counted as healthy"),
    ];
    html! { p.legend { @for (look, text) in looks { span { i class={ "dot " (look.class()) } {} (text) } " " } } }
}
