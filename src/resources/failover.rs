//! `FailoverGroup`: members of which one signs. `SigningOrder`: an order of a user or a policy about them.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{Handover, SigningIdentity, SigningIdentitySpec, SigningIdentityStatus};

/// A validator and its standbys: at every height one of them signs with the key of its `SigningIdentity`.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[kube(
    group = "mainstay.dev",
    version = "v1alpha1",
    kind = "FailoverGroup",
    plural = "failovergroups",
    shortname = "fog",
    category = "mainstay",
    namespaced,
    doc = "A validator and its standbys: at every height one of them signs with the key of its SigningIdentity.",
    status = "FailoverGroupStatus",
    derive = "PartialEq",
    annotation("mainstay.dev/schema", "12"),
    printcolumn(name = "Holder", type_ = "string", json_path = ".status.holder"),
    printcolumn(name = "Phase", type_ = "string", json_path = ".status.phase"),
    printcolumn(name = "Epoch", type_ = "integer", json_path = ".status.epoch"),
    printcolumn(name = "Ready", type_ = "string", json_path = ".status.conditions[?(@.type==\"Ready\")].status"),
    printcolumn(
        name = "Blocked",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Blocked\")].reason"
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("!has(self.automatic) || !self.automatic || self.members.size() > 1").message("automatic: a group with one member cannot fail over: name another one in members, or write automatic: false").field_path(".automatic"))]
#[x_kube(validation = Rule::new("!(has(self.handover.launcher) || has(self.handover.keymanager) || has(self.handover.solanaIdentity)) || self.members.all(member, !has(member.pod))").message("launcher, keymanager and solanaIdentity prove the end of a signer by a finalizer on its pod, which another operator may omit or remove: write statefulSet for each member").field_path(".members"))]
#[x_kube(validation = Rule::new("self.members.all(member, !has(member.site)) || self.members.all(member, has(member.site))").message("write site for all members, or for none").field_path(".members"))]
#[x_kube(validation = Rule::new("has(self.handover.gate) || self.members.all(member, !has(member.site))").message("only handover.gate works across sites: the others need a proof from the lost site that its signer has stopped").field_path(".members"))]
pub struct FailoverGroupSpec {
    /// The `Network` of the members.
    #[schemars(length(min = 1, max = 63))]
    pub network: String,
    /// The `SigningIdentity` whose key they share. It must name this group.
    #[schemars(length(min = 1, max = 253))]
    pub identity: String,
    /// The members, in order of preference.
    #[schemars(length(min = 1, max = 8))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub members: Vec<FailoverMember>,
    /// How the key is handed over from one member to the next.
    #[x_kube(validation = Rule::new("[has(self.gate), has(self.launcher), has(self.label), has(self.keymanager), has(self.solanaIdentity), has(self.job)].filter(x, x).size() == 1").message("write exactly one kind of handover: {gate: {}}, {launcher: {}}, {label: {service: NAME}}, {keymanager: {}}, {solanaIdentity: {}} or {job: {cronJob: NAME}}"))]
    pub handover: Handover,
    /// What a standby needs to take over.
    #[serde(default)]
    pub standby: Standby,
    /// Whether Mainstay fails over without an operator: when the escalation of a policy requests it, and when the pod of the
    /// active signer is gone.
    #[serde(default)]
    pub automatic: bool,
    /// Sinks of the operator's configuration that receive alerts and notices about this group. Default: its `defaultSinks`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8), inner(length(min = 1, max = 63)))]
    pub notify: Vec<String>,
}

/// A member that may sign: a `StatefulSet` with one pod, or a pod of another operator.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("has(self.statefulSet) != has(self.pod)").message("write either statefulSet: NAME or pod: NAME"))]
pub struct FailoverMember {
    /// Its name in the group.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// The `StatefulSet` whose first pod is the member.
    #[schemars(length(min = 1, max = 63))]
    pub stateful_set: Option<String>,
    /// Instead of `statefulSet`: a pod that another operator recreates under this name. For the handovers `gate`, `label` and
    /// `job`.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub pod: Option<String>,
    /// The cluster that it runs in, by the chart's `failover.site`. Each site then has the same group, and only the arbiter has
    /// the `SigningIdentity`.
    #[schemars(length(min = 1, max = 63), regex(pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub site: Option<String>,
}

impl FailoverGroup {
    #[must_use]
    pub fn has_sites(&self) -> bool {
        self.spec.members.iter().any(|member| member.site.is_some())
    }

