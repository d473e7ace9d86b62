//! Runs a drill: every virtual second it reads the cluster, advances the nodes, and shows both to the referee.

use std::{
    collections::BTreeSet,
    num::NonZero,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
        mpsc,
    },
    thread,
    time::Duration,
};

use mainstay_apiserver::{Effect, Object, Refusal};
use mainstay_core::pod::PinnedImages;
use mainstay_operator::dashboard::Source;
use mainstay_resources::{Family, GROUP, IN_ROTATION, PINNED_IMAGES, VERSION, policy::Role};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep_until};

use super::{
    FIRST_HEIGHT, MINUTE, SECOND,
    container_restarts::ContainerRestarts,
    control_plane::ControlPlane,
    default_probes::DefaultProbes,
    fault::Fault,
    fleet::{Change, Fleet, ListedPod},
    format::{Drill, Repair},
    manifests,
    node::{Moment, Node},
    referee::Referee,
    repairs::{Repairs, find_removing_step},
    report::{Entry, Report},
    text,
    upgrade::{ChainUpgrade, FIRST_IMAGE},
};
use crate::{
    DemoError,
    chain::Chain,
    machine::sidecar_of,
    virtual_time::{self, VirtualCluster},
};

/// The first pods have started by then.
const STARTED: u64 = 5 * SECOND;
/// The drill's time 0. The pods are older then than the longest `warmUp` of the presets.
const ZERO: u64 = 60 * MINUTE;
const OPERATOR_STARTS: u64 = ZERO - 2 * MINUTE;
/// A drill without further faults ends when every pod has worked for this long.
const CALM: u64 = 3 * MINUTE;
/// Interval at which the referee reads Mainstay's objects and notices.
const READS_EVERY: u64 = 5 * SECOND;

/// Runs a drill to its end on this thread. The same `seed` gives the same run.
pub fn run(drill: &Drill, seed: u64) -> Result<Report, DemoError> {
    let mut report = play(drill, seed, true)?;
    if drill.is_compared || drill.keeps_probes {
        report.service.lost_with_probes_alone = Some(play(drill, seed, false)?.service.lost);
    }
    if drill.keeps_probes {
        super::referee::compare_with_probes(&mut report);
    }
    Ok(report)
}

fn play(drill: &Drill, seed: u64, has_mainstay: bool) -> Result<Report, DemoError> {
    virtual_time::run(async {
        let mut run = Run::new(drill, seed)?;
        if !has_mainstay {
            (run.has_mainstay, run.probes) = (false, Some(DefaultProbes::new(seed)));
        }
        loop {
            let now = run.play_a_second().await?;
            if run.is_at_the_end() || (run.fleet.is_quiet() && run.referee.calm_for(now) >= CALM) {
                run.read_reports(now);
                return Ok(run.referee.finish(&run.fleet, now));
            }
        }
    })?
}

/// Runs drills on all cores. `done` gets the index and the result of each when it ends; its error ends the runs.
pub fn run_all<E>(
    drills: &[Drill],
    seed: u64,
    mut done: impl FnMut(usize, Result<Report, DemoError>) -> Result<(), E>,
) -> Result<(), E> {
    let next = &AtomicUsize::new(0);
    thread::scope(|scope| {
        let (sender, results) = mpsc::channel();
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get).min(drills.len()) {
            let sender = sender.clone();
            scope.spawn(move || {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    if drills.get(index).is_none_or(|drill| sender.send((index, run(drill, seed))).is_err()) {
                        return;
                    }
                }
            });
        }
        drop(sender);
        results.into_iter().try_for_each(|(index, result)| done(index, result))
    })
}

pub(super) struct Run<'a> {
    drill: &'a Drill,
    began: Instant,
    /// The time of its last step.
    now: Option<u64>,
    cluster: VirtualCluster,
    control_plane: ControlPlane,
    fleet: Fleet<'a>,
    referee: Referee<'a>,
    repairs: Repairs,
    container_restarts: ContainerRestarts,
    /// The workloads that have no pods.
    scaled_down: BTreeSet<usize>,
    notices_read: usize,
    has_mainstay: bool,
    probes: Option<DefaultProbes>,
}

fn refused(refusal: Refusal) -> DemoError {
    DemoError::Refused(Box::new(refusal))
}

