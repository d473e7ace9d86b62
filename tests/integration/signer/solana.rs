//! The signer for a Solana validator, against a fake one.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    time::{Duration, Instant},
};

use mainstay_signer::{
    member::StartError,
    solana::{
        admin::{Admin, AdminError},
        supervisor::{SolanaError, Supervisor},
    },
};
use mainstay_signing::{Boot, LaunchedSigner, Phase};
use mainstay_test_support::{
    signing_records::{LONG_HOLD, Records},
    wait::until,
};
use serde_json::json;

use crate::signer::support::{
    ENOUGH_READS, REMOVAL_AFTER,
    solana_pod::{SETTLE, SolanaPod, carried, hand_over_after_pod_end, hand_over_after_seal},
    solana_validator::{KeyPair, history_of, locked, staked, tower_of, unstaked, votes},
    wait_for_the_signer_to_end,
};

#[tokio::test]
async fn admin_rpc_answers_are_parsed_as_specified() {
    let pod = SolanaPod::new("a");

    let admin = Admin::new(&pod.options.ledger);
    let seen = admin.look().await.unwrap();
    assert_eq!(seen.identity, unstaked().name());
    for takes_vote_history in [false, true] {
        locked(&pod.validator).takes_vote_history = takes_vote_history;
        let _ = fs::remove_file(pod.tower());
        let refused = admin.set_identity(&pod.options.keypair, true).await.unwrap_err();
        assert!(refused.to_string().contains("Unable to load tower file"), "{refused}");
        fs::write(pod.tower(), KeyPair::of(9).tower(&[1])).unwrap();
        let refused = admin.set_identity(&pod.options.keypair, true).await.unwrap_err();
        assert!(refused.to_string().contains("signature"), "{refused}");
        replace_tower(&pod, &[1]);
        let taken = admin.set_identity(&pod.options.keypair, true).await.unwrap();
        assert_eq!((&taken.identity, &taken.born), (&staked().name(), &seen.born));
        let back = admin.set_identity(&pod.options.unstaked, false).await.unwrap();
        assert_eq!(back.identity, unstaked().name());
    }
    for odd in ["", "{", "[]", "{}", r#"{"id":7,"result":null}"#, r#"{"id":1,"result":{}}"#, r#"{"id":1}"#] {
        locked(&pod.validator).instead = Some(odd.into());
        assert!(matches!(admin.look().await, Err(AdminError::Odd(_))), "{odd}");
    }
    locked(&pod.validator).instead = Some("x".repeat(70_000));
    assert!(matches!(admin.look().await, Err(AdminError::Odd(_))));
    locked(&pod.validator).instead = Some(
        json!({"id": 1, "error": {"code": -32602, "message": "Retry once validator start up is complete"}})
            .to_string(),
    );
    assert!(matches!(admin.look().await, Err(AdminError::Refused { code: -32602, .. })));
    locked(&pod.validator).hangs = true;
    assert!(matches!(admin.look().await, Err(AdminError::Silent(_))));
    assert!(matches!(Admin::new(&pod.options.state).look().await, Err(AdminError::Silent(_))));
}

/// Two failovers, there and back. The next member has the tower with the last vote of the former one.
#[tokio::test]
async fn tower_is_handed_over_with_the_identity() {
    let (a, records) = SolanaPod::active();
    let b = SolanaPod::new("b");
    locked(&b.validator).takes_vote_history = true;
    let mut revoked = Instant::now();
    let ended = a
        .run_signer_during(&records, async || {
            a.wait_for_staked_identity(&records).await;
            a.vote(&[6, 7]);
            locked(&a.validator).vote_in_progress = Some(8);
            revoked = Instant::now();
            records.revoke();
            wait_for_the_signer_to_end().await;
        })
        .await;
    assert!(ended, "it ends when its signing term is sealed");
    assert!(revoked.elapsed() >= Duration::from_millis(SETTLE), "sealed before the tower had settled");
    let (was, kept) = (carried(&records), fs::read(a.tower()).unwrap());
    assert_eq!((was.epoch.0, was.member.as_str(), &was.files[0].1), (1, "a", &kept));
    assert_eq!(votes(&a.tower()).unwrap(), [5, 6, 7, 8], "with the vote in progress");
    assert_eq!(fs::read(tower_of(&a.options.state)).unwrap(), kept, "it is on the state volume too");
    assert_eq!(locked(&a.validator).identity, unstaked().name());
    assert_eq!(a.container.starts(), 1, "the validator was not restarted");

    hand_over_after_seal(&records, "b");
    let ended = b
        .run_signer_during(&records, async || {
            b.wait_for_staked_identity(&records).await;
            assert_eq!(fs::read(b.tower()).unwrap(), kept);
            b.vote(&[9]);
            fs::write(history_of(&b.options.ledger), staked().history(&[9])).unwrap();
            records.revoke();
            wait_for_the_signer_to_end().await;
        })
        .await;
    assert!(ended);
    assert_eq!(carried(&records).files.len(), 2, "the vote history is handed over, too");

    // The tower of `a` is older now, and is replaced.
    hand_over_after_seal(&records, "a");
    a.run_signer_during(&records, async || {
        a.wait_for_staked_identity(&records).await;
        assert_eq!(votes(&a.tower()).unwrap(), [5, 6, 7, 8, 9]);
        assert!(history_of(&a.options.ledger).exists());
        a.vote(&[10]);
    })
    .await;
    let all = [locked(&a.validator).voted.clone(), locked(&b.validator).voted.clone()];
    assert_eq!(all, [vec![6, 7, 8, 10], vec![9]]);
}