    /// The identity as this site has last read it at the arbiter, unless that fails now. It is enough to word an order, which is
    /// then checked against the record itself.
    #[must_use]
    pub fn find_identity_at_arbiter(&self) -> Option<SigningIdentity> {
        let seen = self.status.as_ref()?.arbiter.as_ref().filter(|seen| seen.identity == self.spec.identity)?;
        let spec = SigningIdentitySpec {
            network: self.spec.network.clone(),
            namespace: self.metadata.namespace.clone()?,
            group: self.metadata.name.clone()?,
            window: seen.window,
            additional_keys: Vec::new(),
        };
        Some(SigningIdentity { status: seen.record.clone(), ..SigningIdentity::new(&seen.identity, spec) })
    }
}

impl FailoverMember {
    /// The name of its pod; `None` unless exactly one field names it.
    #[must_use]
    pub fn pod_name(&self) -> Option<String> {
        self.stateful_set.as_ref().map(|set| format!("{set}-0")).xor(self.pod.clone())
    }
}

/// What a standby needs to take over.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Standby {
    /// Maximum number of blocks behind the network.
    #[serde(default = "default_max_lag")]
    #[schemars(range(min = 0, max = 1000))]
    pub max_lag: i32,
    /// Minimum number of peers, if its software reports them.
    #[serde(default = "default_min_peers")]
    #[schemars(range(min = 0, max = 1000))]
    pub min_peers: i32,
}

const fn default_max_lag() -> i32 {
    2
}

const fn default_min_peers() -> i32 {
    1
}

impl Default for Standby {
    fn default() -> Self {
        Self { max_lag: default_max_lag(), min_peers: default_min_peers() }
    }
}

/// Observed state of a group. Who signs depends only on the record of its identity.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct FailoverGroupStatus {
    /// The generation of the spec that this status describes.
    pub observed_generation: Option<i64>,
    /// `Ready`, `Signing`, `Blocked`, `Invalid`, `DuplicateKey`, `DoubleSigned`, `Renewing`, `WideWindow`, `Unlabelled`, `Unlatched`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
    /// The active signer, or the previous one until its signing term has ended.
    pub holder: Option<String>,
    /// Since when no other member could take over.
    pub without_standby_since: Option<Time>,
    /// The height at which the active signer signs again, while it waits for that.
    pub signs_again_at: Option<i64>,
    /// The identity, if it had a record when it was last read.
    pub identity: Option<String>,
    /// Phase of the signing term.
    pub phase: Option<String>,
    /// Number of the signing term.
    pub epoch: Option<i64>,
    /// State of each member.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub members: Vec<MemberStatus>,
    /// For members at several sites; absent while the arbiter cannot be read.
    pub arbiter: Option<ArbiterStatus>,
    /// Present from the group's first signing record on. The API server then refuses every pod outside of the group that would
    /// get its key, and every pod of the workload in the annotation `mainstay.dev/replaces`.
    pub fence: Option<Fence>,
}

/// What only the members of a group may use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Fence {
    /// The Secrets from which the signers read their keys.
    #[serde(default)]
    pub secrets: Vec<KeySecret>,
}

/// A Secret with a key, in the namespace of its group.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct KeySecret {
    /// Its name.
    pub name: String,
    /// The entry with the key. Absent: all entries.
    pub key: Option<String>,
}

/// What a site has last read at the arbiter.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ArbiterStatus {
    /// The name of the `SigningIdentity`.
    pub identity: String,
    /// Its window.
    pub window: i64,
    /// Its status. No signer reads this copy.
    #[serde(default)]
    #[schemars(schema_with = "any_object")]
    pub record: Option<SigningIdentityStatus>,
}

pub(crate) fn any_object(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({"type": "object", "x-kubernetes-preserve-unknown-fields": true})
}

/// State of a member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MemberStatus {
    /// Its name.
    pub name: String,
    /// Its pod, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pod: Option<String>,
    /// Whether it could take over now.
    pub fit: bool,
    /// Why it could not, or that it is the active signer.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
}

