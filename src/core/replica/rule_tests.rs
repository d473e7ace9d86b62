//! Times are in whole seconds.

use HealthState::{Healthy, Suspect, Unhealthy, Unknown as NotKnown};
use mainstay_resources::policy::Severity::{Critical, Warning};

use super::{HealthState, testing::*};
use crate::chain::Comparison;
use crate::policy::{Condition, Rule, Trigger};
use crate::signal::{Hash, Mono, Poll, Signal, Unknown, Value};

#[test]
fn target_without_observations_is_unknown() {
    let mut scene = Scene::new(vec![silent()]);
    assert_eq!(scene.health().unknown, "not observed yet");
    assert_eq!(scene.at(100), NotKnown);
    assert_eq!(
        scene.health().unknown,
        "rule silent cannot be evaluated: there is no value for \"Answers\": not observed yet"
    );
    assert_eq!(scene.target.healthy_since(), None);
}

#[test]
fn node_that_is_catching_up_has_not_stalled() {
    let mut scene = Scene::new(vec![stalled()]);
    scene.network(80_000);
    for at in (0..300).step_by(5) {
        assert_eq!(scene.head(at, at * 10), Healthy, "at {at} s");
    }
    assert_eq!(scene.target.healthy_since(), Some(Mono(0)));
}

#[test]
fn node_that_syncs_from_scratch_has_not_stalled() {
    let mut scene = Scene::new(vec![stalled()]);
    scene.network(80_000);
    scene.head(0, 79_999);
    assert_eq!(scene.head(5, 10), NotKnown, "a deep fall of the head needs confirmation");
    assert_eq!(scene.head(10, 20), Suspect);
    assert_eq!(scene.head(15, 30), Healthy);
}

#[test]
fn stalled_head_fires_while_the_network_rises() {
    let mut scene = Scene::new(vec![stalled()]);
    scene.network(81_204);
    assert_eq!(scene.head(0, 81_204), Healthy);
    scene.network(81_205);
    assert_eq!(scene.head(4, 81_204), Healthy);
    scene.network(81_206);
    assert_eq!(scene.head(9, 81_204), Suspect);
    assert_eq!(scene.evidence(), "its head is stuck at 81,204 while the network is at 81,206");
    for at in (14..69).step_by(5) {
        scene.network(81_206 + at);
        assert_eq!(scene.head(at, 81_204), Suspect);
    }
    assert_eq!(scene.next(), Some(69_000));
    assert_eq!(scene.at(69), Unhealthy);
    assert_eq!(scene.evidence(), "its head is stuck at 81,204 while the network is at 81,270");
    assert_eq!(scene.health().findings[0].breach_since, Mono(9_000));
    assert_eq!(scene.head(74, 81_205), Healthy);
}

#[test]
fn head_that_stands_with_its_network_is_healthy() {
    let mut scene = Scene::new(vec![stalled()]);
    scene.network(101);
    for at in (0..600).step_by(5) {
        assert_eq!(scene.head(at, 100), Healthy);
    }
}

#[test]
fn stall_after_a_halt_counts_from_when_the_network_resumes() {
    let mut scene = Scene::new(vec![stalled()]);
    scene.network(100);
    for at in (0..600).step_by(5) {
        scene.head(at, 100);
    }
    scene.network(102);
    assert_eq!(scene.at(597), Healthy, "its sample is older than these blocks");
    assert_eq!(scene.head(600, 100), Healthy, "they may be on their way");
    assert_eq!(scene.head(605, 100), Suspect);
    assert_eq!(scene.health().findings[0].breach_since, Mono(595_000));
}

#[test]
fn firing_stall_clears_only_with_a_rise() {
    let mut scene = Scene::new(vec![Rule { trigger: Trigger::For(0), ..stalled() }]);
    scene.network(110);
    scene.head(0, 100);
    assert_eq!(scene.head(5, 100), Unhealthy);
    scene.network(100);
    assert_eq!(scene.head(10, 100), Unhealthy, "the network's head fell back");
    assert_eq!(scene.head(15, 101), Healthy);
    scene.network(101);
    assert_eq!(scene.head(20, 101), Healthy);
}

#[test]
fn stall_without_a_reference_is_unknown() {
    let mut scene = Scene::new(vec![stalled()]);
    scene.head(0, 100);
    assert_eq!(scene.head(5, 100), NotKnown);
    assert_eq!(
        scene.health().unknown,
        "rule stalled cannot be evaluated: it has no recent block, and no reference shows whether the chain has halted"
    );
}

