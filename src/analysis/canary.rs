//! Compares a policy with its changed copy that runs beside it as a dry run.

use std::collections::BTreeMap;

use jiff::Timestamp;
use mainstay_core::{health::span, plan::Step, signal::text::line};
use mainstay_resources::{NodeHealthPolicy, NodeRemediation, Phase};

/// Decisions within this time are the same (milliseconds).
const SAME: u64 = 5_000;

#[derive(Debug)]
pub struct Comparison {
    /// The last edit of either policy: earlier decisions do not count.
    pub since: Timestamp,
    /// The number of equal decisions.
    pub same: usize,
    pub differences: Vec<String>,
}

/// `taken` and `recorded` are the remediations of the current and of the changed policy.
pub fn compare(
    current: &NodeHealthPolicy,
    taken: &[NodeRemediation],
    changed: &NodeHealthPolicy,
    mut recorded: Vec<NodeRemediation>,
) -> Comparison {
    let since = last_edit(current).max(last_edit(changed));
    recorded.retain(|entry| Some(entry.spec.policy.generation) == changed.metadata.generation);
    let (same, mut differences) = decisions([taken, &recorded], since);
    differences.extend(health([current, changed]));
    Comparison { since, same, differences }
}

fn last_edit(policy: &NodeHealthPolicy) -> Timestamp {
    let edits = policy
        .metadata
        .managed_fields
        .iter()
        .flatten()
        .filter(|of| of.fields_v1.as_ref().is_some_and(|fields| fields.0.get("f:spec").is_some()));
    edits
        .filter_map(|of| of.time.as_ref())
        .chain(&policy.metadata.creation_timestamp)
        .map(|time| time.0)
        .max()
        .unwrap_or_default()
}

/// The number of equal decisions, and the others. Of each step on a pod the first counts: a dry run repeats it, because it
/// repairs nothing.
fn decisions(journals: [&[NodeRemediation]; 2], since: Timestamp) -> (usize, Vec<String>) {
    let mut firsts = BTreeMap::<_, [Option<(Timestamp, String)>; 2]>::new();
    for (side, entry) in (0..2).flat_map(|side| journals[side].iter().map(move |entry| (side, entry))) {
        let (spec, at) = (&entry.spec, entry.metadata.creation_timestamp.as_ref().map_or(since, |time| time.0));
        let step = Step::of(&spec.action);
        if at >= since && !spec.by_hand() && step != Step::Rejoin && entry.phase() != Phase::Withdrawn {
            let first = &mut firsts.entry((&spec.target.pod, &spec.target.uid, step.name())).or_default()[side];
            *first = first.take().into_iter().chain([(at, spec.rules.join(", "))]).min();
        }
    }
    let differences = firsts.iter().filter_map(|((pod, _, step), sides)| {
        let ((at, rules), how) = match sides {
            [Some(current), None] => (current, "only the current policy".to_owned()),
            [None, changed] => (changed.as_ref()?, "only the changed policy".to_owned()),
            [Some((current, _)), Some(changed)] => {
                let apart = Some(current.as_millisecond().abs_diff(changed.0.as_millisecond()))
                    .filter(|apart| *apart > SAME)?;
                (
                    changed,
                    format!(
                        "the changed policy {} {}",
                        span(apart),
                        if changed.0 < *current { "earlier" } else { "later" }
                    ),
                )
            }
        };
        Some(format!("{at}  {step} {pod}: {how} ({rules})"))
    });
    let mut differences: Vec<_> = differences.collect();
    differences.sort();
    (firsts.len() - differences.len(), differences)
}

/// What differs at this moment.
fn health(policies: [&NodeHealthPolicy; 2]) -> Vec<String> {
    let statuses = policies.map(|policy| policy.status.clone().unwrap_or_default());
    let mut states = BTreeMap::new();
    for (side, status) in statuses.iter().enumerate() {
        for target in &status.targets {
            states.entry(&target.pod).or_insert(["Healthy"; 2])[side] = &target.verdict;
        }
    }
    let [current, changed] = statuses.each_ref().map(|status| status.counts.targets);
    let invalid = statuses[1].conditions.iter().find(|of| of.type_ == "Invalid" && of.status == "True");
    if let Some(invalid) = invalid {
        return vec![format!("now: the changed policy is invalid: {}", line(&invalid.message))];
    }
    let targets = (current != changed)
        .then(|| format!("now: the changed policy has {changed} targets instead of {current}"));
    let differing = states.into_iter().filter(|(_, [current, changed])| current != changed);
    targets
        .into_iter()
        .chain(differing.map(|(pod, [current, changed])| format!("now: {pod} is {changed} instead of {current}")))
        .collect()
}
