//! A relayer works while it sees its chains move, and delivers.

use mainstay_resources::{
    policy::{Exporter, Severity},
    reported::Cause,
};

use super::{MissingWork, Networks, REPEATED, WORKS_WITHIN, relay_lag::RelayLags};
use crate::{
    policy::{Policy, SourceKind},
    signal::{LatestValues, Mono, Poll, Reported, Signal, Value, metrics::DELIVERIES},
};

/// A source and its poll note the time a moment apart (milliseconds).
const MARGIN: i128 = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RelayerWork {
    pub(super) lags: RelayLags,
    /// What could not be read of its chains.
    pub(super) unread: Option<String>,
    /// Its backlog and its count of deliveries at the last poll.
    counts: Option<(i128, i128)>,
    delivered_at: Mono,
    /// When its backlog first grew after the last delivery, and how often it has.
    growth: Option<(Mono, usize)>,
}

impl RelayerWork {
    pub(super) fn note_poll(
        &mut self,
        poll: &Poll,
        source: &SourceKind,
        policy: &Policy,
        networks: Networks<'_>,
    ) -> Vec<Poll> {
        let read = |signal| poll.value(signal)?.as_ref().ok()?.micros();
        if let SourceKind::Ibc(_) = source {
            self.unread.clone_from(&poll.reported.unread);
        }
        let mut derived = Vec::from_iter(self.lags.measure(poll, policy, networks));
        let (SourceKind::Scrape { reads: Some(exporter), .. }, Some(backlog)) =
            (source, read(Signal::RelayBacklog))
        else {
            return derived;
        };
        // A counter with labels is on the page only from the first delivery on.
        let (deliveries, now) = (read(DELIVERIES).unwrap_or(0), poll.observed_at);
        let (backlog_before, deliveries_before) =
            self.counts.replace((backlog, deliveries)).unwrap_or((backlog, deliveries));
        if deliveries != deliveries_before || backlog < backlog_before {
            (self.delivered_at, self.growth) = (now, None);
        } else if backlog > backlog_before && *exporter == Exporter::Hyperlane {
            self.growth.get_or_insert((now, 0)).1 += 1;
        }
        // rly 2.6 counts its waiting packets every five minutes, so those of a busy path are never seen to be gone.
        let idle_for = Value::of_millis(now.since(self.delivered_at));
        if *exporter == Exporter::Rly && idle_for.micros() < read(Signal::RelayBacklogAge) {
            derived.push(Poll {
                values: vec![(Signal::RelayBacklogAge, Ok(idle_for))],
                reported: Reported::default(),
                ..*poll
            });
        }
        derived
    }

    pub(super) fn find_missing_work(
        &self,
        policy: &Policy,
        values: &LatestValues,
        answers_since: Option<Mono>,
        now: Mono,
    ) -> Option<MissingWork> {
        let missing =
            self.find_missing_start(policy, values, answers_since).or_else(|| self.find_growth(policy, now))?;
        let is_new = answers_since.is_some_and(|first| now.since(first) < WORKS_WITHIN);
        Some(if is_new { MissingWork::new(Cause::Starting, missing.what) } else { missing })
    }

    /// Hyperlane's queue also holds messages that can never be delivered, so its length alone shows no fault.
    fn find_growth(&self, policy: &Policy, now: Mono) -> Option<MissingWork> {
        let (since, times) = self.growth?;
        let is_watched = policy.rules.iter().any(|rule| rule.signal == Signal::RelayBacklogAge);
        let missing = MissingWork::new(Cause::Stalled, "its queue grows, and it delivers nothing");
        (is_watched && times >= REPEATED && now.since(since) >= 2 * WORKS_WITHIN)
            .then_some(MissingWork { since: Some(since), ..missing })
    }

    /// What it has not done since its first answer. Its ages count from then, so a new pod looks fine although it does nothing.
    fn find_missing_start(
        &self,
        policy: &Policy,
        values: &LatestValues,
        answers_since: Option<Mono>,
    ) -> Option<MissingWork> {
        use Cause::{Stalled, Upstream};
        use Signal::{RelayBacklogAge, RelayEventsAge, RelayLag};
        let has_only_grown = |age| {
            let known = values.last_known(age).next().zip(answers_since);
            known.is_some_and(|(last, first)| last.micros / 1000 + MARGIN >= i128::from(last.until.since(first)))
        };
        let silence = values.last_known(RelayEventsAge).next().zip(self.lags.longest_pause);
        let is_silent = silence.is_some_and(|(age, most)| age.micros / 1000 > most.into());
        let is_judged_by =
            |signal| policy.rules.iter().any(|rule| rule.signal == signal && rule.severity == Severity::Critical);
        let (cause, what) = if is_silent && is_judged_by(RelayEventsAge) {
            (Upstream, "it gets no events from a chain, and no reference shows whether that has halted")
        } else if has_only_grown(RelayEventsAge) && is_judged_by(RelayEventsAge) {
            (Upstream, "it has not had an event from each of its chains yet")
        } else if has_only_grown(RelayBacklogAge) && is_judged_by(RelayBacklogAge) {
            (Stalled, "it has not relayed its oldest packet yet")
        } else if !self.lags.has_kept_up() && is_judged_by(RelayLag) {
            (Upstream, "it has not kept up with each of its chains yet")
        } else {
            return None;
        };
        Some(MissingWork::new(cause, what))
    }
}
