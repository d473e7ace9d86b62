//! The request bodies for Slack, Discord, Telegram and `PagerDuty`.
//!
//! Notices contain names and texts from outside: no service may read markup, mentions or links in them. A text that exceeds
//! the limit of a service would be refused as a whole, so it is cut before.

use std::collections::BTreeSet;

use jiff::Timestamp;
use mainstay_core::{encoding::to_lower_hex, signal::text::first_utf16_units};
use reqwest::Url;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::{Notice, Severity, State, http::below, outbox::PendingNotice};

/// Slack: the text of a section.
const SLACK_SECTION: usize = 3000;
/// Discord: the title of an embed, and all embeds of a message together.
const DISCORD_TITLE: usize = 256;
const DISCORD_MESSAGE: usize = 6000;
const TELEGRAM_MESSAGE: usize = 4096;
const PAGERDUTY_SUMMARY: usize = 1024;
const PAGERDUTY_KEY: usize = 255;
/// What a name takes in addition to its title and text: the place, the times and the link.
const PLACE: usize = 900;

/// What a body needs in addition to the notices.
pub(super) struct Moment<'a> {
    /// By the receiver's clock.
    pub(super) now: Timestamp,
    /// The address of the dashboard.
    pub(super) dashboard: Option<&'a Url>,
    /// The credential that belongs into the body.
    pub(super) key: &'a str,
    /// The number that a group of Telegram got when it was converted.
    pub(super) chat: Option<i64>,
}

/// The page of the dashboard about a notice.
pub(super) fn link(dashboard: Option<&Url>, notice: &Notice) -> Option<String> {
    let dashboard = dashboard?;
    let label = |name| notice.labels.get(name).filter(|value| !value.is_empty()).map(String::as_str);
    let path = match (label("namespace"), label("policy"), label("pod"), label("network")) {
        (Some(namespace), Some(policy), Some(pod), _) => vec!["targets", namespace, policy, pod],
        (.., Some(network)) => vec!["networks", network],
        _ => Vec::new(),
    };
    Some(below(dashboard, &path).into())
}

/// At most so many UTF-16 units. The middle is left out, because the end says what to do, and where.
fn shorten(text: &str, most: usize) -> String {
    if text.encode_utf16().count() <= most {
        return text.to_owned();
    }
    let backwards: String = text.chars().rev().collect();
    let end: String = first_utf16_units(&backwards, most * 2 / 5).chars().rev().collect();
    format!("{}…{end}", first_utf16_units(text, (most - most * 2 / 5).saturating_sub(1)))
}

pub(super) fn slack(posts: &[PendingNotice], moment: &Moment<'_>) -> Value {
    let mut blocks = Vec::new();
    for post in posts {
        let text = [heading(post), post.notice.text.clone(), place(post)].join("\n");
        let text = shorten(&text, SLACK_SECTION);
        blocks.push(json!({"type": "section", "text": {"type": "plain_text", "text": text, "emoji": false}}));
        if let Some(url) = link(moment.dashboard, &post.notice) {
            let text = format!("<{}|Open in Mainstay>", slack_escaped(&url));
            blocks.push(json!({"type": "context", "elements": [{"type": "mrkdwn", "text": text}]}));
        }
    }
    let headings: Vec<_> = posts.iter().map(heading).collect();
    json!({"text": first_utf16_units(&slack_escaped(&headings.join("; ")), SLACK_SECTION), "blocks": blocks})
}

pub(super) fn discord(posts: &[PendingNotice], moment: &Moment<'_>) -> Value {
    let each = DISCORD_MESSAGE / posts.len().max(1) - DISCORD_TITLE;
    // Discord refuses a message with a link whose host has no dot, and shows only the first embed with each link.
    let dashboard = moment.dashboard.filter(|url| url.host_str().is_some_and(|host| host.contains('.')));
    let mut links = BTreeSet::new();
    let embed = |post: &PendingNotice| {
        let (text, room) = ([post.notice.text.clone(), place(post)].join("\n"), each.min(4096));
        // An escape doubles a character.
        let fits = |text: &String| discord_escaped(text, usize::MAX).encode_utf16().count() <= room;
        let text = [room, room * 9 / 10, room / 2]
            .into_iter()
            .map(|most| shorten(&text, most))
            .find(fits)
            .unwrap_or_default();
        without_nulls(json!({
            "title": discord_escaped(&heading(post), DISCORD_TITLE),
            "description": discord_escaped(&text, room),
            "url": link(dashboard, &post.notice).filter(|link| links.insert(link.clone())),
            "color": colour(post),
        }))
    };
    json!({"allowed_mentions": {"parse": []}, "embeds": posts.iter().map(embed).collect::<Vec<_>>()})
}

