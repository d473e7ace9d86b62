//! How far a process has come with its start. A restart would begin a scan, a replay or a migration again, so there is one rule
//! for all roles: a process that has not worked since its start is left alone while anything shows that it advances. If nothing
//! can show that, it gets the time that its software may need.

use std::time::Duration;

use super::{PolicyAnswers, Replica};
use crate::{
    facts::{Start, SyncFacts},
    health::{HealthState, PAUSE},
    pod::PodView,
    policy::{Policy, SYNC_PROGRESS, SourceKind},
    signal::{
        Fault, LastKnown, LatestValues, Mono, Now, Poll, Position, Server, Signal, Unknown,
        metrics::{ATTESTATIONS, START_PROGRESS},
    },
};

/// A sound process shows its work this soon (milliseconds) after its first answer, a packet, or a pause of its chain.
pub const WORKS_WITHIN: u64 = 90_000;
/// By then the lines about its last block no longer count as progress (milliseconds).
const STANDS_AFTER: u64 = 6 * 60_000;
/// A number that shows the progress of a start may stand for this long (milliseconds).
const COUNTS_WITHIN: u64 = 3 * 60_000;
/// The REST API of Hermes 1.13 holds every request until the chains are scanned (`spawn_supervisor_tasks`), which takes ten
/// minutes or more on large ones (its issue 1536).
const LONGEST_SCAN: u64 = 30 * 60_000;

/// The first may be a block that the process before had stored.
const RISES: u8 = 2;

/// What the node's container has shown since its last start. Health alone outlasts a restart with another image.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ContainerRun {
    pub started_at: Option<Server>,
    pub has_answered: bool,
    pub has_first_block: Option<bool>,
    pub head: Option<u64>,
    rises: u8,
    pub worked_at: Option<Mono>,
    /// When a relayer was first seen to have had an event of a chain.
    pub first_event_at: Option<Mono>,
}

impl ContainerRun {
    pub fn note(&mut self, poll: &Poll, health: HealthState) {
        let head = poll.whole(Signal::Head);
        self.has_answered = self.has_answered || head.is_some() || poll.whole(Signal::Reachable) == Some(1);
        self.has_first_block = poll.reported.has_first_block.or(self.has_first_block);
        if self.head.is_some() && head > self.head {
            self.rises = self.rises.saturating_add(1);
            if self.rises >= RISES && health == HealthState::Healthy {
                self.worked_at = Some(poll.asked_at);
            }
        }
        self.head = self.head.max(head);
        if poll.reported.positions.iter().any(|(_, position)| matches!(position, Position::Events(1..))) {
            self.first_event_at.get_or_insert(poll.observed_at);
        }
    }

    /// Call it with each new version of the pod.
    pub fn follow(&mut self, policy: &Policy, pod: &PodView) {
        let started_at = policy.node_container(pod).and_then(|container| container.running_since);
        if started_at != self.started_at {
            *self = Self { started_at, ..Self::default() };
        }
    }

    pub const fn has_imported(&self) -> bool {
        self.rises >= RISES
    }

    pub const fn has_worked(&self) -> bool {
        self.worked_at.is_some()
    }
}

/// How long the last start of a pod took that was seen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(default)]
pub struct StartTime {
    pub took: Duration,
    /// The restarts of its containers, and the first poll of a start that lasts.
    #[serde(skip)]
    running: Option<(u64, Mono)>,
    /// Those restarts when it last worked.
    #[serde(skip)]
    worked_after: Option<u64>,
}

impl StartTime {
    pub(super) fn note(&mut self, restarts: u64, (has_seen_start, works): (bool, bool), now: Mono) {
        if works {
            (self.running, self.worked_after) = (None, Some(restarts));
        } else if has_seen_start && self.worked_after != Some(restarts) {
            let (_, since) =
                *self.running.insert(self.running.filter(|(of, _)| *of == restarts).unwrap_or((restarts, now)));
            self.took = now.time_since(since);
        }
    }
}

