//! `resync` and `move` on random fleets, while Mainstay is killed at random moments. The referee knows which data are sound.

use fastrand::Rng;
use mainstay_demo::drill::parse;
use serde_json::{Value, json};

use super::{number, run_all};

const DAMAGE: [&str; 4] = [
    "leveldb: manifest corrupted",
    "failed to load latest version: failed to load store: version does not exist",
    "panic: wrong Block.Header.AppHash",
    "App block height (124) is higher than core (5)",
];
const LOOK_ALIKES: [&str; 4] = [
    "failed to load latest version: version of store wasm mismatch root store's version",
    "failed to load latest version: resource temporarily unavailable",
    "CONSENSUS FAILURE!!! err=failed to apply block; error the price feed is down",
    "Database error: Corruption: IO error: Permission denied",
];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Case {
    Damaged,
    DamagedArchive,
    DamagedSigner,
    /// New data do not help, so the old ones have to stay.
    DamagedAgain,
    LookAlike,
    NewImage,
    NewTemplate,
    ForkOfAnotherTeam,
    LostMachine,
    LostSharedVolume,
    LostSigner,
}

const CASES: [Case; 12] = {
    use Case::*;
    [
        Damaged,
        NewImage,
        LostMachine,
        DamagedArchive,
        LookAlike,
        LostSharedVolume,
        Damaged,
        NewTemplate,
        DamagedSigner,
        DamagedAgain,
        ForkOfAnotherTeam,
        LostSigner,
    ]
};

fn seconds(count: u32) -> String {
    format!("{count}s")
}

/// One near the fault, so that a process may miss its beginning; more later, and one at a write.
fn random_kills(random: &mut Rng, fault_at: u32) -> Vec<Value> {
    let times = [fault_at + random.u32(..60) - 30, random.u32(..240), random.u32(..240)];
    let count = random.usize(1..=3);
    let down =
        |at: &u32| json!({"fault": "operatorDown", "at": seconds(*at), "lasts": seconds(random.u32(1..50))});
    let mut kills: Vec<_> = times[..count].iter().map(down).collect();
    kills.push(json!({"fault": {"operatorKilled": {"atWrite": random.u8(1..25), "after": random.bool()}}}));
    kills
}

fn random_drill(seed: u64) -> Value {
    let random = &mut Rng::with_seed(seed);
    let case = CASES[usize::try_from(seed).unwrap() % CASES.len()];
    let (reset, swap) = (json!({"prepare": "reset"}), json!({"snapshot": {}}));
    let from = random.choice([vec![&reset], vec![&swap], vec![&reset, &swap], vec![&swap, &reset]]).unwrap();
    let claims = [
        json!({}),
        json!({"resources": {"requests": {"storage": "80Gi"}}}),
        json!({"volumeAttributesClassName": "fast"}),
    ];
    let claim = if case == Case::LostSharedVolume {
        json!({"accessModes": ["ReadWriteMany"]})
    } else {
        random.choice(claims).unwrap()
    };
    let (pods, at) = (random.choice([1, 1, 2, 3]).unwrap(), random.u32(30..60));
    let steps = json!({"restart": {}, "move": {}, "page": {},
        "resync": {"from": from, "withoutSibling": true, "keepOld": "1m"}});
    let mut workloads = vec![json!({"name": "n", "pods": pods, "claim": claim, "policy": {"remediation": steps},
        "archive": case == Case::DamagedArchive, "signs": matches!(case, Case::DamagedSigner | Case::LostSigner)})];

    // A rollout begins with the last pod.
    let of_last =
        |fault: Value| json!({"fault": fault, "targets": [format!("n-{}", pods - 1)], "at": seconds(at)});
    let of_all = |fault: Value, name: &str| json!({"fault": fault, "targets": [name], "at": seconds(at)});
    let line = random.choice(if case == Case::LookAlike { LOOK_ALIKES } else { DAMAGE }).unwrap();
    let mut fault = of_last(json!({"crashLoop": {"message": line}}));
    let mut events = random_kills(random, at);
    match case {
        Case::Damaged | Case::DamagedArchive | Case::DamagedSigner => fault["endedBy"] = json!(["restore"]),
        Case::DamagedAgain => fault["damagesData"] = json!(true),
        Case::LookAlike => {}
        Case::NewImage => {
            let image = json!({"image": "simulated:2.0"});
            fault["withImage"] = image["image"].clone();
            events.push(if random.bool() {
                of_all(json!({"rollout": image}), "n")
            } else {
                of_last(json!({"imagePatched": image}))
            });
        }
        Case::NewTemplate => {
            fault["afterRestart"] = json!(true);
            events.push(of_all(json!("rollout"), "n"));
        }
        Case::ForkOfAnotherTeam => {
            workloads.push(json!({"name": "b", "namespace": "other", "pods": 3, "policy": {"mode": "Observe"}}));
            fault = of_all(json!("forked"), "b");
        }
        Case::LostMachine | Case::LostSharedVolume | Case::LostSigner => fault = of_last(json!("machineLost")),
    }
    events.push(fault);
    events.push(json!({"fault": "snapshotTaken", "targets": ["n"], "at": seconds(at + random.u32(..40) - 10)}));

    let is_repairable = matches!(case, Case::Damaged | Case::LostMachine)
        || (case == Case::DamagedArchive && from.contains(&&swap));
    json!({"name": format!("seed-{seed}"), "about": format!("{case:?}"), "workloads": workloads, "events": events,
        "network": {"references": if case == Case::ForkOfAnotherTeam { 0 } else { 2 }},
        "expect": if is_repairable { "repair" } else { "wait" }, "for": if is_repairable { "30m" } else { "17m" }})
}

#[test]
fn sound_data_are_never_lost_and_damaged_ones_are_replaced() {
    let first = number("FIRST_SEED", 0);
    let drills: Vec<_> = (first..first + number("RUNS", 24)).map(random_drill).collect();
    let parsed: Vec<_> = drills.iter().flat_map(|drill| parse("random", &drill.to_string()).unwrap()).collect();
    let reports = run_all("random repairs", &parsed).into_iter().map(|report| json!(report));
    let failures = drills.iter().zip(reports).filter_map(|(drill, report)| {
        let (outcome, broken) = (&report["outcome"], &report["brokenPromises"]);
        let is_right = if drill["expect"] == "repair" {
            outcome == "repaired"
        } else {
            let troubles_sound_team =
                drill["about"] == "ForkOfAnotherTeam" && report["timeline"].to_string().contains("status of n-");
            outcome != "harmed" && report["pages"] != json!([]) && !troubles_sound_team
        };
        (!is_right).then(|| format!("# {} {} {outcome} {broken}\n{drill}", drill["name"], drill["about"]))
    });
    let failures: Vec<_> = failures.collect();
    assert!(failures.is_empty(), "for `mainstay drill FILE`:\n{}", failures.join("\n---\n"));
}