#[tokio::test]
async fn unsealed_term_requires_the_last_member_or_a_verified_tower() {
    let (a, records) = SolanaPod::active();
    let b = SolanaPod::new("b");
    a.run_signer_during(&records, async || {
        a.wait_for_staked_identity(&records).await;
        a.vote(&[6]);
    })
    .await;
    // Its pod has ended, and its process with it.
    locked(&a.validator).identity = unstaked().name();
    hand_over_after_pod_end(&records, "b");
    assert_eq!(carried(&records).files.len(), 0);
    b.provide_verified_tower(1, &[9]);
    b.run_signer_during(&records, async || {
        records.wait_for_reads(ENOUGH_READS).await;
        assert!(
            !b.got_staked_identity() && b.counts.locked_out.get() == 1,
            "not without a tower, nor with one of another signing term"
        );
        records.revoke();
        wait_for_the_signer_to_end().await;
    })
    .await;
    let record = records.record();
    assert!(record.sealed.is_some(), "it has signed nothing");
    let was = carried(&records);
    assert_eq!((was.epoch.0, was.member.as_str(), was.files.len()), (2, "a", 0), "only `a` still has the tower");

    hand_over_after_seal(&records, "a");
    a.run_signer_during(&records, async || {
        a.wait_for_staked_identity(&records).await;
        a.vote(&[7]);
    })
    .await;
    locked(&a.validator).identity = unstaked().name();
    hand_over_after_pod_end(&records, "b");
    b.provide_verified_tower(4, &[5, 6, 7]);
    b.run_signer_during(&records, async || {
        b.wait_for_staked_identity(&records).await;
        b.vote(&[8]);
    })
    .await;
    assert_eq!(votes(&b.tower()).unwrap(), [5, 6, 7, 8]);
}

/// For example after a restore of the signing record from a backup.
#[tokio::test]
async fn older_tower_never_replaces_a_newer_one() {
    let (pod, records) = SolanaPod::active();
    replace_tower(&pod, &[5, 6]);
    pod.run_signer_during(&records, async || records.wait_for_reads(ENOUGH_READS).await).await;
    assert!(!pod.got_staked_identity(), "not with the older tower of an operator");
    assert_eq!(votes(&pod.tower()).unwrap(), [5, 6]);

    // The validator's own tower is rolled back while this member is the active signer.
    let (pod, records) = SolanaPod::active();
    pod.run_signer_during(&records, async || {
        pod.wait_for_staked_identity(&records).await;
        pod.vote(&[6, 7]);
        records.wait_for_reads(2).await;
        replace_tower(&pod, &[5]);
        locked(&pod.validator).identity = unstaked().name();
        let calls = locked(&pod.validator).calls.len();
        records.wait_for_reads(ENOUGH_READS).await;
        assert_eq!(locked(&pod.validator).calls.len(), calls);
        records.revoke();
        records.wait_for_reads(ENOUGH_READS).await;
    })
    .await;
    assert!(records.record().sealed.is_none(), "not sealed with an older tower");
}

#[tokio::test]
async fn hanging_validator_is_killed_and_sealed_after_its_restart() {
    let (pod, records) = SolanaPod::active();
    let ended = pod
        .run_signer_during(&records, async || {
            pod.wait_for_staked_identity(&records).await;
            pod.vote(&[6]);
            locked(&pod.validator).hangs = true;
            let revoked = Instant::now();
            records.revoke();
            until("the validator is restarted", || pod.container.starts() >= 2).await;
            assert!(revoked.elapsed() >= Duration::from_millis(pod.options.grace), "killed within its grace");
            wait_for_the_signer_to_end().await;
        })
        .await;
    assert!(ended && pod.container.starts() >= 2, "its process was ended");
    assert!(records.record().sealed.is_some());
    assert_eq!(fs::read(pod.tower()).unwrap(), carried(&records).files[0].1);

    // If the validator cannot be killed, the term is not sealed.
    let (mut pod, records) = SolanaPod::active();
    pod.options.program = "no-such-program".into();
    let ended = pod
        .run_signer_during(&records, async || {
            pod.wait_for_staked_identity(&records).await;
            locked(&pod.validator).instead = Some("what?".into());
            records.revoke();
            records.wait_for_reads(2 * ENOUGH_READS).await;
        })
        .await;
    assert!(!ended && records.record().sealed.is_none());
}

