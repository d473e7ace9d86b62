//! The four promises of `docs/drills.md` on random fleets, with the shipped presets. Each seed gives one drill.

use std::collections::BTreeMap;

use fastrand::Rng;
use mainstay_demo::{
    DemoError,
    drill::{self, Report},
};
use serde_json::{Value, json};

use super::number;

/// Families, with block times that their chains have.
const CHAINS: [(&str, &[&str]); 5] = [
    ("CometBFT", &["1s", "2s", "6s"]),
    ("EthereumExecution", &["250ms", "2s", "12s"]),
    ("EthereumConsensus", &["5s", "12s"]),
    ("Substrate", &["6s", "12s"]),
    ("Solana", &["400ms"]),
];
/// Failing drills that are printed in full.
const SHOWN: usize = 5;
/// Progress is printed after this many drills.
const PROGRESS_EVERY: usize = 250;

struct Fleet {
    pods: usize,
    references: usize,
    is_validator: bool,
    /// Whether its nodes report the head of their peers.
    reports_peers: bool,
    /// How many of the pods have the fault.
    faulty: usize,
}

impl Fleet {
    fn has_healthy_pod(&self) -> bool {
        self.faulty < self.pods
    }

    /// Whether a node without the fault shows that the chain moves.
    fn has_evidence(&self) -> bool {
        self.has_healthy_pod() || self.references > 0
    }

    /// The presets' budgets and storm limit allow that many restarts in a row.
    fn is_within_budget(&self) -> bool {
        self.faulty <= if self.is_validator { 1 } else { 2 }
    }
}

fn pick<T: Clone>(random: &mut Rng, choices: &[T]) -> T {
    choices[random.usize(..choices.len())].clone()
}

/// An event without targets, and what is right. `alert` demands no more than that the promises hold.
fn random_fault(random: &mut Rng, fleet: &Fleet) -> (Value, &'static str) {
    let repairable = |event: Value, is_plain: bool| {
        let mut event = event;
        event["endedBy"] = json!(["restart"]);
        (event, if is_plain && fleet.is_within_budget() { "repair" } else { "alert" })
    };
    let is_lone = fleet.pods == 1;
    // Several nodes at one height share a bad block or a missed upgrade.
    let is_stall = fleet.has_healthy_pod()
        || (is_lone && (fleet.has_evidence() || (fleet.reports_peers && !fleet.is_validator)));
    let minutes = format!("{}m", random.u32(2..25));
    match random.u32(..16) {
        0..3 => repairable(json!({"fault": "hung"}), is_lone || fleet.has_evidence()),
        3..5 => repairable(json!({"fault": "stalled"}), is_stall),
        5 => repairable(json!({"fault": "closed"}), fleet.has_evidence()),
        6 => {
            let errors = pick(random, &[json!({"http": 500}), json!({"http": 503}), json!({"rpc": -32603})]);
            // A validator whose RPC fails may still sign.
            repairable(json!({"fault": {"errors": errors}}), fleet.has_healthy_pod() && !fleet.is_validator)
        }
        7 if fleet.is_validator => repairable(json!({"fault": "hung"}), is_lone || fleet.has_evidence()),
        7 => repairable(json!({"fault": "hung", "requests": random.u8(60..95)}), fleet.has_healthy_pod()),
        8 => (json!({"fault": pick(random, &["hung", "stalled", "errors"]), "endedBy": ["patch"]}), "alert"),
        9 => {
            let message = pick(random, &["panic: runtime error", "no space left on device"]);
            (json!({"fault": {"crashLoop": {"message": message}}}), "alert")
        }
        10 | 11 => {
            (json!({"fault": pick(random, &["starting", "initializing", "syncing"]), "lasts": minutes}), "wait")
        }
        12 => (json!({"fault": pick(random, &["machineLost", "pending", "terminating"])}), "alert"),
        13 => (json!({"fault": "chainHalt", "lasts": minutes}), "wait"),
        14 => (json!({"fault": pick(random, &["crash", "deleted"])}), "wait"),
        _ => (json!({"fault": "hung", "lasts": format!("{}s", random.u32(1..=10))}), "wait"),
    }
}

