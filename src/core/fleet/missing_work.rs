//! What keeps a target from being healthy although no rule breaches.

use mainstay_resources::{
    policy::{Role, Severity},
    reported::Cause,
};

use super::{TargetEntry, feed};
use crate::{
    policy::Policy,
    signal::{Mono, Signal},
};

/// A source and its poll note the time a moment apart (milliseconds).
const MARGIN: i128 = 1_000;
/// A relayer shows its work this soon after its first answer (milliseconds).
const RELAYS_WITHIN: u64 = 90_000;

pub(super) fn missing_work(policy: &Policy, target: &TargetEntry) -> Option<&'static str> {
    if target.need_fails && !policy.needs.is_empty() && !policy.votes() {
        Some("a pod that it needs fails")
    } else if target.misses_with_many {
        Some("it has stopped voting, and so has at least 5% of the stake: see the announcements of the cluster")
    } else if policy.sources.is_empty() {
        (!target.pod.ready).then_some("its pod is not ready")
    } else {
        missing_delivery(policy, target).map(|(_, what)| what)
    }
}

/// What a validator, a relayer or an oracle has not done, with the likely cause.
pub(super) fn explain_missing_delivery(
    policy: &Policy,
    target: &TargetEntry,
    now: Mono,
) -> Option<(Cause, &'static str)> {
    let is_new =
        policy.role == Role::Relayer && target.answers.first.is_some_and(|first| now.since(first) < RELAYS_WITHIN);
    missing_delivery(policy, target).map(|(cause, what)| (if is_new { Cause::Starting } else { cause }, what))
}

fn missing_delivery(policy: &Policy, target: &TargetEntry) -> Option<(Cause, &'static str)> {
    match policy.role {
        Role::Relayer => missing_relaying(policy, target),
        Role::Oracle if target.has_outdated_feed => Some((
            Cause::Upstream,
            "its feed cannot be judged: all references of the Network are behind its nodes",
        )),
        Role::Oracle => feed::is_late(policy, target).then_some((Cause::Stalled, "its feed is overdue")),
        Role::Validator => target.misses_often.then_some((Cause::Stalled, "it misses half of the blocks or more")),
        _ => None,
    }
}

/// What a relayer has not done since its first answer. Its ages count from Mainstay's first poll, so a new pod looks fine
/// although it does nothing.
fn missing_relaying(policy: &Policy, target: &TargetEntry) -> Option<(Cause, &'static str)> {
    let ages = [
        (Signal::RelayEventsAge, (Cause::Upstream, "it has not had an event from each of its chains yet")),
        (Signal::RelayBacklogAge, (Cause::Stalled, "it has not relayed its oldest packet yet")),
    ];
    let is_judged_by =
        |signal| policy.rules.iter().any(|rule| rule.signal == signal && rule.severity == Severity::Critical);
    let silence = target.state.latest_values.last_known(Signal::RelayEventsAge).next();
    let is_silent =
        silence.zip(target.relay_lags.longest_pause).is_some_and(|(age, most)| age.micros / 1000 > most.into());
    if is_silent && is_judged_by(Signal::RelayEventsAge) {
        return Some((
            Cause::Upstream,
            "it gets no events from a chain, and no reference shows whether that has halted",
        ));
    }
    let missing = ages.into_iter().find(|(signal, _)| is_judged_by(*signal) && has_only_grown(*signal, target));
    let lags = is_judged_by(Signal::RelayLag) && !target.relay_lags.has_kept_up();
    missing
        .map(|(_, what)| what)
        .or(lags.then_some((Cause::Upstream, "it has not kept up with each of its chains yet")))
}

/// Whether an age is at least the time for which the target has answered.
fn has_only_grown(age: Signal, target: &TargetEntry) -> bool {
    let known = target.state.latest_values.last_known(age).next().zip(target.answers.first);
    known.is_some_and(|(last, first)| last.micros / 1000 + MARGIN >= i128::from(last.until.since(first)))
}
