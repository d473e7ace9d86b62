//! The rounds of the simulation: what the operator does in a cluster, on a `Stage`.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use mainstay_core::{
    facts::{CronJobFacts, GroupFacts, Live, NodeFacts, PeerView, PodFacts, Stop, TargetFacts, WorkloadFacts},
    fleet::{Fleet, TargetKey, Touched},
    health::HealthState,
    incident::Observations,
    incident::{Handling, Outages},
    plan::Obstacle,
    plan::verification::observe,
    plan::{Decision, DecisionContext, Facts, Guard, Hours, OwnFacts, Step, ledger, propose},
    pod::{PodView, ServiceFacts, Services},
    policy::{Key, NetworkPlan, POD_STALE_AFTER, Policy, Selector},
    signal::{Mono, Now, Server, Wall},
    snapshot::{PolicySnapshot, Target},
};
use mainstay_resources::{LedgerSeat, NetworkLedgerSpec, Phase};

use super::{
    LABEL, Pod, SimulationResult, Stage, What,
    remediation::{RunningRemediation, Surroundings},
};

/// The monotonic clock at the beginning: late enough for any history.
pub const EPOCH: u64 = 1_000_000_000;
pub(super) const US: &str = "simulated/mainstay";
/// How long a pod gets no new attempt after a withdrawn one (milliseconds): the operator's shortest delay.
const WITHDRAWN: i64 = 15_000;
/// The longest step between two decisions (milliseconds).
const LONGEST_STEP: u64 = 60_000;
const OWN: OwnFacts = OwnFacts { cache_age: 0, schema_current: true, approvals_guarded: true };

/// Runs a policy on a stage, in the mode of the policy. `progress` gets the simulated time and the length of the simulation
/// in milliseconds; `forecast` supplies the forecasts of its rules.
pub fn run<S: Stage>(
    stage: &mut S,
    policy: &Policy,
    network: &NetworkPlan,
    mut forecast: impl FnMut(&mut Fleet, &Policy, Now),
    mut progress: impl FnMut(u64, u64),
) -> SimulationResult {
    let mut policy = policy.clone();
    policy.selector = Selector::label(LABEL.0, LABEL.1);
    let begins_at = stage.begins_at();
    // Between two points of a recording only deadlines pass.
    let step = tick(&policy).max(stage.spacing().min(LONGEST_STEP));
    // As if the operator polled this rarely: how old a value may be depends on it.
    for source in &mut policy.sources {
        source.every = source.every.max(stage.spacing());
    }
    let mut play = Play {
        key: Key::of(&policy),
        source: source(&policy),
        policy: Arc::new(policy),
        network: network.clone(),
        fleet: Fleet::default(),
        ledger: NetworkLedgerSpec { installation: US.into(), ..NetworkLedgerSpec::default() },
        remediations: Vec::new(),
        attempts: BTreeMap::new(),
        holds: BTreeMap::new(),
        outages: Outages::default(),
        paged: BTreeSet::new(),
        result: SimulationResult { begins_at, until: stage.until(), ..SimulationResult::default() },
        at: 0,
        step,
        synced: (Vec::new(), 0),
    };
    while play.at <= stage.until() {
        progress(play.at, stage.until());
        stage.tick(play.at);
        if let Some(snapshot) = play.see(stage) {
            play.carry_on(stage, &snapshot);
            play.decide(stage, &snapshot);
        }
        let now = play.now();
        forecast(&mut play.fleet, &play.policy, now);
        play.at += step;
    }
    play.result
}

/// The interval of the first source, but at least every ten seconds.
fn tick(policy: &Policy) -> u64 {
    policy.sources.first().map_or(10_000, |source| source.every.clamp(1_000, 10_000))
}

/// The source that all simulated values are attributed to: the one that votes on the head, or else the first.
fn source(policy: &Policy) -> String {
    let votes = policy.sources.iter().find(|source| policy.rank(&source.name) == policy.voting_rank());
    votes.or(policy.sources.first()).map_or_default(|source| source.name.clone())
}

struct Play {
    key: Key,
    source: String,
    policy: Arc<Policy>,
    network: NetworkPlan,
    fleet: Fleet,
    ledger: NetworkLedgerSpec,
    remediations: Vec<RunningRemediation>,
    attempts: BTreeMap<String, i32>,
    /// The guard that blocks each slot now.
    holds: BTreeMap<String, Guard>,
    outages: Outages,
    /// The replicas whose outage has a page.
    paged: BTreeSet<String>,
    result: SimulationResult,
    at: u64,
    step: u64,
    /// The pods that the fleet state knows, and since when.
    synced: (Vec<Pod>, u64),
}

impl Play {
    fn now(&self) -> Now {
        let wall = self.result.begins_at.saturating_add_unsigned(self.at);
        Now { mono: Mono(EPOCH + self.at), wall: Wall(wall), server: Server(wall) }
    }

