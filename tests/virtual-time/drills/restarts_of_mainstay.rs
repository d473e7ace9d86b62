//! A restart of Mainstay only delays: the same restarts and the same pages follow, at most a minute later.

use fastrand::Rng;
use mainstay_demo::drill::{self, Drill, Report};
use serde_json::{Value, json};

use super::{
    known_failures::{find_changes, list_breaches},
    number,
    random_drill::random_drill,
    random_messy::random_messy,
    random_signers::random_validators,
    run, run_all, times_of,
};

/// Seconds.
const DOWN: u64 = 5;
const DELAY: u64 = 60 + DOWN;

fn list_times(report: &Report) -> [(&'static str, Vec<u64>); 2] {
    [
        ("restarts", times_of(report, "Mainstay restarts")),
        ("pages", report.pages.iter().map(|page| page.at).collect()),
    ]
}

fn list_differences(calm: &Report, disturbed: &Report) -> Vec<String> {
    let differing = list_times(calm).into_iter().zip(list_times(disturbed)).filter(|((_, before), (_, after))| {
        before.len() != after.len() || before.iter().zip(after).any(|(before, after)| *after > before + DELAY)
    });
    let known = list_breaches(calm);
    let broken = list_breaches(disturbed).into_iter().filter(|breach| !known.contains(breach));
    differing.map(|((what, _), _)| format!("other {what}")).chain(broken).collect()
}

/// Without faults of the control plane, and without requests that fail by chance: those would hit other polls in each run.
fn draw_fleet(seed: u64) -> Value {
    let generators = [random_drill, random_messy, random_validators];
    let mut fleet: Value = serde_json::from_str(&generators[usize::try_from(seed % 3).unwrap()](seed)).unwrap();
    let is_of_control_plane = |event: &Value| {
        ["apiDown", "operatorDown", "operatorCutOff"].iter().any(|fault| event["fault"] == *fault)
            || !event["fault"]["apiSlow"].is_null()
    };
    let events = fleet["events"].as_array_mut().unwrap();
    let noise = events.split_off(1).into_iter();
    events.extend(noise.filter(|event| !is_of_control_plane(event) && event["requests"].is_null()));
    (fleet["for"], fleet["within"]) = (json!("30m"), json!({}));
    fleet
}

fn compare_random_fleets(setup: &str, runs: u64, prepare: fn(&Drill) -> Drill) {
    let parse = |fleet: &Value| prepare(&drill::parse("random", &fleet.to_string()).unwrap()[0]);
    let first = number("FIRST_SEED", 0);
    let mut fleets: Vec<_> = (first..first + runs).map(draw_fleet).collect();
    let calm = run_all(setup, &fleets.iter().map(parse).collect::<Vec<_>>());
    for ((fleet, report), seed) in fleets.iter_mut().zip(&calm).zip(first..) {
        let last = list_times(report).into_iter().flat_map(|(_, times)| times).max().unwrap_or(180);
        let at = format!("{}s", Rng::with_seed(seed).u64(..=last));
        let restart = json!({"fault": "operatorDown", "at": at, "lasts": format!("{DOWN}s")});
        fleet["events"].as_array_mut().unwrap().push(restart);
    }
    let disturbed = run_all(setup, &fleets.iter().map(parse).collect::<Vec<_>>());
    let find_calm = |report: &Report| calm.iter().find(|of| of.name == report.name).unwrap();
    let changes = find_changes(setup, &disturbed, |report| list_differences(find_calm(report), report));
    for (report, fleet) in disturbed.iter().zip(&fleets) {
        if changes.new.iter().any(|line| line.contains(&format!(" {}: ", report.name))) {
            eprintln!("--- # {:?} instead of {:?}\n{fleet}", list_times(report), list_times(find_calm(report)));
        }
    }
    changes.assert_none();
}

#[test]
fn restart_of_the_only_process_only_delays() {
    compare_random_fleets("one-process", number("RUNS", 300) / 4, Drill::clone);
}

#[test]
fn restart_of_the_leader_of_two_processes_only_delays() {
    compare_random_fleets("two-processes", number("RUNS", 300) / 10, Drill::with_follower);
}

#[test]
fn restart_at_any_moment_of_a_plain_fault_only_delays() {
    let hang = "{fault: hung, targets: [nodes-0], endedBy: [restart]}";
    for (references, role, pods, fault, last) in [
        (1, "Validator", 1, hang, 80),
        (0, "Validator", 1, hang, 190),
        (0, "FullNode", 1, hang, 190),
        (1, "FullNode", 3, "{fault: hung, targets: [nodes-0], lasts: 40s, every: 70s}", 900),
        (1, "FullNode", 3, "{fault: stalled, targets: [nodes-0]}", 900),
    ] {
        let play = |restart: &str| {
            run(&format!(
                "network: {{family: CometBFT, references: {references}}}, expect: wait, for: 20m, \
                 workloads: [{{name: nodes, role: {role}, pods: {pods}}}], events: [{fault}, {restart}]"
            ))
        };
        let calm = play("");
        for at in (1..=8).map(|eighth| last * eighth / 8) {
            let disturbed = play(&format!("{{fault: operatorDown, at: {at}s, lasts: {DOWN}s}}"));
            assert_eq!(list_differences(&calm, &disturbed), [""; 0], "{role}, {fault}, at {at} s: {disturbed:#?}");
        }
    }
}

#[test]
fn restart_whose_result_no_process_has_seen_does_not_count_as_useless() {
    for next_fault in ["12m", "14m"] {
        let report = run(&format!(
            "network: {{family: CometBFT, references: 1}}, expect: repair, for: 25m, \
             workloads: [{{name: nodes, role: Validator, pods: 1}}], \
             events: [{{fault: hung, targets: [nodes-0], endedBy: [restart]}}, {{fault: operatorDown, at: 80s, lasts: 12m}}, \
             {{fault: hung, targets: [nodes-0], at: {next_fault}, endedBy: [restart]}}]"
        ));
        assert_eq!(report.restarts, 2, "{report:#?}");
    }
}

/// Two references, blocks of 6 s, and the events of the pods `nodes-N`.
fn play(role: &str, pods: u8, length: &str, events: &str) -> Report {
    run(&format!(
        "network: {{family: CometBFT, blockTime: 6s, references: 2}}, expect: wait, for: {length}, \
         workloads: [{{name: nodes, role: {role}, pods: {pods}}}], events: [{events}]"
    ))
}

#[test]
fn failures_before_and_after_a_long_downtime_do_not_add_up() {
    for (role, pods, first) in [("Validator", 1, 40), ("FullNode", 3, 170)] {
        let events = format!(
            "{{fault: hung, lasts: {first}s}}, {{fault: operatorDown, at: {}s, lasts: 15m}}, \
             {{fault: hung, at: {}s, lasts: 35s}}",
            first - 5,
            first + 890
        );
        let report = play(role, pods, "25m", &events);
        assert_eq!((report.restarts, report.pages.len()), (0, 0), "{report:#?}");
    }
}

#[test]
fn other_fault_after_a_long_downtime_has_its_own_page() {
    let events = "{fault: {crashLoop: {message: no space left on device}}, lasts: 5m}, \
                  {fault: operatorDown, at: 2m, lasts: 18m}, {fault: hung, at: 19m}";
    let report = play("FullNode", 3, "45m", events);
    assert_eq!(
        [times_of(&report, "page (DiskFull)").len(), times_of(&report, "page (Hung)").len()],
        [1, 1],
        "{report:#?}"
    );
}

#[test]
fn second_halt_after_a_long_downtime_has_its_own_page() {
    let events = "{fault: chainHalt, lasts: 10m}, {fault: operatorDown, at: 5m, lasts: 16m}, {fault: chainHalt, at: 20m, lasts: 20m}";
    let report = play("FullNode", 3, "45m", events);
    assert!(report.pages.len() == 2, "{report:#?}");
}

#[test]
fn relayer_without_events_keeps_its_short_wait() {
    let report = play(
        "Relayer",
        1,
        "8m",
        "{fault: stalled, endedBy: [restart]}, {fault: operatorDown, at: 50s, lasts: 5s}",
    );
    assert!(report.times.restart.is_some_and(|at| at <= 140), "{report:#?}");
}

#[test]
fn node_that_falls_behind_in_stalls_has_no_sync_to_lose() {
    for at in [170, 190] {
        let report = run(&format!(
            "network: {{family: EthereumConsensus, references: 2}}, expect: repair, for: 10m, workloads: [{{name: nodes, pods: 1}}], \
             events: [{{fault: {{lagging: {{speed: 30}}}}, endedBy: [restart]}}, {{fault: operatorDown, at: {at}s, lasts: 5s}}]"
        ));
        assert!(report.times.restart.is_some_and(|at| at <= 300), "{report:#?}");
    }
}

#[test]
fn wait_goes_on_through_repeated_restarts_and_one_of_almost_two_minutes() {
    let often: Vec<_> =
        (0..10).map(|index| format!("{{fault: operatorDown, at: {}s, lasts: 10s}}", 40 + 45 * index)).collect();
    for (role, fault, restarts, within) in [
        ("FullNode", "hung", often.join(", "), 280),
        ("FullNode", "hung", "{fault: operatorDown, at: 130s, lasts: 100s}".into(), 340),
        ("Validator", "missesDuties", "{fault: operatorDown, at: 50s, lasts: 15s}".into(), 115),
    ] {
        let report = run(&format!(
            "network: {{family: CometBFT, references: 2}}, expect: repair, for: 12m, workloads: [{{name: nodes, role: {role}, pods: 2}}], \
             events: [{{fault: {fault}, targets: [nodes-0], endedBy: [restart]}}, {restarts}]"
        ));
        assert!(report.times.restart.is_some_and(|at| at <= within), "{role}, {restarts}: {report:#?}");
    }
}
