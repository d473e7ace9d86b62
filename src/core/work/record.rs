//! The work that one replica has lost. A rule asks whether every reading was bad; this adds up how much was.
//!
//! It decides when a pod that fails only part of the time leaves its Services, returns, is restarted and is paged about.
//! All times are milliseconds.

use std::collections::VecDeque;

use crate::signal::Mono;

const MINUTE: u64 = 60_000;
/// For how long losses and crashes are remembered.
const KEPT: u64 = 60 * MINUTE;
/// A pod is unreliable if it has lost this percentage of one of these times, in more than one failure.
const UNRELIABLE_FROM: [(u64, u64); 2] = [(25, RECOVERY), (15, 10 * MINUTE)];
/// An unreliable pod has recovered after this long without a loss. One that fails a third of its requests often has a good
/// minute by chance.
pub const RECOVERY: u64 = 2 * MINUTE;
/// A shorter failure is a pause.
pub const PAUSE: u64 = MINUTE / 2;
/// The presets' interval of polls.
const POLL: u64 = 5_000;
/// So many failures or crashes are no coincidence.
pub const REPEATED: usize = 3;

/// How work was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Loss {
    Answers,
    Blocks,
    Lag,
    Signatures,
    /// Another rule shows it, and decides about steps.
    Other,
    /// It starts, syncs or is not observed.
    Unjudged,
}

/// A time without work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Downtime {
    pub loss: Loss,
    /// Whether the fault is known to be the pod's. Otherwise it leads to a page, and to no step.
    pub is_proven: bool,
    pub from: Mono,
    /// A failed poll stands for its whole interval, so that the repeated polls within it add nothing.
    pub to: Mono,
    pub observed_at: Mono,
}

/// The losses since the pod last recovered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Episode {
    pub since: Mono,
    /// The newest downtime of the kind that has lately cost most.
    pub worst: Downtime,
    /// Since when nothing has been lost.
    pub paused_at: Option<Mono>,
    /// When the last such pause ended.
    pub resumed_at: Option<Mono>,
    pub unreliable_until: Option<Mono>,
    /// Whether it has cost enough for a restart.
    pub fires: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct WorkRecord {
    /// Oldest first, each with whether the pod had worked before it.
    downtimes: VecDeque<(Downtime, bool)>,
    works: bool,
    episode: Option<Episode>,
    /// The last few, oldest first.
    crashes: Vec<Mono>,
    /// Whether it has replaced an unreliable pod, and has not worked yet.
    is_untried: bool,
    /// What earlier processes of Mainstay have seen it lose, in a fault that has not ended.
    inherited: u64,
    /// The time for which the last failed poll stands.
    poll_length: u64,
}

impl Downtime {
    /// A loss that is seen now.
    pub const fn at(loss: Loss, now: Mono) -> Self {
        Self { loss, is_proven: true, from: now, to: now, observed_at: now }
    }

    const fn adds_up(&self) -> bool {
        !matches!(self.loss, Loss::Other | Loss::Unjudged)
    }

    fn is_like(&self, other: &Self) -> bool {
        (self.loss, self.is_proven) == (other.loss, other.is_proven)
    }
}

impl WorkRecord {
    /// Notes what the pod does now; `None`: its work.
    pub fn note(&mut self, downtime: Option<Downtime>, now: Mono) {
        let has_worked = std::mem::replace(&mut self.works, downtime.is_none());
        if let Some(episode) = self.episode.as_mut().filter(|_| self.is_untried) {
            (episode.since, episode.unreliable_until) = (now, Some(now.plus(RECOVERY)));
        }
        self.is_untried &= downtime.is_some_and(|downtime| !downtime.adds_up());
        if let Some(downtime) = downtime {
            self.add(downtime, has_worked, now);
            if downtime.loss == Loss::Answers {
                self.poll_length = downtime.to.since(downtime.from);
            }
        }
        if let Some(downtime) = downtime.filter(|downtime| downtime.adds_up() && !self.is_stray_poll(now)) {
            self.episode = Some(self.extend_episode(downtime, now));
        } else if let Some(episode) = &mut self.episode {
            episode.paused_at.get_or_insert(now);
        }
    }

