use jiff::Timestamp;
use mainstay_resources::{IncidentStatus, NodeRemediation, Time, reported::Attention};
use serde_json::{Value, json};

use super::{Account, History, Incident, Outcome, Worth, note_pages};

const START: i64 = 1_800_000_000;

fn time(second: i64) -> Time {
    Time(Timestamp::from_second(START + second).unwrap())
}

/// A step on a fault that began at `began`. It is taken at `at`, and has its result 20 s later.
fn step(pod: &str, action: &str, (began, at): (i64, i64), phase: &str) -> NodeRemediation {
    let settings = match action {
        "restart" => json!({"method": "Eviction", "within": "10m", "clear": "10s"}),
        "reroute" => json!({"within": "10s"}),
        "rollout" => {
            json!({"revision": "2", "from": "a", "to": "b", "method": "Eviction", "within": "10m", "clear": "10s"})
        }
        _ => json!({}),
    };
    serde_json::from_value(json!({
        "metadata": {"name": format!("{pod}-{action}-{at}"), "namespace": "n", "creationTimestamp": time(at)},
        "spec": {"network": "net", "attempt": 1, "action": {action: settings}, "rules": ["preset/silent"],
            "breachAt": (START + began) * 1000, "policy": {"name": "p", "uid": "u", "generation": 1},
            "target": {"slot": pod, "pod": pod, "uid": format!("{pod}-{at}")}},
        "status": {"phase": phase, "reason": "X", "message": "", "timeline": [{"phase": phase, "reason": "X", "at": time(at + 20)}]},
    }))
    .unwrap()
}

fn group(journal: &[NodeRemediation]) -> Vec<Incident> {
    History::default().group(journal, [])
}

fn incident(replicas: &[&str], fields: Value) -> IncidentStatus {
    let mut incident = json!({"effect": "a does not answer", "replicas": replicas, "since": time(0), "cause": "Hung",
        "health": "Unhealthy"});
    let Value::Object(fields) = fields else { unreachable!("fields are an object") };
    incident.as_object_mut().unwrap().extend(fields);
    serde_json::from_value(incident).unwrap()
}

#[test]
fn all_steps_on_pods_that_failed_together_are_one_incident() {
    let incidents = group(&[
        step("a", "restart", (0, 180), "Failed"),
        step("b", "restart", (30, 240), "Succeeded"),
        step("a", "restart", (200, 600), "Succeeded"),
        step("c", "restart", (500, 700), "Succeeded"),
        step("b", "restart", (900, 1_100), "Succeeded"),
    ]);
    let summary: Vec<_> =
        incidents.iter().map(|of| (of.pods.join(" "), of.steps.len(), of.seconds_to_recover)).collect();
    assert_eq!(summary, [("a b".into(), 3, Some(620)), ("c".into(), 1, Some(220)), ("b".into(), 1, Some(220))]);
}

#[test]
fn incident_with_a_relapse_ends_as_its_last_failure_does() {
    for (action, phase, outcome, seconds) in [
        ("restart", "Succeeded", Outcome::Repaired, Some(520)),
        ("restart", "Verifying", Outcome::Unverified, None),
        ("page", "Succeeded", Outcome::OperatorAlerted, None),
        ("restart", "Withdrawn", Outcome::Repaired, Some(200)),
    ] {
        let mut journal = [step("a", "restart", (0, 180), "Succeeded"), step("a", action, (230, 500), phase)];
        for entry in &mut journal {
            entry.metadata.labels = Some([(mainstay_resources::INCIDENT.into(), "same".into())].into());
        }
        let summary: Vec<_> = group(&journal).iter().map(|of| (of.outcome, of.seconds_to_recover)).collect();
        assert_eq!(summary, [(outcome, seconds)], "{action} {phase}");
    }
}

#[test]
fn worth_has_only_repairs_without_a_person() {
    let incidents = group(&[
        step("a", "restart", (0, 100), "Succeeded"),
        step("b", "restart", (1_000, 1_200), "Succeeded"),
        step("c", "page", (2_000, 2_100), "Succeeded"),
        step("c", "restart", (2_000, 2_900), "Succeeded"),
        step("d", "restart", (3_000, 3_100), "Failed"),
        step("e", "restart", (4_000, 4_100), "DryRun"),
    ]);
    let outcomes: Vec<_> = incidents.iter().map(|of| of.outcome).collect();
    assert_eq!(outcomes, [Outcome::Repaired, Outcome::Repaired, Outcome::OperatorAlerted, Outcome::Unverified]);
    let worth = Worth::of(&incidents);
    assert_eq!((worth.incidents, worth.ended, worth.pages_avoided, worth.paged), (4, 2, 2, 1));
    assert_eq!((worth.median_seconds_to_repair, worth.longest_seconds_to_repair), (Some(170.0), Some(220)));
}

