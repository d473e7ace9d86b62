//! The review of a policy among the others of its namespace. It returns the alerts that should be open.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_resources::{
    NodeRemediation, Phase,
    reported::{Cause, RemediationReason},
};

use super::{Observations, Outage, Outages, Page, SharedPage, TOGETHER, pages::covers, repairs::list_handling};
use crate::{
    health::HealthState,
    journal::{Journal, changed_at},
    plan::Decided,
    policy::{Key, Policy},
    signal::{Mono, Now},
    snapshot::{PolicySnapshot, Target},
};

/// Older outages are from an earlier time as the leader (milliseconds).
const OUTDATED_AFTER: u64 = 120_000;
/// So many nodes of several policies do not fail together by chance.
const MANY: usize = 10;

/// The outages of all policies. One review sees them all, so two policies never both send a page that they share.
#[derive(Debug, Default)]
pub struct Incidents(BTreeMap<Key, (Arc<Policy>, Outages)>);

/// What a review has found.
#[derive(Debug)]
pub struct Review<'a> {
    pub outages: &'a Outages,
    pub alerts: Vec<Due<'a>>,
    /// The ids of the incidents that have just ended without a page.
    pub ended: Vec<String>,
    /// When the next alert is due if nothing changes.
    pub next: Option<Mono>,
}

/// An alert that should be open.
#[derive(Clone, Copy, Debug)]
pub enum Due<'a> {
    /// The page or the notice about one replica.
    Replica(&'a str, &'a Outage),
    /// The page about several, with the end of its key.
    Shared(&'a str, &'a SharedPage),
    /// A step that waits for approval, or the page of a step that belongs to no incident.
    Step(&'a NodeRemediation),
}

/// A failing replica of another policy.
pub(super) struct Other<'a> {
    policy: &'a Policy,
    pub outage: &'a Outage,
}

impl Incidents {
    pub fn of(&self, policy: &Key) -> Option<&Outages> {
        self.0.get(policy).map(|(_, outages)| outages)
    }

    /// Those of the policies of a namespace.
    pub fn list_outages<'a>(&'a self, namespace: &'a str) -> impl Iterator<Item = &'a Outage> {
        self.in_namespace(namespace).flat_map(|(_, outages)| outages.all()).map(|(_, outage)| outage)
    }

    pub fn forget(&mut self, policy: &Key) {
        self.0.remove(policy);
    }

    /// The outages that this process has followed, or else those that the one before it has `stored`.
    pub fn resume(
        &mut self,
        policy: &Arc<Policy>,
        stored: impl FnOnce() -> Option<Outages>,
        now: Mono,
    ) -> &Outages {
        let key = Key::of(policy);
        let known = self.0.remove(&key).filter(|(known, outages)| {
            known.id.uid == policy.id.uid && now.since(outages.observed_at) < OUTDATED_AFTER
        });
        let outages = known.map(|(_, outages)| outages).or_else(stored).unwrap_or_default();
        &self.0.entry(key).or_insert((Arc::clone(policy), outages)).1
    }

    /// Notes which replicas of a policy work, and gives the others their cause.
    pub fn observe(&mut self, snapshot: &mut PolicySnapshot, seen: &Observations, now: Now) {
        let (key, mut outages) = self.take(snapshot);
        outages.observe_beside(&self.list_others(snapshot, now.mono), snapshot, seen, now);
        self.0.insert(key, (Arc::clone(&snapshot.policy), outages));
    }

    /// Decides about the alerts of a policy. `journal`: its remediations; `all`: those of all policies.
    pub fn review<'a>(
        &'a mut self,
        snapshot: &PolicySnapshot,
        decided: &[Decided<'_>],
        (journal, all): (Journal<'a>, Journal<'_>),
        now: Now,
    ) -> Review<'a> {
        let (key, mut outages) = self.take(snapshot);
        // Another policy may have paged since the observation.
        outages.note_cover(&snapshot.policy, &self.list_others(snapshot, now.mono), now.mono);
        outages.note_pages_of_steps(snapshot, journal, now);
        let handling = list_handling(snapshot, decided, (journal, all), &outages, now);
        let next =
            outages.decide_pages(snapshot, |replica| handling.get(replica).copied().unwrap_or_default(), now.mono);
        let ended = outages.take_ended_incidents().into_iter().collect();
        let (_, outages) = self.0.entry(key).or_insert((Arc::clone(&snapshot.policy), outages));
        Review { alerts: outages.list_alerts(journal, now), outages, ended, next }
    }

    fn take(&mut self, snapshot: &PolicySnapshot) -> (Key, Outages) {
        let key = Key::of(&snapshot.policy);
        let outages = self.0.remove(&key).map_or_default(|(_, outages)| outages);
        (key, outages)
    }

    fn in_namespace<'a>(&'a self, namespace: &str) -> impl Iterator<Item = &'a (Arc<Policy>, Outages)> + use<'a> {
        let first = Key::new(namespace, "");
        self.0
            .range(first.clone()..)
            .take_while(move |(key, _)| key.namespace == first.namespace)
            .map(|(_, known)| known)
    }

    fn list_others(&self, own: &PolicySnapshot, now: Mono) -> Vec<Other<'_>> {
        let has_doubt = own.targets.iter().any(|target| !target.is_healthy());
        let others = self.in_namespace(&own.policy.id.namespace).take_while(|_| has_doubt);
        others
            .filter(|(_, outages)| outages.failing > 0 && now.since(outages.observed_at) < OUTDATED_AFTER)
            .flat_map(|(policy, outages)| outages.all().map(move |(_, outage)| Other { policy, outage }))
            .filter(|other| other.outage.fails())
            .collect()
    }
}

