//! The shared input of all decisions about a policy's targets.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_resources::{LedgerSeat, NetworkLedgerSpec, RemediationRef};

use super::may_need_a_step;
use crate::{
    facts::{Live, PodFacts},
    health::HealthState,
    plan::{
        Decision, Facts, FleetFacts, Hours, OwnFacts,
        ledger::{self, Allowance, Ask, Claim},
        propose,
    },
    pod::Place,
    signal::Now,
    snapshot::{PolicySnapshot, Target},
};

/// A node that was only overloaded answers again within this time (milliseconds) after it has left its Services.
const RELIEF: u64 = 15_000;
/// For this long (milliseconds) after its return it shows that the fleet is overloaded.
const OVERLOAD: u64 = 120_000;

/// The input of all decisions about a policy's targets, at one instant. Targets are decided one by one, in the order of
/// their names; each decision sees the concurrency locks that the previous ones are about to take.
#[derive(Debug)]
pub struct DecisionContext<'a> {
    snapshot: &'a PolicySnapshot,
    installation: &'a str,
    ledger: NetworkLedgerSpec,
    hours: Hours,
    own: OwnFacts,
    now: Now,
    census: Census<'a>,
}

/// The targets of a policy, counted once for all decisions.
#[derive(Debug, Default)]
struct Census<'a> {
    all: FleetFacts,
    healthy: u32,
    /// Healthy, without a concurrency lock and not terminating.
    free: u32,
    /// Per node and per zone, the numbers of unhealthy and healthy targets.
    nodes: BTreeMap<&'a str, (u32, u32)>,
    zones: BTreeMap<&'a str, (u32, u32)>,
    locked: BTreeSet<String>,
    /// Uid of the policy.
    policy: &'a str,
}

impl<'a> DecisionContext<'a> {
    /// `hours`: whether the policy's windows allow actions now.
    pub fn new(
        snapshot: &'a PolicySnapshot,
        installation: &'a str,
        ledger: NetworkLedgerSpec,
        hours: Hours,
        own: OwnFacts,
        now: Now,
    ) -> Self {
        let census = Census::of(snapshot, &ledger, now);
        Self { snapshot, installation, ledger, hours, own, now, census }
    }

    pub fn snapshot(&self) -> &'a PolicySnapshot {
        self.snapshot
    }

    /// Decides from the cache. Most targets are healthy, and their facts are not gathered.
    pub fn propose(&self, target: &Target) -> Decision {
        if target.is_to_decide() { propose(&self.facts(target, &target.live)) } else { Decision::Nothing }
    }

    /// The input of the decision about one target.
    pub fn facts<'s>(&'s self, target: &'s Target, live: &'s Live) -> Facts<'s> {
        Facts {
            policy: &self.snapshot.policy,
            network: &self.snapshot.network,
            ledger: &self.ledger,
            installation: self.installation,
            target: &target.facts,
            fleet: self.census.others(target),
            results: &self.snapshot.results,
            chain: &target.chain,
            joined: &target.joined,
            live,
            hours: &self.hours,
            own: self.own,
            now: self.now,
        }
    }

    /// Records a lock that is about to be taken, so that later decisions see it. A page takes none.
    pub fn lock(&mut self, expected: Option<LedgerSeat>) {
        let Some(lock) = expected else { return };
        if !ledger::holds_its_slot(&lock) {
            return self.ledger.seats.push(lock);
        }
        for target in self.snapshot.targets.iter().filter(|target| target.facts.slot == lock.slot) {
            self.census.free -= u32::from(self.census.is_free(target));
        }
        self.census.locked.insert(lock.slot.clone());
        self.ledger.seats.push(lock);
    }

    /// The ledger, including the locks that are about to be taken.
    pub fn ledger(&self) -> &NetworkLedgerSpec {
        &self.ledger
    }
}

impl PolicySnapshot {
    /// The request for the concurrency lock of a remediation that may take `within` milliseconds.
    pub fn lock_request<'a>(
        &'a self,
        installation: &'a str,
        remediation: RemediationRef,
        claim: &Claim<'a>,
        within: u64,
        now: Now,
    ) -> Ask<'a> {
        let own = self.targets.iter().filter(|target| target.facts.slot == claim.slot);
        let target = own.min_by_key(|target| target.pod.terminating);
        let results = (&self.results, self.targets.len().try_into().unwrap_or(u32::MAX));
        let allow = |target: &'a Target| {
            Allowance::of(claim.step, &target.facts, (&self.policy, &self.network), results, now)
        };
        Ask {
            installation,
            policy: &self.policy,
            network_max: self.network.max_concurrent,
            network_budget: &self.network.budget,
            remediation,
            slot: claim.slot,
            attempt: claim.attempt,
            step: claim.step,
            services: Vec::new(),
            simulated: false,
            allowance: Allowance {
                limited_policies: Some(&self.limited_policies),
                ..target.map_or_default(allow)
            },
            long_health: target.and_then(|target| target.facts.long_health(&self.policy, now)),
            // Twice `within`: a lock past its deadline is released only after a live read of its remediation anyway.
            deadline: now.server.plus(2 * within),
            now: now.server,
        }
    }
}

