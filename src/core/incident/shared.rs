//! An outage of the whole policy, which has one alert instead of one for each pod.

use std::{cmp::Reverse, collections::BTreeMap};

use mainstay_resources::{Time, policy::NodeHealthPolicyStatus, reported::ConditionType};

use super::{MINUTE, Outage, Outages, is_replaced, patience};
use crate::{
    cause::{Cause, Diagnosis, PodKind},
    health::HealthState,
    health::PAUSE,
    policy::Policy,
    signal::Mono,
    snapshot::PolicySnapshot,
};

/// Unless all targets are unhealthy, none must have worked for this long: replicas may compact their data at the same
/// height, and a single pod is gone for a moment when it is replaced.
const IDLE_FOR: u64 = MINUTE + MINUTE / 2;
/// More overdue replicas than this share one alert.
const MOST_ALERTS: usize = 10;
/// Pods that are named for each cause.
const NAMED: usize = 4;
/// The end of the key of its page, as in every release.
pub const POLICY_PAGE: &str = "TelemetryLost";

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Extent {
    /// The policy had pods, and has none.
    NoPods,
    All,
    Many,
}

#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct SharedOutage {
    pub extent: Extent,
    /// The end of the key of its page.
    pub page: String,
    pub since: Mono,
    /// The most frequent of the causes that explain most.
    pub cause: Cause,
    /// The causes with their pods and evidence.
    pub text: String,
    pub advice: String,
    depth: u8,
}

impl Outages {
    pub(super) fn shared_outage(
        &self,
        snapshot: &PolicySnapshot,
        working: usize,
        now: Mono,
    ) -> Option<SharedOutage> {
        let extent = self.extent(snapshot, working, now)?;
        let (first, text) = if extent == Extent::NoPods {
            let evidence = format!("no pod has the labels {} any more", snapshot.policy.selector.notation());
            let advice = "check the workload and the selector; if the pods were removed on purpose, delete or pause the policy";
            let diagnosis = Diagnosis::new(Cause::Configuration, evidence).with_advice(advice);
            let text = diagnosis.evidence.clone();
            (diagnosis, text)
        } else {
            self.summary()?
        };
        // Each change of the cause is sent, so it changes only for one that explains more.
        let known = self.shared.as_ref();
        let kept = known.filter(|known| known.depth >= first.depth() && known.cause != Cause::Unknown);
        Some(SharedOutage {
            extent,
            page: known.map_or_else(|| self.choose_page(), |known| known.page.clone()),
            since: known.map_or(now, |known| known.since),
            cause: kept.map_or(first.cause, |kept| kept.cause),
            depth: kept.map_or(first.depth(), |kept| kept.depth),
            text,
            advice: first.advise(PodKind::of(&snapshot.policy)),
        })
    }

    /// That of the same incident, if it has one. The page of an earlier incident may last, and would wake no person.
    fn choose_page(&self) -> String {
        let outages = || self.all().map(|(_, outage)| outage);
        let new = outages().find(|outage| outage.fails() && !outage.is_paged());
        let is_same =
            |other: &&Outage| new.is_none_or(|new| new.incident == other.incident || new.group() == other.group());
        outages().filter(is_same).find_map(|outage| outage.page.shared_key().map(str::to_owned)).unwrap_or_else(
            || {
                new.filter(|_| self.shared_pages.contains_key(POLICY_PAGE))
                    .map_or(POLICY_PAGE, |new| &new.incident)
                    .to_owned()
            },
        )
    }

