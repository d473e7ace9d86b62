//! PURE. The nodes of a drill: which pod each has, and when its faults begin and end.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use mainstay_resources::{Duration, policy::Role};
use serde_json::json;

use super::{
    MINUTE, SECOND, connections,
    fault::Fault,
    feed::{Feed, find_feeds},
    format::{Drill, Event, Owner, Repair},
    manifests::{machine_of, spare_machine_of},
    node::{ActiveFault, Moment, Node, Pod},
    pairs::{LostBlocks, Pair, find_pairs},
    upgrade::{ChainUpgrade, FIRST_IMAGE},
};

/// Nothing begins again this long before the end of a drill.
const QUIET_END: u64 = 10 * MINUTE;
/// Kubernetes notices a lost machine after this time (`--node-monitor-grace-period`), and deletes its pods 5 minutes later.
const LOSS_NOTICED: u64 = 50 * SECOND;
const LOSS_TOLERATED: u64 = 5 * MINUTE;

/// A pod as the API server has it.
pub(super) struct ListedPod<'a> {
    pub uid: &'a str,
    pub name: &'a str,
    pub workload: &'a str,
    pub is_deleted: bool,
    pub is_in_service: bool,
    pub is_upstream: bool,
    pub instance: &'a str,
    /// Without its digest.
    pub image: &'a str,
    /// The remediation that has last asked for a restart of its container.
    pub restarted_by: Option<String>,
}

/// What has happened, for the cluster and the referee. Numbers are indexes of nodes and events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Change {
    FaultBegan {
        event: usize,
        node: Option<usize>,
    },
    /// The pod of a node is being deleted, or is gone.
    PodDeleted {
        node: usize,
        pod: String,
        uid: String,
    },
    /// Mainstay restarts the container of a node within its pod.
    ContainerStopped {
        node: usize,
        uid: String,
    },
    PodReplaced {
        node: usize,
        ended_a_fault: bool,
    },
    /// The other workload has taken over.
    FailedOver {
        node: usize,
        ended_a_fault: bool,
    },
    /// A node has another image than before, in its pod or in a new one.
    ImageChanged {
        node: usize,
        ended_a_fault: bool,
        /// Whether that comes before its halt for an upgrade.
        is_early: bool,
    },
    ChainHalted,
    /// The drill deletes this pod.
    DeletePod(String),
}

/// One event at one target, over all its repetitions.
#[derive(Default)]
struct Occurrence {
    event: usize,
    /// `None` for the chain and the control plane.
    node: Option<usize>,
    begins_at: Option<u64>,
    /// Whether it begins with the next pod, from `begins_at` on.
    waits_for_restart: bool,
    has_begun: bool,
    /// The nodes that have yet to be restarted to end it.
    needs_restarts: BTreeSet<usize>,
    /// Whether the next pod is one that the fault itself caused, which ends nothing.
    replaces_pod: bool,
}

pub(super) struct Fleet<'a> {
    pub drill: &'a Drill,
    /// The pods by workload, then the references.
    pub nodes: Vec<Node<'a>>,
    /// Of the chain and the control plane.
    pub shared_faults: Vec<ActiveFault<'a>>,
    pub feeds: Vec<Feed>,
    pub upgrade: Option<ChainUpgrade>,
    pairs: Vec<Pair>,
    /// The node that each client was last connected to.
    upstreams: BTreeMap<usize, usize>,
    occurrences: Vec<Occurrence>,
    /// The drill's time 0.
    zero: u64,
}

