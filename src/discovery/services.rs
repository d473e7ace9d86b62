//! The Services that follow the rotation of pods: a new one beside each policy, and later those that clients already use.
//!
//! A Service that selected by the label before its pods have it would be empty, and so would one whose new pods lack it.

use std::collections::BTreeSet;

use mainstay_core::{
    client::{items, text},
    limitations::{has_client_port, list_service_ports, names_single_pods},
    policy::is_private_port,
};
use mainstay_resources::{
    IN_ROTATION,
    policy::{Matching, Role},
};
use serde_json::{Value, json};

use super::{
    Examined, Inventory, Workload,
    examine::Component,
    inventory::WORKLOAD_KINDS,
    labels::advise_label,
    objects::name_of,
    pairs::{drives, find_pairs},
    yaml::{Resource, format_document},
};

/// What `discover --services` and `discover --patches` print.
#[derive(Debug, Default)]
pub struct ServiceChanges {
    /// Whole objects, with the label in their selectors.
    pub services: Vec<Value>,
    /// The same changes for Kustomize, and the label for pod templates that need it. Only on request.
    pub patches: Vec<Value>,
    /// Why each other Service of such a workload stays as it is.
    pub notes: Vec<String>,
    /// Whether Mainstay is about to label the pods of one of those.
    pub awaits_labels: bool,
}

impl Component<'_> {
    /// Whether it has clients, and another pod for them. A workload that selects the label would disown a pod that leaves.
    pub fn can_be_rerouted(&self) -> bool {
        self.serves_rpc() && self.workload.replicas > 1 && !self.workload.selected_by.contains_key(IN_ROTATION)
    }
}

impl Workload {
    /// With one, every Service follows the rotation.
    pub(crate) fn has_readiness_gate(&self) -> bool {
        items(&self.pod_spec["readinessGates"])
            .iter()
            .any(|gate| text(&gate["conditionType"]).starts_with("mainstay.dev/"))
    }
}

fn follows_rotation(service: &Value) -> bool {
    !service["spec"]["selector"][IN_ROTATION].is_null()
}

/// The name of a Service begins with a letter.
pub(crate) fn name_service(policy: &str, ending: &str) -> String {
    format!("{:.48}-{ending}", policy.trim_start_matches(|first: char| !first.is_ascii_alphabetic()))
}

/// `None` if its Services follow already, or if no Service could select only its pods.
pub(crate) fn write_service(
    inventory: &Inventory,
    component: &Component<'_>,
    name: &str,
    selector: &Value,
) -> Option<Resource> {
    let (workload, (port, number)) = (component.workload, component.find_api_port()?);
    if !component.can_be_rerouted()
        || workload.has_readiness_gate()
        || !selector["matchExpressions"].is_null()
        || workload.is_selected_by(inventory, IN_ROTATION)
        || !inventory.will_give_label(workload, IN_ROTATION)
    {
        return None;
    }
    let mut labels = selector["matchLabels"].clone();
    labels[IN_ROTATION] = "true".into();
    let mut service = Resource::new("Service", &workload.namespace, name);
    service.about = "Its pods that work, once the policy acts. `mainstay discover --services` does the same for the Services that you have.".into();
    service.set("selector", labels, None);
    service.set("ports", json!([{"name": "rpc", "port": number, "targetPort": port}]), None);
    Some(service)
}

/// Whether the policy of these full nodes acts, and whether it adds the label.
fn read_policy(inventory: &Inventory, workload: &Workload) -> Option<(bool, bool)> {
    let specs = inventory.list_selecting("NodeHealthPolicy", workload).map(|policy| &policy["spec"]);
    let of_nodes = specs.filter(|spec| spec["role"] == "FullNode" || spec["role"] == "Sentry");
    of_nodes
        .map(|spec| {
            (
                spec["mode"] == "Enforce" || spec["mode"] == "Approve",
                spec["remediation"]["reroute"]["addLabel"] == true,
            )
        })
        .max()
}

