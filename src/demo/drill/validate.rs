//! PURE. Refuses drills that cannot be simulated as they are written.

use std::collections::BTreeSet;

use mainstay_core::policy;
use mainstay_resources::{DecodeStrictly, Family, NodeHealthPolicy, Size, policy::Role};

use super::{
    MINUTE, SECOND,
    fault::{Fault, Scope},
    format::{Client, Drill, Event, Expectation, Owner, REFERENCES, Workload},
    manifests,
};
use crate::chain::Software;

fn require(holds: bool, problem: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(problem.to_owned()) }
}

fn check_name(name: &str, longest: usize) -> Result<(), String> {
    let is_plain = name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-');
    let is_valid =
        is_plain && (1..=longest).contains(&name.len()) && !name.starts_with('-') && !name.ends_with('-');
    require(is_valid, &format!("name: write 1 to {longest} lower-case letters and digits, with `-` between them"))
}

/// The error begins with the path of the field.
pub(super) fn check(drill: &Drill) -> Result<(), String> {
    let network = &drill.network;
    check_name(&drill.name, 80)?;
    if let Some(client) = &network.client {
        policy::ClientPlan::validate(client, None)
            .map_err(|problem| problem.to_string().replacen("spec", "network", 1))?;
    }
    require(
        network.family() != Family::Other || !drill.list_described_sources(None).is_empty(),
        "network.client: the family Other needs one with requests, such as {name: bitcoin}",
    )?;
    require(
        (100..=10 * MINUTE).contains(&network.block_time().as_millis()),
        "network.blockTime: write 100ms to 10m",
    )?;
    require(network.references <= 16, "network.references: write 0 to 16")?;
    require((1..=10).contains(&drill.workloads.len()), "workloads: write 1 to 10")?;
    require((1..=100).contains(&drill.events.len()), "events: write 1 to 100")?;
    require(!drill.may_repair || drill.expect == Expectation::Alert, "mayRepair: it is for `expect: alert`")?;
    require(drill.length.as_millis() <= 744 * 60 * MINUTE, "for: write at most 744h")?;
    require(
        drill.expect != Expectation::Alert || !drill.causes.is_empty(),
        "causes: with `expect: alert`, name the causes that are right",
    )?;
    let plans = drill.events.iter().filter(|event| matches!(event.fault, Fault::Upgrade(_)));
    require(
        plans.map(|event| 1 + usize::from(event.every.is_some())).sum::<usize>() <= 1,
        "events: a drill can plan one upgrade",
    )?;
    require(
        !drill.plans_an_upgrade()
            || (network.family() == Family::CometBFT && network.block_time().as_millis() >= SECOND),
        "events: upgrade needs the family CometBFT, and a blockTime of at least 1s",
    )?;
    require(
        network.upgrades.iter().all(|of| of.image.is_some() || of.at.is_some()),
        "network.upgrades: write an `image`, or the time of a fork in `at`",
    )?;
    let mut names: BTreeSet<_> =
        drill.networks().flat_map(|of| of.reference_names()).chain([REFERENCES.to_owned()]).collect();
    for (index, workload) in drill.workloads.iter().enumerate() {
        check_workload(drill, workload, &mut names).map_err(|problem| format!("workloads[{index}].{problem}"))?;
    }
    for (index, event) in drill.events.iter().enumerate() {
        let checked = check_times(drill, event).and_then(|()| check_targets(drill, event));
        checked.and_then(|()| check_parameters(event)).map_err(|problem| format!("events[{index}].{problem}"))?;
    }
    Ok(())
}