impl Replica {
    /// `reads_logs`: whether Mainstay may, so that a migration would show.
    pub fn find_start(&self, policy: &Policy, of_policy: PolicyAnswers, reads_logs: bool, now: Now) -> Start {
        let (pod, answers, fault) = (&self.pod, &self.answers, self.values.fault);
        let progress = self.find_progress(policy, now.mono).map(Start::Progresses);
        if let Some(until) = self.find_end_of_scan(policy, now.mono, now.server) {
            return progress.unwrap_or(Start::Unseen(Some(until)));
        }
        if !of_policy.has_been_open(pod) && fault != Some(Fault::Hung) && !pod.is_pending() {
            return Start::NoPodHasAnswered;
        }
        progress.unwrap_or_else(|| match answers.start(pod, fault) {
            Start::Done if !reads_logs && self.may_migrate(policy, now.mono) => Start::Unseen(None),
            Start::Done => {
                let end =
                    answers.find_answer_deadline(pod, policy, &self.health).max(self.find_work_deadline(policy));
                end.filter(|end| now.mono < *end).map_or(Start::Done, Start::JustOpened)
            }
            start => start,
        })
    }

    /// Whether this pod ever has. Sources such as queries do not report `reachable`.
    pub fn has_answered(&self) -> bool {
        (self.answers.last.is_some() && self.answers.first.is_none())
            || self.values.peak(Signal::Reachable).is_some_and(|(most, _)| most > 0)
            || self.values.peak(Signal::Head).is_some()
    }

    /// Whether its process has not answered yet.
    pub(super) fn is_starting(&self) -> bool {
        self.answers.last.is_none() && self.values.rank_of(Signal::Reachable).is_some()
    }

    /// Relayers, signers and Ethereum's validator clients have no head of their own.
    pub fn has_head(&self, policy: &Policy) -> bool {
        policy.follows_the_chain()
            && policy.sources.iter().any(|source| source.kind.signals().contains(&Signal::Head))
            && self.values.latest(Signal::Head).is_none_or(|head| *head.value != Err(Unknown::Unsupported))
    }

    /// A stalled node is healthy until its second poll, so health alone does not show that a restart has helped.
    pub fn awaits_first_block(&self, policy: &Policy) -> bool {
        self.first_head.zip(self.values.peak(Signal::Head)).is_none_or(|(first, (highest, _))| highest <= first)
            && !self.has_worked_before
            && self.has_head(policy)
            && !self.values.heads.awaits_irregular_block()
    }

    /// Whether it reports that it syncs, and what shows the progress.
    pub fn find_sync(&self, policy: &Policy, now: Mono) -> (bool, SyncFacts) {
        sync(&self.values, policy.limits.evidence_max_age, now)
    }

    /// Whether its present process has been healthy.
    pub fn has_worked(&self) -> bool {
        self.answers.last.is_some()
            && self.healthy_at > Mono(0)
            && (self.answers.is_resumed || self.healthy_at >= self.answers.first.unwrap_or_default())
    }

    /// Whether its present process has done the work of its role. Health alone does not show that for a node, whose head
    /// may be the one that it has stored.
    fn has_finished_start(&self, policy: &Policy) -> bool {
        if self.has_head(policy) {
            let was_over = self.answers.is_resumed && self.has_worked_before && !self.answers.saw_start;
            self.run.has_imported() || was_over || self.has_awaited_irregular_block()
        } else {
            self.has_worked() && self.values.last_known(ATTESTATIONS).all(|count| count.micros > 0)
        }
    }

    /// Whether its present process has worked, and is dead now. One that keeps dying counts as unreliable, and so is never seen to be
    /// healthy. `signed_at`: the last signature of its key, if it has to sign.
    pub fn has_worked_and_died(&self, policy: &Policy, signed_at: Option<Mono>, now: Mono) -> bool {
        let stops_the_work = |signal| matches!(signal, Some(Signal::Reachable | Signal::LastSignedAge));
        self.answers.have_ended(now)
            && (!self.has_head(policy) || self.run.has_imported())
            && signed_at.is_none_or(|at| Some(at) > self.answers.first)
            && self.health.firing().any(|finding| stops_the_work(finding.signal))
    }

    /// Whether it has been level with a chain whose next block may take hours.
    fn has_awaited_irregular_block(&self) -> bool {
        let was_level = self.answers.first.is_some_and(|first| self.healthy_at >= first.plus(WORKS_WITHIN))
            || (self.answers.is_resumed && self.has_worked_before);
        self.values.heads.is_irregular && was_level
    }

