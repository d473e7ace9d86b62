//! One drill for each seed: a relayer, a validator or a beacon node with what it needs, and a fault of one of them.

use fastrand::Rng;
use serde_json::{Value, json};

fn pick<T: Clone>(random: &mut Rng, choices: &[T]) -> T {
    choices[random.usize(..choices.len())].clone()
}

/// The chain, the client and the nodes that it uses.
fn fleet(random: &mut Rng) -> (Value, Value, Value) {
    let cometbft =
        json!({"family": "CometBFT", "blockTime": pick(random, &["1s", "6s"]), "references": random.usize(1..=3)});
    let switching = json!({"name": "nodes", "pods": random.usize(1..=3), "owner": pick(random, &["StatefulSet", "Deployment"]),
        "policy": {"remediation": {"switchUpstream": {}, "reroute": {}, "restart": {}, "page": {}}}});
    let client = |role: &str, matching: &str| json!({"name": "client", "role": role, "uses": "nodes", "policy": {"needs": [{"policy": "nodes", "match": matching}]}});
    match random.u8(..3) {
        0 => {
            let mut relayer = client("Relayer", "Serving");
            relayer["owner"] = json!("Deployment");
            let standby = json!({"primary": "client", "secondary": "spare"});
            relayer["policy"]["remediation"] = json!({"restart": {}, "standby": standby, "page": {}});
            (cometbft, relayer, switching)
        }
        1 => {
            let mut validator = client("Validator", "Serving");
            validator["client"] = json!(pick(random, &["lighthouse", "prysm", "teku"]));
            (json!({"family": "EthereumConsensus", "references": random.usize(1..=3)}), validator, switching)
        }
        _ => {
            let mut validator = client("Validator", "Any");
            validator["policy"]["remediation"] =
                json!({"dialPeers": {"from": "nodes"}, "restart": {}, "page": {}});
            (cometbft, validator, json!({"name": "nodes", "role": "Sentry", "pods": random.usize(1..=3)}))
        }
    }
}

pub fn random_partners(seed: u64) -> String {
    let random = &mut Rng::with_seed(seed);
    let (network, client, nodes) = fleet(random);
    let is_of_client = random.u8(..3) == 0;
    let target = if is_of_client { "client-0" } else { "nodes-0" };
    let at = format!("{}s", random.u32(..30));
    let fault = pick(random, if is_of_client { &["hung"][..] } else { &["hung", "stalled", "closed"] });
    let (mut event, expect) = match random.u8(..4) {
        0 => (json!({"fault": fault, "lasts": format!("{}s", random.u32(2..45))}), "wait"),
        1 => (json!({"fault": "machineLost"}), "alert"),
        _ => (json!({"fault": fault, "endedBy": ["restart"]}), "repair"),
    };
    (event["targets"], event["at"]) = (json!([target]), json!(at));
    let mut events = vec![event];
    events.extend(fault_of_the_control_plane(random));
    json!({"name": format!("partners-{seed}"), "about": "A random fleet.", "network": network, "workloads": [client, nodes],
        "events": events, "expect": expect, "causes": ["MachineLost", "Upstream", "Hung"], "for": "20m"})
    .to_string()
}

/// The referee counts the restart of the partner as harm.
pub fn random_pairs(seed: u64) -> String {
    let random = &mut Rng::with_seed(seed);
    let (pods, same_pod) = (random.usize(1..=3), random.bool());
    let owners = ["StatefulSet", "Operator", "Deployment"];
    // Several pods of a Deployment have no ordinals.
    let owner = pick(random, &owners[..if same_pod || pods == 1 { 3 } else { 2 }]);
    let need = json!({"policy": "execution", "match": if same_pod { "SamePod" } else { "SameOrdinal" }});
    let starts = ["10s", "40s", "150s"];
    let workloads = json!([
        {"name": "beacon", "pods": pods, "owner": owner, "startsIn": pick(random, &starts), "policy": {"needs": [need]}},
        {"name": "execution", "pods": pods, "owner": owner, "startsIn": pick(random, &starts), "executionOf": "beacon",
            "samePod": same_pod, "client": pick(random, &[None, Some("besu")])},
    ]);
    let fault = pick(random, &["hung", "stalled", "closed"]);
    let (mut event, expect) = match random.u8(..8) {
        0 => (json!({"fault": fault, "lasts": format!("{}s", random.u32(2..150))}), "wait"),
        1 => (json!({"fault": pick(random, &["starting", "syncing"]), "lasts": "7m"}), "wait"),
        2 | 3 => (json!({"fault": pick(random, &[fault, "errors", "crashLoop", "machineLost"])}), "alert"),
        _ => (json!({"fault": fault, "endedBy": ["restart"]}), "repair"),
    };
    let is_of_beacon = random.bool() || (same_pod && event["fault"] == "machineLost");
    let target = format!("{}-{}", if is_of_beacon { "beacon" } else { "execution" }, random.usize(..pods));
    (event["targets"], event["at"]) = (json!([target]), json!(format!("{}s", random.u32(..30))));
    let events: Vec<_> = std::iter::once(event).chain(fault_of_the_control_plane(random)).collect();
    json!({"name": format!("pairs-{seed}"), "about": "Random pairs.", "workloads": workloads, "events": events,
        "network": {"family": "EthereumConsensus", "references": random.usize(1..=3)}, "expect": expect,
        "causes": ["MachineLost", "Partner", "Hung", "Stalled", "Failing", "Unknown"], "for": "25m"})
    .to_string()
}

fn fault_of_the_control_plane(random: &mut Rng) -> Option<Value> {
    (random.u8(..3) == 0).then(|| {
        let fault = pick(random, &["operatorDown", "apiDown"]);
        json!({"fault": fault, "at": format!("{}s", random.u32(5..220)), "lasts": format!("{}s", random.u32(1..40))})
    })
}
