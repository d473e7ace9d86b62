//! Lets the operator's own code say what a policy would do in mode `Enforce`, on pods like those of its workload.

use std::sync::Arc;

use mainstay_core::{
    fleet::Fleet,
    limitations::{Cluster, find_eviction_obstacle, limitations, list_protection},
    plan::{DecisionContext, Hours, OwnFacts},
    policy::{Key, validate, validate_network},
    signal::{Mono, Now, Server, Wall},
    snapshot::PolicySnapshot,
};
use mainstay_resources::{
    Network, NetworkLedgerSpec, NodeHealthPolicy,
    policy::{Mode, Protection},
};
use serde_json::{Value, json};

use super::{Inventory, Workload};

const NOW: Now = Now { mono: Mono(0), wall: Wall(0), server: Server(0) };

/// With the chart's default rights and a sink. `nodes`: the pods that report the network's head; `observers`: those of its namespace.
/// `None` if either object is invalid.
pub(crate) fn predict_protection(
    inventory: &Inventory,
    workload: &Workload,
    policy: &Value,
    network: &Value,
    (nodes, observers): (u64, u64),
) -> Option<Vec<Protection>> {
    let mut network: Network = serde_json::from_value(network.clone()).ok()?;
    let mut object: NodeHealthPolicy = serde_json::from_value(policy.clone()).ok()?;
    (object.spec.mode, object.spec.joins) = (Mode::Enforce, Vec::new());
    network.spec.allowed_namespaces = vec![workload.namespace.clone()];
    let (policy, plan) = (validate(&object, &network.spec).ok()?, validate_network(&network).ok()?);
    let pods = (0..workload.replicas.clamp(1, 2))
        .map(|ordinal| serde_json::from_value(describe_pod(workload, ordinal)).ok().map(Arc::new));
    let mut fleet = Fleet::default();
    fleet.sync(vec![plan.clone()], vec![policy.clone()], &pods.collect::<Option<Vec<_>>>()?, NOW.mono, NOW.mono);
    let snapshot = PolicySnapshot::take(&fleet, &Key::of(&policy), &[], NOW)?;
    let own = OwnFacts { cache_age: 0, schema_current: true, approvals_guarded: true };
    let decisions = &DecisionContext::new(&snapshot, "", NetworkLedgerSpec::default(), Hours::default(), own, NOW);
    let budgets = inventory
        .list_selecting("PodDisruptionBudget", workload)
        .filter(|budget| budget["spec"]["selector"].is_object());
    let eviction_obstacle = find_eviction_obstacle(budgets, workload.replicas);
    let cluster = Cluster {
        decisions,
        has_sink: true,
        any_answered: true,
        nodes: nodes.try_into().ok()?,
        observers: observers.try_into().ok()?,
        service_obstacle: None,
        eviction_obstacle: eviction_obstacle.as_ref(),
        growth_obstacle: None,
        unread_chains: None,
        needs: &[],
        granted: &[],
        now: NOW.mono,
    };
    Some(list_protection(&policy, &limitations(&policy, Some(&plan), Some(&cluster)), Some(&cluster), false))
}

fn describe_pod(workload: &Workload, ordinal: u64) -> Value {
    let name = format!("{}-{ordinal}", workload.name);
    let kind = if workload.kind == "Deployment" { "ReplicaSet" } else { &workload.kind };
    let owner =
        json!({"apiVersion": "apps/v1", "kind": kind, "name": workload.name, "uid": "owner", "controller": true});
    let owners = Vec::from_iter((workload.kind != "Pod").then_some(owner));
    let mut pod = json!({"spec": workload.pod_spec, "status": {"phase": "Running"}, "metadata": {"name": name, "uid": name,
        "namespace": workload.namespace, "labels": workload.labels, "ownerReferences": owners}});
    normalise(&mut pod);
    pod
}

/// As the API server would store what a chart has rendered. Resources may be numbers there, and decide nothing here.
fn normalise(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(normalise),
        Value::Object(fields) => {
            fields.retain(|name, field| !field.is_null() && name != "resources");
            fields.values_mut().for_each(normalise);
        }
        _ => {}
    }
}
