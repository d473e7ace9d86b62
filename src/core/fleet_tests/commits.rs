//! A `CometBFT` validator with the preset's rules, among 99 others.

use mainstay_resources::Family;
use serde_json::json;

use crate::{
    fleet::{
        Fleet, TargetKey,
        testing::{network, pod, policy},
    },
    health::HealthState,
    keys::Votes,
    policy::Key,
    signal::Now,
    signal::{Mono, Poll, Reported, Signal, Unknown, Value},
};

const BLOCK_TIME: u64 = 6_000;

/// A random number that is the same in every run.
fn draw(validator: u64, height: u64) -> u64 {
    let mix = |bits: u64| (bits ^ (bits >> 31)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mix(mix(mix((height << 8) | validator))) >> 32
}

fn happens(percent: u64, validator: u64, height: u64) -> bool {
    draw(validator, height) % 100 < percent
}

struct Validator {
    fleet: Fleet,
    key: Key,
    height: u64,
    now: Mono,
}

impl Validator {
    fn new() -> Self {
        let (mut fleet, now) = (Fleet::default(), Mono(1_000_000));
        let policy = policy("p", Family::CometBFT, &json!({"role": "Validator"}));
        let key = Key::of(&policy);
        fleet.sync(vec![network("net", "CometBFT", &["n"])], vec![policy], &[pod("n", "a", "x")], now, now);
        Self { fleet, key, height: 0, now }
    }

    fn poll(&mut self, answers: bool) {
        self.now = self.now.plus(BLOCK_TIME);
        let mut values = vec![(Signal::Reachable, Ok(Value::Whole(answers.into())))];
        let known = [(Signal::Head, Value::Whole(self.height)), (Signal::Signing, Value::Whole(1))];
        let known = known.into_iter().chain([(Signal::BlockTimeSkew, Value::Micros(0))]);
        values.extend(known.map(|(signal, value)| (signal, answers.then_some(value).ok_or(Unknown::NoAnswer))));
        let reported = Reported { address: answers.then(|| "0".into()), ..Reported::default() };
        let timeout = (!answers).then_some(crate::signal::Timeout::Answer);
        let poll = Poll { asked_at: self.now, observed_at: self.now, values, reported, timeout };
        self.fleet.file(&TargetKey { policy: self.key.clone(), uid: "a".into() }, "rpc", &poll, self.now);
    }

    /// `is_absent` gets a validator and the height. Ours is 0.
    fn add_block(&mut self, answers: bool, is_absent: impl Fn(u64, u64) -> bool) -> HealthState {
        self.height += 1;
        self.poll(answers);
        let voted: Vec<_> = (0..100).filter(|of| !is_absent(*of, self.height)).map(|of| of.to_string()).collect();
        let commit =
            Votes { height: self.height, time: self.now.0.cast_signed(), absent: 100 - voted.len(), voted };
        self.fleet.file_commit(&self.key, &commit, self.now);
        self.fleet.policies[&self.key].targets["a"].health.kind
    }

    fn halts_the_chain(&self) -> bool {
        self.fleet.member(&self.key, "a", Now::of(self.now)).unwrap().halts_the_chain()
    }
}

/// The blocks after which ours is unhealthy, if it misses this share of them after `sound_for` blocks like the others.
fn count_blocks_until_unhealthy(percent: u64, sound_for: u64, others: fn(u64, u64) -> bool) -> Option<u64> {
    let mut validator = Validator::new();
    for _ in 0..sound_for {
        validator.add_block(true, others);
    }
    validator.add_block(true, |of, height| of > 0 && others(of, height));
    let is_absent = |of, height| if of == 0 { happens(percent, 0, height) } else { others(of, height) };
    (1..200).find(|_| validator.add_block(true, is_absent) == HealthState::Unhealthy)
}

fn is_among_a_changing_third(validator: u64, height: u64) -> bool {
    happens(32, validator, height)
}

#[test]
fn validator_that_is_absent_as_often_as_the_others_stays_healthy() {
    let chains: [fn(u64, u64) -> bool; 4] = [
        is_among_a_changing_third,
        |of, height| happens(9, of, height),
        // Only some proposers leave votes out, or all do so for a while.
        |of, height| happens(60, 255, height) && happens(32, of, height),
        |of, height| height % 200 > 100 && happens(32, of, height),
    ];
    for (chain, is_absent) in chains.into_iter().enumerate() {
        let mut validator = Validator::new();
        for height in 1..2_000 {
            assert_eq!(validator.add_block(true, is_absent), HealthState::Healthy, "chain {chain} at {height}");
        }
    }
}

/// Among a changing third, a sound validator has one about once a month.
#[test]
fn run_of_eleven_misses_may_be_chance() {
    let mut validator = Validator::new();
    for height in 1..80 {
        let is_absent = |of, at| if of == 0 { (50..61).contains(&at) } else { is_among_a_changing_third(of, at) };
        assert_eq!(validator.add_block(true, is_absent), HealthState::Healthy, "at {height}");
    }
}

#[test]
fn validator_that_stops_signing_is_unhealthy_soon_also_among_others_that_come_and_go() {
    let usual = count_blocks_until_unhealthy(100, 40, |_, _| false).unwrap();
    let is_among_the_last_32 =
        |of, height| (1..100).filter(|other| draw(*other, height) > draw(of, height)).count() < 32;
    for sound_for in 40..46 {
        let chains = [is_among_the_last_32, |of, _| of > 67, |of, height| happens(5, of, height)];
        for (others, further) in chains.into_iter().zip([5, 0, 0]) {
            let blocks = count_blocks_until_unhealthy(100, sound_for, others);
            assert!(
                blocks.is_some_and(|blocks| blocks <= usual + further),
                "{blocks:?} and {usual}, after {sound_for}"
            );
        }
    }
}

#[test]
fn validator_that_signs_clearly_less_than_the_others_is_unhealthy() {
    for sound_for in [40, 140, 240] {
        let count = |percent, others| count_blocks_until_unhealthy(percent, sound_for, others).unwrap();
        assert_eq!(count(45, |of, _| of > 67), count(45, |_, _| false), "the same third is always absent");
        let blocks = count(80, is_among_a_changing_third);
        assert!(blocks <= 60, "{blocks} after {sound_for}");
    }
}

#[test]
fn validator_that_has_signed_the_last_block_in_spite_of_its_silence_is_no_cause_of_a_halt() {
    for (silent_blocks, is_cause) in [(0, true), (20, false)] {
        let mut validator = Validator::new();
        for block in 0..20 + silent_blocks {
            validator.add_block(block < 20, |_, _| false);
        }
        validator.fleet.file_voting_powers(&validator.key, vec![("0".into(), 40), ("1".into(), 60)]);
        for _ in 0..50 {
            validator.poll(false);
        }
        assert_eq!(validator.halts_the_chain(), is_cause);
    }
}
