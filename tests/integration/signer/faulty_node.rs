//! Faulty and hostile nodes against a whole signer: protocol, guard and disk. Every signature is checked from outside.

use std::{sync::Arc, time::Duration};

use mainstay_signer::{
    Counts, Outcome, converse,
    durable_guard::lock,
    frame::{Broken, LONGEST},
    privval::{
        Place, Step,
        message::{PRECOMMIT, PREVOTE, PROPOSAL},
    },
};
use mainstay_signing::signing::{Part, Refusal};
use mainstay_test_support::{signing_records::Records, wait::until};
use proptest::prelude::*;
use tokio_util::sync::CancellationToken;

use crate::signer::{
    privval_signer,
    support::{
        node::{KINDS, SignRequest, Signatures, prevote},
        stepped_signer::SteppedSigner,
    },
    vectors::exchanges,
};

const START: i64 = 100;

/// A signer with the reserved heights 101 to 121, its record, and no signatures yet.
fn active_signer() -> (SteppedSigner, Records, Signatures) {
    let record = Records::adopted(START.try_into().unwrap());
    record.offer("a");
    let (signer, mut signatures) = (SteppedSigner::new("a", 1), Signatures::default());
    assert_eq!(signatures.send(&prevote(START + 1, 9).frame(), &mut Arc::clone(&signer.guard)).unwrap(), (0, 1));
    signer.read_record(&record).unwrap();
    (signer, record, signatures)
}

/// Checks that the signatures, the state on the disk and the signature log agree.
fn assert_state_and_log_agree(signer: &SteppedSigner, signatures: &Signatures) {
    let places = signatures.places();
    let guard = lock(&signer.guard);
    let last = guard.gate().disk.last.as_ref().map(|entry| (entry.at.height.0, entry.at.round));
    assert_eq!(last, places.last().map(|place| (place.height, place.round)));
    let lines = signer.lines();
    assert_eq!(lines.len(), places.len());
    for (line, place) in lines.iter().zip(places) {
        assert_eq!((line.height, line.round), (place.height, place.round));
    }
}

#[test]
fn each_height_round_and_step_is_signed_at_most_once() {
    let (signer, record, mut signatures) = active_signer();
    let mut guard = Arc::clone(&signer.guard);
    // Each height, round and step, for two blocks, in a shuffled order.
    let mut asked = 0_u64;
    let all: Vec<_> = (0..21 * 3 * 3 * 2).map(|at| at * 101 % (21 * 3 * 3 * 2)).collect();
    for at in all {
        let (height, round, kind, block) = (at / 18, at / 6 % 3, at / 2 % 3, at % 2);
        let kind = KINDS[usize::try_from(kind).unwrap()];
        let ask = SignRequest {
            kind,
            height: START + 1 + i64::from(height),
            round,
            block: Some(u8::try_from(block).unwrap()),
            seconds: i64::from(at),
        };
        let (accepted, others) = signatures.send(&ask.frame(), &mut guard).unwrap();
        assert_eq!(accepted + others, 1);
        asked += 1;
        signer.read_record(&record).unwrap();
    }
    assert_state_and_log_agree(&signer, &signatures);
    let accepted: u64 =
        [Step::Propose, Step::Prevote, Step::Precommit].map(|step| signer.counts.signed_so_far(step)).iter().sum();
    let refused: u64 =
        [Refusal::Behind, Refusal::Conflict].map(|why| signer.counts.refused_so_far(why)).iter().sum();
    assert_eq!((accepted + refused, accepted), (asked, signatures.places().len() as u64));
    assert!(accepted > 3, "{accepted} signed");
}

#[test]
fn replayed_request_gets_the_last_signature_or_a_refusal() {
    let (signer, _, mut signatures) = active_signer();
    let mut guard = Arc::clone(&signer.guard);
    let mut run = Vec::new();
    for height in START + 1..=START + 5 {
        for kind in KINDS {
            run.push(SignRequest { kind, height, round: 0, block: Some(1), seconds: height }.frame());
        }
    }
    assert_eq!(signatures.send(&run.concat(), &mut guard).unwrap(), (15, 0));
    // All requests again, a thousand times: only the last one gets its signature again.
    for _ in 0..10 {
        assert_eq!(signatures.send(&run.concat().repeat(100), &mut guard).unwrap(), (100, 1400));
    }
    let last = SignRequest { kind: PRECOMMIT, height: START + 5, round: 0, block: Some(1), seconds: START + 5 };
    // With another time the vote gets its earlier time, which `Signatures` checks. Any other change is refused.
    assert_eq!(signatures.send(&SignRequest { seconds: 9_999, ..last }.frame(), &mut guard).unwrap(), (1, 0));
    for other in [
        SignRequest { block: Some(2), ..last },
        SignRequest { block: None, ..last },
        SignRequest { kind: PREVOTE, ..last },
        SignRequest { kind: PROPOSAL, ..last },
        SignRequest { height: START + 4, round: 7, ..last },
    ] {
        assert_eq!(signatures.send(&other.frame(), &mut guard).unwrap(), (0, 1), "{other:?}");
    }
    assert_state_and_log_agree(&signer, &signatures);
}

