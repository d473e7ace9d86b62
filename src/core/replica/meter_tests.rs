use std::time::Duration;

use super::*;

/// The seconds at which a node became unreliable, called for a step, and had recovered.
#[derive(Debug, Default, PartialEq, Eq)]
struct Course {
    unreliable: Vec<u64>,
    fired: Option<u64>,
    recovered: Option<u64>,
}

const fn at(second: u64) -> Mono {
    Mono(86_400_000 + second * 1000)
}

const LIMITS: Limits = Limits {
    wait: Some(Duration::from_secs(180)),
    short_wait: None,
    adds_up: true,
    recovery: Duration::from_secs(15),
    noise: Duration::from_secs(8),
    counts_only_breach: false,
    confirmed_at: Mono(0),
};

/// Notes a poll, which stands for five seconds.
fn note(meter: &mut Meter, limits: &Limits, failure: Option<Proof>, second: u64) -> Option<Fault> {
    let loss = failure.map(|proof| Seen::Loss(Loss { until: at(second + 5), ..Loss::at(proof, at(second)) }));
    meter.note(loss.unwrap_or(Seen::Work), limits, Mono(0), at(second));
    meter.fault
}

fn poll(seconds: u64, proof: Proof, mut fails: impl FnMut(u64) -> bool) -> Course {
    let (mut meter, mut course) = (Meter::default(), Course::default());
    for second in (0..seconds).step_by(5) {
        let was_unreliable = meter.is_unreliable();
        let fault = note(&mut meter, &LIMITS, fails(second).then_some(proof), second);
        course.unreliable.extend((meter.is_unreliable() && !was_unreliable).then_some(second));
        course.fired = course.fired.or(fault.is_some_and(|fault| fault.needs_step).then_some(second));
        course.recovered = fault.is_none().then(|| course.recovered.unwrap_or(second));
    }
    course
}

/// When a pod that fails each poll from this second on needs a step.
fn find_step(meter: &mut Meter, limits: &Limits, seconds: std::ops::Range<u64>) -> Option<u64> {
    seconds
        .step_by(5)
        .find(|second| note(meter, limits, Some(Proof::Proven), *second).is_some_and(|of| of.needs_step))
}

#[test]
fn time_without_observations_is_neither_failure_nor_work() {
    let mut meter = Meter::default();
    assert_eq!(find_step(&mut meter, &LIMITS, 0..100), None);
    meter.interrupt(at(100));
    meter.note(Seen::Nothing, &LIMITS, Mono(0), at(700));
    assert!(meter.fault.is_some_and(|fault| !fault.needs_step));
    assert_eq!(find_step(&mut meter, &LIMITS, 700..900), Some(780));
}

#[test]
fn stored_failure_calls_for_a_step_only_after_new_observations() {
    let mut meter = Meter::default();
    assert_eq!(find_step(&mut meter, &LIMITS, 0..300), Some(180));
    meter.interrupt(at(185));
    assert_eq!(find_step(&mut meter, &Limits { confirmed_at: at(205), ..LIMITS }, 190..400), Some(205));
}

/// Fails this percentage of the polls.
fn by_chance(seed: u64, percent: u64) -> impl FnMut(u64) -> bool {
    let mut state = seed;
    move |_| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % 100 < percent
    }
}

#[test]
fn single_failure_fires_after_its_time_and_is_over_soon_after_its_end() {
    let course = poll(600, Proof::Proven, |second| second < 300);
    assert_eq!(course, Course { unreliable: Vec::new(), fired: Some(180), recovered: Some(315) });
}

#[test]
fn repeated_failures_add_up_and_need_two_good_minutes() {
    let course = poll(900, Proof::Proven, |second| second < 600 && second % 70 < 40);
    assert_eq!(course, Course { unreliable: vec![85], fired: Some(300), recovered: Some(715) });
}

#[test]
fn unreliable_node_needs_two_good_minutes_also_after_a_long_failure() {
    let course = poll(1_500, Proof::Proven, |second| second < 1_200 && (second > 200 || second % 70 < 40));
    assert_eq!(course.recovered, Some(1_315));
}

#[test]
fn node_that_fails_nearly_all_polls_needs_two_good_minutes() {
    assert_eq!(poll(600, Proof::Proven, |second| second < 300 && second != 100).recovered, Some(415));
}

#[test]
fn failures_that_may_not_be_its_own_never_fire() {
    let course = poll(3_600, Proof::Unproven, |second| second % 70 < 40);
    assert_eq!((course.unreliable, course.fired), (vec![85], None));
}

#[test]
fn two_pauses_in_its_signatures_do_not_fire_and_three_do() {
    let fires = |pauses: u64| {
        let misses = |second| second / 150 < pauses && second % 150 < 120;
        poll(900, Proof::Proven, misses).fired.is_some()
    };
    assert_eq!([2, 3].map(fires), [false, true]);
}

#[test]
fn node_that_fails_half_of_its_polls_becomes_unreliable_once_and_fires() {
    for seed in 0..50 {
        let course = poll(1_800, Proof::Proven, by_chance(seed, 50));
        assert!(matches!((&course.unreliable[..], course.fired), ([..=180], Some(..=600))), "{seed}: {course:?}");
    }
}

#[test]
fn month_with_rare_errors_never_fires() {
    assert_eq!(poll(30 * 86_400, Proof::Proven, by_chance(1, 5)).fired, None);
    assert_eq!(poll(30 * 86_400, Proof::Proven, by_chance(1, 1)).unreliable.len(), 0);
}

#[test]
fn good_run_by_chance_is_no_recovery() {
    for percent in [30, 35, 40] {
        let relapses = |seed: &u64| poll(1_800, Proof::Proven, by_chance(*seed, percent)).unreliable.len() > 1;
        let relapses = (0..300).filter(relapses).count();
        assert!(relapses <= 6, "{relapses} of 300 nodes that fail {percent}% of their polls counted as recovered");
    }
}

#[test]
fn node_that_has_failed_at_random_recovers_within_five_minutes() {
    for (seed, percent) in (0..50).zip([20, 30, 60].into_iter().cycle()) {
        let mut fails = by_chance(seed, percent);
        let course = poll(1_500, Proof::Proven, |second| second < 900 && fails(second));
        assert!(matches!(course.recovered, Some(..=1_200)), "{seed}: {course:?}");
    }
}

#[test]
fn stored_failure_goes_on_from_its_last_write() {
    let mut meter = Meter::default();
    assert_eq!(find_step(&mut meter, &LIMITS, 0..100), None);
    meter.interrupt(at(100));
    assert_eq!(find_step(&mut meter, &Limits { confirmed_at: at(160), ..LIMITS }, 145..400), Some(180));
}
