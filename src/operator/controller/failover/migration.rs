//! The next step on the way from a single validator to its group, until the key is adopted.

use std::{collections::BTreeSet, sync::Arc};

use kube::ResourceExt;
use mainstay_core::pod::PodView;
use mainstay_resources::{FailoverGroup, REPLACES};

use super::{adoption_head, key_use, memory::Watched, names::own_name, observe::Observation, state::Controller};
use crate::controller::context::Context;

/// What this process has seen of the workload that the group replaces.
#[derive(Clone, Copy, Debug, Default)]
pub enum FormerValidator {
    #[default]
    NeverSeen,
    Runs,
    /// Its pods are gone, and it has signed nothing above this height.
    StoppedAt(u64),
}

pub struct NextStep {
    pub text: String,
    /// Whether the former validator has.
    pub has_stopped: bool,
}

/// The workload that the group replaces, and its pods.
pub fn find_former<'a>(ctx: &Context, group: &'a FailoverGroup) -> Option<(&'a str, Vec<Arc<PodView>>)> {
    // It becomes part of a command.
    let workload = group.annotations().get(REPLACES).filter(|text| {
        text.len() < 80 && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "-./".contains(letter))
    })?;
    let (namespace, (_, owner)) = (own_name(group).0, workload.split_once('/')?);
    let mut pods = ctx.stores.pods.list();
    pods.retain(|pod| {
        pod.namespace == namespace
            && pod.workload().as_deref().or(pod.owner.as_ref().map(|set| set.name.as_str())) == Some(owner)
    });
    Some((workload, pods))
}

/// Before the first term it is no alarm that the former validator has the key, or had it when it was last asked. Orders are
/// decided before this, and refused because of it.
pub fn excuse_former_key(
    controller: &Controller,
    group: &FailoverGroup,
    seen: Option<&Observation>,
    memory: &mut Watched,
) {
    let has_not_begun = seen.map_or(memory.epoch().is_none(), |seen| {
        matches!(seen.facts.record, Ok(None)) && seen.facts.lost_record.is_none()
    });
    let is_in_a_pod = memory.key_in_pod.is_some() && memory.key_in_pod.as_deref() == memory.key.elsewhere();
    if has_not_begun
        && is_in_a_pod
        && let Some((_, pods)) = find_former(&controller.ctx, group)
    {
        let names: BTreeSet<_> = pods.iter().map(|pod| format!("{}/{}", pod.namespace, pod.name)).collect();
        let keys = seen.map_or_default(|seen| seen.facts.next_keys.clone());
        memory.key = key_use::of(&controller.ctx, &controller.keys, group, None, &keys, &names);
    }
}

/// For a group without a record; `None` unless it replaces a workload.
pub async fn follow(
    ctx: &Arc<Context>,
    group: &FailoverGroup,
    seen: &Observation,
    known: &mut FormerValidator,
) -> Option<NextStep> {
    let ((namespace, name), (workload, former)) = (own_name(group), find_former(ctx, group)?);
    let (_, owner) = workload.split_once('/')?;
    if former.iter().any(|pod| !pod.finished) {
        *known = FormerValidator::Runs;
        let text = find_unready_member(group, seen).unwrap_or_else(|| format!(
            "Next: stop the former validator for good, also in Git: `kubectl -n {namespace} scale {workload} --replicas=0`, and wait until its pod is gone"
        ));
        return Some(NextStep { text, has_stopped: false });
    }
    // The commits from that height on are checked, so those that come while a person reads this already count.
    if matches!(known, FormerValidator::Runs)
        && group.spec.handover.gate.is_some()
        && let Some(height) = adoption_head::read_height(ctx, group, seen, 0).await
    {
        *known = FormerValidator::StoppedAt(height);
    }
    let head = match known {
        FormerValidator::StoppedAt(height) => format!("--last-signed {height}"),
        // What it has not seen may have been a group, as before the loss of a cluster.
        FormerValidator::NeverSeen | FormerValidator::Runs => adoption_head::write_flag(ctx, group, seen, 0).await,
    };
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