/// Unlike a vote, a proposal with another time is a different proposal.
#[test]
fn proposal_is_not_signed_again_with_another_time() {
    let (signer, _, mut signatures) = active_signer();
    let mut guard = Arc::clone(&signer.guard);
    let first = SignRequest { kind: PROPOSAL, height: START + 1, round: 0, block: Some(1), seconds: 5 };
    assert_eq!(signatures.send(&first.frame().repeat(3), &mut guard).unwrap(), (3, 0));
    assert_eq!(signatures.send(&SignRequest { seconds: 6, ..first }.frame(), &mut guard).unwrap(), (0, 1));
    assert_state_and_log_agree(&signer, &signatures);
}

#[test]
fn extreme_heights_and_rounds_are_refused() {
    let (signer, record, mut signatures) = active_signer();
    let mut guard = Arc::clone(&signer.guard);
    let before = record.record();
    for height in [i64::MIN, -1, 0, START, 1 << 53, 1 << 62, i64::MAX] {
        for round in [i32::MIN, -1, 0, i32::MAX] {
            for kind in KINDS {
                let ask = SignRequest { kind, height, round, block: Some(1), seconds: 1 };
                assert_eq!(signatures.send(&ask.frame(), &mut guard).unwrap(), (0, 1), "{ask:?}");
                signer.read_record(&record).unwrap();
            }
        }
    }
    assert_eq!(record.record(), before);
    assert_eq!(signatures.places(), []);
    // The highest round blocks only other requests for the same height.
    let last = SignRequest { round: i32::MAX, ..prevote(START + 1, 1) };
    assert_eq!(signatures.send(&last.frame(), &mut guard).unwrap(), (1, 0));
    assert_eq!(signatures.send(&prevote(START + 1, 1).frame(), &mut guard).unwrap(), (0, 1));
    assert_eq!(signatures.send(&prevote(START + 2, 1).frame(), &mut guard).unwrap(), (1, 0));
    assert_state_and_log_agree(&signer, &signatures);
}

#[test]
fn vote_of_nearly_a_mebibyte_is_signed() {
    let (signer, _, mut signatures) = active_signer();
    let mut guard = Arc::clone(&signer.guard);
    let vote = SignRequest { kind: PRECOMMIT, ..prevote(START + 1, 1) };
    assert_eq!(signatures.send(&vote.extended(LONGEST - 300), &mut guard).unwrap(), (1, 0));
    // A message that is too long only ends the connection.
    let ended = signatures.send(&SignRequest { height: START + 2, ..vote }.extended(LONGEST), &mut guard);
    assert!(matches!(ended, Err(Broken::TooLong)), "{ended:?}");
    assert_eq!(signatures.send(&prevote(START + 2, 1).frame(), &mut guard).unwrap(), (1, 0));
    assert_state_and_log_agree(&signer, &signatures);
}

#[test]
fn standby_signs_nothing() {
    let record = Records::adopted(100);
    record.offer("b");
    let (signer, mut signatures) = (SteppedSigner::new("a", 1), Signatures::default());
    signer.read_record(&record).unwrap();
    let before = lock(&signer.guard).gate().clone();
    let mut guard = Arc::clone(&signer.guard);
    for exchange in exchanges() {
        let _ = signatures.send(&exchange.request, &mut guard);
        signer.read_record(&record).unwrap();
    }
    for height in 1..200 {
        assert_eq!(signatures.send(&prevote(height, 1).frame(), &mut guard).unwrap(), (0, 1));
    }
    assert!(matches!(before.part, Part::Idle));
    assert_eq!((lock(&signer.guard).gate(), signatures.places()), (&before, vec![]));
    assert!(signer.counts.refused_so_far(Refusal::NotHolder) > 200);
}

