//! Reading the node's RPC, with recorded and synthetic answers.

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicU64, Ordering},
};

use mainstay_net::Client;
use mainstay_signer::{
    Key, SigningDecision,
    chain::{Chain, Unseen},
    commit::{self, Nothing, Precommit},
    durable_guard::lock,
    privval::{BlockId, PartSetHeader, Timestamp, Vote, canonical, message::PRECOMMIT},
};
use mainstay_signing::{
    Activation, Epoch, Event, Height, Phase, Record, Share, Shut,
    orders::{Kind, Order, Reply, fate},
    signing::{Lockout, Refusal},
};
use mainstay_test_support::signing_records::Records;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::time::{Duration, sleep};
use tokio_util::sync::CancellationToken;

use crate::signer::{
    CHAIN, key,
    support::{
        node::{SignRequest, Signatures, prevote},
        stepped_signer::{Disk, SteppedSigner},
    },
};

fn base64(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mut text = String::new();
    for chunk in bytes.chunks(3) {
        let bits = chunk.iter().chain([0, 0].iter()).take(3).fold(0, |bits, byte| bits << 8 | u32::from(*byte));
        for digit in 0..4 {
            let known = digit <= chunk.len();
            text.push(if known { char::from(DIGITS[(bits >> (18 - 6 * digit)) as usize & 63]) } else { '=' });
        }
    }
    text
}

fn hex(bytes: &[u8]) -> String {
    mainstay_core::encoding::to_hex(bytes)
}

/// A commit with a precommit of `key`, whose signature is for `signed_block`.
pub fn commit(key: &Key, precommit: &Precommit, signed_block: Option<[u8; 32]>) -> Value {
    let hash = precommit.block.unwrap_or([1; 32]);
    let block = signed_block
        .as_ref()
        .map_or_else(BlockId::default, |hash| BlockId { hash, parts: PartSetHeader { total: 1, hash } });
    let (height, round) = (precommit.height.try_into().unwrap(), precommit.round.try_into().unwrap());
    let at = jiff::Timestamp::from_nanosecond(precommit.time).unwrap();
    let time = Timestamp::new(at.as_second(), at.subsec_nanosecond()).unwrap();
    let vote = Vote { kind: PRECOMMIT, height, round, block, time, ..Vote::default() };
    let signature = base64(&key.sign(&canonical::vote(CHAIN, &vote)));
    let address = hex(&Sha256::digest(key.public())[..20]);
    let flag = if precommit.block.is_some() { 2 } else { 3 };
    json!({"jsonrpc": "2.0", "id": -1, "result": {"signed_header": {"header": {}, "commit": {
        "height": precommit.height.to_string(), "round": precommit.round,
        "block_id": {"hash": hex(&hash), "parts": {"total": 1, "hash": hex(&hash)}},
        "signatures": [
            {"block_id_flag": 1, "validator_address": "", "timestamp": "0001-01-01T00:00:00Z", "signature": null},
            {"block_id_flag": flag, "validator_address": address, "timestamp": at.to_string(),
             "signature": signature},
        ],
    }}, "canonical": true}})
}

fn read(answer: &Value) -> Result<Option<Precommit>, Nothing> {
    commit::precommit(CHAIN, key().public(), answer.to_string().as_bytes())
}

/// With the time of the requests of [`prevote`].
const BLOCK: Precommit = Precommit { height: 110, round: 1, block: Some([7; 32]), time: 1_000_000_000_000 };
const NO_BLOCK: Precommit = Precommit { block: None, ..BLOCK };

#[test]
fn commit_signature_counts_only_if_it_is_valid() {
    let key = key();
    for precommit in [BLOCK, NO_BLOCK, Precommit { time: 1_700_000_000_120_000_000, ..BLOCK }] {
        assert_eq!(read(&commit(&key, &precommit, precommit.block)), Ok(Some(precommit)));
        // Signatures for another block, and for another height.
        let forged = Err(Nothing::NoSignature(110));
        assert_eq!(read(&commit(&key, &precommit, Some([8; 32]))), forged);
        let mut moved = commit(&key, &precommit, precommit.block);
        moved["result"]["signed_header"]["commit"]["height"] = "111".into();
        assert_eq!(read(&moved), Err(Nothing::NoSignature(111)));
    }
    let mut absent = commit(&key, &BLOCK, BLOCK.block);
    absent["result"]["signed_header"]["commit"]["signatures"][1]["block_id_flag"] = 1.into();
    assert_eq!(read(&absent), Ok(None));
    let other = "other".repeat(8);
    absent["result"]["signed_header"]["commit"]["signatures"][1]["validator_address"] = other.into();
    assert_eq!(read(&absent), Ok(None));
}