#[test]
fn hung_node_is_unhealthy() {
    let mut scene = Scene::new(vec![silent(), stalled(), behind()]);
    scene.network(100);
    assert_eq!(scene.head(0, 100), Healthy);
    for at in (5..65).step_by(5) {
        assert_eq!(scene.silent(at), Suspect);
    }
    assert_eq!(scene.at(65), Unhealthy);
    assert_eq!(scene.evidence(), "its port does not answer");
    let finding = &scene.health().findings[0];
    assert_eq!((finding.breach_since, finding.observed_at), (Mono(5_000), Mono(62_000)));
}

#[test]
fn silence_without_another_successful_probe_is_unknown() {
    let mut scene = Scene::new(vec![silent()]).witnessed(0);
    scene.head(0, 100);
    assert_eq!(scene.silent(10), Suspect, "another probe succeeded within two intervals");
    assert_eq!(scene.silent(15), Suspect, "a breach is kept for as long as samples are valid");
    assert_eq!(scene.target.read(Signal::Reachable, &scene.view, Mono(17_000)).known(), None);
    for at in (20..300).step_by(5) {
        scene.silent(at);
    }
    assert_eq!(scene.at(300), NotKnown);
}

#[test]
fn invalid_answer_is_not_silence() {
    let mut scene = Scene::new(vec![silent()]);
    for at in (0..300).step_by(5) {
        let garbage = Err(Unknown::Invalid("not JSON".into()));
        assert_eq!(scene.polled(at, at, &[(Signal::Reachable, garbage)]), NotKnown);
    }
}

#[test]
fn breach_fires_by_timer_and_counts_from_the_request() {
    let mut scene = Scene::new(vec![Rule { name: "written".into(), trigger: Trigger::For(10_000), ..silent() }]);
    scene.silent(5);
    assert_eq!(scene.next(), Some(15_000));
    assert_eq!(scene.at(14), Suspect);
    assert_eq!(scene.at(30), Unhealthy, "evaluated late");
    assert_eq!(scene.health().since, Mono(15_000), "as if it had been evaluated in time");
}

#[test]
fn firing_rule_reports_a_good_newest_sample() {
    let mut scene = Scene::new(vec![Rule { trigger: Trigger::For(0), clear_for: 10_000, ..silent() }]);
    assert_eq!(scene.silent(0), Unhealthy);
    assert!(!scene.health().findings[0].clearing);
    assert_eq!(scene.head(5, 100), Unhealthy, "until clear.for has passed");
    assert!(scene.health().findings[0].clearing);
}

#[test]
fn time_without_a_reading_does_not_count() {
    let mut scene = Scene::new(vec![silent()]);
    for at in (0..30).step_by(5) {
        scene.silent(at);
    }
    scene.polled(30, 32, &[(Signal::Reachable, Err(Unknown::OurSide("no route".into())))]);
    scene.polled(35, 42, &[(Signal::Reachable, Ok(0))]);
    for at in (45..65).step_by(5) {
        scene.silent(at);
    }
    assert_eq!(scene.at(69), Suspect);
    assert_eq!(scene.at(70), Unhealthy);
}

#[test]
fn breach_without_readings_is_forgotten() {
    let mut scene = Scene::new(vec![silent()]);
    scene.silent(0);
    let ours = || Err(Unknown::OurSide("no route".into()));
    assert_eq!(scene.polled(5, 5, &[(Signal::Reachable, ours())]), Suspect);
    assert_eq!(scene.polled(10, 10, &[(Signal::Reachable, ours())]), Suspect);
    assert_eq!(scene.next(), Some(20_000));
    assert_eq!(scene.at(20), NotKnown);
    scene.silent(25);
    assert_eq!(scene.health().findings[0].breach_since, Mono(25_000));
}

#[test]
fn firing_rule_outlives_its_sample_by_one_lifetime() {
    let mut scene = Scene::new(vec![Rule { trigger: Trigger::For(0), ..silent() }]);
    assert_eq!(scene.silent(0), Unhealthy);
    assert_eq!(scene.at(17), Unhealthy);
    assert_eq!(scene.at(32), Unhealthy, "stale, but not for long");
    assert_eq!(scene.next(), Some(32_001));
    assert_eq!(scene.at(33), NotKnown);
    assert_eq!(scene.health().findings, []);
    assert_eq!(
        scene.health().unknown,
        "rule silent cannot be evaluated: there is no value for \"Answers\": last observed 15.0 s ago"
    );
}

