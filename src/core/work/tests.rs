use super::*;

/// The seconds at which a node became unreliable, its rule fired, and it had recovered.
#[derive(Debug, Default, PartialEq, Eq)]
struct Course {
    unreliable: Vec<u64>,
    fired: Option<u64>,
    recovered: Option<u64>,
}

/// Polls every five seconds, under a rule that allows three minutes.
fn poll(seconds: u64, kind: Downtime, mut fails: impl FnMut(u64) -> bool) -> Course {
    let (mut record, mut course) = (WorkRecord::default(), Course::default());
    for second in (0..seconds).step_by(5) {
        let (now, was_unreliable) = (Mono(86_400_000 + second * 1000), record.is_unreliable());
        record.note(
            fails(second).then_some(Downtime { from: now, to: now.plus(5_000), observed_at: now, ..kind }),
            now,
        );
        record.settle(Some(180_000), 15_000, now);
        course.unreliable.extend((record.is_unreliable() && !was_unreliable).then_some(second));
        course.fired = course.fired.or(record.episode().filter(|episode| episode.fires).map(|_| second));
        course.recovered = record.episode().is_none().then(|| course.recovered.unwrap_or(second));
    }
    course
}

const SILENCE: Downtime = Downtime::at(Loss::Answers, Mono(0));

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
    assert_eq!(course, Course { unreliable: vec![80], fired: Some(300), recovered: Some(715) });
}

#[test]
fn unreliable_node_needs_two_good_minutes_also_after_a_long_failure() {
    let course = poll(1_500, SILENCE, |second| second < 1_200 && (second > 200 || second % 70 < 40));
    assert_eq!(course.recovered, Some(1_315));
}

#[test]
fn node_that_fails_nearly_all_polls_needs_two_good_minutes() {
    assert_eq!(poll(600, SILENCE, |second| second < 300 && second != 10).recovered, Some(415));
}

#[test]
fn stray_polls_do_not_bring_back_repeated_stalls_and_a_hang_does() {
    let find_last_loss_and_recovery = |interval: u16, fails_poll: &dyn Fn(u64) -> bool| {
        let (mut record, mut losing, mut unreliable) = (WorkRecord::default(), 0, 0);
        for second in (0..1_200).step_by(interval.into()) {
            let now = Mono(86_400_000 + second * 1000);
            let stall = (second < 800 && second % 100 >= 40).then_some(Loss::Blocks);
            let loss = stall.or(fails_poll(second).then_some(Loss::Answers));
            let to = now.plus(u64::from(interval) * 1000);
            record.note(loss.map(|loss| Downtime { to, ..Downtime::at(loss, now) }), now);
            record.settle(Some(180_000), 15_000, now);
            if record.is_unreliable() {
                (losing, unreliable) = (if record.is_losing(now) { second } else { losing }, second);
            }
        }
        (losing, unreliable)
    };
    let undisturbed = find_last_loss_and_recovery(5, &|_| false);
    for first in (810..930).step_by(5) {
        assert_eq!(find_last_loss_and_recovery(5, &|at| at == first || at == first + 20), undisturbed, "{first}");
    }
    assert_eq!(find_last_loss_and_recovery(5, &|at| (880..940).contains(&at)), (965, 1_050));
    for interval in [15, 30] {
        let undisturbed = find_last_loss_and_recovery(interval, &|_| false);
        assert_eq!(find_last_loss_and_recovery(interval, &|at| at == 840), undisturbed, "{interval}");
        assert!(find_last_loss_and_recovery(interval, &|at| (840..900).contains(&at)) > undisturbed, "{interval}");
    }
}

#[test]
fn failures_that_may_not_be_its_own_never_fire() {
    let course = poll(3_600, Downtime { is_proven: false, ..SILENCE }, |second| second % 70 < 40);
    assert_eq!((course.unreliable, course.fired), (vec![80], None));
}

#[test]
fn two_pauses_in_its_signatures_do_not_fire_and_three_do() {
    let fires = |pauses: u64| {
        let misses = |second| second / 150 < pauses && second % 150 < 120;
        poll(900, Downtime::at(Loss::Signatures, Mono(0)), misses).fired.is_some()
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
    assert!(poll(30 * 86_400, SILENCE, by_chance(1, 1)).unreliable.is_empty());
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
