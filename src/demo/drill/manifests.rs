//! PURE. The objects of a drill's cluster.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use mainstay_apiserver::controllers::node_set_definition;
use mainstay_resources::{DeclaredUpgrade, IN_ROTATION, PREPARE_CONTAINER, SERVING};
use serde_json::{Value, json};

use super::{
    fault::Fault,
    format::{Drill, Network, Owner, Workload},
    upgrade::FIRST_IMAGE,
};
use crate::{chain::Software, virtual_time::SINK};

const OP_NODE_RPC: u64 = 9545;
const NETWORK: &str = "drill";
/// The label that distinguishes the pods of a standby from those of its primary.
pub(super) const INSTANCE: &str = "instance";
/// Ends the name of the Service that selects the upstream.
pub(super) const UPSTREAM: &str = "-upstream";
const VALIDATOR_METRICS: u64 = 5064;
/// Fields of a policy's spec.
pub(super) const SET_BY_THE_DRILL: [&str; 4] = ["network", "role", "selector", "notify"];

pub(super) fn machine_of(pod: &str) -> String {
    format!("machine-{pod}")
}

/// Where the next pod goes when a machine has a fault.
pub(super) fn spare_machine_of(pod: &str) -> String {
    format!("spare-machine-{pod}")
}

pub(super) fn claim_of(pod: &str) -> String {
    format!("data-{pod}")
}

pub(super) fn host_of(reference: &str) -> String {
    format!("{reference}.test")
}

/// All but the workloads and what belongs to them. `zero`: the drill's time 0.
pub(super) fn cluster(drill: &Drill, zero: Timestamp) -> Vec<Value> {
    let namespaces: BTreeSet<_> = drill.workloads.iter().map(|workload| workload.namespace.as_str()).collect();
    let mut objects: Vec<_> = namespaces
        .iter()
        .map(|name| json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}))
        .collect();
    if drill.workloads.iter().any(|workload| workload.owner == Owner::Operator) {
        objects.push(node_set_definition());
    }
    let pods = drill.workloads.iter().flat_map(Workload::pod_names);
    let mut machines: BTreeSet<_> = pods.map(|pod| machine_of(&pod)).collect();
    machines.extend(targets_with(drill, Fault::is_of_the_machine).map(|pod| spare_machine_of(&pod)));
    objects.extend(
        machines.iter().map(|name| json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}})),
    );
    objects.extend(drill.networks().map(|each| network(&each, &namespaces, drill.plans_an_upgrade(), zero)));
    objects
}

pub(super) fn name_of(network: &Network) -> String {
    format!("{}{NETWORK}", network.prefix)
}

fn network(network: &Network, namespaces: &BTreeSet<&str>, has_rest: bool, zero: Timestamp) -> Value {
    let references = network.reference_names().into_iter();
    let mut spec = json!(network.own_spec);
    let reference = |name: String| {
        let url = format!("http://{}", host_of(&name));
        if has_rest { json!({"name": name, "url": url, "rest": url}) } else { json!({"name": name, "url": url}) }
    };
    spec["references"] = references.map(reference).collect();
    let declared = network.upgrades.iter().map(|of| {
        let time = of.at.and_then(|at| zero.checked_add(SignedDuration::from_millis(at.try_into().ok()?)).ok());
        json!(DeclaredUpgrade {
            name: of.name.clone(),
            image: of.image.clone(),
            replaces: None,
            height: None,
            time: time.map(Time)
        })
    });
    spec["declaredUpgrades"] = declared.collect();
    spec["blocks"] = json!(network.timing());
    if let Some(client) = &network.client {
        spec["client"] = json!(client);
    }
    (spec["family"], spec["chainId"]) = (json!(network.family()), json!(network.chain_id()));
    (spec["blockTime"], spec["allowedNamespaces"]) = (json!(network.block_time()), json!(namespaces));
    json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "Network", "metadata": {"name": name_of(network)}, "spec": spec})
}

