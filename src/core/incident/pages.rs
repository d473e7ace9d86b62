//! Decides when an outage is paged. It gets at most one page: a replica keeps the page that first covered it until it works again.

use std::collections::BTreeMap;

use mainstay_resources::{policy::Role, reported::Cause};

use super::{Extent, Handling, LONGEST_PATIENCE, MINUTE, Outage, Outages, patience, replica::STAYS_OPEN_FOR};
use crate::{
    cause::Diagnosis,
    facts::{OutageFacts, PodFacts, TargetFacts},
    health::HealthState,
    health::PAUSE,
    policy::Policy,
    signal::Mono,
    snapshot::{PolicySnapshot, Target},
};

/// A step that is due at the same moment as an alert comes first.
const STEP_FIRST: u64 = 1_000;
/// The same for the page about a halt that began with the outage, and is seen up to a block and a poll later.
const HALT_FIRST: u64 = 15_000;
/// A new leader needs this long to confirm a failure and take its step, so no deadline comes sooner. After a long gap the step
/// comes later, and so does the deadline.
const CHANGE_OF_LEADER: u64 = 40_000;

/// A standby that has started works after this time.
const TAKES_OVER_WITHIN: u64 = 3 * MINUTE;

/// What a person has about an outage. Nothing else sends or ends a page about a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Page {
    #[default]
    NotDue,
    /// Only a notice: it makes progress, and another pod does its work.
    Notice,
    Own,
    /// That of the remediation of this name, which has a key and sinks of its own.
    OfStep(String),
    /// One with other replicas, by the end of its key.
    Shared(String),
}

impl Page {
    pub fn shared_key(&self) -> Option<&str> {
        if let Self::Shared(key) = self { Some(key) } else { None }
    }
}

/// A page about several replicas.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct SharedPage {
    pub since: Mono,
    pub incident: String,
    /// Each change of the cause is sent, so it changes only for one that explains more.
    pub diagnosis: Diagnosis,
}

impl Outage {
    /// What replicas have in common that share a page. An overload reaches one pod after the other.
    pub fn group(&self) -> (&str, &'static str) {
        let cause = self.diagnosis.cause;
        (if cause == Cause::Overloaded { "" } else { &self.incident }, cause.name())
    }

    /// Whether another alert stands for it. Pods recover one by one after an outage that they shared, so that lasts a while longer,
    /// unless its cause needs a person.
    fn is_covered(&self, now: Mono) -> bool {
        self.covered_at.is_some_and(|at| at >= now || (!self.current.lasting && now.since(at) < STAYS_OPEN_FOR))
    }

    fn may_share_page(&self, now: Mono) -> bool {
        self.fails()
            && !self.is_paged()
            && !self.is_covered(now)
            && !self.progresses
            && (self.in_state(now) >= PAUSE || self.diagnosis.depth() > 1)
    }

    /// Whether waiting for the deadline is useless; `None` while a step is responsible: then no deadline applies.
    fn is_hopeless(&self, handling: Handling, target: Option<&Target>, deadline: Mono, now: Mono) -> Option<bool> {
        let by_handling = match handling {
            Handling::Repairing | Handling::Alerted => return None,
            Handling::Verifying if self.progresses => return None,
            Handling::Verifying => false,
            // The work has stood since its primary failed, and no step is left.
            Handling::TakingOver => {
                let crashes = target
                    .is_some_and(|target| matches!(&target.live.pod, PodFacts::Present(pod) if pod.crash_loop));
                self.current.cause != Cause::Starting
                    && self.in_state(now)
                        >= if crashes || self.current.lasting { MINUTE } else { TAKES_OVER_WITHIN }
            }
            Handling::Blocked(obstacle) => {
                let is_late = obstacle.pages_after.is_some_and(|within| now.since(self.since) >= within);
                target.is_some_and(|target| target.facts.health.kind == HealthState::Unhealthy)
                    && (obstacle.lasts_until > Some(deadline) || is_late)
            }
            Handling::Nothing => self.current.lasting && self.in_state(now) >= MINUTE,
        };
        // A restart may run out of time while its pod proves that it works. Its next failure is overdue at once.
        let may_have_recovered =
            self.is_unreliable && !self.has_lost_enough && now >= deadline && !self.keeps_crashing();
        Some(((by_handling || self.repetition.is_some()) && !may_have_recovered) || self.crashes_in_vain)
    }
}

