//! PURE. Watches the outcome: a replica that does not work is either being repaired, or a person has an alert about it.
//!
//! It asks only whether a replica works and whether something is being done, so no guard and no unknown value can keep an
//! outage silent. [`Outages::observe`] comes before the decisions about steps, and [`Outages::review`] after them.

mod diagnosis;
mod repeats;
mod replica;
mod shared;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::policy::{Role, Severity};
use repeats::RecentOutages;
use replica::{RECOVERY, State};

use crate::{
    cause::{Cause, Diagnosis, Effect, EffectKind},
    health::{Finding, HealthState},
    policy::{Policy, Trigger},
    signal::{Mono, Now},
    snapshot::{OutageFacts, PodFacts, PolicySnapshot, TargetSnapshot},
};

pub use diagnosis::{Case, SharedFault, Symptoms, diagnose};
pub use replica::Outage;
pub use shared::{Extent, SharedOutage};

const MINUTE: u64 = 60_000;
/// The longest [`patience`].
pub const LONGEST_PATIENCE: u64 = 10 * MINUTE;
/// A step that is due at the same moment as an alert comes first.
const STEP_FIRST: u64 = 1_000;
/// The Kubernetes node or the workload of a replica is read when it has not worked for this long.
const LOOK_UP_AFTER: u64 = MINUTE / 2;
/// A standby that has started works after this time.
const TAKES_OVER_WITHIN: u64 = 3 * MINUTE;
/// For how long a replica without a pod is remembered if its workload cannot be read, and the same after a repair.
const ABSENT_FOR: u64 = 2 * MINUTE;
const ABSENT_AFTER_REPAIR_FOR: u64 = 60 * MINUTE;

/// For how long a replica may be without work and without a repair before a person is paged (milliseconds).
pub const fn patience(role: Role) -> u64 {
    match role {
        Role::Validator => 2 * MINUTE,
        Role::Signer => 3 * MINUTE,
        Role::FullNode | Role::Sentry | Role::Relayer | Role::Oracle => LONGEST_PATIENCE,
    }
}

/// The outages of one policy.
#[derive(Clone, Debug, Default)]
pub struct Outages {
    /// Every replica, so that one without a pod is noticed.
    replicas: BTreeMap<String, Option<Box<Outage>>>,
    recent: RecentOutages,
    shared: Option<SharedOutage>,
    /// Since when no target works.
    idle_since: Option<Mono>,
    /// Since when the policy has no pod.
    empty_since: Option<Mono>,
    /// The number of targets that work, and of replicas that do not.
    working: usize,
    failing: usize,
    has_worked: bool,
    had_pods: bool,
    /// The cause of the network's alert, while it has one.
    chain_alert: Option<Cause>,
    /// When it last had one.
    chain_alert_at: Option<Mono>,
    /// When an alert about the network or the whole policy was last active.
    covered_at: Option<Mono>,
    observed_at: Mono,
}

/// What is known beside the snapshot.
#[derive(Clone, Debug, Default)]
pub struct Observations {
    /// By uid, for the targets that are not healthy or are terminating.
    pub symptoms: BTreeMap<String, Symptoms>,
    pub any_answered: bool,
    /// The cause of the network's own alert, while it has one.
    pub chain_alert: Option<Cause>,
    /// Kubernetes nodes that are lost, and how.
    pub lost_machines: BTreeMap<String, String>,
    /// For replicas without a pod: whether their workload wants one, if that is known.
    pub wanted: BTreeMap<String, bool>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Urgency {
    /// It makes progress, and another pod does its work.
    Message,
    Page,
}

/// What is being done about a replica.
#[derive(Clone, Copy, Debug)]
pub enum Handling {
    /// A step is under way.
    Repairing,
    /// A restart has been verified for longer than any outage may last.
    Verifying,
    /// It is the standby to which a step has just moved the work.
    TakingOver,
    /// A remediation has an active alert about it.
    Alerted,
    Blocked(Obstacle),
    Nothing,
}

/// What blocks a step.
#[derive(Clone, Copy, Debug)]
pub struct Obstacle {
    /// `None` if it may end at any moment.
    pub lasts_until: Option<Mono>,
    /// The time without work (milliseconds) after which the policy wants a page about it.
    pub pages_after: Option<u64>,
}

impl Outages {
    /// Continues after another process, which reported these. `shared_since`: the start of its alert about the whole policy.
    pub fn resume(had_pods: bool, has_worked: bool, shared_since: Option<Mono>) -> Self {
        Self { had_pods, has_worked, shared: shared_since.map(SharedOutage::resumed), ..Self::default() }
    }

