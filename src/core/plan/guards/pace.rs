//! What the guards about progress need to know: whether a restart would discard a sync, or interrupt a validator that signs.

use mainstay_resources::{
    Family,
    policy::{Role, Severity},
};

use crate::{
    facts::{Pace, SyncFacts},
    fleet::{Member, Scope},
    policy::Trigger,
    replica::Replica,
    signal::{Fault, Mono, Progress, Signal},
};

/// Whether it syncs, and what shows the progress. Agave reports that it is behind whether or not it catches up.
pub fn find_sync(target: Member<'_>) -> (bool, SyncFacts) {
    let ((syncing, progress), heads) = (target.find_sync(target.policy(), target.now()), &target.values.heads);
    let has_stopped =
        matches!(heads.progress(), Progress::Stands { .. }) && heads.was_near_the_head() == Some(true);
    let only_lags = target.policy().family == Family::Solana
        && (has_stopped || matches!(heads.trend(), Progress::Loses { .. }));
    (syncing && !only_lags, progress)
}

/// When its head last rose, or when it was first seen. A sync that starts over has time for its first progress.
pub fn find_last_rise(target: &Replica, syncing: bool) -> Mono {
    let values = &target.values;
    let reached_at =
        |(height, at): (u64, Mono)| values.heads.find_arrival_at(height).map_or(at, |first| first.min(at));
    if syncing { values.peak(Signal::Head).map(reached_at) } else { values.last_rise(Signal::Head) }
        .unwrap_or(target.known_since)
}

pub fn find_pace(target: Member<'_>, syncing: bool) -> Option<Pace> {
    let (scope, now) = (target.scope, target.now());
    let heavy = scope.network()?.chain.seen_from(&scope.policy.id.namespace).heavy_heights();
    if heavy.is_some_and(|heights| target.current(Signal::Head, now).is_some_and(|head| heights.contains(&head))) {
        return Some(Pace::HeavyBlock);
    }
    let loses_since = if let Progress::Loses { since } = target.values.heads.trend() { Some(since) } else { None };
    let by_signatures = scope.entry.signatures.pace(&target, scope.block_time(), now);
    by_signatures
        .filter(|pace| loses_since.is_none() || !matches!(pace, Pace::CatchesUp(_)))
        .or_else(|| fails_only_to_answer(target).then_some(Pace::Signs))
        .or_else(|| (!syncing && target.is_unhealthy() && has_no_sync_to_lose(target)).then_some(Pace::InStep))
        .or(loses_since.map(Pace::FallsBehind))
}

/// Whether a validator signs, and only its answers are late or missing. The time of its silence does not count for a short
/// pause in its signatures, if those have a rule of their own.
fn fails_only_to_answer(target: Member<'_>) -> bool {
    let (Scope { entry, policy, .. }, firing) = (target.scope, || target.health.firing());
    let is_judged_by_signatures = || {
        policy.rules.iter().any(|rule| (rule.signal, rule.severity) == (Signal::LastSignedAge, Severity::Critical))
            && firing().all(|of| {
                entry.signatures.has_signed_since(
                    &target,
                    of.breach_since,
                    target.scope.block_time(),
                    target.now(),
                )
            })
    };
    policy.role == Role::Validator
        && firing().next().is_some()
        && firing().all(|finding| matches!(finding.signal, Some(Signal::Reachable | Signal::RpcLatency)))
        && (target.still_signs(&target) || is_judged_by_signatures())
}

/// Whether the rises of an unhealthy node's head were no catching up.
fn has_no_sync_to_lose(target: Member<'_>) -> bool {
    let (health, heads) = (&target.health, &target.values.heads);
    let fires = |signal| health.find_firing(signal).is_some();
    let was_near = || heads.was_near_the_head() == Some(true) || target.had_recent_block();
    let lags =
        health.findings.iter().any(|finding| matches!(finding.signal, Some(Signal::Head | Signal::HeadLag)));
    // Its stalls have put it behind, and it has gained nothing since.
    let has_dropped_back = target.has_worked()
        && matches!(heads.trend(), Progress::Loses { .. })
        && health
            .firing()
            .any(|of| of.signal == Some(Signal::Head) && heads.far_behind_since() > Some(of.breach_since));
    match heads.progress() {
        _ if has_dropped_back => true,
        Progress::Stands { .. } if fires(Signal::Head) || fires(Signal::Reachable) => was_near(),
        _ if !(target.policy().serves_clients()
            || target.is_standby()
            || has_stopped_answering_and_signing(target)) =>
        {
            false
        }
        Progress::Loses { .. } if fires(Signal::Reachable) => true,
        _ => !lags && was_near(),
    }
}

/// Whether a validator misses blocks, and has given no answer for as long as its rule allows misses. Its breaches may be
/// much older, from a time in which it answered or signed now and then.
fn has_stopped_answering_and_signing(target: Member<'_>) -> bool {
    let Some(answered_at) = target.answers.last.filter(|_| target.values.fault == Some(Fault::Hung)) else {
        return false;
    };
    let misses = target.health.firing().filter(|finding| finding.signal == Some(Signal::LastSignedAge));
    let mut rules =
        misses.filter_map(|finding| target.policy().rules.iter().find(|rule| rule.name == finding.rule));
    rules.any(|rule| matches!(rule.trigger, Trigger::For(hold) if target.now().since(answered_at) >= hold))
}
