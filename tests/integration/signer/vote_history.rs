//! The signer for a Solana validator under Alpenglow, where the vote history grows and the tower no longer changes.

use std::fs;

use mainstay_signing::LaunchedSigner;
use mainstay_test_support::signing_records::Records;

use crate::signer::support::{
    ENOUGH_READS,
    solana_pod::{SolanaPod, carried, hand_over_after_seal},
    solana_validator::{history_of, locked, staked, tower_of, unstaked, votes},
    wait_for_the_signer_to_end,
};

fn provide_verified_history(pod: &SolanaPod, term: u64, slots: &[u64]) {
    let path = history_of(&pod.options.ledger).with_extension(format!("bin.for-epoch-{term}"));
    fs::write(path, staked().history(slots)).unwrap();
}

/// Runs a signing term that ends with this vote history, up to its seal.
async fn vote_and_seal(pod: &SolanaPod, records: &Records, slots: &[u64]) {
    let term = pod.run_signer_during(records, async || {
        pod.wait_for_staked_identity(records).await;
        fs::write(history_of(&pod.options.ledger), staked().history(slots)).unwrap();
        records.revoke();
        wait_for_the_signer_to_end().await;
    });
    assert!(term.await && records.record().sealed.is_some());
}

#[tokio::test]
async fn older_history_never_replaces_a_newer_one() {
    let (pod, records) = SolanaPod::active();
    let (path, newer) = (history_of(&pod.options.ledger), staked().history(&[20, 22, 19]));
    fs::write(pod.tower(), staked().tower(&[5])).unwrap();
    fs::write(&path, &newer).unwrap();
    provide_verified_history(&pod, 1, &[20, 21]);
    pod.run_signer_during(&records, async || records.wait_for_reads(ENOUGH_READS).await).await;
    assert!(!pod.got_staked_identity());
    assert_eq!(fs::read(path).unwrap(), newer);
}

#[tokio::test]
async fn history_too_large_for_the_record_is_sealed_and_copied_by_hand() {
    let ((a, records), b) = (SolanaPod::active(), SolanaPod::new("b"));
    let slots: Vec<u64> = (10..10_000).collect();
    vote_and_seal(&a, &records, &slots).await;
    assert!(carried(&records).files.is_empty(), "not the tower alone");
    assert_eq!(fs::read(history_of(&a.options.state)).unwrap(), staked().history(&slots));

    hand_over_after_seal(&records, "b");
    b.run_signer_during(&records, async || {
        records.wait_for_reads(ENOUGH_READS).await;
        assert!(!b.got_staked_identity());
        provide_verified_history(&b, 2, &slots);
        b.provide_verified_tower(2, &[5]);
        b.wait_for_staked_identity(&records).await;
    })
    .await;
    assert_eq!(fs::read(history_of(&b.options.ledger)).unwrap(), staked().history(&slots));
}

#[tokio::test]
async fn history_without_a_tower_needs_the_experimental_flag() {
    let offered = || Records::offered_to(LaunchedSigner::Identity, "u-a");
    let records = offered();
    let mut pod = SolanaPod::new("a");
    locked(&pod.validator).takes_vote_history = true;
    provide_verified_history(&pod, 1, &[20]);
    pod.run_signer_during(&records, async || records.wait_for_reads(ENOUGH_READS).await).await;
    assert_eq!(locked(&pod.validator).identity, unstaked().name());

    pod.options.experimental = true;
    let records = offered();
    vote_and_seal(&pod, &records, &[20, 21]).await;
    assert_eq!(carried(&records).files.len(), 1);
}

#[tokio::test]
async fn tower_folder_has_the_tower_but_not_the_history() {
    let (mut pod, records) = (SolanaPod::new("a"), Records::offered_to(LaunchedSigner::Identity, "u-a"));
    let towers = tempfile::tempdir().unwrap();
    pod.options.tower = Some(towers.path().into());
    locked(&pod.validator).ledger = towers.path().into();
    fs::write(tower_of(towers.path()).with_extension("bin.for-epoch-1"), staked().tower(&[5])).unwrap();
    vote_and_seal(&pod, &records, &[20]).await;
    assert_eq!(votes(&tower_of(towers.path())).unwrap(), [5]);
    assert_eq!((carried(&records).files.len(), pod.tower().exists()), (2, false));
}
