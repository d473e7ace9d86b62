//! The workloads among Kubernetes objects, and the objects that say more about them.

use std::collections::{BTreeMap, BTreeSet};

use mainstay_core::{
    client::list_containers,
    pod::label_admission::{BINDING, LABELS},
    policy::name_port,
};
use mainstay_resources::{IN_ROTATION, policy::PortName};
use serde_json::Value;

use super::{
    container::{Container, Port, list_ports},
    items,
    objects::{list_all_containers, list_used_config_maps, name_of, namespace_of, read_target_port},
    selector::{Labels, contains_all, keep_stable, read_labels, selects},
    text,
};

/// Pods that are asked until one answers: the first may start or hang.
const MOST_TRIES: usize = 3;
pub(crate) const POD_NAME: &str = "statefulset.kubernetes.io/pod-name";
/// Kinds that select pods, and by which field.
const SELECTORS: [(&str, &str); 4] = [
    ("Service", "selector"),
    ("PodDisruptionBudget", "selector"),
    ("NetworkPolicy", "podSelector"),
    ("NodeHealthPolicy", "selector"),
];
pub(crate) const WORKLOAD_KINDS: [&str; 3] = ["StatefulSet", "Deployment", "DaemonSet"];

#[derive(Debug, Default)]
pub struct Inventory {
    /// By namespace and name.
    pub workloads: Vec<Workload>,
    /// By kind and namespace. Pods and workloads are not among them.
    objects: BTreeMap<(String, String), Vec<Value>>,
    /// The places of the workloads by namespace and label; with the label "", of all.
    by_label: BTreeMap<[String; 3], Vec<usize>>,
    /// The version in which the cluster has mutating admission policies, if it has them.
    pub admission_version: Option<&'static str>,
}

/// A `StatefulSet`, Deployment or `DaemonSet`, or similar pods of another operator.
#[derive(Debug, Default)]
pub struct Workload {
    pub namespace: String,
    pub name: String,
    /// That of its controller; `Pod` without one.
    pub(crate) kind: String,
    pub(crate) replicas: u64,
    /// Those that all its pods have.
    pub(crate) labels: Labels,
    /// The labels by which its controller selects it.
    pub(crate) selected_by: Labels,
    /// That of one of its pods, or else of its template.
    pub(crate) pod_spec: Value,
    pub(crate) has_claims: bool,
    pub(crate) containers: Vec<Container>,
    pub(crate) pods: Vec<Pod>,
    /// The places of the objects of its namespace that select it, by kind.
    selecting: BTreeMap<&'static str, Vec<usize>>,
    /// The URLs in its init containers, in its other containers, and in their `ConfigMap`s.
    pub(crate) urls: Vec<String>,
    /// How many of its pods have the label for re-routing.
    pub(crate) labelled_pods: usize,
    /// Those that Services select, and that its template has.
    pub(crate) labels_in_template: Vec<&'static str>,
}

#[derive(Debug)]
pub struct Pod {
    pub namespace: String,
    pub name: String,
    /// `None` unless it runs.
    pub ip: Option<String>,
    pub(crate) ports: Vec<Port>,
}

/// By namespace, name and kind; pods of other operators have their labels in place of the name.
type Workloads = BTreeMap<(String, String, String), Workload>;

impl Inventory {
    /// Objects without a namespace get `namespace`.
    pub fn of(objects: Vec<Value>, namespace: &str) -> Self {
        let (mut workloads, mut pods) = (Workloads::new(), Vec::new());
        let mut inventory = Self::default();
        for mut object in objects.into_iter().filter(|object| object["metadata"].is_object()) {
            if namespace_of(&object).is_empty() && !["Network", BINDING].contains(&text(&object["kind"])) {
                object["metadata"]["namespace"] = namespace.into();
            }
            if !object["metadata"]["annotations"]["helm.sh/hook"].is_null() && !is_controller(&object) {
                continue;
            }
            object.get_mut("spec").into_iter().for_each(unquote_numbers);
            match text(&object["kind"]) {
                "Pod" => pods.push(object),
                _ if is_controller(&object) => {
                    let of = Workload::of_controller(&object);
                    workloads.insert((of.namespace.clone(), of.name.clone(), of.kind.clone()), of);
                }
                _ => inventory.keep(object),
            }
        }
        for pod in &pods {
            add_pod(&mut workloads, pod);
        }
        // A proxy answers like a node.
        inventory.workloads =
            workloads.into_values().filter(|of| !of.labels.contains_key(mainstay_resources::PROXY_OF)).collect();
        inventory.workloads.sort_by(|a, b| (&a.namespace, &a.name).cmp(&(&b.namespace, &b.name)));
        inventory.index_labels();
        inventory.add_config_maps(Vec::new());
        inventory
    }