impl<'a> Fleet<'a> {
    pub fn new(drill: &'a Drill, zero: u64, at: Moment) -> Self {
        let mut nodes = Vec::new();
        for (index, workload) in drill.workloads.iter().enumerate() {
            let software = workload.software(&drill.network);
            let sources = Arc::new(drill.list_described_sources(Some(workload)));
            for name in workload.pod_names() {
                let mut node = Node::new(name, software, at);
                (node.workload, node.spec) = (Some(index), Some(workload));
                node.init_message = json!(drill.report_of(workload)).to_string();
                node.symptoms.is_archive = workload.archive;
                node.is_op_geth = workload.execution_of.is_some() && drill.execution_network().is_none();
                node.is_sequencer = workload.is_sequencer() && node.name.ends_with("-0");
                node.hides_last_lines = drill.has_default_rights;
                node.symptoms.further_keys = workload.keys.saturating_sub(1) as u64;
                node.symptoms.sources = Arc::clone(&sources);
                node.has_irregular_blocks = drill.network.timing() != mainstay_resources::BlockTiming::Regular;
                nodes.push(node);
            }
        }
        for network in drill.networks() {
            for name in network.reference_names() {
                let mut node = Node::new(name, network.software(Role::FullNode), at);
                node.start(0, true, at);
                node.symptoms.sources = drill.list_described_sources(None).into();
                nodes.push(node);
            }
        }
        let mut occurrences = Vec::new();
        for (index, event) in drill.events.iter().enumerate() {
            let targets = drill.targets_of(event);
            // The user's own Network may lack a reference that the drill names.
            let found = (0..nodes.len()).filter(|node| targets.contains(&nodes[*node].name)).map(Some);
            let has_no_targets = targets.is_empty() && event.targets.is_empty();
            occurrences.extend(found.chain(has_no_targets.then_some(None)).map(|node| Occurrence {
                event: index,
                node,
                begins_at: Some(zero + event.at),
                waits_for_restart: event.after_restart,
                ..Occurrence::default()
            }));
        }
        let (feeds, pairs) = (find_feeds(drill, zero), find_pairs(&nodes));
        let (shared_faults, upstreams) = (Vec::new(), BTreeMap::new());
        Self { drill, nodes, shared_faults, feeds, upgrade: None, pairs, upstreams, occurrences, zero }
    }

    pub fn pods_of(&self, workload: usize) -> impl Iterator<Item = (usize, &Node<'a>)> {
        self.nodes.iter().enumerate().filter(move |(_, node)| node.workload == Some(workload))
    }

    /// The nodes that run in the pod of this one, itself included.
    pub fn containers_of(&self, node: usize) -> Vec<usize> {
        let mut shared = self.pairs.iter().filter(|pair| pair.shares_pod).map(|of| vec![of.beacon, of.execution]);
        shared.find(|both| both.contains(&node)).unwrap_or_else(|| vec![node])
    }

    pub fn beacon_node_of(&self, execution: usize) -> Option<usize> {
        self.pairs.iter().find(|pair| pair.execution == execution).map(|pair| pair.beacon)
    }

    pub fn has_shared_fault(&self, fault: &Fault) -> bool {
        self.shared_faults.iter().any(|active| active.event.fault == *fault)
    }

    /// Returns whether the repair ends a fault. Those do not return.
    pub fn repair(&mut self, node: usize, repair: Repair) -> bool {
        if let (Repair::Truncate | Repair::Restore, Some(blocks)) = (repair, &mut self.nodes[node].lost_blocks) {
            *blocks = LostBlocks::Dropped;
        }
        let before = self.nodes[node].faults.len();
        for occurrence in self.occurrences.iter_mut().filter(|of| of.node == Some(node) && of.has_begun) {
            let event = &self.drill.events[occurrence.event];
            if event.ended_by.contains(&repair) && event.with_image.is_none() {
                self.nodes[node].end_fault(occurrence.event);
                occurrence.begins_at = None;
            }
        }
        self.nodes[node].faults.len() < before
    }

    /// For all containers of a pod. Returns whether it ends a fault. What a rewind ends, new data end too.
    pub fn replace_data(&mut self, node: usize, repair: Repair) -> bool {
        let mut has_ended = false;
        for node in self.containers_of(node) {
            has_ended |= self.repair(node, Repair::Rewind) | self.repair(node, repair);
            if repair == Repair::Restore {
                self.nodes[node].restore();
            }
        }
        has_ended
    }

    /// Whether no fault is present or to come.
    pub fn is_quiet(&self) -> bool {
        // A rollout pauses between its pods, and replaces each of them in the end.
        let rolls_out = self.drill.events.iter().any(|event| matches!(event.fault, Fault::Rollout { .. }));
        let is_due = |of: &Occurrence| of.begins_at.is_some() && (rolls_out || !of.waits_for_restart);
        self.shared_faults.is_empty()
            && self.upgrade.as_ref().is_none_or(ChainUpgrade::is_over)
            && self.nodes.iter().all(|node| node.faults.is_empty())
            && !self.occurrences.iter().any(is_due)
    }

    /// Whether a restart of this node is a part of what ends a fault.
    pub fn needs_restart(&self, node: usize) -> bool {
        let is_present = |of: &Occurrence| {
            of.begins_at.is_some() || of.node.is_some_and(|target| self.nodes[target].has_event(of.event))
        };
        self.occurrences.iter().any(|of| of.needs_restarts.contains(&node) && is_present(of))
            || connections::is_outdated(&self.nodes, node)
            || self
                .pairs
                .iter()
                .any(|pair| pair.beacon == node && self.nodes[pair.execution].lost_blocks.is_some())
    }