impl ServiceChanges {
    /// `as_patches`: whether pod templates may change too, and Services that follow already are listed.
    pub fn find(inventory: &Inventory, examined: Vec<Examined<'_>>, as_patches: bool) -> Self {
        let workloads: Vec<_> = examined.iter().map(|examined| examined.workload).collect();
        let components: Vec<_> = examined.into_iter().flat_map(|examined| examined.components).collect();
        // Without its Engine API or its signer, a pod could not recover and return.
        let pairs = find_pairs(inventory, &components)
            .into_iter()
            .filter(|pair| pair.shares_chain && pair.matching.value == Matching::Any);
        let dialled: BTreeSet<_> = pairs
            .filter_map(|pair| {
                let (user, needed) = (&components[pair.user], &components[pair.needed]);
                let node = if needed.role.value == Role::Signer {
                    user
                } else {
                    drives(user.guess.software, needed.guess.software).then_some(needed)?
                };
                Some((&node.workload.namespace, &node.workload.name))
            })
            .collect();
        let (mut changes, mut seen) = (Self::default(), BTreeSet::new());
        if workloads.iter().all(|workload| read_policy(inventory, workload).is_none()) {
            changes.notes.push("no full nodes here have a policy: check the namespace, and apply what `mainstay discover` prints first".into());
        }
        for workload in workloads
            .into_iter()
            .filter(|workload| read_policy(inventory, workload).is_some() && !workload.has_readiness_gate())
        {
            for service in inventory
                .list_selecting("Service", workload)
                .filter(|service| as_patches || !follows_rotation(service))
            {
                let (name, spec) = (format!("{}/{}", workload.namespace, name_of(service)), &service["spec"]);
                if names_single_pods(service) || !seen.insert(name.clone()) {
                    continue;
                }
                let served: Vec<_> = inventory
                    .list_served(&workload.namespace, &spec["selector"])
                    .into_iter()
                    .map(|place| &inventory.workloads[place])
                    .collect();
                let is_dialled =
                    served.iter().any(|workload| dialled.contains(&(&workload.namespace, &workload.name)));
                let mut dependent = served.iter().filter(|workload| !inventory.gives_label(workload, IN_ROTATION));
                let is_patched =
                    |workload: &Workload| as_patches && WORKLOAD_KINDS.contains(&workload.kind.as_str());
                let obstacle = changes.find_obstacle(inventory, service, &served, is_dialled).or_else(|| {
                    dependent
                        .clone()
                        .find(|workload| !is_patched(workload))
                        .map(|of| explain_dependence(inventory, of))
                });
                if let Some(why) = obstacle {
                    changes.notes.push(format!("Service {name} stays as it is: {why}"));
                } else if as_patches {
                    let label = json!({IN_ROTATION: "true"});
                    for Workload { kind, namespace, name, .. } in dependent.by_ref() {
                        let template = json!({"template": {"metadata": {"labels": label}}});
                        changes.add_patch(("apps/v1", kind), (namespace, name), &template);
                    }
                    let name = name_of(service);
                    changes.add_patch(("v1", "Service"), (&workload.namespace, name), &json!({"selector": label}));
                } else {
                    changes.services.push(add_label(service.clone()));
                }
            }
        }
        changes
    }

    /// Kustomize takes a manifest without a namespace for one of `default`.
    fn add_patch(&mut self, (version, kind): (&str, &str), (namespace, name): (&str, &str), spec: &Value) {
        let patch = json!({"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec});
        let target = json!({"kind": kind, "namespace": format!("{namespace}|default"), "name": name});
        let patch = json!({"target": target, "patch": format_document("", &patch)});
        if !self.patches.contains(&patch) {
            self.patches.push(patch);
        }
    }

    pub fn to_component(&self) -> Value {
        json!({"apiVersion": "kustomize.config.k8s.io/v1alpha1", "kind": "Component", "patches": self.patches})
    }

    pub fn format_component(&self) -> String {
        let about =
            "Commit this as mainstay/kustomization.yaml, and add `components: [mainstay]` to your kustomization.";
        format_document(about, &self.to_component())
    }

    fn find_obstacle(
        &mut self,
        inventory: &Inventory,
        service: &Value,
        served: &[&Workload],
        is_dialled: bool,
    ) -> Option<String> {
        if served.iter().map(|workload| workload.replicas).sum::<u64>() < 2 {
            return Some("it has only one pod".into());
        }
        if !has_client_port(service) {
            return Some("it has no port for clients".into());
        }
        if is_dialled && list_service_ports(service).any(|(name, number)| is_private_port(Some(name), number)) {
            return Some("a consensus client or a signer may reach its pods through it".into());
        }
        if service["metadata"]["ownerReferences"].is_array() {
            return Some("its operator would undo the change".into());
        }
        served.iter().find_map(|workload| {
            let (name, is_labelled) =
                (&workload.name, workload.labelled_pods == workload.pods.len() && !workload.pods.is_empty());
            match read_policy(inventory, workload) {
                _ if is_labelled && workload.has_label_in_template() => None,
                None => Some(format!("it also selects {name}, which has no policy for full nodes")),
                Some((false, _)) => Some(format!("write mode: Enforce into the policy of {name} first")),
                Some((_, false)) => {
                    Some(format!("write reroute: {{addLabel: true}} into the policy of {name} first"))
                }
                Some(_) if is_labelled => None,
                Some(_) => {
                    self.awaits_labels = true;
                    Some(format!("Mainstay has not labelled all pods of {name}: see `mainstay status`"))
                }
            }
        })
    }
}

fn explain_dependence(inventory: &Inventory, workload: &Workload) -> String {
    let advice = if inventory.admission_version.is_some() {
        "apply the admission policy that `mainstay discover` prints".to_owned()
    } else if WORKLOAD_KINDS.contains(&workload.kind.as_str()) {
        "this cluster has no mutating admission policies, so commit what `mainstay discover --patches` prints"
            .to_owned()
    } else {
        advise_label(workload, IN_ROTATION)
    };
    format!("new pods of {} would join it only while Mainstay runs: {advice}", workload.name)
}

/// It keeps its version, so that the API server refuses it if the Service has changed since.
fn add_label(mut service: Value) -> Value {
    (service["apiVersion"], service["spec"]["selector"][IN_ROTATION]) = ("v1".into(), "true".into());
    service
}
