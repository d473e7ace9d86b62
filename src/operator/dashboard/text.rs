//! The first page as text, for a terminal.

use mainstay_core::signal::text::line;

use kube::ResourceExt;

use super::facts::{Action, Filter, Look, Overview, State, Subject, describe_signer, format};

/// Each line with the state that it reports, if any.
pub fn text_lines(state: &State, filter: &Filter) -> Vec<(Option<Look>, String)> {
    let overview = Overview::of(state, filter);
    let mut page = Vec::new();
    let mut say = |look: Option<Look>, text: &str| page.push((look, line(text)));
    for banner in &state.banners {
        say(Some(Look::Unhealthy), &format!("! {banner}"));
    }
    for note in &state.notes {
        say(None, &format!("({note})"));
    }
    let quiet = if overview.targets == 0 || overview.more > 0 { Look::Unknown } else { Look::Healthy };
    say(Some(overview.matters.first().map_or(quiet, |worst| worst.look)), &overview.headline());
    for paused in &overview.paused {
        say(Some(Look::Suspect), &format!("  paused: {paused}"));
    }
    for matter in &overview.matters {
        let kind = match &matter.subject {
            Subject::Target { namespace, policy, .. } => format!("pod of {namespace}/{policy}"),
            Subject::Policy { namespace, .. } => format!("policy in {namespace}"),
            Subject::Group { namespace, .. } => format!("failover group in {namespace}"),
            Subject::Network => "network".to_owned(),
        };
        let since = matter.since.map(|at| format!(" for {}", format::between(at, state.now))).unwrap_or_default();
        say(None, "");
        say(
            Some(matter.look),
            &format!("{}  {}{since}  ({kind}, {})", matter.name(), matter.word, matter.network),
        );
        say(None, &format!("  why       {}", matter.evidence));
        say(
            None,
            &match &matter.action {
                Action::Active(label, text) => format!("  Mainstay  {}: {text}", label.to_lowercase()),
                Action::Blocked(text) => format!("  Mainstay  blocked: {text}"),
                Action::None(text) => format!("  Mainstay  no action: {text}"),
            },
        );
    }
    if overview.more > 0 {
        say(None, &format!("and {}", format::count(overview.more, "more target", "more targets")));
    }
    say(None, "");
    for group in state.groups.iter().filter(|of| filter.network.is_empty() || filter.network == of.spec.network) {
        let name = format!("{}/{}", group.namespace().unwrap_or_default(), group.name_any());
        say(None, &format!("failover group {name}: {}", describe_signer(group)));
    }
    let rows: Vec<[String; 5]> = overview
        .networks
        .iter()
        .map(|row| {
            let count = |of: &dyn Fn(Look) -> bool| -> usize {
                row.targets.iter().filter(|(look, _)| of(*look)).map(|(_, count)| count).sum()
            };
            [
                row.name.clone(),
                format!("{} of {}", count(&|look| look == Look::Healthy), count(&|_| true)),
                row.height.map_or_else(|| "unknown".to_owned(), format::number),
                match row.risen_at {
                    Some(at) => format!("{} ago", format::between(at, state.now)),
                    None if row.height.is_some() && !row.stalled => "in the last minute".to_owned(),
                    None => "unknown".to_owned(),
                },
                row.upgrade.as_ref().map_or_else(String::new, |(name, height, _)| {
                    format!("{name} at {}", format::number(*height))
                }),
            ]
        })
        .collect();
    let head = ["NETWORK", "HEALTHY", "HEIGHT", "NEWEST BLOCK", "NEXT UPGRADE"].map(str::to_owned);
    let width =
        |column: usize| rows.iter().chain([&head]).map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<_> = (0..head.len()).map(width).collect();
    for row in [&head].into_iter().chain(&rows) {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}"));
        say(None, cells.collect::<Vec<_>>().join("  ").trim_end());
    }
    page
}
