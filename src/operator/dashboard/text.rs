//! The first page as text, for a terminal.

use jiff::Timestamp;
use mainstay_analysis::incidents::{
    Account,
    signer::{describe_signer, describe_sites, explain_missing_renewal, find_next_step},
};
use mainstay_core::signal::text::line;
use mainstay_resources::reported::ConditionType;

use super::facts::{
    Filter, NetworkRow, Overview, Problem, ProtectedPolicies, ShownHealth, State, Subject, describe_connections,
    describe_steps, describe_waits, format, names,
};

/// The width of the headings of an account.
const HEADING: usize = 12;

/// Its parts as indented lines.
pub fn format_account(account: &Account, now: Timestamp) -> Vec<String> {
    account
        .list_parts(now)
        .into_iter()
        .map(|(heading, text)| line(&format!("  {heading:HEADING$}{text}")))
        .collect()
}

/// Each line with the state that it reports, if any. `is_verbose`: with the names of causes and guards.
pub fn text_lines(state: &State, filter: &Filter, is_verbose: bool) -> Vec<(Option<ShownHealth>, String)> {
    let overview = Overview::of(state, filter);
    let mut page = Vec::new();
    let mut say = |look: Option<ShownHealth>, text: &str| page.push((look, line(text)));
    for banner in &state.banners {
        say(Some(ShownHealth::Unhealthy), &format!("! {banner}"));
    }
    for note in state.list_notes() {
        say(None, &format!("({note})"));
    }
    let quiet =
        if overview.targets == 0 || overview.more > 0 { ShownHealth::Unknown } else { ShownHealth::Healthy };
    say(Some(overview.problems.first().map_or(quiet, |worst| worst.shown_health)), &overview.headline());
    for paused in &overview.paused {
        say(Some(ShownHealth::Suspect), &format!("  paused: {paused}"));
    }
    if state.policies.is_empty() && state.notes.is_empty() {
        say(None, "`mainstay discover` prints policies for the nodes of your cluster.");
    }
    let warnings = overview.group_warnings();
    for problem in
        overview.problems.iter().filter(|problem| is_verbose || warnings.is_none() || !problem.is_warning())
    {
        let kind = match &problem.subject {
            Subject::Target { namespace, policy, .. } => format!("policy {namespace}/{policy}, network"),
            Subject::Policy { namespace, .. } => format!("policy in {namespace}, network"),
            Subject::Group { namespace, .. } => format!("failover group in {namespace}, network"),
            Subject::Network => "network".to_owned(),
        };
        let others =
            if problem.pod_count > 1 { format!(" and {} more", problem.pod_count - 1) } else { String::new() };
        say(None, "");
        say(
            Some(problem.shown_health),
            &format!("{}{others}  {}  ({kind} {})", problem.name(), problem.state, problem.network),
        );
        let details = if is_verbose { list_details(state, problem) } else { Vec::new() };
        format_account(&problem.account, state.now).iter().chain(&details).for_each(|text| say(None, text));
    }
    if let Some(warnings) = warnings.filter(|_| !is_verbose) {
        say(None, "");
        say(Some(ShownHealth::Suspect), &format!("{warnings}; --verbose has each"));
    }
    if overview.more > 0 {
        say(None, &format!("and {} more", overview.more));
    }
    say(None, "");
    for group in state.groups.iter().filter(|of| filter.network.is_empty() || filter.network == of.spec.network) {
        let (namespace, name) = names(&group.metadata);
        say(None, &format!("failover group {namespace}/{name}: {}", describe_signer(group)));
        for member in describe_sites(group) {
            say(None, &format!("  {member}"));
        }
        if let Some(step) = find_next_step(group).or_else(|| explain_missing_renewal(group)) {
            say(None, &format!("  {step}"));
        }
    }
    for text in list_rollouts(state, filter).chain(format_networks(&overview.networks, state.now)) {
        say(None, &text);
    }
    if overview.networks.iter().any(|row| row.height.is_some() && row.risen_at.is_none() && !row.stalled) {
        say(None, "Heights in this table are up to a minute old.");
    }
    for network in &state.networks {
        let (name, references) =
            (names(&network.metadata).1, network.status.as_ref().map_or(&[][..], |status| &status.references));
        let failing: Vec<_> = references
            .iter()
            .filter_map(|reference| Some((&reference.name, reference.problem.as_ref()?)))
            .collect();
        if let Some((first, problem)) =
            failing.first().filter(|_| overview.networks.iter().any(|row| row.name == name))
        {
            say(
                Some(ShownHealth::Suspect),
                &format!(
                    "References of {name} without a vote: {} of {}. {first}: {problem}",
                    failing.len(),
                    references.len()
                ),
            );
        }
    }
    for ProtectedPolicies { policies, steps, waits } in ProtectedPolicies::list(state, filter) {
        say(None, "");
        for (row, names) in policies.chunks(4).enumerate() {
            say(None, &format!("{} {}", if row == 0 { "If a pod fails in" } else { "or in" }, names.join(", ")));
        }
        for sentence in describe_steps(&steps)
            .into_iter()
            .chain(describe_connections(&steps))
            .chain(describe_waits(&waits, None))
        {
            say(None, &format!("  {sentence}"));
        }
    }
    page
}

