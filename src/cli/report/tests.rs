use clap::Parser;
use serde_json::{Value, json};

use super::*;

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    args: Args,
}

fn written(more: &str) -> String {
    let line = format!("report --journal examples/report/journal.json {more}");
    page(&Line::parse_from(line.split(' ')).args, "2026-12-02T00:00:00Z".parse().unwrap()).unwrap()
}

const RECORDING: &str = "--recording reachable=examples/report/reachable.csv";

#[test]
fn example_is_current() {
    assert_eq!(written(RECORDING), std::fs::read_to_string("examples/report/2026-11.md").unwrap());
}

#[test]
fn overlapping_exports_count_once_and_gaps_count_as_neither() {
    let report: Value =
        serde_json::from_str(&written(&format!("examples/report/journal.json {RECORDING} {RECORDING} -o json")))
            .unwrap();
    let outcomes: Vec<_> = report["incidents"].as_array().unwrap().iter().map(|of| &of["outcome"]).collect();
    assert_eq!(outcomes, ["repaired", "operatorAlerted", "repaired"]);
    let row = &report["availability"][0];
    assert_eq!(json!([row["percent"], row["samples"], row["observedPercent"]]), json!([100.0, 714, 99.166]));
    assert_eq!(row["unobserved"], json!([{"from": "2026-11-17T02:00:00Z", "to": "2026-11-17T08:00:00Z"}]));
    let last = report["incidents"][1]["steps"][2]["remediation"].as_str().unwrap();
    assert_eq!(written(&format!("--incident {last}")).matches("| restart |").count(), 2);
}

#[test]
fn month_without_samples_has_no_uptime() {
    assert!(
        written(&format!("{RECORDING} --month 2026-10")).contains("| uptime | unknown | 0 of 0 | 0 s | 0 | 0 % |")
    );
}

#[test]
fn report_says_when_its_filter_matches_no_step() {
    assert!(written("--network cosmoshub").contains("only of other networks"));
    assert!(!written("--network cosmos").contains("only of other networks"));
}

#[test]
fn last_days_end_now() {
    let count = |days: u8| {
        let report: Value = serde_json::from_str(&written(&format!("--days {days} -o json"))).unwrap();
        ["incidents", "ended", "pagesAvoided"].map(|figure| report["worth"][figure].clone())
    };
    assert_eq!([count(1), count(7), count(31)], [[0, 0, 0], [1, 1, 0], [3, 2, 1]]);
}

#[test]
fn text_of_nodes_and_users_stays_text() {
    const HOSTILE: &str = "<img src=x> [a](b) @all | *c*";
    let journal = std::fs::read_to_string("examples/report/journal.json").unwrap();
    let words = ["its port does not answer", "is healthy and", "full-nodes", "cosmos", "b is the active signer"];
    let journal = words.iter().fold(journal, |text, words| text.replace(words, &format!("{words} {HOSTILE}")));
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, journal).unwrap();
    let line = Line::parse_from(["report", "--verbose", "--journal", file.path().to_str().unwrap()]);
    let markdown = page(&line.args, "2026-12-02T00:00:00Z".parse().unwrap()).unwrap();
    let rest = markdown.replace(r"\<img src=x\> \[a\](b) `@all` \| \*c\*", "");
    assert!(markdown.len() > rest.len() + 500 && !rest.contains("img") && !rest.contains("@all"), "{rest}");
}
