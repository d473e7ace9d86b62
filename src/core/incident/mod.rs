//! PURE. Watches the outcome: a replica that does not work is either being repaired, or a person has an alert about it.
//!
//! It asks only whether a replica works and whether something is being done, so no guard and no unknown value can keep an
//! outage silent. [`Incidents::observe`] comes before the decisions about steps, and [`Incidents::review`] after them.

mod id;
mod pages;
mod repairs;
mod replica;
mod review;
mod shared;
mod succession;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::policy::{Role, Severity};
use replica::State;

use crate::{
    cause::{Cause, Diagnosis, Effect, EffectKind},
    diagnosis::{Case, Difference, SharedFault, diagnose},
    facts::PodFacts,
    health::{Finding, HealthState},
    pod::Place,
    policy::{LONGEST_PATIENCE, patience},
    policy::{Policy, Trigger},
    signal::{Mono, Now},
    snapshot::{PolicySnapshot, Target},
};

pub use id::{TOGETHER, make_id};
pub use pages::{Page, SharedPage};
pub use repairs::Handling;
pub use replica::Outage;
pub use review::{Due, Incidents, Review};
pub use shared::{Extent, POLICY_PAGE, SharedOutage, find_start_of_shared_outage};

const MINUTE: u64 = 60_000;
/// The Kubernetes node or the workload of a replica is read when it has not worked for this long.
const LOOK_UP_AFTER: u64 = MINUTE / 2;
/// For how long a replica without a pod is remembered if its workload cannot be read, and the same after a repair.
const ABSENT_FOR: u64 = 2 * MINUTE;
const ABSENT_AFTER_REPAIR_FOR: u64 = 60 * MINUTE;

/// The outages of one policy.
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Outages {
    /// Every replica, so that one without a pod is noticed.
    replicas: BTreeMap<String, Option<Box<Outage>>>,
    /// By the end of their keys.
    pub shared_pages: BTreeMap<String, SharedPage>,
    shared: Option<SharedOutage>,
    /// By the name of another policy: its nodes that fail like those of this one, if they are many.
    #[serde(skip)]
    pub alike_elsewhere: BTreeMap<String, usize>,
    #[serde(skip)]
    standbys: BTreeSet<String>,
    /// Since when no target works.
    idle_since: Option<Mono>,
    /// Since when the policy has no pod.
    empty_since: Option<Mono>,
    /// The number of targets that work, and of replicas that do not.
    #[serde(skip)]
    working: usize,
    #[serde(skip)]
    failing: usize,
    has_worked: bool,
    had_pods: bool,
    /// The replicas whose fault keeps returning.
    recurring: BTreeSet<String>,
    /// Whether the policy alerts about single targets.
    #[serde(skip)]
    pages: bool,
    /// The cause of the network's alert, while it has one.
    #[serde(skip)]
    chain_alert: Option<Cause>,
    /// When it last had one.
    #[serde(skip)]
    chain_alert_at: Option<Mono>,
    #[serde(skip)]
    observed_at: Mono,
    /// When this leader took them over.
    #[serde(skip)]
    resumed_at: Option<Mono>,
    /// The incidents without a page that [`Self::take_ended_incidents`] has not returned yet.
    #[serde(skip)]
    unpaged: BTreeSet<String>,
}

/// What is known beside the snapshot.
#[derive(Clone, Debug, Default)]
pub struct Observations {
    /// The workloads whose keys failover groups take over, so that the end of their pods is no loss.
    pub replaced_by_groups: BTreeSet<String>,
    /// The targets (uids) that do not work, and whose replicas have ever shown a signing key.
    pub signers: BTreeSet<String>,
    pub any_answered: bool,
    /// The replicas of a failover group in which another member signs.
    pub standbys: BTreeSet<String>,
    /// The cause of the network's own alert, while it has one.
    pub chain_alert: Option<Cause>,
    /// Kubernetes nodes that are lost, and how.
    pub lost_machines: BTreeMap<String, String>,
    /// For replicas without a pod: whether their workload wants one, if that is known.
    pub wanted: BTreeMap<String, bool>,
    /// For the same: when their last pod ended.
    pub pods_ended_at: BTreeMap<String, Mono>,
}

