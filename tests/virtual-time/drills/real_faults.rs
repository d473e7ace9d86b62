//! Simulated nodes end and log as the programs of `tests/faults` did. The first page has to say why.

use std::fs;

use mainstay_core::signal::text::first_chars;
use mainstay_demo::drill::{self, Drill, Report};
use mainstay_test_support::repository;
use serde_json::{Value, json};

use super::run_all;

fn list_texts(value: &Value) -> Vec<&str> {
    value.as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}

/// A validator is paged soonest, and its sibling logs what the healthy program did.
fn to_drill(fault: &Value, healthy_log: &Value) -> Drill {
    let reason = if fault["oomKilled"] == true { "OOMKilled" } else { "Error" };
    let crash = json!({"crashLoop": {"exitCode": fault["exitCode"].as_u64().unwrap_or(1), "reason": reason}});
    let (symptom, length) = if fault["outcome"] == "exits" { (crash, "130s") } else { (json!("stalled"), "160s") };
    let drill = json!({
        "name": "fault", "about": "test", "expect": "alert", "causes": fault["causes"], "for": length,
        "workloads": [{"name": "nodes", "role": "Validator", "pods": 2, "policy": {"remediation": {"page": {}}}}],
        "events": [
            {"fault": symptom, "log": list_texts(&fault["log"]).join("\n")},
            {"fault": {"slow": {"latency": "1ms"}}, "targets": ["nodes-1"], "log": list_texts(healthy_log).join("\n")}],
    });
    drill::parse("test", &drill.to_string()).unwrap().remove(0)
}

/// Spaces do not count, because a quote joins them.
fn has_telling_line(fault: &Value, report: &Report) -> bool {
    let join = |text: &str| text.split_whitespace().collect::<String>();
    let (quote, telling) =
        (report.pages[0].text.split_once("\nLog of ").unwrap_or_default().1, list_texts(&fault["telling"]));
    telling.is_empty() || telling.iter().any(|words| join(quote).contains(&join(words)))
}

fn check_first_pages(files: &[&str], least_right: usize) {
    let (mut faults, mut drills) = (Vec::new(), Vec::new());
    for file in files {
        let read: Value =
            serde_json::from_slice(&fs::read(repository(&format!("tests/faults/{file}.json"))).unwrap()).unwrap();
        for fault in read
            .get("faults")
            .unwrap_or(&read)
            .as_array()
            .unwrap()
            .iter()
            .filter(|fault| fault["outcome"] != "recovers")
        {
            drills.push(to_drill(fault, &read["healthyLog"]));
            faults.push((file, fault.clone()));
        }
    }
    let (mut right, mut untrue, mut quoted) = (0, 0, 0);
    for ((file, fault), report) in faults.iter().zip(run_all("real faults", &drills)) {
        let page = &report.pages[0];
        let is_right = list_texts(&fault["causes"]).contains(&page.cause.as_deref().unwrap());
        let is_quoted = has_telling_line(fault, &report);
        right += usize::from(is_right);
        untrue += usize::from(page.fault.is_some() && !page.guess);
        quoted += usize::from(is_quoted);
        if !is_right || !is_quoted {
            let quote = first_chars(page.text.split_once("\nLog of ").unwrap_or_default().1, 700);
            eprintln!(
                "{file} {}, {}: {}; has {}: {is_quoted}; {quote}",
                fault["name"], fault["causes"], page.title, fault["telling"]
            );
        }
    }
    let all = faults.len();
    eprintln!(
        "{files:?}: of {all} first pages, {right} have the cause, {untrue} a wrong one as a fact, {quoted} the telling line"
    );
    assert!(100 * right >= least_right * all && untrue == 0 && 100 * quoted >= 95 * all);
}

#[test]
#[ignore = "simulates hours"]
fn faults_of_programs_in_go() {
    check_first_pages(
        &["recorded/cometbft", "recorded/wasmd", "recorded/geth", "recorded/op-geth", "recorded/op-node"],
        70,
    );
}

#[test]
fn faults_of_programs_in_other_languages() {
    check_first_pages(&["recorded/lodestar", "recorded/hermes"], 70);
}

#[test]
#[ignore = "simulates hours"]
fn reported_lines_of_known_projects() {
    check_first_pages(&["reported/known-projects"], 70);
}

#[test]
fn reported_lines_of_other_projects() {
    check_first_pages(&["reported/other-projects"], 70);
}
