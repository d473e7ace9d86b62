//! Whether the data of a node are what is wrong with it.

use mainstay_resources::{policy::ResyncCause, reported::Cause};

use crate::{
    facts::{Pace, Start, SyncFacts},
    plan::{Step, steps::Situation},
    policy::ResyncStep,
    signal::{Signal, kubernetes::KnownExit},
    snapshot::Target,
};

/// The speed of a sync is judged after this time (milliseconds).
const BEHIND_FOR: u64 = 30 * 60_000;
/// A node that imports blocks this long after its start (milliseconds) has got over its last exit.
const RECOVERED_AFTER: u64 = 2 * 60_000;
/// The kubelet no longer counts the exits before a run of this length (milliseconds).
const LONG_RUN: u64 = 10 * 60_000;

/// The kubelet has then tried for two and a half minutes, and the log has been read.
const FAILED_STARTS: u64 = 6;
/// Exits on a wrong state. The kubelet has then tried for over half a minute.
const REJECTIONS: u64 = 4;

/// What shows the cause.
#[derive(Clone, Copy, Debug)]
pub(super) enum Basis {
    /// The node's own lines and exits.
    Own,
    /// Those of other nodes.
    Hashes,
    Heads,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Found {
    pub cause: ResyncCause,
    pub basis: Basis,
    /// Whether it has no data yet, and so none to lose.
    pub lacks_data: bool,
    /// False after a single exit.
    pub is_certain: bool,
}

impl Found {
    /// Whether the data may be sound, so that they return if others do not help. A defect of the client rejects a block with the
    /// same words as a wrong state.
    pub const fn is_trial(self) -> bool {
        matches!(
            (self.cause, self.basis),
            (ResyncCause::Stalled, _) | (ResyncCause::WrongState, Basis::Own | Basis::Heads)
        )
    }
}

/// With its evidence.
pub(super) fn find(situation: &Situation<'_>, step: &ResyncStep, target: &Target) -> Option<(String, Found)> {
    let diagnosis = situation.diagnose(target).filter(|_| !target.pod.terminating)?;
    let (health, is_restarted) = (&target.facts.health, situation.follows_failed_restart(target));
    let logged = target.logged_cause().filter(|logged| logged.cause == diagnosis.cause && !logged.is_guess);
    let container = situation.snapshot.policy.node_container(&target.pod);
    // An init container that fails has a wrong setting, or a bad download.
    let has_exited = container.is_some_and(|of| of.failed_at.is_some() && of.failed_at == target.pod.exited_at);
    let exit = target.pod.known_exit.filter(|exit| exit.cause == diagnosis.cause && !exit.is_guess);
    let ends_so = has_exited && (exit.is_some() || logged.is_some_and(|logged| logged.has_exited));
    let lacks_data = exit.is_some_and(KnownExit::lacks_data) || logged.is_some_and(|logged| logged.lacks_data);
    let fires = |signal| health.firing().any(|of| of.signal == Some(signal) && !of.clearing);
    let has_no_restart = situation.snapshot.policy.escalation.restart.is_none();
    let lacks_data = ends_so && lacks_data;
    // A probe or the kernel that kills a container says nothing about its data.
    let crashes = has_exited
        && container.is_some_and(|node| {
            (is_restarted || node.exits >= FAILED_STARTS)
                && node.exit_code.is_some_and(crate::signal::kubernetes::is_own_failure)
        });
    let may_be_the_data = diagnosis.is_guess && matches!(diagnosis.cause, Cause::DataCorrupt | Cause::WrongState);
    let (cause, basis) = match diagnosis.cause {
        _ if lacks_data => (ResyncCause::Behind, Basis::Own),
        Cause::DataCorrupt if ends_so || (logged.is_some() && (fires(Signal::Head) || is_restarted)) => {
            (ResyncCause::DataCorrupt, Basis::Own)
        }
        Cause::WrongState if ends_so => (ResyncCause::WrongState, Basis::Own),
        Cause::WrongState if fires(Signal::AppHash) || fires(Signal::BlockHash) => {
            (ResyncCause::WrongState, Basis::Hashes)
        }
        // A process that rejects a block and keeps running may only have a bad cache, or peers on another chain.
        Cause::WrongState if logged.is_some() && (is_restarted || (has_no_restart && fires(Signal::Head))) => {
            (ResyncCause::WrongState, Basis::Heads)
        }
        Cause::Behind if is_hopelessly_behind(situation, step, target) => (ResyncCause::Behind, Basis::Heads),
        cause if crashes && (cause == Cause::Unknown || may_be_the_data) => (ResyncCause::Stalled, Basis::Own),
        cause if is_restarted && (cause == Cause::Stalled || may_be_the_data) => {
            (ResyncCause::Stalled, Basis::Heads)
        }
        _ => return None,
    };
    let ends_so = ends_so || matches!((cause, basis), (ResyncCause::Stalled, Basis::Own));
    let runs_for = container.and_then(|of| of.running_since).map(|since| situation.now.server.since(since));
    let advances = situation.now.mono.since(target.facts.head_risen_at) < RECOVERED_AFTER;
    if ends_so && runs_for > Some(RECOVERED_AFTER) && advances {
        return None;
    }
    // One that reports no block yet may read its data before it does, as op-node does for an hour.
    let starts = matches!(target.facts.start, Start::Progresses(_))
        || (cause == ResyncCause::Stalled && target.facts.sync == SyncFacts::Nothing);
    if starts && !ends_so {
        return None;
    }
    let last_run = container.and_then(|node| Some(node.failed_at?.since(node.failed_start?))).unwrap_or(0);
    // Restarts of last month say nothing about the next start.
    let repeats = target.pod.restarts >= 2 && last_run < LONG_RUN;
    // Meanwhile the other nodes reach that block, and show whether their release accepts it.
    let is_early = cause == ResyncCause::WrongState && container.is_some_and(|node| node.exits < REJECTIONS);
    let keeps_ending =
        runs_for.is_none() && !is_early && (repeats || target.pod.waiting_reason == "CrashLoopBackOff");
    // Each start of the container would else withdraw the resync. One that gets further may have been repaired.
    let is_decided = situation.entries_of(target, Step::Resync).any(|entry| !entry.phase().is_final())
        && runs_for <= Some(2 * last_run + 1_000);
    let is_certain = !ends_so || keeps_ending || is_decided;
    step.causes.contains(&cause).then_some((diagnosis.evidence, Found { cause, basis, lacks_data, is_certain }))
}

/// Not in a sync that downloads the state first: there the head says nothing about the time that is left.
fn is_hopelessly_behind(situation: &Situation<'_>, step: &ResyncStep, target: &Target) -> bool {
    let within = step.within.as_millis();
    let mut lags = target.facts.health.firing().filter(|of| of.signal == Some(Signal::HeadLag));
    let gains_nothing = matches!(target.facts.pace, Some(Pace::FallsBehind(_)));
    lags.any(|of| situation.now.mono.since(of.breach_since) >= BEHIND_FOR)
        && target.facts.sync == SyncFacts::Head
        && target.lag.map(|lag| lag.saturating_mul(situation.scope.block_time())) > Some(within)
        && (gains_nothing
            || situation
                .member(target)
                .micros(Signal::SyncRemaining)
                .is_some_and(|time| time / 1_000 > within.into()))
}
