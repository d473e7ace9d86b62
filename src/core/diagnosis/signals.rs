//! Causes that the answers of a target, its rules and its chain show.

use mainstay_resources::{
    Family,
    policy::{Role, Severity},
};

use super::key;

use crate::{
    cause::{Cause, Diagnosis},
    diagnosis::{Case, has_not_recovered_from_exit},
    facts::Start,
    health::Finding,
    signal::{Fault, Progress, Signal, Unknown, Value},
};

/// A shorter breach (milliseconds) may be a pause between two blocks of a slow node.
const BRIEF: u64 = 60_000;
const REFUSAL_ADVICE: &str = "check that its beacon node follows the right fork, and that its keys run nowhere else. After \
     a failover, it may refuse until the chain justifies an epoch again. Keep its slashing protection, and give its keys \
     to no other client";
const CLIENT_ADVICE: &str = "before it expires, update the light client (hermes update client), and check why the relayer \
     does not. Afterwards, recover it by governance, or take its channels out of the policy";
const ORACLE_ADVICE: &str =
    "read the pod's log, and check the nodes and data sources that it reads, and its wallet";

/// The cause that the breach of a rule on a signal shows.
const fn find_cause(signal: Signal) -> Option<Cause> {
    use Signal as S;
    Some(match signal {
        S::Reachable | S::RpcLatency => Cause::Hung,
        S::ClientReady => Cause::Failing,
        S::Head
        | S::HeadAge
        | S::Round
        | S::RoundAge
        | S::Finalized
        | S::FinalityLag
        | S::DerivationAge
        | S::RelayBacklog
        | S::RelayBacklogAge
        | S::RelayWorkers
        | S::FeedAge
        | S::FeedOverdue
        | S::LastSignedAge => Cause::Stalled,
        S::HeadLag | S::BlockTimeSkew | S::Syncing | S::SyncRate | S::SyncRemaining => Cause::Behind,
        S::Peers | S::BeaconNodes | S::RelayEventsAge | S::RelayLag | S::L1HeadAge => Cause::Upstream,
        S::SignerAnswers | S::ExecutionOffline => Cause::Partner,
        S::DiskUsedRatio => Cause::DiskFull,
        S::MemoryUsedRatio => Cause::OutOfMemory,
        S::BlockHash | S::AppHash => Cause::WrongState,
        S::Outdated => Cause::UpgradeNeeded,
        S::Jailed | S::Tombstoned | S::MissedBlocks | S::MissedRatio | S::Signing | S::DutiesLost => Cause::Key,
        S::WalletBalance | S::WalletRunway => Cause::Wallet,
        S::ClientExpiry | S::TrustingPeriodUsed | S::ClockOffset => Cause::Configuration,
        _ => return None,
    })
}

/// Where the usual advice for the cause would mislead.
const fn find_advice(signal: Signal) -> Option<&'static str> {
    use Signal as S;
    Some(match signal {
        S::FeedAge | S::FeedOverdue => ORACLE_ADVICE,
        S::LastSignedAge => "read the logs of the pod and of its signer, and check its peers and its clock",
        S::DerivationAge => "read the pod's log, and check its L1 node and its L1 beacon node",
        S::BeaconNodes => "repair its beacon nodes, or give it others",
        S::ClientExpiry => "update the light client, and check why the relayer does not",
        S::TrustingPeriodUsed => CLIENT_ADVICE,
        S::ClockOffset => "check the time synchronisation of its machine",
        _ => return None,
    })
}

impl Diagnosis {
    /// What the breach of a rule shows by itself.
    pub fn of_finding(finding: &Finding, family: Family) -> Option<Self> {
        let signal = finding.signal?;
        // A relayer that is stuck gets no events either.
        let is_guess = matches!(signal, Signal::RelayEventsAge | Signal::RelayLag);
        let diagnosis = Self { is_guess, ..Self::new(find_cause(signal)?, &finding.evidence) };
        let advice = find_advice(signal).map(str::to_owned).or_else(|| key::find_advice(signal, family));
        Some(diagnosis.with_advice(&advice.unwrap_or_default()))
    }
}

fn explain_finding(case: &Case<'_>, finding: &Finding) -> Option<Diagnosis> {
    key::explain_lost_power(case, finding).or_else(|| Diagnosis::of_finding(finding, case.policy.family))
}

