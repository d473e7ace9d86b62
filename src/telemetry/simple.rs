//! Services with a single health endpoint: Web3Signer, Hermes, Chainlink.

use std::collections::BTreeMap;

use mainstay_core::{
    policy::{CHAINLINK, FAILING_CHECKS, HERMES, WEB3SIGNER},
    signal::{Mono, Position, Signal, Unit, Value, float, text::excerpt},
};
use mainstay_net::Answer;
use serde::Deserialize;

use super::{
    ask::{AskError, Endpoint, Session, document},
    exposition::{self, Format, Series},
    report::{Report, flag},
    scrape::PAGE_CAP,
    source::{Asked, Node},
};

/// Milliseconds.
const AFTER_REFUSAL: u64 = 300_000;
const SLASHING_DATABASE: &str = "slashing-protection-db-health-check";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Api {
    /// Web3Signer 24.x: `/upcheck` decides reachability, `/healthcheck` reports the state of its database and keys.
    /// HTTP 412 to a signing request is a refusal, not a failure; no signing request is sent here.
    Web3Signer,
    /// Hermes 1.10 and later: `/state` lists its workers.
    Hermes,
    /// Chainlink 2.x: `/health` lists its checks. Its developers deliberately offer no liveness check.
    Chainlink,
}

/// A service with one health endpoint.
#[derive(Clone, Debug)]
pub struct Simple {
    endpoint: Endpoint,
    api: Api,
    /// After a refusal, when Chainlink is asked for its metrics again.
    metrics_at: Mono,
}

#[derive(Deserialize)]
struct Health {
    status: String,
    #[serde(default)]
    checks: Vec<HealthCheck>,
}

#[derive(Deserialize)]
struct HealthCheck {
    #[serde(default)]
    id: String,
}

#[derive(Deserialize)]
struct State {
    status: String,
    result: Workers,
}

#[derive(Deserialize)]
struct Workers {
    workers: BTreeMap<String, Vec<serde::de::IgnoredAny>>,
}

#[derive(Deserialize)]
struct Checks {
    data: Vec<Check>,
}

#[derive(Deserialize)]
struct Check {
    attributes: Attributes,
}

#[derive(Deserialize)]
struct Attributes {
    status: String,
}

impl Simple {
    pub const fn new(endpoint: Endpoint, api: Api) -> Self {
        Self { endpoint, api, metrics_at: Mono(0) }
    }

    /// Its health checks pass without heads. The metrics need a token if `Prometheus.AuthToken` is set.
    async fn read_chainlink_heads(&mut self, session: &Session<'_>, report: &mut Report<'_>) {
        let now = report.clock.mono();
        if now < self.metrics_at {
            return;
        }
        let Ok(page) = session.fetch_up_to("/metrics", PAGE_CAP).await else { return };
        if page.status != 200 {
            self.metrics_at = now.plus(AFTER_REFUSAL);
            return;
        }
        exposition::read(&page.body, Format::Text, &mut |series: &Series<'_>| {
            let chain =
                (series.name() == "head_tracker_current_head").then(|| series.labels.get("evmChainID")).flatten();
            let head = || float::value(series.value(), Unit::Height).ok()?.whole();
            let position = chain.and_then(|chain| Some((excerpt(chain.as_bytes()), Position::Height(head()?))));
            report.reported.positions.extend(position);
        });
    }

    pub(super) const fn set_timeout(&mut self, timeout: std::time::Duration) {
        self.endpoint.timeout = timeout;
    }

    const fn question(&self) -> &'static str {
        match self.api {
            Api::Web3Signer => "/upcheck",
            Api::Hermes => "/state",
            Api::Chainlink => "/health",
        }
    }

    /// The signal in the answer, if it has one.
    fn read(&self, answer: &Answer) -> Result<Option<(Signal, Value)>, AskError> {
        let wrong = || Err(AskError::invalid(&format!("HTTP {}", answer.status)));
        match self.api {
            Api::Web3Signer if answer.status == 200 && answer.body.trim_ascii() == b"OK" => Ok(None),
            Api::Web3Signer if answer.status == 200 => Err(AskError::invalid("the body is not \"OK\"")),
            Api::Hermes if answer.status == 200 => {
                let state: State = document(&answer.body)?;
                if state.status != "success" {
                    return Err(AskError::invalid(&format!("status {}", state.status)));
                }
                let packets = state.result.workers.get("Packet").map_or(0, Vec::len);
                Ok(Some((Signal::RelayWorkers, Value::Whole(packets as u64))))
            }
            // HTTP 207 (503 before 2.8) means that a check fails; the document says which.
            Api::Chainlink if matches!(answer.status, 200 | 207 | 503) => {
                let checks: Checks = document(&answer.body)?;
                let failing = checks.data.iter().filter(|check| check.attributes.status != "passing").count();
                Ok(Some((FAILING_CHECKS, Value::Whole(failing as u64))))
            }
            Api::Web3Signer | Api::Hermes | Api::Chainlink => wrong(),
        }
    }
}

impl Node for Simple {
    fn about(&self) -> (&'static [Signal], &Endpoint) {
        (
            match self.api {
                Api::Web3Signer => WEB3SIGNER,
                Api::Hermes => HERMES,
                Api::Chainlink => CHAINLINK,
            },
            &self.endpoint,
        )
    }

    async fn ask(&mut self, session: &Session<'_>, report: &mut Report<'_>, _asks: &[u64]) -> Asked {
        let answer = session.fetch(self.question()).await?;
        let (value, latency) = (self.read(&answer)?, answer.latency);
        report.answered(latency);
        if let Some((signal, value)) = value {
            report.set(signal, value);
        }
        if self.api == Api::Chainlink {
            self.read_chainlink_heads(session, report).await;
        }
        if self.api == Api::Web3Signer {
            let health = session.fetch("/healthcheck").await.and_then(|answer| match answer.status {
                200 | 503 => document::<Health>(&answer.body),
                404 => Err(AskError::unsupported()),
                status => Err(AskError::invalid(&format!("HTTP {status}"))),
            });
            // Only a signer with slashing protection has this check (26.4.2, `Eth2Runner.run`). Without its database it signs
            // no attestation and no block.
            let is_protected = |health: &Health| health.checks.iter().any(|check| check.id == SLASHING_DATABASE);
            report.reported.has_slashing_protection = health.as_ref().ok().map(is_protected);
            report.report(Signal::SignerAnswers, health, |health| flag(health.status == "UP"));
        }
        Ok(())
    }
}
