//! Turns what earlier releases kept in the status of a policy into `status.state`. Both have times as milliseconds before the write.

use std::{cmp::Reverse, time::Duration};

use mainstay_resources::{
    Time,
    policy::{NodeHealthPolicyStatus, PolicyState, TargetStatus},
    reported::{Cause, ConditionReason, ConditionType},
};
use serde_json::{Value, json};

use crate::{
    cause::Diagnosis,
    incident::{POLICY_PAGE, find_start_of_shared_outage},
    pod::PodView,
    replica::{Limits, Loss, Meter, Proof, Seen, Subject},
    signal::{Mono, Now, Server, Signal},
};

/// Any instant that is later than all ages.
const ORIGIN: Mono = Mono(1 << 48);
const LOSSES: [(&str, Subject); 5] = [
    ("Answers", Subject::Work(Signal::Reachable)),
    ("Blocks", Subject::Work(Signal::Head)),
    ("Lag", Subject::Work(Signal::HeadLag)),
    ("Signatures", Subject::Work(Signal::LastSignedAge)),
    ("Other", Subject::Rest),
];

/// `None` if no process has written the status.
pub(super) fn migrate(status: &NodeHealthPolicyStatus, pods: &[&PodView], now: Now) -> Option<PolicyState> {
    let history = status.history.clone().or_else(|| read_lists(status, pods, now))?;
    let written_at = Server(history["writtenAt"].as_i64()?);
    let age = |time: &Time| written_at.since(Server::of(time));
    let (replicas, outages) = (list(&history["replicas"]), list(&history["outages"]));
    let shared_page =
        outages.iter().rfind(|of| of["page"] == "Shared").map_or(&json!(POLICY_PAGE), |of| &of["pageOf"]).clone();
    let shared = find_start_of_shared_outage(status).map(|since| {
        json!({"extent": "All", "page": shared_page, "since": age(since), "cause": Cause::Unknown, "text": "", "advice": "", "depth": 0})
    });
    let lost_pods =
        ConditionType::Healthy.find(&status.conditions).filter(|of| of.reason == ConditionReason::PodsLost.name());
    // The history lacks a healthy replica, whatever images it has left.
    let unlisted = pods.iter().filter(|pod| {
        let name = pod.replica_name();
        status.former_images.iter().any(|of| of.replica == name)
            && replicas.iter().all(|of| of["replica"] != *name)
    });
    let unlisted = unlisted.map(|pod| {
        json!({"replica": pod.replica_name(), "pod": {"uid": pod.uid, "restarts": pod.restarts, "since": 0, "answeredAt": 0, "hasWorked": true}})
    });
    let all: Vec<_> = replicas.iter().cloned().chain(unlisted).collect();
    let mut state = json!({
        "generation": status.observed_generation, "watchedSince": history["watchedSince"], "hasAnswered": status.answered_before,
        "replicas": all.iter().map(|of| migrate_replica(of, status, pods, &age)).collect::<Value>(),
        "settled": status.counts.healthy.max(0), "keys": by_replica(replicas, migrate_key),
        "slowBlockAfter": history["slowBlockAfter"], "latePacket": history["latePacket"],
        "outages": {
            "replicas": by_replica(outages, migrate_outage), "shared": shared, "recurring": history["recurring"],
            "idleSince": history["idleSince"], "emptySince": history["emptySince"],
            "hadPods": status.counts.targets > 0 || lost_pods.is_some(),
            "hasWorked": status.counts.healthy > 0 || replicas.iter().any(|of| of["work"].is_array()),
        },
    });
    remove_nulls(&mut state);
    Some(PolicyState { version: super::VERSION, written_at: written_at.0, data: state.to_string() })
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn by_replica(all: &[Value], migrate: fn(&Value) -> Value) -> Value {
    all.iter().map(|of| (of["replica"].as_str().unwrap_or_default(), migrate(of))).collect()
}

/// A missing field means its default, and `null` does not.
fn remove_nulls(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields.values_mut().for_each(remove_nulls);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_nulls),
        _ => {}
    }
}

