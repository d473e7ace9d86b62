//! `mainstay canary`: where a changed policy in mode `DryRun` decides otherwise than the one that it is to replace.

use std::{collections::BTreeMap, process::ExitCode};

use jiff::Timestamp;
use mainstay_core::{health::span, plan::Step, signal::text::line};
use mainstay_resources::{NodeHealthPolicy, NodeRemediation, Phase, policy::Mode};

use super::{
    explain::live::{Found, find},
    terminal::{CliError, block_on, print},
};

/// Decisions within this time are the same (milliseconds).
const SAME: u64 = 5_000;

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The name of the policy in use
    current: String,
    /// The name of its changed copy, which runs beside it as a dry run
    changed: String,
    /// Their namespace; defaults to that of the current context
    #[arg(long, short)]
    namespace: Option<String>,
}

/// Exit code 0: no difference; 1: differences.
pub fn run(args: &Args) -> Result<ExitCode, CliError> {
    let [current, changed] = [&args.current, &args.changed]
        .map(|name| block_on(find(name.trim_start_matches("nhp/"), args.namespace.as_deref())));
    let (
        Found { policy: current, remediations: taken, .. },
        Found { policy: changed, remediations: mut recorded, .. },
    ) = (current??, changed??);
    if changed.spec.mode != Mode::DryRun || current.spec.mode == Mode::Observe {
        return Err(
            format!("{} needs mode DryRun, and {} any mode but Observe", args.changed, args.current).into()
        );
    }
    let since = [&current, &changed].map(last_edit).into_iter().max().unwrap_or_default();
    recorded.retain(|entry| Some(entry.spec.policy.generation) == changed.metadata.generation);
    let (same, mut differences) = decisions([&taken, &recorded], since);
    differences.extend(health([&current, &changed]));
    print(&format!("since {since}: the same decisions: {same}, differences: {}\n", differences.len()))?;
    differences.iter().try_for_each(|line| print(&format!("  {line}\n")))?;
    if same + differences.len() == 0 {
        print("Neither policy has decided anything yet: wait for an incident, or use `mainstay simulate`.\n")?;
    }
    Ok(ExitCode::from(u8::from(!differences.is_empty())))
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
