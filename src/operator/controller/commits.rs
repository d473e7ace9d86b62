//! Reads the commits by which the `CometBFT` validators of a policy are judged.

use std::{sync::Arc, time::Duration};

use mainstay_core::{
    fleet::{CommitNode, Key, Votes},
    policy::Policy,
};
use mainstay_net::address::{probe_url, resolve_port};
use mainstay_telemetry::cometbft::commit_at;

use super::{context::Context, observation::wake};

/// How often the fleet state is asked whether a commit is due.
const EVERY: Duration = Duration::from_secs(1);

/// Members of a failover group are left out: a standby and a signer that waits for its first height have no duties, and
/// only the signing record tells which pod has.
pub(super) fn is_wanted(ctx: &Context, policy: &Policy) -> bool {
    let has_group = || {
        let groups = ctx.stores.failover.iter().flat_map(|stores| stores.groups.list());
        groups.into_iter().any(|group| {
            group.spec.network == policy.network && group.metadata.namespace.as_ref() == Some(&policy.id.namespace)
        })
    };
    policy.reads_commits() && policy.escalation.failover.is_none() && !has_group()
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
        CommitNode::Own(pod, port, path) => {
            let (ip, port) = (pod.ip.as_deref()?.parse().ok()?, resolve_port(port, &pod.ports).ok()?);
            probe_url(ip, port, ctx.probes.reach(), ctx.probes.denied()).ok().map(|base| base + path)
        }
    };
    let fleet = ctx.fleet();
    let requests = fleet.commit_requests(policy, ctx.clock.mono());
    requests.into_iter().filter_map(|request| Some((base(request.node)?, request.height))).collect()
}
