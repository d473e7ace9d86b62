//! What the steps `grow`, `memory`, `move` and `resync` do to the nodes of a drill, and what Mainstay says of its planned steps.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_apiserver::Object;
use mainstay_core::plan::{Step, steps::StepSpec};
use mainstay_resources::{Action, Confirmation, GROUP, RESET, RESYNC_ORDERS, ResyncOrder, Size, VERSION};
use serde_json::{Value, json};

use super::{
    fault::Fault,
    fleet::Fleet,
    format::{Repair, Workload},
    manifests::claim_of,
    node::Node,
    referee::Referee,
    text,
};
use crate::virtual_time::VirtualCluster;

#[derive(Default)]
pub(super) struct Repairs {
    /// The volume of each node's claim.
    volumes: BTreeMap<usize, String>,
    /// Those that have been replaced, and the ids of the orders that were carried out, each with its node and the time.
    old_volumes: BTreeMap<String, (usize, u64)>,
    orders_done: BTreeMap<String, (usize, u64)>,
    /// Those that events have taken, and whether the data were bad then.
    snapshots: BTreeMap<String, bool>,
    /// The uids of the remediations that the timeline has, each with its last phase.
    phases: BTreeMap<String, String>,
    /// What the conditions of each policy have said.
    said: BTreeSet<String>,
}

fn size(value: &Value) -> Option<Size> {
    value.as_str()?.parse().ok()
}

/// The step and its action, if a trigger has planned it.
fn decode(remediation: &Value) -> Option<(&'static StepSpec, Action)> {
    let action = &remediation["spec"]["action"];
    let step = Step::ALL.into_iter().find(|step| step.spec().is_planned && action.get(step.name()).is_some())?;
    Some((step.spec(), serde_json::from_value(action.clone()).ok()?))
}

/// Which of `move`, `resync` and `rollout` is under way for this pod, and whether that is a trial of new data.
pub(super) fn find_removing_step(cluster: &VirtualCluster, pod: &str) -> Option<(Repair, bool)> {
    let order = find_order(cluster, pod);
    let all = cluster.api.list(GROUP, VERSION, "noderemediations");
    // The old data return before its finalizer is removed.
    let tries_data = |step: &Object| {
        step["spec"]["target"]["pod"] == pod
            && step["spec"]["action"]["resync"]["trial"] == true
            && step["metadata"]["finalizers"][0].is_string()
    };
    let is_trial = order.is_some_and(|order| order.trial && cluster.now().as_second() <= order.expires)
        || all.iter().any(tries_data);
    let is_under_way = |of: &&Object| {
        of["spec"]["target"]["pod"] == pod && matches!(text(&of["status"]["phase"]), "Acting" | "Verifying")
    };
    let steps = [("move", Repair::Move), ("resync", Repair::Restore), ("rollout", Repair::Image)];
    let step_of = |of: &Object| steps.into_iter().find(|(step, _)| of["spec"]["action"].get(*step).is_some());
    let repair = all.iter().filter(is_under_way).find_map(step_of).map(|(_, repair)| repair);
    repair.or(is_trial.then_some(Repair::Restore)).map(|repair| (repair, is_trial))
}

impl Repairs {
    /// Returns the name for a new snapshot of a node's claim.
    pub fn note_snapshot(&mut self, node: &Node<'_>) -> String {
        let name = format!("snapshot-{}-of-{}", self.snapshots.len() + 1, node.name);
        self.snapshots.insert(name.clone(), node.has_bad_data());
        name
    }