    /// Until when its log or a number shows that it gets on with its start, or with a sync in which its head stands.
    pub fn find_progress(&self, policy: &Policy, now: Mono) -> Option<Mono> {
        let values = &self.values;
        let is_starting = !self.has_finished_start(policy);
        let stands = values.last_rise(Signal::Head).is_none_or(|at| now.since(at) >= STANDS_AFTER);
        // Later lines are about its blocks, its packets or its work in the background.
        let lines_count =
            (is_starting && self.run.first_event_at.is_none()) || (stands && self.find_sync(policy, now).0);
        let run = policy.node_container(&self.pod).and_then(|container| container.running_since);
        let logged = self.inspection.as_ref().and_then(|inspection| inspection.progress);
        let logged = logged.filter(|(of, _)| lines_count && Some(*of) == run).map(|(_, progress)| progress.until);
        let counted = values.last_known(START_PROGRESS).filter(|_| is_starting).map(|number| {
            // A relayer makes the same queries for the events that it gets.
            let changed_at = self.run.first_event_at.map_or(number.since, |first| first.min(number.since));
            // The first number may be old. The next ones show whether it changes.
            changed_at.plus(if Some(changed_at) > self.answers.first { COUNTS_WITHIN } else { PAUSE })
        });
        counted.chain(logged).max().filter(|until| now < *until)
    }

    /// For Hermes while its REST API has held every request since its start.
    fn find_end_of_scan(&self, policy: &Policy, now: Mono, server: Server) -> Option<Mono> {
        let rank = self.values.rank_of(Signal::Reachable)?;
        let source = policy.sources.get(usize::from(rank).checked_sub(1)?)?;
        let holds_requests = self.answers.last.is_none() && self.answers.hung_since.is_some();
        let left = LONGEST_SCAN.checked_sub(server.since(self.pod.running_since?))?;
        (matches!(source.kind, SourceKind::Hermes(_)) && holds_requests).then(|| now.plus(left))
    }

    /// Whether a node has shown no block and no other progress since its start. A migration may take hours, and only its log
    /// distinguishes it from a fault.
    fn may_migrate(&self, policy: &Policy, now: Mono) -> bool {
        let (_, progress) = self.find_sync(policy, now);
        let has_synced = matches!(progress, SyncFacts::MovedAt(at) if Some(at) > self.answers.first.map(|first| first.plus(PAUSE)));
        self.has_head(policy) && self.answers.saw_start && !self.has_finished_start(policy) && !has_synced
    }

    /// Packets and feeds grow late during a start, so a process without a head needs some time from its first answer on.
    fn find_work_deadline(&self, policy: &Policy) -> Option<Mono> {
        let answers = &self.answers;
        let was_starting = answers.saw_start || answers.timed_out_at.is_some_and(|at| Some(at) < answers.first);
        let first = answers.first.filter(|_| was_starting && !answers.is_resumed && !self.has_worked())?;
        (!self.has_head(policy)).then(|| first.plus(WORKS_WITHIN.min(policy.limits.warm_up)))
    }
}

