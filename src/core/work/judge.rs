//! Says from the history of a replica whether it fails, calls for a step or a page, and has recovered. It keeps no state.
//!
//! `docs/judge.md` states the same in words.

use std::time::Duration;

use super::{History, Loss, PAUSE, Proof, RECOVERY, REMEMBERED_FOR, REPEATED};
use crate::signal::Mono;

const MINUTE: Duration = Duration::from_secs(60);
const TWO_MINUTES: Duration = Duration::from_millis(RECOVERY);
const TEN_MINUTES: Duration = Duration::from_secs(600);
/// A pod is unreliable if several failures have cost it this much within that time: 25% and 15%.
const UNRELIABLE_FROM: [(Duration, Duration); 2] =
    [(Duration::from_secs(30), TWO_MINUTES), (Duration::from_secs(90), TEN_MINUTES)];
/// What a pod has to lose within ten minutes to be worth a page, however old its outage is.
const WORTH_A_PAGE: Duration = Duration::from_secs(90);
/// A stored history justifies a step only with a failure that is seen this long after it was read.
pub const CONFIRMED_AFTER: Duration = Duration::from_secs(15);

/// What a policy allows of one kind of loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Limits {
    /// The lost time that calls for a step; `None` if none does.
    pub wait: Option<Duration>,
    /// A shorter one for the failure that lasts now. Failures never add up to it.
    pub short_wait: Option<Duration>,
    /// Whether several failures may add up to the wait.
    pub adds_up: bool,
    /// The work that ends a fault, unless the pod is unreliable.
    pub recovery: Duration,
    /// What a sound pod loses now and then: one poll, or one block.
    pub noise: Duration,
}

impl Limits {
    /// For a loss that leads to no step, with the presets' interval of polls.
    pub const WITHOUT_RULE: Self = Self {
        wait: None,
        short_wait: None,
        adds_up: true,
        recovery: Duration::from_secs(10),
        noise: Duration::from_secs(8),
    };
}

/// The failures of one kind since the pod last recovered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Fault {
    pub loss: Loss,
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
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Verdict {
    /// At most one for each kind of loss.
    pub faults: Vec<Fault>,
    /// Whether the pod loses work now, and has lost enough for a page once its time is up.
    pub is_worth_a_page: bool,
    /// Whether the pod has recovered several times within an hour, and has lost ten minutes in all.
    pub keeps_relapsing: bool,
    /// The first and the last of several crashes within an hour.
    pub repeated_crashes: Option<(Mono, Mono)>,
}

/// Spans of one loss without work between them.
#[derive(Clone, Copy, Debug, Default)]
struct Failure {
    from: Mono,
    until: Mono,
    observed_at: Mono,
    /// The time in which this pod has had the symptom.
    lasted: Duration,
    /// The work that it has cost, and the part that is known to be this pod's fault.
    lost: Duration,
    proven: Duration,
    /// All time of work and of lost work up to its start. Windows use this clock, so that no gap counts as work.
    clock: Duration,
}

pub fn judge(history: &History, limits: impl Fn(Loss) -> Limits, now: Mono) -> Verdict {
    let faults: Vec<_> =
        Loss::ALL.into_iter().filter_map(|loss| find_fault(history, loss, &limits(loss), now)).collect();
    let lost_within = |window| history.sum_downtime(now.before(window), now);
    let is_losing =
        faults.iter().any(|fault| !fault.is_clearing) && lost_within(MINUTE) > limits(Loss::Answers).noise;
    let crashes = history.crashes.first().copied().zip(history.crashes.get(REPEATED - 1).copied());
    Verdict {
        is_worth_a_page: is_losing && lost_within(TEN_MINUTES) >= WORTH_A_PAGE,
        keeps_relapsing: is_losing && has_relapsed_often(history, now),
        repeated_crashes: crashes.filter(|(first, _)| now.time_since(*first) <= REMEMBERED_FOR),
        faults,
    }
}