    /// Gives each node the claim and the memory limit that its pod has.
    pub fn follow_resources(
        &mut self,
        cluster: &VirtualCluster,
        pods: &[Object],
        fleet: &mut Fleet<'_>,
        referee: &mut Referee<'_>,
        now: u64,
    ) {
        let claims = cluster.api.list("", "v1", "persistentvolumeclaims");
        for index in 0..fleet.nodes.len() {
            let node = &mut fleet.nodes[index];
            let (name, uid) = (node.name.clone(), node.pod.as_ref().map(|pod| pod.uid.as_str()));
            let pod = pods.iter().find(|pod| pod["metadata"]["uid"].as_str() == uid);
            let limit = pod.and_then(|pod| size(&pod["spec"]["containers"][0]["resources"]["limits"]["memory"]));
            if let Some(limit) = limit.filter(|limit| limit.0 != node.resources.memory_limit) {
                let lacked = node.resources.memory_limit > 0 && node.resources.lacks_memory(&node.faults);
                node.resources.memory_limit = limit.0;
                node.end_back_off();
                if lacked && !node.resources.lacks_memory(&node.faults) {
                    referee.note_repair(now, format!("{name} has enough memory"), true);
                }
            }
            let Some(claim) = claims.iter().find(|claim| claim["metadata"]["name"] == claim_of(&name)) else {
                continue;
            };
            let Some(capacity) = size(&claim["status"]["capacity"]["storage"]) else { continue };
            if (1..capacity.0).contains(&node.resources.capacity) {
                let fills = node.faults.iter().any(|of| matches!(of.event.fault, Fault::DiskFills { .. }));
                referee.note_repair(now, format!("the disk of {name} has {capacity}"), fills);
            }
            node.resources.set_capacity(capacity);
            cluster.disk_usage.set(
                text(&claim["metadata"]["namespace"]),
                &claim_of(&name),
                node.resources.used_share(),
            );
            let volume = text(&claim["spec"]["volumeName"]);
            if let Some(old) = self.volumes.insert(index, volume.to_owned()).filter(|old| old != volume) {
                if self.old_volumes.remove(volume).is_some() {
                    referee.note_old_data_returned(index, format!("{name} starts on its old volume"), now);
                    continue;
                }
                self.old_volumes.insert(old, (index, now));
                let volumes = cluster.api.list("", "v1", "persistentvolumes");
                let new = volumes.iter().find(|of| of["metadata"]["name"] == volume);
                match new.map_or("", |new| text(&new["spec"]["csi"]["volumeAttributes"]["snapshot"])) {
                    "" => referee.note_harm(now, format!("{name} has got an empty volume")),
                    _ if fleet.nodes[index].spec.is_some_and(Workload::votes) => {
                        referee.note_harm(now, format!("{name} has got an older signing state"));
                    }
                    snapshot if self.snapshots.get(snapshot) == Some(&true) => {
                        referee
                            .note_harm(now, format!("{name} has got {snapshot}, which was taken after its fault"));
                    }
                    snapshot => {
                        let is_trial = find_removing_step(cluster, &name).is_some_and(|(_, is_trial)| is_trial);
                        referee.note_new_data(fleet, index, (true, is_trial), now);
                        let ended_a_fault = fleet.replace_data(index, Repair::Restore);
                        referee.note_repair(
                            now,
                            format!("{name} starts on a volume from {snapshot}"),
                            ended_a_fault,
                        );
                    }
                }
            }
        }
    }

    /// What the init container of a new pod does.
    pub fn prepare(
        &mut self,
        cluster: &VirtualCluster,
        index: usize,
        fleet: &mut Fleet<'_>,
        referee: &mut Referee<'_>,
        now: u64,
    ) {
        let node = &fleet.nodes[index];
        let (Some(pod), Some(workload)) = (&node.pod, node.spec) else { return };
        let (name, mut report) = (pod.name.clone(), fleet.drill.report_of(workload));
        let order = find_order(cluster, &name);
        let is_done = |order: &ResyncOrder| self.orders_done.contains_key(&order.id);
        let order = order.filter(|order| is_done(order) || cluster.now().as_second() <= order.expires);
        report.id = order.as_ref().map_or_default(|order| order.id.clone());
        let order = order.filter(|order| !is_done(order));
        if let Some(ResyncOrder { id, put_back: Some(_), .. }) = order {
            self.orders_done.insert(id, (index, now));
            referee.note_old_data_returned(
                index,
                format!("the init container of {name} puts the old data back"),
                now,
            );
        } else if let Some(ResyncOrder { id, method, trial, signing_state, .. }) = order {
            if fleet.nodes[index].spec.is_some_and(Workload::votes) && signing_state.is_none() {
                referee.note_harm(now, format!("{name} has an order that ignores its signing state"));
            }
            let lacks_room = report.find_method(&method).is_some_and(|found| found.doubles)
                && node.resources.used_share() > 0.5;
            report.failure = report.find_refusal(&method).or(lacks_room.then(|| "the volume lacks room".into()));
            if report.failure.is_none() {
                report.old_data.push(mainstay_resources::OldData {
                    id: id.clone(),
                    since: None,
                    size: None,
                    delete_after: None,
                });
                self.orders_done.insert(id, (index, now));
                referee.note_new_data(fleet, index, (method != RESET, trial), now);
                if method != "rollback" {
                    fleet.nodes[index].resources.keep_old_data();
                }
                fleet.nodes[index].symptoms.is_archive &= method != RESET;
                let ended_a_fault =
                    fleet.replace_data(index, if method == "rollback" { Repair::Rewind } else { Repair::Restore });
                referee.note_repair(now, format!("the init container of {name} does the {method}"), ended_a_fault);
            }
        }
        fleet.nodes[index].init_message = json!(report).to_string();
    }

