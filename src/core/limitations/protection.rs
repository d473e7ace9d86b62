//! Whether a failing pod would be restarted, re-routed, failed over and paged, and the one change for each that it would not.

use mainstay_resources::{
    Family,
    policy::{Protection, Role},
};

use super::{Cluster, ConditionReason, Limitation, standing_obstacle};
use crate::policy::{Policy, Step};

/// `found`: its limitations, the gravest first. `has_group`: whether the failover group that it names is known to exist.
pub fn list_protection(
    policy: &Policy,
    found: &[Limitation],
    cluster: Option<&Cluster<'_>>,
    has_group: bool,
) -> Vec<Protection> {
    let pod = cluster.and_then(|cluster| cluster.targets().first());
    let setup = pod.map(|target| &target.pod.details.setup);
    let has_group_step = policy.escalation.failover.is_some();
    let has_remote_keys =
        policy.shared_slashing_protection || setup.is_some_and(|setup| setup.key_place.explain_doubt().is_none());
    let of_role = match policy.role {
        Role::FullNode | Role::Sentry => Some(Step::Reroute),
        // The other members of a quorum go on without one that fails, and a standby would be a second signer of its share.
        Role::Validator | Role::Signer if has_group_step => Some(Step::Failover),
        Role::Validator | Role::Signer if policy.has_quorum() || setup.is_some_and(|of| of.is_cosigner) => None,
        // Web3Signer runs as several pods on one database, and tmkms fails over with its validator.
        Role::Signer | Role::Oracle => None,
        Role::Validator
            if has_remote_keys && policy.escalation.r#move.is_some() && policy.escalation.standby.is_none() =>
        {
            None
        }
        Role::Validator if has_remote_keys => Some(Step::Standby),
        Role::Validator => Some(Step::Failover),
        Role::Relayer => Some(Step::Standby),
    };
    let describe = |step: Step| {
        let limiting = || {
            found.iter().filter_map(|limitation| {
                Some((allows_some(policy, limitation, step, cluster)?, limitation.message.clone()))
            })
        };
        let missing = find_missing_part(policy, step, cluster, has_group).map(|change| (false, change.to_owned()));
        let blocked = limiting().find(|(happens, _)| !happens);
        // Without a sink the operator drops the step `page`, which is then not what is missing.
        let first =
            if step == Step::Page && policy.mode.acts() { blocked.or(missing) } else { missing.or(blocked) };
        let (happens, change) = first.or_else(|| limiting().next()).unwrap_or((true, String::new()));
        Protection { step: step.name().to_owned(), happens, change, has_proxy: false }
    };
    [Step::Restart].into_iter().chain(of_role).chain([Step::Page]).map(describe).collect()
}

fn find_missing_part(
    policy: &Policy,
    step: Step,
    cluster: Option<&Cluster<'_>>,
    has_group: bool,
) -> Option<&'static str> {
    let is_missing = policy.escalation.steps().all(|written| written != step);
    Some(match step {
        Step::Failover if is_missing => match policy.family {
            Family::CometBFT => {
                "`mainstay protect` prints a failover group, also for tmkms; behind Horcrux, run a second node"
            }
            Family::EthereumConsensus => {
                "`mainstay protect` prints a failover group for Lodestar; for other clients, see docs/failover/ethereum.md"
            }
            _ => "give it a standby in a FailoverGroup, and name that in the step failover",
        },
        Step::Standby if policy.role == Role::Validator && !policy.shared_slashing_protection => {
            "if its signers share their slashing protection, write sharedSlashingProtection: true, and name a second workload without pods in the step standby"
        }
        Step::Failover if !has_group => "create the FailoverGroup that the step failover names",
        Step::Standby if is_missing => "add a second workload without pods, and name both in the step standby",
        Step::Reroute if cluster.is_some_and(|cluster| cluster.targets().len() == 1) => {
            "run a second pod, so that requests can be re-routed"
        }
        _ if !policy.mode.acts() => "write mode: Enforce",
        Step::Restart if is_missing => "write restart: {} into spec.remediation",
        Step::Reroute if is_missing => "write reroute: {addLabel: true} into spec.remediation",
        Step::Page if is_missing => "write page: {} into spec.remediation",
        _ => return None,
    })
}

/// Whether the step still happens for some pods or faults; `None` if the limitation is not about it.
fn allows_some(
    policy: &Policy,
    limitation: &Limitation,
    step: Step,
    cluster: Option<&Cluster<'_>>,
) -> Option<bool> {
    use ConditionReason::{
        Asked, Guarded, NeverAnswered, NoBudget, NoPods, NoReferences, NoRerouting, NoSink, NoSource,
    };
    match (limitation.reason, step, limitation.field) {
        (NoPods, ..)
        | (NoSink, Step::Page, _)
        | (NeverAnswered, Step::Restart | Step::Reroute, _)
        | (Guarded, Step::Restart, "spec.guard.minHealthy")
        | (_, Step::Standby, "spec.remediation.standby")
        | (Asked | NoBudget, Step::Restart | Step::Failover | Step::Standby, _)
        | (Asked, Step::Reroute, _) => Some(false),
        (NoReferences | NoSource, Step::Restart, _) | (NoRerouting, Step::Reroute, "spec.remediation.reroute") => {
            Some(true)
        }
        (Guarded, Step::Restart, "spec.selector") | (NoRerouting, Step::Reroute, _) => {
            let cluster = cluster?;
            Some(cluster.targets().iter().any(|target| standing_obstacle(policy, cluster, target, step).is_none()))
        }
        (Guarded, Step::Restart, "spec.remediation.restart") => Some(cluster?.eviction_obstacle?.exempts_unready),

        _ => None,
    }
}

/// What happens to a pod by the step of this name.
pub fn name_outcome(step: &str) -> &'static str {
    match step {
        "restart" => "restarted",
        "reroute" => "re-routed",
        "page" => "paged",
        _ => "failed over",
    }
}

/// Such as `not re-routed`.
pub fn describe_protection(protection: &Protection) -> String {
    let how = match (protection.happens, protection.change.is_empty()) {
        (true, true) => "",
        (true, false) => "not always ",
        (false, _) => "not ",
    };
    format!("{how}{}", name_outcome(&protection.step))
}