impl<'a> Census<'a> {
    fn of(snapshot: &'a PolicySnapshot, ledger: &NetworkLedgerSpec, now: Now) -> Self {
        let locked = ledger
            .seats
            .iter()
            .filter(|lock| ledger::holds_its_slot(lock))
            .map(|lock| lock.slot.clone())
            .collect();
        let mut census = Self { locked, policy: &snapshot.policy.id.uid, ..Self::default() };
        census.all.overloaded = snapshot.is_overloaded(now.mono);
        census.all.trial_allowed = !has_failed_restart(snapshot, ledger, census.all.overloaded, now);
        census.all.new_targets = snapshot.new_targets;
        for target in &snapshot.targets {
            census.all.targets += 1;
            let (just_left, relieved) = census.rerouting_of(target);
            census.all.just_left += u32::from(just_left);
            census.all.relieved += u32::from(relieved);
            match target.facts.health.kind {
                HealthState::Unknown => census.all.unknown += 1,
                HealthState::Suspect => census.all.suspect += 1,
                HealthState::Unhealthy => {
                    census.all.unhealthy += 1;
                    census.node(target).0 += 1;
                    census.zone(target).0 += 1;
                }
                HealthState::Healthy => {
                    census.healthy += 1;
                    let since = target.facts.health.since;
                    census.all.healthy_since =
                        Some(census.all.healthy_since.map_or(since, |first| first.min(since)));
                    census.node(target).1 += 1;
                    census.zone(target).1 += 1;
                    census.free += u32::from(census.is_free(target));
                }
            }
        }
        census
    }

    fn node(&mut self, target: &'a Target) -> &mut (u32, u32) {
        self.nodes.entry(target.pod.machine()).or_default()
    }

    fn zone(&mut self, target: &'a Target) -> &mut (u32, u32) {
        self.zones.entry(target.pod.zone()).or_default()
    }

    fn is_free(&self, target: &Target) -> bool {
        target.facts.health.kind == HealthState::Healthy
            && !self.locked.contains(&target.facts.slot)
            && target.live.pod.present().is_some_and(|pod| !pod.terminating)
    }

    /// Whether the policy has only just taken a target out of rotation, and whether it recovered after that and has been
    /// back for a short time.
    fn rerouting_of(&self, target: &Target) -> (bool, bool) {
        let PodFacts::Present(pod) = &target.live.pod else { return (false, false) };
        let (rotation, health) = (&pod.rotation, &target.facts.health);
        if rotation.by != self.policy || pod.terminating {
            return (false, false);
        }
        let works = health.kind != HealthState::Unknown && health.grounds().all(|finding| finding.clearing);
        match rotation.place {
            Place::Out => (!works && rotation.since < RELIEF, works),
            Place::In => (false, rotation.since < OVERLOAD),
            Place::Nowhere => (false, false),
        }
    }

    fn others(&self, subject: &Target) -> FleetFacts {
        let (unhealthy_here, well_here) = self.nodes.get(subject.pod.machine()).copied().unwrap_or_default();
        // A pod whose zone is not known is in none.
        let zone = self.zones.get(subject.pod.zone()).filter(|_| !subject.pod.zone().is_empty());
        let (unhealthy_in_zone, well_in_zone) = zone.copied().unwrap_or_default();
        let (just_left, relieved) = self.rerouting_of(subject);
        FleetFacts {
            just_left: self.all.just_left - u32::from(just_left),
            relieved: self.all.relieved - u32::from(relieved),
            healthy_others: self.free - u32::from(self.is_free(subject)),
            unhealthy_here,
            well_elsewhere: self.healthy - well_here,
            unhealthy_in_zone,
            well_in_zone,
            ..self.all
        }
    }
}

/// Whether a target was restarted in its current incident, and its pod has not been healthy since. In an overload, a new pod is
/// healthy only until it gets its load.
fn has_failed_restart(
    snapshot: &PolicySnapshot,
    ledger: &NetworkLedgerSpec,
    is_overloaded: bool,
    now: Now,
) -> bool {
    let policy = &snapshot.policy;
    let mut suspects = snapshot
        .targets
        .iter()
        .map(|target| &target.facts)
        .filter(|facts| facts.never_healthy || facts.restart_has_failed || is_overloaded);
    !ledger.slots.is_empty()
        && suspects.any(|facts| {
            let record = ledger::record(ledger, &policy.id.uid, &facts.slot, !policy.mode.acts());
            ledger::in_this_incident(record, facts.long_health(policy, now), now.server).restarts > 0
        })
}

impl Target {
    /// Whether a step may be due: it is unhealthy, or out of rotation.
    pub fn may_need_a_step(&self) -> bool {
        may_need_a_step(&self.facts, &self.live.pod)
    }

    /// The same, unless a step is under way. A new pod may leave its Services while its restart is verified.
    pub fn is_to_decide(&self) -> bool {
        self.may_need_a_step() && (!self.under_way.holds_replica || self.facts.awaits_verification)
    }
}
