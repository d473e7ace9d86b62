//! Which policies select a pod.

use k8s_openapi::api::core::v1::Pod;
use kube::{
    Api, Client, ResourceExt,
    api::ListParams,
    core::{Selector, SelectorExt},
};
use mainstay_core::pod::PodView;
use mainstay_resources::NodeHealthPolicy;

use super::terminal::in_lines;

/// The policies of the pod's namespace.
pub struct Selection {
    pub selecting: Vec<NodeHealthPolicy>,
    pub others: Vec<NodeHealthPolicy>,
}

pub async fn find_policies(client: &Client, pod: &Pod) -> kube::Result<Selection> {
    let policies = Api::<NodeHealthPolicy>::namespaced(client.clone(), &pod.namespace().unwrap_or_default());
    let policies = policies.list(&ListParams::default()).await?.into_iter().map(in_lines);
    let (selecting, others) =
        policies.partition(|policy| parse_selector(policy).is_some_and(|selector| selector.matches(pod.labels())));
    Ok(Selection { selecting, others })
}

/// Not by the validated policy: one that is invalid, or whose Network is missing, is the very reason that nothing happens.
pub fn parse_selector(policy: &NodeHealthPolicy) -> Option<Selector> {
    Selector::try_from(policy.spec.selector.clone()).ok()
}

/// The pod as the operator sees it.
pub fn to_view(pod: &Pod) -> Result<PodView, String> {
    let view = serde_json::to_value(pod).and_then(serde_json::from_value);
    view.map_err(|error| format!("failed to read pod {}: {error}", pod.name_any()))
}
