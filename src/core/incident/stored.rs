//! Writes the outages of a policy for its status, and reads them in the next leader.

use mainstay_resources::{
    Time,
    policy::{NodeHealthPolicyStatus, PolicyHistory, StoredOutage},
    reported::{ConditionReason, ConditionType},
};

use super::{
    LONGEST_PATIENCE, MINUTE, Outage, Outages, Page, SharedOutage,
    replica::{Repetition, State},
};
use crate::{
    cause::{Cause, Diagnosis},
    signal::{Now, Server, Times, Wall},
    work::LONGEST_GAP,
};

/// In the status of a policy.
const MOST: usize = 256;
const STATES: [(State, &str); 4] = [
    (State::Failing, "Failing"),
    (State::Working, "Working"),
    (State::Absent, "Absent"),
    (State::Missing, "Missing"),
];
const REPETITIONS: [(Repetition, &str); 2] =
    [(Repetition::Crashes, "Crashes"), (Repetition::Failures, "Failures")];

fn find_name<T: PartialEq>(names: &[(T, &str)], wanted: &T) -> String {
    names.iter().filter(|(value, _)| value == wanted).map(|(_, name)| *name).collect()
}

fn find_value<T: Copy>(names: &[(T, &str)], wanted: &str) -> Option<T> {
    names.iter().find(|(_, name)| *name == wanted).map(|(value, _)| *value)
}

impl Outages {
    /// Those with a page come first.
    pub fn store(&self, history: &mut PolicyHistory, now: Now) {
        let times = Times { written_at: now.mono };
        let mut all: Vec<_> = self.all().collect();
        all.sort_by_key(|(_, outage)| (outage.page.shared_key().is_some(), !outage.is_paged()));
        history.outages =
            all.into_iter().take(MOST).map(|(replica, outage)| outage.store(replica, times)).collect();
        history.idle_since = self.idle_since.map(|at| times.store(at));
        history.empty_since = self.empty_since.map(|at| times.store(at));
    }

    /// Continues after the leader that wrote this status.
    pub fn resume(status: &NodeHealthPolicyStatus, now: Now) -> Self {
        let is_lost = |reason: &str| reason == ConditionReason::PodsLost.name();
        let former = status.history.is_none().then(|| read_former_release(status, now));
        let history = status.history.as_ref().or(former.as_ref()).cloned().unwrap_or_default();
        let times = Times::of(Server(history.written_at), now);
        let mut shared = find_start_of_shared_outage(status)
            .map(|at| SharedOutage::resumed(now.mono_of(Wall(at.0.as_millisecond()))));
        let is_stale = now.mono.time_since(times.written_at) > LONGEST_GAP;
        // A young outage is written often, so no process has watched it since: it begins anew if the pod still fails.
        let goes_on = |of: &&StoredOutage| !is_stale || !of.page.is_empty() || !is_young(of) || former.is_some();
        let load = |of: &StoredOutage| {
            let pod =
                history.replicas.iter().find(|stored| stored.replica == of.replica).and_then(|of| of.pod.as_ref());
            let last_seen_run = pod.filter(|_| is_stale).map(|pod| (pod.uid.clone(), pod.restarts.unsigned_abs()));
            Outage { last_seen_run, ..Outage::load(of, times) }
        };
        let outages: Vec<_> = history.outages.iter().filter(goes_on).map(|of| (&of.replica, load(of))).collect();
        if let Some((shared, key)) =
            shared.as_mut().zip(outages.iter().filter_map(|(_, of)| of.page.shared_key()).next_back())
        {
            key.clone_into(&mut shared.page);
        }
        Self {
            had_pods: status.counts.targets > 0
                || ConditionType::Healthy.find(&status.conditions).is_some_and(|of| is_lost(&of.reason)),
            has_worked: status.counts.healthy > 0 || history.replicas.iter().any(|of| !of.work.is_empty()),
            idle_since: history.idle_since.map(|at| times.load(at)),
            empty_since: history.empty_since.map(|at| times.load(at)),
            replicas: outages.into_iter().map(|(replica, of)| (replica.clone(), Some(Box::new(of)))).collect(),
            shared,
            ..Self::default()
        }
    }
}

/// Whether its page may still become due by time alone.
pub const fn is_young(outage: &StoredOutage) -> bool {
    outage.since.unsigned_abs() < LONGEST_PATIENCE + 5 * MINUTE
}

/// The start of the alert about a whole policy. Earlier versions have no condition `Down`, and sent it while `TelemetryLost`
/// was true.
pub fn find_start_of_shared_outage(status: &NodeHealthPolicyStatus) -> Option<&Time> {
    let find = |kind: ConditionType| kind.find(&status.conditions);
    let condition = find(ConditionType::Down).or_else(|| find(ConditionType::TelemetryLost))?;
    (condition.status == "True").then_some(&condition.last_transition_time)
}

