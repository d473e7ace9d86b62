//! Explains a policy in a cluster: the account of each incident, and on request the attempts and guards of each target.

use std::{cmp::Reverse, fmt::Write as _};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::{Api, Client, ResourceExt, api::ListParams};
use mainstay_analysis::{
    format::count,
    incidents::{Account, History},
};
use mainstay_core::plan::{Guard, Step, guards_of};
use mainstay_operator::dashboard::{format_account, infer_health};
use mainstay_resources::reported::ConditionType;
use mainstay_resources::{
    FailoverGroup, NetworkLedger, NodeHealthPolicy, NodeRemediation, SlotRecord,
    policy::{Mode, NodeHealthPolicyStatus, TargetStatus},
};
use serde_json::{Value, json};

use super::{find_objects, step};
use crate::cli::{
    failure::reading,
    namespaces::{connect_in, scope_api},
    progress::Progress,
    terminal::in_lines,
};

/// Number of attempts shown per target, newest first.
const MOST_ATTEMPTS: usize = 8;

#[derive(Clone, Copy, Debug)]
pub struct Style {
    pub now: jiff::Timestamp,
    pub is_verbose: bool,
}

#[derive(Debug)]
pub struct Found {
    pub policy: NodeHealthPolicy,
    pub remediations: Vec<NodeRemediation>,
    slots: Vec<SlotRecord>,
    /// The warning about its failover group.
    experimental: Option<String>,
}

/// Reads a policy, its remediations and the ledger of its network.
pub async fn find(name: &str, namespace: Option<&str>) -> Result<Found, String> {
    let (client, namespace) = connect_in(namespace).await.map_err(reading("the configuration of the cluster"))?;
    let policies = find_objects(&client, Some(&namespace), Some(name)).await?;
    Ok(gather(&client, Some(&namespace), policies).await?.remove(0))
}

/// Adds those to each of the policies of one namespace, or of all.
pub async fn gather(
    client: &Client,
    namespace: Option<&str>,
    policies: Vec<NodeHealthPolicy>,
) -> Result<Vec<Found>, String> {
    let journal = scope_api(client, namespace).list(&ListParams::default()).await;
    let journal = journal.map_err(reading("the remediations"))?.items;
    let (mut found, progress) = (Vec::new(), Progress::show("reading policies".into()));
    for policy in policies {
        progress.update(format!("reading policy {}", policy.name_any()));
        found.push(gather_one(client, policy, &journal).await);
    }
    Ok(found)
}

async fn gather_one(client: &Client, policy: NodeHealthPolicy, journal: &[NodeRemediation]) -> Found {
    let (uid, namespace) = (policy.uid().unwrap_or_default(), policy.namespace().unwrap_or_default());
    let remediations =
        journal.iter().filter(|object| object.spec.policy.uid == uid).cloned().map(in_lines).collect();
    let mut experimental = None;
    if let Some(step) = policy.spec.remediation.as_ref().and_then(|escalation| escalation.failover.as_ref()) {
        // Failover may not be installed, or not readable for this user.
        let group = Api::<FailoverGroup>::namespaced(client.clone(), &namespace).get(&step.group).await;
        experimental = group.ok().and_then(super::experimental::warning);
    }
    // A user may lack permission for cluster-wide objects; the rest is shown all the same.
    let ledger = Api::<NetworkLedger>::all(client.clone()).get_opt(&policy.spec.network).await.unwrap_or_default();
    let slots = ledger.map_or_default(|ledger| ledger.spec.slots);
    let slots = slots.into_iter().filter(|record| record.policy == uid).collect();
    Found { policy, remediations, slots, experimental }
}

/// Explains the policy, or only one of its targets.
pub fn explain(found: &Found, target: Option<&str>, style: Style) -> Result<String, String> {
    let accounts = list_accounts(found, target, style.now);
    if let (Some(pod), true) = (target, accounts.is_empty()) {
        let why = "the pod is healthy, or the policy does not select it";
        return Err(format!("policy {} lists no unhealthy target {pod}: {why}", found.policy.name_any()));
    }
    Ok(accounts
        .iter()
        .fold(introduce(found), |page, account| page + "\n" + &describe(found, account, target, style)))
}

