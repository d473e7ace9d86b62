use mainstay_resources::Family;
use serde_json::{Value as Json, json};

use crate::{
    diagnosis::{Case, diagnose},
    facts::TargetFacts,
    fleet::{
        Fleet, TargetKey,
        testing::{network, pod, policy},
    },
    health::HealthState,
    keys::{LastVote, LastVotes, LiveKeys},
    plan::guards::duty::request_schedule,
    plan::verification::observe,
    policy::{EPOCH, Key},
    remediation::Observation,
    signal::{Mono, Now, Poll, Reported, Server, Signal, Value, metrics::ATTESTATIONS},
};

/// One policy of validators, polled every 10 s.
struct Validators {
    fleet: Fleet,
    key: Key,
    now: Mono,
}

impl Validators {
    fn new(family: Family, mut spec: Json, pods: &[&str]) -> Self {
        spec["role"] = json!("Validator");
        let (mut fleet, now, policy) = (Fleet::default(), Mono(1_000_000), policy("p", family, &spec));
        let (key, pods) = (Key::of(&policy), pods.iter().map(|uid| pod("n", uid, "x")).collect::<Vec<_>>());
        fleet.sync(vec![network("net", &format!("{family:?}"), &["n"])], vec![policy], &pods, now, now);
        Self { fleet, key, now }
    }

    /// With a rule that fires at once for a node that says that it syncs.
    fn of_solana() -> Self {
        let rules = json!([{"name": "preset/stalled", "disabled": true}, {"name": "preset/behind", "disabled": true},
            {"name": "own", "signal": "syncing", "above": 0}]);
        Self::new(Family::Solana, json!({"rules": rules}), &["a"])
    }

    fn of_ethereum(pods: &[&str]) -> Self {
        let source =
            json!({"name": "rpc", "scrape": {"port": 1, "reads": "EthereumValidator"}, "validators": ["7"]});
        Self::new(Family::EthereumConsensus, json!({"telemetry": [source]}), pods)
    }

    fn poll(&mut self, identity: Option<&str>, values: &[(Signal, u64)]) {
        self.now = self.now.plus(10_000);
        let values = values
            .iter()
            .chain(&[(Signal::Reachable, 1)])
            .map(|(signal, of)| (*signal, Ok(Value::Whole(*of))))
            .collect();
        let reported = Reported { address: identity.map(Into::into), ..Reported::default() };
        let poll = Poll { asked_at: self.now, observed_at: self.now, values, reported, timeout: None };
        self.fleet.file(&TargetKey { policy: self.key.clone(), uid: "a".into() }, "rpc", &poll, self.now);
    }

    /// The pod runs with `identity`, while the last vote of the identity "staked" is `behind` slots old.
    fn vote(&mut self, seconds: u64, identity: &str, behind: u64, syncing: bool) -> TargetFacts {
        for _ in 0..seconds / 10 {
            let slot = self.now.0 / 400;
            self.poll(Some(identity), &[(Signal::Head, slot), (Signal::Syncing, syncing.into())]);
            let votes = [("staked".into(), LastVote { slot: slot - behind, ..LastVote::default() })].into();
            self.fleet.file_votes(&self.key, &LastVotes { slot, usual_delay: 8, votes }, self.now).unwrap();
        }
        self.facts()
    }

    /// `counted_age`: the seconds since the last attestation by the client's counters.
    fn attest(&mut self, seconds: u64, is_live: bool, counted_age: u64, beacon_nodes: u64) -> HealthState {
        for _ in 0..seconds / 10 {
            self.poll(
                None,
                &[
                    (Signal::LastSignedAge, counted_age),
                    (Signal::BeaconNodes, beacon_nodes),
                    (Signal::Signing, 1),
                    (ATTESTATIONS, 5),
                ],
            );
            self.answer(Some(is_live.then_some(self.now.0 / EPOCH)));
        }
        self.facts().health.kind
    }

    /// The last epoch in which the one beacon node has seen the key, unless that node is away.
    #[expect(clippy::option_option, reason = "no answer, and one without an epoch")]
    fn answer(&mut self, seen_in: Option<Option<u64>>) {
        let epoch = self.now.0 / EPOCH;
        let read = seen_in.map(|seen_in| {
            let newest = seen_in.filter(|seen_in| seen_in + 1 >= epoch).map(|seen_in| (seen_in, 1));
            ("beacon".to_owned(), LiveKeys { epoch, newest, is_settled: true })
        });
        self.fleet.file_liveness(&self.key, read.as_slice(), self.now);
    }