/// A request to set the identity is not answered, and may be carried out later.
#[tokio::test]
async fn validator_with_an_unanswered_request_is_killed() {
    let (pod, records) = SolanaPod::active();

    locked(&pod.validator).hangs_in_next_change = true;
    let ended = pod
        .run_signer_during(&records, async || {
            pod.until("the request arrives", |validator| !validator.hangs_in_next_change).await;
            records.revoke();
            wait_for_the_signer_to_end().await;
        })
        .await;
    assert!(ended && records.record().sealed.is_some());
    assert!(pod.container.starts() >= 2, "only a restart guarantees that the request is not carried out");

    assert_eq!(locked(&pod.validator).identity, unstaked().name());
}

#[tokio::test]
async fn restarted_validator_gets_the_identity_with_its_own_tower() {
    let (pod, records) = SolanaPod::active();
    pod.run_signer_during(&records, async || {
        pod.wait_for_staked_identity(&records).await;
        pod.vote(&[6]);
        records.wait_for_reads(2).await;
        let born = locked(&pod.validator).born;
        for one in mainstay_signer::client::processes(&pod.container.name).unwrap() {
            mainstay_signer::client::end(one, true).unwrap();
        }
        pod.until("it restarts", |validator| validator.born > born).await;
        pod.wait_for_staked_identity(&records).await;
        pod.vote(&[7]);
    })
    .await;
    assert_eq!(votes(&pod.tower()).unwrap(), [5, 6, 7]);
    assert!(records.record().sealed.is_none());
}

#[tokio::test]
async fn validator_started_with_the_staked_identity_is_not_sealed() {
    for holds in [true, false] {
        let pod = SolanaPod::with_start_identity("a", true);

        let records = Records::offered_to(LaunchedSigner::Identity, if holds { "u-a" } else { "another" });
        pod.provide_verified_tower(1, &[5]);
        pod.run_signer_during(&records, async || {
            pod.wait_for_unstaked_identity().await;
            records.wait_for_reads(2).await;
            records.revoke();
            records.wait_for_reads(ENOUGH_READS).await;
        })
        .await;
        assert!(!pod.got_staked_identity() && records.record().sealed.is_none(), "{holds}");
        assert_eq!(locked(&pod.validator).identity, unstaked().name());
    }
}

#[tokio::test]
async fn validator_restarted_with_the_staked_identity_is_not_sealed() {
    let (pod, records) = SolanaPod::active();
    let ended = pod
        .run_signer_during(&records, async || {
            pod.wait_for_staked_identity(&records).await;
            {
                let mut validator = locked(&pod.validator);
                (validator.starts_staked, validator.hangs) = (true, true);
            }
            records.revoke();
            until("the validator is restarted", || pod.container.starts() >= 2).await;
            pod.until("it has started", |validator| validator.born >= 2).await;
            pod.wait_for_unstaked_identity().await;
            records.wait_for_reads(ENOUGH_READS).await;
        })
        .await;
    assert!(!ended && records.record().sealed.is_none(), "not sealed, whatever the validator reports afterwards");
}

#[tokio::test]
async fn identity_is_removed_within_the_hold_without_an_api_server() {
    let mut pod = SolanaPod::new("a");
    pod.provide_verified_tower(1, &[5]);
    pod.options.grace = LONG_HOLD;
    let records = Records::offered_with_hold(LaunchedSigner::Identity, "u-a", LONG_HOLD + REMOVAL_AFTER);
    let sealed = || records.record().sealed.is_some();
    let has_identity = || locked(&pod.validator).identity == staked().name();
    pod.run_signer_during(&records, async || {
        pod.wait_for_staked_identity(&records).await;
        let before_renewal = Instant::now();
        records.wait_for_reads(3).await;
        records.set_reachable(false);
        pod.wait_for_unstaked_identity().await;
        assert!(before_renewal.elapsed() >= Duration::from_millis(REMOVAL_AFTER), "removed too early");
        records.set_reachable(true);
        until("the term is sealed, or the identity is set again", || sealed() || has_identity()).await;
        records.wait_for_reads(ENOUGH_READS).await;
    })
    .await;
    assert!(!(sealed() && has_identity()), "{:?}", records.record());
}

