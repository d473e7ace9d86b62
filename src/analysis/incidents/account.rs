//! The account of an incident: its effect, its cause, what was done, what comes next, and what a person has to do.

use jiff::{SignedDuration, Timestamp};
use mainstay_core::{cause::label, plan::Step};
use mainstay_resources::{
    IncidentStatus, NodeHealthPolicy, NodeRemediation, PagedIncident, Phase,
    policy::{Mode, TargetStatus},
    reported::{Activity, Attention, Cause},
};
use serde::Serialize;

use super::{
    next, rank,
    steps::{self, TakenStep, changed, created},
};
use crate::format;

/// The journal has the API server's clock and whole seconds, and the start of an incident has neither.
pub(super) const SLACK: SignedDuration = SignedDuration::from_secs(5);
/// A repair that ended this long before an incident may explain why no attempt is left.
const RECENT: SignedDuration = SignedDuration::from_hours(1);
/// After the start of a pod, or of Mainstay.
const FIRST_ANSWERS_WITHIN: SignedDuration = SignedDuration::from_mins(2);

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Account {
    /// The id of the incident; empty for a planned step, and in the records of earlier releases.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub incident: String,
    /// Such as `val-0 does not sign, 28 blocks missed`.
    pub effect: String,
    /// What still works, in whole sentences.
    pub context: String,
    pub since: Option<Timestamp>,
    /// When it ended.
    pub until: Option<Timestamp>,
    /// Whether its pods work again, although it has not ended yet.
    #[serde(skip)]
    pub has_recovered: bool,
    pub cause: Option<Cause>,
    #[serde(rename = "guess", skip_serializing_if = "std::ops::Not::not")]
    pub is_guess: bool,
    pub evidence: String,
    pub observed_at: Option<Timestamp>,
    /// Oldest first.
    pub done: Vec<TakenStep>,
    pub activity: Activity,
    pub next: String,
    pub next_at: Option<Timestamp>,
    pub steps_to_come: Vec<Step>,
    pub attention: Attention,
    pub advice: String,
}

impl Account {
    /// Of which only the effect is known so far.
    pub fn new(effect: String) -> Self {
        Self {
            incident: String::new(),
            effect,
            context: String::new(),
            since: None,
            until: None,
            has_recovered: false,
            cause: None,
            is_guess: false,
            evidence: String::new(),
            observed_at: None,
            done: Vec::new(),
            activity: Activity::None,
            next: String::new(),
            next_at: None,
            steps_to_come: Vec::new(),
            attention: Attention::None,
            advice: String::new(),
        }
    }

    /// Without its steps.
    pub fn of_status(status: &IncidentStatus) -> Self {
        let find_step = |name: &String| Step::ALL.into_iter().find(|step| step.name() == name);
        Self {
            incident: status.id.clone(),
            context: status.context.clone(),
            since: status.since.as_ref().map(|at| at.0),
            has_recovered: status.recovered,
            cause: Cause::parse(&status.cause),
            is_guess: status.guess,
            evidence: status.cause_message.clone(),
            observed_at: status.observed_at.as_ref().map(|at| at.0),
            activity: Activity::parse(&status.activity).unwrap_or(Activity::None),
            next: status.next.clone(),
            next_at: status.next_at.as_ref().map(|at| at.0),
            steps_to_come: status.steps.iter().filter_map(find_step).collect(),
            // A word of a later version must not say that no person is needed.
            attention: Attention::parse(&status.attention).unwrap_or(Attention::Now),
            advice: status.advice.clone(),
            ..Self::new(status.effect.clone())
        }
    }

