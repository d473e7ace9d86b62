//! The custom resources, one per file: types only, no logic. A field is added only with the code that implements it.
//!
//! Group `mainstay.dev`, version `v1alpha1`. The validation rules of the API server are next to their fields, with a message
//! that says what to write instead. `mainstay_core::policy` validates again at run time, because a stored object may be older
//! than a rule.

// kube's derive repeats its own attribute for each print column.
#![allow(clippy::duplicated_attributes)]

mod approval;
mod client;
pub mod crds;
pub mod decoders;
mod duration;
mod failover;
mod governance;
mod handover;
mod incident;
mod ledger;
mod network;
mod other_fields;
pub mod policy;
mod remediation;
mod repair_actions;
pub mod reported;
mod resync_order;
mod schema;
mod signing;
mod size;
mod strict;
mod threshold;
mod upgrades;
mod witnesses;

pub use approval::{ApprovedRemediation, RemediationApproval, RemediationApprovalSpec};
pub use client::{BlockTiming, ClientRequest, ClientSpec, ClientWork, QuorumMetrics, RestartCost, WorkCounter};
pub use duration::{Duration, DurationError};
pub use failover::{
    AdoptOrder, ArbiterStatus, FailoverGroup, FailoverGroupSpec, FailoverGroupStatus, FailoverMember, Fence,
    InitOrder, KeySecret, MemberStatus, OrderOutcome, ReleaseOrder, SigningOrder, SigningOrderSpec,
    SigningOrderStatus, Standby, SwitchOrder,
};
pub use governance::{Governance, UpgradeImage};
pub use handover::{
    GateHandover, Handover, JobHandover, KeymanagerHandover, LabelHandover, LauncherHandover, SolanaHandover, Way,
};
pub use incident::{IncidentStatus, PagedIncident};
pub use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
pub use ledger::{
    ActionRecord, LedgerSeat, NetworkLedger, NetworkLedgerSpec, PolicyRef, RemediationRef, SeatStep, SlotRecord,
    StepRecord,
};
pub use network::{
    DEFAULT_BLOCK_TIME, DEFAULT_STALLED_AFTER, Family, Network, NetworkReference, NetworkSpec, NetworkStatus,
    ReferenceHeadStatus, ReferenceStatus, UpgradeStatus, Upgrades,
};
pub use other_fields::OtherFields;
pub use policy::{NodeHealthPolicy, NodeHealthPolicySpec};
pub use remediation::*;
pub use repair_actions::{ClaimRef, GrowAction, MemoryAction, MoveAction, ResyncAction, VolumeSwap};
pub use resync_order::{
    Confirmation, KEEP_OR_DISCARD, MethodReport, OldData, PREPARE_CONTAINER, RESET, RESYNC_ORDERS, ResyncOrder,
    ResyncReport, SigningState, TrustedBlock, explain_history_doubt, explain_signing,
};
pub use signing::{
    CarriedFile, ProofKind, SigningBlock, SigningCarried, SigningHandover, SigningHolder, SigningIdentity,
    SigningIdentitySpec, SigningIdentityStatus, SigningPhase, SigningProof, SigningRenewal, SigningShut,
    SigningTiming, TrustedValidator,
};
pub use size::{Percent, Size};
pub use strict::DecodeStrictly;
pub use threshold::{HealthyShare, Threshold, ThresholdError};
pub use upgrades::{DeclaredUpgrade, ImageAction, PULL_CONTAINER, PullAction, RolloutAction};
pub use witnesses::{WitnessParty, Witnesses};

/// The API group of every kind in this module.
pub const GROUP: &str = "mainstay.dev";

/// The only served version.
pub const VERSION: &str = "v1alpha1";

/// Finalizer that keeps a `NodeRemediation` until its phase is final and its concurrency lock is released.
pub const FINALIZER: &str = "mainstay.dev/remediation";

/// Pods with this annotation or label set to `true` are observed but never touched.
pub const IGNORE: &str = "mainstay.dev/ignore";

/// Annotation of a pod. `false`: its replica is meant to be without the duties that it had.
pub const EXPECT_DUTIES: &str = "mainstay.dev/expect-duties";

/// Annotation of a `FailoverGroup`: the workload whose key it takes over, such as `statefulset/val`.
pub const REPLACES: &str = "mainstay.dev/replaces";

/// Annotation of a policy whose defaults `mainstay explain` has written out. The limits that it lists stay the preset's until
/// their values change.
pub const FILLED_DEFAULTS: &str = "mainstay.dev/filled-defaults";

/// Label of a remediation: the id of the incident that has led to it.
pub const INCIDENT: &str = "mainstay.dev/incident";

/// Label by which Services select pods in rotation: `"true"` in the pod template, `"false"` on a pod that Mainstay took out
/// of rotation. Without Mainstay every pod stays in rotation: it fails open. Also the condition type of the readiness gate
/// that pods may use instead: a pod is in rotation only while it is `True`, so it fails closed.
pub const IN_ROTATION: &str = "mainstay.dev/in-rotation";

/// Label of a proxy's pods, with the name of a policy of their namespace. It states that the proxy closes its connections to
/// a pod that has left the rotation.
pub const PROXY_OF: &str = "mainstay.dev/proxy-of";

/// Label by which a Service selects the active signer, where a remote signer has the key: `"true"` only on the pod of that
/// member.
pub const SIGNING: &str = "mainstay.dev/signing";

/// Label by which a Service selects the one node that relayers, oracles and validator clients use.
pub const SERVING: &str = "mainstay.dev/serving";

/// Annotation on the pod that Mainstay made that node: time of that change (Unix milliseconds, API server's clock).
pub const SERVING_SINCE: &str = "mainstay.dev/serving-since";

/// Annotation on a pod that was that node: when another took its place.
pub const SERVING_UNTIL: &str = "mainstay.dev/serving-until";

/// Annotation on a pod whose rotation label Mainstay has changed: uid of the policy that requested it.
pub const ROTATED_BY: &str = "mainstay.dev/rotated-by";

/// Annotation on the same pod: time of that change (Unix milliseconds, API server's clock).
pub const ROTATED_AT: &str = "mainstay.dev/rotated-at";

/// Annotation on a `NodeRemediation` whose old volume is no longer kept: time at which it got its reclaim policy back.
pub const OLD_VOLUME_RELEASED: &str = "mainstay.dev/old-volume-released";

/// Annotation on a pod whose containers Mainstay has restarted alone: their images before and after, as JSON.
pub const PINNED_IMAGES: &str = "mainstay.dev/pinned-images";

/// Label of a `Network` with the name of the shard that manages it, and of the operator's pods in that shard.
pub const SHARD: &str = "mainstay.dev/shard";

/// Annotation on each CRD with the number of its schema; an operator process that finds an older one only observes.
pub const SCHEMA_ANNOTATION: &str = "mainstay.dev/schema";

/// The schema of this build. Increase it with every change of a CRD that this build cannot do without: with an older one it
/// only observes. It can do without optional fields that only users write.
pub const SCHEMA: u32 = 12;
