//! The fields of a pod that Mainstay reads; serde skips all others. A missing or null field gets its default, so that every
//! pod that the API server accepted can be read.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{
    Deserialize, Deserializer,
    de::{DeserializeOwned, Error, IgnoredAny},
};

use crate::{
    client::PodSetup,
    pod::{Owner, probe::KubeletProbe},
};

#[derive(Deserialize)]
pub(super) struct Pod {
    #[serde(default)]
    pub metadata: Metadata,
    #[serde(default, deserialize_with = "read_spec")]
    pub spec: Spec,
    #[serde(default, deserialize_with = "or_default")]
    pub status: Status,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Metadata {
    pub namespace: String,
    pub name: String,
    pub uid: String,
    pub resource_version: String,
    #[serde(deserialize_with = "or_default")]
    pub labels: BTreeMap<String, String>,
    #[serde(deserialize_with = "or_default")]
    pub annotations: BTreeMap<String, String>,
    #[serde(deserialize_with = "or_default")]
    pub owner_references: Vec<OwnerReference>,
    pub creation_timestamp: Option<Timestamp>,
    pub deletion_timestamp: Option<Timestamp>,
    pub deletion_grace_period_seconds: Option<i64>,
}

#[derive(Deserialize)]
pub(super) struct OwnerReference {
    kind: String,
    name: String,
    uid: String,
    #[serde(default)]
    controller: Option<bool>,
}

#[serde_with::apply(_ => #[serde(deserialize_with = "or_default")])]
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Spec {
    pub node_name: Option<String>,
    pub host_network: bool,
    pub termination_grace_period_seconds: Option<i64>,
    #[serde(skip)]
    pub containers: Vec<Container>,
    #[serde(skip)]
    pub init_containers: Vec<Container>,
    pub ephemeral_containers: Vec<Container>,
    pub readiness_gates: Vec<ReadinessGate>,
    pub node_selector: BTreeMap<String, String>,
    pub affinity: Affinity,
    #[serde(skip)]
    pub volumes: Vec<Volume>,
    #[serde(skip)]
    pub setup: PodSetup,
    /// `read_spec` fills the skipped fields from these three.
    #[serde(rename = "containers")]
    written_containers: serde_json::Value,
    #[serde(rename = "initContainers")]
    written_init_containers: serde_json::Value,
    #[serde(rename = "volumes")]
    written_volumes: serde_json::Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Affinity {
    #[serde(rename = "nodeAffinity")]
    pub of_node: serde_json::Value,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Volume {
    pub name: String,
    pub persistent_volume_claim: Option<ClaimSource>,
    pub host_path: Option<IgnoredAny>,
    /// A source that no attachment keeps a second machine from.
    #[serde(
        rename = "nfs",
        alias = "cephfs",
        alias = "glusterfs",
        alias = "azureFile",
        alias = "iscsi",
        alias = "fc"
    )]
    pub shared: Option<IgnoredAny>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct ClaimSource {
    pub claim_name: String,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Mount {
    pub name: String,
    #[serde(deserialize_with = "or_default")]
    pub read_only: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Resources {
    #[serde(deserialize_with = "or_default")]
    pub limits: Amounts,
    #[serde(deserialize_with = "or_default")]
    pub requests: Amounts,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Amounts {
    pub memory: serde_json::Value,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct ReadinessGate {
    pub condition_type: String,
}

#[serde_with::apply(_ => #[serde(deserialize_with = "or_default")])]
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Container {
    pub restart_policy: String,
    pub ports: Vec<Port>,
    pub image: String,
    pub name: String,
    pub volume_mounts: Vec<Mount>,
    pub resources: Resources,
    pub liveness_probe: Option<Box<KubeletProbe>>,
    pub startup_probe: Option<Box<KubeletProbe>>,
    pub lifecycle: Lifecycle,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Lifecycle {
    pub pre_stop: Option<IgnoredAny>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Port {
    pub name: Option<String>,
    #[serde(rename = "containerPort")]
    pub number: u16,
    #[serde(deserialize_with = "or_default")]
    pub protocol: String,
}

#[serde_with::apply(_ => #[serde(deserialize_with = "or_default")])]
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Status {
    pub phase: String,
    #[serde(rename = "podIP")]
    pub pod_ip: Option<String>,
    pub start_time: Option<Timestamp>,
    pub conditions: Vec<Condition>,
    pub container_statuses: Vec<ContainerStatus>,
    pub init_container_statuses: Vec<ContainerStatus>,
    pub ephemeral_container_statuses: Vec<ContainerStatus>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Condition {
    #[serde(rename = "type")]
    pub type_: String,
    pub status: String,
    pub last_transition_time: Option<Timestamp>,
    #[serde(deserialize_with = "or_default")]
    pub reason: String,
    #[serde(deserialize_with = "or_default")]
    pub message: String,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct ContainerStatus {
    pub name: String,
    pub restart_count: u64,
    #[serde(skip)]
    pub restarted_by: Option<String>,
    pub image: String,
    #[serde(rename = "imageID", deserialize_with = "or_default")]
    pub image_id: String,
    #[serde(deserialize_with = "or_default")]
    pub state: State,
    #[serde(deserialize_with = "or_default")]
    pub last_state: State,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct State {
    pub waiting: Option<Waiting>,
    pub running: Option<Running>,
    pub terminated: Option<Terminated>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Running {
    pub started_at: Option<Timestamp>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Waiting {
    pub reason: String,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Terminated {
    pub reason: String,
    pub exit_code: i32,
    #[serde(deserialize_with = "or_default")]
    pub message: String,
    pub started_at: Option<Timestamp>,
    pub finished_at: Option<Timestamp>,
}

impl Status {
    pub fn condition(&self, type_: &str) -> Option<&Condition> {
        self.conditions.iter().find(|condition| condition.type_ == type_)
    }

    /// Whether a condition is `True`.
    pub fn says(&self, type_: &str) -> bool {
        self.condition(type_).is_some_and(|condition| condition.status == "True")
    }

    pub fn containers(&self) -> impl Iterator<Item = &ContainerStatus> {
        self.init_container_statuses.iter().chain(&self.container_statuses)
    }
}

impl OwnerReference {
    /// The owner if it is a controller that creates pods. A node "controls" the mirror of a static pod, but does not create
    /// it.
    pub fn workload(self) -> Option<Owner> {
        let Self { kind, name, uid, controller } = self;
        (controller == Some(true) && kind != "Node").then_some(Owner { kind, name, uid })
    }
}

fn read_spec<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Spec, D::Error> {
    let mut spec: Spec = or_default(deserializer)?;
    let written = serde_json::Value::from_iter([
        ("containers", spec.written_containers.take()),
        ("initContainers", spec.written_init_containers.take()),
        ("volumes", spec.written_volumes.take()),
    ]);
    Ok(Spec {
        setup: PodSetup::read(&written),
        containers: read_list::<_, D::Error>(&written, "containers")?,
        init_containers: read_list::<_, D::Error>(&written, "initContainers")?,
        volumes: read_list::<_, D::Error>(&written, "volumes")?,
        ..spec
    })
}

fn read_list<T: DeserializeOwned, E: Error>(spec: &serde_json::Value, field: &str) -> Result<Vec<T>, E> {
    or_default(&spec[field]).map_err(|error| E::custom(format!("{field}: {error}")))
}

fn or_default<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Default + Deserialize<'de>,
{
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}
