//! Prints the events in the cluster. It uses only the objects that every client of the cluster can read.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, Write as _},
    time::Instant,
};

use mainstay_apiserver::{ApiServer, Object};
use serde_json::Value;

const GROUP: &str = "mainstay.dev";
/// Width of a line, and of the time before its text.
const WIDTH: usize = 118;
const MARGIN: usize = 10;

pub(super) struct EventLog {
    server: ApiServer,
    began: Instant,
    /// The last message about each subject, to print only changes.
    said: BTreeMap<String, String>,
    pub outcome: Outcome,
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

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl EventLog {
    pub fn new(server: ApiServer) -> Self {
        Self { server, began: Instant::now(), said: BTreeMap::new(), outcome: Outcome::default() }
    }

    /// Resets the clock and the outcome.
    pub fn begin(&mut self) {
        self.began = Instant::now();
        self.outcome = Outcome::default();
        self.said.retain(|matter, _| !matter.starts_with("guard "));
    }

    pub fn seconds(&self) -> f64 {
        self.began.elapsed().as_secs_f64()
    }

    /// Prints a message with its time, wrapped into lines.
    pub fn say(&self, text: &str) {
        let mut line = format!("{:6.1} s  ", self.seconds());
        for word in text.split(' ') {
            if line.chars().count() + word.chars().count() > WIDTH {
                print(line.trim_end());
                line = " ".repeat(MARGIN);
            }
            line += word;
            line.push(' ');
        }
        print(line.trim_end());
    }

    /// Prints a message about a subject, unless it is the same as the last one.
    fn once(&mut self, matter: String, text: String) -> bool {
        if self.said.get(&matter) == Some(&text) {
            return false;
        }
        if !text.is_empty() {
            self.say(&text);
        }
        self.said.insert(matter, text);
        true
    }

    fn list(&self, plural: &str) -> Vec<Object> {
        self.server.list(GROUP, "v1alpha1", plural)
    }

    /// Number of policies with targets, of healthy targets, and of all targets.
    pub fn health(&self) -> (u64, u64, u64) {
        let policies = self.list("nodehealthpolicies");
        let count = |policy: &Object, name: &str| policy["status"]["counts"][name].as_u64().unwrap_or(0);
        policies.iter().fold((0, 0, 0), |(known, healthy, all), policy| {
            let (well, targets) = (count(policy, "healthy"), count(policy, "targets"));
            (known + u64::from(targets > 0), healthy + well, all + targets)
        })
    }

    /// Prints what has changed.
    pub fn follow(&mut self) {
        let mut ill = BTreeSet::new();
        for policy in self.list("nodehealthpolicies") {
            let name = text(&policy["metadata"]["name"]).to_owned();
            for target in policy["status"]["targets"].as_array().into_iter().flatten() {
                let pod = text(&target["pod"]);
                if target["verdict"] != "Unhealthy" {
                    continue;
                }
                // Several policies may select the pod, each with its own evidence.
                if ill.insert(pod.to_owned()) {
                    self.once(
                        format!("health {pod}"),
                        format!("{pod} is unhealthy: {}", text(&target["evidence"])),
                    );
                }
                let (guard, why) = (text(&target["guard"]), text(&target["guardMessage"]));
                // These guards also block while a remediation is in progress.
                if !guard.is_empty()
                    && !["MaxConcurrent", "Cooldown", "Moved", "WarmUp", "Withdrawn"].contains(&guard)
                {
                    let held = format!("{pod} is not restarted, blocked by {guard}: {why}");
                    self.outcome.held = Some(held.clone());
                    // Printed once per policy: its numbers change constantly, and it applies to several nodes.
                    if !self.said.contains_key(&format!("guard {guard} {name}")) {
                        self.once(format!("guard {guard} {name}"), held);
                    }
                }
            }
        }
        self.said.retain(|matter, _| matter.strip_prefix("health ").is_none_or(|pod| ill.contains(pod)));
        for network in self.list("networks") {
            let conditions = network["status"]["conditions"].as_array().into_iter().flatten();
            let stalled = conditions.into_iter().find(|of| of["type"] == "ChainStalled" && of["status"] == "True");
            let name = text(&network["metadata"]["name"]);
            let said =
                stalled.map_or(String::new(), |of| format!("network {name} is stalled: {}", text(&of["message"])));
            if !said.is_empty() {
                self.outcome.held = Some(said.clone());
            }
            self.once(format!("network {name}"), said);
        }
        for remediation in self.list("noderemediations") {
            self.remediation(&remediation);
        }
    }

    fn remediation(&mut self, object: &Value) {
        let (spec, status) = (&object["spec"], &object["status"]);
        let matter = |what: &str| format!("{what} {}", text(&object["metadata"]["uid"]));
        let pod = text(&spec["target"]["pod"]);
        let action =
            spec["action"].as_object().and_then(|action| action.keys().next()).cloned().unwrap_or_default();
        let action = if action == "failover" { "fail over".to_owned() } else { action };
        let guards = guards(text(&spec["decision"]));
        if !guards.is_empty() {
            let count = guards.len();
            let said = format!("{action} {pod}: all {count} guards pass: {}", guards.join(", "));
            self.once(matter("guards"), said);
        }
        let phase = text(&status["phase"]);
        if phase.is_empty() || phase == "Pending" {
            return;
        }
        let said = format!("{action} {pod}: {phase}: {}", text(&status["message"]));
        if !self.once(matter("phase"), said.clone()) {
            return;
        }
        match (phase, action.as_str()) {
            ("Verifying", _) => self.outcome.acted = true,
            ("Succeeded", "page") => self.outcome.paged = Some(said),
            ("Succeeded", _) => {
                let at = |field: &Value| field.as_i64().unwrap_or(0);
                let since = |at: i64| seconds(at - jiff::Timestamp::now().as_millisecond()) + self.seconds();
                let (detected, acted) = (since(at(&spec["detectedAt"])), since(at(&status["actedAt"])));
                self.outcome.healed = Some(format!(
                    "repaired {pod} in {:.1} s (detected after {detected:.1}, {action} accepted after {acted:.1})",
                    self.seconds()
                ));
            }
            _ => {}
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "minutes of milliseconds")]
fn seconds(millis: i64) -> f64 {
    millis as f64 / 1_000.0
}

/// The evaluated guards, from the record of the decision.
fn guards(decision: &str) -> Vec<String> {
    let record: Value = serde_json::from_str(decision).unwrap_or_default();
    let guards = record["guards"].as_array().into_iter().flatten();
    guards.map(|said| text(&said["guard"]).to_owned()).collect()
}