    /// `journal` and `paged`: those of its policy.
    pub fn with_steps<'a>(
        status: &IncidentStatus,
        journal: impl IntoIterator<Item = &'a NodeRemediation>,
        paged: &[PagedIncident],
    ) -> Self {
        let mut account = Self::of_status(status);
        let since = account.since.unwrap_or_default().saturating_sub(SLACK).unwrap_or_default();
        let mut earlier = None;
        for entry in journal {
            let (step, is_own) = (Step::of(&entry.spec.action), status.replicas.contains(&entry.spec.target.slot));
            // The target of a switch is the node that works.
            let is_related = if step == Step::SwitchUpstream { !is_own } else { is_own && step != Step::Pull };
            let is_planned = matches!(step, Step::Rollout | Step::Upgrade);
            if is_related && (created(entry) >= since || !entry.phase().is_final()) {
                account.done.push(TakenStep::of(entry));
                // The status is not written again when a step that was proposed has begun.
                if is_own
                    && entry.phase() == Phase::Verifying
                    && account.activity == Activity::Repairing
                    && account.next_at.is_none()
                {
                    let next::Next { text, at, .. } = next::Next::of_open_step(entry);
                    (account.next, account.next_at) = (text, at);
                }
            } else if is_own && step.disrupts() && !is_planned && entry.phase() == Phase::Succeeded {
                let repair = (changed(entry), step.spec().words.noun);
                earlier = earlier.max(Some(repair).filter(|(at, _)| at.duration_until(since) < RECENT));
            }
        }
        if let Some((at, noun)) = earlier {
            account.add_context(&format!(
                "The {noun} that ended at {} had repaired it for a time.",
                format::clock(at)
            ));
        }
        let is_shared = |of: &&PagedIncident| of.replicas.iter().any(|replica| status.replicas.contains(replica));
        let page = paged.iter().filter(is_shared).rfind(|of| of.paged_at.0 >= since);
        account.add_page(page.map(|of| of.paged_at.0));
        account
    }

    /// Each incident that the status of a policy has. `journal` may have the entries of other policies too.
    pub fn list_of_policy<'a, 'b>(
        policy: &'a NodeHealthPolicy,
        journal: impl IntoIterator<Item = &'b NodeRemediation>,
    ) -> Vec<(&'a IncidentStatus, Self)> {
        let Some(status) = policy.status.as_ref().filter(|of| !of.incidents.is_empty()) else { return Vec::new() };
        let is_own = |entry: &&NodeRemediation| Some(&entry.spec.policy.uid) == policy.metadata.uid.as_ref();
        let own: Vec<_> = journal.into_iter().filter(is_own).collect();
        let with_steps = |of| (of, Self::with_steps(of, own.iter().copied(), &status.paged_incidents));
        status.incidents.iter().map(with_steps).collect()
    }

    /// A target that is part of no incident: it still works, or an earlier version has written the status.
    pub fn of_target(target: &TargetStatus, mode: Mode, now: Timestamp) -> Self {
        let step = Step::ALL.into_iter().find(|step| step.name() == target.next);
        let noun = step.map_or("next step", |step| step.spec().words.noun);
        let is_new = target.verdict == "Unknown"
            && target.since.as_ref().is_some_and(|since| since.0.duration_until(now) < FIRST_ANSWERS_WITHIN);
        let awaits_upgrade = step == Some(Step::Upgrade) && target.cause.is_empty();
        let (effect, attention) = match target.verdict.as_str() {
            _ if awaits_upgrade => ("waits for its new release", Attention::None),
            _ if is_new => ("is not known to work yet", Attention::None),
            "Healthy" => ("works, with a warning", Attention::Later),
            "Suspect" => ("may be failing", Attention::None),
            "Unhealthy" => ("does not work", Attention::Now),
            _ => ("is not known to work", Attention::Later),
        };
        let (activity, next) = if !target.guard_message.is_empty() {
            (Activity::Blocked, format!("the {noun} is blocked: {}", target.guard_message))
        } else if !target.next.is_empty() {
            (Activity::Repairing, format!("the {noun} is under way"))
        } else if is_new {
            (Activity::Waiting, "Mainstay waits for its answers".to_owned())
        } else if mode == Mode::Observe {
            (Activity::None, next::ONLY_OBSERVES.to_owned())
        } else if target.verdict == "Suspect" {
            (Activity::Waiting, "a step, if it lasts".to_owned())
        } else {
            (Activity::None, "nothing: this leads to no step".to_owned())
        };
        let attention = if activity == Activity::Repairing { Attention::None } else { attention };
        let advice =
            if target.advice.is_empty() { "check the pod, and what its warning names" } else { &target.advice };
        let is_healthy = target.verdict == "Healthy";
        Self {
            // That of a healthy target is the start of its health.
            since: target.since.as_ref().map(|at| at.0).filter(|_| !is_healthy),
            cause: if awaits_upgrade { Some(Cause::UpgradeNeeded) } else { Cause::parse(&target.cause) },
            evidence: if target.cause.is_empty() { &target.evidence } else { &target.cause_message }.clone(),
            activity,
            next,
            next_at: target.until.as_ref().map(|at| at.0),
            steps_to_come: step.into_iter().collect(),
            attention,
            advice: if attention == Attention::None { String::new() } else { advice.to_owned() },
            ..Self::new(format!("{} {effect}", target.pod))
        }
    }

    /// Sorts the steps.
    pub(super) fn add_page(&mut self, at: Option<Timestamp>) {
        self.done.extend(at.filter(|_| self.paged_at().is_none()).map(TakenStep::page));
        self.done.sort_by_key(|step| step.at);
    }

    pub fn add_context(&mut self, sentence: &str) {
        self.context.extend([if self.context.is_empty() { "" } else { " " }, sentence]);
    }

    pub fn paged_at(&self) -> Option<Timestamp> {
        self.done.iter().find(|step| step.is_a_page()).map(|step| step.at)
    }

    /// Higher if a person is needed sooner.
    pub fn urgency(&self) -> usize {
        rank(Attention::ALL, &self.attention)
    }

    /// The effect, with the cause in a few words.
    pub fn title(&self) -> String {
        self.name_cause().map_or_else(|| self.effect.clone(), |cause| format!("{} ({cause})", self.effect))
    }

    pub fn name_cause(&self) -> Option<String> {
        let cause = self.cause.filter(|cause| *cause != Cause::Unknown)?;
        Some(format!("{}{}", if self.is_guess { "probably " } else { "" }, label(cause)))
    }

    /// Its parts with their headings, in the order in which they are read.
    pub fn list_parts(&self, now: Timestamp) -> Vec<(&'static str, String)> {
        let period = match (self.since, self.until) {
            (Some(since), Some(until)) => {
                format!(", from {} UTC for {}", format::moment(since, now), format::between(since, until))
            }
            (Some(since), None) if self.has_recovered => {
                format!("; it had failed at {} UTC", format::moment(since, now))
            }
            (Some(since), None) if self.next.is_empty() => format!(", from {} UTC", format::moment(since, now)),
            (Some(since), None) => {
                format!(", since {} UTC ({})", format::moment(since, now), format::between(since, now))
            }
            (None, _) => String::new(),
        };
        let parts = [
            ("Effect", format!("{}{period}. {}", self.effect, self.context).trim_end().to_owned()),
            ("Cause", self.date_cause(now)),
            ("Done", self.describe_done(now)),
            ("Next", self.describe_next(now)),
            ("What to do", self.describe_advice(now)),
            ("Incident", self.incident.clone()),
        ];
        parts.into_iter().filter(|(_, text)| !text.is_empty()).collect()
    }

    /// The text of an alert.
    pub fn to_text(&self, now: Timestamp) -> String {
        let lines = self.list_parts(now).into_iter().map(|(heading, text)| format!("{heading}: {text}"));
        lines.collect::<Vec<_>>().join("\n")
    }

    pub fn describe_cause(&self) -> String {
        match (self.name_cause(), self.evidence.as_str()) {
            (Some(cause), "") => cause,
            (Some(cause), evidence) => format!("{cause}: {evidence}"),
            (None, evidence) => evidence.to_owned(),
        }
    }

    /// With its time once that is long ago: a status is not written again only because the durations in it have grown.
    pub fn date_cause(&self, now: Timestamp) -> String {
        let old = self
            .observed_at
            .filter(|at| now.duration_since(*at).as_secs() > 60 && self.evidence.contains(char::is_numeric));
        self.describe_cause() + &old.map_or_default(|at| format!(" (as of {})", format::moment(at, now)))
    }

    pub fn describe_done(&self, now: Timestamp) -> String {
        steps::describe(&self.done, now)
            .unwrap_or_else(|| if self.paged_at().is_some() { "no repair" } else { "nothing" }.to_owned())
    }

    pub fn describe_next(&self, now: Timestamp) -> String {
        let Some(at) = self.next_at.filter(|at| *at > now) else { return self.next.clone() };
        format!(
            "{} ({} {}, in {})",
            self.next,
            self.word_before_time(),
            format::moment(at, now),
            format::between(now, at)
        )
    }

    /// What `next_at` means.
    pub const fn word_before_time(&self) -> &'static str {
        match self.activity {
            Activity::Repairing => "at most until",
            Activity::Blocked => "until",
            Activity::Waiting | Activity::None => "at",
        }
    }

    /// Begins with whether a person has to get up.
    pub fn describe_advice(&self, now: Timestamp) -> String {
        // In the page itself it would be noise.
        let paged = self.paged_at().filter(|at| at.duration_until(now).as_secs() >= 30);
        let paged = paged.map_or_default(|at| format!(" (paged at {})", format::moment(at, now)));
        match (self.attention, self.advice.as_str()) {
            (Attention::None, "") => format!("nothing{paged}"),
            (Attention::None, advice) => format!("{advice}{paged}"),
            (Attention::Later, advice) => format!("it can wait for working hours: {advice}{paged}"),
            (Attention::Now, advice) => format!("act now: {advice}{paged}"),
        }
    }
}
