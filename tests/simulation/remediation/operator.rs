//! Two operators that do what `controller` does, with the simulation as their API server. All decisions come from the
//! functions of production.

mod effects;

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use mainstay_core::{
    facts::Live,
    fleet::{Fleet, TargetKey},
    health::HealthState,
    incident::Observations,
    incident::{Handling, Outages},
    plan::{
        Decision, DecisionContext, Facts, Guard, GuardResult, Hours, OwnFacts, Step, all,
        ledger::{self, Claim},
        next_steps, propose,
    },
    policy::{BudgetLimit, Key, NetworkPlan, Policy},
    remediation::{Effect, End, Event, Executor, Order, Outcome},
    signal::{Mono, Server},
    snapshot::{PolicySnapshot, Target},
};
use mainstay_resources::{LedgerSeat, NetworkLedgerSpec, Phase, RemediationRef, policy::Mode};

use super::cluster::{Cluster, Condition, Journal, TICK, uid};
use crate::policies::INSTALLATION;
use crate::seeds::RngExt;

pub const WITHIN: u64 = 60_000;

/// The progress of an operator with one remediation.
struct Process {
    executor: Executor,
    read: u64,
}

pub struct Run {
    pub cluster: Cluster,
    pub policy: Policy,
    pub network: NetworkPlan,
    /// The guard that is disabled.
    pub without: Option<Guard>,
    fleet: Fleet,
    /// Taken once in each tick, after the only change of the fleet.
    snapshot: Option<Rc<PolicySnapshot>>,
    processes: BTreeMap<(usize, String), Process>,
    leader: usize,
    outages: Outages,
    /// The slots about whose outage an operator was paged.
    pub paged: BTreeSet<String>,
    pub log: Vec<String>,
}

pub fn key() -> Key {
    Key { namespace: "cosmos".into(), name: "rpc".into() }
}

impl Run {
    pub fn new(cluster: Cluster, policy: Policy, network: NetworkPlan, without: Option<Guard>) -> Self {
        let mut run = Self {
            cluster,
            policy,
            network,
            without,
            // Without logs, a node that stays stuck is never restarted twice, which would hide the limit on attempts.
            fleet: Fleet::default().with_rights(vec![mainstay_core::plan::steps::Right::Logs]),
            snapshot: None,
            processes: BTreeMap::new(),
            leader: 0,
            outages: Outages::default(),
            paged: BTreeSet::new(),
            log: Vec::new(),
        };
        run.poll_and_evaluate();
        run
    }

    pub fn log(&mut self, text: impl Into<String>) {
        self.log.push(format!("{:>6.0} s  {}", self.cluster.now as f64 / 1000.0, text.into()));
    }

    pub fn policy_now(&self) -> Policy {
        let mut policy = self.policy.clone();
        let (plan, now) = (&self.cluster.plan, self.cluster.now);
        if plan.observe.has(now) {
            policy.mode = Mode::Observe;
        }
        if plan.pause.has(now) {
            policy.limits.pause = vec!["x".into()];
        }
        policy
    }

    /// Polls all sources and evaluates the rules.
    fn poll_and_evaluate(&mut self) {
        let mono = self.cluster.mono();
        let (pods, at) = self.cluster.cached.clone();
        let seen_at = Mono(mono.0 - (self.cluster.now - at));
        let policy = self.policy_now();
        self.fleet.sync(vec![self.network.clone()], vec![policy], &pods, seen_at, mono);
        for node in &self.cluster.nodes {
            if let Some(poll) = self.cluster.poll(node) {
                let target = TargetKey { policy: key(), uid: uid(node) };
                self.fleet.file(&target, "rpc", &poll, mono);
            }
        }
        self.fleet.file_reference("hub", "outside", &self.cluster.reference(), mono);
        self.fleet.tick(mono);
        self.snapshot = self.fleet.snapshot(&key(), mono, self.cluster.clocks().server).map(Rc::new);
    }

    /// Two seconds pass.
    pub fn tick(&mut self) {
        self.cluster.tick();
        self.poll_and_evaluate();
        if self.cluster.rng.one_in(30) {
            self.leader = 1 - self.leader;
        }
        for operator in 0..2 {
            if self.cluster.plan.no_operator.has(self.cluster.now) {
                continue;
            }
            if operator == self.leader || self.cluster.plan.two_leaders {
                self.reclaim();
                self.plan();
                self.continue_remediations(operator);
            }
        }
    }

