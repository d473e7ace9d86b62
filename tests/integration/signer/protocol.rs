//! Faulty and hostile nodes. None of them gets more than an error, and none blocks the signer.

use std::time::Duration;

use mainstay_signer::{
    Counts, Outcome, converse,
    frame::{Broken, LONGEST},
    privval::{Place, Step, Timestamp, canonical::Signed, reply},
};
use proptest::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio_util::sync::CancellationToken;

use super::support::fields::{put_bytes, put_delimited, put_int, put_message};
use crate::signer::{
    exchange_messages, messages, privval_signer,
    support::guards::{AlwaysRefuse, AlwaysSign},
    vectors::exchanges,
};

const PING: [u8; 3] = [2, 0x3a, 0];
const PONG: [u8; 3] = [2, 0x42, 0];

fn request(name: &str) -> Vec<u8> {
    exchanges().iter().find(|exchange| exchange.name == name).unwrap().request.clone()
}

fn with_length(message: &[u8]) -> Vec<u8> {
    let mut frame = Vec::new();
    put_delimited(&mut frame, message);
    frame
}

#[test]
fn end_of_a_connection_is_not_an_error() {
    let (answers, ended, counts) = exchange_messages(&PING, &mut AlwaysSign);
    assert!(ended.is_ok());
    assert_eq!((answers.as_slice(), counts.of(Outcome::Ping), counts.connections.get()), (&PONG[..], 1, 1));
    assert!(exchange_messages(&[], &mut AlwaysSign).1.is_ok());
}

#[test]
fn message_with_an_excessive_length_is_not_read() {
    let lengths: [&[u8]; 5] = [
        &[0x81, 0x80, 0x40],
        &[0xff, 0xff, 0x7f],
        &[0xff, 0xff, 0xff, 0xff, 0x0f],
        &[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01],
        &[0x80, 0x80, 0x80, 0x00],
    ];
    for length in lengths {
        let requests = [&PING, length, &[0; 64], &PING].concat();
        let (answers, ended, counts) = exchange_messages(&requests, &mut AlwaysSign);
        assert!(matches!(ended, Err(Broken::TooLong)), "{length:x?}: {ended:?}");
        assert_eq!((answers.as_slice(), counts.given_up("too_long")), (&PONG[..], 1));
    }
}

#[test]
fn longest_allowed_message_is_read() {
    // A ping with an unknown field, which is skipped.
    let filling = LONGEST - 2 - 4 - 4;
    let mut inner = vec![0x7a];
    put_delimited(&mut inner, &vec![0; filling]);
    let mut message = Vec::new();
    put_message(&mut message, 7, &inner);
    message.resize(message.len().min(LONGEST), 0);
    assert!(LONGEST - message.len() < 8, "{}", message.len());
    let (answers, ended, _) = exchange_messages(&with_length(&message), &mut AlwaysSign);
    assert!(ended.is_ok(), "{ended:?}");
    assert_eq!(answers, PONG);
}

#[test]
fn truncated_message_is_an_error() {
    let whole = request("vote: a precommit with an extension");
    for end in 1..whole.len() {
        let (answers, ended, counts) = exchange_messages(&whole[..end], &mut AlwaysSign);
        assert!(matches!(ended, Err(Broken::Truncated)), "{end}: {ended:?}");
        assert_eq!((answers.len(), counts.given_up("truncated")), (0, 1));
    }
}

#[test]
fn invalid_request_ends_the_connection() {
    // An empty message, an unknown request, an obsolete field type, a request without its vote, and all
    // answers.
    let mut wrong: Vec<Vec<u8>> = vec![vec![], vec![0x5a, 0], vec![0x3b], vec![0x1a, 0]];
    wrong.extend(exchanges().iter().filter_map(|exchange| Some(messages(&exchange.answer).first()?.to_vec())));
    assert!(wrong.len() > 30);
    for message in wrong {
        let requests = [with_length(&message), PING.to_vec()].concat();
        let (answers, ended, counts) = exchange_messages(&requests, &mut AlwaysSign);
        assert!(matches!(ended, Err(Broken::Malformed(_))), "{message:x?}: {ended:?}");
        assert_eq!((answers.len(), counts.given_up("malformed")), (0, 1));
    }
}

#[test]
fn guard_is_asked_about_the_last_value_of_a_repeated_field() {
    let (mut vote, mut body, mut message) = (Vec::new(), Vec::new(), Vec::new());
    put_int(&mut vote, 1, 1);
    put_int(&mut vote, 2, 5);
    put_int(&mut vote, 2, 6);
    put_bytes(&mut vote, 6, &[7; 20]);
    put_message(&mut body, 1, &vote);
    put_bytes(&mut body, 2, crate::signer::CHAIN.as_bytes());
    put_message(&mut message, 3, &body);
    let mut guard = AlwaysRefuse::default();
    exchange_messages(&with_length(&message), &mut guard).1.unwrap();
    assert_eq!(guard.asked, [Place { height: 6, round: 0, step: Step::Prevote }]);
    assert_eq!(Signed::read(&guard.sign_bytes[0]).unwrap().place, guard.asked[0]);
}

