//! Compares messages and sign-bytes with vectors made by `CometBFT`, see `vectors/README.md`.

use std::sync::LazyLock;

use mainstay_signer::{
    Outcome,
    privval::{
        Malformed, Proposal, Reply, Vote,
        canonical::{self, Signed},
        message::PROPOSAL,
    },
};
use prost::{
    Message,
    encoding::{DecodeContext, decode_key, skip_field},
};
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::signer::{
    CHAIN, key,
    support::guards::{AlwaysRefuse, AlwaysSign, AlwaysSignAgain, LikeFileSigner},
    unhex,
};

pub fn files() -> &'static Value {
    static FILES: LazyLock<Value> =
        LazyLock::new(|| serde_json::from_str(include_str!("vectors/files.json")).unwrap());
    &FILES
}

/// Whole requests, with the answers of `CometBFT`'s signer.
pub fn exchanges() -> &'static [Exchange] {
    static EXCHANGES: LazyLock<Vec<Exchange>> = LazyLock::new(|| {
        let file: Value = serde_json::from_str(include_str!("vectors/exchanges.json")).unwrap();
        assert_eq!(file["chain"], CHAIN);
        let exchanges = file["exchanges"].as_array().unwrap().iter().map(|exchange| Exchange {
            name: string(exchange, "name"),
            request: bytes(exchange, "request"),
            answer: bytes(exchange, "answer"),
            refused: string(exchange, "refused"),
        });
        exchanges.collect()
    });
    &EXCHANGES
}

#[derive(Clone, Debug)]
pub struct Exchange {
    /// Empty for the entry that begins the sequence of repeated requests.
    pub name: String,
    pub request: Vec<u8>,
    pub answer: Vec<u8>,
    pub refused: String,
}

fn string(value: &Value, field: &str) -> String {
    value[field].as_str().unwrap_or_default().to_owned()
}

fn bytes(value: &Value, field: &str) -> Vec<u8> {
    unhex(&string(value, field))
}

fn read(file: &str, kind: &str) -> Vec<Value> {
    let file: Value = serde_json::from_str(file).unwrap();
    file[kind].as_array().unwrap().clone()
}

fn read_vote(message: &[u8]) -> Result<Vote<'static>, Malformed> {
    Vote::of(Box::leak(Box::new(Message::decode(message)?)))
}

fn read_proposal(message: &[u8]) -> Result<Proposal<'static>, Malformed> {
    Proposal::of(Box::leak(Box::new(Message::decode(message)?)))
}

/// The state of a signer has this digest of its last signature.
#[test]
fn digest_is_that_of_the_bytes_around_the_time() {
    let before = [&[8, 1, 0x11, 5, 0, 0, 0, 0, 0, 0, 0][..], &[8, 32, 0x11, 5, 0, 0, 0, 0, 0, 0, 0, 0x20, 1]];
    for (before, time, after) in
        [(before[0], [0x2a, 2, 8, 9], [0x32, 1, b'c']), (before[1], [0x32, 2, 8, 9], [0x3a, 1, b'c'])]
    {
        let message = [before, &time, &after].concat();
        let signed = Signed::read(&[&[u8::try_from(message.len()).unwrap()], &message[..]].concat()).unwrap();
        let expected = Sha256::digest([&(before.len() as u64).to_be_bytes(), before, &after].concat());
        assert_eq!(signed.content(), expected[..]);
    }
}

#[test]
fn vote_sign_bytes_match_cometbft() {
    let votes = read(include_str!("vectors/canonical.json"), "votes");
    assert!(votes.len() >= 30);
    for case in votes {
        let (name, chain, message) = (string(&case, "name"), string(&case, "chain"), bytes(&case, "message"));
        let vote = read_vote(&message).unwrap();
        assert_eq!(canonical::vote(&chain, &vote), bytes(&case, "sign_bytes"), "{name}");
        assert_eq!(canonical::extension(&chain, &vote), bytes(&case, "extension_sign_bytes"), "{name}");
    }
}

#[test]
fn proposal_sign_bytes_match_cometbft() {
    let proposals = read(include_str!("vectors/canonical.json"), "proposals");
    assert!(proposals.len() >= 10);
    for case in proposals {
        let (name, chain, message) = (string(&case, "name"), string(&case, "chain"), bytes(&case, "message"));
        let proposal = read_proposal(&message).unwrap();
        assert_eq!(canonical::proposal(&chain, &proposal), bytes(&case, "sign_bytes"), "{name}");
    }
}