    /// Comparing every selector with every workload would take quadratic time.
    fn index_labels(&mut self) {
        for (place, workload) in self.workloads.iter().enumerate() {
            for (key, value) in workload.labels.clone().into_iter().chain([Default::default()]) {
                self.by_label.entry([workload.namespace.clone(), key, value]).or_default().push(place);
            }
        }
        let mut found = Vec::new();
        for ((kind, namespace), objects) in &self.objects {
            let Some((kind, field)) = SELECTORS.into_iter().find(|(known, _)| known == kind) else { continue };
            for (at, selector) in objects.iter().map(|object| &object["spec"][field]).enumerate() {
                let selected = if kind == "Service" {
                    self.list_served(namespace, selector)
                } else {
                    self.find_with_labels(namespace, &read_labels(&selector["matchLabels"]))
                        .into_iter()
                        .filter(|place| selects(selector, &self.workloads[*place].labels))
                        .collect()
                };
                found.extend(selected.into_iter().map(|place| (place, kind, at)));
            }
        }
        for (place, kind, at) in found {
            self.workloads[place].selecting.entry(kind).or_default().push(at);
        }
    }

    /// The places of the workloads that have all these labels.
    pub(crate) fn find_with_labels(&self, namespace: &str, labels: &Labels) -> Vec<usize> {
        let lists = labels.clone().into_iter().chain([Default::default()]).map(|(key, value)| {
            self.by_label.get(&[namespace.to_owned(), key, value]).map_or(&[][..], Vec::as_slice)
        });
        let shortest = lists.min_by_key(|places| places.len()).unwrap_or_default();
        shortest.iter().copied().filter(|place| contains_all(&self.workloads[*place].labels, labels)).collect()
    }

    /// The same for those of which the selector of a Service means any pod, now or once Mainstay has labelled it.
    pub(crate) fn list_served(&self, namespace: &str, selector: &Value) -> Vec<usize> {
        let mut wanted = read_labels(selector);
        wanted.retain(|key, _| !key.starts_with("mainstay.dev/"));
        let Some(pod) = wanted.remove(POD_NAME) else {
            return if wanted.is_empty() { Vec::new() } else { self.find_with_labels(namespace, &wanted) };
        };
        let owner = self.workloads.binary_search_by_key(&(namespace, strip_ordinal(&pod)), |workload| {
            (&workload.namespace, &workload.name)
        });
        owner.into_iter().filter(|place| contains_all(&self.workloads[*place].labels, &wanted)).collect()
    }

    fn keep(&mut self, object: Value) {
        let key = (text(&object["kind"]).to_owned(), namespace_of(&object).to_owned());
        self.objects.entry(key).or_default().push(object);
    }

    /// The `ConfigMap`s, by namespace and name, of the containers that may run blockchain software.
    pub fn list_wanted_config_maps(&self) -> BTreeSet<(String, String)> {
        let mut wanted = BTreeSet::new();
        for workload in &self.workloads {
            let containers = list_containers(&workload.pod_spec).zip(&workload.containers);
            let relevant: Vec<_> =
                containers.filter(|(_, read)| read.may_be_relevant()).map(|(container, _)| container).collect();
            // An init container may choose the partner of a client.
            let inits = items(&workload.pod_spec["initContainers"]).iter().filter(|_| !relevant.is_empty());
            for container in relevant.iter().copied().chain(inits) {
                let names = list_used_config_maps(container, &workload.pod_spec);
                wanted.extend(names.map(|name| (workload.namespace.clone(), name.to_owned())));
            }
        }
        wanted
    }

