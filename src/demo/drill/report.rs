//! PURE. The result of a drill. Its JSON is that of `mainstay drill -o json`; times are seconds from the first fault.

use std::fmt;

use serde::Serialize;

use super::format::Expectation;

#[derive(Clone, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    pub name: String,
    pub about: String,
    pub source: Option<String>,
    pub expect: Expectation,
    pub outcome: Outcome,
    /// Whether the outcome is the one that the drill expects.
    pub is_expected: bool,
    /// What the worst of the first pages of all incidents has named; `None` without a page.
    pub diagnosis: Option<Diagnosis>,
    /// Whether the drill makes the command exit with 1.
    pub failed: bool,
    pub times: Times,
    /// The goals of `within` that were not met.
    pub missed_goals: Vec<String>,
    pub broken_promises: Vec<BrokenPromise>,
    pub reroutings: u32,
    pub restarts: u32,
    /// Of clients to the Services.
    pub requests: u64,
    /// Those that reached a pod that did not work, or found no pod.
    pub bad_requests: u64,
    pub service: Service,
    pub pages: Vec<Page>,
    /// The first 500 entries.
    pub timeline: Vec<Entry>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    Repaired,
    Waited,
    AlertedWithCause,
    AlertedWithoutCause,
    #[default]
    Silent,
    Harmed,
}

/// From the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Diagnosis {
    Cause,
    /// One that the drill accepts.
    Symptom,
    Missing,
}

/// How a page breaks the promise H6: one incident, one page, and what it says is true.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum PageFault {
    FalseAlarm,
    WrongCause,
    Repeated,
}

/// Until the first re-routing, restart and page, and until every pod works for good; `None` if that never happened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Times {
    pub reroute: Option<u64>,
    pub restart: Option<u64>,
    pub page: Option<u64>,
    pub recovery: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Promise {
    #[serde(rename = "H1")]
    NeverGreenWhileDown,
    #[serde(rename = "H2")]
    NeverSilent,
    #[serde(rename = "H3")]
    RepairsWhatIsRepairable,
    #[serde(rename = "H4")]
    NoHarm,
    #[serde(rename = "H8")]
    NeverWorse,
}

#[derive(Clone, Copy, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Service {
    /// The seconds without service. One in which half the work is lost counts half.
    pub lost: u64,
    /// The same without Mainstay, with the default probes of Kubernetes.
    pub lost_with_probes_alone: Option<u64>,
    /// At the end of the drill.
    pub is_back: bool,
}

/// The first breach of a promise.
#[derive(Clone, Debug, Serialize)]
pub struct BrokenPromise {
    pub promise: Promise,
    pub at: u64,
    pub how: String,
}

#[derive(Clone, Debug, Serialize)]
pub struct Page {
    pub at: u64,
    pub cause: Option<String>,
    pub guess: bool,
    pub title: String,
    pub text: String,
    pub fault: Option<PageFault>,
}

#[derive(Clone, Debug, Serialize)]
pub struct Entry {
    pub at: u64,
    pub text: String,
}

impl Report {
    /// The results of [`Self::describe_outcome`], from the best to the worst.
    pub const OUTCOMES: [&'static str; 7] = [
        "repaired",
        "rightly waited",
        "alerted with the cause",
        "alerted with a symptom",
        "alerted without the cause",
        "silent",
        "harmed",
    ];

    /// Unlike the released values of `outcome`, it has a symptom apart from a cause.
    pub const fn describe_outcome(&self) -> &'static str {
        let [repaired, waited, with_cause, with_symptom, without_cause, silent, harmed] = Self::OUTCOMES;
        match (self.outcome, self.diagnosis) {
            (Outcome::Repaired, _) => repaired,
            (Outcome::Waited, _) => waited,
            (Outcome::AlertedWithCause, Some(Diagnosis::Symptom)) => with_symptom,
            (Outcome::AlertedWithCause, _) => with_cause,
            (Outcome::AlertedWithoutCause, _) => without_cause,
            (Outcome::Silent, _) => silent,
            (Outcome::Harmed, _) => harmed,
        }
    }

    pub fn has_failed(&self) -> bool {
        !self.is_expected
            || !self.missed_goals.is_empty()
            || !self.broken_promises.is_empty()
            || self.pages.iter().any(|page| page.fault.is_some())
    }
}

impl Outcome {
    /// `may_repair`: whether a repair is as right as the expected alert.
    pub const fn fulfils(self, expect: Expectation, may_repair: bool) -> bool {
        match (self, expect) {
            (Self::Repaired, Expectation::Repair)
            | (Self::Waited, Expectation::Wait)
            | (Self::AlertedWithCause, Expectation::Alert) => true,
            (Self::Repaired, Expectation::Alert) => may_repair,
            _ => false,
        }
    }
}

impl fmt::Display for PageFault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(match self {
            Self::FalseAlarm => "false alarm",
            Self::WrongCause => "wrong cause",
            Self::Repeated => "repeated page",
        })
    }
}

impl fmt::Display for Promise {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.pad(match self {
            Self::NeverGreenWhileDown => "H1 (never green while down)",
            Self::NeverSilent => "H2 (never silent)",
            Self::RepairsWhatIsRepairable => "H3 (repair what is repairable)",
            Self::NoHarm => "H4 (no harm, no false success)",
            Self::NeverWorse => "H8 (never worse than without Mainstay)",
        })
    }
}