impl Observations {
    /// The part that needs no request to the API server.
    pub fn of(fleet: &crate::fleet::Fleet, snapshot: &PolicySnapshot, now: Mono) -> Self {
        let (policy, key) = (&snapshot.policy, crate::policy::Key::of(&snapshot.policy));
        let doubtful = snapshot.targets.iter().filter(|target| !target.is_healthy() || target.pod.terminating);
        // The alert of the Network stands for those of a namespace only if that sees the same.
        let chain_alert =
            fleet.network(&policy.network, now).zip(fleet.network_of(policy, now)).and_then(|(network, own)| {
                if [&network, &own].iter().all(|of| of.upgrade.as_ref().is_some_and(|(_, is_near)| *is_near)) {
                    Some(Cause::UpgradeNeeded)
                } else if snapshot.targets.iter().any(|target| target.chain.witnessed_halt.is_some()) {
                    Some(Cause::ChainHalted)
                } else if network.stalled_since.and(own.stalled_since).is_some() {
                    Some(if network.own_halt.is_none() && network.lacks_peers {
                        Cause::Upstream
                    } else {
                        Cause::ChainHalted
                    })
                } else {
                    own.split.filter(|split| !split.had_majority).map(|_| Cause::WrongState)
                }
            });
        Self {
            signers: doubtful.filter(|of| fleet.has_signed(&key, &of.pod)).map(|of| of.uid.clone()).collect(),
            any_answered: fleet.scope(&key, Now::of(now)).is_some_and(crate::fleet::Scope::any_answered),
            pods_ended_at: fleet.policies.get(&key).map_or_default(|entry| {
                entry.between_pods.iter().map(|(replica, (_, at))| (replica.clone(), *at)).collect()
            }),
            chain_alert,
            ..Self::default()
        }
    }
}

impl Outage {
    /// For how long its replica has had no pod.
    fn time_without_pod(&self, replica: &str, seen: &Observations, now: Mono) -> u64 {
        now.since(seen.pods_ended_at.get(replica).copied().unwrap_or(self.state_since))
    }
}

impl Outages {
    fn all_mut(&mut self) -> impl Iterator<Item = &mut Outage> {
        self.replicas.values_mut().filter_map(Option::as_deref_mut)
    }

    /// The outages by replica, including those that seem to be over but have not been for long.
    pub fn all(&self) -> impl Iterator<Item = (&str, &Outage)> {
        self.replicas.iter().filter_map(|(replica, outage)| Some((replica.as_str(), outage.as_deref()?)))
    }

    pub fn of(&self, replica: &str) -> Option<&Outage> {
        self.replicas.get(replica)?.as_deref()
    }

