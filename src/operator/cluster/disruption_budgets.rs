//! The disruption budgets that select a pod.

use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::{
    Api, Client,
    api::ListParams,
    core::{Selector, SelectorExt},
};
use serde_json::Value;

use super::{Failed, call::list, read_pod};

/// With more in a namespace, nothing is known.
const MOST: u32 = 500;

/// `None` if the pod is gone.
pub async fn read_disruption_budgets(
    actuator: &Client,
    namespace: &str,
    pod: &str,
) -> Result<Option<Vec<Value>>, Failed> {
    let (api, all) =
        (Api::<PodDisruptionBudget>::namespaced(actuator.clone(), namespace), ListParams::default().limit(MOST));
    let budgets = list("read the disruption budgets", MOST, api.list(&all)).await?;
    if budgets.is_empty() {
        return Ok(Some(Vec::new()));
    }
    let Some(pod) = read_pod(actuator, namespace, pod).await? else { return Ok(None) };
    let selecting = budgets.iter().filter_map(|budget| {
        let selector = Selector::try_from(budget.spec.as_ref()?.selector.clone()?).ok()?;
        selector.matches(&pod.labels).then(|| serde_json::to_value(budget).ok())?
    });
    Ok(Some(selecting.collect()))
}
