//! The four promises of `docs/drills.md` on random fleets, with the shipped presets.

use super::{binary::run_drills, number, random_drill::random_drill};

/// Failing drills that are printed in full.
const SHOWN: usize = 5;
/// The fleets of one process. The first batches are smaller, so that a broken build fails soon.
const LARGEST_BATCH: u64 = 250;

#[test]
#[ignore = "simulates days"]
fn promises_hold_on_random_fleets() {
    let (first, runs, most_failures) = (number("FIRST_SEED", 0), number("RUNS", 300), number("MOST_FAILURES", 50));
    let (mut failures, mut done) = (Vec::new(), 0);
    while done < runs && (failures.len() as u64) < most_failures {
        let end = runs.min(done + done.clamp(8, LARGEST_BATCH));
        let drills: Vec<_> = (first + done..first + end).map(random_drill).collect();
        for (report, drill) in run_drills(&drills).iter().zip(drills) {
            let promises = report["brokenPromises"].as_array().unwrap();
            for broken in promises {
                let [name, promise, how] =
                    [&report["name"], &broken["promise"], &broken["how"]].map(|of| of.as_str().unwrap());
                eprintln!("# {name} broke {promise} at {}s: {how}", broken["at"]);
            }
            failures.extend((!promises.is_empty()).then_some(drill));
        }
        done = end;
        eprintln!("{done} of {runs} fleets, {} failed", failures.len());
    }
    let (failed, shown) = (failures.len(), failures[..failures.len().min(SHOWN)].join("\n---\n"));
    assert!(failed == 0, "{failed} of {done} fleets failed; the first, for `mainstay drill FILE`:\n{shown}");
}
