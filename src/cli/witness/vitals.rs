//! Health and metrics of a witness.

use std::{sync::Arc, time::Duration};

use axum::{Router, extract::State, http::StatusCode, routing::get};
use mainstay_telemetry::witness::Tally;
use parking_lot::Mutex;
use prometheus_client::{
    encoding::text::encode,
    metrics::{family::Family, gauge::Gauge},
    registry::Registry,
};
use tokio::time::Instant;

/// A round takes at most 20 s.
const STUCK_AFTER: Duration = Duration::from_secs(60);
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The result of the last round.
#[derive(Debug, Default)]
pub struct Round {
    /// In Unix seconds.
    pub ended_at: i64,
    pub tallies: Vec<Tally>,
    /// Each party, and whether it has a statement that counts.
    pub parties: Vec<(String, bool)>,
    /// Why it has not seen the chain for long.
    pub blindness: Option<String>,
    pub publish_error: Option<String>,
    pub alerts: usize,
}

#[derive(Clone, Debug)]
pub struct Vitals(Arc<Mutex<(Instant, Round)>>);

impl Default for Vitals {
    fn default() -> Self {
        Self(Arc::new(Mutex::new((Instant::now(), Round::default()))))
    }
}

impl Vitals {
    pub fn note(&self, round: Round) {
        *self.0.lock() = (Instant::now(), round);
    }

    pub fn router(&self) -> Router {
        let metrics =
            async |State(vitals): State<Self>| ([("content-type", OPEN_METRICS)], vitals.encode_metrics());
        let health = async |State(vitals): State<Self>| match vitals.find_problem() {
            None => (StatusCode::OK, "ok\n".to_owned()),
            Some(problem) => (StatusCode::SERVICE_UNAVAILABLE, problem + "\n"),
        };
        Router::new().route("/healthz", get(health)).route("/metrics", get(metrics)).with_state(self.clone())
    }

    pub fn find_problem(&self) -> Option<String> {
        let (at, round) = &*self.0.lock();
        let stuck = (at.elapsed() > STUCK_AFTER).then(|| "no round has ended for a minute".to_owned());
        stuck
            .or_else(|| round.publish_error.clone())
            .or_else(|| Some(format!("blind: {}", round.blindness.as_ref()?)))
    }

    pub fn encode_metrics(&self) -> String {
        let (_, round) = &*self.0.lock();
        let mut registry = Registry::with_prefix("mainstay_witness");
        let count = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
        for (name, help, value) in [
            ("last_round_timestamp_seconds", "When the last round ended", round.ended_at),
            ("blind", "Whether it has not seen the chain for two minutes", round.blindness.is_some().into()),
            (
                "published",
                "Whether it has written its file in the last round",
                round.publish_error.is_none().into(),
            ),
            ("alerts", "Its active alerts", count(round.alerts)),
        ] {
            let gauge: Gauge = Gauge::default();
            gauge.set(value);
            registry.register(name, help, gauge);
        }
        let mut add = |name: &str, help: &str, samples: Vec<(Vec<(&'static str, String)>, i64)>| {
            let family = Family::<Vec<(&'static str, String)>, Gauge>::default();
            for (labels, value) in samples {
                family.get_or_create(&labels).set(value);
            }
            registry.register(name, help, family);
        };
        let parties =
            round.parties.iter().map(|(party, counts)| (vec![("party", party.clone())], i64::from(*counts)));
        add("party_up", "Whether a party has a statement that counts", parties.collect());
        let votes = round.tallies.iter().flat_map(|tally| {
            [("up", &tally.up), ("down", &tally.down)].map(|(claim, side)| {
                (vec![("subject", tally.subject.clone()), ("claim", claim.to_owned())], count(side.len()))
            })
        });
        add("votes", "The parties with this claim about a subject", votes.collect());
        let mut page = String::new();
        // Writing into a string cannot fail.
        let _ = encode(&mut page, &registry);
        page
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_of_a_party_is_escaped_once() {
        let vitals = Vitals::default();
        vitals.note(Round { parties: vec![("a\"b\\c\nd".to_owned(), true)], ..Round::default() });
        let page = vitals.encode_metrics();
        assert!(page.contains(r#"mainstay_witness_party_up{party="a\"b\\c\nd"} 1"#), "{page}");
    }
}