fn moment(drill: &Drill, cluster: &VirtualCluster, now: u64) -> Moment {
    let block_time = drill.network.block_time().as_millis();
    Moment { now, wall: cluster.now(), tip: cluster.machines.height(), block_time }
}

impl<'a> Run<'a> {
    pub fn new(drill: &'a Drill, seed: u64) -> Result<Self, DemoError> {
        let began = Instant::now();
        let (mut cluster, network) = (VirtualCluster::new(seed)?, &drill.network);
        if drill.has_default_rights {
            cluster.granted.clear();
            // The step `standby` learns of its missing right only from the API server.
            let (path, effect) = ("/scale".into(), Effect::Refused(403, None));
            cluster.api.faults().inject(mainstay_apiserver::Fault {
                method: "",
                path,
                after: 0,
                times: u32::MAX,
                effect,
            });
        }
        let chain = Chain {
            id: Some(network.chain_id().into()),
            execution_id: drill.execution_network().map(|of| of.chain_id().into()),
            first_height: FIRST_HEIGHT,
            block_times: Arc::new(network.draw_block_times(ZERO + drill.length.as_millis(), seed)),
            block_time: network.block_time().as_millis(),
            ethereum_block_time: network.block_time().as_millis(),
            follows_clock: network.family() == Family::EthereumConsensus,
            ..Chain::default()
        };
        cluster.machines.require_scripts(chain, seed);
        for name in drill.networks().flat_map(|of| of.reference_names()) {
            cluster.machines.add_host(&manifests::host_of(&name));
        }
        let zero = cluster.now().checked_add(Duration::from_millis(ZERO)).unwrap_or_default();
        manifests::cluster(drill, zero).into_iter().try_for_each(|object| cluster.create(object))?;
        let fleet = Fleet::new(drill, ZERO, moment(drill, &cluster, 0));
        let referee = Referee::new(drill, ZERO, fleet.nodes.len());
        let (control_plane, scaled_down) = (ControlPlane::new(drill.has_follower), BTreeSet::new());
        Ok(Self {
            drill,
            began,
            now: None,
            cluster,
            control_plane,
            fleet,
            referee,
            repairs: Repairs::default(),
            container_restarts: ContainerRestarts::default(),
            scaled_down,
            notices_read: 0,
            has_mainstay: true,
            probes: drill.keeps_probes.then(|| DefaultProbes::new(seed)),
        })
    }

    /// Returns the time of the step.
    pub async fn play_a_second(&mut self) -> Result<u64, DemoError> {
        let now = self.now.map_or(0, |now| if now == STARTED { OPERATOR_STARTS } else { now + SECOND });
        sleep_until(self.began + Duration::from_millis(now)).await;
        self.now = Some(now);
        self.step(now).map(|()| now)
    }

    /// Milliseconds since the drill's time 0; `None` before that.
    pub fn played(&self) -> Option<u64> {
        self.now?.checked_sub(ZERO)
    }

    pub fn is_at_the_end(&self) -> bool {
        self.played() >= Some(self.drill.length.as_millis())
    }

    pub fn timeline(&self) -> &[Entry] {
        self.referee.timeline()
    }

    /// `None` while no operator runs.
    pub fn dashboard(&self) -> Option<Arc<dyn Source>> {
        self.control_plane.operator().map(|operator| Arc::clone(&operator.source))
    }