/// The same for a pod that the policy selects, which may be healthy.
pub fn explain_for_pod(found: &Found, pod: &str, style: Style) -> String {
    let mut page = introduce(found);
    let mode = match found.policy.spec.mode {
        Mode::Observe => "it reports health, and takes no step",
        Mode::DryRun => "it records the steps that it would take, and takes none",
        Mode::Approve => "it takes a step once users have approved it",
        Mode::Enforce => "it takes every step that no guard blocks",
    };
    let waits = found.policy.status.as_ref().map_or(&[][..], |status| &status.waits);
    page.extend(
        [mode.to_owned()]
            .into_iter()
            .chain(mainstay_operator::dashboard::describe_waits(waits, Some(pod)))
            .map(|line| format!("  {line}\n")),
    );
    page.push('\n');
    if let Some(account) = list_accounts(found, Some(pod), style.now).first() {
        return page + &describe(found, account, Some(pod), style);
    }
    let (health, why) = infer_health(&found.policy, pod);
    let _ = writeln!(page, "{pod}  {health}\n  {why}");
    if let Some(last) = History::default().group(list_attempts(found, pod), []).pop() {
        let _ = writeln!(page, "\nIts last incident: {}", last.account.title());
        page.extend(format_account(&last.account, style.now).into_iter().map(|line| line + "\n"));
    }
    if style.is_verbose {
        history(&mut page, found, pod);
    }
    page
}

/// One for each incident and for each other listed target, with its pods.
fn list_accounts(found: &Found, pod: Option<&str>, now: jiff::Timestamp) -> Vec<(Account, Vec<String>)> {
    let incidents = Account::list_of_policy(&found.policy, &found.remediations);
    let mut accounts: Vec<_> =
        incidents.into_iter().map(|(incident, account)| (account, incident.pods.clone())).collect();
    for target in list_targets(found, None) {
        if accounts.iter().all(|(_, pods)| !pods.contains(&target.pod)) {
            accounts.push((Account::of_target(target, found.policy.spec.mode, now), vec![target.pod.clone()]));
        }
    }
    accounts.retain(|(_, pods)| pod.is_none_or(|pod| pods.iter().any(|of| of == pod)));
    accounts
}

/// `only`: the one pod whose details are wanted.
fn describe(found: &Found, (account, pods): &(Account, Vec<String>), only: Option<&str>, style: Style) -> String {
    let lines = [account.title()].into_iter().chain(format_account(account, style.now));
    let mut page: String = lines.map(|line| line + "\n").collect();
    for of in list_targets(found, only).into_iter().filter(|of| style.is_verbose && pods.contains(&of.pod)) {
        one(&mut page, found, of);
    }
    page
}

/// The explanation of the policy, or only of what concerns one pod, as JSON and YAML have it.
pub fn to_data(found: &Found, pod: Option<&str>, now: jiff::Timestamp) -> Value {
    let (spec, status) = (&found.policy.spec, found.policy.status.clone().unwrap_or_default());
    let attempts = |pod: &str| list_attempts(found, pod).into_iter().map(step::to_data).collect::<Vec<_>>();
    let describe = |of: &&TargetStatus| {
        let mut target = json!(of);
        target["attempts"] = attempts(of.pod.as_str()).into();
        target
    };
    let listed = list_targets(found, pod);
    let mut targets: Vec<_> = listed.iter().map(describe).collect();
    if let Some(pod) = pod.filter(|_| targets.is_empty()) {
        let (health, why) = infer_health(&found.policy, pod);
        targets.push(json!({"pod": pod, "verdict": health, "evidence": why, "attempts": attempts(pod)}));
    }
    json!({
        "kind": "NodeHealthPolicy", "namespace": found.policy.namespace(), "name": found.policy.name_any(),
        "network": spec.network, "role": spec.role, "mode": spec.mode,
        "counts": status.counts, "conditions": status.conditions, "outages": status.outages,
        "incidents": list_accounts(found, pod, now).into_iter().map(|(account, _)| account).collect::<Vec<_>>(), "targets": targets,
        "warnings": Vec::from_iter(&found.experimental),
    })
}

