//! PURE. Which questions a poll asks beside its first, which shows whether the node answers and where its head is.
//!
//! A healthy node gets the others rarely, and the polls between repeat their last answers. A node is *in doubt* while it is
//! not healthy, has a finding, has failed its last poll, syncs, or while its next block is overdue. Then they are asked at
//! once, and often. A signal that a rule needs is read in every poll.
//!
//! A poll that begins late postpones the details. After a start or a change of the leader, those of a whole fleet are due at
//! once, and would take the time in which the heads of the other nodes have to be read.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use mainstay_core::{
    chain::is_jump,
    signal::{Mono, Poll, Signal, Unknown, Value},
};

use super::shared::SharedAnswers;

/// The intervals of questions are for this interval of the polls (milliseconds). They shrink with that of a target.
const USUAL_INTERVAL: u64 = 5_000;
/// A replica that does not lead asks a healthy node this many times less often.
const RARER_WITHOUT_LEAD: u64 = 5;
/// A reference gets a question that it has refused no sooner (milliseconds): it may be at a rate limit.
const AFTER_REFUSAL: u64 = 15_000;
/// A poll that has waited this long for its turn is late (milliseconds).
const LATE: u64 = 1_000;
/// After late polls for this long, the details are asked anyway (milliseconds): their last answers still count as current.
const LONGEST_POSTPONEMENT: u64 = 240_000;

/// One or a few requests, and the signals in their answers.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Question {
    pub signals: &'static [Signal],
    /// Milliseconds between two of them to a healthy node, and to one in doubt. With 0 it is in every poll.
    pub every: u64,
    pub in_doubt: u64,
    pub asked_of: AskedOf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AskedOf {
    Targets,
    TargetsAndReferences,
    /// The answer is about the chain, and serves all targets of the network.
    OneTarget,
}

impl Question {
    /// For a number that describes the node, and that no step waits for.
    pub const fn detail(signals: &'static [Signal]) -> Self {
        Self { signals, every: 60_000, in_doubt: 15_000, asked_of: AskedOf::Targets }
    }

    /// For what a diagnosis or a step needs as soon as the node has a fault.
    pub const fn evidence(signals: &'static [Signal]) -> Self {
        Self { in_doubt: 0, ..Self::detail(signals) }
    }

    /// A question about the chain is one for a whole network, so postponing it would save nothing.
    fn can_wait(&self) -> bool {
        self.in_doubt > 0 && self.asked_of != AskedOf::OneTarget
    }

    pub const fn every(self, every: u64) -> Self {
        Self { every, ..self }
    }

    pub const fn of(self, asked_of: AskedOf) -> Self {
        Self { asked_of, ..self }
    }
}

/// Set by the operator while a probe runs. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Flag(Arc<AtomicBool>);

impl Flag {
    pub fn set(&self, holds: bool) {
        self.0.store(holds, Relaxed);
    }

    fn holds(&self) -> bool {
        self.0.load(Relaxed)
    }
}

/// What the operator needs of one probe.
#[derive(Clone, Debug, Default)]
pub struct Demand {
    /// The signals that are read in every poll.
    pub urgent: Arc<[Signal]>,
    /// The interval of its polls (milliseconds).
    pub every: u64,
    /// Spreads the rare questions of a fleet over time.
    pub seed: u64,
    pub is_reference: bool,
    /// Whether the operator has a doubt about the node.
    pub doubt: Flag,
    /// Whether another replica leads.
    pub follows: Flag,
    pub shared: Arc<SharedAnswers>,
}

/// The last answer to a question.
#[derive(Clone, Debug)]
pub(crate) struct Answered {
    pub question: &'static Question,
    pub at: Mono,
    was_in_doubt: bool,
    /// One for each signal of the question.
    values: Box<[Result<Value, Unknown>]>,
}