    /// The ids of the incidents whose last outage has ended, without a page, since the last call.
    fn take_ended_incidents(&mut self) -> BTreeSet<String> {
        let mut ended = std::mem::take(&mut self.unpaged);
        for (_, outage) in self.all() {
            ended.remove(&outage.incident);
        }
        ended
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

    /// The Kubernetes nodes for [`Observations::lost_machines`], and the replicas for [`Observations::wanted`].
    pub fn open_questions(&self, seen: &Observations, now: Mono) -> (BTreeSet<String>, Vec<String>) {
        let lasting = || self.all().filter(|(_, outage)| outage.in_state(now) >= LOOK_UP_AFTER);
        // Between two pods, a StatefulSet may still count the former one, as if the policy no longer selected it.
        let absent = self.all().filter(|(replica, outage)| {
            outage.is_absent() && outage.time_without_pod(replica, seen, now) >= LOOK_UP_AFTER
        });
        let machines = lasting().filter_map(|(_, outage)| outage.silent_on.clone());
        (machines.collect(), absent.map(|(replica, _)| replica.to_owned()).collect())
    }

    /// Notes which replicas work, and gives each target that does not its [`OutageFacts`].
    pub fn observe(&mut self, snapshot: &mut PolicySnapshot, seen: &Observations, now: Now) {
        self.observe_beside(&[], snapshot, seen, now);
    }

    fn observe_beside(
        &mut self,
        others: &[review::Other<'_>],
        snapshot: &mut PolicySnapshot,
        seen: &Observations,
        now: Now,
    ) {
        let policy = &*std::sync::Arc::clone(&snapshot.policy);
        // No pod returns to its Services while the API server cannot be written.
        let serves = |target: &&Target| works(policy, target) && target.live.pod.place() != Place::Out;
        let working = snapshot.targets.iter().filter(serves).count();
        self.working = working;
        self.has_worked |= working > 0;
        let has_moved = |replica: &String| {
            [replica, replica.trim_end_matches("-0")].iter().any(|name| seen.replaced_by_groups.contains(*name))
        };
        self.had_pods = !snapshot.targets.is_empty()
            || (self.had_pods && (self.replicas.is_empty() || !self.replicas.keys().all(has_moved)));
        // The page about a halt lasts until the pods have executed its block.
        let executes = snapshot.targets.iter().any(|target| target.chain.is_in_slow_block);
        let lasting_halt = self.chain_alert.filter(|cause| *cause == Cause::ChainHalted && executes);
        self.chain_alert = seen.chain_alert.or(lasting_halt);
        self.standbys.clone_from(&seen.standbys);
        let last_observed_at = std::mem::replace(&mut self.observed_at, now.mono);
        self.chain_alert_at = self.chain_alert.map(|_| now.mono).or(self.chain_alert_at);
        self.idle_since = (working == 0).then(|| self.idle_since.unwrap_or(now.mono));
        self.empty_since = snapshot.targets.is_empty().then(|| self.empty_since.unwrap_or(now.mono));

        let unpaged =
            self.all().filter(|(_, outage)| !outage.is_paged()).map(|(_, outage)| outage.incident.clone());
        self.unpaged.extend(unpaged.collect::<Vec<_>>());
        let shared_fault = SharedFault::find(snapshot, now);
        let difference = Difference::find(snapshot, now.mono);
        let mut chosen = representatives(policy, &snapshot.targets);
        let replaced: BTreeSet<_> = chosen
            .iter()
            .filter(|(_, at)| is_replaced(snapshot, &snapshot.targets[**at]))
            .map(|(replica, _)| *replica)
            .collect();
        chosen.retain(|replica, _| !replaced.contains(replica));
        self.replicas.retain(|replica, _| !replaced.contains(replica.as_str()));
        let pods = || snapshot.targets.iter().map(|target| &*target.pod);
        self.replicas.retain(|replica, _| {
            chosen.contains_key(replica.as_str()) || !policy.is_idle_workload(replica, pods())
        });
        self.follow_left_over_pods(snapshot, &replaced);
        self.note_absent(|replica| chosen.contains_key(replica), seen, now.mono);
        let mut diagnosed_targets = Vec::new();
        for (index, target) in snapshot.targets.iter().enumerate() {
            let slot = &target.facts.slot;
            let stands_for_it = chosen.get(slot.as_str()) == Some(&index);
            if !self.replicas.contains_key(slot) && !replaced.contains(slot.as_str()) {
                self.replicas.insert(slot.clone(), None);
            }
            let Some(entry) = self.replicas.get_mut(slot) else { continue };

            let before = entry.as_ref().map(|outage| outage.current.clone());
            let case = (!target.is_healthy() || target.pod.terminating).then(|| Case {
                policy,
                target,
                has_signed: seen.signers.contains(&target.uid),
                lost_machine: seen.lost_machines.get(target.pod.machine()).map(String::as_str),
                chain_halted: seen.chain_alert == Some(Cause::ChainHalted),
                shared_fault,
                difference: difference.as_ref(),
                any_answered: seen.any_answered || self.has_worked,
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
                entry.take_if(|outage| outage.has_ended_unseen(&case, &diagnosis));
                let since = failing_since(target, now.mono);
                let begin = || Box::new(Outage::begin(since, &target.facts.pod, diagnosis.clone()));
                let outage = entry.get_or_insert_with(begin);
                outage.note_failure(&case, diagnosis);
                outage.note_effect(effect.unwrap_or_default());
            } else if let Some(outage) = entry {
                outage.note_work(target.facts.health.since, last_observed_at, now.mono);
                entry.take_if(|outage| outage.is_over(now.mono));
            }
        }
        self.failing = self.all().filter(|(_, outage)| !outage.recovers()).count();
        self.assign_ids(policy, others, now);
        self.note_cover(policy, others, now.mono);
        self.shared = self.shared_outage(snapshot, working, now.mono);
        self.follow_shared_pages(policy, now.mono);
        for target in &mut snapshot.targets {
            target.facts.outage = self.describe_for_steps(policy, &target.facts, now.mono);
        }
        self.follow_recurring_faults(snapshot);
        self.note_useless_restarts(snapshot);
        self.note_missing_conductors(snapshot);
        for (index, diagnosis, effect) in diagnosed_targets {
            let facts = &mut snapshot.targets[index].facts.outage;
            facts.alerted |= self.chain_covers(&diagnosis);
            (facts.diagnosis, facts.effect) = (Some(diagnosis), effect);
        }
    }

    pub const fn recurring(&self) -> &BTreeSet<String> {
        &self.recurring
    }

    /// A replica stays among them until a day has passed without a repair, so that its alert does not end and begin again.
    fn follow_recurring_faults(&mut self, snapshot: &PolicySnapshot) {
        let before = std::mem::take(&mut self.recurring);
        let recurs = |target: &&Target| {
            target
                .recurrence
                .as_ref()
                .is_some_and(|of| of.repairs >= crate::facts::RECURRING || before.contains(&target.facts.slot))
        };
        // During a restart, the replica has no pod.
        let is_away = |replica: &&String| {
            !snapshot.results.is_empty() && snapshot.targets.iter().all(|target| target.facts.slot != **replica)
        };
        let with_pod = snapshot.targets.iter().filter(recurs).map(|target| &target.facts.slot);
        self.recurring = with_pod.chain(before.iter().filter(is_away)).cloned().collect();
    }

    /// What did not help one replica is not repeated on another that failed with it, for the same cause.
    fn note_useless_restarts(&self, snapshot: &mut PolicySnapshot) {
        // An overload hides what a restart has done.
        let shows_result = |outage: &&Outage| outage.fails() && outage.current.cause != Cause::Overloaded;
        let group = |target: &Target| self.of(&target.facts.slot).filter(shows_result).map(Outage::group);
        let tried =
            snapshot.targets.iter().filter(|target| target.facts.restart_has_failed && target.facts.never_healthy);
        let tried: BTreeMap<_, _> =
            tried.filter_map(|target| Some((group(target)?, target.facts.pod.clone()))).collect();
        for target in
            snapshot.targets.iter_mut().filter(|target| !tried.is_empty() && !target.facts.restart_has_failed)
        {
            target.facts.outage.restarted_in_vain = group(target).and_then(|group| tried.get(&group).cloned());
        }
    }

    /// The new pod of a Deployment takes over the replica. A pod with a key that cannot end keeps its page under its new name.
    fn follow_left_over_pods(&mut self, snapshot: &PolicySnapshot, replaced: &BTreeSet<&str>) {
        for Target { facts, .. } in snapshot
            .targets
            .iter()
            .filter(|target| is_terminating(target) && !replaced.contains(target.facts.slot.as_str()))
        {
            let paged = self
                .all()
                .map(|(_, outage)| outage)
                .find(|outage| outage.pod == facts.pod && outage.page.shared_key().is_some());
            if let Some(outage) = paged.cloned() {
                self.replicas.entry(facts.slot.clone()).or_insert(Some(Box::new(outage)));
            }
        }
    }

    /// op-conductor still counts a member whose pod is gone, so the pods do not show its quorum.
    fn note_missing_conductors(&self, snapshot: &mut PolicySnapshot) {
        let missing = self.all().filter(|(_, outage)| outage.is_absent()).count();
        let members = snapshot.targets.len() + missing;
        let majority = (members / 2 + 1).try_into().ok();
        for target in snapshot
            .targets
            .iter_mut()
            .filter(|target| missing > 0 && target.pod.details.setup.sequencer.hosts_conductor)
        {
            let quorum =
                target.facts.quorum.get_or_insert(crate::facts::QuorumFacts { threshold: None, others: 0 });
            quorum.threshold = quorum.threshold.max(majority);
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
            outage.note_diagnosis(gone(), now);
            (outage.effect, outage.gets_requests) = (EffectKind::Down.into(), false);
            let absent_for = outage.time_without_pod(replica, seen, now);
            wanted.unwrap_or(absent_for < if is_missing { ABSENT_AFTER_REPAIR_FOR } else { ABSENT_FOR })
        });
    }
}

/// A target works if it is healthy, or breaches only rules that tolerate that for longer than any outage may last.
fn works(policy: &Policy, target: &Target) -> bool {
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

fn is_terminating(target: &Target) -> bool {
    matches!(&target.live.pod, PodFacts::Present(pod) if pod.terminating)
}

/// Whether a pod is only left over, as on a lost machine: its workload has created another since. One with a
/// key stays an outage, because it may still sign.
fn is_replaced(snapshot: &PolicySnapshot, target: &Target) -> bool {
    let has_key = matches!(snapshot.policy.role, Role::Validator | Role::Signer);
    if !is_terminating(target) || has_key || target.pod.has_ordinal() {
        return false;
    }
    let failed_at = target.facts.health.firing().map(|finding| finding.breach_since).min();
    let failed_at = failed_at.unwrap_or(target.facts.first_seen);
    let Some(workload) = target.pod.workload() else { return false };
    let siblings = snapshot.targets.iter().filter(|of| of.pod.workload().as_ref() == Some(&workload));
    let (ending, running): (Vec<_>, Vec<_>) = siblings.partition(|of| is_terminating(of));
    running.iter().filter(|of| of.facts.first_seen > failed_at).count() >= ending.len()
}

/// For each replica, the position of the pod that stands for it: not one that it replaces, and else one that fails.
fn representatives<'a>(policy: &Policy, targets: &'a [Target]) -> BTreeMap<&'a str, usize> {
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

fn failing_since(target: &Target, now: Mono) -> Mono {
    let health = &target.facts.health;
    if health.kind == HealthState::Healthy {
        return now;
    }
    let (missing_since, lost_since) =
        (target.missing_work.and_then(|missing| missing.since), target.past.find_loss_since());
    health
        .critical()
        .map(|finding| finding.breach_since)
        .chain(missing_since)
        .chain(lost_since)
        .fold(health.since, Mono::min)
}
