//! The metrics that show the work of a validator or a signer.

use mainstay_resources::{ClientWork, Duration, WorkCounter};
use serde::{Deserialize, Serialize};

use super::{MetricQuery, PLACE};
use crate::{
    policy::{Policy, Problem, Source, SourceKind},
    signal::Signal,
};

const LONGEST: u64 = 6 * 3_600_000;

/// Times are milliseconds. A query that was not written is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct WorkMetrics {
    pub counters: Vec<Counter>,
    within: Option<u64>,
    pub start_delay: u64,
    pub rotates: bool,
    pub head: MetricQuery,
    pub beacon_node_fails: MetricQuery,
    pub unready: MetricQuery,
    pub has_quorum: bool,
    pub threshold: MetricQuery,
    #[serde(default, skip_serializing_if = "MetricQuery::is_empty")]
    pub signature_age: MetricQuery,
    pub members: Vec<MetricQuery>,
    pub member_label: String,
    pub own_label: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Counter {
    pub value: MetricQuery,
    /// Whether that is the time since the last signature, and not their number.
    pub is_age: bool,
    pub duties: MetricQuery,
    pub progress: MetricQuery,
}

fn refuse(field: &str, help: &str) -> Problem {
    Problem::new(format!("{PLACE}.work.{field}"), help)
}

fn parse(field: &str, text: Option<&String>) -> Result<MetricQuery, Problem> {
    let parsed = text.map_or_else(|| Some(MetricQuery::default()), |text| MetricQuery::parse(text));
    parsed.ok_or_else(|| {
        refuse(
            field,
            r#"name a metric as in votes_total{kind="own"}; besides that, only `or` and `== 1` are understood"#,
        )
    })
}

impl Counter {
    fn validate((index, written): (usize, &WorkCounter)) -> Result<Self, Problem> {
        let (place, is_age) = (format!("counters[{index}]"), written.age.is_some());
        if is_age == written.rises.is_some() {
            return Err(refuse(&place, "write either rises or age"));
        }
        Ok(Self {
            value: parse(&place, written.rises.as_ref().or(written.age.as_ref()))?,
            is_age,
            duties: parse(&format!("{place}.while"), written.r#while.as_ref())?,
            progress: parse(&format!("{place}.with"), written.with.as_ref())?,
        })
    }
}

impl WorkMetrics {
    pub(super) fn validate(written: &ClientWork) -> Result<Self, Problem> {
        let quorum = written.quorum.clone().unwrap_or_default();
        let work = Self {
            counters: written.counters.iter().enumerate().map(Counter::validate).collect::<Result<_, _>>()?,
            within: written.within.map(Duration::as_millis),
            start_delay: written.start_delay.map_or(0, Duration::as_millis),
            rotates: written.rotates == Some(true),
            head: parse("head", written.head.as_ref())?,
            beacon_node_fails: parse("beaconNodeFails", written.beacon_node_fails.as_ref())?,
            unready: parse("unready", written.unready.as_ref())?,
            has_quorum: written.quorum.is_some(),
            threshold: parse("quorum.threshold", quorum.threshold.as_ref())?,
            signature_age: parse("quorum.signatureAge", quorum.signature_age.as_ref())?,
            members: quorum
                .members
                .iter()
                .map(|text| parse("quorum.members", Some(text)))
                .collect::<Result<_, _>>()?,
            member_label: quorum.member_label.unwrap_or_default(),
            own_label: quorum.own_label.unwrap_or_default(),
        };
        if work.counters.is_empty() {
            Err(refuse("counters", "write at least one, such as {rises: votes_total, while: is_validator}"))
        } else if !(10_000..=LONGEST).contains(&work.longest_pause(0)) || work.start_delay > LONGEST {
            Err(refuse("within", "write 10s to 6h, and at most 6h for startDelay"))
        } else if !work.members.is_empty() && (work.member_label.is_empty() || work.own_label.is_empty()) {
            Err(refuse("quorum", "members needs memberLabel and ownLabel, or a member would count itself"))
        } else {
            Ok(work)
        }
    }

    pub fn longest_pause(&self, block_time: u64) -> u64 {
        self.within.unwrap_or_else(|| block_time.saturating_mul(3).max(15_000))
    }

    pub fn list_signals(&self) -> impl Iterator<Item = Signal> {
        let queries = [
            (Signal::Head, &self.head),
            (Signal::BeaconNodes, &self.beacon_node_fails),
            (Signal::SignerAnswers, &self.unready),
        ];
        let duties = self.counters.iter().map(|counter| (Signal::Signing, &counter.duties));
        queries.into_iter().chain(duties).filter(|(_, query)| !query.0.is_empty()).map(|(signal, _)| signal)
    }

    pub fn find(sources: &[Source]) -> Option<&Self> {
        sources.iter().find_map(|source| match &source.kind {
            SourceKind::Work { metrics, .. } => Some(&**metrics),
            _ => None,
        })
    }
}

impl Policy {
    /// Whether its targets are judged by counters of their own.
    pub fn counts_work(&self) -> bool {
        WorkMetrics::find(&self.sources).is_some()
    }

    /// Whether it or its client says that its targets sign as members of a quorum.
    pub fn has_quorum(&self) -> bool {
        self.limits.quorum.is_some() || WorkMetrics::find(&self.sources).is_some_and(|work| work.has_quorum)
    }
}