/// `chat`: its number or its `@name`; `topic`: a topic of a forum.
pub(super) fn telegram(posts: &[PendingNotice], moment: &Moment<'_>, chat: &Value, topic: Option<i64>) -> Value {
    let each = TELEGRAM_MESSAGE / posts.len().max(1) - PLACE / 2;
    let text = |post: &PendingNotice| {
        let mut lines = vec![heading(post), post.notice.text.clone(), place(post)];
        lines.retain(|line| !line.is_empty());
        // Without markup, Telegram still finds mentions.
        let text = shorten(&lines.join("\n").replace('@', "@\u{2060}"), each);
        let link = link(moment.dashboard, &post.notice);
        [Some(text), link.filter(|link| link.len() < PLACE / 2)]
            .into_iter()
            .flatten()
            .collect::<Vec<_>>()
            .join("\n")
    };
    let mut body = json!({
        "chat_id": moment.chat.map_or_else(|| chat.clone(), |chat| json!(chat)),
        "text": posts.iter().map(text).collect::<Vec<_>>().join("\n\n"),
        "link_preview_options": {"is_disabled": true},
    });
    if let Some(topic) = topic {
        body["message_thread_id"] = json!(topic);
    }
    body
}

/// An event of the Events API v2, which takes one per request.
pub(super) fn pagerduty(posts: &[PendingNotice], moment: &Moment<'_>) -> Value {
    let Some(post) = posts.first() else { return Value::Null };
    let notice = &post.notice;
    let resolved = matches!(post.state, State::Resolved { .. });
    let mut event = json!({
        "routing_key": moment.key,
        "event_action": if resolved { "resolve" } else { "trigger" },
        "dedup_key": pagerduty_key(&notice.dedupe_key),
    });
    if !resolved {
        let label = |name: &str| notice.labels.get(name).cloned();
        let source = label("pod").or_else(|| label("network")).unwrap_or_else(|| "mainstay".to_owned());
        event["payload"] = without_nulls(json!({
            "summary": first_utf16_units(&notice.title, PAGERDUTY_SUMMARY),
            "source": source,
            "severity": if notice.severity == Severity::Page { "critical" } else { "info" },
            "timestamp": notice.starts_at.min(moment.now),
            "group": label("network"),
            "custom_details": {"text": notice.text, "labels": notice.labels},
        }));
        event["client"] = json!("Mainstay");
        event["client_url"] = json!(link(moment.dashboard, notice));
    }
    without_nulls(event)
}

/// The schemas of the services have optional fields, and none that may be null.
fn without_nulls(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
    }
    object
}

/// The end of a long key distinguishes replicas and remediations, so the middle is replaced by a checksum.
fn pagerduty_key(key: &str) -> String {
    if key.len() <= PAGERDUTY_KEY {
        return key.to_owned();
    }
    format!("mainstay/{}", to_lower_hex(&Sha256::digest(key)))
}

fn heading(post: &PendingNotice) -> String {
    let title = &post.notice.title;
    match (post.state, post.notice.severity) {
        (State::Resolved { .. }, _) => format!("Resolved: {title}"),
        (State::Firing { .. }, Severity::Page) => format!("Alert: {title}"),
        (State::Firing { .. }, Severity::Notify | Severity::Heartbeat) => title.clone(),
    }
}

/// Where and when: `network hub, policy cosmos/validators, pod val-0; since 2026-01-02 03:04 UTC`.
fn place(post: &PendingNotice) -> String {
    let labels = &post.notice.labels;
    let label = |name: &str| labels.get(name).filter(|value| !value.is_empty());
    let namespace = label("namespace").map_or_default(|namespace| format!("{namespace}/"));
    let named = [
        label("network").map(|name| format!("network {name}")),
        label("policy").map(|name| format!("policy {namespace}{name}")),
        label("pod").map(|name| format!("pod {name}")),
    ];
    let place = named.into_iter().flatten().collect::<Vec<_>>().join(", ");
    let time = |at: Timestamp| at.strftime("%Y-%m-%d %H:%M UTC").to_string();
    let when = match post.state {
        State::Resolved { at } => format!("ended {}", time(at)),
        State::Firing { .. } => format!("since {}", time(post.notice.starts_at)),
    };
    first_utf16_units(&if place.is_empty() { when } else { format!("{place}; {when}") }, PLACE / 2).to_owned()
}

fn colour(post: &PendingNotice) -> u32 {
    match (post.state, post.notice.severity) {
        (State::Resolved { .. }, _) => 0x002e_7d32,
        (State::Firing { .. }, Severity::Page) => 0x00c6_2828,
        (State::Firing { .. }, Severity::Notify | Severity::Heartbeat) => 0x0054_6e7a,
    }
}

fn slack_escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// Escapes all characters that Discord's Markdown knows, within a limit.
fn discord_escaped(text: &str, most: usize) -> String {
    let mut escaped = String::new();
    let mut length = 0;
    for c in text.chars() {
        let is_markup = "\\`*_~|>#-[]()<@:".contains(c);
        length += c.len_utf16() + usize::from(is_markup);
        if length > most {
            break;
        }
        escaped.extend(is_markup.then_some('\\'));
        escaped.push(c);
    }
    escaped
}
