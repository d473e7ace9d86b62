use mainstay_resources::{WitnessParty, Witnesses};
use ring::signature::Ed25519KeyPair;

use super::*;

const NOW: i64 = 1_800_000_000;

fn halted() -> Statement {
    Statement {
        chain_id: "hub".into(),
        subject: CHAIN.into(),
        claim: Claim::Down,
        height: None,
        time: NOW,
        valid_until: NOW + 60,
    }
}

fn signed(key: u8, statement: &Statement) -> Signed {
    statement.sign(&Ed25519KeyPair::from_seed_unchecked(&[key; 32]).unwrap())
}

/// Party N has the keys N and N + 10.
fn board(parties: u8, lines: &[String]) -> Board {
    let party = |of: u8| WitnessParty {
        name: format!("p{of}"),
        url: String::new(),
        keys: [of, of + 10].map(|key| signed(key, &halted()).key.to_lowercase()).into(),
    };
    let mut board = Board::new(
        "hub",
        &Witnesses { parties: (0..parties).map(party).collect(), endpoints: Vec::new(), heartbeats: Vec::new() },
    );
    board.read(&lines.concat(), NOW);
    board
}

#[test]
fn second_vote_needs_a_fresh_statement_of_another_listed_party() {
    let majority = |parties, second: String| {
        board(parties, &[signed(0, &halted()).line(), second]).tallies(NOW)[0].majority()
    };
    let line = |statement| signed(1, &statement).line();
    assert_eq!([2, 3, 4].map(|parties| majority(parties, line(halted()))), [None, Some(Claim::Down), None]);
    for (why, second) in [
        ("the same party", signed(10, &halted()).line()),
        ("not listed", signed(5, &halted()).line()),
        ("altered", line(Statement { claim: Claim::Up, ..halted() }).replace("up", "down")),
        ("another chain", line(Statement { chain_id: "other".into(), ..halted() })),
        ("expired", line(Statement { valid_until: NOW - 1, ..halted() })),
        ("valid for ever", line(Statement { time: NOW - 121, valid_until: i64::MAX, ..halted() })),
        ("from the future", line(Statement { time: i64::MAX, ..halted() })),
        ("replaced", line(Statement { claim: Claim::Up, time: NOW + 1, ..halted() }) + &line(halted())),
    ] {
        assert_eq!(majority(3, second), None, "{why}");
    }
}

#[test]
fn different_statements_for_different_readers_are_proven_to_all() {
    let [first, second] = [Claim::Up, Claim::Down]
        .map(|claim| board(3, &[signed(2, &Statement { claim, ..halted() }).line()]).file(NOW));
    assert!(
        board(3, &[first.clone(), first.replace("up", "down")]).contradictions().is_empty(),
        "a forgery proves nothing"
    );
    let later = board(3, &[board(3, &[first, second]).file(NOW + 3_600)]);
    assert_eq!(later.contradictions(), ["p2 signed contradicting statements, and has no vote for a day"]);
    assert!(later.absent(NOW).contains(&"p2"));
}

#[test]
fn majority_overrules_the_own_observation() {
    let tally = |up, down| Tally {
        subject: CHAIN.into(),
        up: vec![String::new(); up],
        down: vec![String::new(); down],
        listed: 7,
    };
    assert!(tally(3, 1).alerts(Some(Claim::Down)) && !tally(4, 1).alerts(Some(Claim::Down)));
    assert!(tally(1, 4).alerts(Some(Claim::Up)) && !tally(0, 3).alerts(None));
}

#[test]
fn quorum_is_lost_with_half_of_the_parties() {
    let lines = [0, 1].map(|key| signed(key, &halted()).line());
    assert_eq!(board(3, &lines).missing_for_quorum(NOW), None);
    assert_eq!(board(4, &lines).missing_for_quorum(NOW), Some(vec!["p2", "p3"]));
}

#[test]
fn the_alert_about_a_halted_chain_says_so_in_its_title() {
    let tallies = board(3, &[signed(0, &halted()).line()]).tallies(NOW);
    assert_eq!(tallies[0].outage(), "the chain has halted");
}
