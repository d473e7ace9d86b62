//! Times are in whole seconds. Blocks take 6 s, so references are polled every 12 s and their votes count for 36 s; own
//! samples count for 15 s.

use std::collections::BTreeSet;

use mainstay_resources::Family;

use super::{Chain, Seen, Voter};
use crate::policy::{NetworkPlan, Reference};
use crate::signal::{Mono, Reported, Unknown, Upgrade};

fn seen(head: Result<u64, Unknown>, at: u64, reported: &Reported) -> Seen<'_> {
    let answered = head.is_ok();
    Seen {
        head,
        answered,
        finalized: None,
        skew: None,
        reported,
        observed_at: Mono(at * 1000),
        stale_after: 15_000,
    }
}

fn plan(references: &[&str]) -> NetworkPlan {
    let reference =
        |name: &&str| Reference { name: (*name).into(), url: format!("https://{name}.example"), rest: None };
    NetworkPlan {
        budget: Vec::new(),
        has_own_max_concurrent: false,
        name: "hub".into(),
        uid: "uid".into(),
        family: Family::CometBFT,
        chain_id: "hub-1".into(),
        block_time: 6_000,
        allowed_namespaces: vec![],
        references: references.iter().map(reference).collect(),
        is_irregular: false,
        client: None,
        stalled_after: 120_000,
        max_concurrent: 1,
        upgrades: true,
        declared: Vec::new(),
        host_network_namespaces: Vec::new(),
    }
}

fn voter(policy: &str, target: &str) -> Voter {
    Voter::new(policy, target)
}

struct Scene(Chain);

impl Scene {
    fn new(references: &[&str]) -> Self {
        Self(Chain::new(&plan(references)))
    }

    fn reference(&mut self, name: &str, at: u64, result: Result<u64, Unknown>) -> bool {
        self.0.reference(name, &seen(result, at, &Reported::default()));
        self.0.refresh(Mono(at * 1000))
    }

    fn own(&mut self, target: &str, at: u64, head: u64) -> bool {
        self.0.own(&voter("p", target), &seen(Ok(head), at, &Reported::default()));
        self.0.refresh(Mono(at * 1000))
    }

    fn head(&self) -> Option<u64> {
        self.0.head().map(|head| head.height)
    }

    fn risen_at(&self) -> u64 {
        self.0.head().map_or(0, |head| head.risen_at.0 / 1000)
    }
}

#[test]
fn network_without_votes_has_no_head_and_is_not_stalled() {
    let mut scene = Scene::new(&[]);
    assert!(!scene.0.refresh(Mono(1_000_000)));
    assert_eq!((scene.head(), scene.0.stalled_since(Mono(1_000_000))), (None, None));
}

#[test]
fn reference_that_was_left_behind_keeps_no_plan_alive() {
    let mut scene = Scene::new(&["stale", "a", "b"]);
    let mut report = |name, head, height: Option<u64>| {
        let upgrade = Some(height.map(|height| Upgrade { name: "v2".into(), height, halts: true }));
        let reported = Reported { upgrade: upgrade.filter(|_| name != "b"), ..Reported::default() };
        scene.0.reference(name, &seen(Ok(head), 1, &reported));
        scene.0.refresh(Mono(1_000));
        scene.0.upgrade().is_some()
    };
    report("b", 5_000, None);
    report("a", 5_000, None);
    assert!(!report("stale", 4_000, Some(6_000)), "it has not seen the cancellation");
    assert!(report("stale", 5_000, Some(6_000)), "on a tie of current sources, the plan counts");
}

#[test]
fn one_faulty_reference_of_three_has_no_effect() {
    for lie in [0, 1_000_000] {
        let mut scene = Scene::new(&["a", "b", "faulty"]);
        for round in 0..20 {
            scene.reference("a", round * 12, Ok(100 + round));
            scene.reference("b", round * 12, Ok(100 + round));
            scene.reference("faulty", round * 12, Ok(lie));
            assert_eq!(scene.head(), Some(100 + round));
        }
        assert_eq!(scene.risen_at(), 19 * 12);
    }
}

#[test]
fn faulty_reference_that_rises_does_not_hide_a_halt() {
    let mut scene = Scene::new(&["a", "b", "faulty"]);
    for round in 0..20 {
        scene.reference("a", round * 12, Ok(100));
        scene.reference("b", round * 12, Ok(100));
        scene.reference("faulty", round * 12, Ok(100 + round));
    }
    assert_eq!((scene.head(), scene.risen_at()), (Some(100), 0));
    assert!(scene.0.stalled_since(Mono(228_000)).is_some());
}