    /// Polls all sources and evaluates the rules. Returns the snapshot for the decisions of this round.
    fn see<S: Stage>(&mut self, stage: &S) -> Option<PolicySnapshot> {
        let mono = self.now().mono;
        let pods = stage.pods();
        let (known, synced_at) = &self.synced;
        if *known != pods || self.at >= synced_at + POD_STALE_AFTER / 3 {
            let view = |pod: &Pod| pod.view(&self.key.namespace, &self.policy.id.uid);
            let views: Vec<Arc<PodView>> = pods.iter().map(view).collect();
            self.fleet.sync(vec![self.network.clone()], vec![Policy::clone(&self.policy)], &views, mono, mono);
            self.synced = (pods.clone(), self.at);
        }
        for (name, poll) in stage.references() {
            self.fleet.file_reference(&self.network.name, &name, &poll, mono);
        }
        for pod in &pods {
            if let Some(poll) = stage.poll(pod) {
                let target = TargetKey { policy: self.key.clone(), uid: pod.uid() };
                // Evaluated together below: one by one, the first pods would be compared with the others' former heads.
                self.fleet.store(&target, &self.source, &poll, mono, &mut Touched::default());
            }
        }
        self.fleet.tick(mono);
        let mut snapshot = PolicySnapshot::take(&self.fleet, &self.key, &[], self.now())?;
        let (seen, now) = (Observations::of(&self.fleet, &snapshot, mono), self.now());
        self.outages.observe(&mut snapshot, &seen, now);
        for target in &snapshot.targets {
            let health = &target.facts.health;
            let before = self.result.tracks.get(&target.facts.slot).and_then(|track| track.health_states.last());
            if before.is_none_or(|(_, kind)| *kind != health.kind) {
                let why = match health.kind {
                    HealthState::Unknown => health.unknown.clone(),
                    HealthState::Healthy => String::new(),
                    HealthState::Suspect | HealthState::Unhealthy => health
                        .findings
                        .first()
                        .map_or_default(|finding| format!("{}: {}", finding.rule, finding.evidence)),
                };
                self.result.note(self.at, &target.facts.slot, What::Health(health.kind, why));
            }
            self.result.note_warnings(self.at, &target.facts.slot, &health.findings);
        }
        Some(snapshot)
    }

    fn carry_on<S: Stage>(&mut self, stage: &mut S, snapshot: &PolicySnapshot) {
        let now = self.now();
        let hours = Hours::of(&self.policy, now);
        let mut remediations = std::mem::take(&mut self.remediations);
        for running in &mut remediations {
            if running.is_over() {
                continue;
            }
            let target = snapshot.targets.iter().find(|target| target.facts.slot == running.slot);
            let live = live(target, &list_serving(stage), &running.slot);
            let (fleet, key) = (&self.fleet, &self.key);
            let mut around = Surroundings {
                policy: &self.policy,
                ledger: &mut self.ledger,
                snapshot,
                live,
                hours: &hours,
                own: OWN,
                now,
                act: |pod: &str, step: Step| stage.act(pod, step),
                see: |slot: &str, former: &str| {
                    observe(fleet.scope(key, now), |scope| scope.find_successor(slot, former, false), None)
                },
            };
            let before = running.phase;
            running.go_on(&mut around);
            if before != running.phase && running.phase.is_final() {
                let what =
                    What::Ended(running.order.step, running.attempt, running.phase, running.message.clone());
                self.result.note(self.at, &running.slot, what);
            }
        }
        let recent =
            |running: &RunningRemediation| running.ended_at.is_none_or(|at| now.server.0 - at < WITHDRAWN);
        remediations.retain(|running| !running.is_over() || recent(running));
        self.remediations = remediations;
    }

