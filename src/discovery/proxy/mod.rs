//! A stock `HAProxy` in front of a workload that is re-routed. It learns the pods in rotation from DNS, and so needs no
//! rights. Its configuration has only numbers and names that were checked or made here.

use std::collections::BTreeSet;

use mainstay_core::{
    client::{Software, slug},
    policy::{is_api_name, is_metrics_name, is_private_port},
};
use mainstay_resources::{IN_ROTATION, PROXY_OF};
use serde_json::{Value, json};

use super::{
    Inventory, Workload, examine::Component, labels::advise_label, objects::describe_object, subjects::Subject,
    yaml::format_documents,
};

pub(crate) mod ingress;

/// A release with long-term support. The configuration also runs on 2.6.
const IMAGE: &str = "haproxy:3.4";
/// The records of so many fit into one answer of DNS.
const MOST_PODS: u64 = 50;
/// The proxy listens from here on, because it may not bind a low port.
const FIRST_PORT: u16 = 10_000;

/// Methods that change nothing and usually take milliseconds, as patterns: of Ethereum, `CometBFT`, Solana and Substrate.
const QUICK_READS: [&str; 5] = [
    r"eth_(?:blockNumber|chainId|syncing|gasPrice|maxPriorityFeePerGas|blobBaseFee)|net_(?:version|listening|peerCount)|web3_clientVersion",
    r"eth_get(?:Balance|Code|StorageAt|BlockBy\w+|Transaction\w+)",
    r"health|status|abci_info|net_info|block|block_by_hash|header|header_by_hash|commit|validators|consensus_params|num_unconfirmed_txs|tx",
    r"get(?:Slot|BlockHeight|LatestBlockhash|Health|Version|EpochInfo|Balance|AccountInfo|SignatureStatuses)",
    r"chain_get\w+|system_(?:health|chain|name|version|properties|syncState)",
];
/// Those that may take long. Filters are left out: they belong to one node, and reading one empties it.
const SLOW_READS: [&str; 4] = [
    r"eth_(?:call|estimateGas|createAccessList|simulateV1|feeHistory|getLogs|getProof|getBlock\w+|getUncle\w+)|debug_trace\w+|trace_\w+",
    r"abci_query|block_results|blockchain|tx_search|block_search|genesis|genesis_chunked|unconfirmed_txs",
    r"get[A-Z]\w+|simulateTransaction|isBlockhashValid",
    r"state_(?:call|get\w+|query\w+)",
];