#[test]
fn refusal_does_not_end_the_connection() {
    let requests = [
        request("vote: a high height"),
        request("proposal: a proposal"),
        request("vote: the last height"),
        request("vote: the first height"),
        PING.to_vec(),
    ]
    .concat();
    let mut double_sign_guard = AlwaysRefuse::default();
    let (answers, ended, counts) = exchange_messages(&requests, &mut double_sign_guard);
    assert!(ended.is_ok());
    let answers = messages(&answers);
    assert_eq!((answers.len(), counts.of(Outcome::Refused), counts.of(Outcome::Ping)), (5, 4, 1));
    let at = |height, round, step| Place { height, round, step };
    let asked = [
        at(1 << 62, 1, Step::Precommit),
        at(81_204, 0, Step::Propose),
        at((1 << 63) - 1, 1, Step::Precommit),
        at(1, 0, Step::Prevote),
    ];
    assert_eq!(double_sign_guard.asked, asked);
    // The order of the requests does not matter for the order of heights, rounds and steps.
    assert!(asked[3] < asked[1] && asked[1] < asked[0] && asked[0] < asked[2]);
}

#[test]
fn invalid_vote_or_proposal_is_refused_without_asking_the_guard() {
    let block = {
        let mut parts = Vec::new();
        put_int(&mut parts, 1, 1);
        put_bytes(&mut parts, 2, &[2; 32]);
        let mut block = Vec::new();
        put_bytes(&mut block, 1, &[1; 32]);
        put_message(&mut block, 2, &parts);
        block
    };
    let vote = |kind, height, round, block: &[u8], address: usize, index, extension: &[u8]| {
        let mut vote = Vec::new();
        put_int(&mut vote, 1, kind);
        put_int(&mut vote, 2, height);
        put_int(&mut vote, 3, round);
        put_message(&mut vote, 4, block);
        put_bytes(&mut vote, 6, &vec![7; address]);
        put_int(&mut vote, 7, index);
        put_bytes(&mut vote, 9, extension);
        (3, vote)
    };
    let proposal = |kind, height, round, pol_round, block: &[u8]| {
        let mut proposal = Vec::new();
        put_int(&mut proposal, 1, kind);
        put_int(&mut proposal, 2, height);
        put_int(&mut proposal, 3, round);
        put_int(&mut proposal, 4, pol_round);
        put_message(&mut proposal, 5, block);
        (5, proposal)
    };
    let half = &block[..34];
    let cases = [
        (true, vote(2, 5, 0, &block, 20, 0, b"extension")),
        (true, vote(1, 5, 0, &[], 20, 0, b"")),
        (false, vote(0, 5, 0, &block, 20, 0, b"")),
        (false, vote(32, 5, 0, &block, 20, 0, b"")),
        (false, vote(1, 0, 0, &block, 20, 0, b"")),
        (false, vote(1, -5, 0, &block, 20, 0, b"")),
        (false, vote(1, 5, -1, &block, 20, 0, b"")),
        (false, vote(1, 5, 0, half, 20, 0, b"")),
        (false, vote(1, 5, 0, &block, 0, 0, b"")),
        (false, vote(1, 5, 0, &block, 200_000, 0, b"")),
        (false, vote(1, 5, 0, &block, 20, -1, b"")),
        (false, vote(1, 5, 0, &block, 20, 0, b"extension")),
        (false, vote(2, 5, 0, &[], 20, 0, b"extension")),
        (true, proposal(32, 5, 1, 0, &block)),
        (true, proposal(32, 5, 1, -1, &block)),
        (false, proposal(1, 5, 1, 0, &block)),
        (false, proposal(32, 0, 1, 0, &block)),
        (false, proposal(32, 5, -1, 0, &block)),
        (false, proposal(32, 5, 1, -2, &block)),
        (false, proposal(32, 5, 1, 0, &[])),
        (false, proposal(32, 5, 1, 0, half)),
    ];
    for (fit, (number, content)) in cases {
        let mut body = Vec::new();
        put_message(&mut body, 1, &content);
        put_bytes(&mut body, 2, crate::signer::CHAIN.as_bytes());
        let mut message = Vec::new();
        put_message(&mut message, number, &body);
        let (mut double_sign_guard, mut out) = (AlwaysRefuse::default(), Vec::new());
        let outcome = crate::signer::answer(&message, &mut double_sign_guard, &mut out).unwrap();
        let expected = if fit { Outcome::Refused } else { Outcome::Unfit };
        assert_eq!((outcome, double_sign_guard.asked.len()), (expected, usize::from(fit)), "{content:x?}");
        assert!(out.len() < 200);
    }
}

#[test]
fn long_refusal_reason_is_truncated() {
    let mut out = Vec::new();
    reply::Reply::NoVote(&"ü".repeat(100_000)).write(&mut out);
    assert!(out.len() < 600 && String::from_utf8_lossy(&out).contains("üüü"));
}