    /// Turns proposals into remediations while concurrency locks are free.
    fn decide<S: Stage>(&mut self, stage: &mut S, snapshot: &PolicySnapshot) {
        let now = self.now();
        let hours = Hours::of(&self.policy, now);
        let mut record = self.ledger.clone();
        let pending = self.remediations.iter().filter(|running| running.phase == Phase::Pending);
        record.seats.extend(pending.filter_map(|running| self.expected_lock(running)));
        let mut round = DecisionContext::new(snapshot, US, record, hours, OWN, now);
        let serving = list_serving(stage);
        let (mut begun, mut refusals) = (false, BTreeMap::new());
        for target in &snapshot.targets {
            let slot = &target.facts.slot;
            let busy = |running: &RunningRemediation| {
                running.slot == *slot && (!running.is_over() || running.phase == Phase::Withdrawn)
            };
            let has_replaced = |running: &RunningRemediation| {
                (running.phase, running.order.step) == (Phase::Verifying, Step::Restart)
                    && running.order.uid != target.facts.uid
            };
            let replacement = match self.remediations.iter().filter(|running| busy(running)).collect::<Vec<_>>()[..]
            {
                [] => None,
                [only] if has_replaced(only) => {
                    Some(TargetFacts { awaits_verification: true, ..target.facts.clone() })
                }
                _ => continue,
            };
            let live = live(Some(target), &serving, slot);
            let facts =
                Facts { target: replacement.as_ref().unwrap_or(&target.facts), ..round.facts(target, &live) };
            match propose(&facts) {
                Decision::Nothing => drop(self.holds.remove(slot)),
                Decision::Refused(_) if replacement.is_some() => {}
                Decision::Refused(refusal) => {
                    let track = self.result.tracks.entry(slot.clone()).or_default();
                    *track.held.entry(refusal.guard).or_default() += self.step;
                    if self.holds.insert(slot.clone(), refusal.guard) != Some(refusal.guard) {
                        self.result.note(self.at, slot, What::Blocked(refusal.guard, refusal.held.why.clone()));
                    }
                    refusals.insert(slot.as_str(), refusal.to_obstacle(&self.policy, &target.facts));
                }
                Decision::Proposed(proposal) => {
                    self.holds.remove(slot);
                    let attempt = self.attempts.entry(slot.clone()).or_default();
                    *attempt += 1;
                    let begins = RunningRemediation::new(
                        &self.policy,
                        (slot, &target.facts.uid),
                        *attempt,
                        proposal.step,
                        now,
                    );
                    self.result.note(self.at, slot, What::Begun(begins.order.step, begins.attempt));
                    round.lock(self.expected_lock(&begins));
                    self.remediations.push(begins);
                    begun = true;
                }
            }
        }
        self.review_outages(snapshot, &refusals);
        if begun {
            self.carry_on(stage, snapshot);
        }
    }

    /// Notes each page about an outage as a step `page`. One about the whole policy counts for each of its targets.
    fn review_outages(&mut self, snapshot: &PolicySnapshot, refusals: &BTreeMap<&str, Obstacle>) {
        let (policy, now) = (&self.policy, self.now().mono);
        let handling = |slot: &str| {
            if self.remediations.iter().any(|running| running.slot == slot && !running.is_over()) {
                Handling::Repairing
            } else if ledger::record(&self.ledger, &policy.id.uid, slot, !policy.mode.acts()).paged {
                Handling::Alerted
            } else {
                refusals.get(slot).copied().map_or(Handling::Nothing, Handling::Blocked)
            }
        };
        self.outages.decide_pages(snapshot, handling, now);
        self.paged.retain(|slot| self.outages.of(slot).is_some());
        for (slot, outage) in self.outages.all() {
            if outage.is_paged() && self.paged.insert(slot.to_owned()) {
                let attempt = self.attempts.entry(slot.to_owned()).or_default();
                *attempt += 1;
                let message = outage.diagnosis.to_string();
                self.result.note(self.at, slot, What::Begun(Step::Page, *attempt));
                self.result.note(self.at, slot, What::Ended(Step::Page, *attempt, Phase::Succeeded, message));
            }
        }
    }

    fn expected_lock(&self, running: &RunningRemediation) -> Option<LedgerSeat> {
        ledger::expected(&self.policy, &running.slot, running.order.step, running.reference(&self.policy))
    }
}

/// The pods that serve, and how many of them are not terminating.
fn list_serving(stage: &impl Stage) -> (BTreeMap<String, bool>, usize) {
    let pods = stage.pods().into_iter().filter(|pod| pod.serves);
    let stays: BTreeMap<_, _> = pods.map(|pod| (pod.name, !pod.terminating)).collect();
    let count = stays.values().filter(|stays| **stays).count();
    (stays, count)
}

/// The result of a live read: the data of the cache, and one Service that selects all pods of the stage.
fn live(known: Option<&Target>, (stays, count): &(BTreeMap<String, bool>, usize), slot: &str) -> Live {
    let others = count - usize::from(stays.get(slot) == Some(&true));
    let service = ServiceFacts {
        name: "simulated".into(),
        serves: stays.contains_key(slot),
        others: u32::try_from(others).unwrap_or(u32::MAX),
    };
    let mut live = known.map_or_else(
        || Live {
            stop: Stop::Go,
            pod: PodFacts::Gone,
            workload: WorkloadFacts::Settled,
            node: NodeFacts::Ready,
            cron_job: CronJobFacts::Unread,
            group: GroupFacts::Unread,
            peers: PeerView::Unread,
        },
        |target| target.live.clone(),
    );
    if let PodFacts::Present(pod) = &mut live.pod {
        pod.rotation.services = Services::Read(vec![service]);
    }
    // The simulation has no signers, so that no failover is possible.
    live.group = GroupFacts::Absent;
    live
}