/// A workload with its Service and its policy.
pub(super) fn installation(drill: &Drill, workload: &Workload) -> Vec<Value> {
    let policy = workload.is_watched().then(|| policy(drill, workload));
    if workload.same_pod {
        return policy.into_iter().collect();
    }
    let mut labels = json!({"app": workload.name});
    let mut objects = Vec::new();
    if workload.has_service() {
        labels[IN_ROTATION] = json!("true");
        objects.push(json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata(workload),
            "spec": {"selector": labels}}));
    }
    if workload.has_upstream() {
        labels[SERVING] = json!("true");
        objects.push(json!({"apiVersion": "v1", "kind": "Service",
            "metadata": {"name": workload.name.clone() + UPSTREAM, "namespace": workload.namespace},
            "spec": {"selector": {"app": workload.name, SERVING: "true"}}}));
    }
    let containers = drill.workloads.iter().filter(|of| of.owner_name() == workload.name).map(|of| {
        let (name, image) = if of.same_pod { ("execution", "execution:1.0") } else { ("node", FIRST_IMAGE) };
        // Only a container whose digest is known can be restarted alone.
        let image = if drill.has_own_key(of) && of.owner == Owner::Deployment {
            format!("{image}@sha256:0a")
        } else {
            image.into()
        };
        let mut container = json!({"name": name, "image": image, "ports": ports(drill, of), "args": of.args,
            "terminationMessagePolicy": if drill.has_default_rights { "File" } else { "FallbackToLogsOnError" }});
        if drill.keeps_probes {
            container["livenessProbe"] =
                super::default_probes::describe_probe(&container["ports"][0]["containerPort"]);
        }
        container
    });
    let sidecars = workload
        .sidecars
        .iter()
        .enumerate()
        .map(|(index, image)| json!({"name": format!("sidecar-{index}"), "image": image}));
    let mut pod = json!({"containers": containers.chain(sidecars).collect::<Vec<_>>()});
    if !workload.args.is_empty() || !workload.sidecars.is_empty() {
        // A signing state outlasts its pod, wherever the arguments put it.
        pod["volumes"] = json!([{"name": "state", "flexVolume": {"driver": "simulated"}}]);
        for container in pod["containers"].as_array_mut().into_iter().flatten() {
            container["volumeMounts"] = json!([{"name": "state", "mountPath": "/"}]);
        }
    }
    let has = |fault: fn(&Fault) -> bool| {
        targets_with(drill, fault).any(|target| workload.pod_names().contains(&target))
    };
    let prepares = drill.report_of(workload).methods.is_some_and(|methods| !methods.is_empty());
    let inits = [("download", has(|of| *of == Fault::Initializing {})), (PREPARE_CONTAINER, prepares)];
    let inits: Vec<_> =
        inits.iter().filter(|of| of.1).map(|of| json!({"name": of.0, "image": "simulated"})).collect();
    if !inits.is_empty() {
        pod["initContainers"] = json!(inits);
    }
    if has(|of| matches!(of, Fault::NeedsMemory { .. })) || workload.step("memory").is_some() {
        pod["containers"][0]["resources"] = json!({"limits": {"memory": workload.memory}});
    }
    let mut owner = owner(workload);
    owner["spec"] = json!({"replicas": workload.pods, "selector": {"matchLabels": {"app": workload.name}},
        "template": {"metadata": {"labels": labels}, "spec": pod}});
    if workload.owner != Owner::Deployment {
        owner["spec"]["podManagementPolicy"] = json!("Parallel");
    }
    if workload.owner == Owner::StatefulSet && workload.step("rollout").is_some() {
        owner["spec"]["updateStrategy"] = json!({"type": "OnDelete"});
    }
    let swaps = workload.data_sources().any(|source| source.get("snapshot").is_some());
    let fills = has(|fault| matches!(fault, Fault::DiskFills { .. }));
    let needs_disk = fills || swaps || workload.step("grow").is_some() || !workload.claim.is_empty();
    if needs_disk && workload.owner == Owner::StatefulSet {
        owner["spec"]["volumeClaimTemplates"] =
            json!([{"metadata": {"name": "data"}, "spec": claim_template(workload)}]);
        objects.extend(
            workload
                .pod_names()
                .iter()
                .filter(|_| swaps)
                .map(|pod| snapshot(workload, pod, &format!("snapshot-of-{pod}"))),
        );
    }
    if let Some(name) = workload.standby() {
        let mut standby = owner.clone();
        (standby["metadata"]["name"], standby["spec"]["replicas"]) = (json!(name), json!(0));
        for (object, name) in [(&mut owner, workload.name.as_str()), (&mut standby, name)] {
            object["spec"]["selector"]["matchLabels"][INSTANCE] = json!(name);
            object["spec"]["template"]["metadata"]["labels"][INSTANCE] = json!(name);
        }
        objects.push(standby);
    }
    objects.push(owner);
    objects.extend(policy);
    objects
}

fn claim_template(workload: &Workload) -> Value {
    json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": workload.disk}}})
}

fn first_claim_spec(workload: &Workload) -> Value {
    let mut spec = claim_template(workload);
    for (field, value) in &workload.claim {
        spec[field] = value.clone();
    }
    spec
}

