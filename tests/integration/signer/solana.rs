//! The signer for a Solana validator, against a fake one.

use std::{fs, os::unix::fs::PermissionsExt, sync::atomic::Ordering, time::Duration, time::Instant};

use mainstay_signer::{
    member::StartError,
    solana::{
        admin::{Admin, AdminError},
        supervisor::{SolanaError, Supervisor},
    },
};
use mainstay_signing::{Boot, LaunchedSigner, Phase};
use mainstay_test_support::signing_records::Records;
use serde_json::json;

use crate::signer::{
    site::{Site, carried, for_ever, go_on, moments, vanish},
    validator::{Pair, at, history_of, staked, tower_of, unstaked, votes},
};

#[tokio::test]
async fn admin_rpc_answers_are_parsed_as_specified() {
    let site = Site::new("a");
    site.until("it starts", |it| it.born > 0).await;
    let admin = Admin::new(&site.options.ledger);
    let seen = admin.look().await.unwrap();
    assert_eq!(seen.identity, unstaked().name());
    for is_new in [false, true] {
        at(&site.validator).is_new = is_new;
        let _ = fs::remove_file(site.tower());
        let refused = admin.set_identity(&site.options.keypair, true).await.unwrap_err();
        assert!(refused.to_string().contains("Unable to load tower file"), "{refused}");
        fs::write(site.tower(), Pair::of(9).tower(&[1])).unwrap();
        let refused = admin.set_identity(&site.options.keypair, true).await.unwrap_err();
        assert!(refused.to_string().contains("signature"), "{refused}");
        replace_tower(&site, &[1]);
        let taken = admin.set_identity(&site.options.keypair, true).await.unwrap();
        assert_eq!((&taken.identity, &taken.born), (&staked().name(), &seen.born));
        let back = admin.set_identity(&site.options.unstaked, false).await.unwrap();
        assert_eq!(back.identity, unstaked().name());
    }
    for odd in ["", "{", "[]", "{}", r#"{"id":7,"result":null}"#, r#"{"id":1,"result":{}}"#, r#"{"id":1}"#] {
        at(&site.validator).instead = Some(odd.into());
        assert!(matches!(admin.look().await, Err(AdminError::Odd(_))), "{odd}");
    }
    at(&site.validator).instead = Some("x".repeat(70_000));
    assert!(matches!(admin.look().await, Err(AdminError::Odd(_))));
    at(&site.validator).instead = Some(
        json!({"id": 1, "error": {"code": -32602, "message": "Retry once validator start up is complete"}})
            .to_string(),
    );
    assert!(matches!(admin.look().await, Err(AdminError::Refused { code: -32602, .. })));
    at(&site.validator).hangs = Some(Duration::from_secs(4));
    assert!(matches!(admin.look().await, Err(AdminError::Silent(_))));
    assert!(matches!(Admin::new(&site.options.state).look().await, Err(AdminError::Silent(_))));
}