    fn step(&mut self, now: u64) -> Result<(), DemoError> {
        let drill = self.drill;
        for workload in drill.workloads.iter().filter(|workload| now == if workload.new { ZERO } else { 0 }) {
            manifests::first_claims(workload)
                .into_iter()
                .chain(manifests::installation(drill, workload))
                .try_for_each(|object| self.cluster.create(object))?;
        }
        let at = moment(drill, &self.cluster, now);
        let pods = self.cluster.api.list("", "v1", "pods");
        let slices = self.cluster.api.list("discovery.k8s.io", "v1", "endpointslices");
        let listed = list_pods(&pods, &slices);
        // First, because the restart of a client may follow the switch of its upstream within one step.
        self.fleet.follow_services(&listed);
        // Before the fleet advances: a new pod may have ended the fault by then.
        let before: Vec<_> = (0..self.fleet.nodes.len()).map(|node| self.fleet.needs_restart(node)).collect();
        // A request may prepare the restart that follows it.
        for (name, repair) in self.cluster.machines.take_requests() {
            let Some(node) = self.fleet.nodes.iter().position(|node| node.name == name) else { continue };
            let ended_a_fault = self.fleet.repair(node, repair);
            self.referee.note_repair(
                now,
                format!("Mainstay asks {name} for the repair {repair:?}"),
                ended_a_fault,
            );
        }
        let mut changes = self.fleet.advance(&listed, at);
        changes.extend(self.container_restarts.follow(&mut self.fleet, &listed, at));
        for change in changes {
            self.apply(change, &pods, &before, now)?;
        }
        for client in self.fleet.list_switched_clients() {
            if self.fleet.repair(client, Repair::Upstream) {
                self.referee.note_repair(
                    now,
                    format!("{} uses another upstream", self.fleet.nodes[client].name),
                    true,
                );
            }
        }
        // After the changes, so that the referee judges a removal by the quorum before it.
        super::quorums::follow(drill, &mut self.fleet.nodes, at);
        self.repairs.follow_resources(&self.cluster, &pods, &mut self.fleet, &mut self.referee, now);
        if let Some(request) = self.control_plane.take_fatal_request() {
            self.referee.note(now, format!("Mainstay is killed at {request}"));
        }
        self.scale_workloads()?;
        self.run_scripts(&listed, at);
        if let Some(probes) = &mut self.probes {
            probes.advance(&mut self.fleet, at);
        }
        if self.has_mainstay && now >= OPERATOR_STARTS {
            self.control_plane.apply(&self.cluster, &self.fleet.shared_faults).map_err(std::io::Error::other)?;
        }
        if now >= ZERO {
            let rerouted = pods.iter().filter(|pod| pod["metadata"]["labels"][IN_ROTATION] == "false");
            let rerouted = rerouted.map(|pod| text(&pod["metadata"]["uid"]).to_owned()).collect();
            self.referee.note_rerouted(rerouted, &self.fleet, now);
            if now.is_multiple_of(READS_EVERY) {
                self.read_reports(now);
            }
            self.referee.watch(&self.fleet, at);
        }
        Ok(())
    }

    fn apply(&mut self, change: Change, pods: &[Object], needed: &[bool], now: u64) -> Result<(), DemoError> {
        match change {
            Change::FaultBegan { event, node } => {
                if let Some(node) = node {
                    self.act_as_owner(event, node, pods, now)?;
                }
                let (event, node) = (&self.drill.events[event], node.map(|node| &self.fleet.nodes[node]));
                let target = node.map_or_default(|node| format!(" of {}", node.name));
                let log = event.log.as_ref().map_or_default(|line| format!("; it logs: {line}"));
                self.referee.note(now, format!("fault{target}: {}{log}", event.fault.name()));
                if let Fault::OperatorKilled { at_write, after } = event.fault {
                    self.control_plane.kill_at(at_write, after);
                }
            }
            Change::PodDeleted { node, pod, uid } if self.control_plane.has_removed(&pod) => {
                self.referee.note_deletion(&self.fleet, node, now);
                match find_removing_step(&self.cluster, &pod) {
                    Some(repair) => self.referee.note_removal(&self.fleet, node, repair, now),
                    None => self.referee.note_restart(&self.fleet, node, uid, needed, now),
                }
            }
            Change::PodDeleted { .. } => {}
            Change::ContainerStopped { node, uid } => {
                self.referee.note_restart(&self.fleet, node, uid, needed, now);
            }
            Change::PodReplaced { node, ended_a_fault } => {
                // Kubernetes may have deleted the pod before Mainstay did so by force.
                let name = &self.fleet.nodes[node].name;
                if self.control_plane.has_removed(name)
                    && find_removing_step(&self.cluster, name).is_some_and(|(repair, _)| repair == Repair::Move)
                {
                    self.referee.note_removal(&self.fleet, node, (Repair::Move, false), now);
                }
                self.referee.note_replacement(node, ended_a_fault);
                self.repairs.prepare(&self.cluster, node, &mut self.fleet, &mut self.referee, now);
            }
            Change::FailedOver { node, ended_a_fault } => {
                self.referee.note_failover(node, &self.fleet.nodes[node].name, ended_a_fault, now);
            }
            Change::ImageChanged { node, ended_a_fault, is_early } => {
                let Node { name, image, .. } = &self.fleet.nodes[node];
                self.referee.note_repair(now, format!("{name} starts with {image}"), ended_a_fault);
                if is_early {
                    self.referee.note_harm(now, format!("{name} got {image} before its halt"));
                }
            }
            Change::ChainHalted => self.referee.note(now, "the chain halts for the upgrade".into()),
            Change::DeletePod(name) => {
                let named = pods.iter().filter(|pod| pod["metadata"]["name"] == *name);
                // It is gone already if two faults delete it.
                named.for_each(|pod| drop(self.cluster.api.delete(pod)));
            }
        }
        Ok(())
    }

