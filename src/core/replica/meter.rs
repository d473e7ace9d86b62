//! The one judge: how much a replica has lost by one rule, and whether that calls for a step.
//!
//! A meter fills with the time of failures, and work ends them. Time in which nothing is seen does neither. `docs/judge.md` states
//! the same in words.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{
    health::{PAUSE, RECOVERY},
    signal::Mono,
};

const MINUTE: Duration = Duration::from_secs(60);
const TWO_MINUTES: Duration = Duration::from_millis(RECOVERY);
/// A pod is unreliable if several failures have cost it this much within that time: 25% and 15%.
const UNRELIABLE_FROM: [(Duration, Duration); 2] =
    [(Duration::from_secs(30), TWO_MINUTES), (Duration::from_secs(90), Duration::from_secs(600))];
/// For how long failures and crashes are remembered.
pub const REMEMBERED_FOR: Duration = Duration::from_secs(3_600);
/// The same for failures that are shorter than a pause.
const PAUSES_REMEMBERED_FOR: Duration = Duration::from_mins(15);
/// A pod that fails polls at random has a good run of this many times its average once in 100,000 runs.
const RUNS_BY_CHANCE: u32 = 12;
/// An average needs so many runs.
const FEWEST_RUNS: u32 = 5;
const LONGEST_RECOVERY: Duration = Duration::from_mins(5);
/// A failure goes on through a gap in the observations of up to a [`PAUSE`]. One that was stored gets as much again (milliseconds): the
/// former process has watched it after its last write, and would have written a recovery at once.
pub const BRIDGED_AFTER_RESTART: u64 = 2 * PAUSE;
/// Bounds the memory and the status.
const MOST_FAILURES: usize = 100;

/// What a role or a rule sees at one instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seen {
    Work,
    Loss(Loss),
    Nothing,
}

/// A time without work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Loss {
    pub proof: Proof,
    /// Earlier than now if it has only just shown.
    pub from: Mono,
    /// Earlier than now for a block that was missed, and later for a failed poll, which stands for its whole interval.
    pub until: Mono,
    pub observed_at: Mono,
}

/// What is known of a loss, the least first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Proof {
    /// Work is lost, and that may be the fault of the chain or of Mainstay.
    #[default]
    Unproven,
    /// A rule is breached, but the pod starts, syncs or may work all the same.
    Symptom,
    /// Work is lost by the pod's own fault.
    Proven,
}

/// What a rule allows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// The lost time that calls for a step; `None` if none does.
    pub wait: Option<Duration>,
    /// A shorter one for the newest failure. Failures never add up to it.
    pub short_wait: Option<Duration>,
    /// Whether several failures may add up to the wait.
    pub adds_up: bool,
    /// The work that ends a fault, unless the pod is unreliable.
    pub recovery: Duration,
    /// What a sound pod loses now and then: one poll, or one block.
    pub noise: Duration,
    /// Whether only the observed time of a breach counts, as for a rule that a user wrote. Otherwise a failure goes on through a short
    /// gap in the observations, and is remembered after the recovery.
    pub counts_only_breach: bool,
    /// A failure that an earlier process has stored calls for a step only if it is still seen at this time.
    pub confirmed_at: Mono,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Meter {
    /// Oldest first.
    failures: Vec<Failure>,
    /// How many of the newest have happened since the pod last recovered.
    unrecovered: usize,
    /// How many of the newest may still make it unreliable. Those that have done so once do not count again.
    countable: usize,
    is_unreliable: bool,
    /// Since when nothing has been seen, while that lasts.
    gap_since: Option<Mono>,
    /// The newest observation that shows a failure to be this pod's.
    observed_at: Mono,
    /// Whether the newest failure lasts, as far as is known.
    is_failing: bool,
    /// That of the last loss.
    #[serde(skip)]
    proof: Proof,
    /// Up to when time is counted.
    counted_at: Mono,
    /// As of the last observation; `None` once the pod has recovered.
    #[serde(skip)]
    pub fault: Option<Fault>,
}

/// Losses without work between them. It is stored as a list, because a replica may have a hundred.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(Mono, Mono, [u32; 4])", into = "(Mono, Mono, [u32; 4])")]
pub struct Failure {
    pub from: Mono,
    pub until: Mono,
    /// The time in which this pod has had the symptom.
    pub lasted: Duration,
    /// The work that it has cost, and the part that is known to be this pod's fault.
    pub lost: Duration,
    pub proven: Duration,
    /// The work that was seen after it.
    worked: Duration,
}

