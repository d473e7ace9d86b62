//! Prints the incidents in the cluster as they unfold. It uses only the objects that every client of the cluster can read.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, Write as _},
    time::Instant,
};

use jiff::Timestamp;
use mainstay_analysis::{
    foresight::float,
    incidents::{Account, History},
};
use mainstay_apiserver::ApiServer;
use mainstay_core::{
    plan::{Guard, Step, record::Record},
    signal::text::line,
};
use mainstay_resources::{GROUP, IncidentStatus, Network, NodeHealthPolicy, NodeRemediation, Phase, VERSION};
use serde::de::DeserializeOwned;

/// Width of a line, and of the time before its text.
const WIDTH: usize = 118;
const MARGIN: usize = 10;
/// A shorter doubt (seconds) is a single timeout, or the start of the demonstration.
const SUSPECT_FOR: i64 = 2;
const UNKNOWN_FOR: i64 = 15;
/// These also block while a remediation is in progress.
const PASSING: [Guard; 5] = [Guard::MaxConcurrent, Guard::Cooldown, Guard::Moved, Guard::WarmUp, Guard::Withdrawn];

pub(super) struct EventLog {
    server: ApiServer,
    began: Instant,
    /// Whether the guards of each step are printed.
    pub is_verbose: bool,
    shown: Vec<ShownIncident>,
    /// By name: the last phase of each remediation.
    phases: BTreeMap<String, Phase>,
    pub outcome: Outcome,
}

/// What was printed of an incident that lasts.
#[derive(Default)]
struct ShownIncident {
    /// Its policy, or its network with the condition.
    owner: String,
    replicas: BTreeSet<String>,
    title: String,
    /// Without their numbers, by heading.
    parts: BTreeMap<&'static str, String>,
    lasts: bool,
}

/// Effects of a failure so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Outcome {
    /// Description of the last successful remediation, with its times.
    pub healed: Option<String>,
    /// Whether a remediation has removed a pod.
    pub acted: bool,
    /// The message of a guard that blocks a step.
    pub held: Option<String>,
    pub paged: Option<String>,
}

/// Prints a line. A closed stdout, as in `mainstay demo | head`, is ignored.
pub(super) fn print(line: &str) {
    let _ = writeln!(io::stdout(), "{line}");
}

impl EventLog {
    pub fn new(server: ApiServer) -> Self {
        let (shown, phases, outcome) = (Vec::new(), BTreeMap::new(), Outcome::default());
        Self { server, began: Instant::now(), is_verbose: false, shown, phases, outcome }
    }

    /// Resets the clock and the outcome.
    pub fn begin(&mut self) {
        self.began = Instant::now();
        self.outcome = Outcome::default();
    }

    pub fn seconds(&self) -> f64 {
        self.began.elapsed().as_secs_f64()
    }

    /// Prints a message with its time, wrapped into lines. Its further lines are indented.
    pub fn say(&self, text: &str) {
        for (number, text) in text.lines().map(line).enumerate() {
            let margin = if number == 0 { MARGIN } else { MARGIN + 2 };
            let mut wrapped = if number == 0 { format!("{:6.1} s  ", self.seconds()) } else { " ".repeat(margin) };
            for word in text.split(' ') {
                if wrapped.chars().count() + word.chars().count() > WIDTH {
                    print(wrapped.trim_end());
                    wrapped = " ".repeat(margin + 2);
                }
                wrapped.extend([word, " "]);
            }
            print(wrapped.trim_end());
        }
    }

    fn list<K: DeserializeOwned>(&self, plural: &str) -> Vec<K> {
        self.server
            .list(GROUP, VERSION, plural)
            .iter()
            .filter_map(|object| K::deserialize(&**object).ok())
            .collect()
    }

    /// Number of policies with targets, of healthy targets, and of all targets.
    pub fn health(&self) -> (u64, u64, u64) {
        let policies = self.server.list(GROUP, VERSION, "nodehealthpolicies");
        policies.iter().fold((0, 0, 0), |(known, healthy, all), policy| {
            let count = |name: &str| policy["status"]["counts"][name].as_u64().unwrap_or(0);
            (known + u64::from(count("targets") > 0), healthy + count("healthy"), all + count("targets"))
        })
    }

    /// Prints what has changed.
    pub fn follow(&mut self) {
        let journal: Vec<NodeRemediation> = self.list("noderemediations");
        self.shown.iter_mut().for_each(|shown| shown.lasts = false);
        for policy in self.list::<NodeHealthPolicy>("nodehealthpolicies") {
            for (incident, account) in Account::list_of_policy(&policy, &journal) {
                self.show(policy.metadata.name.as_deref().unwrap_or_default(), incident, &account);
            }
            let mut unhealthy =
                policy.status.iter().flat_map(|status| &status.targets).filter(|of| of.verdict == "Unhealthy");
            let blocked =
                unhealthy.find(|of| !of.guard.is_empty() && PASSING.iter().all(|guard| guard.name() != of.guard));
            let held = blocked.map(|of| format!("{} is not restarted: {}", of.pod, of.guard_message));
            self.outcome.held = held.or(self.outcome.held.take());
        }
        for network in self.list::<Network>("networks") {
            for incident in network.status.iter().flat_map(|status| &status.incidents) {
                let owner =
                    format!("{} {}", network.metadata.name.as_deref().unwrap_or_default(), incident.condition);
                self.show(&owner, incident, &Account::of_status(incident));
            }
        }
        for entry in &journal {
            self.note_step(entry);
        }
        let ended: Vec<_> = self.shown.extract_if(.., |shown| !shown.lasts).collect();
        for shown in &ended {
            self.show_end(shown, &journal);
        }
    }

