//! Mishaps of the step `upgrade` with the presets' rules, on a real Cosmos SDK chain with real kubelets.

#![allow(clippy::unwrap_used)]

pub mod fleet;

use mainstay_test_support::cluster::control::{remediations, wait_for};
use serde_json::{Value, json};

use fleet::{BROKEN, FIRST, Fleet, MISSING, NEXT};

#[test]
#[ignore = "needs the local cluster and both releases of wasmd"]
fn mainstay_is_killed_before_at_and_after_the_height() {
    let fleet = Fleet::start("upgrade-killed", 1, 3);
    fleet.enforce(&json!({"upgrade": {}}));
    fleet.declare(NEXT);
    let height = fleet.plan_upgrade(40);
    let wait_for_step = |step: &str| {
        let find = || {
            remediations(&fleet.scenario.namespace).into_iter().find(|of| of["spec"]["action"][step].is_object())
        };
        wait_for(step, find);
    };
    wait_for_step("pull");
    fleet.kill_mainstay();

    // Without its pod, `full-0` misses the height. Its next one syncs blocks, and so exits there instead of halting.
    fleet.wait_for_height("full-0", height - 6);
    fleet.change_set("full", &json!({"ordinals": {"start": 1}, "replicas": 2}));
    fleet.wait_for_height("val-0", height);
    wait_for_step("upgrade");
    fleet.kill_mainstay();
    fleet.wait_for_height("val-0", height + 1);
    fleet.kill_mainstay();
    fleet.wait_for_height("val-0", height + 5);
    fleet.change_set("full", &json!({"ordinals": {"start": 0}, "replicas": 3}));

    fleet.check_upgrade(height);
    assert!(fleet.pods.iter().all(|pod| fleet.switch_times(pod).len() == 1));
    assert!(fleet.pod("full-0")["status"]["containerStatuses"][0]["restartCount"].as_u64() > Some(1));
    assert_eq!(fleet.sink.received("page"), Vec::<Value>::new());
}

#[test]
#[ignore = "needs the local cluster and both releases of wasmd"]
fn missing_image_is_paged_ahead_and_a_cancelled_plan_changes_nothing() {
    let fleet = Fleet::start("upgrade-cancelled", 1, 2);
    fleet.change_container("full", json!({"imagePullPolicy": "IfNotPresent"}));
    fleet.scenario.kubectl(&["delete", "pods", "full-0", "full-1"]);
    fleet.enforce(&json!({"upgrade": {}}));
    fleet.declare(MISSING);
    let height = fleet.plan_upgrade(70);
    fleet.wait_for_notice("page", &format!("{MISSING} cannot be pulled"));
    assert!(fleet.height("val-0") < height);
    let pull = || fleet.pod("full-0")["status"]["ephemeralContainerStatuses"].to_string();
    wait_for("the kubelet to try the registry", || pull().contains("connection refused").then_some(()));

    fleet.declare(NEXT);
    wait_for("the page to end", || fleet.sink.is_over());
    fleet.cancel_upgrade();
    let network = ["network", &fleet.scenario.namespace];
    let has_plan = || ["UpgradePlanned", "Upgrading"].iter().any(|kind| fleet.condition(&network, kind).is_some());
    wait_for("the plan to end", || (!has_plan()).then_some(()));
    assert!(fleet.height("val-0") < height, "the plan has ended by its cancellation");
    for pod in &fleet.pods {
        fleet.wait_for_height(pod, height + 10);
        assert_eq!((fleet.image(pod), fleet.switch_times(pod)), (json!(FIRST), Vec::new()));
        assert_eq!(fleet.pod(pod)["status"]["containerStatuses"][0]["restartCount"], 0);
    }
}

#[test]
#[ignore = "needs the local cluster and both releases of wasmd"]
fn node_that_is_held_back_keeps_its_data_while_the_new_image_crashes() {
    let fleet = Fleet::start("upgrade-crash", 1, 2);
    fleet.enforce(&json!({"upgrade": {}}));
    fleet.declare(BROKEN);
    let height = fleet.plan_upgrade(20);
    fleet.wait_for_notice("page", &format!("since its switch to {BROKEN}: it crashes again and again"));
    assert_eq!(["val-0", "full-0", "full-1"].map(|pod| fleet.image(pod)), [BROKEN, BROKEN, FIRST]);
    assert_eq!((fleet.height("full-1"), fleet.executed_height("full-1")), (height, height - 1));

    fleet.declare(NEXT);
    fleet.check_upgrade(height);
    assert_eq!(fleet.switch_times("full-1").len(), 1);
}
