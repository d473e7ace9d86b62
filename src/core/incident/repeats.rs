//! Replicas that work, fail and work again. Each of their outages is too short for an alert.

use std::collections::BTreeMap;

use super::{LONGEST_PATIENCE, MINUTE, Outage, replica::RELAPSE};
use crate::{
    incident::{Case, diagnosis::has_not_recovered_from_exit},
    signal::Mono,
};

/// So many outages within [`WINDOW`] are a repetition.
const REPEATED: usize = 3;
const WINDOW: u64 = 60 * MINUTE;
/// Its pod has recovered when it has worked for this long, so that its alert does not end and begin again with each outage.
pub(super) const RECOVERY: u64 = 30 * MINUTE;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Repetition {
    Crashes,
    /// The outages of one pod add up to more than a single one may last.
    Failures,
}

#[derive(Clone, Debug)]
struct PastOutage {
    since: Mono,
    has_crashed: bool,
    /// The uid of its pod, and for how long that has not worked (milliseconds). A start or a sync does not count.
    failure: Option<(String, u64)>,
}

/// The recent outages of each replica, with the current one.
#[derive(Clone, Debug, Default)]
pub(super) struct RecentOutages(BTreeMap<String, Vec<PastOutage>>);

impl RecentOutages {
    /// Notes a failure in the current outage of a replica.
    pub fn note(&mut self, outage: &Outage, case: &Case<'_>) -> Option<Repetition> {
        let (facts, has_crashed) = (&case.target.facts, has_not_recovered_from_exit(case));
        let outages = self.0.entry(facts.slot.clone()).or_default();
        if outages.last().is_none_or(|last| last.since != outage.since) {
            outages.push(PastOutage { since: outage.since, has_crashed, failure: None });
        }
        let current = outages.last_mut()?;
        current.has_crashed |= has_crashed;
        let is_failure = outage.fails() && outage.current.depth() == 1 && !outage.progresses;
        let time = outage.time_without_work(case.now.mono);
        if is_failure && !facts.never_healthy && time >= RELAPSE {
            current.failure = Some((facts.uid.clone(), time));
        }
        if has_crashed && outages.iter().filter(|past| past.has_crashed).count() >= REPEATED {
            return Some(Repetition::Crashes);
        }
        let failures = outages.iter().filter_map(|past| past.failure.as_ref());
        let times: Vec<u64> = failures.filter(|(uid, _)| *uid == facts.uid).map(|(_, time)| *time).collect();
        (times.len() >= REPEATED && times.iter().sum::<u64>() >= LONGEST_PATIENCE).then_some(Repetition::Failures)
    }

    pub fn forget_old(&mut self, now: Mono) {
        self.0.retain(|_, outages| {
            outages.retain(|past| now.since(past.since) <= WINDOW);
            !outages.is_empty()
        });
    }
}