#[test]
fn frozen_vote_of_two_hides_lag_but_fakes_no_halt() {
    let mut scene = Scene::new(&["good", "frozen"]);
    for round in 0..20 {
        scene.reference("good", round * 12, Ok(100 + round));
        scene.reference("frozen", round * 12, Ok(100));
    }
    assert_eq!(scene.head(), Some(100));
    assert_eq!(scene.0.stalled_since(Mono(228_000)), None, "the other vote rises");
}

#[test]
fn network_is_stalled_until_its_head_rises() {
    let mut scene = Scene::new(&["a"]);
    assert!(scene.reference("a", 0, Ok(100)), "a quorum exists now");
    assert!(!scene.reference("a", 12, Ok(101)));
    assert!(scene.reference("a", 131, Ok(101)), "the pause has to be stored");
    assert_eq!(scene.0.stalled_since(Mono(131_000)), None);
    assert_eq!(scene.0.next(Mono(131_000)), Some(Mono(132_000)));
    assert!(scene.0.refresh(Mono(132_000)));
    assert_eq!(scene.0.stalled_since(Mono(132_000)), Some(Mono(12_000)));
    assert!(scene.reference("a", 140, Ok(102)));
    assert_eq!(scene.0.next(Mono(140_000)), Some(Mono(176_001)), "the vote lapses");
    assert!(scene.0.refresh(Mono(176_001)), "no quorum is left");
    assert_eq!(scene.head(), None);
}

/// Whether the network counts as stalled two minutes after a halt, in whose rounds the heads are those of `head_in_round`.
/// Round 0 has the heads of the halt. No voter reports the time of its block.
fn is_stalled_after_halt(references: &[&str], nodes: &[&str], head_in_round: impl Fn(&str, u64) -> u64) -> bool {
    let mut scene = Scene::new(references);
    for round in 0..=22_u64 {
        let head = |name| head_in_round(name, round.saturating_sub(12));
        for name in nodes {
            scene.own(name, round * 12, head(name));
        }
        for name in references {
            scene.reference(name, round * 12, Ok(head(name)));
        }
        assert!(round != 12 || scene.0.stalled_since(Mono(144_000)).is_some());
    }
    scene.0.stalled_since(Mono(264_000)).is_some()
}

#[test]
fn halt_ends_although_voters_stay_stuck_at_its_height() {
    let head = |name: &str, round| if name.starts_with("stuck") { 100 } else { 100 + 2 * round };
    assert!(!is_stalled_after_halt(&["a"], &["b", "c", "stuck-1", "stuck-2"], head));
    assert!(!is_stalled_after_halt(&["a"], &["stuck"], head));
    assert!(!is_stalled_after_halt(&["a", "stuck"], &[], head));
    assert!(!is_stalled_after_halt(&[], &["a", "stuck"], head));
    assert!(is_stalled_after_halt(&["a", "stuck-1", "stuck-2"], &[], head), "the majority of three stands");
}

#[test]
fn single_jump_of_a_vote_ends_no_halt() {
    for (before, after) in [(100, 1_000_000), (101, 1_000_000), (101, 110)] {
        for at in 1..=10 {
            let head = |name: &str, round| match name {
                "wrong" if round >= at => after,
                "wrong" => before,
                _ => 100,
            };
            assert!(is_stalled_after_halt(&["wrong"], &["a"], head), "from {before} to {after} in round {at}");
        }
    }
}

#[test]
fn halt_below_an_earlier_head_is_reported_after_stalled_after() {
    // The lower vote joins at once, or the node returns with an older block after its vote has lapsed.
    for (second_voter, since) in [("b", 0), ("a", 60)] {
        let mut scene = Scene::new(&[]);
        scene.own("a", 0, 101);
        scene.0.refresh(Mono(since * 1000));
        for at in (since..=since + 240).step_by(10) {
            if second_voter != "a" {
                scene.own("a", at, 101);
            }
            scene.own(second_voter, at, 100);
            let expected = (at >= since + 120).then_some(Mono(since * 1000));
            assert_eq!(scene.0.stalled_since(Mono(at * 1000)), expected, "{second_voter} at {at} s");
        }
    }
}

#[test]
fn frozen_vote_that_lapses_is_not_a_rise() {
    let mut scene = Scene::new(&["a", "b"]);
    scene.reference("a", 0, Ok(90));
    for at in [1, 13, 25] {
        scene.reference("b", at, Ok(100));
    }
    assert_eq!(scene.head(), Some(90));
    scene.reference("b", 37, Ok(100));
    assert_eq!((scene.head(), scene.risen_at()), (Some(100), 0));
    scene.reference("b", 49, Ok(101));
    assert_eq!(scene.risen_at(), 0, "a single new maximum may be a voter that catches up");
    scene.reference("b", 61, Ok(102));
    assert_eq!(scene.risen_at(), 61);
}