    /// Continues an outage that another process reported.
    pub fn resume_outage(
        &mut self,
        replica: &str,
        pod: &str,
        since: Mono,
        cause: Cause,
        urgency: Option<Urgency>,
    ) {
        let outage =
            Outage::begin(since, pod, Diagnosis::new(cause, "as reported before Mainstay's leader changed"));
        self.replicas.insert(replica.to_owned(), Some(Box::new(outage.with_urgency(urgency))));
    }

    /// The outages by replica, including those that seem to be over but have not been for long.
    pub fn all(&self) -> impl Iterator<Item = (&str, &Outage)> {
        self.replicas.iter().filter_map(|(replica, outage)| Some((replica.as_str(), outage.as_deref()?)))
    }

    pub fn of(&self, replica: &str) -> Option<&Outage> {
        self.replicas.get(replica)?.as_deref()
    }

    pub const fn shared(&self) -> Option<&SharedOutage> {
        self.shared.as_ref()
    }

    /// How many targets work, and how many should.
    pub const fn count_working(&self) -> (usize, usize) {
        (self.working, self.working + self.failing)
    }

    pub const fn has_worked(&self) -> bool {
        self.has_worked
    }

    pub const fn had_pods(&self) -> bool {
        self.had_pods
    }

    pub const fn observed_at(&self) -> Mono {
        self.observed_at
    }

    /// The Kubernetes nodes for [`Observations::lost_machines`], and the replicas for [`Observations::wanted`].
    pub fn open_questions(&self, now: Mono) -> (BTreeSet<String>, Vec<String>) {
        let lasting = || self.all().filter(|(_, outage)| outage.in_state(now) >= LOOK_UP_AFTER);
        let absent = lasting().filter(|(_, outage)| matches!(outage.state, State::Absent | State::Missing));
        let machines = lasting().filter_map(|(_, outage)| outage.silent_on.clone());
        (machines.collect(), absent.map(|(replica, _)| replica.to_owned()).collect())
    }