/// The failures since the pod last recovered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Fault {
    pub since: Mono,
    /// When the failure began that lasts now, if one does.
    pub fails_since: Option<Mono>,
    /// The newest observation that shows it to be the pod's.
    pub observed_at: Mono,
    /// The work that it has cost in this pod.
    pub lost: Duration,
    /// Whether it is known to be the pod's. Otherwise it leads to a page, and to no step.
    pub is_proven: bool,
    pub is_unreliable: bool,
    /// Whether the pod has worked in between, and not long ago.
    pub is_intermittent: bool,
    /// Whether it lasts only until the pod has worked for long enough.
    pub is_clearing: bool,
    pub needs_step: bool,
    /// Whether several failures call for it, and not only a single one.
    pub have_added_up: bool,
    /// When it will, if the present failure lasts.
    pub needs_step_at: Option<Mono>,
    /// When it is over, if the present work lasts and the pod is not unreliable.
    pub ends_at: Option<Mono>,
}

impl Loss {
    /// What is seen at this instant.
    pub const fn at(proof: Proof, now: Mono) -> Self {
        Self { proof, from: now, until: now, observed_at: now }
    }
}

impl From<(Mono, Mono, [u32; 4])> for Failure {
    fn from((from, until, millis): (Mono, Mono, [u32; 4])) -> Self {
        let [lasted, lost, proven, worked] = millis.map(|time| Duration::from_millis(time.into()));
        Self { from, until, lasted, lost, proven, worked }
    }
}

impl From<Failure> for (Mono, Mono, [u32; 4]) {
    fn from(Failure { from, until, lasted, lost, proven, worked }: Failure) -> Self {
        (from, until, [lasted, lost, proven, worked].map(|time| time.as_millis().try_into().unwrap_or(u32::MAX)))
    }
}

impl Failure {
    /// Changes each sum in which a loss with this proof counts.
    fn count(&mut self, proof: Proof, change: impl Fn(Duration) -> Duration) {
        let sums = [
            (&mut self.lasted, proof >= Proof::Symptom),
            (&mut self.lost, proof != Proof::Symptom),
            (&mut self.proven, proof == Proof::Proven),
        ];
        sums.into_iter().filter(|(_, counts)| *counts).for_each(|(sum, _)| *sum = change(*sum));
    }
}

impl Meter {
    /// Oldest first.
    pub fn failures(&self) -> &[Failure] {
        &self.failures
    }

    /// Whether the last observation was a loss.
    pub const fn sees_loss(&self) -> bool {
        self.is_failing && self.gap_since.is_none()
    }

    pub const fn gap_since(&self) -> Option<Mono> {
        self.gap_since
    }

    /// Counts the time since the last observation, takes the next, and judges. Failures before `pod_since` are those of an earlier pod.
    pub fn note(&mut self, seen: Seen, limits: &Limits, pod_since: Mono, now: Mono) {
        self.count_time(limits.counts_only_breach, now);
        match seen {
            Seen::Loss(loss) => self.note_loss(loss, limits, pod_since, now),
            Seen::Nothing => self.gap_since = self.gap_since.or(Some(now)),
            Seen::Work => self.note_work(now),
        }
        self.fault = self.judge(limits, pod_since, now);
        if self.fault.is_none() {
            self.countable = if self.is_unreliable { 0 } else { self.countable };
            (self.unrecovered, self.is_unreliable) = (0, false);
            self.failures.retain(|failure| {
                let is_pause = failure.until.since(failure.from) < PAUSE;
                let time = if is_pause { PAUSES_REMEMBERED_FOR } else { REMEMBERED_FOR };
                !limits.counts_only_breach && now.time_since(failure.until) < time
            });
        }
    }

    /// Notes that nothing is seen from now on, as when a pod or Mainstay ends. No fault ends meanwhile.
    pub fn interrupt(&mut self, now: Mono) {
        self.count_time(true, now);
        self.gap_since = self.gap_since.or(self.fault.map(|_| now));
    }

    /// A new process does not answer for the work that the one before it has lost.
    pub fn forgive(&mut self) {
        self.is_unreliable = false;
        for failure in &mut self.failures {
            (failure.lost, failure.proven) = (Duration::ZERO, Duration::ZERO);
        }
    }

    /// No failure of an earlier pod calls for a step.
    pub fn begin_pod(&mut self) {
        (self.observed_at, self.fault) = (Mono(0), None);
        for failure in &mut self.failures {
            (failure.lasted, failure.proven) = (Duration::ZERO, Duration::ZERO);
        }
    }

