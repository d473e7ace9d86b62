//! Former signers that were not restarted after `failover.first`. As standbys they may look healthy with the fault that
//! kept them from signing, so they have no outage that would page.

use kube::ResourceExt;
use mainstay_core::signal::Server;
use mainstay_resources::{NodeHealthPolicy, NodeRemediation, Phase};

use super::observe::Observation;
use crate::controller::context::Context;

/// A restart that only waits for a warm-up or for the concurrency lock has begun by then (milliseconds).
const OVERDUE_AFTER: u64 = 600_000;

/// A sentence about the first such member. It holds until the pod is replaced or signs, also when the restart is no
/// longer tried.
pub fn find_not_restarted(ctx: &Context, seen: &Observation) -> Option<String> {
    let now = ctx.now().server;
    ctx.stores.remediations.list().iter().filter(|entry| is_old_failover(entry, now)).find_map(|entry| {
        let mut standbys = seen.pods.iter().map(|(_, pod)| pod).filter(|pod| !seen.is_active(pod));
        let pod = standbys.find(|pod| pod.uid == entry.spec.target.uid && !pod.terminating)?;
        let policy = ctx.stores.policies.get(&pod.namespace, &entry.spec.policy.name)?;
        restarts_after_failover(&policy).then(|| describe(&policy, &pod.name))
    })
}

fn is_old_failover(entry: &NodeRemediation, now: Server) -> bool {
    let acted_at = entry.status.as_ref().and_then(|status| status.acted_at);
    entry.spec.action.fails_over_after_a_fault()
        && !entry.spec.by_hand()
        && entry.phase() == Phase::Succeeded
        && acted_at.is_some_and(|at| now.since(Server(at)) >= OVERDUE_AFTER)
}

fn restarts_after_failover(policy: &NodeHealthPolicy) -> bool {
    let steps = policy.spec.remediation.as_ref();
    steps.is_some_and(|steps| steps.restart.is_some() && steps.failover.as_ref().is_some_and(|step| step.first))
}

fn describe(policy: &NodeHealthPolicy, pod: &str) -> String {
    let mut targets = policy.status.iter().flat_map(|status| &status.targets);
    let blocked = targets.find(|target| target.pod == pod && !target.guard.is_empty());
    let why = blocked.map_or_default(|of| format!(" ({})", of.guard_message));
    format!(
        "{pod} had stopped signing, and policy {} has not restarted it{why}. It may not sign after the next failover: \
         restart it with `kubectl -n {} delete pod {pod}`",
        policy.name_any(),
        policy.namespace().unwrap_or_default()
    )
}