    /// Notes which replicas work, and gives each target that does not its [`OutageFacts`].
    pub fn observe(&mut self, snapshot: &mut PolicySnapshot, seen: &Observations, now: Now) {
        let policy = &*std::sync::Arc::clone(&snapshot.policy);
        let working = snapshot.targets.iter().filter(|target| works(policy, target)).count();
        self.working = working;
        self.has_worked |= working > 0;
        self.had_pods |= !snapshot.targets.is_empty();
        (self.chain_alert, self.observed_at) = (seen.chain_alert, now.mono);
        self.chain_alert_at = seen.chain_alert.map(|_| now.mono).or(self.chain_alert_at);
        self.idle_since = (working == 0).then(|| self.idle_since.unwrap_or(now.mono));
        self.empty_since = snapshot.targets.is_empty().then(|| self.empty_since.unwrap_or(now.mono));
        // Two polls, of the node and of the network, and two blocks that may be on their way.
        let noise = 2 + 10_000 / snapshot.network.block_time.max(1);

        let shared_fault = SharedFault::find(snapshot, &seen.symptoms, now);
        let mut chosen = representatives(policy, &snapshot.targets);
        let replaced: BTreeSet<_> = chosen
            .iter()
            .filter(|(_, at)| is_replaced(snapshot, &snapshot.targets[**at]))
            .map(|(replica, _)| *replica)
            .collect();
        chosen.retain(|replica, _| !replaced.contains(replica));
        self.replicas.retain(|replica, _| !replaced.contains(replica.as_str()));
        self.recent.forget_old(now.mono);
        let pods = || snapshot.targets.iter().map(|target| &*target.pod);
        self.replicas.retain(|replica, _| {
            chosen.contains_key(replica.as_str()) || !policy.is_idle_workload(replica, pods())
        });
        self.note_absent(|replica| chosen.contains_key(replica), seen, now.mono);
        let mut diagnosed_targets = Vec::new();
        for (index, target) in snapshot.targets.iter().enumerate() {
            let slot = &target.facts.slot;
            let stands_for_it = chosen.get(slot.as_str()) == Some(&index);
            if !self.replicas.contains_key(slot) && !replaced.contains(slot.as_str()) {
                self.replicas.insert(slot.clone(), None);
            }
            let Some(entry) = self.replicas.get_mut(slot) else { continue };
            let symptoms = seen.symptoms.get(&target.facts.uid);
            let since = entry.as_ref().map_or_else(|| failing_since(target, now.mono), |outage| outage.since);
            let before = entry.as_ref().map(|outage| outage.current.clone());
            let case = symptoms.map(|symptoms| Case {
                policy,
                target,
                symptoms,
                lost_machine: seen.lost_machines.get(&target.node).map(String::as_str),
                chain_halted: seen.chain_alert == Some(Cause::ChainHalted),
                shared_fault,
                any_answered: seen.any_answered || self.has_worked,
                lasted: now.mono.since(since),
                before: before.as_ref(),
                now,
            });
            let diagnosis = case.as_ref().map(diagnose);
            let effect =
                case.as_ref().zip(diagnosis.as_ref()).map(|(case, found)| Effect::find(case, found.cause));
            diagnosed_targets.extend(diagnosis.clone().map(|diagnosis| (index, diagnosis, effect)));
            if !stands_for_it {
                continue;
            }
            if let Some(outage) = entry {
                outage.repetition.take_if(|(uid, _)| *uid != target.facts.uid);
            }
            if let Some((case, diagnosis)) = case.zip(diagnosis).filter(|_| !works(policy, target)) {
                let begin = || Box::new(Outage::begin(since, &target.facts.pod, diagnosis.clone()));
                let outage = entry.get_or_insert_with(begin);
                if let Some(repetition) = self.recent.note(outage, &case).filter(|_| !outage.keeps_crashing()) {
                    outage.repetition = Some((target.facts.uid.clone(), repetition));
                }
                let explains_less = outage.keeps_crashing() && diagnosis.depth() < 2;
                let diagnosis =
                    if explains_less { Diagnosis::of_repeated_crashes(&case.symptoms.pod) } else { diagnosis };
                outage.effect = effect.unwrap_or_default();
                outage.note_failure(&case, diagnosis, noise);
            } else if let Some(outage) = entry {
                outage.enter(State::Working, now.mono);
                let recovery = if outage.repetition.is_some() { repeats::RECOVERY } else { RECOVERY };
                if outage.in_state(now.mono) >= recovery {
                    *entry = None;
                }
            }
        }
        self.failing = self.all().filter(|(_, outage)| !outage.recovers()).count();
        self.shared = self.shared_outage(snapshot, working, now.mono);
        if self.shared.is_some() || self.chain_alert.is_some() {
            self.covered_at = Some(now.mono);
        }
        for (index, diagnosis, effect) in diagnosed_targets {
            let facts = &mut snapshot.targets[index].facts;
            let outage = self.of(&facts.slot);
            let alerted = outage.is_some_and(|of| of.urgency == Some(Urgency::Page)) || self.covers(&diagnosis);
            facts.outage = OutageFacts { diagnosis: Some(diagnosis), alerted, effect };
        }
    }