impl Outage {
    fn store(&self, replica: &str, times: Times) -> StoredOutage {
        let (page, page_of) = match &self.page {
            Page::NotDue => ("", ""),
            Page::Notice => ("Notice", ""),
            Page::Own => ("Own", ""),
            Page::OfStep(name) => ("OfStep", name.as_str()),
            Page::Shared(key) => ("Shared", key.as_str()),
        };
        let repetition = self.repetition.as_ref().map(|(uid, kind)| (find_name(&REPETITIONS, kind), uid.clone()));
        let (repeats, repeats_in) = repetition.unwrap_or_default();
        StoredOutage {
            replica: replica.into(),
            pod: self.pod.clone(),
            incident: self.incident.clone(),
            since: times.store(self.since),
            fault_since: times.store(self.fault_since),
            state: find_name(&STATES, &self.state),
            state_since: times.store(self.state_since),
            cause: self.diagnosis.cause.name().into(),
            evidence: self.diagnosis.evidence.clone(),
            advice: self.diagnosis.own_advice.clone(),
            lasting: self.diagnosis.lasting,
            guess: self.diagnosis.is_guess,
            may_sign: self.diagnosis.may_sign,
            page: page.into(),
            page_of: page_of.into(),
            covered_at: self.covered_at.map(|at| times.store(at)),
            intermittent: self.is_unreliable,
            repeats,
            repeats_in,
            initialised_at: self.initialised_at.map(|at| times.store(at)),
        }
    }

    fn load(stored: &StoredOutage, times: Times) -> Self {
        let cause = Cause::parse(&stored.cause).unwrap_or(Cause::Unknown);
        let diagnosis = Diagnosis {
            lasting: stored.lasting,
            is_guess: stored.guess,
            may_sign: stored.may_sign,
            ..Diagnosis::new(cause, &stored.evidence).with_advice(&stored.advice)
        };
        Self {
            incident: stored.incident.clone(),
            fault_since: times.load(stored.fault_since),
            state: find_value(&STATES, &stored.state).unwrap_or(State::Failing),
            state_since: times.load(stored.state_since),
            page: match stored.page.as_str() {
                "" => Page::NotDue,
                "Notice" => Page::Notice,
                "OfStep" => Page::OfStep(stored.page_of.clone()),
                "Shared" => Page::Shared(stored.page_of.clone()),
                _ => Page::Own,
            },
            covered_at: stored.covered_at.map(|at| times.load(at)),
            is_unreliable: stored.intermittent,
            is_resumed: true,
            repetition: find_value(&REPETITIONS, &stored.repeats).map(|kind| (stored.repeats_in.clone(), kind)),
            initialised_at: stored.initialised_at.map(|at| times.load(at)),
            ..Self::begin(times.load(stored.since), &stored.pod, diagnosis)
        }
    }
}

/// Releases up to 0.3.0 have only the lists that are for display. An outage of less than a minute is among their incidents.
fn read_former_release(status: &NodeHealthPolicyStatus, now: Now) -> PolicyHistory {
    let begin = |replica: &str, pod: &str, cause: &str, incident: &str, since: &Time| {
        let since = now.wall.0 - since.0.as_millisecond();
        let described =
            status.incidents.iter().find(|of| of.cause == cause && of.replicas.iter().any(|of| of == replica));
        StoredOutage {
            replica: replica.into(),
            pod: pod.into(),
            incident: incident.into(),
            cause: cause.into(),
            evidence: "as reported before Mainstay's leader changed".into(),
            guess: described.is_some_and(|of| of.guess),
            lasting: Cause::parse(cause).is_some_and(|cause| Diagnosis::new(cause, "").lasting),
            since,
            fault_since: since,
            state_since: since,
            ..StoredOutage::default()
        }
    };
    let open = status.incidents.iter().filter(|incident| !incident.id.is_empty() && !incident.recovered);
    let young = open.filter_map(|incident| Some((incident, incident.since.as_ref()?))).flat_map(|(of, since)| {
        of.replicas.iter().zip(&of.pods).map(move |(replica, pod)| begin(replica, pod, &of.cause, &of.id, since))
    });
    let listed = status.outages.iter().map(|of| StoredOutage {
        page: match of.alert.as_str() {
            _ if !of.shared_page.is_empty() && of.alert != "page" => "Shared",
            "page" => "Own",
            "notify" => "Notice",
            _ => "",
        }
        .into(),
        page_of: of.shared_page.clone(),
        intermittent: of.intermittent,
        ..begin(&of.replica, &of.pod, &of.cause, &of.incident, &of.since)
    });
    PolicyHistory { written_at: now.server.0, outages: young.chain(listed).collect(), ..PolicyHistory::default() }
}