fn find_fault(history: &History, loss: Loss, limits: &Limits, now: Mono) -> Option<Fault> {
    let (failures, clock) = list_failures(history, loss, now);
    let (first, is_unreliable) = find_start_of_fault(&failures, limits)?;
    let (failures, open) = (&failures[first..], history.find_open(loss));
    let (newest, earlier) = failures.split_last()?;
    let is_failing = open.is_some_and(|open| open.from <= newest.until);
    if !is_failing && has_recovered(failures, is_unreliable, limits, clock) {
        return None;
    }
    // A step stays due while the pod recovers, unless only single failures count.
    let recent = earlier.partition_point(|of| of.clock + of.lost + TWO_MINUTES <= newest.clock);
    let decisive = if limits.adds_up || !is_unreliable { recent } else { earlier.len() };
    let has_lasted = limits.wait.is_some_and(|wait| failures[decisive..].iter().any(|of| of.lasted >= wait))
        || limits.short_wait.is_some_and(|wait| newest.lasted >= wait);
    let have_added_up = limits
        .wait
        .filter(|_| limits.adds_up)
        .is_some_and(|wait| (decisive..failures.len()).any(|last| add_up(&failures[..=last], wait) >= wait));
    let is_confirmed =
        history.resumed_at == Mono(0) || newest.observed_at >= history.resumed_at.after(CONFIRMED_AFTER);
    let needs_step = (has_lasted || have_added_up) && is_confirmed;
    let lately = |part: fn(&Failure) -> Duration| sum(failures, (clock, TWO_MINUTES), part);
    let is_mostly_proven = lately(|of| of.proven) * 2 >= lately(|of| of.lost).max(Duration::from_millis(1));
    let has_symptom = open.is_some_and(|open| open.proof >= Proof::Symptom);
    let cost = failures.iter().filter(|of| of.until > history.pod_since).map(|of| of.lost).sum();
    let is_clearing = if is_unreliable {
        let is_noise =
            sum(failures, (clock, MINUTE), |of| of.lost) <= limits.noise && newest.lasted <= limits.noise;
        is_noise
            || (!is_failing && ((has_lasted && !have_added_up) || now.time_since(newest.until) >= limits.recovery))
    } else {
        !is_failing
    };
    Some(Fault {
        loss,
        since: failures[0].from.max(history.pod_since),
        fails_since: is_failing.then_some(newest.from),
        observed_at: failures.iter().map(|of| of.observed_at).max()?,
        lost: cost,
        is_proven: has_symptom
            || (limits.adds_up && is_mostly_proven)
            || (!is_unreliable && (needs_step || (is_failing && newest.lasted > newest.lost))),
        is_unreliable,
        is_intermittent: cost > Duration::ZERO
            && (!is_failing || (!earlier.is_empty() && now.time_since(newest.from) < TWO_MINUTES)),
        is_clearing,
        needs_step,
        have_added_up,
        needs_step_at: limits
            .short_wait
            .or(limits.wait)
            .filter(|_| has_symptom)
            .and_then(|wait| wait.checked_sub(newest.lasted))
            .map(|left| now.after(left)),
    })
}

/// Oldest first, and the clock of [`Failure::clock`] now.
fn list_failures(history: &History, loss: Loss, now: Mono) -> (Vec<Failure>, Duration) {
    let (mut failures, mut clock, mut seen_until) = (Vec::<Failure>::new(), Duration::ZERO, None);
    for span in history.list(loss) {
        let (length, is_of_this_pod) = (span.until.min(now).time_since(span.from), span.from >= history.pod_since);
        clock += span.from.time_since(seen_until.replace(span.until).unwrap_or(span.from));
        let goes_on =
            |last: &Failure| last.until == span.from && (last.from >= history.pod_since) == is_of_this_pod;
        if !failures.last().is_some_and(goes_on) {
            if span.proof == Proof::Unobserved {
                continue;
            }
            failures.push(Failure { from: span.from, clock, ..Failure::default() });
        }
        let Some(failure) = failures.last_mut() else { continue };
        failure.until = span.until;
        if matches!(span.proof, Proof::Unproven | Proof::Proven) {
            (failure.lost, clock) = (failure.lost + length, clock + length);
        }
        if span.proof >= Proof::Symptom && is_of_this_pod {
            (failure.lasted, failure.observed_at) = (failure.lasted + length, span.observed_at);
            failure.proven += if span.proof == Proof::Proven { length } else { Duration::ZERO };
        }
    }
    let worked = seen_until.filter(|_| history.find_open(loss).is_none()).map(|until| now.time_since(until));
    (failures, clock + worked.unwrap_or_default())
}