/// An order about one signing identity, from a user or from the escalation of a policy, in the namespace of the identity's
/// group. It never changes, and is executed or refused once.
#[skip_serializing_none]
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[kube(
    group = "mainstay.dev",
    version = "v1alpha1",
    kind = "SigningOrder",
    plural = "signingorders",
    shortname = "sord",
    category = "mainstay",
    namespaced,
    doc = "An order about one signing identity: init, adopt, failover or release. It is executed or refused once.",
    status = "SigningOrderStatus",
    derive = "PartialEq",
    annotation("mainstay.dev/schema", "12"),
    printcolumn(name = "Identity", type_ = "string", json_path = ".spec.identity"),
    printcolumn(name = "Epoch", type_ = "integer", json_path = ".spec.epoch"),
    printcolumn(name = "Outcome", type_ = "string", json_path = ".status.outcome"),
    printcolumn(name = "Reason", type_ = "string", json_path = ".status.reason"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new("self == oldSelf").message("an order never changes: write a new one instead of changing this"),
    validation = Rule::new("[has(self.init), has(self.adopt), has(self.failover), has(self.release)].filter(x, x).size() == 1")
        .message("exactly one of init, adopt, failover and release")
)]
pub struct SigningOrderSpec {
    /// The `SigningIdentity`.
    #[schemars(length(min = 1, max = 253))]
    pub identity: String,
    /// The signing term for which the order was given: it has no effect on a later one. For `adopt`, the highest term that
    /// any signer, log or operator knows of; for `init`, 0.
    #[schemars(range(min = 0))]
    pub epoch: i64,
    /// The user who creates this object; an admission policy enforces it.
    #[schemars(length(min = 1, max = 512))]
    pub by: String,
    /// Create the record of a new key that has never signed.
    pub init: Option<InitOrder>,
    /// Start a new signing term of a key that has signed before, or whose record was restored from a backup.
    pub adopt: Option<AdoptOrder>,
    /// Let another member sign.
    pub failover: Option<SwitchOrder>,
    /// Confirm that the previous signer's pod has stopped for good, where Mainstay has no proof of it.
    pub release: Option<ReleaseOrder>,
}

/// A new key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct InitOrder {
    /// The user's confirmation that this key has never signed anything.
    #[schemars(length(min = 1, max = 1024))]
    pub assertion: String,
    /// Pods outside of the group (`namespace/name`) that report its key or do not answer, if the user confirms that they do
    /// not sign with it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(min = 3, max = 317)))]
    pub ignored_pods: Vec<String>,
    /// Begin the first term without reading the chain for signatures of the key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skip_chain_check: bool,
}

/// A key that has signed before.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AdoptOrder {
    /// The new term signs only above this height. It must be at least the highest height that the key has signed, or a
    /// verified height of the chain plus the window.
    #[schemars(range(min = 1))]
    pub floor: i64,
    /// The height (or slot) after which the key has signed nothing. If the chain has a later signature, no term begins and the
    /// key is disabled. Default: the block in progress when the order is executed, at most the floor.
    #[schemars(range(min = 0))]
    pub head: Option<i64>,
    /// Uid of the active signer's pod by the record, if the user confirms that this pod has stopped for good. The floor is
    /// then the highest height that it signed, and may be below its ceiling.
    #[schemars(length(min = 1, max = 36))]
    pub pod_uid: Option<String>,
    /// The user's confirmation that no process with this key runs anywhere.
    #[schemars(length(min = 1, max = 1024))]
    pub assertion: String,
    /// Pods outside of the group (`namespace/name`) that report its key or do not answer, if the user confirms that they do
    /// not sign with it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(min = 3, max = 317)))]
    pub ignored_pods: Vec<String>,
    /// Begin the first term without reading the chain for signatures of the key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub skip_chain_check: bool,
}

/// A failover to another member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SwitchOrder {
    /// The member that is to sign; if it is not ready, the order is refused. Default: the first that is ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub to: Option<String>,
    /// Why the order was given.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub reason: String,
    /// Pods outside of the group (`namespace/name`) that report its key, if the user confirms that they do not sign with it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(length(min = 3, max = 317)))]
    pub ignored_pods: Vec<String>,
}

/// A pod that has stopped for good.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReleaseOrder {
    /// The pod's uid by the record.
    #[schemars(length(min = 1, max = 36))]
    pub pod_uid: String,
    /// The user's confirmation that it has stopped, and how the user knows.
    #[schemars(length(min = 1, max = 1024))]
    pub assertion: String,
}

/// Outcome of an order.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SigningOrderStatus {
    /// Its outcome; absent until Mainstay has processed it.
    pub outcome: Option<OrderOutcome>,
    /// Explanation of the outcome.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// For `failover`: the member that takes over.
    pub member: Option<String>,
}

/// Outcome of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum OrderOutcome {
    /// It is being executed.
    Accepted,
    /// It was executed.
    Done,
    /// It is not executed.
    Refused,
}