    /// Reads the containers again, with these too.
    pub fn add_config_maps(&mut self, config_maps: Vec<Value>) {
        for config_map in config_maps {
            self.keep(config_map);
        }
        let mut workloads = std::mem::take(&mut self.workloads);
        let maps = self.list_objects().filter(|object| object["kind"] == "ConfigMap");
        let known: BTreeMap<_, _> = maps.map(|map| ((namespace_of(map), name_of(map)), &map["data"])).collect();
        let own_clients: Vec<_> =
            self.list("Network", "").iter().filter_map(crate::described::read_own_client).collect();
        for workload in &mut workloads {
            let spec = &workload.pod_spec;
            let data = |name: &str| known.get(&(workload.namespace.as_str(), name)).copied();
            workload.urls = list_urls(spec, data);
            workload.containers =
                list_containers(spec).map(|of| Container::read(of, spec, data, &own_clients)).collect();
            // Where a chart declares no ports, its Services still name them.
            if workload.list_declared_ports().is_empty() {
                let ports: BTreeSet<_> =
                    self.list_selecting("Service", workload).flat_map(list_target_ports).collect();
                workload.containers.iter_mut().take(1).for_each(|first| first.ports.extend(ports.iter().cloned()));
            }
        }
        self.workloads = workloads;
    }

    /// A Network and a binding have the namespace "".
    pub(crate) fn list(&self, kind: &str, namespace: &str) -> &[Value] {
        self.objects.get(&(kind.to_owned(), namespace.to_owned())).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn list_objects(&self) -> impl Iterator<Item = &Value> {
        self.objects.values().flatten()
    }

    /// The objects of a kind that select a workload, or one of its pods.
    pub(crate) fn list_selecting<'a>(
        &'a self,
        kind: &str,
        workload: &Workload,
    ) -> impl Iterator<Item = &'a Value> + use<'a> {
        let all = self.list(kind, &workload.namespace);
        workload.selecting.get(kind).cloned().into_iter().flatten().map(move |place| &all[place])
    }
}

/// Templates often put quotes around every value.
fn unquote_numbers(value: &mut Value) {
    const NUMBERS: [&str; 7] = [
        "containerPort",
        "port",
        "targetPort",
        "replicas",
        "terminationGracePeriodSeconds",
        "minAvailable",
        "maxUnavailable",
    ];
    const LABELS: [&str; 5] = ["metadata", "selector", "matchLabels", "nodeSelector", "volumeAttributes"];
    value.as_array_mut().into_iter().flatten().for_each(unquote_numbers);
    for (name, field) in value.as_object_mut().into_iter().flatten() {
        match text(field).trim().parse::<u32>() {
            Ok(number) if NUMBERS.contains(&name.as_str()) => *field = number.into(),
            _ if LABELS.contains(&name.as_str()) => {}
            _ => unquote_numbers(field),
        }
    }
}

/// Whether it keeps pods of a template running, as a Rollout of Argo does too.
fn is_controller(object: &Value) -> bool {
    WORKLOAD_KINDS.contains(&text(&object["kind"]))
        || (object["spec"]["template"]["spec"]["containers"].is_array()
            && object["kind"] != "Job"
            && object["metadata"]["ownerReferences"].is_null())
}

fn list_urls<'a>(pod_spec: &Value, config_map: impl Fn(&str) -> Option<&'a Value>) -> Vec<String> {
    let mut urls = Vec::new();
    for container in list_all_containers(pod_spec) {
        let files = list_used_config_maps(container, pod_spec).filter_map(&config_map).map(Value::to_string);
        for json in files.chain(["command", "args", "env"].map(|field| container[field].to_string())) {
            urls.extend(
                json.split([' ', ',', '"', '\'', '\\', '='])
                    .filter(|word| word.contains("://"))
                    .map(str::to_owned),
            );
        }
    }
    urls
}

fn list_target_ports(service: &Value) -> impl Iterator<Item = Port> {
    items(&service["spec"]["ports"]).iter().filter_map(|port| {
        Some((port["name"].as_str().map(str::to_owned), u16::try_from(read_target_port(port).as_u64()?).ok()?))
    })
}

pub(crate) fn strip_ordinal(name: &str) -> &str {
    name.rsplit_once('-').filter(|(_, end)| end.parse::<u32>().is_ok()).map_or(name, |(start, _)| start)
}

