//! How far a process has come with its start. A restart would begin a scan, a replay or a migration again, so there is one rule
//! for all roles: a process that has not worked since its start is left alone while anything shows that it advances. If nothing
//! can show that, it gets the time that its software may need.

use super::{Fleet, PolicyEntry, TargetEntry, seen::sync, snapshot::has_head};
use crate::{
    health::HealthState,
    plan::steps::Right,
    policy::{Policy, SourceKind},
    signal::{
        Fault, Mono, Server, Signal,
        metrics::{ATTESTATIONS, START_PROGRESS},
    },
    snapshot::{Start, SyncFacts},
    work::{PAUSE, WORKS_WITHIN},
};

/// By then the lines about its last block no longer count as progress (milliseconds).
const STANDS_AFTER: u64 = 6 * 60_000;
/// A number that shows the progress of a start may stand for this long (milliseconds).
const COUNTS_WITHIN: u64 = 3 * 60_000;
/// The REST API of Hermes 1.13 holds every request until the chains are scanned (`spawn_supervisor_tasks`), which takes ten
/// minutes or more on large ones (its issue 1536).
const LONGEST_SCAN: u64 = 30 * 60_000;

impl Fleet {
    pub(super) fn find_start(
        &self,
        entry: &PolicyEntry,
        target: &TargetEntry,
        now: Mono,
        server: Server,
    ) -> Start {
        let (policy, pod, answers) = (&entry.policy, &target.pod, &target.answers);
        let fault = target.state.latest_values.fault;
        let progress = target.find_progress(policy, now).map(Start::Progresses);
        if let Some(until) = target.find_end_of_scan(policy, now, server) {
            return progress.unwrap_or(Start::Unseen(Some(until)));
        }
        if !entry.answers.has_been_open(pod) && fault != Some(Fault::Hung) && !pod.is_pending() {
            return Start::NoPodHasAnswered;
        }
        progress.unwrap_or_else(|| match answers.start(pod, fault) {
            Start::Done if !self.is_granted(Right::Logs) && target.may_migrate(policy, now) => Start::Unseen(None),
            Start::Done => {
                let answer = answers.find_answer_deadline(pod, policy, target.state.health());
                let end = answer.max(target.find_work_deadline(policy));
                end.filter(|end| now < *end).map_or(Start::Done, Start::JustOpened)
            }
            start => start,
        })
    }
}

impl TargetEntry {
    /// Whether its present process has done the work of its role. Health alone does not show that for a node, whose head
    /// may be the one that it has stored.
    fn has_finished_start(&self, policy: &Policy) -> bool {
        if has_head(policy, self) {
            let was_over = self.answers.is_resumed && self.has_worked_before && !self.answers.saw_start;
            self.run.has_imported() || was_over || self.has_awaited_irregular_block()
        } else {
            self.has_worked() && self.state.latest_values.last_known(ATTESTATIONS).all(|count| count.micros > 0)
        }
    }

    /// Whether its present process has worked, and is dead now. One that keeps dying counts as unreliable, and so is never seen to be
    /// healthy.
    pub(super) fn has_worked_and_died(&self, entry: &PolicyEntry, now: Mono) -> bool {
        let signed_at = entry.signatures.find_last_signature(self);
        let stops_the_work = |signal| matches!(signal, Some(Signal::Reachable | Signal::LastSignedAge));
        self.answers.have_ended(now)
            && (!has_head(&entry.policy, self) || self.run.has_imported())
            && signed_at.is_none_or(|at| Some(at) > self.answers.first)
            && self.state.health().firing().any(|finding| stops_the_work(finding.signal))
    }

    /// Whether it has been level with a chain whose next block may take hours.
    fn has_awaited_irregular_block(&self) -> bool {
        let was_level = self.answers.first.is_some_and(|first| self.healthy_at >= first.plus(WORKS_WITHIN))
            || (self.answers.is_resumed && self.has_worked_before);
        self.state.latest_values.heads.is_irregular && was_level
    }

    /// The next process of Mainstay cannot count the blocks that a node has imported. It learns from this that the start is over.
    pub(super) fn note_end_of_start(&mut self) {
        let works = self.answers.last.is_some() && self.state.health().kind == HealthState::Healthy;
        self.answers.saw_start &= !(works && self.run.has_imported());
    }

    /// Until when its log or a number shows that it gets on with its start, or with a sync in which its head stands.
    pub(super) fn find_progress(&self, policy: &Policy, now: Mono) -> Option<Mono> {
        let values = &self.state.latest_values;
        let is_starting = !self.has_finished_start(policy);
        let stands = values.last_rise(Signal::Head).is_none_or(|at| now.since(at) >= STANDS_AFTER);
        // Later lines are about its blocks, its packets or its work in the background.
        let lines_count = (is_starting && self.run.first_event_at.is_none())
            || (stands && sync(values, policy.limits.evidence_max_age, now).0);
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
        let rank = self.state.latest_values.rank_of(Signal::Reachable)?;
        let source = policy.sources.get(usize::from(rank).checked_sub(1)?)?;
        let holds_requests = self.answers.last.is_none() && self.answers.hung_since.is_some();
        let left = LONGEST_SCAN.checked_sub(server.since(self.pod.running_since?))?;
        (matches!(source.kind, SourceKind::Hermes(_)) && holds_requests).then(|| now.plus(left))
    }

    /// Whether a node has shown no block and no other progress since its start. A migration may take hours, and only its log
    /// tells it from a fault.
    fn may_migrate(&self, policy: &Policy, now: Mono) -> bool {
        let (_, progress) = sync(&self.state.latest_values, policy.limits.evidence_max_age, now);
        let has_synced = matches!(progress, SyncFacts::MovedAt(at) if Some(at) > self.answers.first.map(|first| first.plus(PAUSE)));
        has_head(policy, self) && self.answers.saw_start && !self.has_finished_start(policy) && !has_synced
    }

    /// Packets and feeds grow late during a start, so a process without a head needs some time from its first answer on.
    fn find_work_deadline(&self, policy: &Policy) -> Option<Mono> {
        let answers = &self.answers;
        let was_starting = answers.saw_start || answers.timed_out_at.is_some_and(|at| Some(at) < answers.first);
        let first = answers.first.filter(|_| was_starting && !answers.is_resumed && !self.has_worked())?;
        (!has_head(policy, self)).then(|| first.plus(WORKS_WITHIN.min(policy.limits.warm_up)))
    }
}