#[test]
fn recovery_needs_better_readings_than_staying_healthy() {
    let mut scene = Scene::new(vec![Rule { trigger: Trigger::For(0), ..behind() }]);
    scene.network(140);
    assert_eq!(scene.head(0, 110), Healthy, "30 behind is not above 30");
    scene.network(141);
    assert_eq!(scene.at(1), Unhealthy);
    assert_eq!(scene.evidence(), "it is 31 blocks behind the network (limit 30 blocks)");
    assert_eq!(scene.head(5, 120), Unhealthy, "21 behind is not below 10");
    assert_eq!(scene.head(10, 131), Unhealthy, "good, but not for long enough");
    assert_eq!(scene.head(15, 130), Unhealthy, "interrupted");
    assert_eq!(scene.head(20, 141), Unhealthy);
    assert_eq!(scene.next(), Some(30_000));
    assert_eq!(scene.at(30), Healthy);
    assert_eq!(scene.target.healthy_since(), Some(Mono(30_000)));
}

#[test]
fn evidence_has_the_latest_value() {
    let mut scene = Scene::new(vec![behind()]);
    scene.network(140);
    scene.head(0, 100);
    scene.network(200);
    scene.head(5, 100);
    let finding = &scene.health().findings[0];
    assert_eq!(
        (finding.evidence.as_str(), finding.observed_at),
        ("it is 100 blocks behind the network (limit 30 blocks)", Mono(5_000))
    );
}

#[test]
fn flaky_node_fires_when_n_of_the_last_m_samples_breach() {
    let mut scene = Scene::new(vec![lonely(Trigger::Samples { samples: 3, of: 5 }, Critical)]);
    let kinds: Vec<_> =
        [1, 9, 1, 9, 1, 9, 9, 1].into_iter().zip(0..).map(|(peers, at)| scene.peers(at * 5, peers)).collect();
    assert_eq!(kinds, [Suspect, Healthy, Suspect, Healthy, Unhealthy, Healthy, Healthy, Suspect]);
}

#[test]
fn sample_evaluated_twice_counts_once() {
    let mut scene = Scene::new(vec![lonely(Trigger::Samples { samples: 2, of: 3 }, Critical)]);
    scene.peers(0, 1);
    assert_eq!(scene.at(1), Suspect);
    assert_eq!(scene.at(2), Suspect);
    assert_eq!(scene.peers(5, 1), Unhealthy);
    assert_eq!(scene.evidence(), "its number of peers is 1 (minimum 3, in 2 of the last 3 samples)");
}

#[test]
fn warning_is_reported_and_leaves_the_target_healthy() {
    let mut scene = Scene::new(vec![lonely(Trigger::For(0), Warning), silent()]);
    scene.head(0, 100);
    assert_eq!(scene.peers(0, 2), Healthy);
    assert_eq!(scene.evidence(), "its number of peers is 2 (minimum 3)");
    scene.silent(5);
    let order: Vec<_> = scene.health().findings.iter().map(|finding| finding.rule.as_str()).collect();
    assert_eq!(order, ["silent", "lonely"], "most severe first");
}

#[test]
fn absent_reading_is_reported() {
    let absent = Rule { severity: Warning, ..rule("blind", Signal::Peers, Condition::Absent, 30) };
    let mut scene = Scene::new(vec![absent]);
    assert_eq!(scene.at(29), Healthy);
    assert_eq!(scene.evidence(), "there is no value for \"Peers\": not observed yet");
    scene.at(30);
    assert!(scene.health().findings[0].firing);
    scene.peers(31, 9);
    assert_eq!(scene.health().findings, []);
    assert_eq!(scene.next(), Some(46_001), "the sample goes stale");
    scene.at(50);
    assert_eq!(scene.health().findings[0].breach_since, Mono(46_001));
}

#[test]
fn head_age_fires_without_a_new_sample() {
    let mut scene = Scene::new(vec![rule("old", Signal::HeadAge, Condition::Above(8 * UNIT), 2)]);
    assert_eq!(scene.head(0, 100), Healthy);
    assert_eq!(scene.head(5, 100), Healthy);
    assert_eq!(scene.at(8), Healthy);
    assert_eq!(scene.at(9), Suspect);
    assert_eq!(scene.health().since, Mono(8_001));
    assert_eq!(scene.next(), Some(10_001));
    assert_eq!(scene.at(11), Unhealthy);
    assert_eq!(scene.head(12, 101), Healthy);
}

#[test]
fn derived_signals_are_unknown_without_a_head() {
    let mut scene = Scene::new(vec![]);
    let read = |scene: &Scene, signal, at| scene.target.read(signal, &scene.view, Mono(at)).clone();
    scene.head(1, 100);
    assert_eq!(read(&scene, Signal::HeadLag, 1_000), crate::signal::Reading::Unknown(Unknown::NoReference));
    scene.network(90);
    let value = |reading: crate::signal::Reading| reading.known().map(|sample| sample.value.clone());
    assert_eq!(value(read(&scene, Signal::HeadLag, 1_000)), Some(Value::Micros(-10 * UNIT)), "ahead");
    assert_eq!(value(read(&scene, Signal::HeadAge, 4_500)), Some(Value::Micros(3_500_000)));
    assert_eq!(read(&scene, Signal::HeadAge, 20_000), crate::signal::Reading::Unknown(Unknown::Stale(19_000)));
    scene.silent(5);
    for signal in [Signal::Head, Signal::HeadAge, Signal::HeadLag] {
        assert_eq!(read(&scene, signal, 7_000), crate::signal::Reading::Unknown(Unknown::NoAnswer));
    }
}

