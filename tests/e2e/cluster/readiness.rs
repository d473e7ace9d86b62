//! Rerouting by a readiness gate, with a Service that does not select Mainstay's label.

use mainstay_test_support::cluster::{
    rig::{get, now, uninstall, wait_for},
    stage::Stage,
    traffic::{Client, all_three, peers, policy, rotated, service},
};
use serde_json::{Value, json};

const GATE: &str = "mainstay.dev/in-rotation";

/// A condition of a pod.
fn condition(stage: &Stage, pod: &str, of: &str) -> Value {
    let pod = get(&["-n", &stage.namespace, "pod", pod]);
    let all = pod["status"]["conditions"].as_array().cloned().unwrap_or_default();
    all.into_iter().find(|condition| condition["type"] == of).unwrap_or_default()
}

#[test]
#[ignore = "needs the local cluster"]
fn readiness_gate_reroutes_a_lagging_node_without_a_failed_request() {
    let chain = ["--validators", "2", "--block-time", "500"];
    let stage = Stage::with("gate", &chain, &["--set", "rotation.readinessGate=true"]);
    // These pods have no policy yet. Their gates open all the same, or the rollout would never end.
    let template = json!({"spec": {"readinessGates": [{"conditionType": GATE}]}});
    let address = service(&stage, &template, &json!({"app": "cometbft", "role": "full"}));
    assert_eq!(condition(&stage, "full-0", GATE)["status"], "True");
    policy(&stage);
    stage.healthy("full-nodes", 3);
    all_three(address);

    let client = Client::of(address);
    let begun = now();
    peers(&stage, "full-1", true);
    rotated(&stage, "full-1", "reroute", begun);
    let last = client.wait_until_avoided("full-1");
    let closed = condition(&stage, "full-1", GATE);
    assert_eq!((&closed["status"], &closed["reason"]), (&json!("False"), &json!("OutOfRotation")));
    assert_eq!(condition(&stage, "full-1", "ContainersReady")["status"], "True", "its containers stay ready");
    assert_eq!(condition(&stage, "full-1", "Ready")["status"], "False");
    assert_eq!(client.answered("full-1", last).1, None, "it got a request while out of rotation");

    let back = now();
    peers(&stage, "full-1", false);
    rotated(&stage, "full-1", "rejoin", back);
    let again = wait_for("it to serve again", || client.answered("full-1", back).1);
    println!("it answered again {} ms after its peers came back", again - back);
    let failed: Vec<_> = client.seen().into_iter().filter(|(_, who)| who.is_err()).collect();
    assert_eq!(failed, Vec::new(), "no request failed");
    drop(client);
    assert_eq!(stage.removals(), Vec::new());
    assert_eq!(stage.seats(), 0);
    assert_eq!(stage.forbidden(), Vec::<String>::new());

    // A recreated pod is in rotation, even if the former one was not.
    let begun = now();
    peers(&stage, "full-1", true);
    rotated(&stage, "full-1", "reroute", begun);
    stage.kubectl(&["delete", "pod", "full-1", "--grace-period=1"]);
    wait_for("the new pod to be in rotation", || {
        (condition(&stage, "full-1", GATE)["status"] == "True").then_some(())
    });

    // An uninstall opens all gates.
    let begun = now();
    peers(&stage, "full-2", true);
    rotated(&stage, "full-2", "reroute", begun);
    uninstall(&stage.system).expect("an uninstall");
    assert_eq!(condition(&stage, "full-2", GATE)["status"], "True", "no process could open it later");
}