fn migrate_replica(
    old: &Value,
    status: &NodeHealthPolicyStatus,
    pods: &[&PodView],
    age: &dyn Fn(&Time) -> u64,
) -> Value {
    let (pod, work, head) = (&old["pod"], &old["work"], &old["pod"]["head"]);
    let of_work = LOSSES.iter().filter_map(|(loss, subject)| Some(json!([subject, replay(old, loss)?])));
    let of_rules = list(&pod["breaches"]).iter().map(|of| {
        let failure = json!([of["since"], 0, [of["lasted"], 0, 0, 0]]);
        json!([{"rule": of["rule"]}, {"failures": [failure], "unrecovered": 1, "isFailing": true, "gapSince": 0}])
    });
    let images = status.former_images.iter().filter(|of| old["replica"] == of.replica);
    let left = images.clone().next().map(|of| json!([{"image": of.image}, age(&of.until)]));
    let name = pods.iter().find(|of| pod["uid"] == of.uid).map(|of| &of.name);
    let listed = status.targets.iter().find(|of| Some(&of.pod) == name);
    let trend = match &head["losesFrom"] {
        Value::Null => json!(if head["lags"].is_array() { "Gains" } else { "InStep" }),
        lag => json!({"Loses": {"since": lag["at"]}}),
    };
    json!({
        "name": old["replica"], "uid": pod["uid"], "restarts": pod["restarts"], "knownSince": pod["since"], "crashes": pod["crashes"],
        "healthyAt": work[1].as_u64().filter(|until| Some(*until) < pod["since"].as_u64()),
        "hasWorkedBefore": pod["hasWorked"], "hadRecentBlock": pod["hadRecentBlock"], "isWorkUnbroken": pod["works"],
        "start": {"took": pod["startTook"].as_u64().map(Duration::from_secs)},
        "answers": {"last": pod["answeredAt"], "sawStart": pod["sawStart"], "closedAt": pod["closedAt"]},
        "values": {"heads": {
            "height": head["height"], "last": head["last"], "lags": head["lags"], "trend": trend, "losingFrom": head["losesFrom"]["blocks"],
            "overtakenAt": head["overtakenAt"], "farBehindSince": head["farBehindSince"],
        }},
        "ages": list(&pod["ages"]).iter().map(|of| json!({"signal": of["signal"], "before": of["age"], "count": of["count"]})).collect::<Value>(),
        "sequencing": {"isActive": listed.filter(|of| of.stopped_sequencer).map(|_| false)},
        "earlierRefusal": listed.filter(|of| of.cause == Cause::Key.name()).map(|of| &of.cause_message),
        "past": {
            "meters": of_work.chain(of_rules).collect::<Value>(), "podSince": old["losses"].as_array().map(|_| &pod["since"]),
            "work": work.as_array().map(|all| json!({"since": work[0], "until": work[1], "former": all.get(2..4)})),
            "isIdleClient": old["idleClient"], "memoryKills": old["memoryKills"],
            "releases": {"goodImages": images.map(|of| (&of.image, age(&of.until))).collect::<Value>(), "left": left},
        },
    })
}

/// The meter that has seen the stored spans of one kind of loss.
fn replay(old: &Value, loss: &str) -> Option<Value> {
    let at = |age: &Value| Mono(ORIGIN.0.saturating_sub(age.as_u64().unwrap_or(0)));
    let mut spans: Vec<_> = list(&old["losses"])
        .iter()
        .filter(|of| of["loss"] == loss)
        .flat_map(|of| {
            let proof = [("Unproven", Proof::Unproven), ("Symptom", Proof::Symptom), ("Proven", Proof::Proven)]
                .into_iter()
                .find(|(name, _)| of["proof"] == *name);
            list(&of["spans"])
                .as_chunks()
                .0
                .iter()
                .map(move |[from, until]| (at(from), at(until), Reverse(proof.map(|(_, proof)| proof))))
        })
        .collect();
    spans.sort_unstable();
    let limits = Limits {
        adds_up: true,
        recovery: Duration::from_secs(10),
        noise: Duration::from_secs(8),
        ..Limits::default()
    };
    let (mut meter, mut pod_since, mut seen_until, mut lasts) =
        (Meter::default(), Mono(0), spans.first()?.0, false);
    for (from, until, Reverse(proof)) in spans {
        if from > seen_until {
            meter.note(Seen::Work, &limits, pod_since, seen_until);
        }
        if pod_since == Mono(0) && from >= at(&old["pod"]["since"]) {
            pod_since = at(&old["pod"]["since"]);
            meter.begin_pod();
        }
        for now in [from, until].map(|time| time.max(seen_until)) {
            meter.note(
                proof.map_or(Seen::Nothing, |proof| Seen::Loss(Loss::at(proof, now))),
                &limits,
                pod_since,
                now,
            );
        }
        (seen_until, lasts) = (until.max(seen_until), proof.is_none());
    }
    if !lasts {
        meter.note(Seen::Work, &limits, pod_since, seen_until);
    }
    ORIGIN.as_origin(|| serde_json::to_value(meter)).ok()
}

fn migrate_key(old: &Value) -> Value {
    let (key, pod) = (&old["key"], &old["pod"]);
    let counter = |of: &Value| json!({"last": {"count": of["count"]}, "isDue": !of["count"].is_null(), "pause": of["pause"]});
    let of_key = pod["counters"].as_array().map(|all| {
        json!({"counters": {"all": all.iter().map(counter).collect::<Value>(), "startedAt": -1}, "process": [pod["uid"], pod["restarts"]]})
    });
    let record = json!({
        "address": key["address"], "missedBlocks": key["missedBlocks"], "unsignedFor": key["missedFor"], "usuallyAbsent": key["usuallyAbsent"], "counted": of_key,
    });
    if key.is_null() && of_key.is_none() { Value::Null } else { record }
}