#[test]
fn malformed_commit_or_status_is_an_error() {
    for text in ["", "{}", "[]", r#"{"error": {"code": -32603, "message": "height 5 is not available"}}"#] {
        assert!(matches!(commit::precommit(CHAIN, key().public(), text.as_bytes()), Err(Nothing::Missing(_))));
        assert!(matches!(commit::head(CHAIN, text.as_bytes()), Err(Nothing::Missing(_))));
    }
    // Each field with each invalid value.
    let whole = commit(&key(), &BLOCK, BLOCK.block);
    let pointers = [
        "height",
        "round",
        "block_id/hash",
        "block_id/parts/hash",
        "block_id/parts/total",
        "signatures/1/timestamp",
        "signatures/1/signature",
        "signatures/1/block_id_flag",
    ];
    for pointer in pointers {
        for value in [json!(null), json!("-1"), json!(-1), json!("zz"), json!([]), json!("9".repeat(40))] {
            let mut spoiled = whole.clone();
            *spoiled.pointer_mut(&format!("/result/signed_header/commit/{pointer}")).unwrap() = value.clone();
            assert!(read(&spoiled).is_err(), "{pointer} {value}");
        }
    }
}

#[test]
fn status_of_a_real_node_is_parsed() {
    let status = include_bytes!("../telemetry/cometbft/status.json");
    let network: Value = serde_json::from_slice(status).unwrap();
    let network = network["result"]["node_info"]["network"].as_str().unwrap();
    assert!(commit::head(network, status).unwrap() > 0);
    assert_eq!(commit::head(CHAIN, status), Err(Nothing::OtherChain(network.into())));
}

/// A fake RPC, with its head and its commits.
#[derive(Clone, Default)]
pub struct Rpc {
    pub head: Arc<AtomicU64>,
    pub commits: Arc<Mutex<Vec<Value>>>,
    asked: Arc<Mutex<Vec<String>>>,
}

impl Rpc {
    pub fn chain(&self) -> Chain {
        let Self { head, commits, asked } = self.clone();
        let canned = move |url: &str, _: &[u8]| {
            asked.lock().unwrap().push(url.to_owned());
            let answer = match url.split_once("height=") {
                None => json!({"result": {"node_info": {"network": CHAIN}, "sync_info": {
                    "latest_block_height": head.load(Ordering::Relaxed).to_string()}}}),
                Some((_, height)) => {
                    let commits = commits.lock().unwrap();
                    let of = |commit: &&Value| commit["result"]["signed_header"]["commit"]["height"] == height;
                    commits.iter().find(of).cloned().unwrap_or_else(|| json!({"error": "not available"}))
                }
            };
            (200, answer.to_string().into_bytes())
        };
        Chain::new(Client::canned(Arc::new(canned)).unwrap(), "http://127.0.0.1:1/", CHAIN, *key().public())
    }

    /// Lets the signer read the chain at this head.
    pub async fn show(&self, chain: &mut Chain, signer: &SteppedSigner, head: u64) -> Result<(), Unseen> {
        self.head.store(head, Ordering::Relaxed);
        chain.look(&signer.guard).await
    }

    fn show_blocking(&self, chain: &mut Chain, signer: &SteppedSigner, head: u64) -> Result<(), Unseen> {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        runtime.block_on(self.show(chain, signer, head))
    }
}

/// A signer with the reserved heights 101 to 121.
fn active_signer() -> (SteppedSigner, Records, Signatures) {
    let record = Records::adopted(100);
    record.offer("a");
    let mut signer = SteppedSigner::new("a", 1);
    let _ = signer.prevote(101, 9);
    signer.read_record(&record).unwrap();
    (signer, record, Signatures::default())
}

