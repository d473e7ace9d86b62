//! `mainstay approve`: approves or rejects a remediation, with the user's own credentials.

use std::{collections::BTreeSet, process::ExitCode};

use k8s_openapi::api::authentication::v1::SelfSubjectReview;
use kube::{
    Api, Client, Resource as _, ResourceExt,
    api::{ListParams, PostParams},
};
use mainstay_core::encoding::to_lower_hex;
use mainstay_resources::{
    ApprovedRemediation, NodeHealthPolicy, NodeRemediation, Phase, RemediationApproval, RemediationApprovalSpec,
};
use sha2::{Digest, Sha256};

use super::{
    failure::explain_denial,
    object_name::parse_name,
    output::{self, Output},
    remediation::{self, Deed, describe},
    terminal::{CliError, block_on},
    wait::Waiting,
};

/// Arguments of `mainstay approve`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The remediation, as NAME or nrem/NAME: `kubectl get nrem`
    #[arg(value_name = "REMEDIATION", required = true)]
    name: Vec<String>,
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
    #[command(flatten)]
    waiting: Waiting,
    /// What to print; JSON and YAML are the `NodeRemediation` as it was last seen
    #[arg(long, short, default_value = "text", ignore_case = true, value_parser = output::accept(output::USUAL))]
    output: Output,
}

pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let name = parse_name::<NodeRemediation>(&args.name)?;
    block_on(async {
        let (client, object) = remediation::read(&name, args.namespace.as_deref()).await?;
        if args.show {
            args.output.print(&object, || describe(&object))?;
            return Ok(ExitCode::SUCCESS);
        }
        args.output.tell(approve(&client, &object, args).await?);
        let deed = if args.reject {
            Deed::Rejected
        } else if args.waiting.is_declined() {
            Deed::Approved(0)
        } else {
            Deed::Approved(count_missing(&client, &object).await.unwrap_or(0))
        };
        remediation::follow(client, object, deed, &args.waiting, args.output).await
    })?
}

async fn approve(client: &Client, object: &NodeRemediation, args: &Args) -> Result<String, CliError> {
    let me = who_am_i(client).await?;
    let word = word(object, &me, args.reject, &args.comment)?;
    let approvals: Api<RemediationApproval> =
        Api::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    let given = match approvals.create(&PostParams::default(), &word).await {
        Ok(_) if args.reject => "rejected",
        Ok(_) => "approved",
        Err(kube::Error::Api(status)) if status.is_already_exists() => "already recorded",
        Err(error) => return Err(explain_denial(error)),
    };
    let until =
        if args.reject { "" } else { "; valid for 15 minutes, or until the policy or the firing rules change" };
    Ok(format!("{}{given} as {me}{until}\n", describe(object)))
}

/// How many approvals are missing at least. The role of an approver need not allow reading what this takes.
async fn count_missing(client: &Client, object: &NodeRemediation) -> Option<usize> {
    let namespace = object.namespace()?;
    let policy =
        Api::<NodeHealthPolicy>::namespaced(client.clone(), &namespace).get(&object.spec.policy.name).await;
    let required = usize::try_from(policy.ok()?.spec.guard.approvals?.required).ok()?;
    let approvals = Api::<RemediationApproval>::namespaced(client.clone(), &namespace);
    let approvals = approvals.list(&ListParams::default()).await.ok()?.into_iter().map(|approval| approval.spec);
    let given = approvals.filter(|of| !of.reject && Some(&of.remediation.uid) == object.metadata.uid.as_ref());
    Some(required.saturating_sub(given.map(|of| of.approver).collect::<BTreeSet<_>>().len()))
}

/// The caller's user name in the cluster.
pub(super) async fn who_am_i(client: &Client) -> Result<String, CliError> {
    let reviews = Api::<SelfSubjectReview>::all(client.clone());
    let review = reviews.create(&PostParams::default(), &SelfSubjectReview::default()).await?;
    let unknown = "the cluster does not return your user name: it has no SelfSubjectReview, or your credentials have no name";
    Ok(review.status.and_then(|status| status.user_info?.username).ok_or(unknown)?)
}

/// The approval of a remediation by one user. Its name is made of both, so that a user counts once; it is deleted with the
/// remediation.
fn word(
    object: &NodeRemediation,
    approver: &str,
    reject: bool,
    comment: &str,
) -> Result<RemediationApproval, String> {
    let (name, status) = (object.name_any(), object.status.clone().unwrap_or_default());
    if status.phase != Phase::AwaitingApproval {
        return Err(format!("{name} does not wait for approval: it is {:?} {}", status.phase, status.reason));
    }
    if object.spec.requested_by == approver && !reject {
        return Err(format!("{approver} requested it: another user must approve it"));
    }
    let spec = RemediationApprovalSpec {
        remediation: ApprovedRemediation { name: name.clone(), uid: object.uid().unwrap_or_default() },
        approver: approver.to_owned(),
        reject,
        comment: comment.to_owned(),
    };
    let (verdict, who) = (if reject { "no-" } else { "" }, to_lower_hex(&Sha256::digest(approver)));
    let mut approval = RemediationApproval::new(&format!("{name}.{verdict}{}", &who[..10]), spec);
    approval.owner_references_mut().extend(object.owner_ref(&()));
    Ok(approval)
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
        assert!(own.contains("another user"), "{own}");
        let late = word(&waiting("Withdrawn"), "ann", false, "").unwrap_err();
        assert_eq!(late, "gaia-1-x does not wait for approval: it is Withdrawn Approval");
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
