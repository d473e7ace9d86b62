//! The next step on the way from a single validator to its group, until the key is adopted.

use std::collections::BTreeSet;

use kube::ResourceExt;
use mainstay_resources::{FailoverGroup, REPLACES};

use super::{adoption_head, key_use, memory::Watched, names::own_name, observe::Observation, state::Controller};

pub struct NextStep {
    pub text: String,
    /// Whether the former validator has.
    pub has_stopped: bool,
}

/// For a group without a record; `None` unless it replaces a workload. That this still has the key is then no alarm. Orders are
/// decided before, and refused because of it.
pub async fn follow(
    controller: &Controller,
    group: &FailoverGroup,
    seen: &Observation,
    memory: &mut Watched,
) -> Option<NextStep> {
    let (ctx, (namespace, name)) = (&controller.ctx, own_name(group));
    // It becomes part of a command.
    let workload = group.annotations().get(REPLACES).filter(|text| {
        text.len() < 80 && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "-./".contains(letter))
    })?;
    let (_, owner) = workload.split_once('/')?;
    let mut former = ctx.stores.pods.list();
    former.retain(|pod| {
        pod.namespace == namespace
            && pod.workload().as_deref().or(pod.owner.as_ref().map(|set| set.name.as_str())) == Some(owner)
    });
    // Also if its pod has just ended or gone: the key that it has reported is remembered for a moment longer.
    if memory.key_in_pod.is_some() && memory.key_in_pod.as_deref() == memory.key.elsewhere() {
        let names: BTreeSet<_> = former.iter().map(|pod| format!("{namespace}/{}", pod.name)).collect();
        memory.key = key_use::of(ctx, &controller.keys, group, None, &seen.facts.next_keys, &names);
    }
    if former.iter().any(|pod| !pod.finished) {
        let text = find_unready_member(group, seen).unwrap_or_else(|| format!(
            "Next: stop the former validator for good, also in Git: `kubectl -n {namespace} scale {workload} --replicas=0`, and wait until its pod is gone"
        ));
        return Some(NextStep { text, has_stopped: false });
    }
    let head = adoption_head::write_flag(ctx, group, seen).await;
    let export = group.spec.handover.keymanager.as_ref().map(|_| format!("carry the slashing protection over, once: `kubectl -n {namespace} create job {owner}-history --from=cronjob/{owner}-history`. Then, "));
    let text = format!(
        "Next: {}if nothing can start the former validator again: `mainstay adopt {name} -n {namespace} {head} --assert '{workload} has stopped for good'`",
        export.unwrap_or_default()
    );
    Some(NextStep { text, has_stopped: true })
}

fn find_unready_member(group: &FailoverGroup, seen: &Observation) -> Option<String> {
    group.spec.members.iter().find_map(|member| {
        let why = match seen
            .facts
            .members
            .iter()
            .find(|candidate| candidate.member() == member.name)
            .map(|candidate| &candidate.rank)
        {
            None => "it has no pod",
            Some(Err(why)) => why,
            // A validator client without keys shows no work.
            Some(Ok(1..)) if group.spec.handover.gate.is_some() => "it is not known to follow the chain",
            Some(Ok(_)) => return None,
        };
        Some(format!("Next: let the former validator sign until member {} is ready: {why}", member.name))
    })
}
