//! What is being done about each replica that does not work. A page waits for a repair, but only for so long.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_resources::{NodeRemediation, Phase, policy::Mode, reported::Cause};

use super::{Outages, review::has_paged};
use crate::{
    facts::{Pace, SyncFacts},
    health::HealthState,
    journal::{Journal, acted_at, changed_at},
    plan::{Decided, Decision, Guard, Obstacle, Refusal, Step, steps::standby},
    policy::{self, LONGEST_PATIENCE, Policy},
    signal::{Now, Server},
    snapshot::{PolicySnapshot, Target},
};

/// A remediation that has not begun to act after this long is no repair (milliseconds).
const BEGINS_WITHIN: u64 = 60_000;

/// From the end of a verification to the decision about the next step (milliseconds).
const NEXT_STEP_WITHIN: u64 = 15_000;
/// A verification is longer by the time in which the old pod ends. No page waits for more than the usual one (milliseconds).
const USUAL_GRACE: u64 = 30_000;

/// For so much longer than the patience of its role, a pod waits for the restart of another without a page (milliseconds).
const TRIAL_ENDS_WITHIN: u64 = 30_000;
/// A state sync that has no block after this time (milliseconds) may have found no snapshot.
const STATE_WITHIN: u64 = 3_600_000;

/// What is being done about a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Handling {
    /// A step is under way.
    Repairing,
    /// A restart has been verified for longer than any outage may last.
    Verifying,
    /// It is the standby to which a step has just moved the work.
    TakingOver,
    /// A remediation asks a person about it, or is about to send a page.
    Alerted,
    Blocked(Obstacle),
    #[default]
    Nothing,
}

/// What is being done about each replica for which anything is. `journal`: the remediations of the policy; `all`: those of all policies.
pub(super) fn list_handling<'a>(
    snapshot: &PolicySnapshot,
    decided: &'a [Decided<'_>],
    (journal, all): (Journal<'a>, Journal<'_>),
    outages: &Outages,
    now: Now,
) -> BTreeMap<&'a str, Handling> {
    let mut handling = BTreeMap::new();
    for Decided { target, decision, .. } in decided {
        let found = match decision {
            Decision::Proposed(proposal) if proposal.step == Step::Pull => continue,
            Decision::Proposed(proposal) if proposal.step == Step::Page => Handling::Alerted,
            Decision::Proposed(_) => Handling::Repairing,
            _ if standby::is_taking_over(&snapshot.policy, &target.pod, journal) => Handling::TakingOver,
            Decision::Nothing => continue,
            Decision::Refused(refusal)
                if awaits_trial(all, snapshot, target, refusal, now)
                    || tries_partner(all, &snapshot.policy, target, now) =>
            {
                Handling::Repairing
            }
            Decision::Refused(refusal) => Handling::Blocked(refusal.to_obstacle(&snapshot.policy, &target.facts)),
        };
        handling.insert(target.facts.slot.as_str(), found);
    }
    for entry in journal {
        let replica = entry.spec.target.slot.as_str();
        let Some(outage) = outages.of(replica) else { continue };
        let created = entry.metadata.creation_timestamp.as_ref().map_or(now.server, Server::of);
        // An approval may come long after the creation.
        let is_untaken = entry.phase() == Phase::Pending
            || (entry.phase() == Phase::Acting && snapshot.policy.mode != Mode::Approve);
        let is_stuck = is_untaken && now.server.since(created) > BEGINS_WITHIN;
        let step = Step::of(&entry.spec.action);
        if step.resizes() {
            if is_repaired_by_resize(snapshot, entry, now) {
                handling.insert(replica, Handling::Repairing);
            }
        } else if entry.phase() == Phase::AwaitingApproval
            || (outage.is_paged() && has_paged(entry, outage, now))
            || (step == Step::Page && !entry.phase().is_final() && !is_stuck)
        {
            handling.insert(replica, Handling::Alerted);
        } else if !entry.phase().is_final()
            && !is_stuck
            && !matches!(handling.get(replica), Some(Handling::Alerted))
        {
            // A shorter verification ends by itself now, and the next step may follow.
            let is_long = (step.spec().timing)(&entry.spec.action).is_some_and(|of| of.within > LONGEST_PATIENCE);
            let patience = LONGEST_PATIENCE + if is_long { 0 } else { USUAL_GRACE + NEXT_STEP_WITHIN };
            let restarted_at =
                acted_at(entry).filter(|_| step.spec().replaces_the_pod || step.changes_the_image());
            // A validator that has caught up and still misses blocks will not recover by more waiting.
            let new_pod =
                snapshot.targets.iter().find(|of| of.facts.slot == replica && of.pod.has_started_since(entry));
            let cannot_start = snapshot.targets.iter().any(|target| {
                let (facts, pod) = (&target.facts, &target.pod);
                let is_new = pod.has_started_since(entry) || pod.uid != entry.spec.target.uid;
                facts.slot == replica
                    && is_new
                    && ((pod.node.is_none() && now.mono.since(facts.first_seen) >= NEXT_STEP_WITHIN)
                        || pod.waiting_reason == "CrashLoopBackOff")
            });
            let patience = match new_pod {
                _ if cannot_start => policy::patience(snapshot.policy.role),
                Some(target) if target.facts.pace == Some(Pace::InStepWithoutSigning) => {
                    policy::patience(snapshot.policy.role)
                }
                // It has missed two epochs already, and a client with several keys attests well within this time.
                Some(target) if target.role.signing.owes_attestation => 2 * policy::patience(snapshot.policy.role),
                _ => patience,
            };
            let patience =
                if step == Step::Resync && fetches_state(snapshot, entry) { STATE_WITHIN } else { patience };
            let is_late = restarted_at.is_some_and(|at| now.server.since(at) >= patience);
            handling.insert(replica, if is_late { Handling::Verifying } else { Handling::Repairing });
        } else if has_just_failed(entry, now)
            && let Some(next) = handling.get_mut(replica)
            && matches!(next, Handling::Blocked(_))
            && (step == Step::Resync || awaits_lock(decided, replica) || !snapshot.policy.needs.is_empty())
        {
            *next = Handling::Repairing;
        }
    }
    handling
}