/// Whether a target reports that it is syncing, and its progress, from answers of any source within the last `within`
/// milliseconds.
///
/// An earlier answer still counts after a missing one, as long as the target answers at all: a node in its first sync is
/// often too busy to. A progress of 0 does not count: Erigon's stages all stand at 0 while it downloads its snapshots.
fn sync(seen: &LatestValues, within: u64, now: Mono) -> (bool, SyncFacts) {
    let (heads, flags) = (seen.last_known(Signal::Head), || seen.last_known(Signal::Syncing));
    let heard = |known: LastKnown| now.since(known.until) <= within;
    let (answers, at_zero) = heads
        .fold((false, true), |(answers, at_zero), head| (answers || heard(head), at_zero && head.micros == 0));
    let syncing = flags().any(|flag| flag.micros != 0 && (answers || heard(flag)));
    let moved = seen.last_known(SYNC_PROGRESS).filter(|number| number.micros != 0);
    let moved_at = moved.map(|number| number.since).max();
    let progress = match moved_at {
        Some(moved_at) => SyncFacts::MovedAt(moved_at),
        None if answers && at_zero && (syncing || flags().next().is_none()) => SyncFacts::Nothing,
        None => SyncFacts::Head,
    };
    (syncing, progress)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::signal::Value;

    /// The time of a poll, the rank of its source, and the values.
    type Reported<'a> = (u64, u8, &'a [(Signal, Result<u64, Unknown>)]);

    fn reported(polls: &[Reported<'_>]) -> LatestValues {
        let mut latest_values = LatestValues::default();
        for (at, rank, values) in polls {
            let values = values.iter().map(|(signal, value)| (*signal, value.clone().map(Value::Whole))).collect();
            let poll = Poll { asked_at: Mono(*at), observed_at: Mono(*at), values, ..Poll::default() };
            latest_values.file(&poll, *rank, 15);
        }
        latest_values
    }

    fn sync_of(polls: &[Reported<'_>], now: u64) -> (bool, SyncFacts) {
        sync(&reported(polls), 30, Mono(now))
    }

    #[test]
    fn syncing_node_too_busy_to_answer_still_syncs() {
        let lost = |signal| (signal, Err(Unknown::NoAnswer));
        let first: &[_] = &[(Signal::Head, Ok(5)), (Signal::Syncing, Ok(1))];
        let busy = [(0, 1, first), (100, 1, &[(Signal::Head, Ok(5)), lost(Signal::Syncing)])];
        assert!(sync_of(&busy, 110).0);
        let silent = [(0, 1, first), (100, 1, &[lost(Signal::Head), lost(Signal::Syncing)])];
        assert!(sync_of(&silent, 30).0 && !sync_of(&silent, 110).0);
        let done = [(0, 1, first), (100, 1, &[(Signal::Head, Ok(9)), (Signal::Syncing, Ok(0))])];
        assert!(!sync_of(&done, 110).0);
    }

    #[test]
    fn progress_reported_by_any_source_counts() {
        let rpc: &[_] = &[(Signal::Head, Ok(0)), (Signal::Syncing, Ok(1)), (SYNC_PROGRESS, Ok(70))];
        let polls =
            [(0, 1, rpc), (0, 2, &[(SYNC_PROGRESS, Ok(3))]), (9, 1, rpc), (9, 2, &[(SYNC_PROGRESS, Ok(4))])];
        assert_eq!(sync_of(&polls, 10), (true, SyncFacts::MovedAt(Mono(9))));
        // A sync that starts over makes progress too.
        let anew = [(0, 1, rpc), (20, 1, &[(Signal::Head, Ok(0)), (SYNC_PROGRESS, Ok(1))])];
        assert_eq!(sync_of(&anew, 21).1, SyncFacts::MovedAt(Mono(20)));
    }

    #[test]
    fn first_sync_without_progress_values_is_not_stuck() {
        let unseen =
            |values: &[(Signal, Result<u64, Unknown>)]| sync_of(&[(0, 1, values)], 10).1 == SyncFacts::Nothing;
        assert!(unseen(&[(Signal::Head, Ok(0)), (Signal::Syncing, Ok(1))]), "state sync");
        assert!(unseen(&[(Signal::Head, Ok(0)), (Signal::Syncing, Ok(1)), (SYNC_PROGRESS, Ok(0))]), "snapshots");
        assert!(unseen(&[(Signal::Head, Ok(0)), (Signal::Syncing, Err(Unknown::Unsupported))]), "metrics alone");
        assert!(!unseen(&[(Signal::Head, Ok(0)), (Signal::Syncing, Ok(0))]), "it does not sync");
        assert!(!unseen(&[(Signal::Head, Ok(7)), (Signal::Syncing, Ok(1))]), "its head would show it");
        assert!(!unseen(&[(Signal::Head, Ok(0)), (Signal::Syncing, Ok(1)), (SYNC_PROGRESS, Ok(7))]));
        assert!(!unseen(&[(Signal::Head, Err(Unknown::NoAnswer)), (Signal::Syncing, Err(Unknown::NoAnswer))]));
    }

    #[test]
    fn container_has_worked_only_after_blocks_of_its_own() {
        let has_worked = |heads: &[u64], health| {
            let mut run = ContainerRun::default();
            for head in heads {
                run.note(
                    &Poll { values: vec![(Signal::Head, Ok(Value::Whole(*head)))], ..Poll::default() },
                    health,
                );
            }
            run.has_worked()
        };
        assert!(has_worked(&[7, 8, 9], HealthState::Healthy));
        assert!(!has_worked(&[7, 8, 8, 7, 8], HealthState::Healthy));
        assert!(!has_worked(&[7, 8, 9], HealthState::Unhealthy));
    }
}
