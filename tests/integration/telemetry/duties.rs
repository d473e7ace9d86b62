//! Votes, liveness and proposals of validators. The answers have the forms of Agave 2, the Beacon API and `CometBFT` 0.38.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use mainstay_core::{
    keys::{LastVote, LastVotes, LiveKeys},
    plan::guards::duty::ScheduleRequest,
    signal::Mono,
};
use mainstay_net::Client;
use mainstay_resources::Family;
use mainstay_telemetry::{BeaconReader, Endpoint, VoteReader, cometbft, leader_slots};
use mainstay_test_support::wait::PATIENCE;
use serde_json::{Value, json};

const BASE: &str = "http://node.test";

/// `answer` gets the path and the body. Its result is wrapped in the field `envelope`; null is HTTP 400.
fn client(envelope: &'static str, answer: impl Fn(&str, &Value) -> Value + Send + Sync + 'static) -> Client {
    let canned = move |url: &str, body: &[u8]| {
        let result = answer(url.trim_start_matches(BASE), &serde_json::from_slice(body).unwrap_or_default());
        (if result.is_null() { 400 } else { 200 }, json!({envelope: result}).to_string().into_bytes())
    };
    Client::canned(Arc::new(canned)).unwrap()
}

fn node(envelope: &'static str, answer: impl Fn(&str, &Value) -> Value + Send + Sync + 'static) -> Endpoint {
    Endpoint::new(client(envelope, answer), Ok(BASE.into()), PATIENCE)
}

/// At slot 10,000, with the identity, the last vote and the stake of each account. Counts the requests for the whole list.
fn solana(accounts: &'static [(&str, u64, u64)]) -> (Endpoint, Arc<AtomicU64>) {
    let lists = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&lists);
    let node = node("result", move |_, call| {
        if call["method"] == "getSlot" {
            return json!(10_000);
        }
        let wanted = &call["params"][0]["votePubkey"];
        counter.fetch_add(wanted.is_null().into(), Ordering::Relaxed);
        let all = accounts.iter().map(|(of, vote, stake)| {
            json!({"votePubkey": format!("{of}{stake}"), "nodePubkey": of, "lastVote": vote, "activatedStake": stake,
                "epochVoteAccount": *of != "poor"})
        });
        let (current, delinquent): (Vec<_>, Vec<_>) = all
            .filter(|of| wanted.is_null() || of["votePubkey"] == *wanted)
            .partition(|of| of["lastVote"].as_u64() > Some(9_872));
        json!({"current": current, "delinquent": delinquent})
    });
    (node, lists)
}