#[test]
fn own_and_unreserved_signatures_do_not_lock_signing_out() {
    let (signer, record, mut signatures) = active_signer();
    let (rpc, key) = (Rpc::default(), key());
    let mut chain = rpc.chain();
    for height in 101..=120 {
        let ask = SignRequest { kind: PRECOMMIT, ..prevote(height, 7) };
        assert_eq!(signatures.send(&ask.frame(), &mut Arc::clone(&signer.guard)).unwrap(), (1, 0));
        let own = Precommit { height: height.unsigned_abs(), round: 0, ..BLOCK };
        rpc.commits.lock().unwrap().push(commit(&key, &own, own.block));
    }
    // Signed by the previous signer, and by the next one.
    for height in [99, 100, 122, 130] {
        let other = Precommit { height, ..BLOCK };
        rpc.commits.lock().unwrap().push(commit(&key, &other, other.block));
    }
    for head in [100, 119, 140, 140, 140] {
        rpc.show_blocking(&mut chain, &signer, head).unwrap();
    }
    assert_eq!(lock(&signer.guard).gate().disk.locked_out, None);
    // Each reserved height is read once, and no other.
    let asked: Vec<_> = rpc.asked.lock().unwrap().iter().filter(|url| url.contains("height=")).cloned().collect();
    let expected: Vec<_> =
        (101..=121).map(|height| format!("http://127.0.0.1:1/commit?height={height}")).collect();
    assert_eq!(asked, expected);
    signer.read_record(&record).unwrap();
    assert_eq!(signatures.send(&prevote(121, 1).frame(), &mut Arc::clone(&signer.guard)).unwrap(), (1, 0));
}

#[test]
fn foreign_signature_locks_signing_out_and_seals_the_term() {
    for foreign in [BLOCK, NO_BLOCK, Precommit { round: 0, ..BLOCK }, Precommit { round: 0, ..NO_BLOCK }] {
        let (signer, record, mut signatures) = active_signer();
        let mut guard = Arc::clone(&signer.guard);
        // This signer itself has signed at the same height, in another round or for another block.
        let own = SignRequest { kind: PRECOMMIT, ..prevote(110, 9) };
        assert_eq!(signatures.send(&own.frame(), &mut guard).unwrap(), (1, 0));
        let rpc = Rpc::default();
        rpc.commits.lock().unwrap().push(commit(&key(), &foreign, foreign.block));
        let mut chain = rpc.chain();
        rpc.show_blocking(&mut chain, &signer, 110).unwrap();
        assert_eq!(
            lock(&signer.guard).gate().disk.locked_out,
            None,
            "the head's own commit is not part of the chain yet"
        );
        rpc.show_blocking(&mut chain, &signer, 111).unwrap();
        assert_eq!(lock(&signer.guard).gate().disk.locked_out, Some(Lockout::Foreign));
        assert_eq!(signatures.send(&prevote(112, 1).frame(), &mut guard).unwrap(), (0, 1));
        assert_eq!(signer.counts.refused_so_far(Refusal::Latched), 1);
        signer.read_record(&record).unwrap();
        let shut = record.record();
        assert_eq!((shut.sealed.map(|height| height.0), shut.shut), (Some(110), Some(Shut::Foreign)));
        // Neither an order nor the operator process makes another member sign while the other signer is unknown.
        let (wish, epoch) = (Kind::Switch(None), shut.term.epoch);
        let order = Order { wish, epoch, activation: Activation(9), accepted: false };
        assert!(
            matches!(fate(Some(&shut), &order), Reply::Refused(why) if why.contains("the key is used elsewhere"))
        );
        record.step(Event::Wanted { epoch });
        record.step(Event::Found { proof: None, share: Share::Unknown, waited: 0 });
        record.offer("b");
        assert!(matches!(record.record().phase, Phase::Fenced(_)), "no other signing term begins");
    }
}

