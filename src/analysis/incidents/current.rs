//! The incidents of a policy that last, from the watch over its outages.

use std::{cmp::Reverse, sync::Arc};

use mainstay_core::{
    cause::{Effect, EffectKind, PodKind},
    health::HealthState,
    incident::{Extent, Handling, Outage, Outages, Page},
    limitations::ServiceObstacle,
    plan::{Decision, Outlook},
    policy::Policy,
    policy::patience,
    signal::{Mono, Now, text::abbreviate},
    snapshot::Target,
};
use mainstay_resources::{
    FailoverGroup, IncidentStatus, NodeRemediation, Phase, Time,
    policy::Role,
    reported::{Activity, Attention, Cause},
};

use super::{
    name_pods,
    next::{Next, Situation},
    rank,
    signer::{advise_failover, describe_signer_unless, find_group, is_standby},
};
use crate::format;

const MOST_INCIDENTS: usize = 16;
pub(super) const MOST_REPLICAS: usize = 32;
/// Characters.
const LONGEST_TEXT: usize = 700;

/// All that the incidents of a policy share.
#[derive(Clone, Copy, Debug)]
pub struct PolicyOutages<'a> {
    pub policy: &'a Policy,
    pub outages: &'a Outages,
    pub groups: &'a [Arc<FailoverGroup>],
    /// Whether a configured sink gets its alerts.
    pub has_sink: bool,
    pub has_proxy: bool,
    pub service_obstacle: Option<&'a ServiceObstacle>,
    pub eviction_obstacle: Option<&'a mainstay_core::limitations::EvictionObstacle>,
    pub now: Now,
}

/// What is being done about one replica.
#[derive(Clone, Copy, Debug)]
pub struct Progress<'a> {
    pub handling: Handling,
    pub target: Option<&'a Target>,
    pub decision: Option<&'a Decision>,
    pub outlook: Option<&'a Outlook>,
    /// Its remediation that has not ended, unless that is a page.
    pub open_step: Option<&'a NodeRemediation>,
}

/// A replica that does not work.
type Member<'a> = (&'a str, &'a Outage, Progress<'a>);

impl Progress<'_> {
    fn awaits_approval(&self) -> Option<&NodeRemediation> {
        self.open_step.filter(|entry| entry.phase() == Phase::AwaitingApproval)
    }
}

