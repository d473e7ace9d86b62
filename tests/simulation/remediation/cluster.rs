//! A simulated chain and cluster: nodes that hang, stop, catch up and fail again, an API server with an audit log, and all
//! other faults, from one seed.

use std::{collections::BTreeMap, sync::Arc};

use fastrand::Rng;
use mainstay_core::{
    facts::{
        CronJobFacts, GroupFacts, Live, NodeFacts, PeerReport, PeerView, PodFacts, PodPresent, Stop, WorkloadFacts,
    },
    pod::{Owner, PodView, Rotation},
    signal::{Mono, Now, PeerObservation, Poll, Server, Signal, Unknown, Value, Wall},
};
use mainstay_resources::{NetworkLedgerSpec, Phase};

use super::faults::{FaultPlan, Span};
use crate::seeds::RngExt;

/// Duration of a step (milliseconds).
pub const TICK: u64 = 2_000;
/// The end of the faults (milliseconds); after that, nodes may recover.
pub const FAULTS_END: u64 = 360_000;
pub const END: u64 = 1_200_000;
const BASE: i64 = 1_800_000_000_000;
/// How long a pod takes to terminate (milliseconds).
const GRACE: u64 = 6_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    Healthy,
    Hung,
    /// It answers, but its head does not rise.
    Stuck,
    /// It is behind, and makes progress.
    CatchesUp,
}

#[derive(Clone, Debug)]
pub struct Node {
    pub slot: String,
    pub restarts: u32,
    pub condition: Condition,
    /// When `condition` last changed.
    pub changed_at: u64,
    pub head: u64,
    /// The highest head that its present pod has had, and since when.
    pub highest_head: u64,
    pub highest_since: u64,
    pub started: u64,
    pub ends: Option<u64>,
    /// How many restarts will not repair it.
    pub failing_restarts: u32,
    pub ignored: bool,
    pub machine: u64,
}

/// A remediation in the API server.
#[derive(Clone, Debug)]
pub struct Journal {
    pub slot: String,
    pub uid: String,
    pub attempt: i32,
    pub page: bool,
    pub created: u64,
    pub phase: Phase,
    pub reason: String,
    pub acted_at: Option<i64>,
    pub deadline: Option<i64>,
    pub held: bool,
    pub version: u64,
    pub ended: u64,
}

#[derive(Clone, Debug)]
pub struct Eviction {
    pub at: u64,
    pub slot: String,
    pub uid: String,
}

pub struct Cluster {
    pub now: u64,
    pub rng: Rng,
    pub plan: FaultPlan,
    pub height: u64,
    pub moved_at: u64,
    pub nodes: Vec<Node>,
    pub ledger: NetworkLedgerSpec,
    pub journals: BTreeMap<String, Journal>,
    pub evictions: Vec<Eviction>,
    /// The pods in the caches, and the time of their last update.
    pub cached: (Vec<Arc<PodView>>, u64),
}

