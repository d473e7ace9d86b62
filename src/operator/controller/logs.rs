//! Reads the log of a target that does not work, and keeps its cause, its progress and a few masked lines.

use std::sync::Arc;

use mainstay_core::{
    cause::{Cause, LogEnd, LoggedCause},
    health::HealthState,
    plan::steps::{Right, changed_at},
    signal::{
        Now, Server,
        log::{Log, LoggedProgress, Quote, UsualLines},
    },
    snapshot::{PolicySnapshot, Target},
};
use mainstay_resources::{NodeRemediation, Phase};

use super::context::Context;
use crate::cluster;

/// A line may be this much older than the first failed poll (milliseconds).
const LOGGED_BEFORE: u64 = 60_000;

/// Those of one healthy pod of the policy.
pub(super) async fn read_usual_lines(ctx: &Context, snapshot: &PolicySnapshot) -> Option<UsualLines> {
    let is_granted = ctx.fleet().is_granted(Right::Logs);
    let sibling = snapshot.targets.iter().find(|target| {
        is_granted && target.facts.health.kind == HealthState::Healthy && !target.upgrade.is_halted
    })?;
    let container = snapshot.policy.node_container(&sibling.pod)?;
    let log = cluster::read_log(
        &ctx.clients.actuator,
        &sibling.pod,
        &container.name,
        false,
        sibling.facts.health_before / 1000,
    );
    Some(UsualLines::read(&log.await.ok()?))
}

/// What the log of a target shows.
#[derive(Default)]
pub(super) struct Reading {
    pub logged: Option<LoggedCause>,
    pub quote: Option<Quote>,
    pub progress: Option<(Server, LoggedProgress)>,
}

/// A line stays known for as long as its container runs: a node that has stopped may still log about its peers.
pub(super) async fn read(
    ctx: &Context,
    snapshot: &PolicySnapshot,
    journal: &[Arc<NodeRemediation>],
    (target, down_for): (&Target, u64),
    usual: &UsualLines,
    now: Now,
) -> Reading {
    let (client, policy, pod) = (&ctx.clients.actuator, &snapshot.policy, &*target.pod);
    let Some(container) = policy.node_container(pod) else { return Reading::default() };
    // What a full disk has caused is over once it has grown.
    let growths =
        journal.iter().filter(|step| step.spec.action.grow.is_some() && step.phase() == Phase::Succeeded);
    let grown = growths
        .filter(|step| step.spec.target.slot == target.facts.slot)
        .filter_map(|step| changed_at(step))
        .max();
    let back = grown.map_or(u64::MAX, |at| now.server.since(at)).min(down_for + LOGGED_BEFORE);
    let has_exited = pod.exited_at.is_some_and(|at| now.server.since(at) <= back);
    let (exit, runs) = (LogEnd::of_exit(container.exit_code), container.running_since.is_some());
    let may_read = ctx.fleet().is_granted(Right::Logs);
    // The lines of a sidecar or an init container are only quoted: they say nothing about the data of the node.
    let crashing = pod.find_crashing_container().filter(|other| {
        other.name != container.name
            && has_exited
            && may_read
            && container.failed_at.is_none_or(|at| now.server.since(at) > back)
    });
    let mut of_other_container = None;
    if let Some(other) = crashing {
        let text = cluster::read_log(client, pod, &other.name, other.running_since.is_some(), back / 1000).await;
        of_other_container = text.ok().and_then(|text| Log::read(&text, true, usual).quote(None));
    }
    if pod.is_pending() {
        return Reading { quote: of_other_container, ..Reading::default() };
    }
    let mut texts = Vec::new();
    if has_exited && may_read {
        texts.push((cluster::read_log(client, pod, &container.name, runs, back / 1000).await, exit));
    }
    if has_exited && !policy.log_lines.is_empty() {
        texts.push((cluster::read_termination_message(client, pod, &container.name).await, exit));
    }
    if runs && may_read {
        texts.push((cluster::read_log(client, pod, &container.name, false, back / 1000).await, LogEnd::Running));
    }
    // It has got over its exit, so a line that both runs print is about this one.
    if pod.ready && container.running_since.is_some_and(|since| now.server.since(since) > LOGGED_BEFORE) {
        texts.reverse();
    }
    let mut progress = target.inspection.as_ref().and_then(|inspection| inspection.progress);
    let readings = texts.into_iter().filter_map(|(text, end)| {
        let text = text.inspect_err(|error| tracing::debug!(pod = pod.name, "{error}")).ok()?;
        let log = Log::read(&text, end == LogEnd::Failed, usual);
        if let Some(run) = container.running_since.filter(|_| end == LogEnd::Running) {
            let before = progress.filter(|(of, _)| *of == run).map(|(_, before)| before);
            progress = log.find_progress(usual, before, now.mono).map(|found| (run, found));
        }
        let found = LoggedCause::find(&text, &log, end, &policy.log_lines, now.mono);
        let quote = log.quote(found.as_ref().and_then(|found| found.words.as_deref())).filter(|_| may_read);
        Some((found, quote))
    });
    let known = target.logged_cause().cloned().filter(|known| {
        let age = now.mono.since(known.read_at);
        let is_of_this_run = container.running_since.is_some_and(|at| now.server.since(at) >= age);
        (known.has_exited || is_of_this_run) && (known.cause != Cause::DiskFull || age <= back)
    });
    let before = (
        known.clone(),
        target.inspection.as_ref().and_then(|inspection| inspection.quote.clone()).filter(|_| known.is_some()),
    );
    let best = readings.chain([before]).min_by_key(|(found, quote)| {
        (found.as_ref().is_none_or(LoggedCause::is_inferred), found.is_none(), quote.is_none())
    });
    let (logged, quote) = match (best.unwrap_or_default(), known) {
        ((Some(found), quote), Some(known))
            if (&found.evidence, found.has_exited) == (&known.evidence, known.has_exited) =>
        {
            (Some(known), quote)
        }
        ((found, quote), _) if found.as_ref().is_none_or(LoggedCause::is_inferred) => {
            (found, of_other_container.or(quote))
        }
        (best, _) => best,
    };
    Reading { logged, quote, progress }
}
