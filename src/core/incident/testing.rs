//! A fleet under a preset, polled every five seconds, in which no step is ever taken.

use std::sync::Arc;

use mainstay_resources::{
    Family,
    policy::{NodeHealthPolicyStatus, PolicyState},
};
use serde_json::{Value as Json, json};

use super::{Handling, Outage, Outages, Page};
use crate::{
    cause::{Diagnosis, PodKind},
    fleet::{Fleet, TargetKey, Touched, testing},
    incident::Observations,
    plan::Refusal,
    pod::PodView,
    policy::{Key, NetworkPlan, Policy, Reference},
    signal::{Mono, Now, Poll, Server, Signal, Timeout, Unknown, Value, Wall},
    snapshot::PolicySnapshot,
};

const BEGIN: u64 = 86_400;

#[derive(Clone, Copy, Debug)]
pub enum Answer {
    Well,
    Silent,
    /// Silent, although its port accepts the connection.
    Hung,
    Error,
    OtherChain,
    Behind(u64),
    Stuck(u64),
    /// It stands at this height.
    DiskFull(u64),
    /// It has no pod address.
    NotAsked,
}

pub struct Bench {
    pub pods: Vec<PodView>,
    pub outages: Outages,
    pub repairing: bool,
    pub refusal: Option<Refusal>,
    pub halted: bool,
    pub wanted: Option<bool>,
    pub lost_machine: bool,
    /// What `node-0` reports beside its head.
    pub values: Vec<(Signal, u64)>,
    /// Since the last call of `run` began.
    pub second: u64,
    pub height: u64,
    elapsed: u64,
    policy: Policy,
    network: NetworkPlan,
    fleet: Fleet,
    pub snapshot: Option<PolicySnapshot>,
}

impl Bench {
    /// Pods `node-0` and following, which have worked for two minutes. `fields` are those of the policy.
    pub fn of(pods: usize, fields: &Json) -> Self {
        let mut spec = json!({"mode": "Enforce"});
        spec.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        let reference = |name: &str| Reference { name: name.into(), url: String::new(), rest: None };
        let references = ["a", "b", "c"].map(reference).into();
        let mut bench = Self {
            pods: Vec::new(),
            outages: Outages::default(),
            repairing: false,
            refusal: None,
            halted: false,
            wanted: None,
            lost_machine: false,
            values: Vec::new(),
            second: 0,
            height: 10_000,
            elapsed: 0,
            policy: testing::policy("p", Family::CometBFT, &spec),
            network: NetworkPlan { references, ..testing::network("net", "CometBFT", &["n"]) },
            fleet: Fleet::default(),
            snapshot: None,
        };
        bench.pods = (0..pods).map(|index| bench.new_pod(index)).collect();
        bench.run(120, |_| Answer::Well);
        bench
    }

    pub fn full_nodes(pods: usize) -> Self {
        Self::of(pods, &json!({}))
    }

    pub fn new_pod(&self, index: usize) -> PodView {
        PodView {
            uid: format!("{index}-{}", self.elapsed),
            node: Some(format!("machine-{index}")),
            started: Some(self.now().server),
            ready: true,
            ..(*testing::pod("n", &format!("node-{index}"), "x")).clone()
        }
    }

    pub fn now(&self) -> Now {
        let millis = (BEGIN + self.elapsed) * 1000;
        Now { mono: Mono(millis), wall: Wall(millis.cast_signed()), server: Server(millis.cast_signed()) }
    }

    /// `node-0` answers as given for each second, and the others well. Returns the second of the first page.
    pub fn run(&mut self, seconds: u64, answer: impl Fn(u64) -> Answer) -> Option<u64> {
        self.run_all(seconds, |pod, second| if pod == 0 { answer(second) } else { Answer::Well })
    }

    pub fn run_all(&mut self, seconds: u64, answer: impl Fn(usize, u64) -> Answer) -> Option<u64> {
        let mut paged_at = None;
        for second in (0..seconds).step_by(5) {
            (self.second, self.elapsed) = (second, self.elapsed + 5);
            self.height += u64::from(!self.halted);
            self.poll(&answer);
            self.review();
            if self.count_pages() > 0 {
                paged_at.get_or_insert(second);
            }
        }
        paged_at
    }

    fn poll(&mut self, answer: impl Fn(usize, u64) -> Answer) {
        let (now, height) = (self.now().mono, self.height);
        let pods = self.sync();
        let poll = |reachable: Result<u64, Unknown>, head: Result<u64, Unknown>| {
            let values = [(Signal::Reachable, reachable), (Signal::Head, head)];
            let values = values.map(|(signal, value)| (signal, value.map(Value::Whole))).into();
            Poll { asked_at: now, observed_at: now, values, ..Poll::default() }
        };
        for reference in &self.network.references {
            self.fleet.file_reference("net", &reference.name, &poll(Ok(1), Ok(height)), now);
        }
        for (index, pod) in pods.iter().enumerate() {
            let unusable = |why: Unknown| poll(Err(why.clone()), Err(why));
            let mut poll = match answer(index, self.second) {
                Answer::Well => poll(Ok(1), Ok(height)),
                Answer::Silent => poll(Ok(0), Err(Unknown::NoAnswer)),
                Answer::Hung => Poll { timeout: Some(Timeout::Answer), ..poll(Ok(0), Err(Unknown::NoAnswer)) },
                Answer::Error => unusable(Unknown::Invalid("HTTP 500".into())),
                Answer::OtherChain => unusable(Unknown::WrongChain("testnet".into())),
                Answer::Behind(lag) => poll(Ok(1), Ok(height - lag)),
                Answer::Stuck(head) => poll(Ok(1), Ok(head)),
                Answer::DiskFull(head) => {
                    let mut poll = poll(Ok(1), Ok(head));
                    poll.values.push((Signal::DiskUsedRatio, Ok(Value::Whole(1))));
                    poll
                }
                Answer::NotAsked => continue,
            };
            let values = self.values.iter().filter(|_| index == 0);
            poll.values.extend(values.map(|(signal, value)| (*signal, Ok(Value::Whole(*value)))));
            let key = TargetKey { policy: Key::of(&self.policy), uid: pod.uid.clone() };
            self.fleet.store(&key, "rpc", &poll, now, &mut Touched::default());
        }
        self.fleet.tick(now);
    }