    /// Pages about replicas that neither work nor are being repaired.
    pub fn watch_outages(&mut self) {
        let Some(mut snapshot) = self.snapshot.as_deref().cloned() else { return };
        let now = self.cluster.clocks();
        let seen = Observations::of(&self.fleet, &snapshot, now.mono);
        self.outages.observe(&mut snapshot, &seen, now);
        let open = || self.cluster.journals.values().filter(|of| !of.phase.is_final());
        let handling =
            |slot: &str| if open().any(|of| of.slot == slot) { Handling::Repairing } else { Handling::Nothing };
        self.outages.decide_pages(&snapshot, handling, now.mono);
        let paged = self.outages.all().filter(|(_, outage)| outage.is_paged());
        self.paged.extend(paged.map(|(slot, _)| slot.to_owned()));
    }

    /// The slots of healthy targets whose pods are not terminating.
    pub fn healthy(&self) -> BTreeSet<String> {
        let well = self.snapshot.iter().flat_map(|snapshot| &snapshot.targets).filter(|of| {
            of.facts.health.kind == HealthState::Healthy && self.cluster.node(&of.facts.slot).ends.is_none()
        });
        well.map(|of| of.facts.slot.clone()).collect()
    }

    fn own(&self) -> OwnFacts {
        OwnFacts {
            cache_age: self.cluster.now - self.cluster.cached.1,
            schema_current: true,
            approvals_guarded: true,
        }
    }

    fn hours(&self) -> Hours {
        let closed = self.cluster.plan.closed.has(self.cluster.now);
        Hours { closed: closed.then(|| "x".into()), until: None }
    }

    /// Without the disabled guard, if there is one.
    fn decide(&self, facts: &Facts<'_>) -> Option<Step> {
        let Some(without) = self.without else {
            return match propose(facts) {
                Decision::Proposed(proposal) => Some(proposal.step),
                Decision::Nothing | Decision::Refused(_) => None,
            };
        };
        let step = if without == Guard::Exhausted { Step::Restart } else { next_steps(facts).first().copied()? };
        facts.target.health.firing().next()?;
        self.first_block(all(facts, step)).is_none().then_some(step)
    }

    fn first_block(&self, results: Vec<GuardResult>) -> Option<(Guard, String)> {
        let mut holds = results.into_iter().filter_map(|said| Some((said.guard, said.held?.why)));
        holds.find(|(guard, _)| Some(*guard) != self.without)
    }