/// The position of the first failure since the pod last recovered, and whether it is unreliable.
fn find_start_of_fault(failures: &[Failure], limits: &Limits) -> Option<(usize, bool)> {
    // Failures that have made it unreliable once do not count again after its recovery.
    let (mut first, mut counted_from, mut is_unreliable) = (0, 0, false);
    for (index, failure) in failures.iter().enumerate().skip(1) {
        if has_recovered(&failures[first..index], is_unreliable, limits, failure.clock) {
            counted_from = if is_unreliable { index } else { counted_from };
            (first, is_unreliable) = (index, false);
        }
        for (cost, window) in UNRELIABLE_FROM {
            let (counted, end) = (&failures[counted_from..=index], failure.clock + failure.lost.min(cost / 2));
            let before = sum(&counted[..counted.len() - 1], (end, window), |of| of.lost.min(cost / 2));
            if !is_unreliable && !failure.lost.is_zero() && before + failure.lost.min(cost / 2) >= cost {
                let outside = counted.partition_point(|of| of.clock + of.lost + window <= end);
                (first, is_unreliable) = (first.min(counted_from + outside), true);
            }
        }
    }
    (!failures.is_empty()).then_some((first, is_unreliable))
}

/// A pod that fails a third of its requests often has a good minute by chance.
fn has_recovered(failures: &[Failure], is_unreliable: bool, limits: &Limits, clock: Duration) -> bool {
    failures.last().is_none_or(|last| clock >= last.clock + last.lost + limits.recovery)
        && (!is_unreliable || sum(failures, (clock, TWO_MINUTES), |of| of.lost) <= limits.noise)
}

/// What the failures have cost within a window, which is given by its end and its length.
fn sum(
    failures: &[Failure],
    (end, length): (Duration, Duration),
    cost: impl Fn(&Failure) -> Duration,
) -> Duration {
    let inside = |of: &Failure| (of.clock + of.lost).saturating_add(length).saturating_sub(end);
    failures.iter().rev().take_while(|of| !inside(of).is_zero()).map(|of| cost(of).min(inside(of))).sum()
}

/// What counts towards the wait at the end of the last of these failures.
fn add_up(failures: &[Failure], wait: Duration) -> Duration {
    let end = failures.last().map_or(Duration::ZERO, |last| last.clock + last.lost);
    sum(failures, (end, wait.saturating_mul(4)), |of| of.proven.min(wait / 3 + Duration::from_millis(1)))
}

/// Pauses, starts and syncs do not count.
fn has_relapsed_often(history: &History, now: Mono) -> bool {
    let since = now.before(REMEMBERED_FOR).max(history.pod_since);
    let mut outages =
        history.list_downtimes(since, |span| matches!(span.proof, Proof::Unproven | Proof::Proven), now);
    outages.retain(|(from, until)| until.since(*from) >= PAUSE);
    outages.len() >= REPEATED
        && outages.windows(2).any(|pair| pair[1].0.time_since(pair[0].1) >= TWO_MINUTES)
        && outages.iter().map(|(from, until)| until.time_since(*from)).sum::<Duration>() >= TEN_MINUTES
}

impl Verdict {
    pub fn of(&self, loss: Loss) -> Option<&Fault> {
        self.faults.iter().find(|fault| fault.loss == loss)
    }

    /// Since when it has lost work, without what other rules show.
    pub fn find_loss_since(&self) -> Option<Mono> {
        let lost = self
            .faults
            .iter()
            .filter(|fault| fault.loss != Loss::Other && (fault.is_unreliable || !fault.lost.is_zero()));
        lost.map(|fault| fault.since).min()
    }

    /// The most that one of its faults has cost it.
    pub fn find_proven_loss(&self) -> Duration {
        let proven = self.faults.iter().filter(|fault| fault.is_proven && fault.loss != Loss::Other);
        proven.map(|fault| fault.lost).max().unwrap_or_default()
    }

    /// What other rules show is for them to judge.
    pub fn is_unreliable(&self) -> bool {
        self.faults.iter().any(|fault| fault.is_unreliable && fault.loss != Loss::Other)
    }
}