#[tokio::test(start_paused = true)]
async fn incomplete_message_times_out() {
    let (node, ours) = tokio::io::duplex(1024);
    let counts = Counts::default();
    let (mut from_us, mut to_us) = tokio::io::split(node);
    let ours =
        async { converse(ours, privval_signer(), &mut AlwaysSign, &counts, &CancellationToken::new()).await };
    let node = async {
        // There is no timeout before the first byte.
        tokio::time::sleep(Duration::from_secs(3600)).await;
        to_us.write_all(&PING).await.unwrap();
        let mut pong = [0; 3];
        from_us.read_exact(&mut pong).await.unwrap();
        assert_eq!(pong, PONG);
        to_us.write_all(&[0x81]).await.unwrap();
        let begun = tokio::time::Instant::now();
        assert_eq!(from_us.read(&mut pong).await.unwrap(), 0);
        begun.elapsed()
    };
    let (ended, waited) = tokio::join!(ours, node);
    assert!(matches!(ended, Err(Broken::Slow)), "{ended:?}");
    assert_eq!((waited.as_secs(), counts.given_up("slow")), (5, 1));
}

#[tokio::test(start_paused = true)]
async fn node_that_reads_no_answers_times_out() {
    let (mut node, ours) = tokio::io::duplex(64);
    let counts = Counts::default();
    let stop = CancellationToken::new();
    let mut double_sign_guard = AlwaysSign;
    let ours = converse(ours, privval_signer(), &mut double_sign_guard, &counts, &stop);
    let node = async {
        let key = request("the key");
        while node.write_all(&key).await.is_ok() {}
    };
    let (ended, ()) = tokio::join!(ours, node);
    assert!(matches!(ended, Err(Broken::Slow)), "{ended:?}");
}

#[tokio::test(start_paused = true)]
async fn connection_ends_when_the_signer_stops() {
    let (_node, ours) = tokio::io::duplex(64);
    let stop = CancellationToken::new();
    let stopping = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        stop.cancel();
    };
    let counts = Counts::default();
    let mut double_sign_guard = AlwaysSign;
    let (ended, ()) =
        tokio::join!(converse(ours, privval_signer(), &mut double_sign_guard, &counts, &stop), stopping);
    assert!(ended.is_ok());
}

#[test]
fn every_ping_of_a_flood_is_answered() {
    let (answers, ended, counts) = exchange_messages(&PING.repeat(100_000), &mut AlwaysSign);
    assert!(ended.is_ok());
    assert_eq!((answers.len(), counts.of(Outcome::Ping)), (300_000, 100_000));
}

#[test]
fn replayed_requests_are_all_refused() {
    let mut double_sign_guard = crate::signer::support::guards::LikeFileSigner::default();
    let first = request("the next height");
    let before = request("the height before");
    let (answers, ended, counts) =
        exchange_messages(&[first, before.repeat(100_000)].concat(), &mut double_sign_guard);
    assert!(ended.is_ok());
    assert_eq!(messages(&answers).len(), 100_001);
    assert_eq!((counts.of(Outcome::Signed), counts.of(Outcome::Refused)), (1, 100_000));
}

#[test]
fn timestamp_out_of_range_is_an_error() {
    assert!(Timestamp::new(-62_135_596_801, 0).is_none());
    assert!(Timestamp::new(253_402_300_800, 0).is_none());
    assert!(Timestamp::new(0, -1).is_none() && Timestamp::new(0, 1_000_000_000).is_none());
}

/// All requests of the vectors, without their lengths.
fn known() -> Vec<Vec<u8>> {
    exchanges().iter().filter_map(|exchange| Some(messages(&exchange.request).first()?.to_vec())).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(2000) })]

    #[test]
    fn random_bytes_are_an_error_or_have_a_short_answer(requests in proptest::collection::vec(any::<u8>(), 0..300)) {
        let (answers, _, _) = exchange_messages(&requests, &mut AlwaysSign);
        for answer in messages(&answers) {
            prop_assert!(answer.len() <= reply::LONGEST);
        }
    }

    #[test]
    fn modified_request_is_an_error_or_has_a_short_answer(
        which in any::<prop::sample::Index>(),
        changes in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>(), 0..4_u8), 1..6),
    ) {
        let known = known();
        let mut message = which.get(&known).clone();
        for (at, byte, how) in changes {
            let index = at.index(message.len().max(1));
            match how {
                0 if !message.is_empty() => message[index] = byte,
                1 => message.insert(index, byte),
                2 if !message.is_empty() => drop(message.remove(index)),
                _ => message.truncate(index),
            }
        }
        let mut out = Vec::new();
        match crate::signer::answer(&message, &mut AlwaysSign, &mut out) {
            Ok(_) => prop_assert!(!out.is_empty() && out.len() <= reply::LONGEST),
            Err(_) => prop_assert!(out.is_empty()),
        }
    }
}
