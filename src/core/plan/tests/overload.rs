//! Pods that answer only now and then, because clients send more than they can serve.

use super::{
    rotation::{held, out, serving},
    step_of,
};
use crate::{
    plan::{
        Guard, Step,
        testing::{Given, MINUTE, SECOND},
    },
    signal::{Mono, Signal},
};

/// The target and two others of four answer only now and then.
fn with_most_failing(given: Given) -> Given {
    given.with(|given| {
        (given.fleet.targets, given.fleet.unhealthy, given.fleet.suspect) = (4, 1, 2);
        let finding = &mut given.target.health.findings[0];
        (finding.signal, finding.intermittent) = (Some(Signal::Reachable), true);
    })
}

fn is_spared(given: &Given) -> [bool; 3] {
    [(Step::Reroute, Guard::Rotation), (Step::Restart, Guard::Correlated), (Step::Job, Guard::Correlated)]
        .map(|(step, guard)| held(given, step).contains(&guard))
}

#[test]
fn pod_is_spared_once_one_has_recovered_without_load() {
    let first = || with_most_failing(serving());
    assert_eq!(is_spared(&first()), [false; 3]);
    assert_eq!(is_spared(&first().with(|given| given.fleet.just_left = 1)), [true; 3]);
    let overloaded = || first().with(|given| given.fleet.overloaded = true);
    assert_eq!(is_spared(&overloaded()), [true; 3]);
    let hung = overloaded().with(|given| given.target.health.findings[0].intermittent = false);
    assert_eq!(is_spared(&hung), [false; 3]);
    assert_eq!(is_spared(&overloaded().with(|given| given.fleet.suspect = 0)), [false; 3], "it fails alone");
    assert_eq!(is_spared(&overloaded().with(|given| given.fleet.targets = 7)), [false; 3], "most are well");
}

#[test]
fn pod_returns_after_30_s_of_good_answers_if_the_others_fail() {
    let answering_for = |millis: u64| {
        with_most_failing(out(MINUTE)).with(|given| {
            let finding = &mut given.target.health.findings[0];
            (finding.clearing, finding.observed_at) = (true, Mono(given.now.mono.0 - millis));
        })
    };
    assert_eq!(step_of(&answering_for(30 * SECOND)), Some(Step::Rejoin));
    assert_eq!(step_of(&answering_for(29 * SECOND)), None);
    assert_eq!(step_of(&answering_for(30 * SECOND).with(|given| given.fleet.suspect = 0)), None);
}