impl Outages {
    /// Whether the alert of the network says all that is known of a target.
    pub(super) fn chain_covers(&self, diagnosis: &Diagnosis) -> bool {
        covers(self.chain_alert, diagnosis)
    }

    /// Lets replicas join the page about their policy or their incident, and ends the pages that none has any more.
    pub(super) fn follow_shared_pages(&mut self, policy: &Policy, now: Mono) {
        let shared = self.shared.clone();
        let name = |outage: &Outage| (outage.group().0.to_owned(), outage.group().1);
        let of_groups: BTreeMap<_, _> = self
            .all()
            .filter_map(|(_, outage)| Some((name(outage), outage.page.shared_key()?.to_owned())))
            .collect();
        for outage in self.all_mut() {
            let of_policy = shared.as_ref().filter(|shared| {
                shared.extent != Extent::Many
                    || shared.cause == outage.current.cause
                    || shared.cause == outage.diagnosis.cause
            });
            if shared.is_none() && !policy.pages() {
                if outage.page.shared_key().is_some() {
                    outage.page = Page::NotDue;
                }
            } else if let Some(shared) =
                of_policy.filter(|_| outage.fails() && !outage.is_paged() && outage.covered_at != Some(now))
            {
                outage.page = Page::Shared(shared.page.clone());
            } else if let Some(key) = of_groups.get(&name(outage)).filter(|_| outage.may_share_page(now)) {
                outage.page = Page::Shared(key.clone());
            }
        }
        let mut pages = BTreeMap::new();
        for (key, outage) in self.all().filter_map(|(_, outage)| Some((outage.page.shared_key()?, outage))) {
            let of_policy = shared.as_ref().filter(|shared| shared.page == key);
            let new = || SharedPage {
                since: of_policy.map_or(outage.since, |shared| shared.since),
                incident: outage.incident.clone(),
                diagnosis: outage.diagnosis.clone(),
            };
            let known = self.shared_pages.get(key);
            let page = pages.entry(key.to_owned()).or_insert_with(|| known.cloned().unwrap_or_else(new));
            let is_most_frequent =
                known.is_none() && of_policy.is_some_and(|shared| shared.cause == outage.diagnosis.cause);
            if outage.diagnosis.depth() > page.diagnosis.depth() || is_most_frequent {
                page.diagnosis = outage.diagnosis.clone();
            }
        }
        if let Some(shared) = shared.filter(|shared| shared.extent == Extent::NoPods) {
            let incident = self
                .shared_pages
                .get(&shared.page)
                .or(pages.get(&shared.page))
                .map_or_default(|page| page.incident.clone());
            pages.insert(
                shared.page,
                SharedPage { since: shared.since, incident, diagnosis: Diagnosis::new(shared.cause, shared.text) },
            );
        }
        self.shared_pages = pages;
    }

    /// Whether another replica would be paged for the same reason.
    fn has_companion(&self, outage: &Outage, now: Mono) -> bool {
        outage.is_one_of_many
            || self.all().any(|(_, other)| {
                other.may_share_page(now) && other.group() == outage.group() && !std::ptr::eq(other, outage)
            })
    }

    pub(super) fn describe_for_steps(&self, policy: &Policy, target: &TargetFacts, now: Mono) -> OutageFacts {
        let Some(outage) = self.of(&target.slot) else { return OutageFacts::default() };
        let shares_page = outage.page.shared_key().is_some()
            || (outage.covered_at == Some(now) && !matches!(outage.page, Page::OfStep(_)));
        // The step `page` is about one pod.
        let will_share =
            || policy.pages() && target.health.kind == HealthState::Unhealthy && self.has_companion(outage, now);
        OutageFacts {
            alerted: shares_page || outage.is_paged() || will_share(),
            incident: outage.incident.clone(),
            shares_page,
            lasts: true,
            ..OutageFacts::default()
        }
    }