    pub const fn is_unreliable(&self) -> bool {
        self.is_unreliable
    }

    /// `lasts`: whether a failure has lasted until now. Otherwise it counts only as far as a loss is seen.
    fn count_time(&mut self, lasts: bool, now: Mono) {
        let since = std::mem::replace(&mut self.counted_at, now);

        let Some(newest) = self.failures.last_mut().filter(|_| self.gap_since.is_none() && since < now) else {
            return;
        };

        newest.until = if self.is_failing && lasts { newest.until.max(now) } else { newest.until };
        let lost = newest.until.min(now).time_since(since);
        newest.count(self.proof, |sum| sum + lost);
        newest.worked += now.time_since(since.max(newest.until));
    }

    fn note_work(&mut self, now: Mono) {
        let has_ended = self.sees_loss();
        if let Some(newest) = self.failures.last_mut().filter(|_| has_ended) {
            newest.worked = now.time_since(newest.until);
        }
        (self.is_failing, self.gap_since) = (false, None);
    }

    fn note_loss(&mut self, loss: Loss, limits: &Limits, pod_since: Mono, now: Mono) {
        let from = loss.from.max(pod_since).min(now);
        let end = loss.until.clamp(from, now);
        let goes_on = |newest: &Failure| {
            newest.from >= pod_since && (self.is_failing || newest.until >= from || limits.counts_only_breach)
        };
        if !self.failures.last().is_some_and(goes_on) {
            let from = from.max(self.failures.last().map_or(from, |last| last.until)).min(now);
            if let Some(last) = self.failures.last_mut() {
                last.worked = last.worked.min(from.time_since(last.until));
            }
            self.failures.push(Failure { from, until: end.max(from), ..Failure::default() });
            self.failures.drain(..self.failures.len().saturating_sub(MOST_FAILURES));
            (self.unrecovered, self.countable) = (self.unrecovered + 1, self.countable + 1);
        }
        let gap_since = self.gap_since.take();
        let Some((newest, earlier)) = self.failures.split_last_mut() else { return };
        let longest_gap = if newest.until < limits.confirmed_at { BRIDGED_AFTER_RESTART } else { PAUSE };
        let is_bridged =
            !limits.counts_only_breach && (gap_since.is_none() || end.since(newest.until) <= longest_gap);
        let new = end.time_since(if is_bridged { newest.until } else { from.max(newest.until) });
        newest.count(loss.proof, |sum| sum + new);
        let from = from.max(earlier.last().map_or(from, |last| last.until)).min(now);
        newest.count(loss.proof, |sum| sum.max(end.time_since(from)));
        (newest.from, newest.until) = (newest.from.min(from), newest.until.max(loss.until).max(end));
        newest.worked = Duration::ZERO;
        (self.is_failing, self.proof, self.unrecovered) = (true, loss.proof, self.unrecovered.max(1));
        self.observed_at = if loss.proof >= Proof::Symptom { loss.observed_at } else { self.observed_at };
        self.countable = self.countable.max(1);
    }

    /// No single failure makes a pod unreliable, so each counts for at most half.
    fn note_unreliability(&mut self) {
        let Some((newest, earlier)) = newest_of(&self.failures, self.countable).split_last() else { return };
        for (cost, window) in UNRELIABLE_FROM {
            let own = newest.lost.min(cost / 2);
            let window = window.saturating_sub(own);
            if !self.is_unreliable
                && !own.is_zero()
                && sum(earlier, window, |of| of.lost.min(cost / 2)) + own >= cost
            {
                self.unrecovered = self.unrecovered.max(1 + list_within(earlier, window).count());
                self.is_unreliable = true;
            }
        }
    }