/// Whether only the restart of a sibling or a partner keeps it waiting, and has not for long. Its own may follow.
fn awaits_trial(
    all: Journal<'_>,
    snapshot: &PolicySnapshot,
    target: &Target,
    refusal: &Refusal,
    now: Now,
) -> bool {
    let (policy, facts) = (&snapshot.policy, &target.facts);
    let lost = target.find_end_of_work().map(|at| now.mono.since(at));
    let has_time = lost.is_some_and(|lost| lost < policy::patience(policy.role) + TRIAL_ENDS_WITHIN);
    let restarts = |name: &String| {
        all.iter().any(|entry| {
            entry.spec.action.restart.is_some()
                && !entry.phase().is_final()
                && (entry.metadata.namespace.as_ref(), &entry.spec.policy.name)
                    == (Some(&policy.id.namespace), name)
        })
    };
    let passes = |guard| match guard {
        Guard::MinHealthy | Guard::MaxConcurrent | Guard::TelemetryLost | Guard::Correlated => {
            restarts(&policy.id.name)
        }
        Guard::Dependency => {
            facts.dependency.as_ref().is_some_and(|of| of.until.is_some() || restarts(&of.policy))
        }
        _ => false,
    };
    let mut guards = refusal.results.iter().filter(|result| result.held.is_some()).map(|result| result.guard);
    // The patience of a full node leaves enough time.
    refusal.step == Some(Step::Restart)
        && facts.past.is_idle
        && !policy.serves_clients()
        && has_time
        && guards.all(passes)
}

/// Whether its own restart has failed, and that of a pod which it needs has just begun.
fn tries_partner(all: Journal<'_>, policy: &Policy, target: &Target, now: Now) -> bool {
    let is_trial = |entry: &Arc<NodeRemediation>| {
        let created = entry.metadata.creation_timestamp.as_ref().map(Server::of);
        entry.spec.action.restart.is_some()
            && entry.metadata.namespace.as_ref() == Some(&policy.id.namespace)
            && policy.needs.iter().any(|need| need.policy == entry.spec.policy.name)
            && created.is_some_and(|at| now.server.since(at) < 2 * TRIAL_ENDS_WITHIN)
    };
    target.facts.restart_has_failed && !policy.needs.is_empty() && all.iter().any(is_trial)
}

/// Whether its node has no block yet and shows no progress, as in a state sync, while another pod does the work.
fn fetches_state(snapshot: &PolicySnapshot, entry: &NodeRemediation) -> bool {
    let targets = || snapshot.targets.iter().map(|target| &target.facts);
    targets().any(|of| of.health.kind == HealthState::Healthy)
        && targets().any(|of| of.slot == entry.spec.target.slot && of.syncing && of.sync == SyncFacts::Nothing)
}

/// A resize that has not helped within the longest patience hides no outage, nor does one that is about something else.
fn is_repaired_by_resize(snapshot: &PolicySnapshot, entry: &NodeRemediation, now: Now) -> bool {
    let mut targets = snapshot.targets.iter().filter(|target| target.facts.slot == entry.spec.target.slot);
    let is_short = |cause| matches!(cause, Cause::DiskFull | Cause::OutOfMemory | Cause::Starting);
    let created = entry.metadata.creation_timestamp.as_ref().map_or(now.server, Server::of);
    !entry.phase().is_final()
        && entry.spec.action.pull.is_none()
        && now.server.since(acted_at(entry).unwrap_or(created)) < LONGEST_PATIENCE
        && targets.any(|of| of.facts.outage.diagnosis.as_ref().is_some_and(|found| is_short(found.cause)))
}

/// Its concurrency lock is released only after its end is written.
fn has_just_failed(entry: &NodeRemediation, now: Now) -> bool {
    entry.phase() == Phase::Failed && changed_at(entry).is_some_and(|at| now.server.since(at) < NEXT_STEP_WITHIN)
}

fn awaits_lock(decided: &[Decided<'_>], replica: &str) -> bool {
    decided.iter().any(|Decided { target, decision, .. }| {
        target.facts.slot == replica
            && matches!(decision, Decision::Refused(refusal) if refusal.guard == Guard::MaxConcurrent)
    })
}