    /// Decides what is sent about each outage, given what is being done. Returns when the next alert is due if nothing changes.
    pub fn decide_pages(
        &mut self,
        snapshot: &PolicySnapshot,
        handling: impl Fn(&str) -> Handling,
        now: Mono,
    ) -> Option<Mono> {
        let policy = &snapshot.policy;
        self.pages = policy.pages();
        let patience = patience(policy.role) + STEP_FIRST;
        // Validators have keys of their own, unless they are members of a failover group.
        let is_replaceable = policy.role != Role::Validator || policy.escalation.failover.is_some();
        let another_serves = is_replaceable
            && self.idle_since.is_none_or(|since| self.replicas.len() > 1 && now.since(since) < MINUTE);
        let doubtful = snapshot.targets.iter().filter(|target| target.facts.outage.diagnosis.is_some());
        let targets: BTreeMap<_, _> = doubtful.map(|target| (target.facts.slot.as_str(), target)).collect();
        let (mut next, mut due) = (self.next_shared(policy, now), Vec::new());
        for (replica, outage) in &mut self.replicas {
            let Some(outage) = outage else { continue };
            let (target, handling) = (targets.get(replica.as_str()).copied(), handling(replica));
            outage.handling = handling;
            outage.was_repaired |=
                outage.is_absent() && matches!(handling, Handling::Repairing | Handling::Verifying);

            next = next.into_iter().chain(outage.ends_at().filter(|end| *end > now)).min();
            // A policy with a higher priority watches the pod, or the conflict has its own alert.
            if !self.pages || target.is_some_and(|target| !target.facts.rivals.is_empty()) {
                if matches!(outage.page, Page::Notice | Page::Own) {
                    outage.page = Page::NotDue;
                }
            } else if outage.fails() && !outage.is_paged() {
                // A standby costs no signature, so it has the time for its own restart.
                let is_standby = self.standbys.contains(replica);
                let patience = if is_standby { LONGEST_PATIENCE + STEP_FIRST } else { patience };
                let confirmed_after =
                    self.resumed_at.map_or(0, |at| at.plus(CHANGE_OF_LEADER).since(outage.since));
                let patience = patience + if outage.has_gap { CHANGE_OF_LEADER } else { 0 };
                let patience = patience.max(confirmed_after.min(patience + CHANGE_OF_LEADER));
                let chain_stands = target.is_some_and(|of| {
                    of.chain.known && now.since(of.chain.risen_at) > MINUTE.max(of.chain.patience)
                });
                let patience = patience + if chain_stands { HALT_FIRST } else { 0 };
                let deadline = outage.since.plus(patience);
                // No event says that a verification has lasted too long for a validator.
                let again = (policy.role == Role::Validator && matches!(handling, Handling::Repairing))
                    .then(|| now.plus(PAUSE / 3));
                next = next.into_iter().chain(Some(deadline).filter(|at| *at > now).or(again)).min();
                let Some(is_hopeless) =
                    outage.is_hopeless(handling, target, deadline, now).filter(|_| !outage.is_covered(now))
                else {
                    continue;
                };
                let is_overdue = outage.is_overdue(patience, now);
                let is_drained =
                    is_standby && target.is_none_or(|target| target.pod.terminating || target.pod.node.is_none());
                if is_drained || (outage.progresses && another_serves) {
                    if is_overdue {
                        outage.page = Page::Notice;
                    }
                } else if is_overdue || is_hopeless {
                    due.push(replica.clone());
                }
            }
        }
        for replica in due {
            self.page(policy, &replica, now);
        }
        next
    }

    fn page(&mut self, policy: &Policy, replica: &str, now: Mono) {
        let is_shared = policy.pages()
            && self.of(replica).is_some_and(|outage| !outage.is_paged() && self.has_companion(outage, now));
        let Some(Some(outage)) = self.replicas.get_mut(replica) else { return };
        if is_shared {
            outage.page = Page::Shared(format!("{}-{}", outage.incident, outage.diagnosis.cause.name()));
            self.follow_shared_pages(policy, now);
        } else if !outage.is_paged() {
            outage.page = Page::Own;
        }
    }
}

pub(super) fn covers(chain_alert: Option<Cause>, diagnosis: &Diagnosis) -> bool {
    chain_alert.is_some_and(|cause| cause == diagnosis.cause || !diagnosis.lasting)
}