/// What `discover --proxy` prints.
#[derive(Debug, Default)]
pub struct Proxies {
    /// Each with its comment.
    pub objects: Vec<(&'static str, Value)>,
    pub notes: Vec<String>,
}

/// A port for clients.
struct Port {
    name: String,
    number: u16,
    is_http: bool,
}

/// That of the policy's source comes first.
fn list_ports(component: &Component<'_>) -> Vec<Port> {
    let first = component.find_api_port().map(|(_, number)| number);
    let mut ports = Vec::from_iter(first.map(|number| Port { name: "rpc".into(), number, is_http: true }));
    for (name, number) in &component.container.ports {
        let (name, number) = (slug(name.as_deref().unwrap_or_default()), *number);
        // That of Erigon is its private API.
        let is_grpc = name.contains("grpc") && component.guess.software != Software::Execution;
        let is_websocket =
            name.contains("websocket") || name.split('-').any(|word| ["ws", "pubsub"].contains(&word));
        let is_api = (is_api_name(&name) || name == "lcd") && !is_private_port(Some(&name), number);
        let is_private = is_metrics_name(&name)
            || name.contains("jwt")
            || is_private_port(Some(&name.replace("grpc", "").replace("websocket", "").replace("ws", "")), number);
        if (is_api || is_grpc || is_websocket) && !is_private && ports.iter().all(|port| port.number != number) {
            // Meshes read the protocol from the name.
            let protocol = if is_grpc { "tcp" } else { "http" };
            ports.push(Port { name: format!("{protocol}-{number}"), number, is_http: !is_grpc });
        }
    }
    ports
}

/// `host`: the Service with the pods.
fn write_config(ports: &[Port], host: &str) -> String {
    let common = include_str!("common.cfg")
        .replace("{QUICK_READS}", &QUICK_READS.join("|"))
        .replace("{SLOW_READS}", &SLOW_READS.join("|"))
        .replace("{FIRST}", &ports[0].name);
    let sections = ports.iter().zip(FIRST_PORT..).map(|(Port { name, is_http, .. }, own)| {
        let pods = format!(
            "server-template pod {MOST_PODS} \"_{name}._tcp.{host}.svc.${{CLUSTER_DOMAIN}}\" resolvers cluster init-addr none"
        );
        let section = if *is_http { include_str!("http.cfg") } else { include_str!("tcp.cfg") };
        section.replace("{NAME}", name).replace("{PORT}", &own.to_string()).replace("{PODS}", &pods)
    });
    [common].into_iter().chain(sections).collect()
}

fn describe_pod(name: &str, labels: &Value, ports: &[Port]) -> Value {
    let container = json!({"name": "haproxy", "image": IMAGE,
        "command": ["haproxy", "-db", "-f", "/config/haproxy.cfg"],
        "env": [{"name": "CLUSTER_DOMAIN", "value": "cluster.local"},
            {"name": "ADDRESS", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}],
        "ports": ports.iter().zip(FIRST_PORT..).map(|(port, own)| json!({"name": port.name, "containerPort": own})).collect::<Value>(),
        "readinessProbe": {"httpGet": {"port": 8404, "path": "/ready"}, "periodSeconds": 2},
        "livenessProbe": {"tcpSocket": {"port": 8404}},
        "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}},
        "securityContext": {"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]}},
        "volumeMounts": [{"name": "config", "mountPath": "/config"}]});
    let spread = json!({"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "ScheduleAnyway",
        "labelSelector": {"matchLabels": labels}});
    json!({"automountServiceAccountToken": false, "enableServiceLinks": false, "containers": [container],
        "securityContext": {"runAsNonRoot": true, "runAsUser": 99, "seccompProfile": {"type": "RuntimeDefault"}},
        "topologySpreadConstraints": [spread], "volumes": [{"name": "config", "configMap": {"name": name}}]})
}

/// `name`: that of its Service, with room for a suffix.
fn describe_proxy(
    inventory: &Inventory,
    subject: &Subject<'_>,
    name: &str,
) -> Result<Vec<(&'static str, Value)>, String> {
    let Subject { component, name: policy, selector, .. } = subject;
    let (workload, ports) = (component.workload, list_ports(component));
    let namespace = &workload.namespace;
    let selector = selector.as_ref().filter(|selector| selector["matchExpressions"].is_null());
    let selector = selector.ok_or("no labels select only its pods: give them one")?;
    let mut pods = selector["matchLabels"].clone();
    if ports.first().is_none_or(|port| port.name != "rpc") {
        return Err("its RPC port is not known: declare it in the container".into());
    }
    if workload.replicas > MOST_PODS {
        return Err(format!("it has more than {MOST_PODS} pods: use a proxy that reads EndpointSlices"));
    }
    if !namespace.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-')) || policy.len() > 63 {
        return Err("its namespace or the name of its policy is no valid label".into());
    }
    if !workload.has_readiness_gate() {
        if !inventory.will_give_label(workload, IN_ROTATION) {
            return Err(format!(
                "its new pods would be reached only while Mainstay runs: {}",
                advise_label(workload, IN_ROTATION)
            ));
        }
        pods[IN_ROTATION] = "true".into();
    }
    let (labels, headless) = (json!({PROXY_OF: policy}), format!("{name}-pods"));
    let describe =
        |kind: &str, name: &str, spec: Value| describe_object(kind, namespace, name, json!({"spec": spec}));
    let list = |describe: fn(&Port) -> Value| ports.iter().map(describe).collect::<Value>();
    let of_pods = list(|port| json!({"name": port.name, "port": port.number}));
    let of_proxy = list(|port| json!({"name": port.name, "port": port.number, "targetPort": port.name}));
    let config = write_config(&ports, &format!("{headless}.{namespace}"));
    let template = json!({"metadata": {"labels": labels}, "spec": describe_pod(name, &labels, &ports)});
    let deployment = json!({"replicas": 2, "selector": {"matchLabels": labels}, "template": template});
    let budget = json!({"maxUnavailable": 1, "selector": {"matchLabels": labels}});
    let lookup = json!({"clusterIP": "None", "selector": pods, "ports": of_pods});
    let mut objects = vec![
        (
            "Point your clients to this Service.",
            describe("Service", name, json!({"selector": labels, "ports": of_proxy})),
        ),
        ("The pods in rotation, which the proxy looks up every second.", describe("Service", &headless, lookup)),
        (
            "After an edit, restart the Deployment.",
            describe_object("ConfigMap", namespace, name, json!({"data": {"haproxy.cfg": config}})),
        ),
        ("", describe("Deployment", name, deployment)),
        ("", describe("PodDisruptionBudget", name, budget)),
    ];
    if let Some(rules) = ingress::copy_rules(inventory, component, &ports) {
        let admit = |name: &str, pods: &Value, rules: Value| {
            let spec = json!({"podSelector": pods, "policyTypes": ["Ingress"], "ingress": rules});
            let mut object = describe("NetworkPolicy", name, spec);
            object["metadata"]["labels"] = labels.clone();
            object
        };
        let proxy = json!({"matchLabels": labels});
        objects.push(("The proxy admits only those whom its nodes admit.", admit(name, &proxy, rules.into())));
        let rule = json!({"from": [{"podSelector": proxy}], "ports": list(|port| json!({"port": port.number}))});
        objects.push(("The nodes admit the proxy.", admit(&headless, selector, json!([rule]))));
    }
    Ok(objects)
}

/// Applying the result must replace nothing but an earlier result.
fn is_taken(inventory: &Inventory, namespace: &str, name: &str, policy: &str) -> bool {
    let service = inventory.list("Service", namespace).iter().find(|service| service["metadata"]["name"] == name);
    service.is_some_and(|service| service["spec"]["selector"][PROXY_OF] != policy)
        || inventory.workloads.iter().any(|other| other.namespace == namespace && other.name == name)
}

impl Proxies {
    pub(crate) fn describe(inventory: &Inventory, subjects: &[Subject<'_>]) -> Self {
        let (mut proxies, mut names) = (Self::default(), BTreeSet::new());
        for subject @ Subject { component, name: policy, .. } in
            subjects.iter().filter(|of| of.component.can_be_rerouted())
        {
            let Workload { namespace, name: workload, .. } = component.workload;
            // The name of a Service begins with a letter.
            let stem = slug(policy.trim_start_matches(|first: char| !first.is_ascii_alphabetic()));
            let numbered = (2..).map(|number| format!("{stem:.48}-proxy-{number}"));
            let mut candidates = [format!("{stem:.48}-proxy")].into_iter().chain(numbered).map(|name| slug(&name));
            let is_free = |name: &String| {
                !is_taken(inventory, namespace, name, policy) && names.insert((namespace, name.clone()))
            };
            let name = candidates.find(is_free).unwrap_or_default();
            match describe_proxy(inventory, subject, &name) {
                Err(why) => proxies.notes.push(format!("{namespace}/{workload} gets no proxy: {why}")),
                Ok(objects) => {
                    let workload = component.workload;
                    let takes_part = workload.has_label_in_template()
                        || workload.labelled_pods > 0
                        || workload.has_readiness_gate();
                    if !takes_part {
                        proxies.notes.push(format!(
                            "{namespace}/{name} has no pods until policy {policy} acts: check its guesses, apply it, and set its mode to Enforce first"
                        ));
                    }
                    proxies.objects.extend(objects);
                }
            }
        }
        proxies
    }

    pub fn format_yaml(&self) -> String {
        format_documents(&self.objects)
    }
}