impl Answered {
    fn has_failed(&self) -> bool {
        self.values.iter().any(|value| value.as_ref().is_err_and(|why| *why != Unknown::Unsupported))
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Schedule {
    demand: Demand,
    answers: Vec<Answered>,
    /// The node's head, and when it was first seen.
    head: Option<(u64, Mono)>,
    /// Whether that head has stood for longer than a block should take.
    pub(super) is_overdue: bool,
    /// Whether the head of the last poll is so far from the one before that it may be of another chain.
    has_jumped: bool,
    /// Whether the last poll failed, had no head or one that jumped, or found the node syncing.
    had_trouble: bool,
    /// Since when all its polls have been late.
    late_since: Option<Mono>,
    /// The time of the last poll, if the node was too slow for all its questions.
    unfinished_at: Option<Mono>,
}

impl Schedule {
    pub fn new(demand: Demand) -> Self {
        Self { demand, ..Self::default() }
    }

    /// See [`super::Source::note_delay`].
    pub fn note_delay(&mut self, delay: u64, now: Mono) {
        self.late_since = (delay >= LATE).then(|| self.late_since.unwrap_or(now));
    }

    /// Notes whether a poll has run out of time.
    pub fn note_time(&mut self, poll: &Poll, has_run_out: bool) {
        self.unfinished_at = has_run_out.then_some(poll.observed_at);
    }

    pub fn note_head(&mut self, head: u64, now: Mono) {
        let block_time = self.demand.shared.block_time();
        let is_far = |(before, at): (u64, Mono)| is_jump(head.abs_diff(before), now.since(at), block_time);
        // A node that syncs is expected to jump.
        self.has_jumped = !self.had_trouble && self.head.is_some_and(is_far);
        self.head.take_if(|(before, _)| *before != head);
        let stood = now.since(self.head.get_or_insert((head, now)).1);
        self.is_overdue = stood > block_time.saturating_mul(3) / 2;
    }

    /// Whether the head of the last poll has jumped. That of the next cannot.
    pub fn take_jump(&mut self) -> bool {
        std::mem::take(&mut self.has_jumped)
    }

    fn is_in_doubt(&self) -> bool {
        self.is_overdue || self.had_trouble || self.demand.doubt.holds()
    }

    /// The operator's doubt does not count here: it has one about every node whose polls are too late.
    fn postpones_details(&self, now: Mono) -> bool {
        let is_late = self.late_since.is_some_and(|since| now.since(since) < LONGEST_POSTPONEMENT);
        is_late && !self.is_overdue && !self.had_trouble
    }

    pub fn is_of_reference(&self) -> bool {
        self.demand.is_reference
    }

    pub fn is_due(&mut self, question: &'static Question, now: Mono) -> bool {
        let Demand { urgent, every: interval, seed, follows, shared, .. } = &self.demand;
        if question.signals.iter().any(|signal| urgent.contains(signal)) {
            return true;
        }
        if question.can_wait() && self.postpones_details(now) {
            return false;
        }
        let interval = if self.is_of_reference() { USUAL_INTERVAL } else { USUAL_INTERVAL.min(*interval) };
        let scaled = |every: u64| every * interval / USUAL_INTERVAL;
        let every = scaled(question.every) * if follows.holds() { RARER_WITHOUT_LEAD } else { 1 };
        if question.asked_of == AskedOf::OneTarget
            && let Some(answered) = shared.find_or_claim(question, every, now)
        {
            self.keep(answered);
            return false;
        }
        let Some(last) = self.find(question) else { return true };
        // The questions that were left out get their turn. After trouble, the chain has to be verified in any case.
        if self.unfinished_at == Some(last.at) && !last.has_failed() && !self.had_trouble {
            return false;
        }
        let is_in_doubt = self.is_in_doubt() && question.asked_of != AskedOf::OneTarget;
        // Also once after a doubt, so that the values of a fault do not outlast it.
        let period = if last.was_in_doubt || last.has_failed() { scaled(question.in_doubt) } else { every };
        let period = if last.has_failed() && self.is_of_reference() { period.max(AFTER_REFUSAL) } else { period };
        let round = |at: Mono| (at.0 + seed % period) / period;
        (is_in_doubt && !last.was_in_doubt) || period == 0 || round(now) != round(last.at)
    }

    /// The values of the last answer. There is none if the question has been postponed from the start.
    pub fn repeat(&self, question: &'static Question) -> impl Iterator<Item = (Signal, Result<Value, Unknown>)> {
        let values = self.find(question).into_iter().flat_map(|last| last.values.iter().cloned());
        question.signals.iter().copied().zip(values.chain(std::iter::repeat(Err(Unknown::NotYet))))
    }

    /// Notes a poll, and its answers to the questions that it has asked.
    pub fn note(&mut self, poll: &Poll, asked: impl Iterator<Item = &'static Question>) {
        let was_in_doubt = self.is_in_doubt();
        self.had_trouble = self.has_jumped
            || poll.whole(Signal::Reachable) != Some(1)
            || poll.value(Signal::Head).is_some_and(Result::is_err)
            || poll.whole(Signal::Syncing) == Some(1);
        for question in asked {
            let value = |signal: &Signal| poll.value(*signal).cloned().unwrap_or(Err(Unknown::Unsupported));
            let is_shared = question.asked_of == AskedOf::OneTarget;
            let answered = Answered {
                question,
                at: poll.observed_at,
                // The first answer may be that of a node that has just started, and has few peers yet.
                was_in_doubt: !is_shared && (was_in_doubt || self.had_trouble || self.find(question).is_none()),
                values: question.signals.iter().map(value).collect(),
            };
            // A node that is behind knows the chain as it was.
            if is_shared && !was_in_doubt && !self.had_trouble && answered.values.iter().all(Result::is_ok) {
                self.demand.shared.publish(answered.clone());
            }
            self.keep(answered);
        }
    }

    fn find(&self, question: &Question) -> Option<&Answered> {
        self.answers.iter().find(|last| last.question.signals == question.signals)
    }

    fn keep(&mut self, answered: Answered) {
        self.answers.retain(|last| last.question.signals != answered.question.signals);
        self.answers.reserve_exact(1);
        self.answers.push(answered);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PEERS: Question = Question::detail(&[Signal::Peers]);
    const STATE: Question = Question::evidence(&[Signal::Mempool]);
    const PACE: Question = Question::detail(&[Signal::TxThroughput]).of(AskedOf::OneTarget);

    fn demand() -> Demand {
        Demand { every: 5_000, shared: SharedAnswers::new(6_000), ..Demand::default() }
    }

    /// One poll. Returns whether it has asked the question.
    fn poll(schedule: &mut Schedule, question: &'static Question, head: u64, second: u64) -> bool {
        let now = Mono(second * 1000);
        schedule.note_head(head, now);
        let is_due = schedule.is_due(question, now);
        let values = [(Signal::Reachable, 1), (question.signals[0], second)];
        let values = values.map(|(signal, value)| (signal, Ok(Value::Whole(value)))).into();
        schedule
            .note(&Poll { observed_at: now, values, ..Poll::default() }, is_due.then_some(question).into_iter());
        is_due
    }

    /// The seconds of a question in three minutes of polls.
    fn list_questions(demand: Demand, question: &'static Question, head: impl Fn(u64) -> u64) -> Vec<u64> {
        let mut schedule = Schedule::new(demand);
        (0..180).step_by(5).filter(|second| poll(&mut schedule, question, head(*second), *second)).collect()
    }

    #[test]
    fn healthy_node_is_asked_at_its_start_and_then_once_a_minute() {
        assert_eq!(list_questions(demand(), &PEERS, |second| second / 6), [0, 15, 60, 120]);
    }

    #[test]
    fn overdue_block_brings_the_questions_at_once_and_once_more_after_its_end() {
        let pauses = |second: u64| if (70..100).contains(&second) { 70 } else { second };
        assert_eq!(list_questions(demand(), &STATE, pauses), [0, 5, 60, 80, 85, 90, 95, 100, 120]);
        assert_eq!(list_questions(demand(), &PEERS, pauses), [0, 15, 60, 80, 90, 105, 120]);
    }

    #[test]
    fn failed_question_is_repeated_in_every_poll_of_a_target_but_not_of_a_reference() {
        for (is_reference, expected) in [(false, 12), (true, 4)] {
            let mut schedule = Schedule::new(Demand { is_reference, ..demand() });
            let mut fail = |now: Mono| {
                let is_due = schedule.is_due(&STATE, now);
                let refused = Err(Unknown::Invalid("HTTP 429".into()));
                let values = vec![(Signal::Reachable, Ok(Value::Whole(1))), (Signal::Mempool, refused)];
                schedule.note(
                    &Poll { observed_at: now, values, ..Poll::default() },
                    is_due.then_some(&STATE).into_iter(),
                );
                is_due
            };
            assert_eq!((0..12).filter(|poll| fail(Mono(poll * 5_000))).count(), expected);
        }
    }

    #[test]
    fn answered_question_skips_one_poll_after_one_that_ran_out_of_time_unless_the_head_has_jumped() {
        for (head, has_jumped) in [(2, false), (9_000, true)] {
            let mut schedule = Schedule::new(demand());
            schedule.demand.doubt.set(true);
            assert!(poll(&mut schedule, &STATE, 1, 0) && poll(&mut schedule, &STATE, head, 5));
            let poll_at = |second: u64| Poll { observed_at: Mono(second * 1000), ..Poll::default() };
            schedule.note_time(&poll_at(5), true);
            assert_eq!(poll(&mut schedule, &STATE, head, 10), has_jumped);
            schedule.note_time(&poll_at(10), !has_jumped);
            assert!(poll(&mut schedule, &STATE, head, 15));
        }
    }

    #[test]
    fn signal_of_a_rule_is_read_in_every_poll() {
        let demand = Demand { urgent: [Signal::Peers].into(), ..demand() };
        assert_eq!(list_questions(demand, &PEERS, |second| second).len(), 36);
    }

    #[test]
    fn replica_without_the_lead_asks_rarely_until_it_has_a_doubt_or_the_lead() {
        for ends_by_doubt in [true, false] {
            let demand = demand();
            let mut schedule = Schedule::new(demand.clone());
            demand.follows.set(true);
            let asked = (0..200).step_by(5).filter(|second| poll(&mut schedule, &PEERS, *second, *second));
            assert_eq!(asked.collect::<Vec<_>>(), [0, 15]);
            demand.doubt.set(ends_by_doubt);
            demand.follows.set(ends_by_doubt);
            assert!(poll(&mut schedule, &PEERS, 200, 200));
        }
    }

    /// A node's head at each second.
    type Head = fn(u64) -> u64;

    /// The seconds of a question in five minutes of polls, of which some are late.
    fn list_questions_with_delays(
        demand: Demand,
        question: &'static Question,
        head: Head,
        late: std::ops::Range<u64>,
    ) -> Vec<u64> {
        let mut schedule = Schedule::new(demand);
        let is_asked = |second: &u64| {
            schedule.note_delay(if late.contains(second) { 1_000 } else { 999 }, Mono(second * 1000));
            poll(&mut schedule, question, head(*second), *second)
        };
        (0..300).step_by(5).filter(is_asked).collect()
    }

    #[test]
    fn late_polls_postpone_details_until_one_is_on_time_and_for_four_minutes_at_most() {
        let list = |late| list_questions_with_delays(demand(), &PEERS, |second| second / 6, late);
        assert_eq!(list(50..140), [0, 15, 140, 180, 240]);
        assert_eq!(list(0..100), [100, 105, 120, 180, 240]);
        assert_eq!(list(20..300), [0, 15, 260]);
    }

    #[test]
    fn late_polls_postpone_details_also_while_the_operator_has_a_doubt() {
        let demand = demand();
        demand.doubt.set(true);
        assert_eq!(
            list_questions_with_delays(demand, &PEERS, |second| second / 6, 5..280),
            [0, 245, 255, 270, 285]
        );
    }

    #[test]
    fn late_polls_ask_what_a_rule_or_a_step_needs_and_all_of_a_node_whose_head_stands() {
        let [rises, stands]: [Head; 2] = [|second| second / 6, |second| second.min(5)];
        let cases = [(&STATE, None, rises), (&PACE, None, rises), (&PEERS, Some(Signal::Peers), rises)];
        for (question, urgent, head) in cases.into_iter().chain([(&PEERS, None, stands)]) {
            let demand = || Demand { urgent: urgent.into_iter().collect(), ..demand() };
            let list = |late| list_questions_with_delays(demand(), question, head, late);
            assert_eq!(list(5..300), list(0..0), "{question:?}");
        }
    }

    #[test]
    fn one_node_is_asked_about_the_chain_and_all_repeat_its_answer() {
        let demand = demand();
        let mut fleet: Vec<_> = (0..50).map(|seed| Schedule::new(Demand { seed, ..demand.clone() })).collect();
        let mut asked = 0;
        for second in (0..180).step_by(5) {
            asked += fleet.iter_mut().map(|node| u32::from(poll(node, &PACE, second, second))).sum::<u32>();
        }
        assert_eq!(asked, 3);
        assert_eq!(fleet[49].repeat(&PACE).collect::<Vec<_>>(), [(Signal::TxThroughput, Ok(Value::Whole(120)))]);
    }

    #[test]
    fn no_value_is_older_than_its_interval_and_the_questions_of_a_fleet_are_spread() {
        let mut per_poll = [0; 12];
        for seed in (0..600).map(|node| node * 7_919) {
            let seconds = list_questions(Demand { seed, ..demand() }, &PEERS, |second| second);
            assert!(seconds.windows(2).all(|pair| pair[1] - pair[0] <= 60), "{seconds:?}");
            let last = seconds.into_iter().find_map(|second| second.checked_sub(120)).unwrap();
            per_poll[usize::try_from(last / 5).unwrap()] += 1;
        }
        assert!(per_poll.into_iter().all(|nodes| (40..=60).contains(&nodes)), "{per_poll:?}");
    }
}