#[test]
fn changed_policy_keeps_the_history_of_unchanged_rules() {
    let mut scene = Scene::new(vec![silent(), lonely(Trigger::For(0), Critical)]);
    scene.polled(0, 2, &[(Signal::Reachable, Ok(0)), (Signal::Peers, Ok(9))]);
    scene.policy.rules = vec![stalled(), silent(), lonely(Trigger::For(0), Warning)];
    scene.target.adopt(&scene.policy, Mono(3_000));
    assert_eq!(scene.at(3), Suspect);
    assert_eq!(scene.health().findings[0].breach_since, Mono(0));
    scene.policy.rules = vec![Rule { trigger: Trigger::For(5_000), ..silent() }];
    scene.target.adopt(&scene.policy, Mono(4_000));
    assert_eq!(scene.at(4), Suspect);
    assert_eq!(scene.health().findings[0].breach_since, Mono(0), "the sample is still there");
    assert_eq!(scene.at(5), Unhealthy);
}

#[test]
fn judge_reports_only_new_states_and_findings() {
    let mut scene = Scene::new(vec![silent()]);
    let change = |scene: &mut Scene, at: u64| scene.target.evaluate(&scene.view, Mono(at * 1000));
    let poll = |scene: &mut Scene, at: u64, up: u64| {
        let values = vec![(Signal::Reachable, Ok(Value::Whole(up)))];
        scene.target.values.file(
            &Poll { asked_at: Mono(at * 1000), observed_at: Mono(at * 1000), values, ..Poll::default() },
            0,
            15_000,
        );
        change(scene, at)
    };
    assert!(!change(&mut scene, 0));
    assert!(poll(&mut scene, 5, 1));
    assert!(!poll(&mut scene, 10, 1));
    assert!(poll(&mut scene, 15, 0));
    assert!(!poll(&mut scene, 20, 0));
}

#[test]
fn source_that_flaps_with_every_sample_never_fires() {
    let mut scene = Scene::new(vec![silent()]);
    for at in (0..600).step_by(5) {
        let kind = if at % 10 == 0 { scene.silent(at) } else { scene.head(at, 100 + at) };
        assert_ne!(kind, Unhealthy, "at {at} s");
    }
}

#[test]
fn preset_rule_on_an_unsupported_signal_does_not_apply() {
    let deaf = |name: &str| rule(name, Signal::RelayEventsAge, Condition::Above(300 * UNIT), 0);
    let reported = [(Signal::Reachable, Ok(1)), (Signal::RelayEventsAge, Err(Unknown::Unsupported))];
    let mut preset = Scene::new(vec![silent(), deaf("preset/deaf")]);
    assert_eq!(preset.polled(0, 0, &reported), Healthy);
    let mut own = Scene::new(vec![silent(), deaf("deaf")]);
    assert_eq!(own.polled(0, 0, &reported), NotKnown, "a rule written by a user must not be ignored silently");
}

#[test]
fn node_stays_diverged_after_the_others_have_forgotten_the_block_until_its_head_rises() {
    let mut scene = Scene::new(vec![rule("corrupt", Signal::AppHash, Condition::Diverged, 0)]);
    let [own, theirs] = [1, 2].map(|byte| Hash::of_bytes(&[byte]).unwrap().short());
    scene.view.state = Some(Comparison::Differs { height: 100, own, theirs, agree: 2, of: 2 });
    assert_eq!(scene.head(0, 100), Unhealthy);
    scene.view.state = None;
    for at in (5..120).step_by(5) {
        assert_eq!(scene.head(at, 100), Unhealthy, "at {at} s");
    }
    for at in (120..140).step_by(5) {
        scene.head(at, at);
    }
    assert_eq!(scene.health().findings, []);
}

#[test]
fn node_that_syncs_is_behind_until_it_is_near_the_head() {
    let mut scene = Scene::new(vec![Rule { name: "preset/behind".into(), ..behind() }]);
    scene.network(1_000);
    for (at, head, syncing, expected) in [(0, 980, 0, Healthy), (5, 980, 1, Suspect), (10, 995, 1, Healthy)] {
        assert_eq!(scene.polled(at, at, &[(Signal::Head, Ok(head)), (Signal::Syncing, Ok(syncing))]), expected);
    }
}
