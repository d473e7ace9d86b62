//! The check of the chain's commits before the first signature of a signing term.

use std::{net::TcpListener, sync::Arc, time::Duration};

use mainstay_net::{Client, address::Reach};
use mainstay_signer::{SigningDecision, chain::Chain, commit::Precommit, durable_guard::lock, follow::follow};
use mainstay_signing::signing::{Lockout, Refusal};
use mainstay_test_support::{signing_records::Records, wait::PATIENCE};
use tokio::time::{Instant, advance};
use tokio_util::sync::CancellationToken;

use crate::signer::{
    CHAIN,
    commits::{Rpc, commit},
    key,
    support::stepped_signer::SteppedSigner,
};

/// An active signer above 100 that watches its chain. Its node requests signatures at height `asks`.
fn active_signer(asks: u64) -> (SteppedSigner, Records) {
    let record = Records::adopted(100);
    record.offer("a");
    let mut signer = SteppedSigner::new("a", 1);
    lock(&signer.guard).watched();
    let _ = signer.prevote(asks, 1);
    signer.read_record(&record).unwrap();
    (signer, record)
}

/// Adds a signature of another signer with the same key at this height.
fn add_foreign_signature(rpc: &Rpc, height: u64) {
    let theirs = Precommit { height, round: 0, block: Some([66; 32]), time: 0 };
    rpc.commits.lock().unwrap().push(commit(&key(), &theirs, theirs.block));
}

#[tokio::test(start_paused = true)]
async fn foreign_signature_is_detected_before_the_first_signature() {
    let (mut signer, record) = active_signer(111);
    assert_eq!(record.record().ceiling.0, 131);
    let rpc = Rpc::default();
    add_foreign_signature(&rpc, 105);
    signer.assert_refuses(111, "checked first");
    rpc.show(&mut rpc.chain(), &signer, 110).await.unwrap();
    assert_eq!(lock(&signer.guard).gate().disk.locked_out, Some(Lockout::Foreign));
    signer.assert_refuses(111, "locked out");
    assert!(signer.lines().is_empty(), "it has signed nothing");
    signer.read_record(&record).unwrap();
    assert_eq!(record.record().sealed.map(|height| height.0), Some(100));
}

#[tokio::test(start_paused = true)]
async fn signing_waits_for_the_commits_only_once_per_term() {
    let (mut signer, record) = active_signer(111);
    let rpc = Rpc::default();
    let mut chain = rpc.chain();
    signer.assert_refuses(111, "checked first");
    signer.assert_refuses(111, "checked first");
    assert_eq!(signer.counts.refused_so_far(Refusal::Unread), 2);
    rpc.show(&mut chain, &signer, 110).await.unwrap();
    assert_eq!(signer.prevote(111, 1), SigningDecision::Sign);
    // Later in the signing term a foreign signature is detected one block late, and the RPC may fail.
    lock(&signer.guard).looked(mainstay_signer::first_signature::Look::Unread);
    assert_eq!(signer.prevote(112, 1), SigningDecision::Sign);
    add_foreign_signature(&rpc, 113);
    rpc.show(&mut chain, &signer, 114).await.unwrap();
    assert_eq!(lock(&signer.guard).gate().disk.locked_out, Some(Lockout::Foreign));
    signer.read_record(&record).unwrap();
}

/// The ceiling is raised after the claim, so commits above the start are checked, too.
#[tokio::test(start_paused = true)]
async fn commits_above_the_ceiling_are_checked_after_it_is_raised() {
    let (mut signer, record) = active_signer(0);
    assert_eq!(record.record().ceiling.0, 100);
    let rpc = Rpc::default();
    let mut chain = rpc.chain();
    add_foreign_signature(&rpc, 150);
    rpc.show(&mut chain, &signer, 200).await.unwrap();
    signer.assert_refuses(201, "above the reserved");
    signer.read_record(&record).unwrap();
    signer.assert_refuses(201, "checked first");
    rpc.show(&mut chain, &signer, 200).await.unwrap();
    signer.assert_refuses(201, "locked out");
}

/// The existing commits are read while the node catches up, and the first signature does not wait for later ones.
#[tokio::test(start_paused = true)]
async fn commits_are_checked_while_the_node_catches_up() {
    let (signer, _) = active_signer(111);
    let rpc = Rpc::default();
    let mut chain = rpc.chain();
    rpc.show(&mut chain, &signer, 103).await.unwrap();
    let term = lock(&signer.guard).gate().hold().unwrap().term;
    assert!(lock(&signer.guard).is_read(term));
    let (mut signer, _) = active_signer(111);
    let mut chain = rpc.chain();
    add_foreign_signature(&rpc, 105);
    rpc.show(&mut chain, &signer, 103).await.unwrap();
    rpc.show(&mut chain, &signer, 110).await.unwrap();
    signer.assert_refuses(111, "locked out");
}

/// Time from the first request to the first signature, with the RPC at this URL.
async fn time_to_first_signature(client: Client, url: &str) -> Duration {
    let record = Records::adopted(100);
    record.offer("a");
    let mut signer = SteppedSigner::new("a", 1);

    let mut chain = Chain::new(client, url, CHAIN, *key().public());
    let (guard, counts, stop) = (Arc::clone(&signer.guard), signer.counts.clone(), CancellationToken::new());
    let begun = Instant::now();
    let node = async {
        let mut height = 101;
        // A new height each time: a node does not repeat a refused request.
        while signer.prevote(height, 1) != SigningDecision::Sign {
            assert!(begun.elapsed() < PATIENCE, "nothing is signed");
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

#[tokio::test(start_paused = true)]
async fn first_signature_waits_two_seconds_for_the_commits() {
    let (mut signer, _) = active_signer(111);
    signer.assert_refuses(111, "checked first");
    advance(Duration::from_millis(1_999)).await;
    signer.assert_refuses(111, "checked first");
    advance(Duration::from_millis(1)).await;
    assert_eq!(signer.prevote(111, 1), SigningDecision::Sign);
}

#[tokio::test]
async fn hanging_rpc_delays_the_first_signature_but_does_not_prevent_it() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let took = time_to_first_signature(Client::new(Reach::Anywhere, &[]).unwrap(), &url).await;
    assert!(took >= Duration::from_millis(1_500), "{took:?}");
}

#[tokio::test(start_paused = true)]
async fn first_signature_does_not_wait_for_a_failing_rpc() {
    let failing = Client::canned(Arc::new(|_, _| (503, Vec::new()))).unwrap();
    let took = time_to_first_signature(failing, "http://127.0.0.1:1").await;
    assert!(took <= Duration::from_millis(500), "{took:?}");
}