/// A hundred thousand requests, most of them invalid. `measurements` sends a million.
#[test]
fn invalid_requests_do_not_change_the_state() {
    let (signer, record, mut signatures) = active_signer();
    let mut guard = Arc::clone(&signer.guard);
    assert_eq!(signatures.send(&prevote(START + 2, 1).frame(), &mut guard).unwrap(), (1, 0));
    let round = [
        prevote(START + 2, 1).frame(),
        prevote(START + 1, 1).frame(),
        prevote(START + 2, 2).frame(),
        prevote(1 << 62, 1).frame(),
        prevote(START, 1).frame(),
        prevote(-1, 1).frame(),
        prevote(START + 22, 1).frame(),
        SignRequest { block: None, ..prevote(START + 2, 1) }.frame(),
        SignRequest { kind: PROPOSAL, ..prevote(START + 2, 1) }.frame(),
        vec![2, 0x3a, 0],
    ]
    .concat();
    let counts = Counts::default();
    let requests = round.repeat(10_000);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    // The answers are checked in other tests, and dropped here.
    let stream = tokio::io::join(&requests[..], tokio::io::sink());
    runtime.block_on(converse(stream, privval_signer(), &mut guard, &counts, &CancellationToken::new())).unwrap();

    let outcomes = [Outcome::Refused, Outcome::Unfit, Outcome::Ping, Outcome::SignedAgain, Outcome::Signed];
    assert_eq!(outcomes.map(|outcome| counts.of(outcome)), [70_000, 10_000, 10_000, 10_000, 0]);
    signer.read_record(&record).unwrap();
    assert_eq!(record.record().ceiling.0, 121);
    assert_eq!(signatures.send(&prevote(START + 3, 1).frame(), &mut guard).unwrap(), (1, 0));
    assert_state_and_log_agree(&signer, &signatures);
}

/// Requests of the node and reads of the record do not block each other.
#[tokio::test]
async fn record_is_read_during_a_flood_of_requests() {
    use mainstay_signer::{dial, follow::follow};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    let folder = tempfile::tempdir().unwrap();
    let socket = folder.path().join("privval.sock");
    let listener = tokio::net::UnixListener::bind(&socket).unwrap();
    let record = Records::adopted(100);
    let signer = SteppedSigner::new("a", 1);
    let (mut guard, counts, stop) = (Arc::clone(&signer.guard), Counts::default(), CancellationToken::new());
    let node = async {
        let (mut from, mut to) = listener.accept().await.unwrap().0.into_split();
        let requests =
            [prevote(101, 1).frame(), prevote(1 << 62, 1).frame(), vec![2, 0x3a, 0]].concat().repeat(100);
        let (write, read) = (async { while to.write_all(&requests).await.is_ok() {} }, async {
            let mut answers = vec![0; 1 << 16];
            while from.read(&mut answers).await.is_ok_and(|read| read > 0) {}
        });
        tokio::join!(write, read);
    };
    let refused = || counts.of(Outcome::Refused);
    let operator = async {
        until("1,000 refusals before the offer", || refused() > 1_000).await;
        record.offer("a");
        until("the read of the record", || signer.counts.holding.get() > 0).await;
        let before = refused();
        until("100 refusals after the read", || refused() > before + 100).await;
        stop.cancel();
    };
    let every = Duration::from_millis(200);
    tokio::join!(
        dial(&socket, privval_signer(), &mut guard, &counts, &stop),
        follow(&signer.guard, &record, every, &counts, &stop),
        async { tokio::join!(node, operator) }
    );
    let record = record.record();
    assert!(record.lowered && record.ceiling.0 >= 100, "{record:?}");
}

/// All requests of the vectors, and some that this signer signs, without their lengths.
fn known() -> Vec<Vec<u8>> {
    let mut known: Vec<_> = exchanges().iter().map(|exchange| exchange.request.clone()).collect();
    for height in START + 1..START + 6 {
        known.extend(KINDS.map(|kind| SignRequest { kind, height, round: 0, block: Some(1), seconds: 1 }.frame()));
    }
    known.iter().filter_map(|frame| Some(crate::signer::messages(frame).first()?.to_vec())).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(200) })]

    /// One signer, and a sequence of modified requests.
    #[test]
    fn modified_request_gets_no_second_signature(
        requests in proptest::collection::vec(
            (any::<prop::sample::Index>(), any::<prop::sample::Index>(), any::<u8>(), 0..5_u8), 1..60,
        ),
    ) {
        let (signer, record, mut signatures) = active_signer();
        let (mut guard, known) = (Arc::clone(&signer.guard), known());
        let mut looks = 0;
        for (which, at, byte, how) in requests {
            let mut message = which.get(&known).clone();
            let index = at.index(message.len());
            match how {
                0 => message[index] = byte,
                1 => message.insert(index, byte),
                2 => drop(message.remove(index)),
                3 => message.truncate(index),
                _ => {}
            }
            let mut frame = Vec::new();
            super::support::fields::put_delimited(&mut frame, &message);
            let _ = signatures.send(&frame, &mut guard);
            if byte & 1 == 0 {
                signer.read_record(&record).unwrap();
                looks += 1;
            }
        }
        assert_state_and_log_agree(&signer, &signatures);
        let above: Vec<Place> = signatures.places();
        prop_assert!(above.iter().all(|place| place.height > 100 && place.height <= record.record().ceiling.0));
        // The ceiling rises in limited steps, whatever height is requested.
        prop_assert!(record.record().ceiling.0 <= 121 + 1_020 * looks);
    }
}