#[test]
fn sign_bytes_contain_height_round_step_and_time() {
    let file = include_str!("vectors/canonical.json");
    for case in read(file, "votes") {
        let (message, sign_bytes) = (bytes(&case, "message"), bytes(&case, "sign_bytes"));
        let vote = read_vote(&message).unwrap();
        let signed = Signed::read(&sign_bytes);
        if let Ok(place) = vote.place() {
            let signed = signed.unwrap();
            assert_eq!((signed.place, signed.time), (place, vote.time));
        }
    }
    for case in read(file, "proposals") {
        let (message, sign_bytes) = (bytes(&case, "message"), bytes(&case, "sign_bytes"));
        let proposal = read_proposal(&message).unwrap();
        if let Ok(place) = proposal.place() {
            let signed = Signed::read(&sign_bytes).unwrap();
            assert_eq!((signed.place, signed.time, proposal.kind), (place, proposal.time, PROPOSAL));
        }
    }
}

/// Compares all sign-bytes of the vectors with each other.
#[test]
fn sign_bytes_are_equivalent_if_only_the_time_differs() {
    let all: Vec<_> = read(include_str!("vectors/canonical.json"), "votes")
        .iter()
        .map(|case| {
            (string(case, "name"), string(case, "chain"), bytes(case, "message"), bytes(case, "sign_bytes"))
        })
        .filter(|(_, _, message, _)| read_vote(message).unwrap().place().is_ok())
        .collect();
    let mut same = 0;
    for (one, first_chain, first, first_bytes) in &all {
        for (other, second_chain, second, second_bytes) in &all {
            let (first, second) = (read_vote(first).unwrap(), read_vote(second).unwrap());
            let expected = (first.kind, first.height, first.round, first.block, first_chain)
                == (second.kind, second.height, second.round, second.block, second_chain);
            let found =
                Signed::read(first_bytes).unwrap().content() == Signed::read(second_bytes).unwrap().content();
            assert_eq!(found, expected, "{one} and {other}");
            same += usize::from(found && first.time != second.time);
        }
    }
    assert!(same > 20, "{same}");
}

#[test]
fn answers_match_cometbft() {
    let mut compared = 0;
    for Exchange { name, request, answer, refused } in exchanges() {
        if name.is_empty() {
            break;
        }
        let mut found = Vec::new();
        let outcome =
            crate::signer::answer(crate::signer::messages(request)[0], &mut AlwaysSign, &mut found).unwrap();
        if outcome == Outcome::OtherChain {
            // The answers differ only in the text of the error.
            assert!(!refused.is_empty(), "{name}");
            let theirs = match name.as_str() {
                "the key of another chain" => Reply::NoPubKey("unable to provide pubkey"),
                "a vote on another chain" => Reply::NoVote("unable to sign vote"),
                "a proposal on another chain" => Reply::NoProposal("unable to sign proposal"),
                other => panic!("{other}"),
            };
            found.clear();
            theirs.write(&mut found);
        } else {
            assert_eq!(refused, "", "{name}");
        }
        if outcome == Outcome::PubKey {
            // After the lengths: the field of 0.38, then those of 1.x.
            let fields = [&answer[3..], b"\x1a\x20", key().public(), b"\x22\x07ed25519"].concat();
            assert_eq!(found[3..], fields, "{name}");
        } else {
            assert_eq!(&found, answer, "{name}");
        }
        compared += 1;
    }
    assert!(compared >= 28, "{compared}");
}

#[test]
fn answers_to_repeated_requests_match_cometbft() {
    let mut double_sign_guard = LikeFileSigner::default();
    let mut outcomes = Vec::new();
    for Exchange { name, request, answer, refused } in exchanges().iter().skip_while(|at| !at.name.is_empty()) {
        if name.is_empty() {
            continue;
        }
        double_sign_guard.reason.clone_from(refused);
        let mut found = Vec::new();
        outcomes.push(
            crate::signer::answer(crate::signer::messages(request)[0], &mut double_sign_guard, &mut found)
                .unwrap()
                .name(),
        );
        assert_eq!(&found, answer, "{name}");
    }
    let expected = [
        "signed",
        "signed",
        "signed_again",
        "signed_again",
        "refused",
        "refused",
        "signed",
        "signed_again",
        "refused",
        "refused",
        "signed",
    ];
    assert_eq!(outcomes, expected);
}