fn check_workload(drill: &Drill, workload: &Workload, names: &mut BTreeSet<String>) -> Result<(), String> {
    check_name(&workload.name, 40)?;
    require(!workload.name.ends_with(manifests::UPSTREAM), "name: the drill names Services so: choose another")?;
    require((1..=50).contains(&workload.pods), "pods: write 1 to 50")?;
    for name in workload.pod_names().into_iter().chain([workload.name.clone()]) {
        require(names.insert(name.clone()), &format!("name: {name} is used already: choose another name"))?;
    }
    check_pair(drill, workload)?;
    require(
        workload.outside <= 50
            && workload.threshold.map_or(workload.outside == 0, |threshold| {
                (1..=workload.pods + workload.outside).contains(&threshold)
            }),
        "threshold: write 1 to the sum of pods and outside, which is at most 50",
    )?;
    check_name(&workload.namespace, 40).map_err(|problem| problem.replacen("name", "namespace", 1))?;
    require(
        drill
            .workloads
            .iter()
            .all(|other| other.owner_name() != workload.owner_name() || other.namespace == workload.namespace),
        "namespace: write the same for both containers of a pod",
    )?;
    require(workload.claim.is_empty() || workload.owner == Owner::StatefulSet, "claim: it needs a StatefulSet")?;
    require(
        !workload.archive || drill.network.family() == Family::CometBFT,
        "archive: only nodes of CometBFT show their earliest block",
    )?;
    for (field, size) in [("disk", workload.disk), ("memory", workload.memory)] {
        require((Size::GIB..=Size::GIB << 16).contains(&size.0), &format!("{field}: write 1Gi to 64Ti"))?;
    }
    require(
        !workload.signs || drill.network.family() == Family::CometBFT,
        "signs: only nodes of CometBFT show their voting power",
    )?;
    let network = drill.network_of(workload);
    require((1..=100_000).contains(&workload.keys), "keys: write 1 to 100000")?;
    require(workload.keys == 1 || workload.is_validator_client(), "keys: only a validator client has several")?;
    match workload.client {
        None => {}
        Some(Client::Besu | Client::OpNode) => require(
            network.software(workload.role).is_execution_client(),
            "client: besu and opNode are nodes of the family EthereumExecution",
        )?,
        Some(Client::Lighthouse | Client::Prysm | Client::Teku) => require(
            (drill.network.family(), workload.role) == (Family::EthereumConsensus, Role::Validator),
            "client: a validator client has the role Validator in the family EthereumConsensus",
        )?,
    }
    let is_other =
        |name: &String| *name != workload.name && drill.workloads.iter().any(|other| other.name == *name);
    require(workload.uses.as_ref().is_none_or(is_other), "uses: name another workload of the drill")?;
    if let Some(standby) = workload.standby() {
        let step = &workload.policy["remediation"]["standby"];
        let fits = workload.pods == 1
            && step["primary"] == *workload.name
            && step["kind"].as_str().unwrap_or("Deployment") == "Deployment";
        require(
            fits && workload.owner == Owner::Deployment,
            "policy: a drill has a standby only for a Deployment of one pod, which is its primary",
        )?;
        require(
            names.insert(standby.to_owned()),
            &format!("policy: {standby} is used already: choose another name"),
        )?;
    }
    if let Some(field) = manifests::SET_BY_THE_DRILL.iter().find(|field| workload.policy.contains_key(**field)) {
        return Err(format!("policy.{field}: the drill sets it: leave it out"));
    }
    if !workload.is_watched() {
        return require(workload.policy.is_empty(), "policy: the workload is not watched: leave one of them out");
    }
    policy_of(drill, workload).map(drop).map_err(|problem| format!("policy: {problem}"))
}

/// The policy of a workload, as Mainstay reads it.
pub(super) fn policy_of(drill: &Drill, workload: &Workload) -> Result<policy::Policy, String> {
    let object = NodeHealthPolicy::decode_strictly(manifests::policy(drill, workload))?;
    policy::validate(&object, drill.network_of(workload).kind()).map_err(|error| error.to_string())
}

fn check_pair(drill: &Drill, execution: &Workload) -> Result<(), String> {
    let Some(name) = &execution.execution_of else {
        return require(!execution.same_pod, "samePod: name the beacon nodes in `executionOf`");
    };
    let is_beacon = |of: &&Workload| {
        of.name == *name && matches!(of.software(&drill.network), Software::Lighthouse | Software::OpNode)
    };
    let beacon = drill.workloads.iter().find(is_beacon);
    let beacon = beacon.ok_or("executionOf: name a workload of beacon nodes, in the family EthereumConsensus, or one with `client: opNode`")?;
    let rivals = drill.workloads.iter().filter(|of| of.execution_of == execution.execution_of);
    require(rivals.count() == 1, "executionOf: a beacon node has one execution client: name other beacon nodes")?;
    require(execution.role == Role::FullNode, "role: an execution client is a FullNode")?;
    require(execution.pods == beacon.pods, &format!("pods: write {}, as for {name}", beacon.pods))?;
    require(
        !execution.same_pod || !(execution.has_service() || execution.has_upstream()),
        &format!("samePod: only {name} can have a Service: leave out `service` and `switchUpstream`"),
    )
}

fn check_times(drill: &Drill, event: &Event) -> Result<(), String> {
    let (fault, name) = (&event.fault, event.fault.name());
    require(event.at < drill.length.as_millis(), "at: the drill has ended by then: write a longer `for`")?;
    if fault.is_momentary() {
        require(event.lasts.is_none(), &format!("lasts: {name} happens in a moment: leave it out"))?;
    } else if let Some(every) = event.every {
        require(event.lasts.is_some_and(|lasts| lasts < every), "every: write a `lasts` that is shorter")?;
    }
    require(!fault.is_progress() || event.lasts.is_some(), &format!("lasts: say how long {name} takes"))?;
    let mut times = [event.lasts, event.every, event.returns_after].into_iter().flatten();
    require(times.all(|time| time.as_millis() >= SECOND), "lasts, every and returnsAfter: write at least 1s")?;
    let is_of_pods = matches!(fault.scope(), Scope::Pod | Scope::PodOrReference);
    require(
        is_of_pods || !(event.is_ended_by_restart() || event.after_restart),
        &format!("fault: a restart neither begins nor ends {name}"),
    )?;
    require(
        event.with_image.is_none()
            || (is_of_pods && !fault.is_momentary() && !fault.deletes_pod() && event.every.is_none()),
        "withImage: it needs a lasting fault of a pod, without `every`",
    )?;
    require(
        event.is_ended_by_restart() || (event.restart_of.is_empty() && event.returns_after.is_none()),
        "endedBy: `restartOf` and `returnsAfter` need `restart` here",
    )
}

