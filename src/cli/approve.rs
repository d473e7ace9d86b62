//! `mainstay approve`: approves or rejects a remediation, with the user's own credentials.

use std::{fmt::Write as _, process::ExitCode};

use k8s_openapi::{
    api::authentication::v1::SelfSubjectReview,
    apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference},
};
use kube::{Api, Client, api::PostParams};
use mainstay_core::plan::{Step, record::Record};
use mainstay_resources::{
    ApprovedRemediation, GROUP, NodeRemediation, Phase, RemediationApproval, RemediationApprovalSpec, VERSION,
};
use sha2::{Digest, Sha256};

use super::{
    api_server::{self, Cluster},
    terminal::{CliError, block_on, in_lines, print},
};

/// Arguments of `mainstay approve`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Name of the remediation: `kubectl get nrem`
    #[arg(value_name = "REMEDIATION")]
    name: String,
    /// Its namespace; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
    /// Why; stored with the approval
    #[arg(long, default_value = "")]
    comment: String,
    /// Reject it: the step is not taken, and no approval is requested again for an hour
    #[arg(long)]
    reject: bool,
    /// Only show what would be approved
    #[arg(long)]
    show: bool,
}

/// Why no approval was created.
#[derive(Debug, thiserror::Error)]
pub enum ApproveError {
    #[error("the request to the cluster failed: {}", api_server::reason(.0))]
    Api(#[from] kube::Error),
    #[error("there is no remediation {0} in namespace {1}: `kubectl get nrem -A` lists them")]
    Absent(String, String),
    /// The API server denied it.
    #[error("{0}")]
    Refused(String),
    #[error("{0} does not wait for approval: it is {1}")]
    NotAsked(String, String),
    #[error("{0} requested it: another user must approve it")]
    OwnRequest(String),
    #[error(
        "the cluster does not return your user name: it has no SelfSubjectReview, or your credentials have no name"
    )]
    Unidentified,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    print(&block_on(approve(args))??)?;
    Ok(ExitCode::SUCCESS)
}

async fn approve(args: &Args) -> Result<String, ApproveError> {
    let Cluster { client, namespace, .. } = api_server::connect(None).await?;
    let namespace = args.namespace.clone().unwrap_or(namespace);
    let remediations: Api<NodeRemediation> = Api::namespaced(client.clone(), &namespace);
    let object = remediations.get_opt(&args.name).await?;
    let object = object.ok_or_else(|| ApproveError::Absent(args.name.clone(), namespace.clone()))?;
    let what = describe(&object);
    if args.show {
        return Ok(what);
    }
    let me = who_am_i(&client).await?.ok_or(ApproveError::Unidentified)?;
    let word = word(&object, &me, args.reject, &args.comment)?;
    let approvals: Api<RemediationApproval> = Api::namespaced(client, &namespace);
    let given = match approvals.create(&PostParams::default(), &word).await {
        Ok(_) if args.reject => "rejected",
        Ok(_) => "approved",
        Err(kube::Error::Api(status)) if status.is_already_exists() => "already recorded",
        Err(kube::Error::Api(status)) if status.is_forbidden() => {
            return Err(ApproveError::Refused(status.message));
        }
        Err(error) => return Err(error.into()),
    };
    let until =
        if args.reject { "" } else { "; valid for 15 minutes, or until the policy or the firing rules change" };
    Ok(format!("{what}{given} as {me}{until}\n"))
}

/// The caller's user name in the cluster.
pub(super) async fn who_am_i(client: &Client) -> Result<Option<String>, kube::Error> {
    let reviews = Api::<SelfSubjectReview>::all(client.clone());
    let review = reviews.create(&PostParams::default(), &SelfSubjectReview::default()).await?;
    Ok(review.status.and_then(|status| status.user_info?.username))
}