    /// A new incident with all its parts, and a known one with those whose words have changed.
    fn show(&mut self, owner: &str, incident: &IncidentStatus, account: &Account) {
        let now = Timestamp::now();
        let is_same = |of: &ShownIncident| {
            of.owner == owner
                && !of.lasts
                && (incident.replicas.is_empty()
                    || incident.replicas.iter().any(|replica| of.replicas.contains(replica)))
        };
        let lasted = account.since.map_or(0, |since| since.duration_until(now).as_secs());
        let index = match (self.shown.iter().position(is_same), incident.health.as_str()) {
            (Some(index), _) => index,
            (None, "Suspect") if lasted < SUSPECT_FOR => return,
            (None, "Unknown" | "Healthy") if lasted < UNKNOWN_FOR => return,
            (None, _) => {
                let (owner, title) = (owner.to_owned(), account.title());
                self.shown.push(ShownIncident { owner, title, ..ShownIncident::default() });
                self.shown.len() - 1
            }
        };
        let shown = &mut self.shown[index];
        let is_new = shown.parts.is_empty();
        shown.lasts = true;
        shown.replicas.extend(incident.replicas.iter().cloned());
        let mut lines = Vec::new();
        for (heading, text) in account.list_parts(now) {
            // The effect and the evidence change all the time during a repair, and the steps say more then.
            let gist = match heading {
                "Effect" => shown.replicas.len().to_string(),
                "Cause" => incident.cause.clone(),
                "Next" => incident.next.split(' ').filter(|word| !word.contains(char::is_numeric)).collect(),
                "What to do" => incident.attention.clone(),
                _ => text.clone(),
            };
            let is_passing = account.done.iter().any(|step| step.ended.is_none() && step.message.is_empty());
            if (is_new || !is_passing) && shown.parts.insert(heading, gist.clone()) != Some(gist) {
                lines.push(format!("{heading}: {text}"));
            }
        }
        if !lines.is_empty() {
            let subject = if is_new { account.title() } else { incident.pods.join(", ") };
            self.say(&format!("{subject}\n{}", lines.join("\n")));
        }
    }

    fn show_end(&self, shown: &ShownIncident, journal: &[NodeRemediation]) {
        // It may only have joined another one.
        if self.shown.iter().any(|of| of.owner == shown.owner && !of.replicas.is_disjoint(&shown.replicas)) {
            return;
        }
        let own = journal
            .iter()
            .filter(|of| of.spec.policy.name == shown.owner && shown.replicas.contains(&of.spec.target.slot));
        let has_steps = shown
            .parts
            .get("Done")
            .is_some_and(|done| *done != Account::new(String::new()).describe_done(Timestamp::now()));
        let last = History::default().group(own, []).pop().filter(|_| has_steps);
        let done = last.map(|of| format!("\nDone: {}", of.account.describe_done(Timestamp::now())));
        self.say(&format!("over: {}{}", shown.title, done.unwrap_or_default()));
    }

    fn note_step(&mut self, entry: &NodeRemediation) {
        let (spec, phase) = (&entry.spec, entry.phase());
        let before = self.phases.insert(entry.metadata.name.clone().unwrap_or_default(), phase);
        let (step, pod) = (Step::of(&spec.action), &spec.target.pod);
        if before.is_none()
            && self.is_verbose
            && let Ok(record) = serde_json::from_str::<Record>(&spec.decision)
        {
            let guards: Vec<_> = record.guards.iter().map(|result| result.guard.name()).collect();
            self.say(&format!("{} {pod}: all {} guards pass: {}", step.name(), guards.len(), guards.join(", ")));
        }
        let Some(status) = entry.status.as_ref().filter(|_| before != Some(phase)) else { return };
        let said = format!("{} {pod}: {phase:?}: {}", step.name(), status.message);
        if self.is_verbose {
            self.say(&said);
        }
        match (phase, step) {
            (Phase::Verifying, _) => self.outcome.acted = true,
            (Phase::Succeeded, Step::Page) => {
                self.outcome.paged.get_or_insert(format!("a person was paged about {pod}"));
            }
            (Phase::Succeeded, _) => {
                let since = |at: i64| float(at - Timestamp::now().as_millisecond()) / 1_000.0 + self.seconds();
                let (detected, acted) = (since(spec.detected_at), since(status.acted_at.unwrap_or(0)));
                self.outcome.healed = Some(format!(
                    "repaired {pod} in {:.1} s (detected after {detected:.1}, {} accepted after {acted:.1})",
                    self.seconds(),
                    step.name()
                ));
            }
            _ => {}
        }
    }
}