fn list_targets<'a>(found: &'a Found, pod: Option<&str>) -> Vec<&'a TargetStatus> {
    let targets = found.policy.status.iter().flat_map(|status| &status.targets);
    targets.filter(|of| pod.is_none_or(|pod| of.pod == pod)).collect()
}

fn introduce(found: &Found) -> String {
    let (name, spec) = (found.policy.name_any(), &found.policy.spec);
    let mut page = format!("{name}: {:?} of network {}, mode {:?}\n", spec.role, spec.network, spec.mode);
    summary(&mut page, &found.policy.status.clone().unwrap_or_default());
    if let Some(warning) = &found.experimental {
        let _ = writeln!(page, "  {warning}");
    }
    page
}

fn summary(page: &mut String, status: &NodeHealthPolicyStatus) {
    let counts = status.counts;
    let _ = writeln!(
        page,
        "  {}: {} healthy, {} suspect, {} unhealthy, {} unknown; {} being acted on",
        count(counts.targets.try_into().unwrap_or(0), "target", "targets"),
        counts.healthy,
        counts.suspect,
        counts.unhealthy,
        counts.unknown,
        counts.acting
    );
    // Only those that are not as usual. The counts above replace `Healthy`.
    let odd = status.conditions.iter().filter(|condition| match ConditionType::parse(&condition.type_) {
        Some(ConditionType::Healthy) => counts.targets == 0,
        // An incident says more.
        Some(ConditionType::Down | ConditionType::Acting) if !status.incidents.is_empty() => false,
        Some(ConditionType::Ready | ConditionType::SinksReady) => condition.status != "True",
        _ => condition.status == "True",
    });
    for condition in odd {
        let _ = writeln!(page, "  {}: {} ({})", condition.type_, condition.message, condition.reason);
    }
}

fn one(page: &mut String, found: &Found, of: &TargetStatus) {
    let since = of.since.as_ref().map_or_default(|at| format!(" since {}", at.0));
    let _ = writeln!(page, "\n{}  {}{since}", of.pod, of.verdict);
    if !of.cause.is_empty() {
        let _ = writeln!(page, "  {}: {}", of.cause, of.cause_message);
    }
    if !of.evidence.is_empty() {
        let _ = writeln!(page, "  {}", of.evidence);
    }
    history(page, found, &of.pod);
    guards(page, of);
}

/// The latest attempts on the replica of a pod, newest first.
fn list_attempts<'a>(found: &'a Found, pod: &str) -> Vec<&'a NodeRemediation> {
    let slot = slot(found, pod);
    let mut attempts: Vec<_> =
        found.remediations.iter().filter(|object| object.spec.target.slot == slot).collect();
    // Sorted by time: attempts that a user requested are not numbered in sequence.
    attempts.sort_by_key(|object| Reverse((object.metadata.creation_timestamp.clone(), object.spec.attempt)));
    attempts.truncate(MOST_ATTEMPTS);
    attempts
}

fn history(page: &mut String, found: &Found, pod: &str) {
    let slot = slot(found, pod);
    let simulated = !found.policy.spec.mode.acts();
    if let Some(record) = found.slots.iter().find(|record| record.slot == slot && record.simulated == simulated) {
        let paged = match (record.paged, simulated) {
            (false, _) => "",
            (true, false) => ", an alert was delivered",
            (true, true) => ", an alert would have been sent",
        };
        let rare = [("jobs", record.jobs), ("failovers", record.failovers)].into_iter();
        let rare = rare.chain(record.steps.iter().map(|(name, step)| (name.as_str(), step.attempts)));
        let rare: Vec<_> =
            rare.filter(|(_, times)| *times > 0).map(|(what, times)| format!(", {times} {what}")).collect();
        let rare = rare.concat();
        let _ = writeln!(
            page,
            "  in this incident: {} times out of rotation, {} restarts{rare}{paged}",
            record.reroutes, record.restarts
        );
    }
    for object in list_attempts(found, pod) {
        let status = object.status.clone().unwrap_or_default();
        let at = object.metadata.creation_timestamp.as_ref().map_or_default(|at| at.0.to_string());
        let _ = writeln!(
            page,
            "    {at}  attempt {} {}: {:?} {} {}",
            object.spec.attempt,
            Step::of(&object.spec.action).name(),
            status.phase,
            status.reason,
            status.message
        );
    }
}

