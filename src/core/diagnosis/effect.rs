//! Finds what the fault of a target means for its work.

use mainstay_resources::{Family, policy::Role, reported::Cause};

use crate::{
    cause::{Effect, EffectKind},
    diagnosis::Case,
    facts::Pace,
    health::HealthState,
    signal::Unknown,
};

impl Effect {
    pub fn find(case: &Case<'_>, diagnosed: Cause) -> Self {
        let on_node = find_effect_on_node(case, diagnosed);
        let is_idle = !matches!(
            on_node.kind,
            EffectKind::LowFunds | EffectKind::ClientExpires | EffectKind::Unobserved | EffectKind::Starting
        );
        match case.policy.role {
            Role::Validator => find_effect_on_validator(case, on_node),
            Role::Relayer if is_idle => EffectKind::NoRelaying.into(),
            Role::Oracle if is_idle => EffectKind::NoFeedUpdates.into(),
            _ => on_node,
        }
    }
}

fn find_effect_on_node(case: &Case<'_>, diagnosed: Cause) -> Effect {
    let (health, pod) = (&case.target.facts.health, &case.target.pod);
    let is_silent = case.silent_since().is_some();
    let is_stopped = pod.terminating || (!pod.waiting_reason.is_empty() && !pod.initialises());
    let by_rule = || {
        let kinds: Vec<_> = health.critical().filter_map(|of| of.signal).map(Effect::of_signal).collect();
        // A node that stands still is behind as well.
        kinds.iter().copied().find(|kind| *kind != EffectKind::Behind).or(kinds.first().copied())
    };
    let kind = match diagnosed {
        Cause::UpgradeNeeded if case.target.upgrade.stop.is_some() => EffectKind::StoppedAtUpgrade,
        Cause::MachineLost => EffectKind::Down,
        _ if is_stopped => EffectKind::Down,
        Cause::Starting if is_silent || !pod.ready => EffectKind::Starting,
        _ if matches!(case.problem(), Some(Unknown::Invalid(_))) => EffectKind::Errors,
        _ if health.is_intermittent() => EffectKind::UnreliableAnswers,
        _ if is_silent && (pod.ready || diagnosed == Cause::Hung) => EffectKind::NoAnswers,
        _ if is_silent => EffectKind::Down,
        _ => by_rule().unwrap_or(match diagnosed {
            Cause::Behind => EffectKind::Behind,
            Cause::Stalled | Cause::ChainHalted => EffectKind::NoBlocks,
            _ if health.kind == HealthState::Unknown && case.find_missing_delivery().is_none() => {
                EffectKind::Unobserved
            }
            Cause::Starting => EffectKind::Starting,
            _ => EffectKind::Fails,
        }),
    };
    let is_lag = matches!(kind, EffectKind::NoBlocks | EffectKind::Behind);
    Effect { kind, blocks: case.target.lag.filter(|_| is_lag).unwrap_or(0) }
}

fn find_effect_on_validator(case: &Case<'_>, on_node: Effect) -> Effect {
    let (policy, facts, blocks) = (case.policy, &case.target.facts, case.target.role.signing.missed_blocks);
    let shows = |kind| facts.health.critical().any(|of| of.signal.map(Effect::of_signal) == Some(kind));
    // The member of a failover group may be a standby.
    let cannot_sign = matches!(on_node.kind, EffectKind::Down | EffectKind::StoppedAtUpgrade)
        && policy.escalation.failover.is_none();
    if shows(EffectKind::Slashed) {
        EffectKind::Slashed.into()
    } else if shows(EffectKind::Jailed) {
        // Solana has no jail: a delinquent validator returns with its next vote.
        if policy.family == Family::Solana { EffectKind::NoVotes } else { EffectKind::Jailed }.into()
    } else if facts.pace == Some(Pace::Signs) {
        EffectKind::SignsWithoutAnswers.into()
    } else if case.target.role.signing.owes_attestation {
        EffectKind::NoAttestations.into()
    } else if case.find_missing_delivery().is_some() && facts.health.critical().all(|finding| finding.intermittent)
    {
        EffectKind::MissesBlocks.into()
    } else if blocks == 0 && !cannot_sign && !shows(EffectKind::NoSignatures) {
        on_node
    } else {
        match policy.family {
            Family::EthereumConsensus => EffectKind::NoAttestations.into(),
            Family::Solana => EffectKind::NoVotes.into(),
            _ => Effect { kind: EffectKind::NoSignatures, blocks },
        }
    }
}