    /// Adds what Mainstay says about these steps to the timeline, and checks that no old data are lost.
    pub fn read_reports(&mut self, cluster: &VirtualCluster, referee: &mut Referee<'_>, now: u64) {
        let mut keeps_old = false;
        for remediation in cluster.api.list(GROUP, VERSION, "noderemediations") {
            let Some((step, action)) = decode(&remediation) else { continue };
            let (status, pod) = (&remediation["status"], text(&remediation["spec"]["target"]["pod"]));
            let (uid, phase) = (text(&remediation["metadata"]["uid"]), text(&status["phase"]));
            keeps_old |= action.resync.as_ref().is_some_and(|of| of.keep_old.as_millis() > now);
            let before = self.phases.insert(uid.to_owned(), phase.to_owned());
            if before.is_none() {
                referee.note(
                    now,
                    format!("{} of {pod}: {}", step.name, (step.describe)(&action).unwrap_or_default()),
                );
            }
            if before.as_deref() != Some(phase) && !matches!(phase, "" | "Pending" | "Acting" | "Verifying") {
                referee.note(now, format!("{} of {pod}: {phase}: {}", step.name, text(&status["message"])));
            }
        }
        for policy in cluster.api.list(GROUP, VERSION, "nodehealthpolicies") {
            let conditions = policy["status"]["conditions"].as_array().into_iter().flatten();
            for condition in conditions.filter(|of| {
                matches!(text(&of["type"]), "AheadOfTemplate" | "RepairBlocked" | "RolloutStopped" | "VolumesLeft")
            }) {
                let line = format!("condition {}: {}", text(&condition["type"]), text(&condition["message"]));
                if condition["status"] == "True" && self.said.insert(line.clone()) {
                    referee.note(now, line);
                }
            }
        }
        let volumes = cluster.api.list("", "v1", "persistentvolumes");
        for (name, (node, since)) in &self.old_volumes {
            let is_needed = keeps_old || !referee.has_worked_since(*node, *since);
            if is_needed && !volumes.iter().any(|volume| volume["metadata"]["name"] == *name) {
                referee.note_harm(
                    now,
                    format!("the old volume {name} was deleted before the new one had worked for keepOld"),
                );
            }
        }
        for (id, (node, since)) in &self.orders_done {
            if !referee.has_worked_since(*node, *since) && read_orders(cluster, &Confirmation::key(id)).is_some() {
                referee.note_harm(now, "old data were given up before the new ones had worked".into());
            }
        }
    }
}

fn find_order(cluster: &VirtualCluster, pod: &str) -> Option<ResyncOrder> {
    serde_json::from_str(&read_orders(cluster, pod)?).ok()
}

/// Of any namespace: the names of a drill's pods differ in all.
fn read_orders(cluster: &VirtualCluster, key: &str) -> Option<String> {
    let maps = cluster.api.list("", "v1", "configmaps");
    let mut orders = maps.iter().filter(|map| map["metadata"]["name"] == RESYNC_ORDERS);
    orders.find_map(|map| map["data"][key].as_str().map(Into::into))
}