/// Each request with the earlier sign-bytes of each other one: refused unless only the time differs.
#[test]
fn different_content_is_not_signed_again() {
    let canonical = include_str!("vectors/canonical.json");
    let earlier: Vec<_> = ["votes", "proposals"]
        .iter()
        .flat_map(|kind| read(canonical, kind))
        .filter(|case| string(case, "chain") == CHAIN)
        .map(|case| bytes(&case, "sign_bytes"))
        .collect();
    let requests = exchanges().iter().take_while(|exchange| !exchange.name.is_empty());
    let (mut again, mut refused) = (0, 0);
    for Exchange { name, request, .. } in requests {
        let request = crate::signer::messages(request)[0];
        let mut asked = AlwaysRefuse::default();
        crate::signer::answer(request, &mut asked, &mut Vec::new()).unwrap();
        let pairs = asked.sign_bytes.iter().flat_map(|asked| earlier.iter().map(move |earlier| (asked, earlier)));
        for (asked, earlier) in pairs {
            let same = Signed::read(earlier)
                .is_ok_and(|earlier| earlier.content() == Signed::read(asked).unwrap().content());
            let outcome =
                crate::signer::answer(request, &mut AlwaysSignAgain(earlier.clone()), &mut Vec::new()).unwrap();
            let expected = if same { Outcome::SignedAgain } else { Outcome::Refused };
            assert_eq!(outcome, expected, "{name}");
            again += usize::from(same);
            refused += usize::from(!same);
        }
        let broken = crate::signer::answer(request, &mut AlwaysSignAgain(vec![]), &mut Vec::new()).unwrap();
        assert!(!matches!(broken, Outcome::Signed | Outcome::SignedAgain));
    }
    assert!(again > 50 && refused > 500, "{again} {refused}");
}

/// The parser may reject more than `CometBFT`: repeated fields, and numbers that `CometBFT` truncates. Messages that both
/// accept have the same sign-bytes, and messages that `CometBFT` rejects are not signed.
#[test]
fn malformed_messages_are_signed_as_by_cometbft_or_refused() {
    let file = include_str!("vectors/mutants.json");
    let (mut alike, mut refused, mut stricter) = (0, 0, 0);
    let cases = ["votes", "proposals"].map(|kind| read(file, kind).into_iter().map(move |case| (kind, case)));
    for (kind, case) in cases.into_iter().flatten() {
        let message = unhex(case[0].as_str().unwrap());
        let theirs = unhex(case[1].as_str().unwrap());
        let ours = if kind == "votes" {
            read_vote(&message).map(|vote| (canonical::vote(CHAIN, &vote), vote.place().is_ok()))
        } else {
            read_proposal(&message)
                .map(|proposal| (canonical::proposal(CHAIN, &proposal), proposal.place().is_ok()))
        };
        match ours {
            Ok((ours, fit)) if theirs.is_empty() => assert!(!fit, "{case}: {ours:?}"),
            // Protobuf merges a time that occurs twice, and gogoproto takes the last. The answer has the time that was signed.
            Ok((ours, _)) if ours != theirs && has_two_times(&message, if kind == "votes" { 5 } else { 6 }) => {
                let around = |bytes| Signed::read(bytes).map(|signed| signed.content());
                assert_eq!(around(&ours), around(&theirs), "{case}");
            }
            Ok((ours, _)) => {
                assert_eq!(ours, theirs, "{case}");
                alike += 1;
            }
            Err(_) if theirs.is_empty() => refused += 1,
            Err(error) if error.to_string().ends_with("invalid varint") => stricter += 1,
            Err(other) => panic!("{case}: {other}"),
        }
    }
    assert!(alike > 100 && refused > 100 && stricter < alike, "{alike} {refused} {stricter}");
}

fn has_two_times(mut message: &[u8], number: u32) -> bool {
    let mut times = 0;
    while let Ok((field, kind)) = decode_key(&mut message) {
        skip_field(kind, field, &mut message, DecodeContext::default()).unwrap();
        times += usize::from(field == number);
    }
    times > 1
}

#[test]
fn key_file_has_the_expected_public_key() {
    let file: Value = serde_json::from_str(include_str!("vectors/exchanges.json")).unwrap();
    assert_eq!(key().public().as_slice(), bytes(&file, "public"));
    assert_eq!(Value::from(key().address()), files()["address"]);
}
