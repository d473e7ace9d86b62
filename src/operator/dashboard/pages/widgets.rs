//! The small parts that all pages use.

use jiff::Timestamp;
use mainstay_resources::policy::Mode;
use maud::{Markup, html};

use crate::dashboard::facts::{ShownHealth, format};

pub(super) fn state(look: ShownHealth, word: &str) -> Markup {
    html! { span class={ "state " (look.class()) } { (word) } }
}

pub(super) fn health(health: &str) -> Markup {
    state(ShownHealth::of(health), health)
}

/// A name, which is not broken at its hyphens, and whose script does not turn the line around.
pub(super) fn name(text: &str) -> Markup {
    html! { bdi { (text) } }
}

/// A sentence that may have such names.
pub(super) fn prose(text: &str) -> Markup {
    html! { @for word in text.split_inclusive(' ') {
        @if word.contains(['-', '/', '?', '…']) || !word.is_ascii() { (name(word.trim_end())) @if word.ends_with(' ') { " " } }
        @else { (word) }
    } }
}

/// The same for Mainstay's own words, whose commands can be copied.
pub(super) fn prose_with_commands(text: &str) -> Markup {
    html! { @for (index, piece) in text.split('`').enumerate() {
        @if index % 2 == 0 { (prose(piece)) }
        @else { code { (prose(piece)) } @if piece.contains(" -n ") { " " (copy_button(piece)) } }
    } }
}

/// The same for a sentence that has the words of a user, and may end in a command of Mainstay's.
pub(super) fn prose_with_last_command(text: &str) -> Markup {
    match text.strip_suffix("`.").and_then(|rest| rest.rsplit_once('`')) {
        Some((words, command)) => html! { (prose(words)) code { (prose(command)) } "." },
        None => prose(text),
    }
}

/// A value. Of a hash, which no phone has room for, only both ends are shown.
pub(super) fn value(text: &str) -> Markup {
    let is_hash = text.len() > 20 && text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    html! { @if is_hash { bdi title=(text) { (text[..10]) "…" (text[text.len() - 4..]) } } @else { (prose(text)) } }
}

/// Each with what it is for.
pub(super) fn commands(commands: &[(&str, String)]) -> Markup {
    html! { ul.commands.card { @for (purpose, command) in commands { li {
        div { span.soft { (purpose) } code { (prose(command)) } } (copy_button(command))
    } } } }
}

/// Hidden without JavaScript.
fn copy_button(command: &str) -> Markup {
    html! { button.copy type="button" data-copy=(command) aria-label={ "Copy " (command) } { "Copy" } }
}

/// How long ago something began. The browser counts on.
pub(super) fn since(at: Timestamp, now: Timestamp) -> Markup {
    html! { time datetime=(at) title=(format::date(at)) data-age="for %" { "for " (format::between(at, now)) } }
}

pub(super) fn ago(at: Timestamp, now: Timestamp) -> Markup {
    html! { time datetime=(at) title=(format::date(at)) data-age="% ago" { (format::between(at, now)) " ago" } }
}

/// The browser counts down.
pub(super) fn countdown(at: Timestamp, now: Timestamp) -> Markup {
    html! { time datetime=(at) title=(format::date(at)) data-left="in %" { "in " (format::between(now, at)) } }
}

pub(super) fn capitalize(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).collect()
}

pub(super) const fn describe_mode(mode: Mode) -> &'static str {
    match mode {
        Mode::Observe => "mode Observe: it takes no step",
        Mode::DryRun => "mode DryRun: it only records its steps",
        Mode::Approve => "mode Approve",
        Mode::Enforce => "mode Enforce",
    }
}

/// Targets as dots, or as counts if there are many.
pub(super) fn dots(targets: &[(ShownHealth, usize)]) -> Markup {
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

pub(super) fn legend() -> Markup {
    let looks = [
        (ShownHealth::Healthy, "healthy"),
        (ShownHealth::Repairing, "being repaired"),
        (ShownHealth::Suspect, "suspect"),
        (ShownHealth::Unhealthy, "unhealthy"),
        (ShownHealth::Unknown, "unknown, never counted as healthy"),
    ];
    html! { p.legend { @for (look, text) in looks { span { i class={ "dot " (look.class()) } {} (text) } " " } } }
}
