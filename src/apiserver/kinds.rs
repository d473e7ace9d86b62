//! The served kinds: some built-in ones, and those of custom resource definitions.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::{Value, json};

use super::{definition::Definition, fields::items_of, refusal::Refusal};

#[derive(Debug)]
pub struct Kind {
    pub(super) group: String,
    pub(super) version: String,
    pub(super) name: String,
    pub(super) plural: String,
    pub(super) singular: String,
    pub(super) short: Vec<String>,
    /// Names for groups of kinds in `kubectl get`, such as `all`.
    pub(super) categories: Vec<String>,
    /// Name of the collection, also in messages: `pods`, `networks.mainstay.dev`.
    pub(super) resource: Arc<str>,
    pub(super) namespaced: bool,
    /// Whether it has the subresource `/status`.
    pub(super) status: bool,
    /// Only for custom resources.
    pub(super) definition: Option<Definition>,
}

/// Group, version, kind, plural, short name, whether it is namespaced, whether it has a status.
type Row = (&'static str, &'static str, &'static str, &'static str, &'static str, bool, bool);

#[rustfmt::skip]
const BUILT_IN: &[Row] = &[
    ("", "v1", "ConfigMap", "configmaps", "cm", true, false),
    ("", "v1", "Endpoints", "endpoints", "ep", true, false),
    ("", "v1", "Event", "events", "ev", true, false),
    ("", "v1", "Namespace", "namespaces", "ns", false, true),
    ("", "v1", "Node", "nodes", "no", false, true),
    ("", "v1", "PersistentVolume", "persistentvolumes", "pv", false, true),
    ("", "v1", "PersistentVolumeClaim", "persistentvolumeclaims", "pvc", true, true),
    ("", "v1", "Pod", "pods", "po", true, true),
    ("", "v1", "Secret", "secrets", "", true, false),
    ("", "v1", "Service", "services", "svc", true, true),
    ("", "v1", "ServiceAccount", "serviceaccounts", "sa", true, false),
    ("admissionregistration.k8s.io", "v1", "ValidatingAdmissionPolicy", "validatingadmissionpolicies", "", false, true),
    ("admissionregistration.k8s.io", "v1", "ValidatingAdmissionPolicyBinding", "validatingadmissionpolicybindings", "", false, false),
    ("apiextensions.k8s.io", "v1", "CustomResourceDefinition", "customresourcedefinitions", "crd", false, true),
    ("apps", "v1", "ControllerRevision", "controllerrevisions", "", true, false),
    ("apps", "v1", "DaemonSet", "daemonsets", "ds", true, true),
    ("apps", "v1", "Deployment", "deployments", "deploy", true, true),
    ("apps", "v1", "ReplicaSet", "replicasets", "rs", true, true),
    ("apps", "v1", "StatefulSet", "statefulsets", "sts", true, true),
    ("batch", "v1", "CronJob", "cronjobs", "cj", true, true),
    ("batch", "v1", "Job", "jobs", "", true, true),
    ("coordination.k8s.io", "v1", "Lease", "leases", "", true, false),
    ("discovery.k8s.io", "v1", "EndpointSlice", "endpointslices", "", true, false),
    ("events.k8s.io", "v1", "Event", "events", "ev", true, false),
    ("networking.k8s.io", "v1", "NetworkPolicy", "networkpolicies", "netpol", true, false),
    ("policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets", "pdb", true, true),
    ("rbac.authorization.k8s.io", "v1", "ClusterRole", "clusterroles", "", false, false),
    ("rbac.authorization.k8s.io", "v1", "ClusterRoleBinding", "clusterrolebindings", "", false, false),
    ("rbac.authorization.k8s.io", "v1", "Role", "roles", "", true, false),
    ("rbac.authorization.k8s.io", "v1", "RoleBinding", "rolebindings", "", true, false),
    // No controller takes snapshots, so their status is written with them.
    ("snapshot.storage.k8s.io", "v1", "VolumeSnapshot", "volumesnapshots", "vs", true, false),
];

const IN_ALL: [&str; 8] =
    ["CronJob", "DaemonSet", "Deployment", "Job", "Pod", "ReplicaSet", "Service", "StatefulSet"];

pub(super) const PODS: &str = "pods";
pub(super) const NAMESPACES: &str = "namespaces";
pub(super) const DEFINITIONS: &str = "customresourcedefinitions.apiextensions.k8s.io";

impl Kind {
    fn built_in(&(group, version, kind, plural, short, namespaced, status): &Row) -> Self {
        Self {
            group: group.into(),
            version: version.into(),
            name: kind.into(),
            plural: plural.into(),
            singular: kind.to_lowercase(),
            short: Some(short).filter(|short| !short.is_empty()).map(Into::into).into_iter().collect(),
            categories: IN_ALL.contains(&kind).then(|| "all".to_owned()).into_iter().collect(),
            resource: resource(group, plural),
            namespaced,
            status,
            definition: None,
        }
    }

    /// The kind of a definition, in its first served version.
    fn custom(crd: &Value) -> Option<Self> {
        let (spec, names) = (&crd["spec"], &crd["spec"]["names"]);
        let version = spec["versions"].as_array()?.iter().find(|version| version["served"] == true)?;
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let (group, plural, kind) = (text(&spec["group"])?, text(&names["plural"])?, text(&names["kind"])?);
        let texts = |value: &Value| items_of(value).filter_map(text).collect();
        Some(Self {
            categories: texts(&names["categories"]),
            resource: resource(&group, &plural),
            version: text(&version["name"])?,
            singular: text(&names["singular"]).unwrap_or_else(|| kind.to_lowercase()),
            short: texts(&names["shortNames"]),
            namespaced: spec["scope"] == "Namespaced",
            status: version["subresources"]["status"].is_object(),
            definition: Some(Definition::new(version)),
            group,
            plural,
            name: kind,
        })
    }

    pub(super) fn api_version(&self) -> String {
        if self.group.is_empty() { self.version.clone() } else { format!("{}/{}", self.group, self.version) }
    }

    pub(super) fn is(&self, resource: &str) -> bool {
        *self.resource == *resource
    }

    /// Whether it has the subresource `/scale`.
    pub(super) fn is_scaled(&self) -> bool {
        self.group == "apps" && ["Deployment", "ReplicaSet", "StatefulSet"].contains(&self.name.as_str())
    }

    /// A schema with those defaults on which clients rely.
    pub(super) fn defaults(&self) -> Option<Value> {
        let pod = || {
            json!({"properties": {
                "restartPolicy": {"default": "Always"}, "terminationGracePeriodSeconds": {"default": 30},
                "dnsPolicy": {"default": "ClusterFirst"}, "schedulerName": {"default": "default-scheduler"},
            }})
        };
        let template = || json!({"properties": {"spec": pod()}});
        let spec = match (self.group.as_str(), self.name.as_str()) {
            ("", "Pod") => pod(),
            ("", "Namespace") => json!({"properties": {"finalizers": {"default": ["kubernetes"]}}}),
            ("apps", "StatefulSet") => json!({"properties": {
                "replicas": {"default": 1}, "podManagementPolicy": {"default": "OrderedReady"}, "template": template(),
                "updateStrategy": {"default": {"type": "RollingUpdate"}},
            }}),
            ("apps", _) => json!({"properties": {"replicas": {"default": 1}, "template": template()}}),
            _ => return None,
        };
        // A missing spec has defaults, too.
        Some(json!({"properties": {"spec": spec}}))
    }
}

fn resource(group: &str, plural: &str) -> Arc<str> {
    if group.is_empty() { plural.into() } else { format!("{plural}.{group}").into() }
}

/// All kinds, by group and plural.
#[derive(Clone, Debug)]
pub(super) struct Kinds(BTreeMap<(String, String), Arc<Kind>>);

impl Kinds {
    pub fn new() -> Self {
        Self(BUILT_IN.iter().map(|row| Self::entry(Kind::built_in(row))).collect())
    }

    fn entry(kind: Kind) -> ((String, String), Arc<Kind>) {
        ((kind.group.clone(), kind.plural.clone()), Arc::new(kind))
    }

    /// Adds or updates the kind of a definition.
    pub fn define(&mut self, crd: &Value) {
        self.0.extend(Kind::custom(crd).map(Self::entry));
    }

    pub fn remove(&mut self, crd: &Value) -> Option<Arc<Kind>> {
        let text = |value: &Value| value.as_str().map(str::to_owned);
        self.0.remove(&(text(&crd["spec"]["group"])?, text(&crd["spec"]["names"]["plural"])?))
    }

    pub fn find(&self, group: &str, version: &str, plural: &str) -> Option<&Arc<Kind>> {
        self.0.get(&(group.to_owned(), plural.to_owned())).filter(|kind| kind.version == version)
    }

    /// The kind that an object names.
    pub fn of(&self, object: &Value) -> Result<Arc<Kind>, Refusal> {
        let is_named =
            |kind: &&Arc<Kind>| object["apiVersion"] == kind.api_version() && object["kind"] == *kind.name;
        self.all().find(is_named).cloned().ok_or_else(Refusal::no_such_path)
    }

    pub fn all(&self) -> impl Iterator<Item = &Arc<Kind>> {
        self.0.values()
    }
}
