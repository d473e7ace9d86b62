//! Reads the commits by which the `CometBFT` validators of a policy are judged.

use std::{sync::Arc, time::Duration};

use mainstay_core::{
    fleet::{CommitNode, GroupView, Key, Votes},
    policy::Policy,
};
use mainstay_resources::{MemberStatus, reported::GroupPhase};
use mainstay_telemetry::cometbft::commit_at;

use super::{context::Context, observation::wake};

/// How often the fleet state is asked whether a commit is due.
const EVERY: Duration = Duration::from_secs(1);

/// Members of a failover group are left out, unless the policy fails over first: then it follows which of them signs.
pub(super) fn is_wanted(ctx: &Context, policy: &Policy) -> bool {
    let has_group = || {
        let groups = ctx.stores.failover.iter().flat_map(|stores| stores.groups.list());
        groups.into_iter().any(|group| {
            group.spec.network == policy.network && group.metadata.namespace.as_ref() == Some(&policy.id.namespace)
        })
    };
    let escalation = &policy.escalation;
    policy.reads_commits() && (escalation.fails_over_first() || (escalation.failover.is_none() && !has_group()))
}

/// The status of a group may be late. It only suggests a step, whose guards read the signing record.
pub(super) fn note_group(ctx: &Context, policy: &Policy) {
    let view = policy.escalation.failover.as_ref().filter(|step| step.first).map(|step| {
        let group = ctx.stores.failover.as_ref().and_then(|of| of.groups.get(&policy.id.namespace, &step.group));
        let Some(status) = group.as_ref().and_then(|group| group.status.as_ref()) else {
            return GroupView::default();
        };
        let holds = |member: &&MemberStatus| status.holder.as_ref() == Some(&member.name);
        let signer = status
            .members
            .iter()
            .find(holds)
            .filter(|_| status.phase.as_deref() == Some(GroupPhase::Active.name()));
        GroupView {
            signer: signer.and_then(|member| member.pod.clone()),
            epoch: status.epoch.unwrap_or(0),
            has_ready_standby: status.members.iter().any(|member| member.fit && !holds(&member)),
        }
    });
    ctx.fleet().note_group(&Key::of(policy), view);
}

/// Runs until it is cancelled.
pub(super) async fn watch(ctx: Arc<Context>, policy: Key) {
    loop {
        tokio::time::sleep(EVERY).await;
        for (base, height) in requests(&ctx, &policy) {
            let Some(commit) = commit_at(&ctx.probes, &base, height).await else { continue };
            if commit.is_canonical {
                let time = commit.time.as_millisecond();
                let votes = Votes { height, time, voted: commit.voted, absent: commit.absent };
                let touched = ctx.fleet().file_commit(&policy, &votes, ctx.clock.mono());
                wake(&ctx, touched);
            }
            break;
        }
    }
}

fn requests(ctx: &Context, policy: &Key) -> Vec<(String, u64)> {
    let base = |node: CommitNode<'_>| match node {
        CommitNode::Reference(url) => Some(url.trim_end_matches('/').to_owned()),
        CommitNode::Own(pod, port, path) => ctx.pod_url(pod, port).ok().map(|base| base + path),
    };
    let fleet = ctx.fleet();
    let requests = fleet.commit_requests(policy, ctx.clock.mono());
    requests.into_iter().filter_map(|request| Some((base(request.node)?, request.height))).collect()
}
