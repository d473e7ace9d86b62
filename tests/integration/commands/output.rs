//! `-o json` and `-o yaml` of the commands that need no cluster.

use std::{fmt::Write as _, fs};

use super::runner::Cli;

#[tokio::test]
async fn yaml_has_the_same_data_as_json() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut csv = "time,target,signal,value\n".to_owned();
    for minute in 0..2_000 {
        let value = if minute == 1_500 { 90 } else { 3 };
        writeln!(csv, "{},a,mempool,{value}", 1_767_571_200 + 60 * minute).unwrap();
    }
    fs::write(&file, csv).unwrap();
    let (cli, recording) = (Cli::without_cluster(), file.path().display());
    for (line, field) in [
        ("check examples/quickstart.yaml", "/objects"),
        ("explain examples/quickstart.yaml", "/spec/rules/0/name"),
        ("simulate examples/quickstart.yaml --scenario hung --for 10m", "/targets/0/target"),
        ("simulate tests/kept/042b77b/signatures.csv --slashing window=40,min-signed=0.5", "/blocks"),
        ("drill --list", "/drills/0/name"),
        ("replay src/cli/replay/testdata/restart-0.1.0.json", "/guards/0/guard"),
        ("report --journal examples/report/journal.json --month 2026-11 -A", "/incidents/0/outcome"),
        (&format!("anomalies {recording}"), "/0/score"),
        (&format!("learn {recording}"), "/signals/0/normal/median"),
        ("version --client", "/client/version"),
    ] {
        let data = cli.read_data(line).await;
        assert!(data.pointer(field).is_some(), "{line}: {data}");
    }
}

#[tokio::test]
async fn probe_prints_a_document_for_each_poll() {
    let cli = Cli::without_cluster();
    let json = cli.run_line("probe cometbft 127.0.0.1:1 -o json").await;
    assert_eq!((json.stdout.lines().count(), &json.parse_json()["family"]), (1, &"CometBFT".into()));
    let yaml = cli.run_line("probe cometbft 127.0.0.1:1 -o YAML").await;
    yaml.assert_prints(1, "---\naddress: http://127.0.0.1:1\n");
    cli.run_line("probe cometbft 127.0.0.1:1 -o csv").await.assert_complains(2, "table, json, yaml");
}
