//! PURE. The packets that one end of a channel has sent, and for how long each has waited for the relayer.
//!
//! A round asks for the next sequence, then which packets still have a commitment, and then the other end about those that
//! have had one for a while. A wait grows only at the end of a round, and only by time in which both chains made blocks.

use std::collections::BTreeMap;

use mainstay_core::{policy::PACKET_IS_LATE_AFTER, signal::Mono};

use super::question::{Answer, Question};

/// A packet from before this time (milliseconds) is taken for undeliverable.
const OLD_AFTER: u64 = 3_600_000;
/// How far back the first round looks (milliseconds), as far as the node has not pruned its state. The last dates the packets.
const LOOK_BACK: [u64; 3] = [OLD_AFTER, 480_000, 60_000];
/// The other end is asked about a packet that has waited this long (milliseconds).
const SUSPECT_AFTER: u64 = 15_000;
/// The oldest and the newest so many are asked about in one request.
const PAGE: usize = 128;
const MOST_PACKETS: usize = 10_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Packets {
    step: Step,
    /// The next sequence at the last round; 0 before the first.
    next: u64,
    tracked: BTreeMap<u64, Packet>,
    /// The highest sequence that is known to be completed.
    completed: u64,
    /// One that an earlier process has found late, until the first round has taken it up.
    resumed: Option<u64>,
    /// The end of the last round, and for how long each chain had made blocks by then.
    last_round: Option<(Mono, [u64; 2])>,
}

#[derive(Clone, Debug, Default)]
enum Step {
    #[default]
    NextSequence,
    /// By its place in [`LOOK_BACK`].
    LookBack(usize),
    Commitments,
    Unreceived,
    /// Of these received packets.
    Acknowledged(Vec<u64>),
}

#[derive(Clone, Copy, Debug)]
struct Packet {
    seen_at: Mono,
    stage: Stage,
    /// In this stage (milliseconds).
    waited: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Its sequence is used; it may be completed already.
    Sent,
    Committed,
    Unreceived,
    /// The receiver has not written an acknowledgement yet, as for a packet that it forwards. No relayer can help.
    Received,
    Acknowledged,
}

/// The packet that has waited longest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Longest {
    /// Milliseconds.
    pub waited: u64,
    pub sequence: std::cmp::Reverse<u64>,
    pub is_acknowledged: bool,
}

impl Packets {
    /// With whether it goes to the other end.
    pub fn find_question(&self, own: &str, other: &str) -> (bool, Question) {
        match &self.step {
            Step::NextSequence => (false, Question::NextSequence(own.into(), 0)),
            Step::LookBack(place) => (false, Question::NextSequence(own.into(), LOOK_BACK[*place])),
            Step::Commitments => (false, Question::Commitments(own.into(), self.list_page().collect())),
            Step::Unreceived => (true, Question::Unreceived(other.into(), self.list_suspects().collect())),
            Step::Acknowledged(received) => (true, Question::Acknowledged(other.into(), received.clone())),
        }
    }

    fn list_page(&self) -> impl Iterator<Item = u64> {
        let is_at_an_end = |place: usize| place < PAGE || place + PAGE >= self.tracked.len();
        self.tracked
            .keys()
            .enumerate()
            .filter(move |(place, _)| is_at_an_end(*place))
            .map(|(_, sequence)| *sequence)
    }

    fn list_suspects(&self) -> impl Iterator<Item = u64> {
        self.list_page().filter(|sequence| match self.tracked[sequence] {
            Packet { stage: Stage::Committed, waited, .. } => waited >= SUSPECT_AFTER,
            Packet { stage, .. } => matches!(stage, Stage::Unreceived | Stage::Received),
        })
    }

    /// Returns whether the round has ended. `moved`: for how long each chain has made blocks (milliseconds).
    pub fn note(
        &mut self,
        question: &Question,
        answer: Answer,
        moved: [u64; 2],
        now: Mono,
    ) -> Result<bool, String> {
        let next = match (std::mem::take(&mut self.step), question, answer) {
            (Step::NextSequence, _, Answer::Sequence(next)) if self.next == 0 => {
                self.next = next;
                (next > 1).then_some(Step::LookBack(0))
            }
            (Step::NextSequence, _, Answer::Sequence(next)) => {
                self.track(self.next..next, now);
                self.next = next;
                self.check_commitments()
            }
            (Step::LookBack(place), _, answer) => self.note_past(place, &answer, now).or_else(|| {
                self.take_up_resumed(now);
                self.check_commitments()
            }),
            (Step::Commitments, Question::Commitments(_, asked), Answer::Sequences(committed)) => {
                self.note_commitments(asked, &committed)
            }
            (Step::Unreceived, Question::Unreceived(_, asked), Answer::Sequences(unreceived)) => {
                let (unreceived, received): (Vec<_>, _) = asked.iter().partition(|of| unreceived.contains(of));
                self.advance(&unreceived, Stage::Unreceived);
                (!received.is_empty()).then_some(Step::Acknowledged(received))
            }
            (Step::Acknowledged(received), _, Answer::Sequences(acknowledged)) => {
                let (acknowledged, others): (Vec<_>, Vec<_>) =
                    received.iter().partition(|of| acknowledged.contains(of));
                self.advance(&acknowledged, Stage::Acknowledged);
                self.advance(&others, Stage::Received);
                None
            }
            (_, _, Answer::Refused(why)) => return Err(why),
            _ => return Err("the chain does not have it".into()),
        };
        let has_ended = next.is_none();
        self.step = next.unwrap_or_default();
        if has_ended {
            self.end_round(moved, now);
        }
        Ok(has_ended)
    }

