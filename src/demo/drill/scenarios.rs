//! PURE. The drills that `mainstay demo` and `mainstay simulate` know as scenarios.

use mainstay_resources::Duration;

use super::{Drill, FormatError, parse};

pub const SCENARIOS: [&str; 8] = ["hung", "stuck", "wedged", "behind", "half", "all", "cut", "halt"];

/// What a restart cannot repair. These take too long to be watched in real time.
pub const REPAIRS: [&str; 7] = ["grow", "memory", "move", "resync", "snapshot", "upgrade", "rollout"];

const FILE: &str = "scenarios.yaml";
/// The name of the workload of a resized scenario.
const WORKLOAD: &str = "node";

/// The drill of one of [`SCENARIOS`]. It has one workload and one event.
pub fn scenario(name: &str) -> Result<Drill, FormatError> {
    find(FILE, include_str!("../drills/scenarios.yaml"), &format!("scenario-{name}"))
}

/// The drill of one of [`REPAIRS`].
pub fn repair(name: &str) -> Result<Drill, FormatError> {
    let name = format!("repair-{name}");
    find("upgrades.yaml", include_str!("../drills/upgrades.yaml"), &name)
        .or_else(|_| find("repairs.yaml", include_str!("../drills/repairs.yaml"), &name))
}

fn find(file: &str, text: &str, name: &str) -> Result<Drill, FormatError> {
    let found = parse(file, text)?.into_iter().find(|drill| drill.name == name);
    found.ok_or_else(|| FormatError { file: file.into(), problem: format!("no drill is named {name}") })
}

/// A scenario with the pods `node-0` and following. Its fault still hits one of them, half or all.
pub fn resized_scenario(name: &str, pods: usize, length: Duration) -> Result<Drill, FormatError> {
    let mut drill = scenario(name)?;
    let (hit, before) = (drill.targets_of(&drill.events[0]).len(), drill.workloads[0].pods);
    let hit = match hit {
        0 | 1 => hit,
        _ if hit == before => pods,
        _ => pods.div_ceil(2),
    };
    let workload = &mut drill.workloads[0];
    (workload.name, workload.pods) = (WORKLOAD.into(), pods);
    drill.events[0].targets = workload.pod_names().into_iter().take(hit).collect();
    Ok(Drill { length, ..drill })
}
