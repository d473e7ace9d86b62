//! How many seeds a test runs, and the random choices that `fastrand` lacks.

use std::{env, ops::Range, thread};

use fastrand::Rng;

/// The number of seeds: `RUNS`, or a default that takes seconds.
pub fn runs(default: u64) -> u64 {
    env::var("RUNS").map_or(default, |text| text.parse().expect("RUNS is a number"))
}

/// The seed whose run is shown.
pub fn seed_to_show() -> u64 {
    env::var("SEED").map_or(7, |text| text.parse().expect("SEED is a number"))
}

/// The seeds below `limit`, beginning with one that is known to find a mutation. If a change makes another seed find it,
/// the search only takes longer.
pub fn starting_with(known: u64, limit: u64) -> impl Iterator<Item = u64> {
    std::iter::once(known).chain((0..limit).filter(move |seed| *seed != known))
}

/// Simulates each half of the seeds on a thread of its own.
pub fn on_two_threads<T: Send>(runs: u64, simulate: impl Fn(Range<u64>) -> T + Sync) -> (T, T) {
    thread::scope(|scope| {
        let second = scope.spawn(|| simulate(runs / 2..runs));
        (simulate(0..runs / 2), second.join().expect("the second half of the seeds"))
    })
}

pub trait RngExt {
    /// True once in so many times; never for 0.
    fn one_in(&mut self, times: u64) -> bool;

    /// A duration of a random order of magnitude: milliseconds are as frequent as minutes.
    fn millis_up_to(&mut self, longest: u64) -> u64;
}

impl RngExt for Rng {
    fn one_in(&mut self, times: u64) -> bool {
        times > 0 && self.u64(..times) == 0
    }

    fn millis_up_to(&mut self, longest: u64) -> u64 {
        let limit = longest >> self.u32(..longest.ilog2());
        self.u64(1..=limit)
    }
}
