//! `SigningIdentity`: one consensus key and its group; its status is the record of which member signs which heights.

use k8s_openapi::ByteString;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::reported::ConditionReason;

/// One consensus key of one chain. Its name is `CHAIN_ID.PUBLIC_KEY`, with the key in hexadecimal digits, so that there is
/// only one object per key. Only administrators create and delete it.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[kube(
    group = "mainstay.dev",
    version = "v1alpha1",
    kind = "SigningIdentity",
    plural = "signingidentities",
    singular = "signingidentity",
    shortname = "sid",
    category = "mainstay",
    doc = "One consensus key of one chain: the group that may use it, and which member signs which heights.",
    status = "SigningIdentityStatus",
    derive = "PartialEq",
    annotation("mainstay.dev/schema", "12"),
    printcolumn(name = "Phase", type_ = "string", json_path = ".status.phase"),
    printcolumn(name = "Holder", type_ = "string", json_path = ".status.holder.member"),
    printcolumn(name = "Epoch", type_ = "integer", json_path = ".status.epoch"),
    printcolumn(name = "Floor", type_ = "integer", json_path = ".status.floor"),
    printcolumn(name = "Ceiling", type_ = "integer", json_path = ".status.ceiling"),
    printcolumn(name = "Renewal", type_ = "integer", json_path = ".status.renewal.heights"),
    printcolumn(name = "Blocked", type_ = "string", json_path = ".status.blocked"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
pub struct SigningIdentitySpec {
    /// The `Network` whose chain the key signs for.
    #[schemars(length(min = 1, max = 63))]
    pub network: String,
    /// The namespace of its `FailoverGroup`.
    #[schemars(length(min = 1, max = 63))]
    pub namespace: String,
    /// The `FailoverGroup` that may use the key.
    #[schemars(length(min = 1, max = 63))]
    pub group: String,
    /// The most heights that a signer reserves ahead of the chain. It needs that many only where commits do not renew its
    /// heights (`status.renewal`): then it can sign that many blocks while the API server cannot be reached, and a failover
    /// away from a signer that does not respond waits for that many. Use at most a tenth of the missed blocks that lead to
    /// jail: above that, such a group reports the condition `WideWindow`.
    // In heights, and of the identity: the admission policy limits by it how far a signer raises the ceiling at once.
    #[serde(default = "default_window")]
    #[schemars(range(min = 4, max = 10_000))]
    pub window: i64,
    /// For `handover.keymanager`: the other keys of the validator client, which move together with the key in the name. Each
    /// has 96 hexadecimal digits in lower case, without `0x`. Add a key only when it runs nowhere else. A change takes effect
    /// with the next signing term, and none begins while another identity has one of the keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 999), inner(length(max = 96), pattern("^[0-9a-f]{96}$")))]
    pub additional_keys: Vec<String>,
}

const fn default_window() -> i64 {
    20
}

/// The signing record of one identity. It is only written as a whole, with the resourceVersion that its writer read.
///
/// A field that this build does not know, here and below, makes it unreadable: writing the record back would remove the
/// field, and signing without it could lead to double signing.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(transform = open)]
pub struct SigningIdentityStatus {
    /// Number of the signing term; it increases with every new signer.
    pub epoch: i64,
    /// Random id of the term, 32 hexadecimal digits: distinguishes two terms of the same number.
    pub activation: String,
    /// The last term that a user started, with `init` or `adopt`.
    pub adopted: i64,
    /// How this term ends.
    pub handover: SigningHandover,
    /// For launchers: how long the signer may run without a new read of the record.
    pub timing: Option<SigningTiming>,
    /// Phase of the term.
    pub phase: SigningPhase,
    /// The active signer, or the previous one while its term is being revoked.
    pub holder: Option<SigningHolder>,
    /// What blocks a failover until an operator resolves it.
    pub blocked: Option<SigningBlock>,
    /// Proof that no process signs in this term any more.
    pub proof: Option<SigningProof>,
    /// The term signs only above this height.
    pub floor: i64,
    /// The term signs only up to this height, unless commits renew its heights.
    pub ceiling: i64,
    /// For remote signers: how far a commit with the key lets the signer go on above the ceiling. Mainstay writes it once it
    /// has verified the chain's commits.
    pub renewal: Option<SigningRenewal>,
    /// Number of processes that have become the signer in this term.
    pub claims: i64,
    /// Whether the last of them shut down properly, and lowered the ceiling to the last signed height.
    pub lowered: bool,
    /// The highest height that the term can have signed, once its signer has stopped signing.
    pub sealed: Option<i64>,
    /// Why the key is disabled (double-sign risk), until a user adopts the identity again.
    pub shut: Option<SigningShut>,
    /// Signing state that is handed over with the key (Solana's tower and vote history, or Ethereum's watermarks).
    pub carried: Option<SigningCarried>,
    /// The keys of this term beside the one in the name: those of the spec when the term began.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 999), inner(length(max = 96), pattern("^[0-9a-f]{96}$")))]
    pub additional_keys: Vec<String>,
}

/// A signer may sign a few heights after each commit that has its own signature. Its term ends without a seal when as many
/// commits in a row lack the key. Signers and Mainstay verify these commits as a light client does.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(transform = open)]
pub struct SigningRenewal {
    /// Number of heights that a commit renews. With 0, this term signs only up to its ceiling.
    #[schemars(range(min = 0, max = 10_000))]
    pub heights: i64,
    /// The height of the block that had the trusted validators.
    pub trusted_height: i64,
    /// A later block is believed if more than a third of their voting power has signed it.
    #[schemars(length(max = 1000))]
    pub trusted_validators: Vec<TrustedValidator>,
}

/// A validator of the chain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(transform = open)]
pub struct TrustedValidator {
    /// Its public key of ed25519, in 64 hexadecimal digits.
    #[schemars(length(max = 64))]
    pub key: String,
    /// Its voting power.
    pub power: i64,
}

/// The signing state at the end of a term. It is no secret: all of these signatures are on the chain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(transform = open)]
pub struct SigningCarried {
    /// The term that ended. The state is valid only for the next one.
    pub epoch: i64,
    /// The member that signed last.
    #[schemars(length(max = 63))]
    pub member: String,
    /// The files; empty if the signer did not shut down properly: then only that member has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 2))]
    pub files: Vec<CarriedFile>,
}

/// A file of the signing state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CarriedFile {
    /// Its name.
    #[schemars(length(max = 127))]
    pub name: String,
    /// Its content in base64; at most 64 KiB.
    #[schemars(with = "String", length(max = 87_384))]
    pub data: ByteString,
}