    fn note_absent(&mut self, has_pod: impl Fn(&str) -> bool, seen: &Observations, now: Mono) {
        self.replicas.retain(|replica, entry| {
            if has_pod(replica) {
                return true;
            }
            let gone = || {
                Diagnosis::new(Cause::Starting, "its pod is gone, and its workload has created no other")
                    .with_advice(
                        "read the events of its workload: a quota or an admission rule may refuse the pod",
                    )
            };
            let outage = entry.get_or_insert_with(|| Box::new(Outage::begin(now, replica, gone())));
            let wanted = seen.wanted.get(replica).copied();
            let is_missing = wanted.unwrap_or(outage.was_repaired || outage.state == State::Missing);
            outage.enter(if is_missing { State::Missing } else { State::Absent }, now);
            outage.note_diagnosis(gone());
            (outage.effect, outage.gets_requests) = (EffectKind::Down.into(), false);
            let absent_for = now.since(*outage.absent_since.get_or_insert(now));
            wanted.unwrap_or(absent_for < if is_missing { ABSENT_AFTER_REPAIR_FOR } else { ABSENT_FOR })
        });
    }

    /// Whether the alert of the network, or that of the whole policy, says all that is known of a target.
    fn covers(&self, diagnosis: &Diagnosis) -> bool {
        self.chain_covers(diagnosis) || self.shared.as_ref().is_some_and(|shared| shared.cause == diagnosis.cause)
    }

    fn chain_covers(&self, diagnosis: &Diagnosis) -> bool {
        self.chain_alert.is_some_and(|cause| cause == diagnosis.cause || !diagnosis.lasting)
    }