/// Two failovers, there and back. The next member has the tower with the last vote of the former one.
#[tokio::test]
async fn tower_is_handed_over_with_the_identity() {
    let (a, records) = Site::at_work();
    let b = Site::new("b");
    at(&b.validator).is_new = true;
    let ended = a
        .with(&records, async || {
            a.gets_it().await;
            a.vote(&[6, 7]);
            at(&a.validator).once_more = Some(8);
            records.revoke();
            for_ever().await;
        })
        .await;
    assert!(ended, "it ends when its signing term is sealed");
    let (was, kept) = (carried(&records), fs::read(a.tower()).unwrap());
    assert_eq!((was.epoch.0, was.member.as_str(), &was.files[0].1), (1, "a", &kept));
    assert_eq!(votes(&a.tower()).unwrap(), [5, 6, 7, 8], "with the vote in progress");
    assert_eq!(fs::read(tower_of(&a.options.state)).unwrap(), kept, "it is on the state volume too");
    assert_eq!(at(&a.validator).identity, unstaked().name());
    assert_eq!(a.container.starts(), 1, "the validator was not restarted");

    go_on(&records, "b");
    let ended = b
        .with(&records, async || {
            b.gets_it().await;
            assert_eq!(fs::read(b.tower()).unwrap(), kept);
            b.vote(&[9]);
            fs::write(history_of(&b.options.ledger), staked().history(&[9])).unwrap();
            records.revoke();
            for_ever().await;
        })
        .await;
    assert!(ended);
    assert_eq!(carried(&records).files.len(), 2, "the vote history is handed over, too");

    // The tower of `a` is older now, and is replaced.
    go_on(&records, "a");
    a.with(&records, async || {
        a.gets_it().await;
        assert_eq!(votes(&a.tower()).unwrap(), [5, 6, 7, 8, 9]);
        assert!(history_of(&a.options.ledger).exists());
        a.vote(&[10]);
    })
    .await;
    let all = [at(&a.validator).voted.clone(), at(&b.validator).voted.clone()];
    assert_eq!(all, [vec![6, 7, 8, 10], vec![9]]);
}

#[tokio::test]
async fn unsealed_term_requires_the_last_member_or_a_verified_tower() {
    let (a, records) = Site::at_work();
    let b = Site::new("b");
    a.with(&records, async || {
        a.gets_it().await;
        a.vote(&[6]);
    })
    .await;
    // Its pod has ended, and its process with it.
    at(&a.validator).identity = unstaked().name();
    vanish(&records, "b");
    assert!(carried(&records).files.is_empty());
    b.vouch(1, &[9]);
    b.with(&records, async || {
        moments(8).await;
        assert!(
            !b.was_given() && b.counts.locked_out.get() == 1,
            "not without a tower, nor with one of another signing term"
        );
        records.revoke();
        moments(5).await;
    })
    .await;
    let record = records.record();
    assert!(record.sealed.is_some(), "it has signed nothing");
    let was = carried(&records);
    assert_eq!((was.epoch.0, was.member.as_str(), was.files.len()), (2, "a", 0), "only `a` still has the tower");

    go_on(&records, "a");
    a.with(&records, async || {
        a.gets_it().await;
        a.vote(&[7]);
    })
    .await;
    at(&a.validator).identity = unstaked().name();
    vanish(&records, "b");
    b.vouch(4, &[5, 6, 7]);
    b.with(&records, async || {
        b.gets_it().await;
        b.vote(&[8]);
    })
    .await;
    assert_eq!(votes(&b.tower()).unwrap(), [5, 6, 7, 8]);
}

/// For example after a restore of the signing record from a backup.
#[tokio::test]
async fn older_tower_never_replaces_a_newer_one() {
    let (site, records) = Site::at_work();
    replace_tower(&site, &[5, 6]);
    site.with(&records, async || moments(8).await).await;
    assert!(!site.was_given(), "not with the older tower of an operator");
    assert_eq!(votes(&site.tower()).unwrap(), [5, 6]);

    // The validator's own tower is rolled back while this member is the active signer.
    let (site, records) = Site::at_work();
    site.with(&records, async || {
        site.gets_it().await;
        site.vote(&[6, 7]);
        moments(2).await;
        replace_tower(&site, &[5]);
        at(&site.validator).identity = unstaked().name();
        let calls = at(&site.validator).calls.len();
        moments(8).await;
        assert_eq!(at(&site.validator).calls.len(), calls);
        records.revoke();
        moments(20).await;
    })
    .await;
    assert!(records.record().sealed.is_none(), "not sealed with an older tower");
}

