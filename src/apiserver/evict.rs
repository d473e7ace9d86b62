//! PURE. Evictions: disruption budgets are computed for each request.
//!
//! Follows `pkg/registry/core/pod/storage/eviction.go` and `pkg/controller/disruption` of Kubernetes 1.36.

use serde_json::{Value, json};

use super::{
    cluster::{Cluster, Place},
    fields::{is_ending, says, text},
    refusal::Refusal,
    select::selects,
};

/// Refuses an eviction that a disruption budget does not allow.
pub(super) fn check(cluster: &Cluster, at: &Place) -> Result<(), Refusal> {
    let pod = cluster.get(at)?;
    // A pod that is not running, or is being deleted, is not protected by a budget.
    if is_ending(pod) || pod["status"]["phase"] != "Running" {
        return Ok(());
    }
    let budgets = "poddisruptionbudgets.policy".into();
    let budgets = cluster.store.list(&budgets, &at.namespace).map(|(_, budget)| budget);
    let mut budgets = budgets.filter(|budget| selects(&budget["spec"]["selector"], pod));
    let Some(budget) = budgets.next() else { return Ok(()) };
    if budgets.next().is_some() {
        let message =
            "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.";
        return Err(Refusal::new(500, "InternalError", message));
    }
    let pods = cluster.store.list(&at.kind.resource, &at.namespace).map(|(_, pod)| pod);
    let selected: Vec<_> = pods.filter(|pod| selects(&budget["spec"]["selector"], pod)).collect();
    let healthy = selected.iter().filter(|pod| is_healthy(pod)).count();
    let needed = needed(&budget["spec"], selected.len());
    // The eviction of an unhealthy pod does not reduce the number of healthy ones.
    if healthy > needed || (healthy == needed && !is_healthy(pod)) {
        return Ok(());
    }
    let name = text(&budget["metadata"]["name"]);
    let cause = format!("The disruption budget {name} needs {needed} healthy pods and has {healthy} currently");
    let message = "Cannot evict pod as it would violate the pod's disruption budget.";
    Err(Refusal::new(429, "TooManyRequests", message)
        .with(json!({"causes": [{"reason": "DisruptionBudget", "message": cause}]})))
}

fn is_healthy(pod: &Value) -> bool {
    says(pod, "Ready") && pod["metadata"]["deletionTimestamp"].is_null()
}

/// How many of `all` pods must stay healthy. Percentages are rounded up for both fields.
fn needed(spec: &Value, all: usize) -> usize {
    let count = |value: &Value| match value {
        Value::String(share) => {
            let share: usize = share.trim_end_matches('%').parse().ok()?;
            Some((all * share).div_ceil(100))
        }
        value => usize::try_from(value.as_u64()?).ok(),
    };
    match (count(&spec["minAvailable"]), count(&spec["maxUnavailable"])) {
        (Some(least), _) => least,
        (None, Some(most)) => all.saturating_sub(most),
        (None, None) => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disruption_budget_is_a_number_or_a_percentage() {
        let needed = |spec: Value| needed(&spec, 5);
        assert_eq!(needed(json!({"minAvailable": 2})), 2);
        assert_eq!(needed(json!({"minAvailable": "50%"})), 3);
        assert_eq!(needed(json!({"maxUnavailable": 1})), 4);
        assert_eq!(needed(json!({"maxUnavailable": "30%"})), 3);
        assert_eq!(needed(json!({})), 0);
    }
}