    fn with_facts<T>(
        &self,
        snapshot: &PolicySnapshot,
        target: &Target,
        live: &Live,
        record: &NetworkLedgerSpec,
        then: impl FnOnce(&Facts<'_>) -> T,
    ) -> T {
        let round = DecisionContext::new(
            snapshot,
            INSTALLATION,
            record.clone(),
            self.hours(),
            self.own(),
            self.cluster.clocks(),
        );
        then(&round.facts(target, live))
    }

    /// Turns proposals into journal entries while locks are free.
    fn plan(&mut self) {
        let Some(snapshot) = self.snapshot.clone() else { return };
        let mut record = self.cluster.ledger.clone();
        for journal in self.cluster.journals.values().filter(|of| of.phase == Phase::Pending && !of.page) {
            if record.seats.iter().all(|lock| lock.slot != journal.slot) {
                record.seats.extend(self.expected_lock(journal));
            }
        }
        for target in &snapshot.targets {
            let slot = &target.facts.slot;
            let entries: Vec<_> = self.cluster.journals.values().filter(|of| of.slot == *slot).cloned().collect();
            if entries.iter().any(|of| !of.phase.is_final()) {
                continue;
            }
            let rests = entries.iter().any(|of| {
                of.phase == Phase::Withdrawn && of.uid == target.facts.uid && self.cluster.now - of.ended < 15_000
            });
            if rests {
                continue;
            }
            let cached = self.with_facts(&snapshot, target, &target.live, &record, |facts| self.decide(facts));
            let live = self.cluster.live(slot);
            let decided = cached.and_then(|step| {
                if step == Step::Page {
                    return Some(step);
                }
                self.with_facts(&snapshot, target, &live, &record, |facts| self.decide(facts))
            });
            let Some(step) = decided else { continue };
            let attempt = entries.iter().map(|of| of.attempt).max().unwrap_or(0) + 1;
            let journal = Journal {
                slot: slot.clone(),
                uid: target.facts.uid.clone(),
                attempt,
                page: step == Step::Page,
                created: self.cluster.now,
                phase: Phase::Pending,
                reason: String::new(),
                acted_at: None,
                deadline: None,
                held: true,
                version: 0,
                ended: 0,
            };
            if step == Step::Restart {
                record.seats.extend(self.expected_lock(&journal));
            }
            self.log(format!("{slot}: attempt {attempt}, {}", step.name()));
            self.cluster.journals.insert(format!("{slot}-{attempt:03}"), journal);
        }
    }

    fn expected_lock(&self, journal: &Journal) -> Option<LedgerSeat> {
        let unnamed = RemediationRef { namespace: "cosmos".into(), name: String::new(), uid: String::new() };
        ledger::expected(&self.policy, &journal.slot, Step::Restart, unnamed)
    }

    fn reclaim(&mut self) {
        let now = self.cluster.clocks().server;
        let journals = &self.cluster.journals;
        let ended = |held_by: &RemediationRef| {
            journals.get(&held_by.uid).is_some_and(|of| of.phase.is_final() && !of.held)
        };
        let doubtful: Vec<_> = ledger::doubtful(&self.cluster.ledger, now, ended).cloned().collect();
        for lock in doubtful {
            let journal = &self.cluster.journals[&lock.remediation.uid];
            if journal.phase.is_final() {
                let end = End::of(journal.phase, &journal.reason, journal.acted_at);
                let claim = Claim { acted_at: journal.acted_at.map(Server), ..Claim::of(&lock) };
                self.cluster.ledger = ledger::release(&self.cluster.ledger, &claim, end.acted, end.exhausted);
            }
        }
    }

    /// Continues each remediation by a few effects.
    fn continue_remediations(&mut self, operator: usize) {
        let open: Vec<String> =
            self.cluster.journals.iter().filter(|(_, of)| of.held).map(|(name, _)| name.clone()).collect();
        for name in open {
            for _ in 0..self.cluster.rng.u64(..8) {
                if self.cluster.rng.one_in(self.cluster.plan.crashes) {
                    self.processes.remove(&(operator, name.clone()));
                    break;
                }
                if !self.unit(operator, &name) {
                    break;
                }
            }
        }
    }

    /// Performs one effect of one process; false if it waits.
    fn unit(&mut self, operator: usize, name: &str) -> bool {
        let id = (operator, name.to_owned());
        let journal = self.cluster.journals[name].clone();
        if !journal.held {
            self.processes.remove(&id);
            return false;
        }
        let Some(mut process) = self.processes.remove(&id) else {
            let end = End::of(journal.phase, &journal.reason, journal.acted_at);
            let executor = Executor::resume(journal.phase, journal.deadline, &end);
            self.processes.insert(id, Process { executor, read: journal.version });
            return true;
        };
        let event = match process.executor.begin(&order(&journal), self.cluster.mono()) {
            Ok(effect) => self.perform(name, &journal, &effect, &mut process.read).expect("an effect of an entry"),
            Err(why) => Event::Failed(why),
        };
        let lost = self.cluster.rng.one_in(self.cluster.plan.losses);
        let event = match (process.executor.effect(), lost) {
            (Effect::Act { .. }, true) => {
                Event::Acted { outcome: Outcome::Unknown("lost".into()), now: self.cluster.clocks().server.0 }
            }
            (Effect::Write(_) | Effect::TakeLock { .. } | Effect::Release { .. }, true) => {
                Event::Failed("lost".into())
            }
            _ => event,
        };
        let observed = matches!(event, Event::Observed { .. });
        process.executor.finish(&order(&journal), event, self.cluster.mono());
        if process.executor.has_stopped() {
            return !observed;
        }
        self.processes.insert(id, process);
        true
    }

    /// Whether every node is healthy.
    pub fn all_healthy(&self) -> bool {
        self.cluster.nodes.iter().all(|node| node.condition == Condition::Healthy)
    }
}

/// Removes the limit of a disabled guard, because the ledger checks it too.
fn remove_limit(policy: &mut Policy, network_max: &mut u32, without: Option<Guard>) {
    match without {
        Some(Guard::Budget) => policy.limits.budget = vec![BudgetLimit { actions: u32::MAX, per: 60_000 }],
        Some(Guard::Storm) => policy.limits.storm = None,
        Some(Guard::MaxConcurrent) => (policy.limits.max_concurrent, *network_max) = (u32::MAX, u32::MAX),
        Some(Guard::Cooldown) => {
            if let Some(restart) = &mut policy.escalation.restart {
                (restart.cooldown, restart.backoff_max) = (0, 0);
            }
        }
        Some(Guard::Exhausted) => {
            if let Some(restart) = &mut policy.escalation.restart {
                restart.attempts = u32::MAX;
            }
        }
        _ => {}
    }
}

fn order(journal: &Journal) -> Order {
    let (step, within, clear) = if journal.page { (Step::Page, 0, 0) } else { (Step::Restart, WITHIN, 10_000) };
    let created_at = 1_800_000_000_000 + i64::try_from(journal.created).unwrap();
    Order { uid: journal.uid.clone(), step, within, clear, created_at }
}

/// The number of ticks in a run.
pub fn ticks() -> u64 {
    super::cluster::END / TICK
}