impl Other<'_> {
    fn fails_like(&self, own: &Outage) -> bool {
        self.outage.current.cause == own.current.cause && self.outage.since.0.abs_diff(own.since.0) <= TOGETHER
    }

    /// For an outage of the same pod: whether it has a page, or will get one while `own` only waits for its partner.
    fn stands_for(&self, own: &Outage) -> bool {
        let will_be_paged =
            self.policy.pages() && !self.outage.progresses && self.outage.current.cause != Cause::Partner;
        self.outage.is_paged() || (will_be_paged && own.current.cause == Cause::Partner)
    }
}

impl Outages {
    /// Notes the replicas for which another alert stands: that of the chain, of the same pod under another policy, or of many nodes
    /// that fail alike. The last holds only while most pods work: otherwise the service is lost, which its own page has to say.
    pub(super) fn note_cover(&mut self, policy: &Policy, others: &[Other<'_>], now: Mono) {
        // Only a page that reaches the same sinks as urgently stands for another. That about a node may wait for working hours.
        let reach_the_same_person = others.iter().filter(|other| {
            policy.sinks.iter().all(|sink| other.policy.sinks.contains(sink))
                && (policy.serves_clients() || !other.policy.serves_clients())
        });
        let is_alike = |other: &&Other<'_>| {
            let is_node = other.policy.serves_clients() && other.policy.network == policy.network;
            is_node && other.policy.pages() && self.all().any(|(_, own)| other.fails_like(own))
        };
        let mut alike: Vec<_> = reach_the_same_person.clone().filter(is_alike).collect();
        // It stays one outage while its pods recover.
        if std::mem::take(&mut self.alike_elsewhere).is_empty() && alike.len() + self.failing < MANY {
            alike.clear();
        }
        for other in &alike {
            *self.alike_elsewhere.entry(other.policy.id.name.clone()).or_default() += 1;
        }
        let (chain_alert, most_work) = (self.chain_alert, self.working > self.failing);
        for own in self.all_mut() {
            own.is_one_of_many = alike.iter().any(|other| other.fails_like(own));
            if covers(chain_alert, &own.current)
                || (most_work
                    && alike.iter().any(|other| other.outage.page.shared_key().is_some() && other.fails_like(own)))
                || reach_the_same_person.clone().any(|other| other.outage.pod == own.pod && other.stands_for(own))
            {
                own.covered_at = Some(now);
            }
        }
    }

    /// A step that has paged gives its outage a page, which outlasts the remediation.
    fn note_pages_of_steps(&mut self, snapshot: &PolicySnapshot, journal: Journal<'_>, now: Now) {
        for entry in journal {
            let replica = &entry.spec.target.slot;
            let Some(Some(outage)) = self.replicas.get_mut(replica) else { continue };
            let any =
                |test: &dyn Fn(&Target) -> bool| snapshot.targets.iter().any(|of| of.name == *replica && test(of));
            let still_fails = |target: &Target| match target.health.kind {
                HealthState::Unknown => {
                    now.mono.since(target.health.since) > snapshot.policy.limits.evidence_max_age
                }
                health => health == HealthState::Unhealthy,
            };
            if outage.is_paged()
                || !has_paged(entry, outage, now)
                || (entry.spec.action.page.is_none() && !any(&still_fails))
            {
                continue;
            }
            if entry.incident().is_none() || entry.spec.by_hand() || !snapshot.policy.pages() {
                outage.page = Page::OfStep(entry.metadata.name.clone().unwrap_or_default());
            } else if !any(&|target| target.facts.outage.shares_page) {
                outage.page = Page::Own;
            }
        }
        let is_deleted = |name: &String| journal.iter().all(|entry| entry.metadata.name.as_ref() != Some(name));
        for outage in self.all_mut().filter(|of| matches!(&of.page, Page::OfStep(name) if is_deleted(name))) {
            outage.page = Page::Own;
        }
    }

    fn list_alerts<'a>(&'a self, journal: Journal<'a>, now: Now) -> Vec<Due<'a>> {
        let is_open = |entry: &&Arc<NodeRemediation>| {
            let has_it = |outage: &Outage| match &outage.page {
                Page::OfStep(name) if entry.metadata.name.as_ref() == Some(name) => true,
                _ => outage.is_paged() && entry.incident().is_none() && has_paged(entry, outage, now),
            };
            entry.phase() == Phase::AwaitingApproval || self.of(&entry.spec.target.slot).is_some_and(has_it)
        };
        let own = self.all().filter(|(_, outage)| matches!(outage.page, Page::Notice | Page::Own));
        own.map(|(replica, outage)| Due::Replica(replica, outage))
            .chain(journal.iter().filter(is_open).map(|entry| Due::Step(entry)))
            .chain(self.shared_pages.iter().map(|(key, page)| Due::Shared(key, page)))
            .collect()
    }
}

