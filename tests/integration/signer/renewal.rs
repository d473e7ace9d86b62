//! The signer's guard and its reading of the chain together, where commits renew its heights.

use std::sync::{Arc, Mutex};

use mainstay_signer::{SigningDecision, chain::Chain, durable_guard::lock, privval::message::PRECOMMIT};
use mainstay_signing::{
    Event, Height,
    renewal::{Renewal, RenewalOffer},
};
use mainstay_test_support::signing_records::Records;

use super::{
    CHAIN, key,
    support::{
        signed_chain::{OWN, SignedChain, connect},
        stepped_signer::{Disk, SteppedSigner},
    },
};

/// A process of member a, and its node.
struct Member {
    signer: SteppedSigner,
    reader: Chain,
    chain: Arc<Mutex<SignedChain>>,
    record: Records,
}

impl Member {
    /// It has signed ten blocks, of which commits have renewed the last.
    async fn start() -> Self {
        let (chain, record) = (SignedChain::with_blocks(5), Records::adopted(5));
        record.offer("a");
        let renewal = Renewal { heights: 4, trusted: chain.trust(5) };
        record.step(Event::Renewable(RenewalOffer { renewal, verified_from: None }));
        let mut member = Self::boot(1, Arc::new(Mutex::new(chain)), record);
        assert_eq!(member.run(10, true).await, 10);
        member
    }

    fn boot(boot: u128, chain: Arc<Mutex<SignedChain>>, record: Records) -> Self {
        let reader = Chain::new(connect(&chain), "http://127.0.0.1:1", CHAIN, *key().public());
        Self { signer: SteppedSigner::new("a", boot), reader, chain, record }
    }

    /// Returns for how many of so many blocks it has signed. `is_heard`: whether commits have these signatures.
    async fn run(&mut self, blocks: usize, is_heard: bool) -> usize {
        let mut signed = 0;
        for _ in 0..blocks {
            let mut next = self.chain.lock().unwrap().clone();
            next.add(&[]);
            let (height, hash) = (next.blocks.len() as u64, next.blocks.last().unwrap().0.commit.block_id.hash);
            let _ = self.signer.prevote(height, 1);
            let _ = self.signer.read_record(&self.record);
            let signs =
                self.signer.vote_for(height, 0, PRECOMMIT, hash.as_bytes(), 1_000) == SigningDecision::Sign;
            self.chain.lock().unwrap().add(if signs && is_heard { &[] } else { &[OWN] });
            self.reader.look(&self.signer.guard).await.unwrap();
            signed += usize::from(signs);
        }
        signed
    }
}

#[tokio::test]
async fn signer_in_commits_writes_nothing_and_needs_no_api_server() {
    let mut member = Member::start().await;
    let before = member.record.record();
    assert_eq!((member.run(30, true).await, member.record.record()), (30, before));
    member.record.set_reachable(false);
    assert_eq!((member.run(30, true).await, member.run(2, false).await, member.run(30, true).await), (30, 2, 30));

    member.record.set_reachable(true);
    member.record.revoke();
    member.signer.read_record(&member.record).unwrap();
    assert_eq!(member.record.record().sealed, Some(Height(107)));
}

#[tokio::test]
async fn signer_that_commits_lack_stops_without_the_api_server_and_reserves_more_with_it() {
    let mut member = Member::start().await;
    member.record.set_reachable(false);
    assert_eq!(member.run(20, false).await, 4);
    member.record.set_reachable(true);
    assert_eq!(member.run(40, false).await, 40);
    assert!(member.record.record().ceiling >= Height(75 + 9), "{:?}", member.record.record().ceiling);
}

#[tokio::test]
async fn process_after_a_killed_one_misses_five_blocks() {
    let Member { chain, record, .. } = Member::start().await;
    let mut next = Member::boot(2, chain, record);
    assert_eq!((next.run(5, true).await, next.run(20, true).await), (0, 20));
}

#[tokio::test]
async fn process_after_a_clean_stop_signs_its_first_request() {
    let (record, disk, folder) = (Records::adopted(5), Disk::default(), Arc::new(tempfile::tempdir().unwrap()));
    record.offer("a");
    let mut first = SteppedSigner::start("a", 1, &disk, &folder);
    let _ = first.prevote(6, 1);
    first.read_record(&record).unwrap();
    assert_eq!(first.prevote(6, 1), SigningDecision::Sign);
    lock(&first.guard).stop();
    first.read_record(&record).unwrap();

    let mut next = SteppedSigner::start("a", 2, &disk, &folder);
    next.read_record(&record).unwrap();
    assert_eq!(next.prevote(7, 1), SigningDecision::Sign);
}

#[tokio::test]
async fn commits_that_passed_its_ceiling_are_checked_before_it_signs_again() {
    let mut member = Member::start().await;
    lock(&member.signer.guard).watched();
    member.reader.look(&member.signer.guard).await.unwrap();
    member.record.set_reachable(false);
    assert_eq!(member.run(8, false).await, 4);
    // Another process signs with the key.
    (0..3).for_each(|_| member.chain.lock().unwrap().add(&[]));
    member.reader.look(&member.signer.guard).await.unwrap();

    member.record.set_reachable(true);
    member.signer.assert_refuses(27, "above the reserved heights");
    member.signer.read_record(&member.record).unwrap();
    member.signer.assert_refuses(27, "recent commits are checked first");
    member.reader.look(&member.signer.guard).await.unwrap();
    member.signer.assert_refuses(27, "locked out");
}

#[tokio::test]
async fn frozen_process_is_not_renewed_by_the_commits_of_its_successor() {
    let mut frozen = Member::start().await;
    let mut next = Member::boot(2, Arc::clone(&frozen.chain), frozen.record.clone());
    assert_eq!(next.run(10, true).await, 5);
    frozen.reader.look(&frozen.signer.guard).await.unwrap();
    (21..30).for_each(|height| frozen.signer.assert_refuses(height, "above the reserved heights"));
}
