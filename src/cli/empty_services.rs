//! The Services that a label of Mainstay has emptied. No policy and no operator may be left to report them.

use std::{collections::BTreeMap, sync::Arc};

use k8s_openapi::api::core::v1::{Pod, Service};
use kube::{Api, Client, ResourceExt, api::ListParams};
use mainstay_core::pod::label_admission::LABELS;
use mainstay_resources::NodeHealthPolicy;

use super::namespaces::scope_api;

/// A warning for each. `namespace`: `None` for all.
pub async fn explain_empty_services(
    client: &Client,
    namespace: Option<&str>,
    policies: &[Arc<NodeHealthPolicy>],
) -> kube::Result<Vec<String>> {
    let (cached, mut warnings) = (ListParams::default().match_any(), Vec::new());
    let services: Api<Service> = scope_api(client, namespace);
    let services = services.list(&cached).await?.items;
    for label in LABELS {
        let following = services.iter().filter(|service| !awaits_its_policy(service, policies));
        let following: Vec<_> =
            following.filter_map(|service| Some((service, read_selector(service, label)?))).collect();
        if following.is_empty() {
            continue;
        }
        let pods: Api<Pod> = scope_api(client, namespace);
        let labelled = pods.list_metadata(&cached.clone().labels(&format!("{label}=true"))).await?.items;
        for (service, selector) in following {
            let (namespace, name) = (service.namespace().unwrap_or_default(), service.name_any());
            let mut here = labelled.iter().filter(|pod| pod.metadata.namespace == service.metadata.namespace);
            if here.any(|pod| selector.iter().all(|(key, value)| pod.labels().get(key) == Some(value))) {
                continue;
            }
            let others =
                selector.iter().filter(|(key, _)| *key != label).map(|(key, value)| format!("{key}={value}"));
            let others = others.collect::<Vec<_>>().join(",");
            let pods = Api::<Pod>::namespaced(client.clone(), &namespace);
            if !others.is_empty() && !pods.list_metadata(&cached.clone().labels(&others)).await?.items.is_empty() {
                warnings.push(format!(
                    "The Service {namespace}/{name} is empty, because none of its pods has the label {label}=true. Give it \
                     to them: kubectl label pods -n {namespace} -l {others} --overwrite {label}=true"
                ));
            }
        }
    }
    Ok(warnings)
}

fn read_selector<'a>(service: &'a Service, label: &str) -> Option<&'a BTreeMap<String, String>> {
    service
        .spec
        .as_ref()?
        .selector
        .as_ref()
        .filter(|selector| selector.get(label).is_some_and(|value| value == "true"))
}

/// A Service that `discover` has printed beside a policy has no pods, and so no clients, before that policy acts.
fn awaits_its_policy(service: &Service, policies: &[Arc<NodeHealthPolicy>]) -> bool {
    let name = service.name_any();
    let of_policy = name.strip_suffix("-healthy").or(name.strip_suffix("-upstream"));
    policies.iter().any(|policy| {
        policy.metadata.namespace == service.metadata.namespace
            && policy.metadata.name.as_deref() == of_policy
            && !policy.spec.mode.acts()
    })
}
