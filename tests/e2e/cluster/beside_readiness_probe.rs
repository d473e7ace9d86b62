//! For how long a faulty node still gets requests: behind a Service that selects by Mainstay's label, and behind one that
//! has only a readiness probe with the defaults of Kubernetes. Both have the same pods, so both see the same fault.

use std::{net::SocketAddr, thread::sleep, time::Duration};

use mainstay_test_support::cluster::{
    control::{get, now, signal},
    scenario::Scenario,
    traffic::{Client, LABEL, add_service, cut_off_peers, service, wait_until_all_serve},
};
use serde_json::json;

/// For how long each fault lasts (milliseconds).
const FAULT: i64 = 50_000;
/// A pod that recovers outside its Service looks overloaded, and for this long no other leaves early.
const BETWEEN_FAULTS: Duration = Duration::from_secs(120);
/// The promised times, and two seconds for the endpoint controller and kube-proxy (milliseconds).
const HUNG_WITHIN: i64 = 17_000;
const STALLED_WITHIN: i64 = 37_000;

#[test]
#[ignore = "a measurement of six minutes; needs the local cluster"]
fn preset_takes_a_faulty_node_out_sooner_than_a_default_readiness_probe() {
    let scenario = Scenario::with("probe", &["--validators", "1", "--block-time", "5000"], &[]);
    let services = prepare(&scenario);
    println!("seconds from the fault to the last request\n| fault | pod | Mainstay | readiness probe |");
    for (is_hang, pod) in [(true, "full-0"), (false, "full-1")] {
        if !is_hang {
            sleep(BETWEEN_FAULTS);
        }
        scenario.wait_until_healthy("full-nodes", 3);
        services.into_iter().for_each(wait_until_all_serve);
        let [ours, probe] = measure(&scenario, services, pod, is_hang);
        let seconds = |millis: i64| format!("{}.{}", millis / 1000, millis % 1000 / 100);
        let fault = if is_hang { "hang" } else { "stall" };
        println!("| {fault} | {pod} | {} | {} |", seconds(ours), seconds(probe));
        assert!(ours <= if is_hang { HUNG_WITHIN } else { STALLED_WITHIN } && ours < probe);
    }
}

/// Returns the addresses of the Service with the label, and of the other.
fn prepare(scenario: &Scenario) -> [SocketAddr; 2] {
    let namespace = &scenario.namespace;
    let defaults = json!({"spec": {"blockTime": null, "stalledAfter": null}}).to_string();
    scenario.kubectl(&["patch", "network", namespace, "--type=merge", "-p", &defaults]);
    scenario.kubectl(&["delete", "nhp", "validators"]);
    let workload = get(&["-n", namespace, "statefulset", "full"]);
    let container = json!({"name": workload["spec"]["template"]["spec"]["containers"][0]["name"],
        "readinessProbe": {"$patch": "replace", "httpGet": {"path": "/status", "port": "rpc"}}});
    let template = json!({"metadata": {"labels": {LABEL: "true"}}, "spec": {"containers": [container]}});
    let labelled = service(scenario, &template, &json!({"app": "cometbft", "role": "full", LABEL: "true"}));
    let pods = json!({"app": "cometbft", "role": "full"});
    scenario.apply(vec![scenario.preset_policy("full-nodes", "FullNode", &pods, json!({}))]);
    let probe = &get(&["-n", namespace, "pod", "full-0"])["spec"]["containers"][0]["readinessProbe"];
    println!("the readiness probe: {probe}");
    [labelled, add_service(scenario, "probed", &pods)]
}

/// For each Service: the milliseconds from the fault to the last request that went to the pod.
fn measure(scenario: &Scenario, services: [SocketAddr; 2], pod: &str, is_hang: bool) -> [i64; 2] {
    let clients = services.map(Client::at_steady_rate);
    let stopped = is_hang.then(|| scenario.hang(pod).0);
    if !is_hang {
        cut_off_peers(scenario, pod, true);
    }
    let began = now();
    sleep(Duration::from_millis(FAULT.unsigned_abs()));
    let served_for = clients.map(|client| {
        let has_reached = |who: &Result<String, String>| who.as_ref().map_or(is_hang, |node| node == pod);
        let times = client.seen().into_iter().filter(|(_, who)| has_reached(who)).map(|(at, _)| at - began);
        times.max().expect("a request to the pod")
    });
    match stopped {
        Some(process) => signal(process, "CONT").expect("a signal"),
        None => cut_off_peers(scenario, pod, false),
    }
    served_for
}