#[tokio::test]
async fn vote_account_is_found_by_its_identity_and_the_list_is_read_once_in_ten_minutes() {
    let (node, lists) = solana(&[("own", 5, 1), ("own", 9_999, 7), ("spare", 9_999, 0)]);
    let mut reader = VoteReader::default();
    for second in (0..600).step_by(50) {
        let read = reader.read(&node, &["own".into(), "spare".into()], Mono(second * 1000)).await.unwrap();
        assert_eq!(read.votes, [("own".into(), LastVote { slot: 9_999, ..LastVote::default() })].into());
    }
    assert_eq!(lists.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn only_foreign_stake_that_stopped_in_the_same_incident_counts() {
    let (node, _) = solana(&[
        ("own", 9_000, 10),
        ("gone", 100, 20),
        ("with", 8_990, 3),
        ("later", 9_900, 4),
        ("well", 9_999, 63),
    ]);
    let read = VoteReader::default().read(&node, &["own".into()], Mono(0)).await.unwrap();
    assert_eq!(read.votes["own"], LastVote { slot: 9_000, stopped_stake: 7, ..LastVote::default() });
}

#[tokio::test]
async fn vote_account_that_is_left_out_of_the_epoch_is_marked() {
    let (node, _) = solana(&[("poor", 9_000, 10), ("well", 9_999, 90)]);
    let read = VoteReader::default().read(&node, &["poor".into(), "well".into()], Mono(0)).await.unwrap();
    assert_eq!(["poor", "well"].map(|of| read.votes[of].is_left_out), [true, false]);
}

#[tokio::test]
async fn empty_list_of_vote_accounts_is_no_answer() {
    assert_eq!(VoteReader::default().read(&solana(&[]).0, &["own".into()], Mono(0)).await, None);
}

/// Reads the vote of `own` every 25 slots, for two minutes. `account`: the last vote and the `epochCredits` of an identity at a slot.
async fn follow_votes(account: fn(&str, u64) -> (u64, Value)) -> Option<LastVotes> {
    let slot = Arc::new(AtomicU64::new(0));
    let shown = Arc::clone(&slot);
    let node = node("result", move |_, call| {
        let (slot, wanted) = (shown.load(Ordering::Relaxed), &call["params"][0]["votePubkey"]);
        if call["method"] == "getSlot" {
            return json!(slot);
        }
        let all = ["own", "other"].into_iter().filter(|of| wanted.is_null() || wanted == of).map(|of| {
            let (vote, credits) = account(of, slot);
            json!({"votePubkey": of, "nodePubkey": of, "lastVote": vote, "activatedStake": 1, "epochCredits": credits})
        });
        json!({"current": all.collect::<Vec<_>>(), "delinquent": []})
    });
    let (mut reader, mut last) = (VoteReader::default(), None);
    for at in (10_000..=10_300).step_by(25) {
        slot.store(at, Ordering::Relaxed);
        last = reader.read(&node, &["own".into()], Mono(400 * (at - 10_000))).await.or(last);
    }
    last
}

#[tokio::test]
async fn credits_are_compared_under_tower_bft_and_not_under_alpenglow() {
    fn earn(identity: &str, slot: u64, most: u64) -> Value {
        json!([9, slot * if identity == "own" { most / 2 } else { most }, 0])
    }
    let judge = |read: Option<LastVotes>| read.map(|read| (read.votes["own"].earned, read.usual_delay));
    assert_eq!(judge(follow_votes(|of, slot| (slot, json!([earn(of, slot, 16)]))).await), Some((Some(50), 0)));
    assert_eq!(judge(follow_votes(|of, slot| (slot, json!([earn(of, slot, 90_000)]))).await), Some((None, 8)));
    let migrates = |of: &str, slot| {
        let marker = if slot > 10_200 { [u64::MAX; 3] } else { [8, 0, 0] };
        (slot, json!([marker, earn(of, slot, 16)]))
    };
    assert_eq!(judge(follow_votes(migrates).await), Some((None, 8)));
}

#[tokio::test]
async fn delay_of_the_typical_vote_is_usual() {
    assert_eq!(follow_votes(|_, slot| (slot - 12, json!([]))).await.unwrap().usual_delay, 12);
}

#[tokio::test]
async fn vote_accounts_of_a_node_that_has_started_from_a_snapshot_erase_no_vote() {
    let read = follow_votes(|_, slot| (if slot < 10_300 { slot } else { 5_000 }, json!([]))).await;
    assert_eq!(read.unwrap().votes["own"].slot, 10_275);
    assert_eq!(follow_votes(|_, _| (5_000, json!([]))).await, None);
}

#[tokio::test]
async fn leader_slots_continue_into_the_next_epoch() {
    let node = node("result", |_, call| match call["params"][0].as_u64() {
        None => json!({"absoluteSlot": 1_990, "slotIndex": 990, "slotsInEpoch": 1_000}),
        Some(1_000) => json!({"own": [4, 995]}),
        Some(_) => json!({"own": [10, 900]}),
    });
    let slots = leader_slots(&node, &["own".into(), "idle".into()], 60_000, 400).await.unwrap();
    assert_eq!(slots, [("own".into(), vec![2_000, 8_000]), ("idle".into(), vec![])].into());
}

/// With epochs of 16 slots. The key 0xab has the index 7, and is live in the epoch `live_in`. 8 has exited.
fn beacon(head: u64, is_optimistic: bool, live_in: u64) -> Endpoint {
    node("data", move |path, body| match path.trim_start_matches("/eth/v1/").rsplit_once('/').unwrap() {
        ("node", _) => json!({"head_slot": head.to_string(), "is_syncing": false, "is_optimistic": is_optimistic}),
        ("config", _) => json!({"SECONDS_PER_SLOT": "5", "SLOTS_PER_EPOCH": "16"}),
        ("beacon/states/head", _) => json!([
            {"index": "7", "status": "active_ongoing", "validator": {"pubkey": "0xAB", "slashed": false}},
            {"index": "8", "status": "exited_unslashed", "validator": {"pubkey": "0xcd", "slashed": false}}]),
        ("validator/liveness", epoch) if *body == json!(["7"]) => {
            json!([{"index": "7", "is_live": epoch.parse() == Ok(live_in)}])
        }
        ("validator/duties/proposer", "10") => json!([{"validator_index": "7", "slot": "161"},
            {"validator_index": "9", "slot": "169"}, {"validator_index": "7", "slot": "170"}]),
        _ => Value::Null,
    })
}

#[tokio::test]
async fn liveness_is_that_of_the_active_keys_in_this_epoch_or_the_last() {
    let keys = ["0xab".to_owned(), "8".to_owned()];
    for (live_in, newest) in [(10, Some((10, 1))), (9, Some((9, 1))), (8, None)] {
        let read = BeaconReader::default().liveness(&beacon(165, false, live_in), &keys).await;
        assert_eq!(read, Some(LiveKeys { epoch: 10, newest, is_settled: true }));
    }
}

#[tokio::test]
async fn liveness_is_unknown_at_an_unsynced_node_at_the_start_of_an_epoch_and_without_active_keys() {
    for (head, is_optimistic, key) in [(165, true, "7"), (161, false, "7"), (165, false, "8")] {
        let read = BeaconReader::default().liveness(&beacon(head, is_optimistic, 0), &[key.into()]).await;
        assert_eq!(read.filter(|read| read.is_settled), None);
    }
}

#[tokio::test]
async fn proposals_of_this_epoch_are_enough_if_the_next_is_refused() {
    let read = BeaconReader::default().proposals(&beacon(165, false, 0), &["0xab".into()]).await;
    assert_eq!(read.unwrap()["0xab"], [25_000]);
}

#[tokio::test]
async fn proposers_follow_the_priorities_and_the_lower_address_wins_a_tie() {
    let client = client("result", |_, _| {
        json!({"total": "2", "validators": [{"address": "BB", "voting_power": "3", "proposer_priority": "-1"},
            {"address": "AA", "voting_power": "1", "proposer_priority": "1"}]})
    });
    let request = ScheduleRequest { family: Family::CometBFT, height: 9, block_time: 1_000, horizon: 9_000 };
    let read = cometbft::proposals(&client, BASE, &["AA".into()], request).await;
    assert_eq!(read.unwrap()["AA"], [1_000, 5_000, 9_000]);
}
