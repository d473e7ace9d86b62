//! Writes the policy of one component.

use std::collections::BTreeSet;

use mainstay_core::{client::Software, policy::preset};
use mainstay_resources::policy::{Matching, Role};
use serde_json::{Map, Value, json};

use super::{
    examine::{Component, Endpoint},
    pairs::Pair,
    subjects::Subject,
    yaml::Resource,
};

/// The limit of `needs` and of `joins`.
pub(crate) const MOST_PARTNERS: usize = 8;

/// `steps`: those beside the preset's.
pub(crate) fn write_policy(
    Subject { component, name, .. }: &Subject<'_>,
    network: &str,
    selector: Value,
    steps: Map<String, Value>,
) -> Resource {
    let (workload, software, role) = (component.workload, component.guess.software, component.role.value);
    let mut policy = Resource::new("NodeHealthPolicy", &workload.namespace, name);
    policy.about = format!("{} {}: {}", workload.kind, workload.name, component.guess.name_software());
    policy.set("network", network.into(), component.chains.as_ref().and_then(|chains| chains.guess.as_deref()));
    policy.set("role", json!(role), component.role.guess.as_deref());
    policy.set("selector", selector, None);
    policy.set("mode", "Observe".into(), None);
    let data = component.list_ephemeral_data();
    if !data.disposable.is_empty() {
        let names = data.disposable.iter().map(|volume| volume.name.as_str());
        policy.set(
            "disposableVolumes",
            names.collect(),
            Some("it fetches its data at every start, so a step may drop them"),
        );
    }
    write_steps(&mut policy, component, steps);
    // By this name it replaces the source of the preset.
    let main =
        preset(software.family(), role).sources.first().map_or_else(|| "metrics".into(), |of| of.name.clone());
    let write = |software: Software, name: &str, of: &Endpoint| {
        software.write_source(name, &of.port.value, of.is_metrics, of.path)
    };
    let is_described = component.write_sources_of_client(&mut policy);
    if let Some(port) = component.find_api_without_metrics() {
        policy.push("telemetry", json!({"name": main, "hermes": {"port": port}}), None);
    } else if let Some(endpoint) = component.endpoint.as_ref().filter(|_| !is_described) {
        let (mut source, rest) =
            (write(software, &main, endpoint), component.rest.clone().or_else(|| component.guess_rest()));
        if let Some(rest) = &rest {
            source["cometbft"]["rest"] = json!(rest.value);
        }
        policy.push("telemetry", source, endpoint.port.guess.clone().or_else(|| rest?.guess).as_deref());
    }
    if let Some(endpoint) = &component.validator_client {
        policy.push(
            "telemetry",
            write(Software::ValidatorClient, "validator-client", endpoint),
            endpoint.port.guess.as_deref(),
        );
    }
    policy
}

/// Those of the preset, where one of them needs a setting.
fn write_steps(policy: &mut Resource, component: &Component<'_>, further: Map<String, Value>) {
    let (workload, role) = (component.workload, component.role.value);
    let adds_label =
        component.can_be_rerouted() && !workload.has_readiness_gate() && !workload.has_label_in_template();
    if !adds_label && further.is_empty() {
        return;
    }
    let mut steps = Value::Object(further);
    (steps["restart"], steps["page"]) = (json!({}), json!({}));
    if matches!(role, Role::FullNode | Role::Sentry) {
        steps["reroute"] = if adds_label { json!({"addLabel": true}) } else { json!({}) };
    }
    policy.set("remediation", steps, None);
}

/// `pairs`: its own.
pub(crate) fn write_needs(policy: &mut Resource, pairs: &[Pair], user: &Subject<'_>, subjects: &[Subject<'_>]) {
    let mut written = BTreeSet::from([&user.name]);
    for Pair { needed, matching, .. } in pairs {
        let Subject { component, name, place: (chain, namespace), .. } = &subjects[*needed];
        let is_alike = |other: &&Subject<'_>| {
            other.component.guess.software == component.guess.software && other.place.0 == *chain
        };
        let alike = pairs.iter().map(|pair| &subjects[pair.needed]).filter(is_alike);
        // With a fallback, the failure of one of them explains nothing.
        if alike.count() > 1 && matching.value != Matching::SamePod {
            policy.remark(&format!("it uses {name} among others, so that is no need"));
        } else if *namespace != user.place.1 {
            policy.remark(&format!("it uses {namespace}/{name}, and `needs` reach no other namespace"));
        } else if written.len() <= MOST_PARTNERS && written.insert(name) {
            policy.push("needs", json!({"policy": name, "match": matching.value}), matching.guess.as_deref());
        }
    }
}