/// The slot of a pod, if the ledger or the journal knows it: earlier attempts may have been on another pod in the same slot.
fn slot<'a>(found: &'a Found, pod: &'a str) -> &'a str {
    let target = |object: &'a NodeRemediation| (object.spec.target.pod == pod).then_some(&object.spec.target.slot);
    let of_journal = || found.remediations.iter().map(|object| &object.spec.target.slot);
    let known = || found.slots.iter().map(|record| &record.slot).chain(of_journal());
    // Pods of a Deployment have its name and two changing suffixes.
    let words =
        |slot: &&String| pod.strip_prefix(slot.as_str()).is_some_and(|rest| rest.matches('-').count() == 2);
    let found = found.remediations.iter().find_map(target);
    let found = found.or_else(|| known().find(|slot| *slot == pod)).or_else(|| known().find(words));
    found.map_or(pod, String::as_str)
}

/// Every guard of the next step: those that block it with their messages, the others by name.
fn guards(page: &mut String, of: &TargetStatus) {
    let step = Step::ALL.into_iter().find(|step| step.name() == of.next);
    let _ = match (step, of.next.as_str()) {
        (Some(step), _) => writeln!(page, "  next: {}", step.name()),
        (None, next @ TargetStatus::AWAITS_APPROVAL) => writeln!(page, "  next: {next}"),
        (None, TargetStatus::UNDER_WAY) => writeln!(page, "  next: waits for the remediation in progress"),
        (None, _) if of.verdict == "Unhealthy" => writeln!(page, "  next: none, all steps are used up"),
        (None, _) => Ok(()),
    };
    let until = |at: &Option<Time>| at.as_ref().map_or_default(|at| format!(" (until {})", at.0));
    if of.holding.is_empty() && !of.guard.is_empty() {
        let _ = writeln!(page, "    {:<18} BLOCKS: {}{}", of.guard, of.guard_message, until(&of.until));
    }
    for held in &of.holding {
        let _ = writeln!(page, "    {:<18} BLOCKS: {}{}", held.guard, held.message, until(&held.until));
    }
    let Some(step) = step else { return };
    let holds =
        |guard: &&Guard| of.holding.iter().any(|held| held.guard == guard.name()) || of.guard == guard.name();
    let asked = guards_of(step);
    let passes: Vec<_> = asked.iter().filter(|guard| !holds(guard)).map(|guard| guard.name()).collect();
    let _ = writeln!(page, "    pass: {}", passes.join(", "));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn explain(found: &Found, target: Option<&str>) -> Result<String, String> {
        super::explain(found, target, Style { now: "2026-11-25T10:02:00Z".parse().unwrap(), is_verbose: true })
    }

    fn found() -> Found {
        let policy = serde_json::from_value(json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeHealthPolicy",
            "metadata": {"name": "hub-rpc", "namespace": "cosmos", "uid": "p"},
            "spec": {"network": "hub", "role": "FullNode", "mode": "Enforce", "selector": {"matchLabels": {"app": "gaiad"}}},
            "status": {
                "counts": {"targets": 3, "healthy": 2, "unhealthy": 1},
                "targets": [{
                    "pod": "gaia-1", "verdict": "Unhealthy", "since": "2026-11-25T10:00:00Z",
                    "evidence": "head stuck at 81204 for 90 s while the network advanced to 81310",
                    "next": "restart", "guard": "Cooldown", "guardMessage": "cooldown after restart 1 of 2: 840 s left",
                    "until": "2026-11-25T10:16:00Z",
                    "holding": [
                        {"guard": "Cooldown", "message": "cooldown after restart 1 of 2: 840 s left", "until": "2026-11-25T10:16:00Z"},
                        {"guard": "MaxConcurrent", "message": "the network allows 1 at once, and gaia-0 is being acted on"},
                    ],
                }],
                "conditions": [
                    {"type": "Ready", "status": "True", "reason": "Watching", "message": "", "lastTransitionTime": "2026-11-25T10:00:00Z"},
                    {"type": "Acting", "status": "True", "reason": "Remediating", "message": "1 remediations under way", "lastTransitionTime": "2026-11-25T10:00:00Z"},
                ],
            },
        }));
        let remediation = serde_json::from_value(json!({
            "apiVersion": "mainstay.dev/v1alpha1", "kind": "NodeRemediation",
            "metadata": {"name": "gaia-1-x", "creationTimestamp": "2026-11-25T09:58:00Z"},
            "spec": {
                "network": "hub", "attempt": 1, "action": {"restart": {"method": "Eviction", "within": "10m", "clear": "10s"}},
                "policy": {"name": "hub-rpc", "uid": "p", "generation": 1},
                "target": {"slot": "gaia-1", "pod": "gaia-1", "uid": "u"},
            },
            "status": {"phase": "Failed", "reason": "StillUnhealthy", "message": "gaia-1: head has stood"},
        }));
        let record = serde_json::from_value(json!({
            "policy": "p", "slot": "gaia-1", "attempt": 1, "restarts": 1, "reroutes": 2, "lastAt": 0,
        }));
        Found {
            policy: policy.unwrap(),
            remediations: vec![remediation.unwrap()],
            slots: vec![record.unwrap()],
            experimental: None,
        }
    }

    #[test]
    fn explanation_shows_history_and_blocking_guards() {
        insta::assert_snapshot!(explain(&found(), None).unwrap());
    }

    #[test]
    fn unknown_sink_is_shown() {
        let mut found = found();
        let condition = json!({"type": "SinksReady", "status": "False", "reason": "UnknownSink",
            "message": "notify names `typo`", "lastTransitionTime": "2026-11-25T10:00:00Z"});
        let conditions = &mut found.policy.status.as_mut().unwrap().conditions;
        conditions.push(serde_json::from_value(condition).unwrap());
        assert!(explain(&found, None).unwrap().contains("SinksReady: notify names `typo` (UnknownSink)\n"));
    }

    #[test]
    fn alert_of_a_dry_run_is_not_shown_as_sent() {
        let mut found = found();
        found.slots[0].paged = true;
        assert!(explain(&found, None).unwrap().contains(", an alert was delivered\n"));
        found.policy.spec.mode = mainstay_resources::policy::Mode::DryRun;
        found.slots[0].simulated = true;
        assert!(explain(&found, None).unwrap().contains(", an alert would have been sent\n"));
    }

    #[test]
    fn failovers_are_counted_in_the_incident() {
        let mut found = found();
        found.slots[0].failovers = 1;
        assert!(explain(&found, None).unwrap().contains("1 restarts, 1 failovers\n"));
    }

    #[test]
    fn requested_attempts_are_sorted_by_time() {
        let mut found = found();
        let mut asked = found.remediations[0].clone();
        found.remediations[0].spec.attempt = 7;
        asked.metadata.creation_timestamp = serde_json::from_value(json!("2026-11-25T09:59:00Z")).unwrap();
        found.remediations.push(asked);
        let page = explain(&found, None).unwrap();
        assert!(page.find("attempt 1 restart") < page.find("attempt 7 restart"), "{page}");
    }

    /// Pods of a Deployment change their names; attempts belong to the slot.
    #[test]
    fn attempts_on_a_previous_pod_are_shown() {
        let mut found = found();
        found.policy.status.as_mut().unwrap().targets[0].pod = "gaia-6d4cf56db6-x2k9p".into();
        (found.slots[0].slot, found.remediations[0].spec.target.slot) = ("gaia".into(), "gaia".into());
        found.remediations[0].spec.target.pod = "gaia-6d4cf56db6-abcde".into();
        let page = explain(&found, None).unwrap();
        assert!(page.contains("1 restarts") && page.contains("attempt 1 restart"), "{page}");
    }

    #[test]
    fn healthy_target_is_not_explained() {
        assert!(explain(&found(), Some("gaia-1")).is_ok());
        assert!(explain(&found(), Some("gaia-0")).unwrap_err().contains("is healthy"));
    }
}