impl CarriedFile {
    /// Creates a file.
    #[must_use]
    pub fn of(name: &str, bytes: &[u8]) -> Self {
        Self { name: name.to_owned(), data: ByteString(bytes.to_vec()) }
    }

    /// Its content.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.data.0
    }
}

/// How a signing term ends.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum SigningHandover {
    /// The remote signer signs only within its reserved heights.
    #[default]
    Gate,
    /// The launcher kills its signer when `hold` has passed.
    Launcher,
    /// The validator client loses the key when `hold` has passed.
    Keymanager,
    /// The Solana validator loses the staked identity when `hold` has passed.
    SolanaIdentity,
    /// The remote signer itself refuses a second signature; only the Service's endpoint changes.
    Label,
    /// A job of the user's confirms that the previous signer has stopped.
    Job,
}

/// How long a signer may run without a new read of the record, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(transform = open)]
pub struct SigningTiming {
    /// Counted from the time at which it sent the last request that returned it as the active signer.
    pub hold: i64,
    /// Maximum difference in speed of two clocks, in thousandths.
    pub drift: i32,
    /// Additional time for stopping the signer.
    pub margin: i64,
}

/// Phase of a signing term. A term passes through them in this order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum SigningPhase {
    /// The active signer may sign.
    Active,
    /// No further heights are reserved; Mainstay waits for proof that the signer has stopped signing.
    Revoking,
    /// No process signs in this term any more.
    #[default]
    Fenced,
}

/// A pod that may sign, and the process in it that has become the signer.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(transform = open)]
pub struct SigningHolder {
    /// The member of the group.
    pub member: String,
    /// The pod's uid, which distinguishes it from a recreated pod of the same name.
    pub pod_uid: String,
    /// The Kubernetes node of the pod.
    pub node: String,
    /// Random id of the process, 32 hexadecimal digits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub boot_id: Option<String>,
}

/// What blocks a failover until an operator resolves it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum SigningBlock {
    /// There is no proof that the previous signer has stopped.
    Proof,
    /// The chain makes no block above the ceiling without this key, or this is unknown.
    ChainNeedsUs,
}

/// Why a key is disabled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum SigningShut {
    /// The chain has a signature that no member made: an external signer has the key.
    Foreign,
    /// The chain has punished the key.
    Punished,
}

/// Proof that a term signs no height above its ceiling.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(transform = open)]
pub struct SigningProof {
    /// Kind of proof.
    pub kind: ProofKind,
    /// The pod whose end it proves, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pod: Option<SigningHolder>,
}

/// The kinds of proof.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
pub enum ProofKind {
    /// The signer refuses to sign: it sealed the term, shut down properly or never started; or it is a remote signer that
    /// always refuses a second signature.
    SignerRefuses,
    /// The ceiling no longer rises, and no signer signs above it.
    WindowFrozen,
    /// The commits up to the ceiling lack the key, so they renew no height above it.
    AbsentFromCommits,
    /// The kubelet reported that every container of the pod has ended.
    KubeletConfirmed,
    /// The platform reported that the Kubernetes node is off.
    NodeOff,
    /// The user's job succeeded.
    JobSucceeded,
    /// A user confirmed it.
    Asserted,
}

/// Only this build refuses unknown fields: the API server prunes them.
fn open(schema: &mut schemars::Schema) {
    schema.remove("additionalProperties");
}

impl SigningBlock {
    /// The reason that conditions and alerts show.
    pub fn name(self) -> &'static str {
        ConditionReason::from(self).name()
    }
}

impl SigningShut {
    /// The reason that conditions and alerts show.
    pub fn name(self) -> &'static str {
        ConditionReason::from(self).name()
    }

    /// The message for operators.
    pub const fn because(self) -> &'static str {
        match self {
            Self::Foreign => {
                "the key is used elsewhere: the chain has a signature of it that its remote signer did not make. No member \
                 signs until an operator has stopped the other user of the key and adopts the identity"
            }
            Self::Punished => {
                "the chain has punished this key: no member signs until an operator adopts the identity"
            }
        }
    }
}
