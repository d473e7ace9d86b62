//! Wrong files get an error that names the place.

#![allow(clippy::unwrap_used)]

use std::fs;

use mainstay_demo::drill::parse;
use mainstay_test_support::repository;

fn with_event(event: &str) -> String {
    format!("name: x\nabout: y\nworkloads: [{{name: nodes, pods: 2}}]\nexpect: wait\nevents:\n- {event}\n")
}

#[track_caller]
fn assert_refused(text: &str, problem: &str) {
    let error = parse("my.yaml", text).unwrap_err().to_string();
    assert!(error.starts_with("my.yaml: ") && error.contains(problem), "{error}");
}

#[test]
fn examples_of_the_manual_are_valid() {
    let manual = fs::read_to_string(repository("docs/drills.md")).unwrap();
    let blocks: Vec<_> = manual.split("```yaml\n").skip(1).map(|rest| rest.split("```").next().unwrap()).collect();
    assert_eq!(parse("manual", blocks[0]).unwrap()[0].name, "hung-one-of-two");
    let workloads = "[{name: validator, role: Validator}, {name: signer, role: Signer}]";
    parse("manual", &format!("name: x\nabout: y\nworkloads: {workloads}\nexpect: wait\nevents:\n{}", blocks[1]))
        .unwrap();
}

#[test]
fn wrong_events_are_refused() {
    for (event, problem) in [
        ("{fault: hang}", "unknown variant `hang`, expected one of `hung`"),
        ("{fault: hung, last: 5s}", "unknown field `last`"),
        ("{fault: hung, lasts: 5}", "line 6"),
        ("{fault: {stalled: {peer: 0}}}", "unknown field `peer`"),
        ("{fault: slow}", "missing field `latency`"),
        (
            "{fault: hung, targets: [nodes-2]}",
            "events[0].targets: the drill has no pod, workload or reference nodes-2",
        ),
        ("{fault: hung, targets: [references]}", "the network has no references"),
        ("{fault: rollout, targets: [nodes-0]}", "happens to whole workloads"),
        ("{fault: chainHalt, endedBy: [restart]}", "a restart neither begins nor ends chainHalt"),
        ("{fault: starting}", "say how long starting takes"),
        ("{fault: hung, every: 1m, lasts: 2m}", "write a `lasts` that is shorter"),
        ("{fault: hung, at: 1h}", "write a longer `for`"),
        ("{fault: stalled, requests: 5}", "only hung, closed, slow and errors"),
        ("{fault: backlog}", "needs a relayer"),
        ("{fault: {errors: {http: 200}}}", "400 to 599"),
    ] {
        assert_refused(&with_event(event), problem);
    }
}

#[test]
fn wrong_files_are_refused() {
    let valid = with_event("{fault: hung}");
    assert_refused("", "the file has no drill");
    assert_refused("{", "line");
    assert_refused(&format!("{valid}---\n{valid}"), "two drills have the name x");
    assert_refused(&valid.replace("wait", "alert\ncauses: [Hanged]"), "unknown cause `Hanged`");
    assert_refused(&valid.replace("wait", "alert"), "name the causes that are right");
    assert_refused(&valid.replace("pods: 2", "pods: 0"), "workloads[0].pods: write 1 to 50");
    assert_refused(&valid.replace("pods: 2", "policy: {rule: []}"), "workloads[0].policy: spec.rule");
    assert_refused(&format!("{valid}network: {{family: Other}}"), "network.client");
}

#[test]
fn wrong_pairs_are_refused() {
    for (geth, fault, problem) in [
        ("samePod: true", "hung", "name the beacon nodes in `executionOf`"),
        ("executionOf: geth", "hung", "name a workload of beacon nodes"),
        ("executionOf: nodes", "hung", "pods: write 2, as for nodes"),
        ("executionOf: nodes, pods: 2, samePod: true", "machineLost", "whole pods: name those of nodes"),
    ] {
        let drill = with_event(&format!("{{fault: {fault}, targets: [geth-0]}}"))
            .replace("pods: 2}", &format!("pods: 2}}, {{name: geth, {geth}}}"));
        assert_refused(&format!("{drill}network: {{family: EthereumConsensus}}"), problem);
    }
}