    /// For the events that are a change of an object.
    fn act_as_owner(&mut self, event: usize, node: usize, pods: &[Object], now: u64) -> Result<(), DemoError> {
        let (drill, node) = (self.drill, &self.fleet.nodes[node]);
        let Some(index) = node.workload else { return Ok(()) };
        let workload = &drill.workloads[index];
        let merge = |object: &Value, spec: Value| {
            self.cluster.api.merge(object, json!({"spec": spec})).map(drop).map_err(refused)
        };
        match (&drill.events[event].fault, &node.pod) {
            (Fault::Cordoned {}, Some(pod)) => {
                let machine = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": pod.machine}});
                merge(&machine, json!({"unschedulable": true}))
            }
            (Fault::ImagePatched { image }, Some(own)) => {
                let Some(pod) = pods.iter().find(|pod| pod["metadata"]["uid"] == own.uid) else { return Ok(()) };
                let mut containers = pod["spec"]["containers"].clone();
                containers[0]["image"] = json!(image);
                merge(pod, json!({"containers": containers}))
            }
            (Fault::SnapshotTaken {}, _) => {
                let name = self.repairs.note_snapshot(node);
                self.cluster.create(manifests::snapshot(workload, &node.name, &name))
            }
            (Fault::Rollout { image }, _) => self.change_template(index, image.as_deref(), now),
            (Fault::PolicyChanged { spec }, _) => merge(&manifests::policy(drill, workload), json!(spec)),
            (Fault::PolicyDeleted {}, _) => {
                self.referee.note_deleted_policy(index);
                // The event happens to each of its pods.
                drop(self.cluster.api.delete(&manifests::policy(drill, workload)));
                Ok(())
            }
            (Fault::Reapplied {}, _) => manifests::installation(drill, workload)
                .iter()
                .try_for_each(|object| merge(object, object["spec"].clone())),
            _ => Ok(()),
        }
    }

    fn change_template(&self, workload: usize, image: Option<&str>, now: u64) -> Result<(), DemoError> {
        let workload = &self.drill.workloads[workload];
        let mut template = json!({"metadata": {"annotations": {"revision": now.to_string()}}});
        let mut objects = manifests::installation(self.drill, workload).into_iter();
        if let Some((image, mut owner)) = image.zip(objects.rfind(|object| object["spec"]["template"].is_object()))
        {
            template["spec"]["containers"] = owner["spec"]["template"]["spec"]["containers"].take();
            template["spec"]["containers"][0]["image"] = json!(image);
        }
        let change = json!({"spec": {"template": template}});
        self.cluster.api.merge(&manifests::owner(workload), change).map(drop).map_err(refused)
    }

    fn scale_workloads(&mut self) -> Result<(), DemoError> {
        for (index, workload) in self.drill.workloads.iter().enumerate() {
            let is_down = self.fleet.pods_of(index).any(|(_, node)| node.has(&Fault::ScaledToZero {}));
            if if is_down { self.scaled_down.insert(index) } else { self.scaled_down.remove(&index) } {
                let change = json!({"spec": {"replicas": if is_down { 0 } else { workload.pods }}});
                self.cluster.api.merge(&manifests::owner(workload), change).map_err(refused)?;
            }
        }
        Ok(())
    }