    fn extent(&self, snapshot: &PolicySnapshot, working: usize, now: Mono) -> Option<Extent> {
        let (policy, targets) = (&snapshot.policy, &snapshot.targets);
        let known = self.shared.as_ref().map(|shared| shared.extent);
        let is_idle = known.is_some() || self.idle_until(policy).is_some_and(|until| now >= until);
        if targets.is_empty() {
            return (self.had_pods && is_idle && policy.limits.pause.is_empty()).then_some(Extent::NoPods);
        }
        let failing = || self.all().map(|(_, outage)| outage).filter(|outage| outage.fails());
        let unexplained = || failing().filter(|outage| !self.chain_covers(&outage.current));
        let pods = targets.iter().filter(|target| !is_replaced(snapshot, target)).count();
        let is_several = pods.max(failing().count()) > 1;
        let count = |kind| targets.iter().filter(|target| target.facts.health.kind == kind).count();
        let is_certain = is_idle || count(HealthState::Unhealthy) == targets.len();
        // After a halt, the pods of one policy are seen to work a poll before those of another.
        let resumes = self.chain_alert_at.is_some_and(|at| now.since(at) < PAUSE);
        let is_unexplained = unexplained().any(|outage| outage.current.lasting || !resumes);
        if working == 0 && (known.is_some() || (is_several && is_certain && is_unexplained)) {
            return Some(Extent::All);
        }
        let is_overdue = |outage: &&Outage| outage.is_overdue(patience(policy.role), now) && !outage.progresses;
        let overdue = unexplained().filter(is_overdue).count();
        // Nodes reach the height of an upgrade within seconds of each other.
        let lacks_release =
            |outage: &Outage| outage.current.cause == Cause::UpgradeNeeded && outage.current.lasting;
        let upgrades = is_several && unexplained().any(lacks_release);
        // Without alerts about single targets, nothing else would say that the policy sees nothing.
        let is_blind = !policy.pages() && overdue.min(count(HealthState::Unknown)) * 2 > targets.len();
        let most = if known == Some(Extent::Many) { MOST_ALERTS / 2 } else { MOST_ALERTS };
        (overdue > most || upgrades || is_blind).then_some(Extent::Many)
    }

    /// Pods that have never worked may all be starting for the first time. A lone pod that is replaced has failed
    /// for minutes before it is gone.
    fn idle_until(&self, policy: &Policy) -> Option<Mono> {
        let since = self.empty_since.or(self.idle_since)?;
        Some(since.plus(if self.has_worked { IDLE_FOR } else { patience(policy.role) }))
    }

    pub(super) fn next_shared(&self, policy: &Policy, now: Mono) -> Option<Mono> {
        self.idle_until(policy).filter(|until| *until > now)
    }

    /// The leading diagnosis, and a line for each cause.
    fn summary(&self) -> Option<(Diagnosis, String)> {
        let mut causes = BTreeMap::<_, Vec<&Outage>>::new();
        for (_, outage) in self.all().filter(|(_, outage)| outage.fails()) {
            causes.entry(outage.diagnosis.cause.name()).or_default().push(outage);
        }
        let mut causes: Vec<_> = causes.into_values().collect();
        causes.sort_by_key(|outages| Reverse((outages[0].diagnosis.depth(), outages.len())));
        let line = |outages: &Vec<&Outage>| {
            let pods: Vec<_> = outages.iter().take(NAMED).map(|outage| outage.pod.as_str()).collect();
            let more = outages.len().saturating_sub(NAMED);
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            let Diagnosis { cause, evidence, .. } = &outages[0].diagnosis;
            format!("{} ({}{more}): {evidence}", cause.name(), pods.join(", "))
        };
        let lines: Vec<_> = causes.iter().take(NAMED).map(line).collect();
        Some((causes.first()?[0].diagnosis.clone(), lines.join("\n")))
    }
}

/// The start of the alert about a whole policy. Earlier versions have no condition `Down`, and sent it while `TelemetryLost`
/// was true.
pub fn find_start_of_shared_outage(status: &NodeHealthPolicyStatus) -> Option<&Time> {
    let find = |kind: ConditionType| kind.find(&status.conditions);
    let condition = find(ConditionType::Down).or_else(|| find(ConditionType::TelemetryLost))?;
    (condition.status == "True").then_some(&condition.last_transition_time)
}