/// What no restart repairs. A warning is enough, unless it is about the future.
pub(super) fn lasting_fault(case: &Case<'_>) -> Option<Diagnosis> {
    if let Some(Unknown::WrongChain(chain)) = &case.problem() {
        let diagnosis = Diagnosis::new(Cause::Configuration, format!("it belongs to another chain: {chain}"));
        return Some(diagnosis.with_advice("correct the Network's chainId, or the policy's selector"));
    }
    if let Some(refusal) = &case.target.facts.refusal_to_sign {
        return Some(Diagnosis::new(Cause::Key, refusal).with_advice(REFUSAL_ADVICE));
    }
    if case.micros(Signal::DiskUsedRatio) >= Some(990_000) {
        return Some(Diagnosis::new(Cause::DiskFull, "at least 99% of its disk is used"));
    }
    let counts = |finding: &&Finding| {
        finding.firing && (finding.severity >= Severity::Critical || finding.signal == Some(Signal::DiskUsedRatio))
    };
    let findings = case.target.facts.health.findings.iter();
    let explained = findings.filter(counts).filter_map(|finding| Some((finding, explain_finding(case, finding)?)));
    let lasting = explained.filter(|(_, diagnosis)| diagnosis.lasting);
    lasting.min_by_key(|(finding, _)| key::rank_punishment(finding)).map(|(_, diagnosis)| diagnosis)
}

/// During a halt or an upgrade, every node of the chain stands.
pub(super) fn dependency(case: &Case<'_>) -> Option<Diagnosis> {
    let dependency = case.target.facts.dependency.as_ref().filter(|_| chain(case).is_none())?;
    // Its partner may recover a moment later.
    if case.target.facts.health.critical().map(|finding| finding.clearing).min() == Some(true) {
        return None;
    }
    let advice =
        format!("see the status of policy {}: this pod should recover with that one's", dependency.policy);
    Some(Diagnosis::new(dependency.cause, &dependency.why).with_advice(&advice))
}

pub(super) fn chain(case: &Case<'_>) -> Option<Diagnosis> {
    if let Some((name, height)) = &case.target.chain.upgrade {
        let evidence = format!("the chain upgrades to {name} at height {height}, where older releases halt");
        return Some(Diagnosis::new(Cause::UpgradeNeeded, evidence));
    }
    if case.chain_halted && !case.target.chain.needs_target {
        let evidence = format!("network {} makes no blocks", case.policy.network);
        return Some(Diagnosis::new(Cause::ChainHalted, evidence));
    }
    None
}

/// A target that gives no answer, or a useless one.
pub(super) fn answers(case: &Case<'_>) -> Option<Diagnosis> {
    match &case.problem() {
        Some(Unknown::OurSide(why)) => {
            let diagnosis = Diagnosis::new(Cause::Configuration, format!("Mainstay cannot ask it: {why}"));
            return Some(Diagnosis { lasting: false, ..diagnosis });
        }
        Some(Unknown::Invalid(why)) if case.policy.is_answer_of_a_start(why) => {
            return Some(Diagnosis::new(Cause::Starting, format!("it answers that it starts: {why}")));
        }
        Some(Unknown::Invalid(why)) => {
            return Some(Diagnosis::new(Cause::Failing, format!("it answers with errors: {why}")));
        }
        _ => {}
    }
    case.silent_since()?;
    if has_not_recovered_from_exit(case) {
        let evidence = format!("it has not answered since its container ended: {}", case.target.pod.last_exit);
        return Some(Diagnosis::new(Cause::Starting, evidence));
    }
    if case.target.has_answered() && case.target.facts.start == Start::NoAnswerYet {
        return Some(Diagnosis::new(Cause::Starting, "it has not answered since its container was restarted"));
    }
    if case.target.has_answered() {
        let port = if case.target.values.fault == Some(Fault::Hung) {
            ", although its port accepts connections"
        } else {
            ""
        };
        let diagnosis = Diagnosis::new(Cause::Hung, format!("it answered before, and no longer does{port}"));
        let may_be_cut_off = case.target.values.fault.is_none() && case.target.pod.ready;
        let advice =
            "it is ready and accepts no connection from Mainstay: check NetworkPolicies, then read the pod's log";
        return Some(if may_be_cut_off { diagnosis.with_advice(advice) } else { diagnosis });
    }
    if case.target.facts.hung {
        return Some(Diagnosis::new(Cause::Hung, "its port accepts connections, and does not answer"));
    }
    let age = case.target.pod.started.map_or(0, |started| case.now.server.since(started));
    let warm_up = case.policy.limits.warm_up;
    Some(if !case.any_answered && age > warm_up {
        // The kubelet's probe shows whether the start is over.
        let likely = if case.target.pod.ready { Cause::Configuration } else { Cause::Starting };
        let diagnosis = Diagnosis::new(likely, "no pod of the policy has answered on this port yet");
        let advice = "check the port in the policy, that the node listens on the pod's address, and that \
                      NetworkPolicies admit Mainstay; otherwise read the pod's log";
        // A first start may take hours.
        Diagnosis { lasting: false, is_guess: case.target.pod.ready, ..diagnosis.with_advice(advice) }
    } else if age.saturating_sub(case.now.mono.since(case.target.facts.first_seen)) > warm_up {
        Diagnosis::new(Cause::Hung, "it does not answer")
    } else {
        Diagnosis::new(Cause::Starting, "it has not answered since it started")
    })
}

