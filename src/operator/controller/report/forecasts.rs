//! Forecasts and anomalies as conditions. Each exists only while it is true.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_analysis::foresight::{Findings, Forecast};
use mainstay_core::signal::Wall;
use mainstay_resources::reported::{ConditionReason, ConditionType};

use super::conditions::{MOST, NewCondition, listed, message_of};

/// Begins the last part of a message with forecasts.
const AS_OF: &str = "; as of ";
/// The times in a message are renewed at this interval (milliseconds), so that they do not cause a write at every sample.
const RENEWED: i64 = 600_000;

/// `findings`: `None` before the first sample, when the conditions of the former leader stay.
pub(super) fn conditions(findings: Option<&Findings>, known: &[Condition], now: Wall) -> Vec<NewCondition> {
    let kinds = [
        (ConditionType::RunningOut, ConditionReason::LimitNear),
        (ConditionType::Forecast, ConditionReason::LimitForecast),
        (ConditionType::Anomalous, ConditionReason::UnusualValues),
    ];
    let conditions = kinds.into_iter().filter_map(|(kind, reason)| {
        let before = message_of(known, kind);
        let message = match findings {
            None => before?.to_owned(),
            Some(findings) if kind == ConditionType::Anomalous => {
                listed(findings.anomalies.iter().rev().filter(|of| of.alerts()).map(|of| {
                    format!("{}: {} at {}", of.pod, of.sentence(), of.at.timestamp().strftime("%H:%M UTC"))
                }))?
            }
            Some(findings) => {
                let chosen: Vec<_> = findings
                    .forecasts
                    .iter()
                    .filter(|of| of.urgent == (kind == ConditionType::RunningOut))
                    .collect();
                forecasts(&chosen, before, now)?
            }
        };
        Some(NewCondition::new(kind, true, reason, message))
    });
    conditions.collect()
}

fn forecasts(forecasts: &[&Forecast], before: Option<&str>, now: Wall) -> Option<String> {
    let subject = |of: &Forecast| {
        if of.pod.is_empty() { of.goal.event.clone() } else { format!("{}: {}", of.pod, of.goal.event) }
    };
    let list = listed(forecasts.iter().map(|of| format!("{} {}", subject(of), of.arrival)))?;
    let is_current = |before: &&str| {
        before.rsplit_once(AS_OF).is_some_and(|(known, at)| {
            at.parse::<jiff::Timestamp>().is_ok_and(|at| (0..RENEWED).contains(&(now.0 - at.as_millisecond())))
                && known.matches("; ").count() == list.matches("; ").count()
                && (forecasts.len() > MOST || forecasts.iter().all(|of| known.contains(&subject(of))))
        })
    };
    Some(before.filter(is_current).map_or_else(|| format!("{list}{AS_OF}{:.0}", now.timestamp()), str::to_owned))
}
