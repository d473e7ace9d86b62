//! A validator works again when a block of another node has its signature.

use mainstay_test_support::cluster::control::now;
use serde_json::json;

use super::{report_medians, run_together};
use crate::acceptance::{
    chains::HUB,
    scenario::{enforce, finish, start},
    validators::{assert_no_evidence, read_key, stop_signing, wait_until_signing},
};

fn measure_hang(round: usize, is_twin: bool) -> i64 {
    let (scenario, sink) = start(&format!("probe-val-{round}-{is_twin}"), 1, 0);
    let probe = is_twin.then(|| json!({"httpGet": {"path": "/status", "port": 26657}}));
    let name = scenario.kubectl(&[
        "get",
        "statefulset",
        "val",
        "-o",
        "jsonpath={.spec.template.spec.containers[0].name}",
    ]);
    let pod = json!({"terminationGracePeriodSeconds": 30, "containers": [{"name": name, "livenessProbe": probe}]});
    scenario.kubectl(&[
        "patch",
        "statefulset",
        "val",
        "-p",
        &json!({"spec": {"template": {"spec": pod}}}).to_string(),
    ]);
    scenario.kubectl(&["rollout", "status", "statefulset/val", "--timeout=300s"]);
    let (key, first_block) = (read_key(&scenario, "val-0"), HUB.head());
    if !is_twin {
        enforce(&scenario, "val", json!({}));
    }
    HUB.wait_for_blocks(15);

    let (_, hung_at) = stop_signing(&key, || scenario.hang("val-0"));
    wait_until_signing(&key, true);
    let time = now() - hung_at;

    assert_no_evidence(first_block);
    if !is_twin {
        scenario.wait_for_success("val-0", "restart");
        finish(&scenario, &sink, &["val-0"], 0);
    }
    time
}

#[test]
#[ignore = "needs `make bench NAME=liveness`"]
fn hung_validator_signs_again_within_90_seconds() {
    let rounds = run_together(|round| run_together(|side| measure_hang(round, side == 1)));
    let [own, _] = report_medians("a hung CometBFT validator", rounds);
    assert!(own <= 90_000);
}