fn check_targets(drill: &Drill, event: &Event) -> Result<(), String> {
    let (scope, name) = (event.fault.scope(), event.fault.name());
    let workload_of = |pod: &String| drill.workloads.iter().find(|workload| workload.pod_names().contains(pod));
    if let Some(unknown) = drill.expand(&event.restart_of).iter().find(|pod| workload_of(pod).is_none()) {
        return Err(format!("restartOf: the drill has no pod {unknown}"));
    }
    if matches!(scope, Scope::Chain | Scope::ControlPlane) {
        return require(event.targets.is_empty(), &format!("targets: {name} has none: leave them out"));
    }
    let is_workload = |target: &String| drill.workloads.iter().any(|workload| workload.name == *target);
    require(
        scope != Scope::Workload || event.targets.iter().all(is_workload),
        &format!("targets: {name} happens to whole workloads: write their names"),
    )?;
    let targets = drill.targets_of(event);
    if scope == Scope::Workload || event.fault.hits_all_containers() {
        for (target, of) in targets.iter().filter_map(|target| Some((target, workload_of(target)?))) {
            let pod = target.replacen(&of.name, of.owner_name(), 1);
            let is_named = !of.same_pod || (scope != Scope::Workload && targets.contains(&pod));
            require(
                is_named,
                &format!("targets: {name} happens to whole pods: name those of {}", of.owner_name()),
            )?;
        }
    }
    require(!targets.is_empty(), "targets: the network has no references")?;
    for target in &targets {
        let Some(workload) = workload_of(target) else {
            let exists = drill.network.reference_names().contains(target);
            require(exists, &format!("targets: the drill has no pod, workload or reference {target}"))?;
            require(scope == Scope::PodOrReference, &format!("targets: {name} cannot happen to a reference"))?;
            continue;
        };
        let software = workload.software(&drill.network);
        let (fits, needed) = match event.fault {
            Fault::LosesKey {} => (
                matches!(software, Software::CometBft { signs: true } | Software::ValidatorClient(_))
                    || policy::WorkMetrics::find(&drill.list_described_sources(Some(workload))).is_some(),
                "a CometBFT validator, a validator client, or a client with counters",
            ),
            Fault::RefusesToSign {} => (matches!(software, Software::ValidatorClient(_)), "a validator client"),
            Fault::Backlog {} => (matches!(software, Software::Hermes | Software::Hyperlane), "a relayer"),
            Fault::LosesL1 {} => (software == Software::OpNode, "`client: opNode`"),
            Fault::Syncing { first: true } => (software.is_execution_client(), "an execution client for `first`"),
            Fault::Unready {} => (
                matches!(
                    software,
                    Software::Besu | Software::Lighthouse | Software::Web3Signer | Software::Chainlink
                ),
                "a health check of its own: Besu, a beacon node, Web3Signer or Chainlink",
            ),
            Fault::DiskFills { .. } | Fault::SnapshotTaken {} => {
                (workload.owner == Owner::StatefulSet && !workload.same_pod, "a StatefulSet")
            }
            Fault::PolicyChanged { .. } | Fault::PolicyDeleted {} => {
                (workload.is_watched(), "a workload with a policy")
            }
            Fault::NeedsMemory { .. } | Fault::ImagePatched { .. } => {
                (!workload.same_pod, "the first container of a pod")
            }
            Fault::Overload { .. } => (workload.has_service(), "a workload with a Service"),
            _ => continue,
        };
        require(fits, &format!("targets: {name} needs {needed}, which {target} is not"))?;
    }
    Ok(())
}

fn check_parameters(event: &Event) -> Result<(), String> {
    if let Some(percent) = event.requests {
        let fits =
            matches!(event.fault, Fault::Hung {} | Fault::Closed {} | Fault::Slow { .. } | Fault::Errors { .. });
        require(fits, "requests: only hung, closed, slow and errors hit a part of the requests")?;
        require((1..=100).contains(&percent), "requests: write 1 to 100")?;
    }
    match &event.fault {
        Fault::Errors { http: Some(_), rpc: Some(_), .. } => Err("fault: write `http` or `rpc`, not both".into()),
        Fault::Errors { http: Some(status), .. } => {
            require((400..600).contains(status), "fault: `http` is 400 to 599")
        }
        Fault::Lagging { speed: Some(speed), .. } => {
            require((1..100).contains(speed), "fault: `speed` is 1 to 99")
        }
        Fault::DiskFills { used, .. } => require(*used <= 100, "fault: `used` is 0 to 100"),
        Fault::OperatorKilled { at_write, .. } => require(*at_write > 0, "fault: `atWrite` counts from 1"),
        Fault::Upgrade(plan) => require(
            plan.cancelled_after.is_none_or(|after| after < plan.r#in),
            "fault: `cancelledAfter` has to be shorter than `in`",
        ),
        Fault::Crash(crash) => require(crash.after.is_none(), "fault: `after` is for crashLoop"),
        _ => Ok(()),
    }
}