impl Cluster {
    pub fn new(seed: u64) -> Self {
        let mut rng = Rng::with_seed(seed);
        let nodes = rng.usize(3..=6);
        let mut plan = FaultPlan {
            two_leaders: rng.one_in(2),
            skew: if rng.one_in(4) { 3_600_000 } else { 0 },
            crashes: 20 + rng.u64(..200),
            losses: 10 + rng.u64(..100),
            ..FaultPlan::default()
        };
        // Each fault happens only in some runs, so that it does not hide others.
        let spans: [(&mut Span, u64); 12] = [
            (&mut plan.no_telemetry, 60_000),
            (&mut plan.halt, 90_000),
            (&mut plan.wrong_reference, 120_000),
            (&mut plan.frozen_reference, 60_000),
            (&mut plan.stop, 120_000),
            (&mut plan.pause, 120_000),
            (&mut plan.observe, 120_000),
            (&mut plan.rollout, 120_000),
            (&mut plan.cordon, 120_000),
            (&mut plan.closed, 120_000),
            (&mut plan.stale_cache, 150_000),
            (&mut plan.no_operator, 90_000),
        ];
        for (span, longest) in spans {
            if rng.one_in(4) {
                *span = Span::random(&mut rng, longest);
            }
        }
        if rng.one_in(4) {
            plan.unreachable_node = (rng.usize(..nodes), Span::random(&mut rng, 120_000));
        }
        let all_at_once = rng.one_in(6).then(|| rng.u64(..FAULTS_END));
        for _ in 0..=rng.u64(..4) {
            let condition = [Condition::Hung, Condition::Stuck, Condition::CatchesUp][rng.usize(..3)];
            let failing_restarts = [0, 0, 1, 2][rng.usize(..4)];
            let which = rng.usize(..nodes);
            let at = rng.u64(..FAULTS_END);
            plan.node_faults.push((at, which, condition, failing_restarts));
            // Some nodes recover by themselves shortly before a restart.
            if rng.one_in(3) {
                plan.node_faults.push((at + 12_000 + rng.u64(..40_000), which, Condition::Healthy, 0));
            }
        }
        if let Some(at) = all_at_once {
            for which in 0..nodes {
                plan.node_faults.push((at, which, Condition::Hung, 0));
            }
        }
        let one_machine = rng.one_in(5).then(|| rng.u64(..FAULTS_END));
        let nodes: Vec<Node> = (0..nodes)
            .map(|index| Node {
                slot: format!("full-{index}"),
                restarts: 0,
                condition: Condition::Healthy,
                changed_at: 0,
                head: 1_000,
                highest_head: 1_000,
                highest_since: 0,
                started: 0,
                ends: None,
                failing_restarts: 0,
                ignored: rng.one_in(12),
                machine: index as u64 % 2,
            })
            .collect();
        if let Some(at) = one_machine {
            for which in (0..nodes.len()).filter(|which| nodes[*which].machine == 0) {
                plan.node_faults.push((at, which, Condition::Hung, 0));
            }
        }
        let mut cluster = Self {
            now: 0,
            rng,
            plan,
            height: 1_000,
            moved_at: 0,
            nodes,
            ledger: NetworkLedgerSpec::default(),
            journals: BTreeMap::new(),
            evictions: Vec::new(),
            cached: (Vec::new(), 0),
        };
        cluster.cached = (cluster.pods(), 0);
        cluster
    }

    /// The wall clock is wrong by `skew`; the API server's clock is right.
    pub fn clocks(&self) -> Now {
        let server = BASE + i64::try_from(self.now).unwrap();
        Now { mono: self.mono(), wall: Wall(server + self.plan.skew), server: Server(server) }
    }

    pub fn mono(&self) -> Mono {
        Mono(100_000_000 + self.now)
    }

    /// Two seconds pass.
    pub fn tick(&mut self) {
        self.now += TICK;
        let now = self.now;
        if !self.plan.halt.has(now) {
            self.height += 1;
            self.moved_at = now;
        }
        let before: Vec<_> = self.nodes.iter().map(|node| node.condition).collect();
        for (at, which, condition, failing_restarts) in self.plan.node_faults.clone() {
            let node = &mut self.nodes[which];
            // A node that hangs cannot start to catch up.
            let odd = condition == Condition::CatchesUp && node.condition != Condition::Healthy;
            if at / TICK == now / TICK && node.ends.is_none() && !odd {
                (node.condition, node.failing_restarts) = (condition, failing_restarts);
                if condition == Condition::CatchesUp {
                    node.head = node.head.saturating_sub(60);
                }
            }
        }
        for (node, before) in self.nodes.iter_mut().zip(before) {
            if node.ends.is_some_and(|end| end <= now) {
                node.ends = None;
                node.restarts += 1;
                node.started = now;
                node.highest_head = 0;
                if node.failing_restarts > 0 {
                    node.failing_restarts -= 1;
                } else {
                    node.condition = Condition::CatchesUp;
                }
            }
            match node.condition {
                Condition::Healthy => node.head = self.height,
                Condition::CatchesUp => {
                    node.head = (node.head + 4).min(self.height);
                    if node.head == self.height {
                        node.condition = Condition::Healthy;
                    }
                }
                Condition::Hung | Condition::Stuck => {}
            }
            if node.head > node.highest_head {
                (node.highest_head, node.highest_since) = (node.head, now);
            }
            if node.condition != before {
                node.changed_at = now;
            }
        }
        if !self.plan.stale_cache.has(now) {
            self.cached = (self.pods(), now);
        }
    }

    fn pods(&self) -> Vec<Arc<PodView>> {
        self.nodes.iter().map(|node| Arc::new(Self::pod(node))).collect()
    }