fn list_rollouts(state: &State, filter: &Filter) -> impl Iterator<Item = String> {
    state.policies.iter().filter(|policy| filter.accepts(policy)).filter_map(|policy| {
        let rollout = ConditionType::RollingOut.find_true(&policy.status.as_ref()?.conditions)?;
        let (namespace, name) = names(&policy.metadata);
        Some(format!("policy {namespace}/{name}: {}", rollout.message))
    })
}

/// The status of each of its pods.
fn list_details(state: &State, problem: &Problem) -> Vec<String> {
    let Subject::Target { namespace, policy, .. } = &problem.subject else { return Vec::new() };
    let status = state.find_policy(namespace, policy).and_then(|policy| policy.status.as_ref());
    let targets =
        status.into_iter().flat_map(|status| &status.targets).filter(|of| problem.pods.contains(&of.pod));
    let lines = targets.flat_map(|of| {
        let guards =
            of.holding.iter().map(|held| format!("      {} blocks {}: {}", held.guard, of.next, held.message));
        [format!("    {}  {} {}: {}", of.pod, of.verdict, of.cause, of.evidence)].into_iter().chain(guards)
    });
    lines.collect()
}

fn format_networks(networks: &[NetworkRow], now: Timestamp) -> Vec<String> {
    let format_row = |row: &NetworkRow| {
        let count = |of: &dyn Fn(ShownHealth) -> bool| -> usize {
            row.targets.iter().filter(|(look, _)| of(*look)).map(|(_, count)| count).sum()
        };
        [
            row.name.clone(),
            format!("{} of {}", count(&|look| look == ShownHealth::Healthy), count(&|_| true)),
            row.height.map_or_else(|| "unknown".to_owned(), format::number),
            match row.risen_at {
                Some(at) => format!("{} ago", format::between(at, now)),
                None if row.height.is_some() && !row.stalled => "in the last minute".to_owned(),
                None => "unknown".to_owned(),
            },
            row.upgrade
                .as_ref()
                .map_or_else(String::new, |of| format!("{} at {}", of.name, format::number(of.height))),
        ]
    };
    let head = ["NETWORK", "HEALTHY", "HEIGHT", "NEWEST BLOCK", "NEXT UPGRADE"].map(str::to_owned);
    let rows: Vec<_> = [head].into_iter().chain(networks.iter().map(format_row)).collect();
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let align = |row: &[String; 5]| {
        let cells = row.iter().enumerate().map(|(column, cell)| format!("{cell:<0$}", width(column)));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    rows.iter().map(align).collect()
}
