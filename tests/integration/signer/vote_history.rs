//! The signer for a Solana validator under Alpenglow, where the vote history grows and the tower no longer changes.

use std::{fs, process::Command};

use mainstay_signing::LaunchedSigner;
use mainstay_test_support::signing_records::Records;

use crate::signer::{
    site::{Site, carried, for_ever, go_on, identity, moments},
    validator::{at, history_of, staked, tower_of, unstaked, votes},
};

fn vouch_history(site: &Site, term: u64, slots: &[u64]) {
    let path = history_of(&site.options.ledger).with_extension(format!("bin.for-epoch-{term}"));
    fs::write(path, staked().history(slots)).unwrap();
}

/// Runs a signing term that ends with this vote history, up to its seal.
async fn vote_and_seal(site: &Site, records: &Records, slots: &[u64]) {
    let term = site.with(records, async || {
        site.gets_it().await;
        fs::write(history_of(&site.options.ledger), staked().history(slots)).unwrap();
        records.revoke();
        for_ever().await;
    });
    assert!(term.await && records.record().sealed.is_some());
}

#[tokio::test]
async fn older_history_never_replaces_a_newer_one() {
    let (site, records) = Site::at_work();
    let (path, newer) = (history_of(&site.options.ledger), staked().history(&[20, 22, 19]));
    fs::write(site.tower(), staked().tower(&[5])).unwrap();
    fs::write(&path, &newer).unwrap();
    vouch_history(&site, 1, &[20, 21]);
    site.with(&records, async || moments(8).await).await;
    assert!(!site.was_given());
    assert_eq!(fs::read(path).unwrap(), newer);
}

#[tokio::test]
async fn history_too_large_for_the_record_is_sealed_and_copied_by_hand() {
    let ((a, records), b) = (Site::at_work(), Site::new("b"));
    let slots: Vec<u64> = (10..10_000).collect();
    vote_and_seal(&a, &records, &slots).await;
    assert!(carried(&records).files.is_empty(), "not the tower alone");
    assert_eq!(fs::read(history_of(&a.options.state)).unwrap(), staked().history(&slots));

    go_on(&records, "b");
    b.with(&records, async || {
        moments(5).await;
        assert!(!b.was_given());
        vouch_history(&b, 2, &slots);
        b.vouch(2, &[5]);
        b.gets_it().await;
    })
    .await;
    assert_eq!(fs::read(history_of(&b.options.ledger)).unwrap(), staked().history(&slots));
}

#[tokio::test]
async fn history_without_a_tower_needs_the_experimental_flag() {
    let offered = || Records::offered_to(LaunchedSigner::Identity, "u-a");
    let mut site = Site::new("a");
    at(&site.validator).is_new = true;
    vouch_history(&site, 1, &[20]);
    site.with(&offered(), async || moments(8).await).await;
    assert_eq!(at(&site.validator).identity, unstaked().name());

    site.options.experimental = true;
    let records = offered();
    vote_and_seal(&site, &records, &[20, 21]).await;
    assert_eq!(carried(&records).files.len(), 1);
}

#[tokio::test]
async fn tower_folder_has_the_tower_but_not_the_history() {
    let (mut site, records) = (Site::new("a"), Records::offered_to(LaunchedSigner::Identity, "u-a"));
    let towers = tempfile::tempdir().unwrap();
    site.options.tower = Some(towers.path().into());
    at(&site.validator).ledger = towers.path().into();
    fs::write(tower_of(towers.path()).with_extension("bin.for-epoch-1"), staked().tower(&[5])).unwrap();
    vote_and_seal(&site, &records, &[20]).await;
    assert_eq!(votes(&tower_of(towers.path())).unwrap(), [5]);
    assert_eq!((carried(&records).files.len(), site.tower().exists()), (2, false));
}

#[test]
fn signer_warns_without_the_experimental_flag() {
    let folder = tempfile::tempdir().unwrap();
    // The key pair is missing, so the signer ends before it connects to anything.
    let output = |more: &[&str]| {
        let args = "signer --member a --pod-uid u --node n --state . --state-may-vanish --solana . --keypair k --unstaked u";
        let mut command = Command::new(env!("CARGO_BIN_EXE_mainstay"));
        command.args(args.split(' ')).args(["--identity", &identity()]).args(more).current_dir(&folder);
        let output = command.output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    assert!(output(&[]).contains("--solana is experimental"));
    assert!(!output(&["--experimental"]).contains("experimental"));
    assert!(output(&["--tower", "."]).contains("required"));
}