/// Whether a step has paged during this outage: by a delivered page, or by an outcome that is unknown.
pub(super) fn has_paged(entry: &NodeRemediation, outage: &Outage, now: Now) -> bool {
    let is_unverified =
        || entry.status.as_ref().is_some_and(|of| of.reason == RemediationReason::Unverified.name());
    let has_paged = match entry.spec.action.page {
        Some(_) => entry.phase() == Phase::Succeeded,
        None => entry.phase() == Phase::Failed && is_unverified(),
    };
    has_paged && changed_at(entry).is_some_and(|at| now.server.since(at) <= now.mono.since(outage.since))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::incident::testing::{Answer, Bench};

    const NONE: [&str; 0] = [];

    /// A step on `node-0` that entered this phase so many seconds ago.
    fn step(bench: &Bench, action: &Value, (phase, reason): (&str, &str), seconds: i64) -> Arc<NodeRemediation> {
        let at = jiff::Timestamp::from_millisecond(bench.now().server.0 - seconds * 1_000).unwrap();
        let object = json!({
            "metadata": {"name": "step", "creationTimestamp": at, "labels": {mainstay_resources::INCIDENT: "0123abcd"}},
            "spec": {
                "network": "net", "policy": {"name": "p", "uid": "p", "generation": 1}, "action": action, "attempt": 1,
                "target": {"slot": "node-0", "pod": "node-0", "uid": "former"},
                "breachAt": 0, "detectedAt": 0, "rules": [], "decision": "", "requestedBy": mainstay_resources::MAINSTAY,
            },
            "status": {"phase": phase, "reason": reason, "timeline": [{"phase": phase, "reason": reason, "at": at}]},
        });
        Arc::new(serde_json::from_value(object).unwrap())
    }

    fn page() -> Value {
        json!({"page": {"sinks": [], "text": ""}})
    }

    fn restart() -> Value {
        json!({"restart": {"method": "Eviction", "within": "10m", "clear": "10s"}})
    }

    /// Reviews the bench with this journal, and names the alerts that should be open.
    fn review(bench: &mut Bench, journal: &[Arc<NodeRemediation>]) -> Vec<&'static str> {
        let (mut incidents, now) = (Incidents::default(), bench.now());
        let snapshot = bench.snapshot.as_ref().unwrap();
        incidents.resume(&snapshot.policy, || Some(bench.outages.clone()), now.mono);
        let review = incidents.review(snapshot, &[], (journal, journal), now);
        bench.outages = review.outages.clone();
        let name = |due: &Due<'_>| match due {
            Due::Replica(..) => "replica",
            Due::Shared(..) => "shared",
            Due::Step(_) => "step",
        };
        review.alerts.iter().map(name).collect()
    }

    fn hung() -> Bench {
        let mut bench = Bench::full_nodes(3);
        bench.run(200, |_| Answer::Hung);
        bench
    }

    #[test]
    fn page_of_a_step_is_that_of_its_outage_and_outlasts_its_remediation() {
        let mut bench = hung();
        assert_eq!(review(&mut bench, &[]), NONE);
        let delivered = step(&bench, &page(), ("Succeeded", "Delivered"), 1);
        assert_eq!(review(&mut bench, &[delivered]), ["replica"]);
        assert_eq!(review(&mut bench, &[]), ["replica"]);
        bench.run(100, |_| Answer::Well);
        assert_eq!(review(&mut bench, &[]), NONE);
    }

    #[test]
    fn page_from_before_the_outage_does_not_stand_for_it() {
        let mut bench = hung();
        let earlier = step(&bench, &page(), ("Succeeded", "Delivered"), 600);
        assert_eq!(review(&mut bench, &[earlier]), NONE);
    }

    #[test]
    fn step_has_an_alert_only_while_it_awaits_approval() {
        let mut bench = hung();
        let [asked, approved] =
            ["AwaitingApproval", "Acting"].map(|phase| step(&bench, &restart(), (phase, ""), 1));
        assert_eq!(review(&mut bench, &[asked]), ["step"]);
        assert_eq!(review(&mut bench, &[approved]), NONE);
    }

    #[test]
    fn unverified_restart_is_paged_only_if_its_replica_still_fails() {
        for (recovers, alerts) in [(false, &["replica"][..]), (true, &[])] {
            let mut bench = hung();
            bench.run(if recovers { 30 } else { 0 }, |_| Answer::Well);
            let unverified = step(&bench, &restart(), ("Failed", "Unverified"), 1);
            assert_eq!(review(&mut bench, &[unverified]), alerts);
        }
    }
}
