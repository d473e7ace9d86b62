//! Random validators of every family, signers with a threshold, and nodes of chains that a file describes.

use fastrand::Rng;
use serde_json::{Value, json};

use super::{random_drill::pick, random_messy::list_causes};

fn finish(name: &str, network: &Value, workloads: &Value, events: &[Value], expect: &str) -> String {
    let mut drill = json!({"name": name, "about": "A random fleet with a random fault.", "network": network, "workloads": workloads,
"events": events, "expect": expect, "for": if expect == "repair" { "70m" } else { "20m" }});
    drill["causes"] = json!(list_causes(&drill, events));
    drill.to_string()
}

fn draw_restart_of_mainstay(random: &mut Rng) -> Option<Value> {
    (random.u8(..4) == 0).then(|| json!({"fault": "operatorDown", "at": format!("{}s", random.u32(..200)), "lasts": format!("{}s", random.u32(5..90))}))
}

pub fn random_validators(seed: u64) -> String {
    let random = &mut Rng::with_seed(seed);
    let (mut network, mut workload) = pick(
        random,
        &[
            (json!({"family": "CometBFT"}), json!({})),
            (json!({"family": "Solana"}), json!({})),
            (json!({"family": "EthereumConsensus"}), json!({"client": "lighthouse"})),
            (json!({"family": "EthereumExecution"}), json!({})),
            (json!({"family": "Substrate"}), json!({})),
            (
                json!({"family": "Substrate"}),
                json!({"policy": {"client": {"name": "parachain", "work": {"within": "4m"}}}}),
            ),
            (json!({"client": {"name": "near"}}), json!({})),
            (json!({"client": {"name": "sui"}}), json!({})),
            (json!({"client": {"name": "aptos"}}), json!({})),
        ],
    );
    network["references"] = json!(random.usize(1..=3));
    (workload["name"], workload["role"], workload["pods"]) =
        (json!("nodes"), json!("Validator"), json!(random.usize(1..=4)));
    // A validator of an EVM chain shows only its head.
    let idle = if network["family"] == "EthereumExecution" { "stalled" } else { "missesDuties" };
    let signs_each_block = idle == "missesDuties" && workload["client"].is_null() && workload["policy"].is_null();
    let minutes = format!("{}m", random.u32(2..9));
    let (event, expect) = match random.u8(..12) {
        0 => (json!({"fault": idle, "endedBy": ["patch"]}), "alert"),
        1 => (json!({"fault": "chainHalt", "lasts": minutes}), "wait"),
        2 => (json!({"fault": "starting", "lasts": minutes}), "wait"),
        3 => (json!({"fault": pick(random, &["crash", "deleted"])}), "wait"),
        4 if signs_each_block => (
            json!({"fault": idle, "lasts": format!("{}s", random.u32(40..55)), "every": "70s", "endedBy": ["restart"]}),
            "alert",
        ),
        5 if signs_each_block => (json!({"fault": "syncing", "lasts": minutes}), "wait"),
        6 if signs_each_block => (json!({"fault": idle, "lasts": "10s", "every": "3m"}), "wait"),
        7 | 8 => (json!({"fault": pick(random, &["hung", "stalled"]), "endedBy": ["restart"]}), "repair"),
        _ => (json!({"fault": idle, "endedBy": ["restart"]}), "repair"),
    };
    let events: Vec<_> = [event].into_iter().chain(draw_restart_of_mainstay(random)).collect();
    finish(&format!("validators-{seed}"), &network, &json!([workload]), &events, expect)
}

pub fn random_quorum(seed: u64) -> String {
    let random = &mut Rng::with_seed(seed);
    let (client, family) = pick(
        random,
        &[
            ("horcrux", "CometBFT"),
            ("horcrux", "CometBFT"),
            ("charon", "EthereumConsensus"),
            ("ssv", "EthereumConsensus"),
        ],
    );
    let (threshold, members) = pick(random, &[(2, 3), (3, 4), (3, 5), (5, 7)]);
    let outside = if random.bool() { 0 } else { random.usize(1..members) };
    let (pods, mut policy) = (members - outside, json!({"client": {"name": client}}));
    if client != "charon" {
        policy["guard"] = json!({"quorum": {"threshold": threshold, "members": members}});
    }
    let mut events = vec![json!({"fault": pick(random, &["hung", "missesDuties"]), "endedBy": ["restart"]})];
    // Further members fail for good. Where the others can show it, one signs and only its metrics are late.
    let down = if random.bool() { 0 } else { random.usize(..pods) };
    let lasting = pick(random, &["machineLost", "crashLoop", "pending"]);
    events.extend((1..=down).map(|index| json!({"fault": lasting, "targets": [format!("signers-{index}")]})));
    if client == "horcrux" && outside == 0 && members - down >= threshold && random.bool() {
        events[0]["fault"] = json!({"slow": {"latency": "4s"}});
    }
    events.extend(draw_restart_of_mainstay(random));
    let workloads = json!([{"name": "signers", "role": "Signer", "pods": pods, "threshold": threshold, "outside": outside, "policy": policy}]);
    finish(
        &format!("quorum-{seed}"),
        &json!({"family": family, "references": 2}),
        &workloads,
        &events,
        if down == 0 { "repair" } else { "alert" },
    )
}

pub fn random_described_chain(seed: u64) -> String {
    let random = &mut Rng::with_seed(seed);
    let client = pick(random, &["bitcoin", "litecoin", "avalanchego", "near", "sui", "aptos", "starknet"]);
    let pods = random.usize(1..=4);
    let network = json!({"client": {"name": client}, "references": random.usize(usize::from(pods == 1)..=3)});
    let (mut event, expect) = match random.u8(..6) {
        0 => (json!({"fault": "starting", "lasts": "8m"}), "wait"),
        1 => (json!({"fault": "stalled", "endedBy": ["patch"]}), "alert"),
        2 | 3 => (json!({"fault": "hung", "endedBy": ["restart"]}), "repair"),
        _ => (json!({"fault": "stalled", "endedBy": ["restart"]}), "repair"),
    };
    event["at"] = json!(format!("{}s", random.u32(..300)));
    let events: Vec<_> = [event].into_iter().chain(draw_restart_of_mainstay(random)).collect();
    finish(&format!("described-{seed}"), &network, &json!([{"name": "nodes", "pods": pods}]), &events, expect)
}
