//! What a replica keeps from one pod to the next: its failures, its periods of work and its releases.

use std::{collections::VecDeque, time::Duration};

use mainstay_resources::policy::Role;
use serde::{Deserialize, Serialize};

use super::{Failure, Fault, Meter, REMEMBERED_FOR, Releases};
use crate::{
    facts::time_of_relapse,
    health::{HealthState, PAUSE, RECOVERY},
    signal::{Mono, Server, Signal},
};

/// So many failures or crashes are no coincidence.
pub const REPEATED: usize = 3;
const TEN_MINUTES: Duration = Duration::from_secs(600);
/// What a pod has to lose within ten minutes to be worth a page, however old its outage is.
const WORTH_A_PAGE: Duration = Duration::from_secs(90);
/// One failed poll.
pub(super) const NOISE: Duration = Duration::from_secs(8);
/// The changes of health that the dashboard shows of a replica.
const MOST_CHANGES: usize = 60;

#[serde_with::skip_serializing_none]
#[serde_with::apply(Vec => #[serde(skip_serializing_if = "Vec::is_empty")])]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Past {
    /// Only those that remember a failure.
    pub meters: Vec<(Subject, Meter)>,
    /// Failures before this time are those of an earlier pod.
    pub pod_since: Mono,
    pub work: Option<WorkPeriods>,
    /// Whether it is a validator client that has stopped attesting, until it or its next pod attests.
    pub is_idle_client: bool,
    /// The last two, the newest last.
    pub memory_kills: Vec<Server>,
    pub releases: Releases,
    /// Its changes of health in the last hour, oldest first, each with the new state. Empty if it was always healthy.
    #[serde(skip)]
    pub changes: VecDeque<(Mono, HealthState)>,
}

/// What a meter measures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Subject {
    /// The work that the role shows by this signal, together with the preset's rule on it.
    Work(Signal),
    /// Any other rule, by its name.
    Rule(String),
    /// The time in which such a rule, or a doubt, keeps it from being healthy. It leads only to a page.
    Rest,
}

/// The last uninterrupted period of health.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkPeriods {
    pub since: Mono,
    pub until: Mono,
    /// The last period before it that was longer than a relapse, so that a short failure does not undo what a restart achieved.
    pub former: Option<(Mono, Mono)>,
}

impl Past {
    pub(super) fn meter(&self, subject: &Subject) -> Option<&Meter> {
        self.meters.iter().find(|(of, _)| of == subject).map(|(_, meter)| meter)
    }

    /// The fault in the work that this signal shows.
    pub fn fault(&self, signal: Signal) -> Option<&Fault> {
        self.meter(&Subject::Work(signal))?.fault.as_ref()
    }

    /// The meters of its work.
    pub fn of_work(&self) -> impl Iterator<Item = &Meter> + Clone {
        self.meters.iter().filter(|(of, _)| matches!(of, Subject::Work(_))).map(|(_, meter)| meter)
    }

    /// The same, with that of the rest.
    pub fn of_all(&self) -> impl Iterator<Item = &Meter> + Clone {
        self.meters.iter().filter(|(of, _)| !matches!(of, Subject::Rule(_))).map(|(_, meter)| meter)
    }

    /// Those of its work.
    pub fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.of_work().filter_map(|meter| meter.fault.as_ref())
    }

    pub fn is_unreliable(&self) -> bool {
        self.of_work().any(Meter::is_unreliable)
    }

    /// Since when it has lost work.
    pub fn find_loss_since(&self) -> Option<Mono> {
        self.faults().filter(|fault| fault.is_unreliable || !fault.lost.is_zero()).map(|fault| fault.since).min()
    }

    /// The most that one of its own faults has cost it.
    pub fn find_proven_loss(&self) -> Duration {
        self.faults().filter(|fault| fault.is_proven).map(|fault| fault.lost).max().unwrap_or_default()
    }

    /// For how long it has not worked from `since` on, for any reason.
    pub fn sum_downtime(&self, since: Mono, now: Mono) -> Duration {
        list_downtimes(self.of_all(), Failure::length, since, now).iter().map(length).sum()
    }

    /// Whether it loses work now, and has lost enough for a page once its time is up.
    pub fn is_worth_a_page(&self, now: Mono) -> bool {
        self.is_losing(now) && self.sum_downtime(now.before(TEN_MINUTES), now) >= WORTH_A_PAGE
    }

    /// Whether its pod has recovered several times within an hour, and has lost ten minutes in all. Pauses, starts and syncs do not count.
    pub fn keeps_relapsing(&self, now: Mono) -> bool {
        let since = now.before(REMEMBERED_FOR).max(self.pod_since);
        let mut outages = list_downtimes(self.of_all(), |failure| failure.lost, since, now);
        outages.retain(|(from, until)| until.since(*from) >= PAUSE);
        self.is_losing(now)
            && outages.len() >= REPEATED
            && outages.windows(2).any(|pair| pair[1].0.since(pair[0].1) >= RECOVERY)
            && outages.iter().map(length).sum::<Duration>() >= TEN_MINUTES
    }

    fn is_losing(&self, now: Mono) -> bool {
        self.of_all().any(|meter| meter.fault.is_some_and(|fault| !fault.is_clearing))
            && self.sum_downtime(now.before(Duration::from_secs(60)), now) > NOISE
    }

    /// Notes that it has been sound from `since` until now. `is_unbroken`: whether only single timeouts lie before that.
    pub(super) fn note_work(&mut self, since: Mono, is_unbroken: bool, now: Mono) {
        let find_lasting = |known: WorkPeriods| {
            let is_lasting = known.until.since(known.since) >= time_of_relapse(Role::Validator);
            is_lasting.then_some((known.since, known.until)).or(known.former)
        };
        self.work = Some(match self.work {
            Some(known) if known.until >= since || is_unbroken => WorkPeriods { until: now, ..known },
            known => WorkPeriods { since, until: now, former: known.and_then(find_lasting) },
        });
    }

    pub(super) fn note_change(&mut self, health: HealthState, now: Mono) {
        // One older change is kept: it says what the hour began with.
        let is_old = |(at, _): &(Mono, HealthState)| now.time_since(*at) > REMEMBERED_FOR;
        while self.changes.len() >= MOST_CHANGES || self.changes.get(1).is_some_and(is_old) {
            self.changes.pop_front();
        }
        self.changes.push_back((now, health));
    }
}

impl Failure {
    pub const fn length(&self) -> Duration {
        self.until.time_since(self.from)
    }
}

/// The times from `since` on that a failure of any of these meters covers with its `part`, oldest first.
pub fn list_downtimes<'a>(
    meters: impl Iterator<Item = &'a Meter>,
    part: impl Fn(&Failure) -> Duration,
    since: Mono,
    now: Mono,
) -> Vec<(Mono, Mono)> {
    let times =
        meters.flat_map(Meter::failures).map(|of| (of.until.min(now).before(part(of)).max(of.from), of.until));
    let mut times: Vec<_> = times
        .map(|(from, until)| (from.max(since), until.min(now)))
        .filter(|(from, until)| from < until)
        .collect();
    times.sort_unstable();
    times.dedup_by(|next, last| {
        let overlaps = next.0 <= last.1;
        last.1 = if overlaps { last.1.max(next.1) } else { last.1 };
        overlaps
    });
    times
}

pub const fn length((from, until): &(Mono, Mono)) -> Duration {
    until.time_since(*from)
}