/// Those that differ from the template, and so are there before the workload.
pub(super) fn first_claims(workload: &Workload) -> Vec<Value> {
    let claim = |pod: &String| {
        json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": first_claim_spec(workload),
            "metadata": {"name": claim_of(pod), "namespace": workload.namespace}})
    };
    workload.pod_names().iter().filter(|_| !workload.claim.is_empty()).map(claim).collect()
}

/// With the labels that the policy's source asks for.
pub(super) fn snapshot(workload: &Workload, pod: &str, name: &str) -> Value {
    let labels = workload.data_sources().find_map(|source| source["snapshot"].get("matchLabels"));
    json!({"apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshot",
        "metadata": {"name": name, "namespace": workload.namespace, "labels": labels.unwrap_or(&json!({}))},
        "spec": {"source": {"persistentVolumeClaimName": claim_of(pod)}},
        "status": {"readyToUse": true, "restoreSize": first_claim_spec(workload)["resources"]["requests"]["storage"]}})
}

/// The object that has the pod template, without its spec.
pub(super) fn owner(workload: &Workload) -> Value {
    let (version, kind) = match workload.owner {
        Owner::StatefulSet => ("apps/v1", "StatefulSet"),
        Owner::Deployment => ("apps/v1", "Deployment"),
        Owner::Operator => ("operator.example.org/v1", "NodeSet"),
    };
    json!({"apiVersion": version, "kind": kind, "metadata": metadata(workload)})
}

pub(super) fn policy(drill: &Drill, workload: &Workload) -> Value {
    let network = name_of(&drill.network_of(workload));
    let mut spec = json!({"network": network, "role": workload.role, "mode": "Enforce", "notify": [SINK],
        "selector": {"matchLabels": {"app": workload.owner_name()}}});
    if workload.software(&drill.network) == Software::OpNode {
        spec["telemetry"] = json!([{"name": "rpc", "opNode": {"port": OP_NODE_RPC}}]);
    }
    if workload.is_validator_client() {
        spec["telemetry"] =
            json!([{"name": "rpc", "scrape": {"port": VALIDATOR_METRICS, "reads": "EthereumValidator"}}]);
    }
    for (field, value) in &workload.policy {
        spec[field] = value.clone();
    }
    json!({"apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy", "metadata": metadata(workload), "spec": spec})
}

fn metadata(workload: &Workload) -> Value {
    json!({"name": workload.name, "namespace": workload.namespace})
}

fn targets_with(drill: &Drill, fault: fn(&Fault) -> bool) -> impl Iterator<Item = String> {
    drill.events.iter().filter(move |event| fault(&event.fault)).flat_map(|event| drill.targets_of(event))
}

/// The usual port of the software, and every port that the policy names.
fn ports(drill: &Drill, workload: &Workload) -> Vec<Value> {
    let usual = match workload.software(&drill.network) {
        Software::CometBft { .. } | Software::Signer | Software::Described => 26657,
        Software::Geth | Software::Besu => 8545,
        Software::Lighthouse => 5052,
        Software::OpNode => OP_NODE_RPC,
        Software::ValidatorClient(_) => VALIDATOR_METRICS,
        Software::Polkadot => 9944,
        Software::Agave => 8899,
        Software::Web3Signer => 9000,
        Software::Hermes => 3001,
        Software::Hyperlane | Software::Pyth => 9090,
        Software::Chainlink => 6688,
    };
    // Those that no preset polls: for peers, and the REST API.
    let further = match workload.software(&drill.network) {
        Software::CometBft { .. } => Some(26656),
        Software::Hermes => Some(3000),
        _ => None,
    };
    let sources = workload.policy.get("telemetry").and_then(Value::as_array).into_iter().flatten();
    let kinds = sources.filter_map(Value::as_object).flat_map(serde_json::Map::values);
    let described: Vec<_> =
        drill.list_described_sources(Some(workload)).iter().map(|source| json!(source.kind.port())).collect();
    let ports: Vec<_> = kinds.flat_map(|kind| [&kind["port"], &kind["rest"]]).chain(&described).collect();
    let numbers: BTreeSet<_> =
        ports.iter().filter_map(|port| port.as_u64()).chain([usual]).chain(further).collect();
    let names: BTreeSet<_> = ports.iter().filter_map(|port| port.as_str()).collect();
    let by_name = names.iter().zip(30_000..).map(|(name, number)| json!({"name": name, "containerPort": number}));
    numbers.iter().map(|number| json!({"containerPort": number})).chain(by_name).collect()
}
