//! Rerouting by a readiness gate, with a Service that does not select Mainstay's label.

use mainstay_test_support::cluster::{
    control::{get, now, uninstall, wait_for},
    scenario::Scenario,
    traffic::{Client, cut_off_peers, policy, service, wait_for_rotation, wait_until_all_serve},
};
use serde_json::{Value, json};

const GATE: &str = "mainstay.dev/in-rotation";

/// A condition of a pod.
fn condition(scenario: &Scenario, pod: &str, of: &str) -> Value {
    let pod = get(&["-n", &scenario.namespace, "pod", pod]);
    let all = pod["status"]["conditions"].as_array().cloned().unwrap_or_default();
    all.into_iter().find(|condition| condition["type"] == of).unwrap_or_default()
}

#[test]
#[ignore = "needs the local cluster"]
fn readiness_gate_reroutes_a_lagging_node_without_a_failed_request() {
    let chain = ["--validators", "2", "--block-time", "500"];
    let scenario = Scenario::with("gate", &chain, &["--set", "rotation.readinessGate=true"]);
    // These pods have no policy yet. Their gates open all the same, or the rollout would never end.
    let template = json!({"spec": {"readinessGates": [{"conditionType": GATE}]}});
    let address = service(&scenario, &template, &json!({"app": "cometbft", "role": "full"}));
    assert_eq!(condition(&scenario, "full-0", GATE)["status"], "True");
    policy(&scenario);
    scenario.wait_until_healthy("full-nodes", 3);
    wait_until_all_serve(address);

    let client = Client::of(address);
    let begun = now();
    cut_off_peers(&scenario, "full-1", true);
    wait_for_rotation(&scenario, "full-1", "reroute", begun);
    let last = client.wait_until_avoided("full-1");
    let closed = condition(&scenario, "full-1", GATE);
    assert_eq!((&closed["status"], &closed["reason"]), (&json!("False"), &json!("OutOfRotation")));
    assert_eq!(condition(&scenario, "full-1", "ContainersReady")["status"], "True", "its containers stay ready");
    assert_eq!(condition(&scenario, "full-1", "Ready")["status"], "False");
    assert_eq!(client.answered("full-1", last).1, None, "it got a request while out of rotation");

    let back = now();
    cut_off_peers(&scenario, "full-1", false);
    wait_for_rotation(&scenario, "full-1", "rejoin", back);
    let again = wait_for("it to serve again", || client.answered("full-1", back).1);
    println!("it answered again {} ms after its peers came back", again - back);
    let failed: Vec<_> = client.seen().into_iter().filter(|(_, who)| who.is_err()).collect();
    assert_eq!(failed, Vec::new(), "no request failed");
    drop(client);
    assert_eq!(scenario.removals(), Vec::new());
    assert_eq!(scenario.concurrency_locks(), 0);
    assert_eq!(scenario.forbidden(), Vec::<String>::new());

    // A recreated pod is in rotation, even if the former one was not.
    let begun = now();
    cut_off_peers(&scenario, "full-1", true);
    wait_for_rotation(&scenario, "full-1", "reroute", begun);
    scenario.kubectl(&["delete", "pod", "full-1", "--grace-period=1"]);
    wait_for("the new pod to be in rotation", || {
        (condition(&scenario, "full-1", GATE)["status"] == "True").then_some(())
    });

    // An uninstall opens all gates.
    let begun = now();
    cut_off_peers(&scenario, "full-2", true);
    wait_for_rotation(&scenario, "full-2", "reroute", begun);
    uninstall(&scenario.system).expect("an uninstall");
    assert_eq!(condition(&scenario, "full-2", GATE)["status"], "True", "no process could open it later");
}