/// Whatever the journal has, and in whatever order it is read.
#[test]
fn every_step_is_in_exactly_one_incident() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..200 {
        let mut journal: Vec<_> = (0..random.i64(1..20))
            .map(|number| {
                let (pod, at) = (random.choice(["a", "b", "c"]).unwrap(), number * 300 + random.i64(0..300));
                let action = random.choice(["restart", "page", "reroute"]).unwrap();
                step(pod, action, (at - random.i64(0..400), at), random.choice(["Succeeded", "Failed"]).unwrap())
            })
            .collect();
        let incidents = group(&journal);
        let mut listed: Vec<_> =
            incidents.iter().flat_map(|of| &of.steps).map(|of| of.remediation.clone()).collect();
        let mut names: Vec<_> = journal.iter().filter_map(|of| of.metadata.name.clone()).collect();
        listed.sort();
        names.sort();
        assert_eq!(listed, names);
        random.shuffle(&mut journal);
        assert_eq!(json!(group(&journal)), json!(incidents));
    }
}

#[test]
fn page_is_recorded_once_and_ends_with_its_incident() {
    let (first, grown) = (incident(&["a"], json!({})), incident(&["a", "b"], json!({})));
    assert_eq!(note_pages(&[], &[(first.clone(), false)], &time(10)), []);
    let paged = note_pages(&[], &[(first, true)], &time(600));
    let lasting = note_pages(&paged, &[(grown, true)], &time(700));
    let over = note_pages(&note_pages(&lasting, &[], &time(800)), &[], &time(900));
    let [record] = &over[..] else { panic!("{over:#?}") };
    assert_eq!((record.replicas.len(), &record.paged_at, &record.until), (2, &time(600), &Some(time(800))));
}

#[test]
fn record_of_pages_drops_those_that_are_over_first() {
    let lasting = (incident(&["lasting"], json!({})), true);
    let mut records = Vec::new();
    for number in 1..40 {
        let passing = incident(&[&format!("pod-{number}")], json!({"since": time(number)}));
        records = note_pages(&records, &[lasting.clone(), (passing, true)], &time(number));
    }
    assert_eq!((records.len(), &records[0].replicas[0][..], &records[0].until), (20, "lasting", &None));
}

#[test]
fn account_has_its_five_parts_and_only_the_steps_of_its_incident() {
    let status = incident(
        &["a"],
        json!({"context": "2 of 3 work.", "causeMessage": "its port does not answer", "activity": "Waiting",
            "next": "the restart follows", "nextAt": time(400), "attention": "Later", "advice": "read its log"}),
    );
    let journal = [
        step("a", "restart", (-9_000, -8_000), "Succeeded"),
        step("a", "restart", (0, 180), "Failed"),
        step("b", "restart", (0, 200), "Succeeded"),
    ];
    let text = Account::with_steps(&status, &journal, &[]).to_text(time(300).0);
    let expected = [
        "Effect: a does not answer, since 08:00:00 UTC (5 min). 2 of 3 work.",
        "Cause: hung process: its port does not answer",
        "Done: restart without success at 08:03:00",
        "Next: the restart follows (at 08:06:40, in 100 s)",
        "What to do: it can wait for working hours: read its log",
    ];
    assert_eq!(text.lines().collect::<Vec<_>>(), expected);
}

#[test]
fn only_an_earlier_repair_is_said_to_have_helped_for_a_time() {
    for (action, is_repair) in [("restart", true), ("rollout", false)] {
        let journal = [step("a", action, (-600, -400), "Succeeded")];
        let account = Account::with_steps(&incident(&["a"], json!({})), &journal, &[]);
        assert_eq!(account.context.contains("had repaired it"), is_repair, "{action}: {}", account.context);
    }
}

#[test]
fn unknown_word_of_a_later_version_asks_for_a_person() {
    assert_eq!(Account::of_status(&incident(&["a"], json!({"attention": "Soon"}))).attention, Attention::Now);
}
