//! `RemediationApproval`: a user's approval of a step.

use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A user's approval of one remediation. It never changes, and expires after 15 minutes.
#[derive(CustomResource, KubeSchema, Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[kube(
    group = "mainstay.dev",
    version = "v1alpha1",
    kind = "RemediationApproval",
    plural = "remediationapprovals",
    shortname = "rapp",
    category = "mainstay",
    namespaced,
    doc = "A user's approval of one remediation. It expires after 15 minutes.",
    derive = "PartialEq",
    annotation("mainstay.dev/schema", "12"),
    selectable = ".spec.remediation.uid",
    printcolumn(name = "Remediation", type_ = "string", json_path = ".spec.remediation.name"),
    printcolumn(name = "Approver", type_ = "string", json_path = ".spec.approver"),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = Rule::new("self == oldSelf").message("an approval never changes: write a new one instead of changing this"))]
pub struct RemediationApprovalSpec {
    /// The remediation. Its target, step, rules and policy never change.
    pub remediation: ApprovedRemediation,
    /// The user who creates this object; an admission policy enforces it.
    #[schemars(length(min = 1, max = 512))]
    pub approver: String,
    /// Whether the user rejects the remediation: the step is not taken, even with other approvals, and no approval is
    /// requested again for an hour.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reject: bool,
    /// Why the user approves or rejects it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub comment: String,
}

/// A remediation in the namespace of the approval.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ApprovedRemediation {
    /// Its name.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// Its uid: the approval is not valid for another remediation of the same name.
    #[schemars(length(min = 1, max = 36))]
    pub uid: String,
}