    fn facts(&self) -> TargetFacts {
        self.fleet.snapshot(&self.key, self.now, Server(0)).unwrap().targets.remove(0).facts
    }

    fn is_verified(&self) -> bool {
        matches!(
            observe(self.fleet.scope(&self.key, Now::of(self.now)), |scope| scope.get("a"), None),
            Observation::Healthy { .. }
        )
    }

    /// For how many seconds its restart waits, with proposals after these.
    fn wait(&mut self, seconds: &[u64]) -> Option<u64> {
        let proposals = [("staked".into(), seconds.iter().map(|of| of * 1000).collect())].into();
        self.fleet.file_proposals(&self.key, proposals, self.now);
        Some(self.facts().duty?.until?.since(self.now) / 1000)
    }
}

#[test]
fn unstaked_standby_is_healthy_while_the_primary_does_not_vote() {
    let mut standby = Validators::of_solana();
    assert_eq!(standby.vote(200, "spare", 500, false).health.kind, HealthState::Healthy);
    assert!(standby.is_verified());
}

#[test]
fn validator_that_comes_back_with_a_spare_identity_is_down_until_its_own_votes() {
    let mut validator = Validators::of_solana();
    assert_eq!(validator.vote(100, "staked", 500, false).health.kind, HealthState::Unhealthy);
    assert_eq!(validator.vote(100, "spare", 500, false).health.kind, HealthState::Unhealthy);
    validator.vote(30, "spare", 1, false);
    assert_eq!(validator.vote(200, "spare", 500, false).health.kind, HealthState::Healthy, "it is a standby now");
}

#[test]
fn validator_whose_account_is_left_out_of_the_epoch_is_down_and_needs_no_step() {
    let mut validator = Validators::of_solana();
    validator.vote(30, "staked", 1, false);
    let last = LastVote { slot: validator.now.0 / 400, is_left_out: true, ..LastVote::default() };
    for _ in 0..30 {
        let slot = validator.now.0 / 400 + 25;
        validator.poll(Some("staked"), &[(Signal::Head, slot), (Signal::Syncing, 0)]);
        let votes = LastVotes { slot, usual_delay: 8, votes: [("staked".into(), last)].into() };
        validator.fleet.file_votes(&validator.key, &votes, validator.now).unwrap();
    }
    let snapshot = validator.fleet.snapshot(&validator.key, validator.now, Server(0)).unwrap();
    let now = crate::signal::Now { mono: validator.now, wall: crate::signal::Wall(0), server: Server(0) };
    let found = diagnose(&Case::alone(&snapshot.policy, &snapshot.targets[0], now));
    assert_eq!(snapshot.targets[0].facts.health.kind, HealthState::Unknown);
    assert!(found.lasting && found.own_advice.starts_with("fund its vote account"), "{found:?}");
}

#[test]
fn votes_that_are_as_late_as_the_others_are_no_loss() {
    let mut validator = Validators::of_solana();
    for behind in [10, 1].repeat(15) {
        assert_eq!(validator.vote(10, "staked", behind, false).health.kind, HealthState::Healthy);
    }
}

#[test]
fn votes_at_an_earlier_slot_count_only_after_ten_minutes_without_others() {
    for (seconds, counts) in [(60, false), (601, true)] {
        let mut validator = Validators::of_solana();
        validator.vote(20, "staked", 1, false);
        let old = LastVotes { slot: 7, ..LastVotes::default() };
        let filed = validator.fleet.file_votes(&validator.key, &old, validator.now.plus(seconds * 1000));
        assert_eq!(filed.is_some(), counts);
    }
}

#[test]
fn restart_waits_for_the_first_long_gap_between_proposals_if_there_is_one_in_time() {
    let mut validator = Validators::of_solana();
    validator.vote(20, "staked", 1, true);
    assert_eq!(validator.wait(&[]), None);
    assert_eq!(validator.wait(&[601]), None);
    assert_eq!(validator.wait(&[599]), Some(603));
    assert_eq!(validator.wait(&[200, 30, 900]), Some(204));
    assert_eq!(validator.wait(&[30, 500, 1_000]), None);
}

#[test]
fn unknown_schedule_delays_a_restart_until_the_limit_and_is_asked_for_only_meanwhile() {
    let mut validator = Validators::of_solana();
    for (seconds, is_unhealthy, waits) in [(60, false, false), (880, true, true), (40, true, false)] {
        assert_eq!(validator.vote(seconds, "staked", 1, is_unhealthy).duty.is_some(), waits);
        assert_eq!(
            validator.fleet.scope(&validator.key, Now::of(validator.now)).and_then(request_schedule).is_some(),
            waits
        );
    }
}