    fn review(&mut self) {
        let now = self.now();
        let mut snapshot = self.fleet.snapshot(&Key::of(&self.policy), now.mono, now.server).unwrap();
        let mut seen = Observations::of(&self.fleet, &snapshot, now.mono);
        let (machines, absent) = self.outages.open_questions(&seen, now.mono);
        let lost = machines.into_iter().filter(|_| self.lost_machine);
        seen.lost_machines = lost.map(|machine| (machine, "is not ready".into())).collect();
        seen.wanted = absent.into_iter().filter_map(|replica| Some((replica, self.wanted?))).collect();
        self.outages.observe(&mut snapshot, &seen, now);
        let blocked = self.refusal.as_ref().map_or(Handling::Nothing, |refusal| {
            Handling::Blocked(refusal.to_obstacle(&self.policy, &snapshot.targets[0].facts))
        });
        let handling = if self.repairing { Handling::Repairing } else { blocked };
        self.outages.decide_pages(&snapshot, |_| handling, now.mono);
        self.snapshot = Some(snapshot);
    }

    /// What the process would store now.
    pub fn store(&self) -> PolicyState {
        let mut state = self.fleet.find_state(&Key::of(&self.policy), self.now().mono).unwrap();
        state.outages = self.outages.shorten();
        state.write(self.now())
    }

    /// Replaces the process by one that has only the status.
    pub fn restart(&mut self) {
        let status = NodeHealthPolicyStatus { state: Some(self.store()), ..NodeHealthPolicyStatus::default() };
        let (key, now) = (Key::of(&self.policy), self.now());
        self.fleet = Fleet::default();
        self.sync();
        self.fleet.resume_policy(&key, &status, now);
        self.outages = self.fleet.resume_outages(&key, &status, now).unwrap();
    }

    fn sync(&mut self) -> Vec<Arc<PodView>> {
        let (pods, now): (Vec<_>, _) = (self.pods.iter().cloned().map(Arc::new).collect(), self.now().mono);
        self.fleet.sync(vec![self.network.clone()], vec![self.policy.clone()], &pods, now, now);
        pods
    }

    /// The last change of the release of `node-0`.
    pub fn describe_last_change(&self) -> Option<(String, Mono)> {
        self.fleet
            .member(&Key::of(&self.policy), &self.pods[0].uid, self.now())?
            .describe_last_change(&self.policy, self.now().mono)
    }

    /// The active pages, about single replicas and about the policy.
    pub fn count_pages(&self) -> usize {
        let own = self.outages.all().filter(|(_, outage)| outage.page == Page::Own);
        own.count() + self.outages.shared_pages.len()
    }

    pub fn outage(&self) -> &Outage {
        self.outages.of("node-0").unwrap()
    }

    /// The current diagnosis of `node-0`.
    pub fn diagnosis(&self) -> Diagnosis {
        self.snapshot.as_ref().unwrap().targets[0].facts.outage.diagnosis.clone().unwrap()
    }

    /// The advice in the page about `node-0`.
    pub fn advise(&self) -> String {
        self.outage().diagnosis.advise(PodKind::of(&self.policy))
    }

    /// Whether a step is due for `node-0` by its trigger.
    pub fn has_trigger(&self) -> bool {
        !self.snapshot.as_ref().unwrap().targets[0].facts.triggers.is_empty()
    }

    /// Whether the step `page` is left out for `node-0`.
    pub fn is_alerted(&self) -> bool {
        self.snapshot.as_ref().unwrap().targets[0].facts.outage.alerted
    }

    /// Lets the container of `node-0` end now, as the kubelet reports it.
    pub fn crash(&mut self, reason: &str, message: &str) {
        let at = jiff::Timestamp::from_millisecond(self.now().server.0).unwrap();
        let ended = json!({"reason": reason, "exitCode": 1, "message": message, "finishedAt": at});
        let container = json!({"restartCount": 1, "lastState": {"terminated": ended},
            "state": {"waiting": {"reason": "CrashLoopBackOff"}}});
        let crashed: PodView =
            serde_json::from_value(json!({"status": {"containerStatuses": [container]}})).unwrap();
        let PodView { waiting_reason, last_exit, fatal_exit, exited_at, known_exit, ready, restarts, .. } =
            crashed;
        let pod = self.pods[0].clone();
        self.pods[0] =
            PodView { ready, restarts, waiting_reason, last_exit, fatal_exit, exited_at, known_exit, ..pod };
    }
}