    /// Whether a restart has ended a fault of this node that will return.
    pub fn awaits_relapse(&self, node: usize) -> bool {
        self.occurrences.iter().any(|occurrence| {
            let event = &self.drill.events[occurrence.event];
            let returns = event.returns_after.is_some();
            occurrence.node == Some(node)
                && returns
                && occurrence.begins_at.is_some_and(|at| at > self.zero + event.at)
        })
    }

    /// The other nodes whose faults may be why this one does not work.
    pub fn list_needed_by(&self, node: usize) -> impl Iterator<Item = usize> {
        let own = self.nodes[node].spec.filter(|_| connections::lacks_upstream(&self.nodes[node]));
        let used = own.and_then(|own| own.uses.as_ref());
        (0..self.nodes.len()).filter(move |other| {
            let is_partner =
                self.beacon_node_of(node) == Some(*other) || self.beacon_node_of(*other) == Some(node);
            let ends_its_fault = |occurrence: &Occurrence| {
                occurrence.node == Some(node) && occurrence.needs_restarts.contains(other)
            };
            is_partner
                || (self.nodes[node].lacks_quorum() && self.nodes[node].workload == self.nodes[*other].workload)
                || self.nodes[*other].spec.is_some_and(|workload| Some(&workload.name) == used)
                || self.occurrences.iter().any(ends_its_fault)
        })
    }

    /// The machines that Kubernetes knows to be lost.
    pub fn lost_machines(&self, now: u64) -> BTreeSet<String> {
        let is_lost = |node: &&Node<'_>| lost_for(node, now).is_some_and(|time| time >= LOSS_NOTICED);
        self.nodes.iter().filter(is_lost).filter_map(|node| Some(node.pod.as_ref()?.machine.clone())).collect()
    }