#[test]
fn wait_ends_when_the_validator_stops_signing() {
    let mut validator = Validators::of_solana();
    validator.vote(20, "staked", 1, true);
    assert_eq!(validator.wait(&[60]), Some(64));
    assert_eq!(validator.vote(10, "staked", 33, true).duty, None);
}

#[test]
fn liveness_outranks_a_counter_that_stands() {
    let mut client = Validators::of_ethereum(&["a"]);
    assert_eq!(client.attest(1_000, true, 9_999, 1), HealthState::Healthy);
}

/// The health of a client over 12 epochs, without repetitions. Its key attests in the first slot of even epochs, and in the last
/// of odd ones, until `stops_at`. The beacon node is away during `away`, and knows only what came after. With `is_lost`, it
/// sees nothing from the start of `away` on. Times are seconds from the start of an even epoch.
fn follow_client(stops_at: u64, away: std::ops::Range<u64>, is_lost: bool) -> Vec<(HealthState, u64)> {
    let (mut client, mut states) = (Validators::of_ethereum(&["a"]), Vec::new());
    client.now = Mono(4 * EPOCH);
    let duties = (0..12).map(|epoch| 384 * epoch + 372 * (epoch % 2)).filter(|at| *at < stops_at);
    for second in (10..12 * 384).step_by(10) {
        let done = || duties.clone().filter(|at| *at <= second);
        let (count, age) = (done().count() as u64, second - done().max().unwrap());
        let counted = [(Signal::LastSignedAge, age), (ATTESTATIONS, count)];
        client.poll(None, &[counted, [(Signal::Signing, 1), (Signal::BeaconNodes, 1)]].concat());
        let is_known = |at: &u64| if is_lost { *at < away.start } else { second < away.start || *at >= away.end };
        client.answer((!away.contains(&second)).then(|| done().filter(is_known).max().map(|at| 4 + at / 384)));
        states.push((client.facts().health.kind, second));
    }
    states.dedup_by_key(|(state, _)| *state);
    states
}

#[test]
fn beacon_node_that_has_lost_its_memory_says_nothing_against_a_client() {
    for start in (1_500..2_300).step_by(70) {
        // The first restart falls between two questions.
        for lasts in [0, 40, 400, 900] {
            let away = start..start + lasts;
            assert_eq!(follow_client(u64::MAX, away.clone(), false), [(HealthState::Healthy, 10)], "{away:?}");
        }
    }
}

#[test]
fn client_that_stops_is_unhealthy_within_three_epochs_whether_or_not_its_beacon_node_restarts() {
    for away in [9_999..9_999, 1_700..1_740, 2_400..2_440] {
        let states = follow_client(1_540, away, false);
        assert!(matches!(states[..], [.., (HealthState::Unhealthy, at)] if at <= 7 * 384 + 50), "{states:?}");
    }
}

#[test]
fn client_whose_counter_rises_while_no_node_sees_its_key_is_not_healthy_and_gets_no_restart() {
    let states = follow_client(u64::MAX, 1_540..1_540, true);
    assert!(matches!(states[..], [(HealthState::Healthy, _), (HealthState::Unknown, ..=2_740)]), "{states:?}");
}

#[test]
fn counters_decide_if_several_pods_may_have_the_keys() {
    assert_eq!(Validators::of_ethereum(&["a", "b"]).attest(2_000, false, 0, 1), HealthState::Healthy);
    assert_eq!(Validators::of_ethereum(&["a", "b"]).attest(100, true, 9_999, 1), HealthState::Unhealthy);
}

#[test]
fn client_has_two_epochs_after_its_beacon_node_is_back() {
    let mut client = Validators::of_ethereum(&["a"]);
    client.attest(2_000, false, 0, 0);
    assert_eq!(client.attest(760, false, 0, 1), HealthState::Healthy);
    assert_eq!(client.attest(60, false, 0, 1), HealthState::Unhealthy);
}

#[test]
fn new_client_is_verified_only_when_a_beacon_node_has_seen_its_keys() {
    let mut client = Validators::of_ethereum(&["a"]);
    assert_eq!((client.attest(700, false, 0, 1), client.is_verified()), (HealthState::Healthy, false));
    client.attest(10, true, 0, 1);
    assert!(client.is_verified());
}
