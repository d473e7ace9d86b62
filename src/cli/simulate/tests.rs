use std::{fmt::Write, fs};

use mainstay_analysis::recording::{finish, parse};
use mainstay_core::plan::Step;

use super::*;

const POLICY: &str = "
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: hub}
spec: {family: CometBFT, chainId: hub-1, blockTime: 6s, allowedNamespaces: [cosmos]}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: rpc, namespace: cosmos}
spec:
  network: hub
  role: FullNode
  selector: {matchLabels: {app: node}}
  notify: [oncall]
";

fn args() -> Args {
    Args {
        files: Vec::new(),
        policy: None,
        scenario: None,
        recordings: Vec::new(),
        label: None,
        targets: 5,
        lasts: Duration::from_millis(4 * 3_600_000),
        family: None,
        output: Output::Text,
        svg: None,
        slashing: None,
    }
}

fn steps(result: &SimulationResult, step: Step) -> u32 {
    result.tracks.values().map(|track| track.count(step)).sum()
}

/// Three targets; the head of the second does not rise after ten minutes.
fn csv(interval: usize) -> String {
    let mut csv = "time,target,signal,value\n".to_owned();
    for second in (0..3600).step_by(interval) {
        let at = 1_767_571_200 + second;
        for target in 0..3 {
            let height = 1_000 + if target == 1 { second.min(600) } else { second } / 6;
            writeln!(csv, "{at},full-{target},head,{height}\n{at},full-{target},peers,20").unwrap();
        }
    }
    csv
}

#[test]
fn recording_shows_the_steps_of_a_dry_run() {
    let recording = finish(parse("x.csv", &csv(10), None, None, Repeats::Refuse, warn).unwrap()).unwrap();
    let (mut policy, mut network) = subject(&args(), POLICY).unwrap();
    policy.mode = Mode::DryRun;
    let result = simulation::run_recording(recording, &policy, &mut network, progress()).unwrap();
    assert!(result.tracks["full-1"].count(Step::Restart) >= 1, "{result:?}");
    assert_eq!(result.tracks["full-0"].steps.len() + result.tracks["full-2"].steps.len(), 0);
    let text = table::text(&policy, &network, &result, None);
    assert!(text.contains("would have been taken") && text.contains("preset/stalled"), "{text}");
    let json = table::json(&result);
    assert_eq!(json["targets"].as_array().unwrap().len(), 3);
    let svg = picture::draw("a<b>", &result, Clock::of(&result, None));
    assert!(svg.contains("a&lt;b&gt;") && svg.ends_with("</svg>\n"), "{svg}");
}

#[test]
fn dead_node_is_found_at_every_interval_of_the_recording() {
    let (mut policy, mut network) = subject(&args(), POLICY).unwrap();
    policy.mode = Mode::DryRun;
    for interval in [1, 5, 8, 12, 15, 20, 30, 45, 60, 120] {
        let points = parse("x.csv", &csv(interval), None, None, Repeats::Refuse, warn).unwrap();
        let result =
            simulation::run_recording(finish(points).unwrap(), &policy, &mut network, progress()).unwrap();
        assert!(result.tracks["full-1"].count(Step::Restart) >= 1, "{interval} s: {:?}", result.events);
        assert!(result.tracks["full-0"].steps.is_empty(), "{interval} s: {:?}", result.events);
    }
}

#[test]
fn too_many_targets_are_refused_with_the_limit() {
    let recording = |targets| {
        let mut csv = String::new();
        for target in 0..targets {
            writeln!(csv, "1767571201,full-{target},head,7").unwrap();
        }
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, csv).unwrap();
        super::recording(&[file.path().display().to_string()], None, Repeats::Refuse).map(drop)
    };
    recording(1_000).unwrap();
    let error = recording(1_001).unwrap_err().to_string();
    assert!(error.contains("1001 targets, and the limit is 1000"), "{error}");

    let scenario = |targets| {
        let arguments = ["mainstay", "simulate", "x.yaml", "--scenario", "hung", "--targets", targets];
        crate::cli::command().try_get_matches_from(arguments)
    };
    scenario("100").unwrap();
    assert!(scenario("101").unwrap_err().to_string().contains("1..=100"));
}

#[test]
fn lone_stalled_node_is_restarted_only_if_references_or_its_peers_show_the_head() {
    let restarts = |family: &str, references: &str| {
        let args = Args { targets: 1, lasts: Duration::from_secs(1_800), ..args() };
        let network = format!("{family}, chainId: '1', references: [{references}]");
        let (policy, network) = subject(&args, &POLICY.replace("CometBFT, chainId: hub-1", &network)).unwrap();
        steps(&run_scenario(&args, "stuck", policy, &network).unwrap(), Step::Restart)
    };
    assert_eq!(restarts("EthereumExecution", ""), 0);
    assert_eq!(restarts("EthereumExecution", "{name: a, url: 'https://a.example'}"), 1);
    assert_eq!(restarts("CometBFT", ""), 1);
}

#[test]
fn hung_node_is_restarted_without_siblings_or_references() {
    let args = Args { targets: 1, lasts: Duration::from_secs(1_800), ..args() };
    let (policy, network) = subject(&args, POLICY).unwrap();
    assert_eq!(steps(&run_scenario(&args, "hung", policy, &network).unwrap(), Step::Restart), 1);
}
