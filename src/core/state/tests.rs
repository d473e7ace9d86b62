//! Round trips through the status.

use serde_json::{Value, json};

use crate::{
    incident::testing::{Answer, Bench},
    pod::PodView,
};

/// The pasts of the replicas and their outages.
fn read_stored(bench: &Bench) -> Value {
    let state: Value = serde_json::from_str(&bench.store().data).unwrap();
    let replica = state["replicas"].as_array().unwrap().iter().find(|of| of["name"] == "node-0");
    json!([
        replica.map(|of| [&of["past"], &of["crashes"], &of["knownSince"], &of["answers"]["last"]]),
        state["outages"]
    ])
}

#[test]
fn next_process_stores_what_it_has_read() {
    let faults: [fn(u64) -> Answer; 5] = [
        |_| Answer::Hung,
        |_| Answer::Error,
        |_| Answer::Stuck(10_024),
        |second| Answer::Behind(second),
        |second| if second % 60 < 25 { Answer::Silent } else { Answer::Well },
    ];
    for (index, fault) in faults.into_iter().enumerate() {
        for seconds in [80, 200, 920] {
            let mut bench = Bench::full_nodes(3);
            bench.run(seconds, fault);
            let before = read_stored(&bench);
            assert!(before[0][0]["meters"][0].is_array(), "fault {index} after {seconds} s: {before}");
            bench.restart();
            assert_eq!(read_stored(&bench), before, "fault {index} after {seconds} s");
        }
    }
}

#[test]
fn former_release_outlasts_the_process() {
    let mut bench = Bench::full_nodes(3);
    for image in ["node:1", "node:2"] {
        let pod: PodView =
            serde_json::from_value(json!({"spec": {"containers": [{"name": "node", "image": image}]}})).unwrap();
        bench.pods[0] = PodView { details: pod.details, ..bench.new_pod(0) };
        bench.run(300, |_| Answer::Well);
    }
    let change = bench.describe_last_change().unwrap();
    assert_eq!(change.0, "its image changed from node:1 to node:2");
    for seconds in [60, 7 * 3_600] {
        bench.run(seconds, |_| Answer::Well);
        bench.restart();
        assert_eq!(bench.describe_last_change().as_ref(), Some(&change), "after {seconds} s");
    }
}