fn migrate_outage(old: &Value) -> Value {
    let diagnosis = json!({
        "cause": old["cause"].as_str().and_then(Cause::parse).unwrap_or(Cause::Unknown), "evidence": old["evidence"],
        "advice": old["advice"].as_str().unwrap_or_default(), "lasting": old["lasting"] == true, "isGuess": old["guess"], "maySign": old["maySign"],
    });
    let page = match old["page"].as_str() {
        Some(page @ ("OfStep" | "Shared")) => json!({page: old["pageOf"]}),
        page => json!(page.unwrap_or("NotDue")),
    };
    json!({
        "incident": old["incident"], "pod": old["pod"], "since": old["since"],  "currentSince": old["since"],
        "state": old["state"], "stateSince": old["stateSince"], "diagnosis": diagnosis, "current": diagnosis, "page": page,
        "coveredAt": old["coveredAt"], "isUnreliable": old["intermittent"],
        "repetition": old["repeats"].as_str().map(|kind| json!([old["repeatsIn"], kind])),
    })
}

/// Releases up to 0.3.0 have no history, and only the lists that are for display. An outage of less than a minute is among their incidents.
fn read_lists(status: &NodeHealthPolicyStatus, pods: &[&PodView], now: Now) -> Option<Value> {
    let changes = status.conditions.iter().map(|condition| &condition.last_transition_time);
    let observations = status.targets.iter().filter_map(|target| Some(&target.lost_time.as_ref()?.until));
    // They write a status only when it changes, so its age says nothing about an outage.
    let is_stale = now.server.since(Server::of(changes.chain(observations).max()?)) > crate::health::RECOVERY;
    let age = |time: &Time| now.server.since(Server::of(time));
    let outage = |replica: &str, pod: &str, cause: &str, incident: &str, since: &Time| {
        let described =
            status.incidents.iter().find(|of| of.cause == cause && of.replicas.iter().any(|of| of == replica));
        json!({
            "replica": replica, "pod": pod, "incident": incident, "cause": cause, "state": "Failing",
            "evidence": "as reported before Mainstay's leader changed", "guess": described.is_some_and(|of| of.guess),
            "lasting": Cause::parse(cause).is_some_and(|cause| Diagnosis::new(cause, "").lasting),
            "since": age(since),  "stateSince": age(since),
        })
    };
    let open = status.incidents.iter().filter(|incident| !incident.id.is_empty() && !incident.recovered);
    let young = open.filter_map(|incident| Some((incident, incident.since.as_ref()?))).flat_map(|(of, since)| {
        of.replicas.iter().zip(&of.pods).map(move |(replica, pod)| outage(replica, pod, &of.cause, &of.id, since))
    });
    let listed = status.outages.iter().map(|of| {
        let mut listed = outage(&of.replica, &of.pod, &of.cause, &of.incident, &of.since);
        listed["page"] = json!(match of.alert.as_str() {
            "page" => Some("Own"),
            _ if !of.shared_page.is_empty() => Some("Shared"),
            alert => (alert == "notify").then_some("Notice"),
        });
        (listed["pageOf"], listed["intermittent"]) = (json!(of.shared_page), json!(of.intermittent));
        listed
    });
    let replicas = pods.iter().filter_map(|pod| {
        let duty = status
            .expected_duties
            .iter()
            .find(|of| of.replica == pod.replica_name() && !of.key.is_empty() && !of.lost);
        let target = status.targets.iter().find(|of| of.pod == pod.name);
        let mut replica = json!({"replica": pod.replica_name(), "key": duty.map(|of| json!({"address": of.key}))});
        if let Some(target) = target {
            replica["pod"] = json!({"uid": pod.uid, "restarts": pod.restarts, "since": 0});
            read_lost_time(&mut replica, target, (duty.is_some(), is_stale), pod, now);
        }
        (duty.is_some() || target.is_some()).then_some(replica)
    });
    let outages: Value = young.chain(listed).collect();
    Some(
        json!({"writtenAt": now.server.0, "watchedSince": 0, "replicas": replicas.collect::<Value>(), "outages": outages}),
    )
}

/// Only a process that had answered had a lost time.
fn read_lost_time(
    replica: &mut Value,
    target: &TargetStatus,
    (has_key, is_stale): (bool, bool),
    pod: &PodView,
    now: Now,
) -> Option<()> {
    let until = now.server.since(Server::of(&target.lost_time.as_ref()?.until));
    let from = until + u64::from(target.lost_time.as_ref()?.seconds.unsigned_abs()) * 1_000;
    pod.running_since.filter(|at| now.server.since(*at) >= from)?;
    let loss = match Cause::parse(&target.cause) {
        _ if has_key => "Signatures",
        Some(Cause::Stalled | Cause::Upstream) => "Blocks",
        Some(Cause::Behind) => "Lag",
        _ => "Answers",
    };
    let spans =
        json!([{"loss": loss, "proof": "Proven", "spans": [from, until]}, {"loss": loss, "spans": [until, 0]}]);
    replica["losses"] = json!((!is_stale).then_some(spans));
    replica["pod"] = json!({"uid": pod.uid, "restarts": pod.restarts, "since": from, "answeredAt": from, "hadRecentBlock": true});
    Some(())
}
