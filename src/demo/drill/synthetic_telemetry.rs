//! PURE. The nodes of a scenario as telemetry for `mainstay simulate`.
//!
//! `simulate` takes any source, any chain and the step `job`, and weeks of a hundred targets. So it leaves out the requests
//! and the API server, and gives the decision logic what the operator would have read.

use jiff::Timestamp;
use mainstay_analysis::simulation::{EPOCH, GRACE, Pod, Stage};
use mainstay_core::{
    plan::Step,
    policy::{NetworkPlan, Policy, SourceKind},
    signal::{Mono, Poll, Signal, Timeout, Unknown, Value},
};
use mainstay_resources::Family;

use super::{
    FIRST_HEIGHT, MINUTE,
    fault::Fault,
    fleet::{Fleet, ListedPod},
    format::Drill,
    node::Moment,
};
use crate::{Condition, answers::solana, symptoms::RequestFault};

/// The wall clock at the beginning: a Monday, midnight UTC.
const BEGINS_AT: i64 = 1_767_571_200_000;
/// The drill's time 0: after warm-up and some time of health.
const ZERO: u64 = 10 * MINUTE;
/// How long a job takes that replaces the data.
const JOB: u64 = 5 * MINUTE;

pub struct SyntheticTelemetry<'a> {
    drill: &'a Drill,
    fleet: Fleet<'a>,
    /// The pod of each node, and when it is replaced.
    pods: Vec<(Pod, Option<u64>)>,
    references: Vec<String>,
    /// Whether the operator would learn the head of a stalled node's peers.
    reports_peers: bool,
    counts_attestations: bool,
    family: Family,
    at: Moment,
}

impl<'a> SyntheticTelemetry<'a> {
    /// `drill` is a [`resized_scenario`](super::resized_scenario). The chain is that of `network`.
    pub fn new(drill: &'a Drill, policy: &Policy, network: &NetworkPlan) -> Self {
        let block_time = network.block_time.max(1);
        let at = Moment { now: 0, wall: Timestamp::UNIX_EPOCH, tip: FIRST_HEIGHT, block_time };
        let fleet = Fleet::new(drill, ZERO, at);
        let pods = fleet.nodes.iter().map(|node| (Pod::new(&node.name, BEGINS_AT), None)).collect();
        let references: Vec<_> = network.references.iter().map(|reference| reference.name.clone()).collect();
        let asks_peers = |kind: &SourceKind| {
            matches!(kind, SourceKind::CometBft { .. } | SourceKind::Substrate(_) | SourceKind::Solana { .. })
        };
        let reports_peers = references.is_empty() && policy.sources.iter().any(|source| asks_peers(&source.kind));
        let counts_attestations = policy.counts_attestations();
        Self { drill, fleet, pods, references, reports_peers, counts_attestations, family: network.family, at }
    }

    fn wall(&self) -> i64 {
        BEGINS_AT.saturating_add_unsigned(self.at.now)
    }

    fn index_of(&self, name: &str) -> Option<usize> {
        self.pods.iter().position(|(pod, _)| pod.name == name)
    }

    /// `head`: `None` without an answer.
    fn answer(&self, head: Option<u64>, syncing: bool) -> Poll {
        // A node that answers reports healthy values for the other signals, so that their rules can be evaluated.
        let known = |value: Value| head.map(|_| value).ok_or(Unknown::NoAnswer);
        let mut values = vec![
            (Signal::Reachable, Ok(Value::Whole(u64::from(head.is_some())))),
            (Signal::Head, head.map(Value::Whole).ok_or(Unknown::NoAnswer)),
            (Signal::Syncing, known(Value::Whole(u64::from(syncing)))),
            (Signal::Peers, known(Value::Whole(20))),
            (Signal::RpcLatency, known(Value::of_millis(20))),
        ];
        if self.counts_attestations {
            // A client attests for as long as it follows the chain.
            let unsigned_for = self.at.tip.saturating_sub(head.unwrap_or(0)).saturating_mul(self.at.block_time);
            values.push((Signal::LastSignedAge, known(Value::of_millis(unsigned_for))));
            values.push((Signal::BeaconNodes, known(Value::Whole(1))));
        }
        let at = Mono(EPOCH + self.at.now);
        Poll { asked_at: at, observed_at: at, values, ..Poll::default() }
    }
}

