//! The values of released charts. With `--reuse-values`, Helm puts them in the place of this chart's defaults.

use std::{fs, process::Command};

use mainstay_test_support::chart::{NAMESPACE, render, render_chart};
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
    let later_features = json!({"grafana": on, "prometheusRule": on, "logs": on, "resync": on, "standby": on,
        "jobs": on, "upgrade": on, "move": on, "failover": on,
        "dashboard": {"enabled": true, "allowFrom": [{"podSelector": {}}]}, "shards": ["east"]});
    for (release, defaults) in RELEASES {
        let folder = tempfile::tempdir().unwrap();
        assert!(Command::new("cp").args(["-r", CHART]).arg(folder.path()).status().unwrap().success());
        let chart = folder.path().join("mainstay");
        fs::write(chart.join("values.yaml"), defaults).unwrap();
        for values in [json!({}), later_features.clone()] {
            let reused: Vec<Value> = render_chart(&chart, "mainstay", NAMESPACE, &values, &[]).unwrap();
            let new = render("mainstay", NAMESPACE, &values, &[]).unwrap();
            assert_eq!(reused.len(), new.len(), "{release}: {values}");
            assert_eq!(reused.iter().zip(&new).find(|(reused, new)| reused != new), None, "{release}: {values}");
        }
    }
}