    /// Notes which of these pods the Services list.
    pub fn follow_services(&mut self, pods: &[ListedPod<'_>]) {
        for pod in self.nodes.iter_mut().filter_map(|node| node.pod.as_mut()) {
            let listed = pods.iter().find(|listed| listed.uid == pod.uid);
            pod.is_in_service = listed.is_some_and(|listed| listed.is_in_service);
            pod.is_upstream = listed.is_some_and(|listed| listed.is_upstream);
        }
    }

    /// Lets the time pass until `at`, when the cluster has these pods.
    pub fn advance(&mut self, pods: &[ListedPod<'_>], at: Moment) -> Vec<Change> {
        let mut changes = Vec::new();
        self.nodes.iter_mut().for_each(|node| node.advance(at));
        self.shared_faults.retain(|of| of.event.lasts.is_none_or(|lasts| at.now - of.since < lasts.as_millis()));
        self.follow_pods(pods, &mut changes);
        self.assign_pods(pods, at, &mut changes);
        self.follow_images(pods, at, &mut changes);
        self.begin_faults(at, &mut changes);
        let arrives = self.upgrade.as_mut().is_some_and(|upgrade| upgrade.advance(&mut self.nodes, at));
        changes.extend(arrives.then_some(Change::ChainHalted));
        self.share_traffic();
        if at.now >= self.zero {
            for pair in &self.pairs {
                pair.follow(&mut self.nodes, at);
            }
            connections::follow(self.drill, &mut self.nodes, at);
            for feed in &mut self.feeds {
                feed.advance(&mut self.nodes, at);
            }
        }
        for node in &mut self.nodes {
            let Some((pod, workload)) = node.pod.as_ref().zip(node.spec) else { continue };
            let is_overdue = lost_for(node, at.now).is_some_and(|time| time >= LOSS_NOTICED + LOSS_TOLERATED);
            if is_overdue && !pod.is_deleted {
                changes.push(Change::DeletePod(pod.name.clone()));
            }
            if !pod.is_deleted && !node.is_scheduled() && !node.has(&Fault::Pending {}) {
                // Before time 0 no start takes time, so that even the slowest pods work then.
                node.start(workload.starts_in.as_millis(), at.now < self.zero, at);
            }
        }
        changes
    }

    fn follow_pods(&mut self, pods: &[ListedPod<'_>], changes: &mut Vec<Change>) {
        for (index, node) in self.nodes.iter_mut().enumerate() {
            let Some(pod) = &mut node.pod else { continue };
            let listed = pods.iter().find(|listed| listed.uid == pod.uid);
            if !pod.is_deleted && listed.is_none_or(|listed| listed.is_deleted) {
                pod.is_deleted = true;
                changes.push(Change::PodDeleted { node: index, pod: pod.name.clone(), uid: pod.uid.clone() });
            }
            if listed.is_none() {
                node.stop();
            }
        }
    }

    fn follow_images(&mut self, pods: &[ListedPod<'_>], at: Moment, changes: &mut Vec<Change>) {
        for index in 0..self.nodes.len() {
            let node = &mut self.nodes[index];
            let is_first_container = node.spec.is_some_and(|of| !of.same_pod);
            let own = node.pod.as_ref().filter(|_| is_first_container).map(|pod| &pod.uid);
            let listed = pods.iter().find(|listed| own.is_some_and(|uid| uid == listed.uid));
            let Some(ListedPod { image, .. }) = listed.filter(|listed| listed.image != node.image) else {
                continue;
            };
            let is_early = *image != FIRST_IMAGE && self.upgrade.as_ref().is_some_and(|of| of.is_ahead_of(node));
            let (faults, had_stopped) = (node.faults.len(), node.has_stopped());
            (*image).clone_into(&mut node.image);
            node.faults.retain(|of| of.event.with_image.as_deref().is_none_or(|needed| needed == *image));
            node.restart_with_new_image(at);
            let has_ended = node.faults.len() < faults || had_stopped;
            let repair = if *image == FIRST_IMAGE { Repair::Rollback } else { Repair::Image };
            changes.push(Change::ImageChanged {
                node: index,
                ended_a_fault: self.repair(index, repair) || has_ended,
                is_early,
            });
        }
    }

    /// Gives each new pod to the node of its name, or in a Deployment to the first node that needs one.
    fn assign_pods(&mut self, pods: &[ListedPod<'_>], at: Moment, changes: &mut Vec<Change>) {
        for listed in pods.iter().filter(|listed| !listed.is_deleted) {
            if self.nodes.iter().any(|node| node.has_pod(listed.uid)) {
                continue;
            }
            let fits = |node: &Node<'_>| {
                let is_deployed =
                    node.spec.is_some_and(|of| of.owner == Owner::Deployment && of.name == listed.workload);
                (is_deployed || node.name == listed.name) && node.pod.as_ref().is_none_or(|pod| pod.is_deleted)
            };
            let Some(index) = self.nodes.iter().position(fits) else { continue };
            let node = &self.nodes[index];
            let is_lost = node.has(&Fault::MachineLost {});
            let moves = node.faults.iter().any(|of| of.event.fault.is_of_the_machine());
            let machine = if moves { spare_machine_of(&node.name) } else { machine_of(&node.name) };
            let (uid, name) = (listed.uid.to_owned(), listed.name.to_owned());
            let instance = listed.instance.to_owned();
            let pod =
                Pod { uid, name, machine, is_deleted: false, is_in_service: false, is_upstream: false, instance };
            for index in self.containers_of(index) {
                let had_lost_upstream = connections::has_lost_upstream(&self.nodes, index);
                let node = &mut self.nodes[index];
                node.faults
                    .retain(|of| !of.event.fault.is_of_the_machine() && of.event.fault != Fault::Terminating {});
                node.stop();
                (node.reconnects_at, node.has_lost_upstream) = (None, false);
                let Some(former) = node.pod.replace(pod.clone()) else { continue };
                let ended_a_fault = had_lost_upstream
                    | self.note_restart(index, at.now)
                    | (moves && self.repair(index, Repair::Move));
                changes.push(if former.instance == listed.instance {
                    Change::PodReplaced { node: index, ended_a_fault: ended_a_fault || is_lost }
                } else {
                    Change::FailedOver {
                        node: index,
                        ended_a_fault: self.repair(index, Repair::Failover) || ended_a_fault || is_lost,
                    }
                });
            }
        }
    }

    /// A fault that lies in the node which a client reads ends with the first connection to another.
    pub fn list_switched_clients(&mut self) -> Vec<usize> {
        let mut switched = Vec::new();
        for (index, client) in self.nodes.iter().enumerate() {
            let Some((_, used)) = &client.connection else { continue };
            let Some(upstream) = self.nodes.iter().position(|node| node.has_pod(used)) else { continue };
            switched.extend(
                self.upstreams.insert(index, upstream).filter(|former| *former != upstream).map(|_| index),
            );
        }
        switched
    }

    /// Returns whether it ends a fault.
    pub fn note_restart(&mut self, node: usize, now: u64) -> bool {
        let (was_needed, mut has_ended) = (self.needs_restart(node), false);
        self.nodes[node].lose_unflushed_blocks();
        for pair in
            self.pairs.iter().filter(|pair| pair.beacon == node || (pair.shares_pod && pair.execution == node))
        {
            self.nodes[pair.execution]
                .lost_blocks
                .take_if(|blocks| *blocks == LostBlocks::Dropped || pair.shares_pod);
        }
        let last_begin = self.last_begin();
        for occurrence in &mut self.occurrences {
            let Some(target) = occurrence.node else { continue };
            if target == node && occurrence.begins_at.is_some_and(|at| at <= now) {
                occurrence.waits_for_restart = false;
            }
            let is_own_doing = target == node && std::mem::take(&mut occurrence.replaces_pod);
            if was_needed
                && !is_own_doing
                && occurrence.needs_restarts.remove(&node)
                && occurrence.needs_restarts.is_empty()
            {
                self.nodes[target].end_fault(occurrence.event);
                let returns_after = self.drill.events[occurrence.event].returns_after;
                occurrence.begins_at =
                    returns_after.map(|after| now + after.as_millis()).filter(|at| *at <= last_begin);
                (occurrence.has_begun, has_ended) = (false, true);
            }
        }
        has_ended
    }

    fn last_begin(&self) -> u64 {
        self.zero + self.drill.length.as_millis().saturating_sub(QUIET_END)
    }

    fn begin_faults(&mut self, at: Moment, changes: &mut Vec<Change>) {
        let (drill, last_begin) = (self.drill, self.last_begin());
        for occurrence in &mut self.occurrences {
            if occurrence.waits_for_restart || occurrence.begins_at.is_none_or(|begin| at.now < begin) {
                continue;
            }
            let (index, event) = (occurrence.event, &drill.events[occurrence.event]);
            if let Some((image, node)) =
                event.with_image.as_ref().zip(occurrence.node.map(|node| &self.nodes[node]))
            {
                if node.image != *image || node.has_event(index) {
                    continue;
                }
            } else {
                occurrence.begins_at =
                    event.every.map(|every| at.now + Duration::as_millis(every)).filter(|at| *at <= last_begin);
            }
            if let Fault::Upgrade(planned) = &event.fault {
                self.upgrade = Some(ChainUpgrade::plan(planned, at));
            }
            changes.push(Change::FaultBegan { event: index, node: occurrence.node });
            let Some(target) = occurrence.node else {
                let active = ActiveFault { index, event, since: at.now, height: at.tip, is_slow_work: false };
                self.shared_faults.extend((!event.fault.is_momentary()).then_some(active));
                continue;
            };
            if !std::mem::replace(&mut occurrence.has_begun, true) {
                occurrence.needs_restarts = needed_restarts(drill, event, target, &self.nodes);
            }
            let node = &mut self.nodes[target];
            let with_halt = drill.events.iter().any(|of| of.fault == Fault::ChainHalt {} && of.at == event.at);
            node.begin_fault(index, event, with_halt, at);
            if let Some(pod) = node.pod.as_ref().filter(|_| event.fault.deletes_pod() && node.is_scheduled()) {
                occurrence.replaces_pod = true;
                changes.push(Change::DeletePod(pod.name.clone()));
            }
        }
    }

    /// The pods in a Service share the traffic of its workload.
    fn share_traffic(&mut self) {
        for workload in 0..self.drill.workloads.len() {
            let serving = self.pods_of(workload).filter(|(_, node)| node.is_in_service()).count();
            for node in self.nodes.iter_mut().filter(|node| node.workload == Some(workload)) {
                let loads = node.faults.iter().filter_map(|active| match active.event.fault {
                    Fault::Overload { load } if node.is_in_service() => Some(usize::from(load)),
                    _ => None,
                });
                let load = loads.sum::<usize>() * self.drill.workloads[workload].pods / serving.max(1);
                node.excess = u8::try_from(100 - 100 * 100 / load.max(100)).unwrap_or(100);
            }
        }
    }
}

fn lost_for(node: &Node<'_>, now: u64) -> Option<u64> {
    let is_lost = |of: &&ActiveFault<'_>| matches!(of.event.fault, Fault::MachineLost {} | Fault::KubeletDown {});
    node.faults.iter().find(is_lost).map(|active| now - active.since)
}

fn needed_restarts(drill: &Drill, event: &Event, target: usize, nodes: &[Node<'_>]) -> BTreeSet<usize> {
    let named = drill.expand(&event.restart_of);
    let is_needed =
        |index: &usize| if named.is_empty() { *index == target } else { named.contains(&nodes[*index].name) };
    (0..nodes.len()).filter(is_needed).filter(|_| event.is_ended_by_restart()).collect()
}
