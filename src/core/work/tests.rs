use std::time::Duration;

use super::*;

/// The seconds at which a node became unreliable, called for a step, and had recovered.
#[derive(Debug, Default, PartialEq, Eq)]
struct Course {
    unreliable: Vec<u64>,
    fired: Option<u64>,
    recovered: Option<u64>,
}

const LIMITS: Limits =
    Limits { wait: Some(Duration::from_secs(180)), recovery: Duration::from_secs(15), ..Limits::WITHOUT_RULE };
const SILENCE: (Loss, Proof) = (Loss::Answers, Proof::Proven);

const fn at(second: u64) -> Mono {
    Mono(86_400_000 + second * 1000)
}

/// Notes a poll, which stands for five seconds.
fn note(history: &mut History, (loss, proof): (Loss, Proof), has_failed: bool, second: u64) -> Verdict {
    if has_failed {
        history.note(Span { until: at(second + 5), ..Span::at(loss, proof, at(second)) });
    } else {
        history.note_work(loss, at(second));
    }
    judge(history, |_| LIMITS, at(second))
}

fn poll(seconds: u64, kind: (Loss, Proof), mut fails: impl FnMut(u64) -> bool) -> Course {
    let (mut history, mut course, mut was_unreliable) = (History::default(), Course::default(), false);
    for second in (0..seconds).step_by(5) {
        let verdict = note(&mut history, kind, fails(second), second);
        course.unreliable.extend((verdict.is_unreliable() && !was_unreliable).then_some(second));
        course.fired = course.fired.or(verdict.faults.iter().any(|fault| fault.needs_step).then_some(second));
        course.recovered = verdict.faults.is_empty().then(|| course.recovered.unwrap_or(second));
        was_unreliable = verdict.is_unreliable();
    }
    course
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
    let course = poll(600, SILENCE, |second| second < 300);
    assert_eq!(course, Course { unreliable: Vec::new(), fired: Some(180), recovered: Some(315) });
}

#[test]
fn repeated_failures_add_up_and_need_two_good_minutes() {
    let course = poll(900, SILENCE, |second| second < 600 && second % 70 < 40);
    assert_eq!(course, Course { unreliable: vec![85], fired: Some(300), recovered: Some(715) });
}

#[test]
fn unreliable_node_needs_two_good_minutes_also_after_a_long_failure() {
    let course = poll(1_500, SILENCE, |second| second < 1_200 && (second > 200 || second % 70 < 40));
    assert_eq!(course.recovered, Some(1_315));
}

#[test]
fn node_that_fails_nearly_all_polls_needs_two_good_minutes() {
    assert_eq!(poll(600, SILENCE, |second| second < 300 && second != 100).recovered, Some(415));
}

#[test]
fn stray_polls_do_not_postpone_the_recovery_from_repeated_stalls() {
    let find_recovery = |fails_poll: &dyn Fn(u64) -> bool| {
        let mut history = History::default();
        let is_unreliable = |second: &u64| {
            note(&mut history, (Loss::Blocks, Proof::Proven), *second < 800 && second % 100 >= 40, *second);
            note(&mut history, SILENCE, fails_poll(*second), *second).is_unreliable()
        };
        (0..1_200).step_by(5).filter(is_unreliable).max()
    };
    assert_eq!(find_recovery(&|_| false), Some(910));
    for first in (810..930).step_by(5) {
        assert_eq!(find_recovery(&|at| at == first || at == first + 20), Some(910), "{first}");
    }
}

#[test]
fn time_without_observations_is_neither_failure_nor_work() {
    let mut history = History::default();
    (0..100).step_by(5).for_each(|second| drop(note(&mut history, SILENCE, true, second)));
    history.note_gap(Loss::Answers, at(100));
    history.note_gap(Loss::Answers, at(700));
    assert!(judge(&history, |_| LIMITS, at(700)).of(Loss::Answers).is_some_and(|fault| !fault.needs_step));
    let due = (700..900).step_by(5).find(|second| note(&mut history, SILENCE, true, *second).faults[0].needs_step);
    assert_eq!(due, Some(780));
}

#[test]
fn stored_failure_calls_for_a_step_only_after_new_observations() {
    let mut history = History::default();
    (0..300).step_by(5).for_each(|second| drop(note(&mut history, SILENCE, true, second)));
    history.note_gap(Loss::Answers, at(300));
    history.resumed_at = at(305);
    let due = (305..400).step_by(5).find(|second| note(&mut history, SILENCE, true, *second).faults[0].needs_step);
    assert_eq!(due, Some(320));
}

#[test]
fn failures_that_may_not_be_its_own_never_fire() {
    let course = poll(3_600, (Loss::Answers, Proof::Unproven), |second| second % 70 < 40);
    assert_eq!((course.unreliable, course.fired), (vec![85], None));
}

#[test]
fn two_pauses_in_its_signatures_do_not_fire_and_three_do() {
    let fires = |pauses: u64| {
        let misses = |second| second / 150 < pauses && second % 150 < 120;
        poll(900, (Loss::Signatures, Proof::Proven), misses).fired.is_some()
    };
    assert_eq!([2, 3].map(fires), [false, true]);
}

#[test]
fn node_that_fails_half_of_its_polls_becomes_unreliable_once_and_fires() {
    for seed in 0..50 {
        let course = poll(1_800, SILENCE, by_chance(seed, 50));
        assert!(matches!((&course.unreliable[..], course.fired), ([..=180], Some(..=600))), "{seed}: {course:?}");
    }
}

#[test]
fn month_with_rare_errors_never_fires() {
    assert_eq!(poll(30 * 86_400, SILENCE, by_chance(1, 5)).fired, None);
    assert_eq!(poll(30 * 86_400, SILENCE, by_chance(1, 1)).unreliable.len(), 0);
}

#[test]
fn duties_are_lost_until_the_key_returns_or_a_spare_has_it() {
    let mut duties = ExpectedDuties::default();
    let lost = [None, Some("a"), None, Some("b"), Some("a"), None].map(|key| duties.note("val-0", key));
    assert_eq!(lost, [false, false, true, true, false, true]);
    let mut of_next_process = ExpectedDuties::default();
    of_next_process.restore(&duties.list());
    assert!(of_next_process.note("val-0", None));
    duties.note("spare-0", Some("a"));
    assert!(!duties.note("val-0", None));
}

#[test]
fn sampled_backlog_of_rly_is_only_as_old_as_its_last_delivery() {
    use crate::signal::{Signal, Value, metrics::DELIVERIES};
    let fields = serde_json::json!({"role": "Relayer", "telemetry": [{"name": "metrics", "scrape": {"port": 5184, "reads": "Rly"}}]});
    let policy = crate::fleet::testing::policy("relayer", mainstay_resources::Family::CometBFT, &fields);
    let mut work = RoleWork::new(&policy);
    let ages = [(0, 7), (300, 7), (500, 8), (530, 8)].map(|(second, deliveries)| {
        let values = [(Signal::RelayBacklog, 1), (Signal::RelayBacklogAge, second), (DELIVERIES, deliveries)];
        let values = values.map(|(signal, value)| (signal, Ok(Value::Whole(value)))).into();
        let poll = Poll { observed_at: Mono(86_400_000 + second * 1000), values, ..Poll::default() };
        let derived = work.note_poll(&poll, &policy.sources[0].kind, &policy, &|_| None);
        derived.last().unwrap_or(&poll).value(Signal::RelayBacklogAge).unwrap().as_ref().unwrap().micros().unwrap()
            / 1_000_000
    });
    assert_eq!(ages, [0, 300, 0, 30]);
}