    fn judge(&mut self, limits: &Limits, pod_since: Mono, now: Mono) -> Option<Fault> {
        if self.unrecovered > 0 {
            self.note_unreliability();
        }
        let (failures, is_unreliable, is_failing) =
            (newest_of(&self.failures, self.unrecovered), self.is_unreliable, self.is_failing);
        let (newest, earlier) = failures.split_last()?;
        // A step stays due while the pod recovers, unless only single failures count.
        let recent = if limits.adds_up || !is_unreliable { list_within(earlier, TWO_MINUTES).count() } else { 0 };
        let mut decisive = earlier.len() - recent..failures.len();
        let has_lasted =
            limits.wait.is_some_and(|wait| failures[decisive.clone()].iter().any(|of| of.lasted >= wait))
                || limits.short_wait.is_some_and(|wait| newest.lasted >= wait);
        let have_added_up = limits
            .wait
            .is_some_and(|wait| limits.adds_up && decisive.any(|last| add_up(&failures[..=last], wait) >= wait));
        // A rule begins to fire only during its breach, also if that ends just as its time is up.
        let may_fire =
            !limits.counts_only_breach || self.sees_loss() || self.fault.is_some_and(|known| known.needs_step);
        let needs_step = (has_lasted || have_added_up) && may_fire && self.observed_at >= limits.confirmed_at;

        let lately = |part: fn(&Failure) -> Duration| sum(failures, TWO_MINUTES, part);
        let recovery = if limits.counts_only_breach && !needs_step { Duration::ZERO } else { limits.recovery };
        let is_proven_sound =
            || sum(failures, find_recovery(earlier, limits.noise, pod_since), |of| of.lost) <= limits.noise;
        if !is_failing && newest.worked >= recovery && (!is_unreliable || is_proven_sound()) {
            return None;
        }

        let is_mostly_proven = lately(|of| of.proven) * 2 >= lately(|of| of.lost).max(Duration::from_millis(1));
        let has_symptom = self.sees_loss() && self.proof >= Proof::Symptom;
        let lost = failures.iter().filter(|of| of.from >= pod_since).map(|of| of.lost).sum();
        let is_clearing = if is_unreliable {
            let is_noise = sum(failures, MINUTE, |of| of.lost) <= limits.noise && newest.lasted <= limits.noise;
            is_noise || (!is_failing && ((has_lasted && !have_added_up) || newest.worked >= recovery))
        } else {
            !is_failing
        };
        let wait = limits.short_wait.or(limits.wait).filter(|_| has_symptom);
        Some(Fault {
            since: failures[0].from.max(pod_since),
            fails_since: is_failing.then_some(newest.from),
            observed_at: self.observed_at,
            lost,
            is_proven: has_symptom
                || (limits.adds_up && is_mostly_proven)
                || (!is_unreliable && (needs_step || (is_failing && newest.lasted > newest.lost))),
            is_unreliable,
            is_intermittent: lost > Duration::ZERO
                && (!is_failing || (!earlier.is_empty() && now.time_since(newest.from) < TWO_MINUTES)),
            is_clearing,
            needs_step,
            have_added_up,
            needs_step_at: wait.and_then(|wait| wait.checked_sub(newest.lasted)).map(|left| now.after(left)),
            ends_at: (!is_failing && self.gap_since.is_none())
                .then(|| now.after(recovery.saturating_sub(newest.worked))),
        })
    }
}

/// The work with which an unreliable pod has recovered from these failures: two minutes. A pod that fails single polls often has
/// those by chance, so it needs a run that chance does not explain.
fn find_recovery(failures: &[Failure], noise: Duration, pod_since: Mono) -> Duration {
    let own = failures.iter().filter(|of| of.from >= pod_since && !of.lost.is_zero());
    let (runs, lost, worked) = own.fold((0, Duration::ZERO, Duration::ZERO), |(runs, lost, worked), of| {
        (runs + 1, lost + of.lost, worked + of.worked.min(MINUTE))
    });
    if runs < FEWEST_RUNS || lost > 2 * noise * runs {
        return TWO_MINUTES;
    }
    (RUNS_BY_CHANCE * worked / runs).clamp(TWO_MINUTES, LONGEST_RECOVERY)
}

fn newest_of(failures: &[Failure], count: usize) -> &[Failure] {
    &failures[failures.len().saturating_sub(count)..]
}

/// The failures within the last `window` of work and lost work, newest first, each with the rest of the window at its end.
fn list_within(failures: &[Failure], window: Duration) -> impl Iterator<Item = (&Failure, Duration)> {
    failures.iter().rev().scan(window, |left, failure| {
        let inside = left.saturating_sub(failure.worked);
        *left = inside.saturating_sub(failure.lost);
        (!inside.is_zero()).then_some((failure, inside))
    })
}

/// What the failures have cost within that window.
fn sum(failures: &[Failure], window: Duration, cost: impl Fn(&Failure) -> Duration) -> Duration {
    list_within(failures, window).map(|(failure, inside)| cost(failure).min(inside)).sum()
}

/// What counts towards the wait at the end of the last of these failures: each for at most a third, within four times the wait.
fn add_up(failures: &[Failure], wait: Duration) -> Duration {
    let window = wait.saturating_mul(4).saturating_add(failures.last().map_or_default(|last| last.worked));
    sum(failures, window, |of| of.proven.min(wait / 3 + Duration::from_millis(1)))
}