#[test]
fn reference_that_fails_sometimes_keeps_its_vote() {
    let mut scene = Scene::new(&["a"]);
    for round in 0..10 {
        scene.reference("a", round * 24, Ok(100 + round));
        assert!(!scene.reference("a", round * 24 + 12, Err(Unknown::NoAnswer)));
    }
    assert_eq!((scene.head(), scene.risen_at()), (Some(109), 216));
    assert_eq!(scene.0.references().collect::<Vec<_>>(), [("a", Err(Unknown::NoAnswer))]);
}

#[test]
fn reference_of_another_chain_has_no_vote() {
    let mut scene = Scene::new(&["a"]);
    scene.reference("a", 0, Ok(100));
    scene.reference("a", 12, Err(Unknown::WrongChain("osmosis-1".into())));
    assert_eq!(scene.head(), None);
    scene.reference("unknown", 12, Ok(100));
    assert_eq!(scene.head(), None);
}

#[test]
fn progress_of_the_subject_is_not_the_networks() {
    let mut scene = Scene::new(&[]);
    for round in 0..10 {
        scene.own("fast", round * 5, 100 + round);
        scene.own("frozen", round * 5, 100);
    }
    let reference = |target| scene.0.view(&voter("p", target), Mono(45_000)).reference.expect("a reference head");
    assert_eq!((reference("fast").height, reference("fast").risen_at), (100, Mono(0)));
    assert_eq!((reference("frozen").height, reference("frozen").risen_at), (109, Mono(45_000)));
    assert_eq!((reference("frozen").agree, reference("frozen").of), (1, 1));
}

#[test]
fn single_node_without_references_has_no_comparison() {
    let mut scene = Scene::new(&[]);
    scene.own("only", 0, 100);
    let view = scene.0.view(&voter("p", "only"), Mono(0));
    assert_eq!((view.reference, view.witness_at), (None, None));
    assert_eq!(scene.head(), Some(100));
}

#[test]
fn new_pod_inherits_the_history_of_the_others() {
    let mut scene = Scene::new(&["a"]);
    for (at, head) in [(0, 100), (12, 101), (24, 102)] {
        scene.reference("a", at, Ok(head));
    }
    let view = |scene: &Scene| scene.0.view(&voter("p", "new"), Mono(25_000)).reference.expect("a reference head");
    assert_eq!(view(&scene).risen_at, Mono(24_000));
    scene.own("new", 25, 50);
    assert_eq!((view(&scene).height, view(&scene).risen_at), (102, Mono(24_000)));
}

#[test]
fn three_references_exclude_an_unhealthy_fleet() {
    let mut scene = Scene::new(&["a", "b", "c"]);
    for target in 0..9 {
        let voter = voter(&format!("p{target}"), "x");
        scene.0.own(&voter, &seen(Ok(50), 0, &Reported::default()));
    }
    for name in ["a", "b", "c"] {
        scene.reference(name, 0, Ok(100));
    }
    assert_eq!(scene.head(), Some(100));
}

#[test]
fn probe_of_another_node_counts_as_evidence() {
    let mut scene = Scene::new(&["a"]);
    let witness = |scene: &Scene, target| {
        let view = scene.0.view(&voter("p", target), Mono(9_000));
        (view.witness_at.map(|at| at.0), view.witness_within)
    };
    scene.own("x", 5, 100);
    assert_eq!(witness(&scene, "x"), (None, 0));
    assert_eq!(witness(&scene, "y"), (Some(5_000), 10_000), "two intervals of 5 s");
    scene.reference("a", 3, Ok(100));
    assert_eq!(witness(&scene, "x"), (Some(3_000), 24_000), "two intervals of 12 s");
    let view = scene.0.view(&voter("p", "x"), Mono(9_000));
    assert!(view.witnessed(Mono(27_000)) && !view.witnessed(Mono(27_001)));
}

#[test]
fn removed_targets_do_not_vote() {
    let mut scene = Scene::new(&[]);
    scene.own("x", 0, 100);
    scene.own("y", 0, 100);
    scene.0.retain(&BTreeSet::from(["x", "y"].map(|target| voter("p", target))));
    assert_eq!(scene.head(), Some(100));
    scene.0.retain(&BTreeSet::new());
    assert!(scene.0.refresh(Mono(1_000)));
    assert_eq!(scene.head(), None);
}