    /// Whether the last loss is a stray poll of a pod that is unreliable in another way. A single one always is, however rare
    /// polls are.
    fn is_stray_poll(&self, now: Mono) -> bool {
        let is_poll = |downtime: &Downtime| downtime.loss == Loss::Answers;
        self.is_unreliable()
            && self.episode.is_some_and(|episode| !is_poll(&episode.worst) && episode.paused_at.is_some())
            && self.downtimes.back().is_some_and(|(last, _)| is_poll(last))
            && self.sum_last(RECOVERY, is_poll, now) < limit_of_noise(RECOVERY).max(self.poll_length + POLL)
    }

    /// Whether the last minute has cost more than a stray poll.
    pub fn loses_more_than_noise(&self, now: Mono) -> bool {
        self.lost_since(Mono(now.0.saturating_sub(MINUTE)), now) >= limit_of_noise(MINUTE)
    }

    fn sum_last(&self, span: u64, counts: impl Fn(&Downtime) -> bool, now: Mono) -> u64 {
        sum(&self.list_failures(Mono(now.0.saturating_sub(span)), counts))
    }

    fn add(&mut self, downtime: Downtime, has_worked: bool, now: Mono) {
        // A stall without a reference has begun before anything about it was noticed.
        let is_part = |(last, _): &(Downtime, bool)| {
            !last.adds_up() && downtime.from < last.from && downtime.loss == Loss::Blocks && !downtime.is_proven
        };
        let replaced = if self.downtimes.back().is_some_and(is_part) { self.downtimes.pop_back() } else { None };
        let has_worked = replaced.map_or(has_worked, |(_, had_worked)| had_worked);
        match self.downtimes.back_mut() {
            Some((last, _)) if !has_worked && last.is_like(&downtime) => last.to = last.to.max(downtime.to),
            last => {
                // What was not understood at first is a part of the loss that it has turned out to be.
                let end = last.map_or(Mono(0), |(last, _)| {
                    if !last.adds_up() && downtime.adds_up() {
                        last.to = last.to.min(downtime.from.max(last.from));
                    }
                    last.to
                });
                let (from, to) = (downtime.from.max(end), downtime.to.max(end));
                self.downtimes.push_back((Downtime { from, to, ..downtime }, has_worked));
                let outdated = self.downtimes.partition_point(|(past, _)| now.since(past.to) > KEPT);
                self.downtimes.drain(..outdated.saturating_sub(1));
            }
        }
    }

    fn extend_episode(&self, downtime: Downtime, now: Mono) -> Episode {
        let (since, worst) = (downtime.from, downtime);
        let first =
            Episode { since, worst, paused_at: None, resumed_at: None, unreliable_until: None, fires: false };
        let mut episode = self.episode.unwrap_or(first);
        episode.resumed_at = episode.paused_at.take().map(|_| now).or(episode.resumed_at);
        // A new process does not answer for the losses of the one that has crashed.
        let ago =
            |span: u64| Mono(now.0.saturating_sub(span)).max(self.crashes.last().copied().unwrap_or_default());
        let cost = |kind: &Downtime| sum(&self.list_failures(ago(RECOVERY), |other| other.is_like(kind)));
        if downtime.is_like(&episode.worst) || cost(&downtime) >= cost(&episode.worst) {
            episode.worst = downtime;
        }
        // It ends at a lower share than it begins, so that health does not flap.
        let divisor = if episode.unreliable_until.is_some() { 200 } else { 100 };
        let lately = sum(&self.list_failures(ago(RECOVERY), Downtime::adds_up));
        for (percent, span) in UNRELIABLE_FROM {
            // The share has to hold for the last minutes too, or the fault has ended.
            let is_current = lately >= RECOVERY * percent / divisor;
            let (failures, least) = (self.list_failures(ago(span), Downtime::adds_up), span * percent / divisor);
            // A long failure does not make an unreliable pod reliable.
            let is_repeated = episode.unreliable_until.is_some() || sum_beside_longest(&failures) >= least / 2;
            if is_current && sum(&failures) >= least && is_repeated {
                let first = failures.iter().find(|(from, lost)| *lost >= PAUSE / 2 || *from >= ago(RECOVERY));
                if episode.unreliable_until.replace(now.plus(RECOVERY)).is_none() {
                    episode.since = first.map_or(episode.since, |(from, _)| episode.since.min(*from));
                    episode.resumed_at.get_or_insert(downtime.from);
                }
            }
        }
        episode
    }