    fn pod(node: &Node) -> PodView {
        PodView {
            namespace: "cosmos".into(),
            name: node.slot.clone(),
            uid: uid(node),
            resource_version: node.restarts.to_string(),
            labels: [("app".to_owned(), "node".to_owned())].into(),
            ip: Some("10.0.0.1".into()),
            node: Some(format!("n{}", node.machine)),
            owner: Some(Owner { kind: "StatefulSet".into(), name: "full".into(), uid: "set".into() }),
            ports: vec![(Some("rpc".into()), 26657)],
            terminating: node.ends.is_some(),
            grace: GRACE / 1000,
            started: Some(Server(BASE + i64::try_from(node.started).unwrap())),
            ready: true,
            ignored: node.ignored,
            phase: "Running".into(),
            ..PodView::default()
        }
    }

    /// The result of polling a node; `None` if its pod is terminating.
    pub fn poll(&self, node: &Node) -> Option<Poll> {
        node.ends.is_none().then(|| {
            let (which, unreachable_node) = self.plan.unreachable_node;
            let unreachable_node = unreachable_node.has(self.now) && self.nodes[which].slot == node.slot;
            let silent =
                self.plan.no_telemetry.has(self.now) || unreachable_node || node.condition == Condition::Hung;
            self.reported(if silent { None } else { Some(node.head) }, node.condition == Condition::CatchesUp)
        })
    }

    pub fn reference(&self) -> Poll {
        let head = if self.plan.wrong_reference.has(self.now) {
            self.height + 1_000_000
        } else if self.plan.frozen_reference.has(self.now) {
            1_000
        } else {
            self.height
        };
        self.reported(if self.plan.no_telemetry.has(self.now) { None } else { Some(head) }, false)
    }

    fn reported(&self, head: Option<u64>, syncing: bool) -> Poll {
        let silent = || Err(Unknown::NoAnswer);
        let values = vec![
            (Signal::Reachable, Ok(Value::Whole(u64::from(head.is_some())))),
            (Signal::Head, head.map_or_else(silent, |head| Ok(Value::Whole(head)))),
            (Signal::Syncing, head.map_or_else(silent, |_| Ok(Value::Whole(u64::from(syncing))))),
        ];
        Poll { asked_at: self.mono(), observed_at: self.mono(), values, ..Poll::default() }
    }

    pub fn node(&self, slot: &str) -> &Node {
        self.nodes.iter().find(|node| node.slot == slot).unwrap()
    }

    /// The result of a live read.
    pub fn live(&self, slot: &str) -> Live {
        let node = self.node(slot);
        let pod = PodPresent {
            uid: uid(node),
            resource_version: node.restarts.to_string(),
            terminating: node.ends.is_some(),
            ignored: node.ignored,
            controlled: true,
            protected: false,
            host_network: false,
            crash_loop: false,
            grace: GRACE / 1000,
            age: self.now - node.started,
            rotation: Rotation::default(),
        };
        let rolls = self.plan.rollout.has(self.now);
        let cordoned = self.plan.cordon.has(self.now);
        let reported = match node.condition {
            _ if self.plan.no_telemetry.has(self.now) => PeerObservation::Unknown { why: "x".into() },
            Condition::Hung => PeerObservation::Silent { age: 0 },
            Condition::Healthy | Condition::Stuck | Condition::CatchesUp => PeerObservation::Reaches { age: 0 },
        };
        Live {
            stop: if self.plan.stop.has(self.now) { Stop::Stopped("x".into()) } else { Stop::Go },
            pod: PodFacts::Present(pod),
            workload: if rolls { WorkloadFacts::RollingOut("x".into()) } else { WorkloadFacts::Settled },
            node: if cordoned { NodeFacts::Unfit("x".into()) } else { NodeFacts::Ready },
            cron_job: CronJobFacts::Unread,
            group: GroupFacts::Absent,
            peers: PeerView::Asked(vec![PeerReport { replica: "another".into(), reported: Ok(reported) }]),
        }
    }

    /// An eviction with preconditions. Returns whether it was accepted.
    pub fn evict(&mut self, slot: &str, of: &str) -> bool {
        let now = self.now;
        let Some(node) = self.nodes.iter_mut().find(|node| node.slot == slot && uid(node) == of) else {
            return false;
        };
        if node.ends.is_some() {
            return false;
        }
        node.ends = Some(now + GRACE);
        self.evictions.push(Eviction { at: now, slot: slot.to_owned(), uid: of.to_owned() });
        true
    }
}

pub fn uid(node: &Node) -> String {
    format!("{}-{}", node.slot, node.restarts)
}