#[tokio::test]
async fn hanging_validator_is_killed_and_sealed_after_its_restart() {
    let (site, records) = Site::at_work();
    let ended = site
        .with(&records, async || {
            site.gets_it().await;
            site.vote(&[6]);
            at(&site.validator).hangs = Some(Duration::from_secs(1_000));
            records.revoke();
            moments(5).await;
            assert!(records.record().sealed.is_none() && site.container.starts() == 1);
            for_ever().await;
        })
        .await;
    assert!(ended && site.container.starts() >= 2, "its process was ended");
    assert!(records.record().sealed.is_some());
    assert_eq!(fs::read(site.tower()).unwrap(), carried(&records).files[0].1);

    // If the validator cannot be killed, the term is not sealed.
    let (mut site, records) = Site::at_work();
    site.options.program = "no-such-program".into();
    let ended = site
        .with(&records, async || {
            site.gets_it().await;
            at(&site.validator).instead = Some("what?".into());
            records.revoke();
            moments(25).await;
        })
        .await;
    assert!(!ended && records.record().sealed.is_none());
}

/// A request to set the identity is not answered, and carried out later.
#[tokio::test]
async fn validator_with_an_unanswered_request_is_killed() {
    let (site, records) = Site::at_work();
    site.until("it starts", |it| it.born > 0).await;
    at(&site.validator).slow = Some(Duration::from_secs(5));
    let begun = Instant::now();
    let ended = site
        .with(&records, async || {
            while !site.tower().exists() {
                moments(1).await;
            }
            records.revoke();
            for_ever().await;
        })
        .await;
    assert!(ended && records.record().sealed.is_some());
    assert!(site.container.starts() >= 2, "only a restart guarantees that the request is not carried out");
    tokio::time::sleep(Duration::from_secs(6).saturating_sub(begun.elapsed())).await;
    assert_eq!(at(&site.validator).identity, unstaked().name());
}

#[tokio::test]
async fn restarted_validator_gets_the_identity_with_its_own_tower() {
    let (site, records) = Site::at_work();
    site.with(&records, async || {
        site.gets_it().await;
        site.vote(&[6]);
        moments(2).await;
        let born = at(&site.validator).born;
        for one in mainstay_signer::client::processes(&site.container.name).unwrap() {
            mainstay_signer::client::end(one, true).unwrap();
        }
        site.until("it restarts", |it| it.born > born).await;
        site.gets_it().await;
        site.vote(&[7]);
    })
    .await;
    assert_eq!(votes(&site.tower()).unwrap(), [5, 6, 7]);
    assert!(records.record().sealed.is_none());
}

#[tokio::test]
async fn validator_started_with_the_staked_identity_is_not_sealed() {
    for holds in [true, false] {
        let site = Site::as_started("a", true);
        site.until("it starts", |it| it.born > 0).await;
        // The first process may have started before `starts_staked` was set, and may not be visible yet.
        let begun = Instant::now();
        while at(&site.validator).identity != staked().name() {
            assert!(begun.elapsed() < Duration::from_secs(60), "it starts staked: not in time");
            for one in mainstay_signer::client::processes(&site.container.name).unwrap() {
                let _ = mainstay_signer::client::end(one, true);
            }
            moments(1).await;
        }
        let records = Records::offered_to(LaunchedSigner::Identity, if holds { "u-a" } else { "another" });
        site.vouch(1, &[5]);
        site.with(&records, async || {
            site.loses_it().await;
            moments(5).await;
            records.revoke();
            moments(15).await;
        })
        .await;
        assert!(!site.was_given() && records.record().sealed.is_none(), "{holds}");
        assert_eq!(at(&site.validator).identity, unstaked().name());
    }
}

#[tokio::test]
async fn validator_restarted_with_the_staked_identity_is_not_sealed() {
    let (site, records) = Site::at_work();
    let ended = site
        .with(&records, async || {
            site.gets_it().await;
            {
                let mut it = at(&site.validator);
                (it.starts_staked, it.hangs) = (true, Some(Duration::from_secs(1_000)));
            }
            records.revoke();
            while site.container.starts() < 2 {
                moments(1).await;
            }
            site.loses_it().await;
            moments(20).await;
        })
        .await;
    assert!(!ended && records.record().sealed.is_none(), "not sealed, whatever the validator reports afterwards");
}