    /// The start and the lost time of each failure from `since` on, oldest first. Only work ends a failure.
    fn list_failures(&self, since: Mono, counts: impl Fn(&Downtime) -> bool) -> Vec<(Mono, u64)> {
        let (mut failures, mut is_new) = (Vec::<(Mono, u64)>::new(), true);
        for (downtime, has_worked) in
            self.downtimes.range(self.downtimes.partition_point(|(past, _)| past.to < since)..)
        {
            is_new |= has_worked;
            if counts(downtime) {
                let from = downtime.from.max(since);
                match failures.last_mut().filter(|_| !is_new) {
                    Some((_, lost)) => *lost += downtime.to.since(from),
                    None => failures.push((from, downtime.to.since(from))),
                }
                is_new = false;
            }
        }
        failures
    }

    /// Lets the episode fire or end. `allowed`: for how long a rule allows its loss without interruption; `clears_after`: the
    /// work that ends it, unless the pod is unreliable.
    ///
    /// It fires when the proven losses add up to `allowed` within four times as long, so that a pod that
    /// fails only part of the time is restarted too.
    pub fn settle(&mut self, allowed: Option<u64>, clears_after: u64, now: Mono) {
        let Some(mut episode) = self.episode else {
            if self.works && now.since(self.lost_until()) > PAUSE {
                self.inherited = 0;
            }
            return;
        };
        if let (Some(allowed), None, false) = (allowed, episode.paused_at, episode.fires) {
            let (lost, failures) = self.count_proven_losses(
                episode.since.max(Mono(now.0.saturating_sub(allowed.saturating_mul(4)))),
                now,
            );
            // A validator may have two compactions, and loses more by a restart.
            let is_repeated = failures.len() >= REPEATED && sum_beside_longest(&failures) >= allowed / 2;
            // No step rests on a stored number alone.
            let lost = lost + if lost >= PAUSE { self.inherited } else { 0 };
            episode.fires = lost >= allowed && (episode.worst.loss != Loss::Signatures || is_repeated);
            // It has answered by luck before, so a few answers will prove nothing.
            if episode.fires && episode.worst.loss == Loss::Answers && failures.len() > 1 {
                episode.unreliable_until = Some(now.plus(RECOVERY));
            }
        }
        let has_cleared = episode.paused_at.is_some_and(|at| now.since(at) >= clears_after);
        self.episode = (!has_cleared || episode.unreliable_until > Some(now)).then_some(episode);
    }

    fn count_proven_losses(&self, since: Mono, now: Mono) -> (u64, Vec<(Mono, u64)>) {
        let failures = self.list_failures(since, |downtime| downtime.adds_up() && downtime.is_proven);
        (sum(&failures).saturating_sub(self.lost_until().since(now)), failures)
    }

    /// What the present fault has cost, for [`Self::inherit`] in the next process.
    pub fn count_lost_time(&self, now: Mono) -> u64 {
        self.inherited + self.episode.map_or(0, |episode| self.count_proven_losses(episode.since, now).0)
    }

    pub const fn inherit(&mut self, lost: u64) {
        self.inherited = lost;
    }

    pub const fn has_inherited(&self) -> bool {
        self.inherited > 0
    }