#[tokio::test]
async fn invalid_tower_prevents_the_seal() {
    type Fault = fn(&SolanaPod);
    let table: [(&str, Fault); 4] = [
        ("gone", |pod| fs::remove_file(pod.tower()).unwrap()),
        ("of another key", |pod| fs::write(pod.tower(), KeyPair::of(9).tower(&[7])).unwrap()),
        ("cut off", |pod| fs::write(pod.tower(), &staked().tower(&[7])[..300]).unwrap()),
        ("too large", |pod| {
            let large = vec![0; 17 << 20];
            fs::write(history_of(&pod.options.ledger), large).unwrap();
        }),
    ];
    for (what, inject) in table {
        let (pod, records) = SolanaPod::active();
        let ended = pod
            .run_signer_during(&records, async || {
                pod.wait_for_staked_identity(&records).await;
                inject(&pod);
                records.revoke();
                records.wait_for_reads(ENOUGH_READS).await;
            })
            .await;
        assert!(!ended && records.record().sealed.is_none(), "{what}");
    }
}

#[tokio::test]
async fn identity_is_removed_and_sealed_with_the_tower_on_shutdown() {
    let (pod, records) = SolanaPod::active();
    let ended = pod.run_signer_and_shut_down(&records, Boot(7), async || {
        pod.wait_for_staked_identity(&records).await;
        pod.vote(&[6, 7]);
    });
    assert!(matches!(ended.await, Ok(())));
    assert_eq!(locked(&pod.validator).identity, unstaked().name());
    assert!(records.record().sealed.is_some() && matches!(records.record().phase, Phase::Active(_)));
    assert_eq!(carried(&records).files[0].1, fs::read(pod.tower()).unwrap(), "the tower is handed over");
}

#[tokio::test]
async fn process_after_an_unsealed_one_removes_the_identity_and_exits() {
    let (pod, records) = SolanaPod::active();
    pod.run_signer_during(&records, async || pod.wait_for_staked_identity(&records).await).await;
    let ended = pod.run_signer_and_shut_down(&records, Boot(8), wait_for_the_signer_to_end).await;
    assert!(matches!(ended, Err(StartError::Lost)), "{ended:?}");
    assert!(records.record().sealed.is_none());
    assert_eq!(locked(&pod.validator).identity, unstaked().name());
}

#[test]
fn invalid_key_pairs_are_refused() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _inside = runtime.enter();
    let mut pod = SolanaPod::new("a");
    assert!(Supervisor::new(&pod.options).is_ok());
    fs::set_permissions(&pod.options.keypair, fs::Permissions::from_mode(0o640)).unwrap();
    assert!(
        matches!(Supervisor::new(&pod.options), Err(SolanaError::Key(error)) if error.to_string().contains("chmod 600"))
    );
    unstaked().write(&pod.options.keypair);
    assert!(matches!(Supervisor::new(&pod.options), Err(SolanaError::OtherKey { .. })));
    staked().write(&pod.options.keypair);
    pod.options.unstaked = pod.options.keypair.clone();
    assert!(matches!(Supervisor::new(&pod.options), Err(SolanaError::SameKey { .. })));
    fs::write(&pod.options.keypair, "[]").unwrap();
    assert!(matches!(Supervisor::new(&pod.options), Err(SolanaError::NoPair { .. })));
}

/// By a rename, because the validator may read it at any time.
fn replace_tower(pod: &SolanaPod, slots: &[u64]) {
    let draft = pod.tower().with_extension("draft");
    fs::write(&draft, staked().tower(slots)).unwrap();
    fs::rename(draft, pod.tower()).unwrap();
}

/// Replay notices a new identity only after its next vote, which a validator without new blocks casts at any later time.
#[tokio::test]
async fn validator_that_was_cut_off_does_not_vote_after_the_seal() {
    let (pod, records) = SolanaPod::active();
    let term = pod.run_signer_during(&records, async || {
        pod.wait_for_staked_identity(&records).await;
        pod.vote(&[6]);
        records.revoke();
        wait_for_the_signer_to_end().await;
    });
    assert!(term.await && records.record().sealed.is_some());
    assert!(!locked(&pod.validator).vote(7));
}

#[tokio::test]
async fn validator_that_starts_slowly_after_its_kill_is_not_killed_again() {
    let (pod, records) = SolanaPod::active();
    let term = pod.run_signer_during(&records, async || {
        pod.wait_for_staked_identity(&records).await;
        let error = json!({"code": -32602, "message": "Retry once validator start up is complete"});
        locked(&pod.validator).instead = Some(json!({"id": 1, "error": error}).to_string());
        records.revoke();
        until("the validator is restarted", || pod.container.starts() >= 2).await;
        records.wait_for_reads(2 * ENOUGH_READS).await;
        locked(&pod.validator).instead = None;
        wait_for_the_signer_to_end().await;
    });
    assert!(term.await && records.record().sealed.is_some());
    assert_eq!(pod.container.starts(), 2);
}