    fn run_scripts(&self, pods: &[ListedPod<'_>], at: Moment) {
        let machines = &self.cluster.machines;
        let upgrade = self.fleet.upgrade.as_ref();
        machines.halt(
            self.fleet.has_shared_fault(&Fault::ChainHalt {})
                || upgrade.is_some_and(ChainUpgrade::halts_the_chain),
        );
        machines.set_upgrade_height(upgrade.and_then(ChainUpgrade::planned_height));
        machines.set_lost(self.fleet.lost_machines(at.now));
        for node in &self.fleet.nodes {
            if let Some(script) = node.script(at.now) {
                let key = node.pod.as_ref().map_or_else(|| manifests::host_of(&node.name), |pod| pod.uid.clone());
                let is_sidecar = node.workload.is_some_and(|of| self.drill.workloads[of].same_pod);
                if !is_sidecar
                    && (upgrade.is_some()
                        || self
                            .drill
                            .events
                            .iter()
                            .any(|event| event.log.is_some() || matches!(event.fault, Fault::CrashLoop(_))))
                {
                    let halt = upgrade.and_then(|upgrade| upgrade.log_of(node));
                    let lines = node.list_logged_lines().chain(halt);
                    self.cluster.api.set_log(&key, lines.map(|line| line + "\n").collect());
                }
                machines.run_script(&if is_sidecar { sidecar_of(&key) } else { key }, script);
            }
            let workload = node.workload.map(|index| &self.drill.workloads[index]);
            if workload.is_some_and(|of| of.role == Role::Validator || of.signs) {
                machines.set_voting(&node.name, node.can_sign(at));
            }
        }
        for feed in &self.fleet.feeds {
            machines.set_feed(&feed.contract, feed.updated_at(at));
        }
        machines.retain_pods(|uid| pods.iter().any(|pod| pod.uid == uid));
    }

    /// Shows the referee what Mainstay has reported.
    fn read_reports(&mut self, now: u64) {
        self.repairs.read_reports(&self.cluster, &mut self.referee, now);
        for notice in self.cluster.notices_from(self.notices_read) {
            self.notices_read += 1;
            self.referee.note_notice(
                &self.fleet,
                u64::try_from(notice.at.as_millis()).unwrap_or(now),
                &notice.body,
            );
        }
        for policy in self.cluster.api.list(GROUP, VERSION, "nodehealthpolicies") {
            self.referee.read_policy(&policy, &self.fleet, moment(self.drill, &self.cluster, now));
        }
        for remediation in self.cluster.api.list(GROUP, VERSION, "noderemediations") {
            self.referee.read_remediation(&remediation, &self.fleet, now);
        }
    }
}

fn list_pods<'a>(pods: &'a [Object], slices: &[Object]) -> Vec<ListedPod<'a>> {
    let ready = |of_upstream: bool| {
        let service = |slice: &&Object| {
            text(&slice["metadata"]["labels"]["kubernetes.io/service-name"]).ends_with(manifests::UPSTREAM)
        };
        let slices = slices.iter().filter(|slice| service(slice) == of_upstream);
        let endpoints = slices.flat_map(|slice| slice["endpoints"].as_array().into_iter().flatten());
        let ready = endpoints.filter(|endpoint| endpoint["conditions"]["ready"] == true);
        ready.map(|endpoint| text(&endpoint["targetRef"]["uid"])).collect::<Vec<_>>()
    };
    let (serving, upstreams) = (ready(false), ready(true));
    let listed = |pod: &'a Object| {
        let metadata = &pod["metadata"];
        let (uid, name, workload) =
            (text(&metadata["uid"]), text(&metadata["name"]), text(&metadata["labels"]["app"]));
        let is_deleted = metadata["deletionTimestamp"].is_string();
        let (is_in_service, is_upstream) = (serving.contains(&uid), upstreams.contains(&uid));
        let instance = text(&metadata["labels"][manifests::INSTANCE]);
        let image = text(&pod["spec"]["containers"][0]["image"]);
        let pin = PinnedImages::parse(metadata["annotations"][PINNED_IMAGES].as_str()).0.remove("node");
        let is_respelled = pin.as_ref().is_some_and(|pin| pin.pinned == image);
        let image = if is_respelled { FIRST_IMAGE } else { image.split('@').next().unwrap_or(image) };
        let restarted_by = pin.map(|pin| pin.remediation);
        ListedPod { uid, name, workload, is_deleted, is_in_service, is_upstream, instance, image, restarted_by }
    };
    pods.iter().map(listed).collect()
}
