//! The values of released charts. With `--reuse-values`, Helm puts them in the place of this chart's defaults.

use std::{fs, process::Command};

use mainstay_test_support::chart::{NAMESPACE, render, render_chart, workload_values};
use serde_json::{Value, json};

use crate::chart::CHART;

const RELEASES: [(&str, &str); 5] = [
    ("439a1b0", include_str!("released/439a1b0.yaml")),
    ("042b77b", include_str!("released/042b77b.yaml")),
    ("68e6720f", include_str!("released/68e6720f.yaml")),
    ("57902fcf", include_str!("released/57902fcf.yaml")),
    ("49ee24f5", include_str!("released/49ee24f5.yaml")),
];

#[test]
#[ignore = "needs helm"]
fn reused_values_of_each_release_give_the_objects_of_a_new_installation() {
    let on = json!({"enabled": true});
    let (bounded, peers) = (workload_values(), json!([{"podSelector": {}}]));
    let later_features = json!({"grafana": on, "prometheusRule": on, "logs": on, "resync": on, "standby": bounded["standby"],
        "jobs": bounded["jobs"], "upgrade": {"enabled": true, "sameRepository": true}, "move": on, "failover": on,
        "networkPolicy": {"allowFrom": peers}, "dashboard": {"enabled": true, "allowFrom": peers}, "shards": ["east"]});
    for (release, defaults) in RELEASES {
        let folder = tempfile::tempdir().unwrap();
        assert!(Command::new("cp").args(["-r", CHART]).arg(folder.path()).status().unwrap().success());
        let chart = folder.path().join("mainstay");
        fs::write(chart.join("values.yaml"), defaults).unwrap();
        // What a release has left open is closed, or the upgrade fails and names the value to set.
        for (switch, value) in [
            ("jobs", "jobs.images"),
            ("standby", "standby.workloads"),
            ("serviceMonitor", "networkPolicy.allowFrom"),
            ("upgrade", "upgrade.sameRepository"),
        ] {
            match render_chart(&chart, "mainstay", NAMESPACE, &json!({switch: on, "logs": on}), &[]) {
                Ok(all) => {
                    assert!(switch == "upgrade" && json!(all).to_string().contains("same repository, or of one"));
                }
                Err(refusal) => assert!(refusal.contains(value), "{release}: {refusal}"),
            }
        }
        for values in [json!({}), later_features.clone()] {
            let reused: Vec<Value> = render_chart(&chart, "mainstay", NAMESPACE, &values, &[]).unwrap();
            let new = render("mainstay", NAMESPACE, &values, &[]).unwrap();
            assert_eq!(reused.len(), new.len(), "{release}: {values}");
            assert_eq!(reused.iter().zip(&new).find(|(reused, new)| reused != new), None, "{release}: {values}");
        }
    }
}
