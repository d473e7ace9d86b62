//! The check of the chain's commits before the first signature of a signing term.

use std::{
    net::TcpListener,
    sync::Arc,
    time::{Duration, Instant},
};

use mainstay_net::{Client, address::Reach};
use mainstay_signer::{SigningDecision, chain::Chain, commit::Precommit, durable_guard::lock, follow::follow};
use mainstay_signing::signing::{Lockout, Refusal};
use tokio_util::sync::CancellationToken;

use crate::signer::{
    CHAIN,
    chain::{Rpc, commit},
    key,
    pieces::{Memory, Process},
};

/// An active signer above 100 that watches its chain. Its node requests signatures at height `asks`.
fn holding(asks: u64) -> (Process, Memory) {
    let record = Memory::adopted(100);
    record.offer("a");
    let mut gate = Process::new("a", 1);
    lock(&gate.guard).watched();
    let _ = gate.prevote(asks, 1);
    gate.look(&record).unwrap();
    (gate, record)
}

/// Adds a signature of another signer with the same key at this height.
fn thief(rpc: &Rpc, height: u64) {
    let theirs = Precommit { height, round: 0, block: Some([66; 32]) };
    rpc.commits.lock().unwrap().push(commit(&key(), &theirs, theirs.block));
}

#[test]
fn foreign_signature_is_detected_before_the_first_signature() {
    let (mut gate, record) = holding(111);
    assert_eq!(record.record().ceiling.0, 131);
    let rpc = Rpc::default();
    thief(&rpc, 105);
    gate.refuses(111, "checked first");
    rpc.look(&mut rpc.chain(), &gate, 110).unwrap();
    assert_eq!(lock(&gate.guard).gate().disk.locked_out, Some(Lockout::Foreign));
    gate.refuses(111, "locked out");
    assert!(gate.lines().is_empty(), "it has signed nothing");
    gate.look(&record).unwrap();
    assert_eq!(record.record().sealed.map(|height| height.0), Some(100));
}

#[test]
fn signing_waits_for_the_commits_only_once_per_term() {
    let (mut gate, record) = holding(111);
    let rpc = Rpc::default();
    let mut chain = rpc.chain();
    gate.refuses(111, "checked first");
    gate.refuses(111, "checked first");
    assert_eq!(gate.counts.refused_so_far(Refusal::Unread), 2);
    rpc.look(&mut chain, &gate, 110).unwrap();
    assert_eq!(gate.prevote(111, 1), SigningDecision::Sign);
    // Later in the signing term a foreign signature is detected one block late, and the RPC may fail.
    lock(&gate.guard).looked(mainstay_signer::first_signature::Look::Unread);
    assert_eq!(gate.prevote(112, 1), SigningDecision::Sign);
    thief(&rpc, 113);
    rpc.look(&mut chain, &gate, 114).unwrap();
    assert_eq!(lock(&gate.guard).gate().disk.locked_out, Some(Lockout::Foreign));
    gate.look(&record).unwrap();
}

/// The ceiling is raised after the claim, so commits above the start are checked, too.
#[test]
fn commits_above_the_ceiling_are_checked_after_it_is_raised() {
    let (mut gate, record) = holding(0);
    assert_eq!(record.record().ceiling.0, 100);
    let rpc = Rpc::default();
    let mut chain = rpc.chain();
    thief(&rpc, 150);
    rpc.look(&mut chain, &gate, 200).unwrap();
    gate.refuses(201, "above the reserved");
    gate.look(&record).unwrap();
    gate.refuses(201, "checked first");
    rpc.look(&mut chain, &gate, 200).unwrap();
    gate.refuses(201, "locked out");
}

/// The existing commits are read while the node catches up, and the first signature does not wait for later ones.
#[test]
fn commits_are_checked_while_the_node_catches_up() {
    let (gate, _) = holding(111);
    let rpc = Rpc::default();
    let mut chain = rpc.chain();
    rpc.look(&mut chain, &gate, 103).unwrap();
    let term = lock(&gate.guard).gate().hold().unwrap().term;
    assert!(lock(&gate.guard).is_read(term));
    let (mut gate, _) = holding(111);
    let mut chain = rpc.chain();
    thief(&rpc, 105);
    rpc.look(&mut chain, &gate, 103).unwrap();
    rpc.look(&mut chain, &gate, 110).unwrap();
    gate.refuses(111, "locked out");
}

/// Time from the first request to the first signature, with the RPC at this URL.
async fn first_signature(url: &str) -> Duration {
    let record = Memory::adopted(100);
    record.offer("a");
    let mut gate = Process::new("a", 1);
    let client = Client::new(Reach::Anywhere, &[]).unwrap();
    let mut chain = Chain::new(client, url, CHAIN, *key().public());
    let (guard, counts, stop) = (Arc::clone(&gate.guard), gate.counts.clone(), CancellationToken::new());
    let node = async {
        let begun = Instant::now();
        let mut height = 101;
        // A new height each time: a node does not repeat a refused request.
        while gate.prevote(height, 1) != SigningDecision::Sign {
            assert!(begun.elapsed() < Duration::from_secs(20));
            height += 1;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        stop.cancel();
        begun.elapsed()
    };
    let every = Duration::from_millis(500);
    let ((), (), took) = tokio::join!(
        follow(&guard, &record, every, &counts, &stop),
        chain.watch(&guard, Duration::from_secs(1), &counts, &stop),
        node
    );
    took
}

#[tokio::test]
async fn first_signature_waits_a_limited_time_for_a_hanging_node() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let took = first_signature(&url).await;
    assert!(took >= Duration::from_millis(1_500), "{took:?}");
    assert!(took < Duration::from_millis(3_500), "{took:?}");
}

#[tokio::test]
async fn first_signature_does_not_wait_for_an_unreachable_node() {
    let took = first_signature("http://127.0.0.1:1").await;
    assert!(took < Duration::from_millis(1_500), "{took:?}");
}
