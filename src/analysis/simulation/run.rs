//! The rounds of the simulation: what the operator does in a cluster, on a `Stage`.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use mainstay_core::{
    facts::{CronJobFacts, GroupFacts, Live, NodeFacts, PeerView, PodFacts, Stop, WorkloadFacts},
    fleet::{Fleet, TargetKey, Touched},
    health::HealthState,
    incident::{Incidents, Observations},
    plan::{Decided, Decision, DecisionContext, Guard, Hours, OwnFacts, Step, propose, steps::About},
    pod::{PodView, ServiceFacts, Services},
    policy::{Key, NetworkPlan, POD_STALE_AFTER, Policy, Selector},
    remediation::entry::entry,
    signal::{Mono, Now, Server, Wall},
    snapshot::{PolicySnapshot, Target},
};
use mainstay_resources::{NetworkLedgerSpec, NodeRemediation, Phase};

use super::{
    LABEL, Pod, SimulationResult, Stage, What,
    remediation::{RunningRemediation, Surroundings},
};

/// The monotonic clock at the beginning: late enough for any history.
pub const EPOCH: u64 = 1_000_000_000;
pub(super) const US: &str = "simulated/mainstay";
/// The remediations of a replica that the journal keeps.
const KEPT: i32 = 10;
/// The longest step between two decisions (milliseconds).
const LONGEST_STEP: u64 = 60_000;
pub(super) const OWN: OwnFacts = OwnFacts { cache_age: 0, schema_current: true, approvals_guarded: true };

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
        running: Vec::new(),
        ended: Vec::new(),
        attempts: BTreeMap::new(),
        holds: BTreeMap::new(),
        incidents: Incidents::default(),
        paged: BTreeSet::new(),
        result: SimulationResult { begins_at, until: stage.until(), ..SimulationResult::default() },
        at: 0,
        step,
        synced: (Vec::new(), 0),
    };
    while play.at <= stage.until() {
        progress(play.at, stage.until());
        stage.tick(play.at);
        if let Some(mut snapshot) = play.see(stage) {
            play.carry_on(stage, &snapshot);
            play.decide(stage, &mut snapshot);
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
    running: Vec<RunningRemediation>,
    ended: Vec<Arc<NodeRemediation>>,
    attempts: BTreeMap<String, i32>,
    /// The guard that blocks each slot now.
    holds: BTreeMap<String, Guard>,
    incidents: Incidents,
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

    fn list_journal(&self) -> Vec<Arc<NodeRemediation>> {
        self.ended.iter().chain(self.running.iter().map(|running| &running.entry)).cloned().collect()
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
        let mut snapshot = PolicySnapshot::take(&self.fleet, &self.key, &self.list_journal(), self.now())?;
        let (seen, now) = (Observations::of(&self.fleet, &snapshot, mono), self.now());
        self.incidents.observe(&mut snapshot, &seen, now);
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
        let scope = self.fleet.scope(&self.key, now);
        for running in &mut self.running {
            let before = running.entry.phase();
            running.go_on(&mut Surroundings { stage, ledger: &mut self.ledger, snapshot, scope, now });
            let NodeRemediation { spec, status, .. } = &*running.entry;
            if let Some(status) = status.as_ref().filter(|of| of.phase != before && of.phase.is_final()) {
                let what = What::Ended(running.order.step, spec.attempt, status.phase, status.message.clone());
                self.result.note(self.at, &spec.target.slot, what);
            }
        }
        for RunningRemediation { entry, .. } in self.running.extract_if(.., |running| running.is_over) {
            let spec = &entry.spec;
            self.ended
                .retain(|of| of.spec.target.slot != spec.target.slot || of.spec.attempt + KEPT > spec.attempt);
            self.ended.push(entry);
        }
    }

    /// Turns proposals into remediations, and notes the pages.
    fn decide<S: Stage>(&mut self, stage: &mut S, snapshot: &mut PolicySnapshot) {
        let (now, journal, mut record) = (self.now(), self.list_journal(), self.ledger.clone());
        snapshot.note_journal(&journal, now);
        snapshot.add_pending_locks(&mut record, &journal);
        let mut round = DecisionContext::new(snapshot, US, record, Hours::of(&self.policy, now), OWN, now);
        let (serving, before, mut decided) = (list_serving(stage), self.running.len(), Vec::new());
        for target in &snapshot.targets {
            let slot = &target.facts.slot;
            let decide = || propose(&round.facts(target, &live(Some(target), &serving, slot)));
            let found =
                Decided::new(target, if target.is_to_decide() { decide() } else { Decision::Nothing }, None);
            let held_by = self.holds.remove(slot);
            match &found.decision {
                Decision::Nothing => {}
                Decision::Refused(refusal) => {
                    let track = self.result.tracks.entry(slot.clone()).or_default();
                    *track.held.entry(refusal.guard).or_default() += self.step;
                    self.holds.insert(slot.clone(), refusal.guard);
                    if held_by != Some(refusal.guard) {
                        self.result.note(self.at, slot, What::Blocked(refusal.guard, refusal.held.why.clone()));
                    }
                }
                Decision::Proposed(proposal) => {
                    let attempt = self.begin(slot, proposal.step);
                    let mut entry = entry(&self.policy, &target.facts, proposal, &About::default(), attempt, now);
                    entry.metadata.uid.clone_from(&entry.metadata.name);
                    entry.metadata.creation_timestamp = Some(now.wall.to_time());
                    round.lock(snapshot.expected_lock(&entry));
                    self.running.push(RunningRemediation::new(Arc::new(entry), now));
                }
            }
            decided.push(found);
        }
        self.note_pages(snapshot, &decided, &journal);
        if self.running.len() > before {
            self.carry_on(stage, snapshot);
        }
    }

    /// Returns the number of the attempt.
    fn begin(&mut self, slot: &str, step: Step) -> i32 {
        let attempt = self.attempts.entry(slot.to_owned()).or_default();
        *attempt += 1;
        self.paged.extend((step == Step::Page).then(|| slot.to_owned()));
        self.result.note(self.at, slot, What::Begun(step, *attempt));
        *attempt
    }

    /// Notes each page about an outage as a step `page`. One about the whole policy counts for each of its targets.
    fn note_pages(
        &mut self,
        snapshot: &PolicySnapshot,
        decided: &[Decided<'_>],
        journal: &[Arc<NodeRemediation>],
    ) {
        let now = self.now();
        let outages = self.incidents.review(snapshot, decided, (journal, journal), now).outages;
        self.paged.retain(|slot| outages.of(slot).is_some());
        let new = outages.all().filter(|(slot, outage)| outage.is_paged() && !self.paged.contains(*slot));
        let new: Vec<_> = new.map(|(slot, outage)| (slot.to_owned(), outage.diagnosis.to_string())).collect();
        for (slot, message) in new {
            let attempt = self.begin(&slot, Step::Page);
            self.result.note(self.at, &slot, What::Ended(Step::Page, attempt, Phase::Succeeded, message));
        }
    }
}

/// The pods that serve, and how many of them are not terminating.
pub(super) fn list_serving(stage: &impl Stage) -> (BTreeMap<String, bool>, usize) {
    let pods = stage.pods().into_iter().filter(|pod| pod.serves);
    let stays: BTreeMap<_, _> = pods.map(|pod| (pod.name, !pod.terminating)).collect();
    let count = stays.values().filter(|stays| **stays).count();
    (stays, count)
}

/// The result of a live read: the data of the cache, and one Service that selects all pods of the stage.
pub(super) fn live(known: Option<&Target>, (stays, count): &(BTreeMap<String, bool>, usize), slot: &str) -> Live {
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