impl<'a> PolicyOutages<'a> {
    /// The most urgent first, each with whether a person was paged about it.
    pub fn list(&self, progress: impl Fn(&str) -> Progress<'a>) -> Vec<(IncidentStatus, bool)> {
        if let Some(lost) = self.describe_lost_pods() {
            return vec![(lost, self.has_sink)];
        }
        let all = self.outages.all().map(|(replica, outage)| (replica, outage, progress(replica)));
        let mut members: Vec<_> = all
            .filter(|(_, outage, of)| outage.fails() || outage.page != Page::NotDue || of.open_step.is_some())
            .collect();
        members.sort_by_key(|(_, outage, _)| outage.group());
        let incidents =
            members.chunk_by(|(_, one, _), (_, other, _)| one.group() == other.group()).map(<[_]>::to_vec);
        let describe = |mut members: Vec<Member<'a>>| {
            members.sort_by_key(|(_, outage, _)| &outage.pod);
            let is_paged = self.has_sink && members.iter().any(is_paged);
            (members[0].1.diagnosis.depth(), self.describe(&members), is_paged)
        };
        let mut described: Vec<_> = incidents.map(describe).collect();
        described.sort_by_key(|(depth, of, _)| {
            Reverse((Attention::parse(&of.attention).map(|of| rank(Attention::ALL, &of)), *depth, of.count))
        });
        described.into_iter().take(MOST_INCIDENTS).map(|(_, incident, is_paged)| (incident, is_paged)).collect()
    }

    /// For an alert about one replica; `None` if it has no outage.
    pub fn describe_replica(&self, replica: &'a str, progress: Progress<'a>) -> Option<IncidentStatus> {
        Some(self.describe(&[(replica, self.outages.of(replica)?, progress)]))
    }

    fn describe_lost_pods(&self) -> Option<IncidentStatus> {
        let shared = self.outages.shared().filter(|shared| shared.extent == Extent::NoPods)?;
        Some(IncidentStatus {
            id: self.outages.shared_pages.get(&shared.page).map_or_default(|page| page.incident.clone()),
            effect: format!("policy {} has lost all its pods", self.name()),
            since: Some(self.time_of(shared.since)),
            count: Some(0),
            health: HealthState::Unhealthy.name().into(),
            cause_message: shared.text.clone(),
            activity: Activity::None.name().into(),
            next: "nothing: there is no pod to act on".into(),
            attention: Attention::Now.name().into(),
            advice: shared.advice.clone(),
            ..IncidentStatus::default()
        })
    }

    /// `members`: at least one.
    fn describe(&self, members: &[Member<'a>]) -> IncidentStatus {
        let listed = &members[..members.len().min(MOST_REPLICAS)];
        let is_acted_on =
            |(.., of): &&Member<'a>| of.open_step.is_some() || matches!(of.decision, Some(Decision::Proposed(_)));
        let fails = |(_, outage, _): &&Member<'a>| outage.fails();
        let first = members.iter().find(is_acted_on).or_else(|| members.iter().find(fails)).unwrap_or(&members[0]);
        let (_, outage, progress) = first;
        let situation = self.situation(first);
        let next = situation.find_next();
        let (attention, advice) = self.advise(members, first, &next);
        let pods: Vec<_> = listed.iter().map(|(_, outage, _)| outage.pod.clone()).collect();
        let effects: Vec<_> = members.iter().map(|(_, outage, _)| outage.effect).collect();
        let effect = Effect::summarize(&effects);
        let recovered = members.iter().all(|(_, outage, _)| has_recovered(outage));
        let state = match (recovered, members.len()) {
            (true, 1) => "works again".to_owned(),
            (true, _) => "work again".to_owned(),
            (false, count) => effect.describe(count),
        };
        let (diagnosis, current) = (&outage.diagnosis, &outage.current);
        let since_then = Some(&current.evidence).filter(|now| **now != diagnosis.evidence && outage.fails());
        let evidence = since_then
            .map_or_else(|| diagnosis.evidence.clone(), |now| format!("{}; now {now}", diagnosis.evidence));
        let of_pod = |text: &str| {
            abbreviate(
                &if members.len() > 1 { format!("{}: {text}", outage.pod) } else { text.to_owned() },
                LONGEST_TEXT,
            )
        };
        let dependency = progress.target.and_then(|target| target.facts.dependency.as_ref());
        IncidentStatus {
            id: members.iter().min_by_key(|(_, outage, _)| outage.since).unwrap_or(first).1.incident.clone(),
            effect: format!("{} {state}", name_pods(&pods, members.len(), &self.name())),
            context: self.describe_context(members, effect),
            since: members.iter().map(|(_, outage, _)| outage.since).min().map(|since| self.time_of(since)),
            observed_at: Some(self.time_of(self.now.mono)),
            replicas: listed.iter().map(|(replica, ..)| (*replica).to_owned()).collect(),
            pods,
            count: i32::try_from(members.len()).ok(),
            health: find_worst_health(members).name().into(),
            recovered,
            condition: String::new(),
            cause: diagnosis.cause.name().into(),
            guess: diagnosis.is_guess,
            cause_message: of_pod(&evidence),
            caused_by: dependency.filter(|of| of.cause == diagnosis.cause).map_or_default(|of| of.policy.clone()),
            activity: next.activity.name().into(),
            next: if next.activity == Activity::Repairing {
                of_pod(&next.text)
            } else {
                abbreviate(&next.text, LONGEST_TEXT)
            },
            next_at: next.at.map(Time),
            steps: situation.list_steps_to_come().into_iter().map(|step| step.name().to_owned()).collect(),
            attention: attention.name().into(),
            advice,
        }
    }

    fn situation<'b>(&'b self, (_, outage, progress): &'b Member<'a>) -> Situation<'b> {
        Situation {
            policy: self.policy,
            eviction_obstacle: self.eviction_obstacle,
            outage,
            progress,
            another_signs: self.another_signs(outage),
            now: self.now,
        }
    }

    fn another_signs(&self, outage: &Outage) -> bool {
        is_standby(self.groups, &self.policy.id.namespace, &outage.pod)
    }

    /// `next`: that of `first`.
    fn advise(&self, members: &[Member<'a>], first: &Member<'a>, next: &Next) -> (Attention, String) {
        let (_, outage, progress) = first;
        let can_wait = members.iter().take(MOST_REPLICAS).all(|(_, outage, _)| self.can_wait(outage));
        let attention = if can_wait { Attention::Later } else { Attention::Now };
        if let Some(entry) = progress.awaits_approval() {
            return (attention, super::incident::advise_approval(entry));
        }
        if members.iter().all(|(_, outage, _)| has_recovered(outage)) {
            return (Attention::None, "nothing, unless it fails again".to_owned());
        }
        let pages_at = outage.since.plus(patience(self.policy.role));
        let is_left_alone = outage.fails() && next.activity != Activity::Repairing && !outage.progresses;
        let is_unhealthy = progress.target.is_some_and(|of| of.facts.health.kind == HealthState::Unhealthy);
        // The alert about the network says what to do.
        let is_of_the_chain = outage.current.cause == Cause::ChainHalted
            || (outage.current.cause == Cause::UpgradeNeeded && !outage.current.lasting);
        let is_hopeless = self.now.mono >= pages_at || (is_unhealthy && next.activity == Activity::None);
        if members.iter().any(is_paged) || (is_left_alone && is_hopeless && !is_of_the_chain) {
            // The advice for a crash that follows a stall is the more useful one; that for a start is not.
            let is_later = outage.current.depth() == 0 && outage.current.cause != Cause::Starting;
            let diagnosis = if is_later { &outage.current } else { &outage.diagnosis };
            let advice = diagnosis.advise(PodKind::of(self.policy));
            // A problem of the key or the chain would be that of the standby too.
            let is_own = !matches!(
                diagnosis.cause,
                Cause::Key | Cause::ChainHalted | Cause::UpgradeNeeded | Cause::WrongState
            );
            let group = find_group(self.groups, &self.policy.id.namespace, &outage.pod)
                .filter(|_| is_own && is_left_alone);
            return match group.and_then(|(group, _)| advise_failover(group, &outage.pod)) {
                Some(failover) => (attention, format!("{failover}. Then: {advice}")),
                None => (attention, advice),
            };
        }
        let advice = if is_of_the_chain {
            "nothing for this pod".to_owned()
        } else if !self.has_sink {
            "nothing yet, but watch it: this policy has no sink, and pages no one".to_owned()
        } else if !self.policy.pages() {
            "nothing yet, but watch it: this policy pages no one about a single pod".to_owned()
        } else if is_left_alone && next.activity != Activity::Waiting {
            format!("nothing yet: you are paged by {} if it stays so", format::clock(self.time_of(pages_at).0))
        } else {
            "nothing: you are paged if Mainstay cannot repair it".to_owned()
        };
        (Attention::None, advice)
    }

    /// Whether its work gets done without it.
    fn can_wait(&self, outage: &Outage) -> bool {
        let (working, all) = self.outages.count_working();
        match self.policy.role {
            _ if outage.diagnosis.cause == Cause::Key => false,
            Role::Validator | Role::Signer => {
                self.another_signs(outage) || outage.effect.kind == EffectKind::SignsWithoutAnswers
            }
            Role::Oracle => false,
            Role::FullNode | Role::Sentry | Role::Relayer => {
                let is_shared_by_all = outage.effect.kind == EffectKind::ClientExpires;
                working > 0 && 2 * working >= all && !outage.gets_requests && !is_shared_by_all
            }
        }
    }

    fn describe_context(&self, members: &[Member<'a>], effect: Effect) -> String {
        let any = |test: fn(&Outage) -> bool| members.iter().any(|(_, outage, _)| test(outage));
        let ((working, all), name) = (self.outages.count_working(), self.name());
        let (it, gets) = if members.len() == 1 { ("it", "It gets") } else { ("them", "They get") };
        let group = find_group(self.groups, &self.policy.id.namespace, &members[0].1.pod);
        let others = match (group, self.policy.role) {
            (Some((group, another_signs)), _) => {
                // The status of the group lags behind the failure of its signer.
                let signer = describe_signer_unless(!another_signs && any(Outage::fails), group);
                format!("Failover group {}: {}.", group.metadata.name.as_deref().unwrap_or_default(), signer)
            }
            (_, Role::Validator) if effect.is_about_signatures() => String::new(),
            (_, Role::Validator | Role::Signer) => "Signatures may be missed meanwhile.".to_owned(),
            _ if !any(Outage::fails) && working == all => String::new(),
            _ if all <= 1 => format!("It is the only pod of policy {name}."),
            _ if working == 0 => format!("No pod of policy {name} is known to work."),
            (_, role) => {
                let requests = match role {
                    Role::FullNode if any(|of| of.fails() && of.gets_requests) => {
                        format!("Requests still go to {it}, and suffer. ")
                    }
                    Role::FullNode => match self.service_obstacle {
                        Some(ServiceObstacle::KeepsThePod(service)) => format!(
                            "Service {service} does not follow re-routing, and sends requests to every ready pod. "
                        ),
                        _ if self.has_proxy => {
                            format!("{gets} no requests through the proxy, and no new connections. ")
                        }
                        _ => format!("{gets} no new connections, but open ones stay. "),
                    },
                    _ => String::new(),
                };
                format!(
                    "{requests}{working} of {all} pods of policy {name} {}.",
                    if working == 1 { "works" } else { "work" }
                )
            }
        };
        let flaps = if any(Outage::flaps) { " It works for moments, and then fails again." } else { "" };
        format!("{others}{flaps}").trim().to_owned()
    }

    fn name(&self) -> String {
        format!("{}/{}", self.policy.id.namespace, self.policy.id.name)
    }

    fn time_of(&self, at: Mono) -> Time {
        self.now.wall_of(at).to_time()
    }
}

/// One that works only for moments has not.
const fn has_recovered(outage: &Outage) -> bool {
    outage.recovers() && !outage.flaps()
}

/// A replica without a pod, or with one that is being deleted, is unhealthy.
fn find_worst_health(members: &[Member<'_>]) -> HealthState {
    const WORST_FIRST: [HealthState; 4] =
        [HealthState::Unhealthy, HealthState::Suspect, HealthState::Unknown, HealthState::Healthy];
    let health = |(.., progress): &Member<'_>| {
        progress.target.filter(|of| !of.pod.terminating).map_or(HealthState::Unhealthy, |of| of.facts.health.kind)
    };
    members.iter().map(health).min_by_key(|health| rank(&WORST_FIRST, health)).unwrap_or(HealthState::Unknown)
}

fn is_paged((_, outage, progress): &Member<'_>) -> bool {
    outage.is_paged() || (matches!(progress.handling, Handling::Alerted) && progress.awaits_approval().is_none())
}