fn random_control_plane_fault(random: &mut Rng) -> Value {
    let faults =
        [json!("apiDown"), json!({"apiSlow": {"latency": "2s"}}), json!("operatorDown"), json!("operatorCutOff")];
    let (at, lasts) = (format!("{}s", random.u32(..300)), format!("{}s", random.u32(5..240)));
    json!({"fault": pick(random, &faults), "at": at, "lasts": lasts})
}

/// Whether only its earlier answers distinguish this fault from a first start or a wrong port. A new process has none.
fn needs_memory(event: &Value, fleet: &Fleet) -> bool {
    event["endedBy"] == json!(["restart"])
        && (event["fault"] == "closed" || (event["fault"] == "hung" && !fleet.has_healthy_pod()))
}

fn random_drill(seed: u64) -> String {
    let random = &mut Rng::with_seed(seed);
    let (family, block_times) = pick(random, &CHAINS);
    let role = pick(random, &["FullNode", "FullNode", "FullNode", "FullNode", "Sentry", "Validator"]);
    let pods = random.usize(1..=6);
    let faulty = if random.bool() { 1 } else { random.usize(1..=pods) };
    let (is_validator, reports_peers) =
        (role == "Validator", matches!(family, "CometBFT" | "Substrate" | "Solana"));
    let fleet = Fleet { pods, references: random.usize(..=3), is_validator, reports_peers, faulty };
    let (mut event, mut expect) = random_fault(random, &fleet);
    if event["fault"] != "chainHalt" {
        let first = random.usize(..pods);
        event["targets"] = (0..faulty).map(|index| format!("nodes-{}", (first + index) % pods)).collect();
    }
    let mut events = vec![event];
    events.extend((random.u32(..3) == 0).then(|| random_control_plane_fault(random)));
    if events.last().is_some_and(|last| last["fault"] == "operatorDown") && needs_memory(&events[0], &fleet) {
        expect = "alert";
    }
    let owner = pick(random, &["StatefulSet", "StatefulSet", "Deployment", "Operator"]);
    // In a first start, no pod has ever answered.
    let is_new = events[0]["fault"] == "starting" && random.bool();
    let drill = json!({
        "name": format!("random-{seed}"),
        "about": "A random fleet with a random fault.",
        "network": {"family": family, "blockTime": pick(random, block_times), "references": fleet.references},
        "workloads": [{"name": "nodes", "role": role, "pods": pods, "owner": owner, "new": is_new}],
        "events": events,
        "expect": expect,
        "causes": ["Unknown"],
        // Long enough for a second restart, and for a repair after the presets' longest wait.
        "for": if expect == "repair" { "70m" } else { "30m" },
    });
    serde_yaml::to_string(&drill).unwrap()
}

#[test]
#[ignore = "simulates days"]
fn promises_hold_on_random_fleets() {
    let first = number("FIRST_SEED", 0);
    let texts: Vec<_> = (first..first + number("RUNS", 300)).map(random_drill).collect();
    let drills: Vec<_> = texts.iter().flat_map(|text| drill::parse("random", text).unwrap()).collect();
    let (mut failures, most_failures, mut done) = (BTreeMap::new(), number("MOST_FAILURES", 50), 0);
    let note = |index: usize, report: Result<Report, DemoError>| {
        for broken in report.unwrap().broken_promises {
            let failure =
                format!("# {} broke {} at {}s: {}\n", drills[index].name, broken.promise, broken.at, broken.how);
            eprint!("{failure}");
            failures.entry(index).or_insert_with(String::new).push_str(&failure);
        }
        done += 1;
        if done % PROGRESS_EVERY == 0 {
            eprintln!("{done} of {} fleets, {} failed", drills.len(), failures.len());
        }
        if (failures.len() as u64) < most_failures { Ok(()) } else { Err("enough failures") }
    };
    drill::run_all(&drills, 1, note).unwrap_or_else(|why| eprintln!("stopped: {why}"));
    let shown: Vec<_> =
        failures.iter().take(SHOWN).map(|(index, failure)| failure.clone() + &texts[*index]).collect();
    let failed = failures.len();
    assert!(
        failed == 0,
        "{failed} of {done} fleets failed; the first, for `mainstay drill FILE`:\n{}",
        shown.join("---\n")
    );
}
