//! Real programs under the presets, each beside a twin that has no policy and a liveness probe with the defaults of Kubernetes.

mod cometbft;
mod hermes;
mod lodestar;

use std::thread;

/// Runs all at once.
fn run_together<T: Send, const N: usize>(run: impl Fn(usize) -> T + Sync) -> [T; N] {
    thread::scope(|scope| {
        let run = &run;
        let threads: [_; N] = std::array::from_fn(|index| scope.spawn(move || run(index)));
        threads.map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    })
}

/// Each round has the milliseconds from the fault to the next work, with Mainstay and with the probe.
fn report_medians(subject: &str, rounds: [[i64; 2]; 3]) -> [i64; 2] {
    let medians = [0, 1].map(|side| {
        let mut times = rounds.map(|round| round[side]);
        times.sort_unstable();
        times[1]
    });
    println!("{subject}: Mainstay {} ms, the probe {} ms; rounds {rounds:?}", medians[0], medians[1]);
    medians
}