    /// Decides what is sent about each outage, given what is being done. `pages`: whether the policy alerts about single
    /// targets. Returns when the next alert is due if nothing changes.
    pub fn review(
        &mut self,
        snapshot: &PolicySnapshot,
        pages: bool,
        handling: impl Fn(&str) -> Handling,
        now: Mono,
    ) -> Option<Mono> {
        let policy = &snapshot.policy;
        let patience = patience(policy.role) + STEP_FIRST;
        // Validators have keys of their own, unless they are members of a failover group.
        let is_replaceable = policy.role != Role::Validator || policy.escalation.failover.is_some();
        let another_serves = is_replaceable && self.idle_since.is_none();
        // After an outage that they shared, pods recover one by one.
        let was_shared = self.covered_at.is_some_and(|at| now.since(at) < RECOVERY);
        for (replica, outage) in &mut self.replicas {
            if let Some(outage) = outage.as_mut().filter(|outage| outage.absent_since.is_some()) {
                outage.was_repaired |= matches!(handling(replica), Handling::Repairing | Handling::Verifying);
            }
        }
        let failing = self.all().filter(|(_, outage)| outage.fails());
        let failing: Vec<_> = failing
            .map(|(replica, outage)| {
                let is_covered = self.covers(&outage.current) || (was_shared && !outage.current.lasting);
                (replica.to_owned(), is_covered)
            })
            .collect();
        let doubtful = snapshot.targets.iter().filter(|target| target.facts.outage.diagnosis.is_some());
        let targets: BTreeMap<_, _> = doubtful.map(|target| (target.facts.slot.as_str(), target)).collect();
        let mut next = self.next_shared(policy, now);
        for (replica, is_covered) in failing {
            let Some(Some(outage)) = self.replicas.get_mut(&replica) else { continue };
            let (target, handling) = (targets.get(replica.as_str()).copied(), handling(&replica));
            // A policy with a higher priority watches the pod, or the conflict has its own alert.
            if !pages || target.is_some_and(|target| !target.facts.rivals.is_empty()) {
                outage.urgency = None;
                continue;
            }
            let deadline = outage.since.plus(patience);
            next = next.into_iter().chain(Some(deadline).filter(|at| *at > now)).min();
            let is_hopeless = match handling {
                Handling::Repairing | Handling::Alerted => continue,
                Handling::Verifying if outage.progresses => continue,
                Handling::Verifying => false,
                // The work has stood since its primary failed, and no step is left.
                Handling::TakingOver => {
                    let crashes =
                        target.is_some_and(|of| matches!(&of.live.pod, PodFacts::Present(pod) if pod.crash_loop));
                    outage.current.cause != Cause::Starting
                        && outage.in_state(now)
                            >= if crashes || outage.current.lasting { MINUTE } else { TAKES_OVER_WITHIN }
                }
                Handling::Blocked(obstacle) => {
                    let is_late = obstacle.pages_after.is_some_and(|within| now.since(outage.since) >= within);
                    target.is_some_and(|target| target.facts.health.kind == HealthState::Unhealthy)
                        && (obstacle.lasts_until > Some(deadline) || is_late)
                }
                Handling::Nothing => outage.current.lasting && outage.in_state(now) >= MINUTE,
            };
            if outage.urgency == Some(Urgency::Page) || is_covered {
                continue;
            }
            let is_overdue = outage.is_overdue(patience, now);
            if outage.progresses && another_serves {
                outage.urgency = is_overdue.then_some(Urgency::Message).or(outage.urgency);
            } else if is_overdue || is_hopeless || outage.repetition.is_some() {
                outage.urgency = Some(Urgency::Page);
            }
        }
        next
    }
}

/// A rule that allows its breach for longer than any outage says by that that the target still works meanwhile.
fn works(policy: &Policy, target: &TargetSnapshot) -> bool {
    let is_tolerated = |finding: &Finding| {
        let rule = policy.rules.iter().find(|rule| rule.name == finding.rule);
        finding.severity < Severity::Critical
            || rule.is_some_and(|rule| matches!(rule.trigger, Trigger::For(hold) if hold > LONGEST_PATIENCE))
    };
    let health = &target.facts.health;
    !is_terminating(target)
        && match health.kind {
            HealthState::Healthy => true,
            HealthState::Suspect => health.findings.iter().all(is_tolerated),
            HealthState::Unhealthy | HealthState::Unknown => false,
        }
}

fn is_terminating(target: &TargetSnapshot) -> bool {
    matches!(&target.live.pod, PodFacts::Present(pod) if pod.terminating)
}

/// Whether a pod that had failed is only left over, as on a lost machine: its workload has created another since. One with a
/// key stays an outage, because it may still sign.
fn is_replaced(snapshot: &PolicySnapshot, target: &TargetSnapshot) -> bool {
    let has_key = matches!(snapshot.policy.role, Role::Validator | Role::Signer);
    if !is_terminating(target) || has_key || target.pod.has_ordinal() {
        return false;
    }
    let failed_at = target.facts.health.firing().map(|finding| finding.breach_since).min();
    let Some((failed_at, workload)) = failed_at.zip(target.pod.workload()) else { return false };
    let siblings = snapshot.targets.iter().filter(|of| of.pod.workload().as_ref() == Some(&workload));
    let (ending, running): (Vec<_>, Vec<_>) = siblings.partition(|of| is_terminating(of));
    running.iter().filter(|of| of.facts.first_seen > failed_at).count() >= ending.len()
}

/// For each replica, the position of the pod that stands for it: not one that it replaces, and else one that fails.
fn representatives<'a>(policy: &Policy, targets: &'a [TargetSnapshot]) -> BTreeMap<&'a str, usize> {
    let order = |index: usize| (is_terminating(&targets[index]), works(policy, &targets[index]));
    let mut chosen = BTreeMap::new();
    for (index, target) in targets.iter().enumerate() {
        let known = chosen.entry(target.facts.slot.as_str()).or_insert(index);
        if *known != index && order(index) < order(*known) {
            *known = index;
        }
    }
    chosen
}

fn failing_since(target: &TargetSnapshot, now: Mono) -> Mono {
    let health = &target.facts.health;
    if health.kind == HealthState::Healthy {
        return now;
    }
    health.critical().map(|finding| finding.breach_since).fold(health.since, Mono::min)
}
