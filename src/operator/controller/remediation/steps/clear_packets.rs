//! `POST /clear_packets` of Hermes' REST API (`relayer-rest/src/server.rs`, 1.13). It reaches only the workers that exist,
//! so its answer does not show that anything is relayed.

use std::time::Duration;

use mainstay_core::remediation::Outcome;
use mainstay_net::Deadline;
use serde_json::{Value, json};

use super::RunningRemediation;

const ANSWERS_WITHIN: Duration = Duration::from_secs(5);
const LONGEST_ANSWER: usize = 16 * 1024;

pub(super) async fn act(running: &RunningRemediation<'_>) -> Outcome {
    let advice = "enable [rest] in Hermes' configuration, on the pod's address";
    running.requested(clear(running).await.map_err(|why| format!("{why}: {advice}")))
}

async fn clear(running: &RunningRemediation<'_>) -> Result<(), String> {
    let step = running.snapshot().and_then(|snapshot| snapshot.policy.escalation.clear_packets.clone());
    let (step, pod) = step.zip(running.cached_pod()).ok_or("the pod or its policy is gone")?;
    let url = running.ctx.pod_url(&pod, &step.port).map_err(|why| why.to_string())? + "/clear_packets";
    let answer = running.ctx.probes.post(&url, &json!({}), Deadline::within(ANSWERS_WITHIN), LONGEST_ANSWER).await;
    let answer = answer.map_err(|why| why.to_string())?;
    let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
    if body["status"] == "success" { Ok(()) } else { Err(format!("HTTP {} without success", answer.status)) }
}