#[test]
fn twin_that_votes_for_the_same_block_locks_signing_out() {
    for (time, lockout) in [(BLOCK.time, None), (BLOCK.time + 1, Some(Lockout::Foreign))] {
        let (mut signer, ..) = active_signer();
        assert_eq!(signer.vote(110, 1, PRECOMMIT, 7, 1_000), SigningDecision::Sign);
        // A node that restarts asks again with a later time, and gets the first signature.
        assert!(matches!(signer.vote(110, 1, PRECOMMIT, 7, 1_005), SigningDecision::SignAgain(_)));
        let rpc = Rpc::default();
        rpc.commits.lock().unwrap().push(commit(&key(), &Precommit { time, ..BLOCK }, BLOCK.block));
        rpc.show_blocking(&mut rpc.chain(), &signer, 111).unwrap();
        assert_eq!(lock(&signer.guard).gate().disk.locked_out, lockout);
    }
}

#[tokio::test(start_paused = true)]
async fn twin_is_found_in_the_pause_after_the_block_with_its_commit() {
    let ((mut signer, ..), rpc) = (active_signer(), Rpc::default());
    rpc.head.store(110, Ordering::Relaxed);
    rpc.commits.lock().unwrap().push(commit(&key(), &BLOCK, BLOCK.block));
    let (guard, counts, stop) = (Arc::clone(&signer.guard), signer.counts.clone(), CancellationToken::new());
    let (mut chain, pause) = (rpc.chain(), Duration::from_millis(200));
    let node = async {
        sleep(pause).await;
        assert_eq!(signer.vote(111, 0, PRECOMMIT, 7, 1_000), SigningDecision::Sign);
        sleep(pause).await;
        rpc.head.store(111, Ordering::Relaxed);
        sleep(pause).await;
        signer.assert_refuses(112, "locked out");
        stop.cancel();
    };
    tokio::join!(chain.watch(&guard, Duration::from_secs(1), &counts, &stop), node);
}

#[test]
fn signatures_that_the_log_lost_in_a_power_failure_prove_no_twin() {
    let (record, rpc) = (Records::adopted(100), Rpc::default());
    let (disk, folder) = (Disk::default(), Arc::new(tempfile::tempdir().unwrap()));
    record.offer("a");
    for (boot, first) in [(1, 101), (2, 122)] {
        std::fs::write(folder.path().join("signatures.log"), "").unwrap();
        let mut signer = SteppedSigner::start("a", boot, &disk, &folder);
        let _ = signer.prevote(first, 7);
        signer.read_record(&record).unwrap();
        for height in first..=first + 20 {
            assert_eq!(signer.vote(height, 1, PRECOMMIT, 7, 1_000), SigningDecision::Sign);
            rpc.commits.lock().unwrap().push(commit(&key(), &Precommit { height, ..BLOCK }, BLOCK.block));
        }
        rpc.show_blocking(&mut rpc.chain(), &signer, first + 21).unwrap();
        assert_eq!(lock(&signer.guard).gate().disk.locked_out, None);
    }
}

/// A foreign signature may become visible only after a failover.
#[test]
fn foreign_signature_found_after_a_failover_locks_the_next_signer_out() {
    let (a, record, mut signatures) = active_signer();
    let own = SignRequest { kind: PRECOMMIT, ..prevote(110, 9) };
    assert_eq!(signatures.send(&own.frame(), &mut Arc::clone(&a.guard)).unwrap(), (1, 0));
    let rpc = Rpc::default();
    let mut chain = rpc.chain();
    rpc.show_blocking(&mut chain, &a, 105).unwrap();
    record.step(Event::Wanted { epoch: record.record().term.epoch });
    a.read_record(&record).unwrap();
    record.step(Event::Found { proof: None, share: Share::Unknown, waited: 0 });
    record.offer("b");
    let mut b = SteppedSigner::new("b", 2);
    let _ = b.prevote(111, 1);
    b.read_record(&record).unwrap();
    a.read_record(&record).unwrap();
    assert_eq!(b.prevote(111, 1), SigningDecision::Sign);
    // Its own signature, then one above its seal, which belongs to the next signer, then a foreign one.
    let ours = Precommit { round: 0, block: Some([9; 32]), ..BLOCK };
    let theirs = Precommit { height: 111, ..BLOCK };
    for one in [&ours, &theirs] {
        rpc.commits.lock().unwrap().push(commit(&key(), one, one.block));
    }
    rpc.show_blocking(&mut chain, &a, 113).unwrap();
    a.read_record(&record).unwrap();
    assert_eq!(record.record().shut, None);
    let mut chain = rpc.chain();
    rpc.commits.lock().unwrap()[0] = commit(&key(), &BLOCK, BLOCK.block);
    rpc.show_blocking(&mut chain, &a, 114).unwrap();
    a.read_record(&record).unwrap();
    assert_eq!(record.record().shut, Some(Shut::Foreign));
    b.read_record(&record).unwrap();
    assert_ne!(b.prevote(112, 1), SigningDecision::Sign);
    assert_eq!(record.record().sealed.map(|height| height.0), Some(111));
}