/// The approval of a remediation by one user. Its name is made of both, so that a user counts once; it is deleted with the
/// remediation.
fn word(
    object: &NodeRemediation,
    approver: &str,
    reject: bool,
    comment: &str,
) -> Result<RemediationApproval, ApproveError> {
    let (spec, meta) = (&object.spec, &object.metadata);
    let name = meta.name.clone().unwrap_or_default();
    let status = object.status.clone().unwrap_or_default();
    if status.phase != Phase::AwaitingApproval {
        return Err(ApproveError::NotAsked(name, format!("{:?} {}", status.phase, status.reason)));
    }
    if spec.requested_by == approver && !reject {
        return Err(ApproveError::OwnRequest(approver.to_owned()));
    }
    let uid = meta.uid.clone().unwrap_or_default();
    let who = format!("{:x}", Sha256::digest(approver));
    Ok(RemediationApproval {
        metadata: ObjectMeta {
            name: Some(format!("{name}.{}{}", if reject { "no-" } else { "" }, &who[..10])),
            owner_references: Some(vec![OwnerReference {
                api_version: format!("{GROUP}/{VERSION}"),
                kind: "NodeRemediation".into(),
                name: name.clone(),
                uid: uid.clone(),
                controller: None,
                block_owner_deletion: None,
            }]),
            ..ObjectMeta::default()
        },
        spec: RemediationApprovalSpec {
            remediation: ApprovedRemediation { name, uid },
            approver: approver.to_owned(),
            reject,
            comment: comment.to_owned(),
        },
    })
}

/// The step, its target and the reason.
fn describe(object: &NodeRemediation) -> String {
    let object = in_lines(object.clone());
    let spec = &object.spec;
    let status = object.status.clone().unwrap_or_default();
    let mut text = format!(
        "{} of pod {} (attempt {}), for policy {}, requested by {}\n  {:?}: {}\n",
        Step::of(&spec.action).name(),
        spec.target.pod,
        spec.attempt,
        spec.policy.name,
        spec.requested_by,
        status.phase,
        status.message
    );
    if let Some(details) = (Step::of(&spec.action).spec().describe)(&spec.action) {
        let _ = writeln!(text, "  {details}; network {}", spec.network);
    }
    let record: Option<Record> = serde_json::from_str(&spec.decision).ok();
    for trigger in record.iter().flat_map(|record| &record.target.triggers) {
        let _ = writeln!(text, "  {}", trigger.evidence);
    }
    for finding in record.iter().flat_map(|record| record.target.health.firing()) {
        let _ = writeln!(text, "  {}: {}", finding.rule, finding.evidence);
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn waiting(phase: &str) -> NodeRemediation {
        serde_json::from_value(json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeRemediation",
            "metadata": {"name": "gaia-1-x", "namespace": "cosmos", "uid": "r1"},
            "spec": {
                "network": "hub", "attempt": 1,
                "action": {"job": {"cronJob": "resync", "within": "1h", "clear": "10s"}},
                "policy": {"name": "hub-rpc", "uid": "p", "generation": 1}, "requestedBy": "carol",
                "target": {"slot": "gaia-1", "pod": "gaia-1", "uid": "u"},
            },
            "status": {"phase": phase, "reason": "Approval", "message": "it has 0 of 2 approvals"},
        }))
        .unwrap()
    }

    #[test]
    fn approval_names_its_remediation_and_is_deleted_with_it() {
        let (ann, ben) = (
            word(&waiting("AwaitingApproval"), "ann", false, "seen").unwrap(),
            word(&waiting("AwaitingApproval"), "ben", false, "").unwrap(),
        );
        assert_ne!(ann.metadata.name, ben.metadata.name);
        assert_eq!(ann.metadata.name, word(&waiting("AwaitingApproval"), "ann", false, "").unwrap().metadata.name);
        assert_eq!((ann.spec.approver.as_str(), ann.spec.remediation.uid.as_str()), ("ann", "r1"));
        assert_eq!(ann.metadata.owner_references.unwrap()[0].uid, "r1");
        assert!(ann.metadata.name.unwrap().len() <= 253);
    }

    #[test]
    fn approval_of_an_own_or_finished_request_is_refused() {
        let own = word(&waiting("AwaitingApproval"), "carol", false, "").unwrap_err();
        assert!(own.to_string().contains("another user"), "{own}");
        let late = word(&waiting("Withdrawn"), "ann", false, "").unwrap_err();
        assert_eq!(late.to_string(), "gaia-1-x does not wait for approval: it is Withdrawn Approval");
    }

    #[test]
    fn description_names_the_step_and_its_target() {
        let text = describe(&waiting("AwaitingApproval"));
        assert!(
            text.starts_with("job of pod gaia-1 (attempt 1), for policy hub-rpc, requested by carol\n"),
            "{text}"
        );
        assert!(text.contains("CronJob resync () runs once"), "{text}");
    }
}
