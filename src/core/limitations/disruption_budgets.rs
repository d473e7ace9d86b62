//! Disruption budgets that refuse an eviction even while all other pods are ready (Kubernetes 1.33, `eviction.go`).

use serde_json::Value;

use crate::client::text;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EvictionObstacle {
    pub message: String,
    /// Whether a pod that is not ready is evicted nevertheless. A stalled node is often ready.
    pub exempts_unready: bool,
}

/// `budgets`: those that select a pod. `replicas` stands in for the pods of a budget that has no status.
pub fn find_eviction_obstacle<'a>(
    mut budgets: impl Iterator<Item = &'a Value>,
    replicas: u64,
) -> Option<EvictionObstacle> {
    let budget = budgets.next()?;
    let (name, spec) = (text(&budget["metadata"]["name"]), &budget["spec"]);
    if let Some(other) = budgets.next().map(|other| text(&other["metadata"]["name"])) {
        let message = format!("Kubernetes evicts no pod with two PodDisruptionBudgets: delete {name} or {other}");
        return Some(EvictionObstacle { message, exempts_unready: false });
    }
    let pods = budget["status"]["expectedPods"].as_u64().filter(|pods| *pods > 0).unwrap_or(replicas);
    let count = |field: &str| {
        let share = text(&spec[field]).strip_suffix('%').and_then(|share| share.parse::<u64>().ok());
        share.map(|share| share.saturating_mul(pods).div_ceil(100)).or(spec[field].as_u64())
    };
    (pods > 0 && (count("maxUnavailable") == Some(0) || count("minAvailable") >= Some(pods))).then(|| {
        EvictionObstacle {
            message: format!("PodDisruptionBudget {name} allows no eviction: write `maxUnavailable: 1`"),
            exempts_unready: spec["unhealthyPodEvictionPolicy"] == "AlwaysAllow",
        }
    })
}