fn add_pod(workloads: &mut Workloads, pod: &Value) {
    let (metadata, phase) = (&pod["metadata"], text(&pod["status"]["phase"]));
    let (namespace, name) = (text(&metadata["namespace"]).to_owned(), text(&metadata["name"]));
    let owner = items(&metadata["ownerReferences"]).iter().find(|owner| owner["controller"] == true);
    let (mut kind, mut owner) = owner.map_or(("Pod", name), |owner| (text(&owner["kind"]), text(&owner["name"])));
    // The owner of a static pod is its Kubernetes node.
    if ["Succeeded", "Failed"].contains(&phase) || ["Job", "Node"].contains(&kind) {
        return;
    }
    let labels = read_labels(&metadata["labels"]);
    let deployment =
        labels.get("pod-template-hash").and_then(|hash| owner.strip_suffix(hash.as_str())?.strip_suffix('-'));
    if let Some(deployment) = deployment.filter(|_| kind == "ReplicaSet") {
        (kind, owner) = ("Deployment", deployment);
    }
    let mut shared = keep_stable(&labels);
    // A label with the pod's own name is all that a pod without siblings may have.
    if shared.values().any(|value| value != name) && strip_ordinal(name) != name {
        shared.retain(|_, value| value != name);
    }
    let key = if WORKLOAD_KINDS.contains(&kind) {
        owner.to_owned()
    } else {
        format!("{} {shared:?}", strip_ordinal(owner))
    };
    let workload = workloads.entry((namespace.clone(), key, kind.to_owned())).or_insert_with(|| Workload {
        namespace: namespace.clone(),
        name: if owner == name { strip_ordinal(owner) } else { owner }.to_owned(),
        kind: kind.to_owned(),
        selected_by: shared,
        ..Workload::default()
    });
    workload.labelled_pods += usize::from(labels.contains_key(IN_ROTATION));
    if workload.pods.is_empty() {
        (workload.pod_spec, workload.labels) = (pod["spec"].clone(), labels);
    } else {
        // Mainstay changes the values of its own labels.
        workload.labels.retain(|key, value| key.starts_with("mainstay.dev/") || labels.get(key) == Some(value));
    }
    let runs = phase == "Running" && metadata["deletionTimestamp"].is_null();
    let ip = pod["status"]["podIP"].as_str().filter(|_| runs).map(str::to_owned);
    let ports = list_containers(&pod["spec"]).flat_map(list_ports).collect();
    workload.pods.push(Pod { namespace, name: name.to_owned(), ip, ports });
    workload.replicas = workload.replicas.max(workload.pods.len() as u64);
}

impl Workload {
    fn of_controller(object: &Value) -> Self {
        let spec = &object["spec"];
        Self {
            namespace: namespace_of(object).to_owned(),
            name: name_of(object).to_owned(),
            kind: text(&object["kind"]).to_owned(),
            replicas: spec["replicas"].as_u64().unwrap_or(1),
            labels: read_labels(&spec["template"]["metadata"]["labels"]),
            selected_by: read_labels(&spec["selector"]["matchLabels"]),
            labels_in_template: LABELS
                .into_iter()
                .filter(|label| spec["template"]["metadata"]["labels"][label] == "true")
                .collect(),
            pod_spec: spec["template"]["spec"].clone(),
            has_claims: !items(&spec["volumeClaimTemplates"]).is_empty(),
            ..Self::default()
        }
    }

    /// Whether all its pods have these labels.
    pub fn has_labels(&self, wanted: &[(String, String)]) -> bool {
        wanted.iter().all(|(key, value)| self.labels.get(key) == Some(value))
    }

    pub(crate) fn list_pods_to_ask(&self) -> impl Iterator<Item = &Pod> {
        self.pods.iter().filter(|pod| pod.ip.is_some()).take(MOST_TRIES)
    }

    pub(crate) fn list_declared_ports(&self) -> Vec<Port> {
        list_containers(&self.pod_spec).flat_map(list_ports).collect()
    }

    pub(crate) fn name_port(&self, port: &Port) -> PortName {
        name_port(port, &self.list_declared_ports())
    }

    pub(crate) fn uses_host_network(&self) -> bool {
        self.pod_spec["hostNetwork"] == true
    }
}
