//! When a replica has not worked, across its pods. It only records: [`super::judge`] says what that means.

use std::time::Duration;

use super::PAUSE;
use crate::signal::Mono;

/// For how long failures and crashes are remembered.
pub const REMEMBERED_FOR: Duration = Duration::from_secs(3_600);
/// The same for failures that are shorter than a pause.
const PAUSES_REMEMBERED_FOR: Duration = Duration::from_mins(15);
/// A pod may have recovered and failed anew in a longer time without observations, so no failure goes on across it.
pub const LONGEST_GAP: Duration = Duration::from_secs(120);
/// Bounds the memory and the status.
const MOST_SPANS: usize = 160;
/// So many failures or crashes are no coincidence.
pub const REPEATED: usize = 3;

/// How work was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Loss {
    Answers,
    Blocks,
    Lag,
    Signatures,
    /// What any other rule shows. That rule decides about steps.
    Other,
}

/// What is known of a time without work, the least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Proof {
    /// Nothing: the pod was not observed.
    Unobserved,
    /// Work was lost, and that may be the fault of the chain or of Mainstay.
    Unproven,
    /// The pod has the symptom, but starts, syncs or may work all the same.
    Symptom,
    /// Work was lost by the pod's own fault.
    Proven,
}

/// A time without work. Spans of one loss that touch are one failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Span {
    pub loss: Loss,
    pub proof: Proof,
    pub from: Mono,
    /// A failed poll stands for its whole interval, so this may be in the future.
    pub until: Mono,
    pub observed_at: Mono,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct History {
    /// Those of each loss are in the order of time, and do not overlap.
    spans: Vec<Span>,
    /// For each loss, whether the pod has not worked since its last span.
    is_open: [bool; Loss::ALL.len()],
    /// The last few of its pod, oldest first.
    pub crashes: Vec<Mono>,
    /// Failures before this time are those of an earlier pod.
    pub pod_since: Mono,
    /// When this process took it over from the one before; 0 if it has seen all of it.
    pub resumed_at: Mono,
}

impl Loss {
    pub const ALL: [Self; 5] = [Self::Answers, Self::Blocks, Self::Lag, Self::Signatures, Self::Other];

    /// As it is stored.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Answers => "Answers",
            Self::Blocks => "Blocks",
            Self::Lag => "Lag",
            Self::Signatures => "Signatures",
            Self::Other => "Other",
        }
    }
}

impl Proof {
    pub const ALL: [Self; 4] = [Self::Unobserved, Self::Unproven, Self::Symptom, Self::Proven];

    /// As it is stored.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Unobserved => "Unobserved",
            Self::Unproven => "Unproven",
            Self::Symptom => "Symptom",
            Self::Proven => "Proven",
        }
    }
}

impl Span {
    /// What is seen at this instant.
    pub const fn at(loss: Loss, proof: Proof, now: Mono) -> Self {
        Self { loss, proof, from: now, until: now, observed_at: now }
    }
}

impl History {
    /// A failure lasts if its last span is unobserved.
    pub fn of_spans(mut spans: Vec<Span>) -> Self {
        spans.sort_by_key(|span| (span.from, span.until));
        spans.drain(..spans.len().saturating_sub(MOST_SPANS));
        let mut history = Self { spans, ..Self::default() };
        history.is_open = Loss::ALL
            .map(|loss| history.list(loss).next_back().is_some_and(|last| last.proof == Proof::Unobserved));
        history
    }

    pub fn spans(&self) -> &[Span] {
        &self.spans
    }

    /// Oldest first.
    pub fn list(&self, loss: Loss) -> impl DoubleEndedIterator<Item = &Span> {
        self.spans.iter().filter(move |span| span.loss == loss)
    }

    /// The span that still lasts.
    pub fn find_open(&self, loss: Loss) -> Option<&Span> {
        self.is_open[loss as usize].then(|| self.list(loss).next_back())?
    }

    /// Notes that the pod does not lose work in this way now.
    pub fn note_work(&mut self, loss: Loss, now: Mono) {
        if std::mem::take(&mut self.is_open[loss as usize]) {
            return;
        }
        self.spans.retain(|span| {
            let is_pause = span.until.since(span.from) < PAUSE;
            span.loss != loss
                || now.time_since(span.until) < if is_pause { PAUSES_REMEMBERED_FOR } else { REMEMBERED_FOR }
        });
    }

    /// A span that began earlier than it showed replaces what was less certain of that time.
    pub fn note(&mut self, mut span: Span) {
        span.from = span.from.max(self.pod_since);
        if let Some(open) = self.find_open(span.loss) {
            // A failure has gone on through a short gap, such as a restart of Mainstay.
            let is_bridged = open.proof == Proof::Unobserved
                && open.from >= self.pod_since
                && span.until.since(open.from) <= PAUSE
                && self.list(span.loss).nth_back(1).is_some_and(|before| before.until == open.from);
            let is_gap = open.proof == Proof::Unobserved && span.proof != Proof::Unobserved;
            span.from = span.from.min(if is_bridged && is_gap { open.from } else { open.until });
        }
        self.is_open[span.loss as usize] = true;
        while let Some(index) = self.spans.iter().rposition(|last| last.loss == span.loss) {
            let last = &mut self.spans[index];
            if last.until < span.from {
                break;
            }
            let is_of_former_pod = last.from < self.pod_since && last.proof != Proof::Unobserved;
            if last.proof > span.proof || is_of_former_pod {
                span.from = last.until;
                break;
            }
            if last.proof == span.proof {
                (span.from, span.until) = (span.from.min(last.from), span.until.max(last.until));
            } else if last.from < span.from {
                last.until = span.from;
                break;
            }
            self.spans.remove(index);
        }
        self.spans.push(Span { until: span.until.max(span.from), ..span });
        self.spans.drain(..self.spans.len().saturating_sub(MOST_SPANS));
    }

    /// Notes that nothing is known about this loss from now on.
    pub fn note_gap(&mut self, loss: Loss, now: Mono) {
        self.note(Span::at(loss, Proof::Unobserved, now));
    }

    /// A new process does not answer for what the one before it has lost.
    pub fn note_new_process(&mut self) {
        for span in self.spans.iter_mut().filter(|span| span.proof != Proof::Unobserved) {
            span.proof = Proof::Symptom;
        }
    }

    pub fn note_crashes(&mut self, count: u64, now: Mono) {
        if count > 0 {
            self.note_new_process();
            self.crashes.extend((0..count).take(REPEATED).map(|_| now));
            self.crashes.drain(..self.crashes.len().saturating_sub(REPEATED));
        }
    }

    /// The times from `since` on that a span of any loss covers, oldest first.
    pub fn list_downtimes(&self, since: Mono, counts: impl Fn(&Span) -> bool, now: Mono) -> Vec<(Mono, Mono)> {
        let recent = self.spans.iter().filter(|span| span.until > since && counts(span));
        let mut times: Vec<_> = recent.map(|span| (span.from.max(since), span.until.min(now))).collect();
        times.sort_unstable();
        times.dedup_by(|next, last| {
            let overlaps = next.0 <= last.1;
            if overlaps {
                last.1 = last.1.max(next.1);
            }
            overlaps
        });
        times
    }

    /// For how long it has been seen not to work from `since` on.
    pub fn sum_downtime(&self, since: Mono, now: Mono) -> Duration {
        let times = self.list_downtimes(since, |span| span.proof != Proof::Unobserved, now);
        times.iter().map(|(from, until)| until.time_since(*from)).sum()
    }
}
