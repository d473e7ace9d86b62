//! The restart of a node that serves nothing, where too few others are left to show that it is at fault.
//!
//! Such a restart costs no capacity. The first is a trial: if it helps, the pods that failed with that one follow together, and
//! otherwise none of them does.

use super::{checks, overload};
use crate::{
    facts::{Blocked, Pace, Trial},
    plan::{Facts, ledger},
    signal::Signal,
};

pub(crate) fn telemetry_lost(facts: &Facts<'_>) -> Option<Blocked> {
    let serves_nothing = is_certainly_silent(facts)
        || does_not_attest(facts)
        || may_try_one_that_stands(facts)
        || is_certainly_idle(facts);
    let lost = checks::telemetry_lost(facts).filter(|_| !(serves_nothing && may_try(facts)));
    lost.or_else(|| cut_off(facts))
}

/// The answers of references say nothing about the path to a pod. Those of its siblings do.
fn cut_off(facts: &Facts<'_>) -> Option<Blocked> {
    if !facts.target.cut_off || facts.fleet.healthy_others > 0 || facts.target.by_hand || !is_silent(facts) {
        return None;
    }
    Blocked::because(
        "the pod is ready, and no connection of Mainstay reaches it: check NetworkPolicies; if the node hangs, delete the \
         pod yourself",
    )
}

pub(crate) fn min_healthy(facts: &Facts<'_>) -> Option<Blocked> {
    let serves_nothing = is_certainly_silent(facts)
        || may_try_one_that_stands(facts)
        || is_idle_signer(facts)
        || does_not_attest(facts)
        || is_certainly_idle(facts)
        || (facts.fleet.healthy_others > 0 && (stands(facts) || misses_signatures(facts) || is_silent(facts)));
    checks::min_healthy(facts).filter(|_| facts.policy.written.min_healthy || !(serves_nothing && may_try(facts)))
}

/// With no other voter, the last answer of a hung node is all that is known about the chain.
pub(crate) fn network_stalled(facts: &Facts<'_>) -> Option<Blocked> {
    let chain = facts.chain;
    // The one restart during a halt. A sequencer that answers well may have been stopped, but a validator has to hang.
    if chain.needs_target
        && (facts.target.hung || !is_silent(facts))
        && crate::plan::current_record(facts).restarts == 0
    {
        return checks::joined_network_stalled(facts);
    }
    let has_moved = (facts.target.hung && chain.moved_at_last_answer) || is_idle_signer(facts);
    if !chain.known && chain.witnessed_halt.is_none() && has_moved {
        return checks::joined_network_stalled(facts);
    }
    checks::network_stalled(facts)
}

/// A sequencer for which all others wait, or on request a full node. The guard `NetworkStalled` requires that references advance.
fn may_try_one_that_stands(facts: &Facts<'_>) -> bool {
    let is_wanted = facts.policy.escalation.restart.is_some_and(|restart| restart.trial_if_all_stand)
        && facts.policy.serves_clients()
        && !facts.network.references.is_empty();
    (is_wanted || facts.chain.needs_target) && stands(facts)
}

fn stands(facts: &Facts<'_>) -> bool {
    facts.target.health.firing().any(|finding| finding.signal == Some(Signal::Head))
}

/// Whether a trial or the chain's commits have shown that it is at fault, or it answers and says itself that it does no work. Nodes that all stand at one
/// height share a bad block or a missed upgrade.
fn is_certainly_idle(facts: &Facts<'_>) -> bool {
    let past = &facts.target.past;
    past.trial == Trial::Passed
        || (past.trial == Trial::Unrelated && facts.policy.reads_commits() && misses_signatures(facts))
        || (past.is_idle && !facts.policy.follows_the_chain() && !is_silent(facts))
}

/// A machine that takes connections for a pod is alive, so a restart there is worth a trial.
pub(crate) fn correlated(facts: &Facts<'_>) -> Option<Blocked> {
    let is_reached = facts.target.hung || !is_silent(facts);
    let is_tried = facts.target.past.is_idle && is_reached && may_try(facts);
    checks::correlated(facts).filter(|_| !is_tried).or_else(|| overload::shared(facts))
}

/// Whether it imports blocks that others have signed, and signs none.
fn is_idle_signer(facts: &Facts<'_>) -> bool {
    facts.target.pace == Some(Pace::InStepWithoutSigning)
}

/// A validator client counts its own attestations, so that needs no healthy sibling as evidence.
fn does_not_attest(facts: &Facts<'_>) -> bool {
    facts.policy.counts_attestations() && misses_signatures(facts)
}

fn misses_signatures(facts: &Facts<'_>) -> bool {
    facts.target.health.firing().any(|finding| finding.signal == Some(Signal::LastSignedAge))
}

/// Whether its silence needs no healthy sibling as evidence.
fn is_certainly_silent(facts: &Facts<'_>) -> bool {
    facts.target.hung || facts.target.down || (facts.fleet.overloaded && facts.target.past.is_dead)
}

fn is_silent(facts: &Facts<'_>) -> bool {
    facts.target.health.firing().any(|finding| finding.signal == Some(Signal::Reachable))
}

fn may_try(facts: &Facts<'_>) -> bool {
    let target = facts.target;
    let mut locks =
        facts.ledger.seats.iter().filter(|lock| {
            lock.policy.uid == facts.policy.id.uid && !target.outranks.contains(&lock.remediation.uid)
        });
    let is_alone = !locks.any(|lock| ledger::limits_others(lock) && lock.slot != target.slot);
    match target.past.trial {
        Trial::Passed => true,
        // Work after the last trial shows another fault. In an overload every pod works now and then, so there the
        // process has to be shown dead as well.
        Trial::Unrelated if !facts.fleet.overloaded || target.past.is_dead => is_alone,
        Trial::Unrelated | Trial::Open => is_alone && facts.fleet.trial_allowed,
    }
}
