//! A random fleet as it really is: with noise and poor references, and a fault that may recur or have a second one beside it.

use fastrand::Rng;
use serde_json::{Value, json};

use super::random_drill::{pick, random_drill};

/// The drill as one line of YAML. It demands that the promises hold, whatever the outcome.
pub fn random_messy(seed: u64) -> String {
    let random = &mut Rng::with_seed(!seed);
    let mut drill: Value = serde_json::from_str(&random_drill(seed + 1_000_000)).unwrap();
    let (workload, family) = (&drill["workloads"][0], drill["network"]["family"].as_str().unwrap());
    let (role, pods) = (workload["role"].as_str().unwrap(), workload["pods"].as_u64().unwrap());
    let mut events = drill["events"].as_array().unwrap().clone();
    let is_plain =
        drill["expect"] == "repair" && events.len() == 1 && events[0]["targets"].as_array().unwrap().len() == 1;
    let is_plain = is_plain && events[0]["fault"]["lagging"].is_null() && pods > 1;
    let variant = random.u32(..5);
    match variant {
        0 => events[0] = draw_other_fault(random, family, role, workload["owner"] == "Deployment"),
        1 => events[0] = draw_recurring_fault(random, family, role),
        2 if events[0]["endedBy"] == json!(["restart"]) => {
            events[0]["returnsAfter"] = seconds(random.u32(150..420));
        }
        3 => {
            let is_spared = |pod: &Value| {
                events[0]["targets"].as_array().unwrap().iter().all(|target| target != pod && target != "nodes")
            };
            let spared = (0..pods).map(|index| json!(format!("nodes-{index}"))).find(is_spared);
            events.extend(spared.map(|pod| json!({"fault": "hung", "targets": [pod], "at": seconds(random.u32(..300)), "endedBy": ["restart"]})));
        }
        _ => {}
    }
    if matches!(role, "FullNode" | "Sentry") {
        events.push(
            json!({"fault": {"slow": {"latency": pick(random, &["5ms", "50ms", "250ms"])}}, "targets": ["nodes"]}),
        );
        events.extend(
            random
                .bool()
                .then(|| json!({"fault": pick(random, &["hung", "errors"]), "targets": ["nodes"], "requests": 1})),
        );
    }
    for index in 0..drill["network"]["references"].as_u64().unwrap() {
        let fault = pick(random, &[json!("hung"), json!({"errors": {"http": 429}})]);
        events.extend(random.bool().then(
            || json!({"fault": fault, "targets": [format!("reference-{index}")], "requests": random.u8(10..35)}),
        ));
    }
    // A workload that has never had a pod loses no work.
    if events[0]["fault"] == "scaledToZero" {
        drill["workloads"][0]["new"] = json!(false);
    }
    drill["causes"] = json!(list_causes(&drill, &events));
    drill["expect"] = json!(if is_plain && variant == 4 { "repair" } else { "alert" });
    (drill["name"], drill["events"]) = (json!(format!("messy-{seed}")), json!(events));
    // A drill repeats nothing in its last ten minutes.
    (drill["within"], drill["for"]) = (json!({}), json!(if matches!(variant, 1 | 2) { "24m" } else { "18m" }));
    drill.to_string()
}

fn seconds(count: u32) -> Value {
    json!(format!("{count}s"))
}

/// Those that the referee does not derive from a fault.
pub fn list_causes(drill: &Value, events: &[Value]) -> Vec<&'static str> {
    let first = &events[0];
    let mut causes = vec!["Unknown"];
    causes.extend(first.to_string().contains("no space left").then_some("DiskFull"));
    causes.extend((first["fault"] == "scaledToZero").then_some("Configuration"));
    causes.extend(events.iter().any(|event| event["fault"] == "operatorCutOff").then_some("Configuration"));
    // The rest are the cases of "Detection" in `docs/limits.md`, which no observer can decide.
    let second_faults = events[1..].iter().filter(|event| event["endedBy"].is_array()).count();
    let hits_all = drill["workloads"][0]["pods"]
        == first["targets"].as_array().map_or(1, Vec::len) + second_faults
        || first["targets"][0] == "nodes";

    causes.extend(
        (hits_all && drill["network"]["references"] == 0 && first["fault"].to_string().contains("stalled"))
            .then_some("ChainHalted"),
    );
    causes.extend((first["requests"].is_number() && first["targets"][1].is_string()).then_some("Overloaded"));
    causes
}

fn draw_recurring_fault(random: &mut Rng, family: &str, role: &str) -> Value {
    let fault = match (family, role) {
        (_, "FullNode" | "Sentry") => pick(random, &["hung", "errors", "closed", "stalled", "crash"]),
        ("CometBFT" | "Solana", "Validator") => pick(random, &["missesDuties", "hung"]),
        _ => "hung",
    };
    let every = random.u32(if fault == "stalled" { 90 } else { 40 }..140);
    if fault == "crash" {
        return json!({"fault": fault, "every": seconds(2 * every)});
    }
    let lasts = seconds(every * random.u32(55..80) / 100);
    json!({"fault": fault, "lasts": lasts, "every": seconds(every), "endedBy": [pick(random, &["restart", "patch"])]})
}

/// The faults that the plain fleets lack. Those of disks, images, upgrades and partners have generators of their own.
fn draw_other_fault(random: &mut Rng, family: &str, role: &str, is_deployment: bool) -> Value {
    let mut faults = vec![json!("cordoned"), json!("rollout"), json!("scaledToZero")];
    // A Deployment would start a second pod with the key. That deserves its page, and the referee follows only one pod.
    faults.extend((!is_deployment || !matches!(role, "Validator" | "Signer")).then(|| json!("kubeletDown")));
    faults.push(json!({"crashLoop": {"reason": "OOMKilled", "exitCode": 137, "after": "2m"}}));
    match (family, role) {
        ("CometBFT", "Validator") => faults.extend([json!("losesKey"), json!("losesKey")]),
        ("CometBFT", "FullNode" | "Sentry") => faults.push(json!("wrongState")),
        (_, "Relayer") => faults.push(json!("backlog")),
        (_, "Signer") => faults.push(json!("unready")),
        _ => {}
    }
    json!({"fault": pick(random, &faults)})
}