    fn track(&mut self, sequences: std::ops::Range<u64>, now: Mono) {
        let packet = Packet { seen_at: now, stage: Stage::Sent, waited: 0 };
        // The newest always find room: they show whether the channel is served.
        self.tracked.extend(sequences.rev().take(MOST_PACKETS).map(|sequence| (sequence, packet)));
        let excess = self.tracked.len().saturating_sub(MOST_PACKETS);
        for sequence in self.tracked.keys().copied().skip(PAGE).take(excess).collect::<Vec<_>>() {
            self.tracked.remove(&sequence);
        }
    }

    /// However old it is, it does not count as undeliverable.
    pub const fn resume(&mut self, sequence: u64) {
        self.resumed = Some(sequence);
    }

    /// The packets after it show whether the channel is served.
    fn take_up_resumed(&mut self, now: Mono) {
        let Some(sequence) = self.resumed.take().filter(|sequence| *sequence < self.next) else { return };
        let tracked_from = self.tracked.keys().next().copied().unwrap_or(self.next);
        self.track(sequence..tracked_from, now);
        let waited = LOOK_BACK[LOOK_BACK.len() - 1];
        self.tracked.insert(sequence, Packet { seen_at: now, stage: Stage::Sent, waited });
    }

    fn check_commitments(&self) -> Option<Step> {
        (!self.tracked.is_empty()).then_some(Step::Commitments)
    }

    /// The past shows a new process what the one before knew. Returns the next look back, if one is left.
    fn note_past(&mut self, place: usize, answer: &Answer, now: Mono) -> Option<Step> {
        const LAST: usize = LOOK_BACK.len() - 1;
        let then = match answer {
            Answer::Sequence(then) => *then,
            Answer::NotFound => 1,
            _ if place < LAST => return Some(Step::LookBack(place + 1)),
            _ => return None,
        };
        if self.tracked.is_empty() {
            self.track(then..self.next, now);
        }
        if place < LAST && !self.tracked.is_empty() {
            return Some(Step::LookBack(LAST));
        }
        self.tracked.range_mut(..then).for_each(|(_, packet)| packet.waited = LOOK_BACK[LAST]);
        None
    }

    fn note_commitments(&mut self, asked: &[u64], committed: &[u64]) -> Option<Step> {
        for sequence in asked {
            if !committed.contains(sequence) {
                self.completed = self.completed.max(*sequence);
                let packet = self.tracked.remove(sequence);
                self.note_progress(packet);
            } else if let Some(packet) = self.tracked.get_mut(sequence).filter(|of| of.stage == Stage::Sent) {
                packet.stage = Stage::Committed;
            }
        }
        if self.list_page().any(|sequence| self.tracked[&sequence].stage == Stage::Sent) {
            return Some(Step::Commitments);
        }
        self.list_suspects().next().map(|_| Step::Unreceived)
    }

    fn advance(&mut self, sequences: &[u64], stage: Stage) {
        for sequence in sequences {
            let Some(packet) = self.tracked.get_mut(sequence).filter(|packet| packet.stage != stage) else {
                continue;
            };
            let before = *packet;
            packet.stage = stage;
            if before.stage != Stage::Committed {
                packet.waited = 0;
                self.note_progress(Some(before));
            }
        }
    }

    /// A relayer that delivers a late packet works, also while it clears a long backlog.
    fn note_progress(&mut self, moved_on: Option<Packet>) {
        if moved_on.is_some_and(|packet| packet.waits_for_the_relayer() && packet.waited > PACKET_IS_LATE_AFTER) {
            self.tracked.values_mut().for_each(|packet| packet.waited = 0);
        }
    }

    fn end_round(&mut self, moved: [u64; 2], now: Mono) {
        let (last, before) = self.last_round.replace((now, moved)).unwrap_or((now, moved));
        let time = moved[0].saturating_sub(before[0]).min(moved[1].saturating_sub(before[1]));
        // Without later traffic, an undeliverable packet looks like a relayer that has stopped.
        let completed = self.completed;
        self.tracked.retain(|sequence, packet| {
            if packet.seen_at <= last {
                packet.waited += time;
            }
            now.since(packet.seen_at) < OLD_AFTER || (*sequence > completed && packet.stage != Stage::Received)
        });
    }

    pub fn read_at(&self) -> Option<Mono> {
        self.last_round.map(|(at, _)| at)
    }

    pub fn is_empty(&self) -> bool {
        self.tracked.is_empty()
    }

    pub fn count_waiting(&self) -> usize {
        self.tracked.values().filter(|packet| !matches!(packet.stage, Stage::Sent | Stage::Received)).count()
    }

    pub fn find_longest(&self) -> Option<Longest> {
        let waiting = self.list_page().map(|sequence| (sequence, self.tracked[&sequence]));
        let describe = |(sequence, packet): (u64, Packet)| Longest {
            waited: packet.waited,
            sequence: std::cmp::Reverse(sequence),
            is_acknowledged: packet.stage == Stage::Acknowledged,
        };
        waiting.filter(|(_, packet)| packet.waits_for_the_relayer()).map(describe).max()
    }
}

impl Packet {
    const fn waits_for_the_relayer(self) -> bool {
        matches!(self.stage, Stage::Unreceived | Stage::Acknowledged)
    }
}