/// A target that answers: what its rules have found.
pub(super) fn rules(case: &Case<'_>) -> Diagnosis {
    let health = &case.target.health;
    if let Some(signal) = [(Signal::SignerAnswers, 0), (Signal::ExecutionOffline, 1_000_000)]
        .into_iter()
        .find_map(|(signal, offline)| (case.micros(signal) == Some(offline)).then_some(signal))
    {
        return if case.policy.role == Role::Signer {
            Diagnosis::new(Cause::Failing, "its own health check fails")
        } else {
            let offline = Value::Whole((signal == Signal::ExecutionOffline).into());
            Diagnosis::new(Cause::Partner, signal.describe(&offline))
        };
    }
    if let Some(joined) = case.target.joined.iter().find(|joined| joined.has_halted) {
        let evidence = format!("network {}, which it needs, makes no blocks", joined.network);
        return Diagnosis::new(Cause::Upstream, evidence);
    }
    // A node that stands still falls behind as well, and one that is behind misses signatures.
    let consequence =
        |of: &Finding| [Signal::HeadLag, Signal::LastSignedAge].iter().position(|later| of.signal == Some(*later));
    let critical = health.critical();
    let is_brief = |of: &Finding| !of.firing && case.now.mono.since(of.breach_since) < BRIEF;
    let first = critical.min_by_key(|of| (is_brief(of), of.clearing, consequence(of)));
    let Some(finding) = first else {
        if let Some((cause, what)) = case.find_missing_delivery() {
            let diagnosis = Diagnosis::new(cause, what);
            return match case.policy.role {
                Role::Oracle => diagnosis.with_advice(ORACLE_ADVICE),
                Role::Validator
                    if (cause, case.policy.family) == (Cause::Key, mainstay_resources::Family::Solana) =>
                {
                    diagnosis.with_advice(
                        "fund its vote account, so that it can pay the admission fee of the next epoch",
                    )
                }
                Role::Validator => {
                    diagnosis.with_advice("check the latency of its signer, its peers and its disk, and its clock")
                }
                _ => diagnosis,
            };
        }
        if let Some(before) = case.before.filter(|_| case.target.past.find_loss_since().is_some()) {
            return before.clone();
        }
        if case.target.chain.split {
            let diagnosis = Diagnosis::new(Cause::WrongState, "it or other nodes follow a wrong chain");
            return diagnosis
                .with_advice("compare its blocks with a public node's, and give the Network references");
        }
        // Without another head to compare with, no rule shows a lag.
        let rises = case.now.mono.since(case.target.facts.head_risen_at) < BRIEF;
        return if let Some(age) = case
            .micros(Signal::BlockTimeSkew)
            .and_then(|age| u64::try_from(age / 1_000).ok())
            .filter(|age| rises && *age > 2 * BRIEF)
        {
            Diagnosis::new(Cause::Behind, format!("its head rises, but its newest block is {} s old", age / 1000))
        } else if case.micros(Signal::Peers) == Some(0) && !rises {
            Diagnosis::new(Cause::Upstream, "it has no peers, and gets no new blocks")
        } else if case.target.has_answered() || !case.target.pod.ready {
            Diagnosis::new(Cause::Unknown, &health.unknown).with_advice("check the policy's telemetry")
        } else {
            Diagnosis::new(Cause::Starting, "it has not been observed yet")
        };
    };
    // A rule that is about to clear says less than the failure did: the end of a long start would be called a hang.
    if let Some(before) = case
        .before
        .filter(|_| finding.clearing || (finding.intermittent && finding.signal == Some(Signal::Reachable)))
    {
        return before.clone();
    }
    match explain_finding(case, finding) {
        Some(found)
            if case.micros(Signal::Peers) == Some(0) && matches!(found.cause, Cause::Stalled | Cause::Behind) =>
        {
            Diagnosis::new(Cause::Upstream, format!("it has no peers, and {}", found.evidence))
        }
        // A slow node stands between its blocks.
        Some(found)
            if finding.signal == Some(Signal::Head)
                && matches!(case.target.values.heads.trend(), Progress::Loses { .. })
                && case.now.mono.since(case.target.facts.head_risen_at) < 2 * BRIEF =>
        {
            Diagnosis::new(Cause::Behind, found.evidence)
        }
        Some(found) => found,
        None => Diagnosis::new(Cause::Unknown, format!("rule {}: {}", finding.rule, finding.evidence)),
    }
}
