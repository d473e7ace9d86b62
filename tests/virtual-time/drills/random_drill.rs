//! One drill for each seed: a random fleet, what happens to it, and what the shipped presets have to do about it.

use fastrand::Rng;
use serde_json::{Value, json};

/// Families, with block times that their chains have.
const CHAINS: [(&str, &[&str]); 5] = [
    ("CometBFT", &["1s", "2s", "6s"]),
    ("EthereumExecution", &["250ms", "2s", "12s"]),
    ("EthereumConsensus", &["5s", "12s"]),
    ("Substrate", &["6s", "12s"]),
    ("Solana", &["400ms"]),
];

struct Fleet {
    family: &'static str,
    role: &'static str,
    pods: usize,
    references: usize,
    /// How many of the pods have the fault.
    faulty: usize,
}

/// An event, and what is right. `alert` demands no more than that the promises hold.
type Incident = (Value, &'static str);

impl Fleet {
    fn serves_clients(&self) -> bool {
        matches!(self.role, "FullNode" | "Sentry")
    }

    fn has_heads(&self) -> bool {
        self.serves_clients() || self.role == "Validator"
    }

    fn has_healthy_pod(&self) -> bool {
        self.faulty < self.pods
    }

    /// Whether a node without the fault shows that the chain moves.
    fn has_evidence(&self) -> bool {
        (self.has_heads() && self.has_healthy_pod()) || self.references > 0
    }
}

/// A fault that a restart ends. `is_plain`: Mainstay can know that a restart is safe.
fn with_repair(mut event: Value, is_plain: bool) -> Incident {
    event["endedBy"] = json!(["restart"]);
    (event, if is_plain { "repair" } else { "alert" })
}

pub fn pick<T: Clone>(random: &mut Rng, choices: &[T]) -> T {
    choices[random.usize(..choices.len())].clone()
}

fn minutes(random: &mut Rng) -> String {
    format!("{}m", random.u32(2..25))
}

fn fault_of_any_pod(random: &mut Rng, fleet: &Fleet) -> Incident {
    match random.u32(..12) {
        0..3 => with_repair(json!({"fault": "hung"}), fleet.pods == 1 || fleet.has_evidence()),
        3 => with_repair(json!({"fault": "closed"}), fleet.has_evidence()),
        4 => {
            let errors = pick(random, &[json!({"http": 500}), json!({"http": 503}), json!({"rpc": -32603})]);
            // A validator whose RPC fails may still sign.
            with_repair(json!({"fault": {"errors": errors}}), fleet.has_healthy_pod() && fleet.serves_clients())
        }
        5 => (json!({"fault": pick(random, &["hung", "errors"]), "endedBy": ["patch"]}), "alert"),
        6 => {
            let message = pick(random, &["panic: runtime error", "no space left on device"]);
            (json!({"fault": {"crashLoop": {"message": message}}}), "alert")
        }
        7 | 8 => (json!({"fault": pick(random, &["starting", "initializing"]), "lasts": minutes(random)}), "wait"),
        9 => (json!({"fault": pick(random, &["machineLost", "pending", "terminating"])}), "alert"),
        10 => (json!({"fault": pick(random, &["crash", "deleted"])}), "wait"),
        _ => (json!({"fault": "hung", "lasts": format!("{}s", random.u32(1..=10))}), "wait"),
    }
}

fn fault_of_a_head(random: &mut Rng, fleet: &Fleet) -> Incident {
    let reports_peers = fleet.serves_clients() && matches!(fleet.family, "CometBFT" | "Substrate" | "Solana");
    // Several nodes at one height share a bad block or a missed upgrade.
    let is_stall = fleet.has_healthy_pod() || (fleet.pods == 1 && (fleet.has_evidence() || reports_peers));
    match random.u32(..10) {
        0 => (json!({"fault": {"stalled": {"peers": pick(random, &[0, 25])}}, "endedBy": ["patch"]}), "alert"),
        1 | 2 => (json!({"fault": "syncing", "lasts": minutes(random)}), "wait"),
        3 | 4 => (json!({"fault": "chainHalt", "targets": [], "lasts": minutes(random)}), "wait"),
        // One reference alone may be the one that is wrong. Only final blocks are compared, which takes Ethereum 13 minutes.
        5 if (fleet.pods > 1 || fleet.references > 1) && !fleet.family.starts_with("Ethereum") => {
            (json!({"fault": "forked", "targets": ["nodes-0"]}), "alert")
        }
        6 if fleet.references > 0 => {
            let fault = pick(random, &["stalled", "forked", "hung", "errors"]);
            (json!({"fault": fault, "targets": ["reference-0"], "lasts": "6m"}), "wait")
        }
        _ => with_repair(json!({"fault": "stalled"}), is_stall),
    }
}

fn fault_under_requests(random: &mut Rng, fleet: &Fleet) -> Incident {
    match random.u32(..4) {
        0 => with_repair(json!({"fault": {"slow": {"latency": "4s"}}}), fleet.pods == 1 || fleet.has_evidence()),
        1 => {
            let fault = json!({"overload": {"load": random.u16(150..300)}});
            (json!({"fault": fault, "targets": ["nodes"], "lasts": minutes(random)}), "wait")
        }
        _ => {
            let event = json!({"fault": pick(random, &["hung", "errors"]), "requests": random.u8(60..95)});
            with_repair(event, fleet.has_healthy_pod())
        }
    }
}

/// Pods that answer well, and do not sign or relay.
fn fault_of_duties(fleet: &Fleet) -> Option<Incident> {
    let (fault, is_plain) = match (fleet.family, fleet.role) {
        ("CometBFT", "Validator") => ("missesDuties", true),
        ("CometBFT", "Relayer") => ("backlog", fleet.has_evidence() && (fleet.pods == 1 || fleet.pods > 2)),
        _ => return None,
    };
    Some(with_repair(json!({"fault": fault, "targets": ["nodes-0"]}), is_plain))
}

fn random_control_plane_fault(random: &mut Rng) -> Value {
    let faults =
        [json!("apiDown"), json!({"apiSlow": {"latency": "2s"}}), json!("operatorDown"), json!("operatorCutOff")];
    let (at, lasts) = (format!("{}s", random.u32(..300)), format!("{}s", random.u32(5..240)));
    json!({"fault": pick(random, &faults), "at": at, "lasts": lasts})
}

/// The presets' times hold for one pod that fails completely, while Mainstay itself has no fault.
fn time_goals(events: &[Value], fleet: &Fleet, block_time: &str) -> Value {
    let ([event], true, 1) = (events, fleet.serves_clients(), fleet.faulty) else { return json!({}) };
    let has_sibling = fleet.has_healthy_pod();
    match event["fault"].as_str() {
        _ if event["fault"]["lagging"].is_object() => json!({}),
        _ if event["endedBy"] != json!(["restart"]) || event["requests"].is_number() => json!({}),
        Some("hung") if !has_sibling => json!({"restart": "200s"}),
        Some("stalled") if has_sibling && block_time == "6s" => json!({"reroute": "35s", "restart": "200s"}),
        // Errors and slow answers have parameters.
        Some("hung") | None if has_sibling => json!({"reroute": "15s", "restart": "200s"}),
        _ => json!({}),
    }
}

/// When all of several pods hang, the page comes at once, also during a repair: after 90 s without work, and the polls.
fn page_goal(events: &[Value], fleet: &Fleet) -> Option<Value> {
    let [event] = events else { return None };
    let hangs = event["fault"] == "hung" && event["lasts"].is_null() && event["requests"].is_null();
    (hangs && fleet.pods > 1 && !fleet.has_healthy_pod()).then(|| json!({"page": "2m"}))
}

/// The drill as one line of YAML.
pub fn random_drill(seed: u64) -> String {
    let random = &mut Rng::with_seed(seed);
    let (family, block_times) = pick(random, &CHAINS);
    let role = match (random.u32(..8), family) {
        (0, _) => "Validator",
        (1, _) => "Sentry",
        (2, "CometBFT") => "Relayer",
        (2, "EthereumExecution") => pick(random, &["Relayer", "Oracle"]),
        (2, "EthereumConsensus") => "Signer",
        _ => "FullNode",
    };
    let pods = random.usize(1..=6);
    let faulty = if random.bool() { 1 } else { random.usize(1..=pods) };
    let fleet = Fleet { family, role, pods, references: random.usize(..=3), faulty };
    let (mut event, mut expect) = match random.u32(..10) {
        0..3 if fleet.has_heads() => fault_of_a_head(random, &fleet),
        3 if fleet.serves_clients() => fault_under_requests(random, &fleet),
        _ => fault_of_any_pod(random, &fleet),
    };
    if event["targets"].is_null() {
        let first = random.usize(..pods);
        event["targets"] = (0..faulty).map(|index| format!("nodes-{}", (first + index) % pods)).collect();
    }
    // By the seed, so that the other fleets stay those that `known-failures.txt` names.
    if let Some(incident) = fault_of_duties(&fleet).filter(|_| seed.is_multiple_of(3)) {
        (event, expect) = incident;
    }
    let stalls = event["fault"] == "stalled" && expect == "repair";
    if stalls && seed % 4 == 1 {
        event["fault"] = json!({"lagging": {"speed": 30 + seed % 50}});
    }
    let mut events = vec![event];
    if stalls && seed % 4 == 2 && fleet.references > 0 {
        events.push(json!({"fault": "errors", "targets": ["reference-0"]}));
    }
    events.extend((random.u32(..3) == 0).then(|| random_control_plane_fault(random)));
    let owner = pick(random, &["StatefulSet", "StatefulSet", "Deployment", "Operator"]);
    // In a first start, no pod has ever answered.
    let is_new = events[0]["fault"] == "starting" && random.bool();
    let block_time = pick(random, block_times);
    let repair_goals = if expect == "repair" { time_goals(&events, &fleet, block_time) } else { json!({}) };
    let within = page_goal(&events, &fleet).unwrap_or(repair_goals);
    let mut drill = json!({
        "name": format!("random-{seed}"),
        "about": "A random fleet with a random fault.",
        "network": {"family": family, "blockTime": block_time, "references": fleet.references},
        "workloads": [{"name": "nodes", "role": role, "pods": pods, "owner": owner, "new": is_new}],
        "events": events,
        "expect": expect,

        "within": within,
        // Long enough for a second restart, and for a repair after the presets' longest wait.
        "for": if expect == "repair" { "70m" } else { "30m" },
    });
    drill["causes"] = json!(super::random_messy::list_causes(&drill, &events));
    drill.to_string()
}

/// The same fleets, with liveness probes. They lose Mainstay for good, their policy or a sound API server, and are then rolled.
pub fn random_abandoned(seed: u64) -> String {
    let random = &mut Rng::with_seed(!seed);
    let mut drill: Value = serde_json::from_str(&random_drill(seed)).expect("JSON");
    let mut loss = match random.u32(..4) {
        0 => json!({"fault": "operatorDown"}),
        1 => json!({"fault": "policyDeleted", "targets": ["nodes"]}),
        2 => json!({"fault": "apiDown", "lasts": minutes(random)}),
        _ => {
            json!({"fault": {"apiSlow": {"latency": format!("{}s", random.u32(1..=6))}}, "lasts": minutes(random)})
        }
    };
    loss["at"] = format!("{}s", random.u32(..180)).into();
    let mut events = vec![drill["events"][0].take(), loss];
    events[0]["at"] = format!("{}s", random.u32(..180)).into();
    events.extend(random.bool().then(|| json!({"fault": {"rollout": {}}, "targets": ["nodes"], "at": "26m"})));
    drill["causes"] = json!(super::random_messy::list_causes(&drill, &events));
    (drill["name"], drill["events"]) = (format!("abandoned-{seed}").into(), events.into());
    (drill["expect"], drill["within"]) = (json!("alert"), json!({}));
    (drill["keepsProbes"], drill["for"]) = (json!(true), json!("35m"));
    drill.to_string()
}