#[test]
fn unchanged_plan_hides_no_rise() {
    let mut scene = Scene::new(&["a", "b"]);
    for round in 0..20 {
        // As after any change in the caches that does not concern the plan.
        scene.0.adopt(&plan(&["a", "b"]));
        scene.reference("a", round * 12, Ok(100 + round));
        scene.0.adopt(&plan(&["a", "b"]));
        scene.reference("b", round * 12, Ok(100 + round));
    }
    assert_eq!((scene.head(), scene.risen_at()), (Some(119), 19 * 12));
    // A removed voter does affect it.
    scene.0.adopt(&plan(&["a"]));
    scene.reference("a", 240, Ok(120));
    assert_eq!((scene.head(), scene.risen_at()), (Some(120), 19 * 12));
}

#[test]
fn changed_plan_keeps_the_votes_of_the_same_addresses() {
    let mut scene = Scene::new(&["a", "b"]);
    scene.reference("a", 0, Ok(100));
    scene.reference("b", 0, Ok(90));
    let mut other = plan(&["a", "b"]);
    other.references[1].url = "https://elsewhere.example".into();
    scene.0.adopt(&other);
    scene.0.refresh(Mono(1_000));
    assert_eq!((scene.head(), scene.risen_at()), (Some(100), 0), "a removed vote is not a rise");
    assert_eq!(scene.0.references().collect::<Vec<_>>(), [("a", Ok(100)), ("b", Err(Unknown::NotYet))]);
    scene.0.adopt(&NetworkPlan { chain_id: "hub-2".into(), ..other });
    scene.0.refresh(Mono(1_000));
    assert_eq!(scene.head(), None);
}

#[test]
fn reference_that_rises_through_blocks_of_hours_ago_has_no_vote() {
    for (age_in_seconds, has_vote) in [(5, true), (3 * 3_600, false)] {
        let (mut scene, reported) = (Scene::new(&["a"]), Reported::default());
        for round in 0..5 {
            let skew = Some(age_in_seconds * 1_000_000);
            scene.0.reference("a", &Seen { skew, ..seen(Ok(100 + 2 * round), round * 12, &reported) });
            scene.0.refresh(Mono(round * 12_000));
        }
        assert_eq!(scene.0.references().any(|(_, head)| head.is_ok()), has_vote);
    }
}

#[test]
fn heads_upgrades_and_pace_of_another_namespace_change_nothing_for_a_node() {
    let voter = |namespace: &str, policy: &str| voter(policy, policy).in_namespace(namespace.into());
    let upgrade = Some(Some(Upgrade { name: "v2".into(), height: 90_000, halts: true }));
    let (nothing, claims) = (Reported::default(), Reported { upgrade, fork: 7, ..Reported::default() });
    for references in [&[][..], &["a"]] {
        let (mut alone, mut shared) = (Chain::new(&plan(references)), Chain::new(&plan(references)));
        for at in (1..600).step_by(3) {
            let (now, head) = (Mono(at * 1000), 100 + at.min(400) / 6);
            for policy in ["x", "y", "z"] {
                shared.own(&voter("dev", policy), &seen(Ok(5_000 + at), at, &claims));
                shared.refresh(now);
            }
            let [alone, shared] = [&mut alone, &mut shared].map(|chain| {
                chain.reference("a", &seen(Ok(head), at, &nothing));
                chain.refresh(now);
                for policy in ["p", "q"] {
                    chain.own(&voter("prod", policy), &seen(Ok(head), at, &nothing));
                    chain.refresh(now);
                }
                let own = chain.seen_from("prod");
                (chain.view(&voter("prod", "p"), now), own.stalled_since(now), chain.settled_block_time())
            });
            assert_eq!(alone, shared, "{at}");
        }
        assert_eq!(shared.stalled_since(Mono(600_000)).is_some(), !references.is_empty(), "what the status shows");
    }
}

#[test]
fn lone_node_has_no_fresh_head_while_it_catches_up() {
    // Each poll has a head, and the age of that block.
    let is_fresh_after = |polls: &[(u64, i64)]| {
        let (mut chain, node, reported) = (Chain::new(&plan(&[])), voter("p", "a"), Reported::default());
        let mut now = Mono(0);
        for ((head, age), at) in polls.iter().zip((5..).step_by(5)) {
            now = Mono(at * 1000);
            chain.own(&node, &Seen { skew: Some(age * 1_000_000), ..seen(Ok(*head), at, &reported) });
            chain.refresh(now);
        }
        chain.view(&node, now).has_fresh_head
    };
    assert!(!is_fresh_after(&[(100, 150), (110, 95)]), "it catches up");
    assert!(is_fresh_after(&[(100, 150), (110, 95), (120, 40)]), "it has caught up");
    assert!(is_fresh_after(&[(100, 90), (100, 95), (100, 100), (101, 90)]), "a clock is wrong");
    assert!(is_fresh_after(&[(100, 90), (100, 95)]), "the chain pauses");
}