/// An adoption with a floor below formerly reserved heights: signatures of others there are legitimate.
#[test]
fn heights_reserved_before_an_adoption_are_not_checked() {
    let (a, record, _) = active_signer();
    let backup = record.record();
    let mut old = backup.clone();
    old.claims = 0;
    record.put(old);
    a.read_record(&record).unwrap();
    assert_eq!(lock(&a.guard).gate().disk.locked_out, Some(Lockout::Restored));
    let above = backup.term.epoch;
    record.put(Record::adopted(Epoch(above.0 + 1), Activation(77), Height(110)));
    record.offer("b");
    a.read_record(&record).unwrap();
    assert_eq!(lock(&a.guard).gate().disk.locked_out, None, "the adoption ends the lockout");
    let rpc = Rpc::default();
    let theirs = Precommit { height: 111, ..BLOCK };
    rpc.commits.lock().unwrap().push(commit(&key(), &theirs, theirs.block));
    rpc.show_blocking(&mut rpc.chain(), &a, 113).unwrap();
    a.read_record(&record).unwrap();
    assert_eq!((lock(&a.guard).gate().disk.locked_out, record.record().shut), (None, None));
}

/// The chain went on for a day without this key. Its head confirms that the requested height is real.
#[test]
fn ceiling_follows_a_distant_head_in_steps() {
    let (signer, record, mut signatures) = active_signer();
    let (rpc, mut guard) = (Rpc::default(), Arc::clone(&signer.guard));
    let mut chain = rpc.chain();
    for _ in 0..3 {
        assert_eq!(signatures.send(&prevote(14_501, 1).frame(), &mut guard).unwrap(), (0, 1));
        signer.read_record(&record).unwrap();
    }
    assert_eq!(record.record().ceiling.0, 121, "no head confirms the height yet");
    rpc.show_blocking(&mut chain, &signer, 14_500).unwrap();
    let mut before = 121;
    while record.record().ceiling.0 < 14_501 {
        assert_eq!(signatures.send(&prevote(14_501, 1).frame(), &mut guard).unwrap(), (0, 1));
        signer.read_record(&record).unwrap();
        let ceiling = record.record().ceiling.0;
        assert!(ceiling > before && ceiling <= 14_521, "{ceiling}");
        before = ceiling;
    }
    assert_eq!(signatures.send(&prevote(14_501, 1).frame(), &mut guard).unwrap(), (1, 0));
    // 2^62 is still refused.
    assert_eq!(signatures.send(&prevote(1 << 62, 1).frame(), &mut guard).unwrap(), (0, 1));
    signer.read_record(&record).unwrap();
    assert_eq!(record.record().ceiling.0, before);
}

#[test]
fn rpc_that_fails_or_is_of_another_chain_is_an_error() {
    let (signer, _, _) = active_signer();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let answers: [(u16, &[u8]); 3] = [
        (500, b"no"),
        (200, br#"{"result": {"node_info": {"network": "x"}, "sync_info": {"latest_block_height": "9"}}}"#),
        (200, &[0xff; 100]),
    ];
    for (status, body) in answers {
        let client = Client::canned(Arc::new(move |_, _| (status, body.to_vec()))).unwrap();
        let mut chain = Chain::new(client, "http://127.0.0.1:1", CHAIN, *key().public());
        assert!(matches!(runtime.block_on(chain.look(&signer.guard)), Err(Unseen::Nothing(_))));
    }
    let client = Client::new(mainstay_net::address::Reach::Anywhere, &[]).unwrap();
    let mut chain = Chain::new(client, "http://127.0.0.1:1", CHAIN, *key().public());
    assert!(matches!(runtime.block_on(chain.look(&signer.guard)), Err(Unseen::Failed(_))));
}