impl Stage for SyntheticTelemetry<'_> {
    fn until(&self) -> u64 {
        self.drill.length.as_millis()
    }

    fn begins_at(&self) -> i64 {
        BEGINS_AT
    }

    fn tick(&mut self, now: u64) {
        if !self.fleet.has_shared_fault(&Fault::ChainHalt {}) {
            self.at.tip += now / self.at.block_time - self.at.now / self.at.block_time;
        }
        self.at.now = now;
        let started = self.wall();
        for (pod, replaced_at) in &mut self.pods {
            if replaced_at.take_if(|at| *at <= now).is_some() {
                *pod = Pod { made: pod.made + 1, started, ..Pod::new(&pod.name, BEGINS_AT) };
            }
        }
        let uids: Vec<_> = self.pods.iter().map(|(pod, _)| pod.uid()).collect();
        let listed = self.pods.iter().zip(&uids).map(|((pod, _), uid)| ListedPod {
            restarted_by: None,
            is_upstream: false,
            instance: "",
            image: super::upgrade::FIRST_IMAGE,
            uid,
            name: &pod.name,
            workload: "",
            is_deleted: pod.terminating,
            is_in_service: pod.serves,
        });
        self.fleet.advance(&listed.collect::<Vec<_>>(), self.at);
    }

    fn pods(&self) -> Vec<Pod> {
        self.pods.iter().map(|(pod, _)| pod.clone()).collect()
    }

    fn poll(&self, pod: &Pod) -> Option<Poll> {
        let index = self.index_of(&pod.name).filter(|_| !pod.terminating)?;
        let script = self.fleet.nodes[index].script(self.at.now)?;
        if self.fleet.has_shared_fault(&Fault::OperatorCutOff {}) {
            return Some(Poll { timeout: Some(Timeout::Connection), ..self.answer(None, false) });
        }
        if let Some((fault, _)) = script.symptoms.request_faults.first() {
            let timeout = (*fault == RequestFault::Hang).then_some(Timeout::Answer);
            return Some(Poll { timeout, ..self.answer(None, false) });
        }
        let (head, syncing) = match script.condition {
            Condition::Syncing(head) => (head, true),
            Condition::Stuck(head) => {
                (head, self.family == Family::Solana && self.at.tip - head > solana::TOLERATED)
            }
            _ => (self.at.tip, false),
        };
        let mut poll = self.answer(Some(head), syncing);
        poll.reported.peers_head = Some(self.at.tip).filter(|tip| self.reports_peers && *tip > head);
        Some(poll)
    }

    fn references(&self) -> Vec<(String, Poll)> {
        self.references.iter().map(|name| (name.clone(), self.answer(Some(self.at.tip), false))).collect()
    }

    fn act(&mut self, pod: &str, step: Step) -> bool {
        let (Some(index), wall) = (self.index_of(pod), self.wall()) else { return false };
        let (pod, replaced_at) = &mut self.pods[index];
        match step {
            Step::Reroute | Step::Rejoin => (pod.serves, pod.turned_at) = (step == Step::Rejoin, Some(wall)),
            Step::Restart | Step::Job if pod.terminating => return false,
            Step::Restart => (pod.terminating, *replaced_at) = (true, Some(self.at.now + GRACE)),
            Step::Job => {
                (pod.terminating, *replaced_at) = (true, Some(self.at.now + JOB));
                self.fleet.repair(index, super::Repair::Restore);
            }
            // Scenarios have no fault that another step ends.
            _ => {}
        }
        true
    }
}