#[tokio::test]
async fn identity_is_removed_in_time_without_an_api_server() {
    let (site, records) = Site::at_work();
    site.with(&records, async || {
        site.gets_it().await;
        records.1.store(true, Ordering::Relaxed);
        let away = Instant::now();
        site.loses_it().await;
        assert!(away.elapsed() < Duration::from_secs(3), "{:?}", away.elapsed());
        records.1.store(false, Ordering::Relaxed);
        moments(20).await;
    })
    .await;
    // Either the removal was proven and the term sealed, or the identity was set again: never both.
    assert_ne!(records.record().sealed.is_some(), at(&site.validator).identity == staked().name());
}

#[tokio::test]
async fn invalid_tower_prevents_the_seal() {
    type Spoil = fn(&Site);
    let table: [(&str, Spoil); 4] = [
        ("gone", |site| fs::remove_file(site.tower()).unwrap()),
        ("of another key", |site| fs::write(site.tower(), Pair::of(9).tower(&[7])).unwrap()),
        ("cut off", |site| fs::write(site.tower(), &staked().tower(&[7])[..300]).unwrap()),
        ("too large", |site| {
            let large = vec![0; 17 << 20];
            fs::write(history_of(&site.options.ledger), large).unwrap();
        }),
    ];
    for (what, spoil) in table {
        let (site, records) = Site::at_work();
        let ended = site
            .with(&records, async || {
                site.gets_it().await;
                spoil(&site);
                records.revoke();
                moments(15).await;
            })
            .await;
        assert!(!ended && records.record().sealed.is_none(), "{what}");
    }
}

#[tokio::test]
async fn identity_is_removed_and_sealed_with_the_tower_on_shutdown() {
    let (site, records) = Site::at_work();
    let ended = site.termination_signal(&records, Boot(7), async || {
        site.gets_it().await;
        site.vote(&[6, 7]);
    });
    assert!(matches!(ended.await, Ok(())));
    assert_eq!(at(&site.validator).identity, unstaked().name());
    assert!(records.record().sealed.is_some() && matches!(records.record().phase, Phase::Active(_)));
    assert_eq!(carried(&records).files[0].1, fs::read(site.tower()).unwrap(), "the tower is handed over");
}

#[tokio::test]
async fn process_after_an_unsealed_one_removes_the_identity_and_exits() {
    let (site, records) = Site::at_work();
    site.with(&records, async || site.gets_it().await).await;
    let ended = site.termination_signal(&records, Boot(8), for_ever).await;
    assert!(matches!(ended, Err(StartError::Lost)), "{ended:?}");
    assert!(records.record().sealed.is_none());
    assert_eq!(at(&site.validator).identity, unstaked().name());
}

#[test]
fn invalid_key_pairs_are_refused() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _inside = runtime.enter();
    let mut site = Site::new("a");
    assert!(Supervisor::new(&site.options).is_ok());
    fs::set_permissions(&site.options.keypair, fs::Permissions::from_mode(0o640)).unwrap();
    assert!(
        matches!(Supervisor::new(&site.options), Err(SolanaError::Key(error)) if error.to_string().contains("chmod 600"))
    );
    unstaked().write(&site.options.keypair);
    assert!(matches!(Supervisor::new(&site.options), Err(SolanaError::OtherKey { .. })));
    staked().write(&site.options.keypair);
    site.options.unstaked = site.options.keypair.clone();
    assert!(matches!(Supervisor::new(&site.options), Err(SolanaError::SameKey { .. })));
    fs::write(&site.options.keypair, "[]").unwrap();
    assert!(matches!(Supervisor::new(&site.options), Err(SolanaError::NoPair { .. })));
}

/// By a rename, because the validator may read it at any time.
fn replace_tower(site: &Site, slots: &[u64]) {
    let draft = site.tower().with_extension("draft");
    fs::write(&draft, staked().tower(slots)).unwrap();
    fs::rename(draft, site.tower()).unwrap();
}
