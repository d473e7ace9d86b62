//! The disruption budgets that select a pod.

use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::{
    Api, Client,
    api::ListParams,
    core::{Selector, SelectorExt},
};
use mainstay_core::pod::PodView;
use serde_json::Value;

use super::{Failed, call::list};

/// With more in a namespace, nothing is known.
const MOST: u32 = 500;

pub async fn read_disruption_budgets(actuator: &Client, pod: &PodView) -> Result<Vec<Value>, Failed> {
    let api: Api<PodDisruptionBudget> = Api::namespaced(actuator.clone(), &pod.namespace);
    let budgets = list("read the disruption budgets", MOST, api.list(&ListParams::default().limit(MOST))).await?;

    let selecting = budgets.iter().filter_map(|budget| {
        let selector = Selector::try_from(budget.spec.as_ref()?.selector.clone()?).ok()?;
        selector.matches(&pod.labels).then(|| serde_json::to_value(budget).ok())?
    });
    Ok(selecting.collect())
}
