//! The first page: what needs attention, the networks, and what Mainstay has done lately.

use jiff::{SignedDuration, Timestamp};
use mainstay_analysis::incidents::{Incident, Worth};
use serde::Serialize;

use super::incidents;
use crate::dashboard::facts::{
    Filter, FoundTargets, NetworkRow, Overview, Problem, Source, State,
    connected_chains::{Path, paths},
};

const MOST_MATTERS: usize = 30;
const MOST_INCIDENTS: usize = 5;
const MOST_FOUND: usize = 50;
/// For this long the journal keeps every step.
pub const USUAL_DAYS: u8 = 7;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct First {
    pub summary: String,
    pub targets: usize,
    pub paused: Vec<String>,
    pub attention: Vec<Problem>,
    pub attention_not_listed: usize,
    /// One line for the problems that are only warnings, if there are several.
    pub warnings: Option<String>,
    /// The result of a search.
    pub found: Option<FoundTargets>,
    pub networks: Vec<NetworkRow>,
    pub paths: Vec<Path>,
    pub worth: PeriodWorth,
    pub incidents: Vec<Incident>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PeriodWorth {
    pub days: u8,
    #[serde(flatten)]
    pub worth: Worth,
    /// Equal parts of the period, oldest first.
    pub bars: Vec<Bar>,
}

#[derive(Debug, Serialize)]
pub struct Bar {
    pub from: Timestamp,
    /// The incidents that began in it and that Mainstay ended, and the others.
    pub ended: usize,
    pub others: usize,
}

impl First {
    pub async fn of(source: &dyn Source, state: &State, filter: &Filter) -> Self {
        let mut overview = Overview::of(state, filter);
        let (summary, warnings) = (overview.headline(), overview.group_warnings());
        overview.truncate(MOST_MATTERS);
        let is_search = !filter.q.trim().is_empty() || filter.health.eq_ignore_ascii_case("Healthy");
        Self {
            summary,
            warnings,
            targets: overview.targets,
            paused: overview.paused,
            attention: overview.problems,
            attention_not_listed: overview.more,
            found: if is_search { Some(source.find(filter, MOST_FOUND).await) } else { None },
            networks: overview.networks,
            paths: paths(state, &filter.network),
            worth: PeriodWorth::of(state, filter),
            incidents: incidents::list_newest(state, filter).take(MOST_INCIDENTS).cloned().collect(),
        }
    }
}

impl PeriodWorth {
    fn of(state: &State, filter: &Filter) -> Self {
        let days = filter.days.map_or(USUAL_DAYS, u8::from);
        let begin = state.now.saturating_sub(SignedDuration::from_hours(24 * i64::from(days))).unwrap_or_default();
        let all: Vec<_> = incidents::list_newest(state, filter)
            .take_while(|of| of.began >= begin)
            .filter(|of| !of.planned)
            .collect();
        let step = 3600
            * if days == 1 {
                1
            } else if days <= USUAL_DAYS {
                6
            } else {
                24
            };
        let bars = (begin.as_second().div_euclid(step)..=state.now.as_second().div_euclid(step)).map(|part| {
            let within = || all.iter().filter(|of| of.began.as_second().div_euclid(step) == part);
            let ended = within().filter(|of| of.was_ended_by_mainstay()).count();
            Bar {
                from: Timestamp::from_second(part * step).unwrap_or_default(),
                ended,
                others: within().count() - ended,
            }
        });
        Self { days, bars: bars.collect(), worth: Worth::of(all) }
    }
}
