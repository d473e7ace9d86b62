//! Failover across sites: no height has two signers, signing resumes when faults end, and then terms stop changing.

mod rules;
mod views;
mod world;

use mainstay_resources::FailoverMember;
pub use views::View;
use world::{Fault, WINDOW, World};

use crate::seeds::{on_two_threads, runs};

const SITES: [&str; 3] = ["east", "west", "north"];
const CUT_OFF: [Fault; 2] = [Fault::OperatorCutOff, Fault::SignerCutOff];
const LOST: [Fault; 3] = [Fault::OperatorDown, Fault::SignerCutOff, Fault::NodeDown];

fn describe_members<'a>(names: impl Iterator<Item = &'a str>) -> Vec<FailoverMember> {
    names
        .zip(SITES)
        .map(|(name, site)| FailoverMember {
            name: name.into(),
            stateful_set: None,
            pod: None,
            site: Some(site.into()),
        })
        .collect()
}

/// Returns the number of failovers.
fn run_random_faults(seed: u64) -> u64 {
    let sites = if seed.is_multiple_of(3) { 3 } else { 2 };
    let mut world = World::start(seed, sites);
    world.late_writes = 10;
    for _ in 0..30 {
        let (site, other, seconds) = (world.rng.usize(..sites), world.rng.usize(..=sites), world.rng.u64(1..120));
        match world.rng.usize(..12) {
            0 => world.begin(site, &LOST, seconds),
            1 => world.begin(site, &CUT_OFF, seconds),
            2 => (0..sites).for_each(|site| world.begin(site, &CUT_OFF, seconds)),
            3 => world.begin(site, &[Fault::VotesLost], seconds),
            kind @ 4..=6 => world.begin(site, &[LOST[kind - 4]], seconds),
            7 => world.replace_pod(site),
            8 => (0..sites).for_each(|site| world.order(site, Some((site + other) % sites))),
            _ => world.order(site, (other < sites).then_some(other)),
        }
        let pause = world.rng.u64(..60);
        world.run(pause);
    }
    world.late_writes = 0;
    world.run(120 + 2 * WINDOW);
    let settled = (0, world.missed_blocks, world.count_failovers());
    world.run(2 * WINDOW);
    assert_eq!(
        (world.conflicts, world.missed_blocks, world.count_failovers()),
        settled,
        "seed {seed}: conflicts, missed blocks, failovers"
    );
    world.count_failovers()
}

#[test]
fn random_faults_of_sites_sign_nothing_twice_and_signing_resumes() {
    let least = runs(2_000);
    let (first, second) = on_two_threads(least.div_ceil(6), |seeds| seeds.map(run_random_faults).sum::<u64>());
    println!("{} failovers across sites", first + second);
    assert!(first + second >= least);
}

/// A cut costs blocks if it loses the answer to a raised ceiling: those heights are reserved, and their signer does not know.
#[test]
fn lost_site_costs_at_most_a_window_and_one_that_is_cut_off_half() {
    for seed in 0..WINDOW {
        for (faults, most) in [(&LOST[..], WINDOW), (&CUT_OFF, WINDOW / 2)] {
            let mut world = World::start(seed, 2);
            world.begin(0, faults, 300);
            world.run(400);
            assert_eq!(
                (world.find_holder(), world.count_failovers(), world.conflicts),
                (Some("b"), 1, 0),
                "seed {seed}"
            );
            assert!(world.missed_blocks <= most + 1, "seed {seed}, {faults:?}: {}", world.missed_blocks);
        }
    }
}

#[test]
fn signing_resumes_whenever_the_target_of_an_order_is_lost() {
    for (seconds, site) in (0..12).flat_map(|seconds| [(seconds, 0), (seconds, 1)]) {
        let mut world = World::start(seconds, 2);
        world.order(site, Some(1));
        world.run(seconds);
        world.begin(1, &LOST, 300);
        world.run(200);
        assert!(world.missed_blocks <= WINDOW + 30, "after {seconds} s: {}", world.missed_blocks);
    }
}

#[test]
fn emergency_stop_prevents_a_takeover_unless_its_site_is_lost() {
    for (stopped, faults, holder) in [(0, &[Fault::NodeDown][..], "a"), (1, &LOST, "a"), (0, &LOST, "b")] {
        let mut world = World::start(0, 2);
        world.sites[stopped].has_emergency_stop = true;
        world.run(5);
        world.begin(0, faults, 300);
        world.run(200);
        assert_eq!(world.find_holder(), Some(holder), "{stopped}, {faults:?}");
    }
}