    /// The record with which the next pod of its replica begins, if this one was unreliable: a few good answers prove nothing.
    pub fn pass_on(&self, now: Mono) -> Option<Self> {
        let episode = self.episode.filter(|_| self.is_unreliable())?;
        let recent = self.downtimes.iter().filter(|(past, _)| now.since(past.from) <= 2 * RECOVERY);
        let worst = Downtime { is_proven: false, ..episode.worst };
        let episode = Episode { worst, paused_at: Some(now), fires: false, ..episode };
        Some(Self {
            downtimes: recent.copied().collect(),
            episode: Some(episode),
            is_untried: true,
            ..Self::default()
        })
    }

    pub fn note_crashes(&mut self, count: u64, now: Mono) {
        for _ in (0..count).take(REPEATED) {
            self.crashes.push(now);
            (self.episode, self.inherited) = (None, 0);
        }
        self.crashes.drain(..self.crashes.len().saturating_sub(REPEATED));
    }

    pub const fn episode(&self) -> Option<&Episode> {
        self.episode.as_ref()
    }

    pub fn is_unreliable(&self) -> bool {
        self.episode.is_some_and(|episode| episode.unreliable_until.is_some())
    }

    /// Whether it has lost at most a stray poll in the minute after a long fault.
    pub fn is_calming_down(&self, now: Mono) -> bool {
        self.is_unreliable()
            && self.episode.is_some_and(|episode| {
                episode.fires && episode.worst.loss == Loss::Answers && now.since(episode.since) >= 4 * RECOVERY
            })
            && self.sum_last(MINUTE, |_| true, now) < limit_of_noise(MINUTE)
    }

    /// Whether it loses work now. An unreliable pod does so until it has worked for more than a pause.
    pub fn is_losing(&self, now: Mono) -> bool {
        if self.is_calming_down(now) {
            return false;
        }
        !(self.works || self.is_stray_poll(now))
            || (self.is_unreliable()
                && self.episode.is_some_and(|episode| {
                    now.since(episode.worst.to) < PAUSE && episode.worst.to > episode.since
                }))
    }

    pub fn lost_until(&self) -> Mono {
        self.downtimes.back().map_or(Mono(0), |(last, _)| last.to)
    }

    /// The time without work since then. That before the pod's first work is a part of it, so a restart does not reset it.
    pub fn lost_since(&self, since: Mono, now: Mono) -> u64 {
        let gaps =
            self.downtimes.iter().zip(self.downtimes.iter().skip(1)).filter(|(_, (_, has_worked))| *has_worked);
        let worked: u64 = gaps.map(|((before, _), (after, _))| after.from.since(before.to.max(since))).sum();
        now.min(if self.works { self.lost_until() } else { now }).since(since).saturating_sub(worked)
    }

    /// What the failures of the last hour have cost, if there were several. Pauses, starts and syncs do not count.
    pub fn lost_in_repeated_failures(&self, now: Mono) -> u64 {
        let mut failures =
            self.list_failures(Mono(now.0.saturating_sub(KEPT)), |downtime| downtime.loss != Loss::Unjudged);
        failures.retain(|(_, lost)| *lost >= PAUSE);
        if failures.len() >= REPEATED { sum(&failures) } else { 0 }
    }

    /// The first and the last of several crashes within an hour.
    pub fn find_repeated_crashes(&self, now: Mono) -> Option<(Mono, Mono)> {
        let (first, last) = (*self.crashes.first()?, *self.crashes.get(REPEATED - 1)?);
        (now.since(first) <= KEPT).then_some((first, last))
    }
}

/// Sound pods fail a poll a minute too. So a smaller loss within `span` does not bring back a fault that has ended.
const fn limit_of_noise(span: u64) -> u64 {
    (span / MINUTE + 1) * POLL
}

fn sum(failures: &[(Mono, u64)]) -> u64 {
    failures.iter().map(|(_, lost)| lost).sum()
}

fn sum_beside_longest(failures: &[(Mono, u64)]) -> u64 {
    sum(failures) - failures.iter().map(|(_, lost)| *lost).max().unwrap_or(0)
}
