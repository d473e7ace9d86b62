//! One drill for each seed: a relayer or a validator with what it needs, and a fault of one of them.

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
    let (mut event, mut expect) = match random.u8(..4) {
        0 => (json!({"fault": fault, "lasts": format!("{}s", random.u32(2..45))}), "wait"),
        1 => (json!({"fault": "machineLost"}), "alert"),
        _ => (json!({"fault": fault, "endedBy": ["restart"]}), "repair"),
    };
    (event["targets"], event["at"]) = (json!([target]), json!(at));
    let mut events = vec![event];
    if random.u8(..3) == 0 {
        // A new process cannot tell a closed port from a start. Nor does it trust one reference against the only node that
        // answers, and stands: both are limits of the documentation.
        let is_outvoted = nodes["role"] == "Sentry" && nodes["pods"] == 1 && network["references"] == 1;
        let needs_memory = (fault == "closed" || (is_outvoted && !is_of_client)) && expect == "repair";
        let fault = pick(random, &["operatorDown", "apiDown"]);
        if needs_memory && fault == "operatorDown" {
            expect = "alert";
        }
        events.push(json!({"fault": fault, "at": format!("{}s", random.u32(5..220)), "lasts": format!("{}s", random.u32(1..40))}));
    }
    json!({"name": format!("partners-{seed}"), "about": "A random fleet.", "network": network, "workloads": [client, nodes],
        "events": events, "expect": expect, "causes": ["MachineLost", "Upstream", "Hung"], "for": "20m"})
    .to_string()
}
