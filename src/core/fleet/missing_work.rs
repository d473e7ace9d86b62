//! What keeps a target from being healthy although no rule breaches.

use mainstay_resources::policy::{Role, Severity};

use super::{TargetEntry, feed};
use crate::{policy::Policy, signal::Signal};

/// A source and its poll note the time a moment apart (milliseconds).
const MARGIN: i128 = 1_000;

pub(super) fn missing_work(policy: &Policy, target: &TargetEntry) -> Option<&'static str> {
    if target.need_fails && !policy.needs.is_empty() && !policy.votes() {
        Some("a pod that it needs fails")
    } else if target.misses_with_many {
        Some("it has stopped voting, and so has at least 5% of the stake: see the announcements of the cluster")
    } else if policy.sources.is_empty() {
        (!target.pod.ready).then_some("its pod is not ready")
    } else if policy.role == Role::Relayer {
        missing_relaying(policy, target)
    } else {
        (policy.role == Role::Oracle && feed::is_late(policy, target)).then_some("its feed is overdue")
    }
}

/// What a relayer has not done since its first answer. Its ages count from Mainstay's first poll, so a new pod looks fine
/// although it does nothing.
fn missing_relaying(policy: &Policy, target: &TargetEntry) -> Option<&'static str> {
    let ages = [
        (Signal::RelayEventsAge, "it has not had an event from each of its chains yet"),
        (Signal::RelayBacklogAge, "it has not relayed its oldest packet yet"),
    ];
    let is_judged_by =
        |signal| policy.rules.iter().any(|rule| rule.signal == signal && rule.severity == Severity::Critical);
    let missing = ages.into_iter().find(|(signal, _)| is_judged_by(*signal) && has_only_grown(*signal, target));
    let lags = is_judged_by(Signal::RelayLag) && !target.relay_lags.has_kept_up();
    missing.map(|(_, what)| what).or(lags.then_some("it has not kept up with each of its chains yet"))
}

/// Whether an age is at least the time for which the target has answered.
fn has_only_grown(age: Signal, target: &TargetEntry) -> bool {
    let known = target.state.latest_values.last_known(age).next().zip(target.answers.first);
    known.is_some_and(|(last, first)| last.micros / 1000 + MARGIN >= i128::from(last.until.since(first)))
}
