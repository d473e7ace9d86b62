//! Shows the result of a simulation as a timeline and a table, or as JSON.

use std::fmt::Write;

use mainstay_analysis::{
    format::count,
    simulation::{Event, SimulationResult, What},
};
use mainstay_core::{
    health::HealthState,
    plan::Step,
    policy::{NetworkPlan, Policy},
};
use mainstay_resources::{Duration, Phase, policy::Mode};
use serde_json::{Value, json};

use super::clock::Clock;

const HEALTH_STATES: [HealthState; 4] =
    [HealthState::Healthy, HealthState::Suspect, HealthState::Unhealthy, HealthState::Unknown];
const STEPS: [Step; 5] = [Step::Reroute, Step::Rejoin, Step::Restart, Step::Job, Step::Page];

pub fn text(policy: &Policy, network: &NetworkPlan, result: &SimulationResult, scenario: Option<&str>) -> String {
    let mut page = String::new();
    let what = match scenario {
        Some(name) => {
            let (block_time, references) = (Duration::from_millis(network.block_time), network.references.len());
            format!("scenario {name}, a block every {block_time}, references: {references}")
        }
        None => "a recording: steps cannot change it, so they are only recorded, as in mode DryRun".into(),
    };
    let id = &policy.id;
    let _ = writeln!(page, "policy {}/{}: {what}", id.namespace, id.name);
    if scenario.is_some() && policy.mode != Mode::Enforce {
        let _ = writeln!(page, "simulated as in mode Enforce: in its mode {:?}, it changes nothing", policy.mode);
    }
    let begins = jiff::Timestamp::from_millisecond(result.begins_at).unwrap_or_default();
    let (targets, clock) = (count(result.tracks.len(), "target", "targets"), Clock::of(result, scenario));
    let _ = writeln!(page, "{targets} from {begins:.0} for {}\n", clock.format_span(result.until));
    let width = result.tracks.keys().map(String::len).max().unwrap_or(0).max(6);
    for event in &result.events {
        let (word, more) = words(event);
        let _ = writeln!(page, "{:>9}  {:<width$}  {word:<10} {more}", clock.format_time(event.at), event.target);
    }
    let _ = writeln!(
        page,
        "\n{:<width$}  {:>8} {:>8} {:>9} {:>8}  {:>8} {:>7} {:>8} {:>4} {:>5}  blocked longest by",
        "target", "healthy", "suspect", "unhealthy", "unknown", "reroutes", "rejoins", "restarts", "jobs", "pages"
    );
    for (name, track) in &result.tracks {
        let share = |kind| 100.0 * ratio(track.time(kind, result.until), result.until);
        let [healthy, suspect, unhealthy, unknown] = HEALTH_STATES.map(share);
        let [reroutes, rejoins, restarts, jobs, pages] = STEPS.map(|step| track.count(step));
        let held = track.held.iter().max_by_key(|(_, time)| **time);
        let held = held.map_or_else(
            || "-".to_owned(),
            |(guard, time)| format!("{} ({})", guard.name(), clock.format_span(*time)),
        );
        let _ = writeln!(
            page,
            "{name:<width$}  {healthy:>7.1}% {suspect:>7.1}% {unhealthy:>8.1}% {unknown:>7.1}%  {reroutes:>8} {rejoins:>7} {restarts:>8} {jobs:>4} {pages:>5}  {held}"
        );
    }
    if scenario.is_none() && policy.mode == Mode::DryRun {
        page.push_str("\nThe effect of the steps is unknown: each target continues as recorded.\n");
    }
    page
}

pub fn json(result: &SimulationResult) -> Value {
    let events = result.events.iter().map(|event| {
        let (word, more) = words(event);
        json!({"atMilliseconds": event.at, "target": event.target, "what": word, "why": more})
    });
    let targets = result.tracks.iter().map(|(name, track)| {
        let health_states =
            HEALTH_STATES.map(|kind| (kind.name().to_owned(), json!(track.time(kind, result.until))));
        let steps = STEPS.map(|step| (step.name().to_owned(), json!(track.count(step))));
        let held = track.held.iter().map(|(guard, time)| (guard.name().to_owned(), json!(time)));
        json!({
            "target": name,
            "verdictMilliseconds": Value::Object(health_states.into_iter().collect()),
            "steps": Value::Object(steps.into_iter().collect()),
            "heldMilliseconds": Value::Object(held.collect()),
        })
    });
    json!({
        "beginsAt": jiff::Timestamp::from_millisecond(result.begins_at).unwrap_or_default().to_string(),
        "milliseconds": result.until,
        "events": events.collect::<Vec<_>>(),
        "targets": targets.collect::<Vec<_>>(),
    })
}

fn words(event: &Event) -> (&'static str, String) {
    match &event.what {
        What::Health(kind, why) => (kind.name(), why.clone()),
        What::Warning(rule, why) => ("warning", format!("{rule}: {}", why.as_deref().unwrap_or("cleared"))),
        What::Blocked(guard, why) => ("held", format!("by {}: {why}", guard.name())),
        What::Begun(step, attempt) => (step.name(), format!("attempt {attempt}")),
        What::Ended(step, attempt, phase, why) => {
            let end = match phase {
                Phase::DryRun => "would have been taken".to_owned(),
                phase => format!("{phase:?}: {why}"),
            };
            (step.name(), format!("attempt {attempt}: {end}"))
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "for display only")]
pub fn ratio(part: u64, whole: u64) -> f64 {
    part as f64 / whole.max(1) as f64
}
