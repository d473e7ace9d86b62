//! The signer for a key manager, against a fake validator client.

use std::{
    collections::BTreeMap,
    fs,
    time::{Duration, Instant},
};

use mainstay_signer::{
    Counts,
    backend::stand,
    client::{end, lives, processes},
    keymanager::{
        api::{ApiError, Deleted, Imported, Keymanager, Keystore},
        supervisor::{KeymanagerError, Supervisor},
    },
};
use mainstay_signing::{Boot, Height, LaunchedSigner};
use mainstay_test_support::{
    signing_records::{LONG_HOLD, Records},
    wait::{eventually_blocking, until},
};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use zeroize::Zeroizing;

use crate::signer::support::{
    ENOUGH_READS, REMOVAL_AFTER,
    client_pod::ClientPod,
    validator_client::{Client, PASSWORD, Shared, key, locked, start_client},
    wait_for_the_signer_to_end,
};

#[tokio::test]
async fn keymanager_answers_are_parsed_as_specified() {
    let pod = ClientPod::new();
    let manager = Keymanager::new(&pod.options.keymanager, &pod.options.token, None).unwrap();
    let store = Keystore {
        json: Zeroizing::new(json!({"pubkey": key()}).to_string()),
        password: Zeroizing::new(PASSWORD.into()),
    };
    assert!(manager.list_keys().await.unwrap().is_empty());
    assert_eq!(manager.take_out(&key()).await.unwrap(), Deleted::NotFound);
    assert_eq!(manager.import(&store, None).await.unwrap(), Imported::Imported);
    assert!(manager.list_keys().await.unwrap().contains(&key()), "digits may be of either case");
    let votes = json!([{"source_epoch": "1", "target_epoch": "2"}]);
    let history = json!({"data": [{"signed_blocks": [], "signed_attestations": votes}]}).to_string();
    assert_eq!(manager.import(&store, Some(&history)).await.unwrap(), Imported::Duplicate);
    assert_eq!(locked(&pod.client).votes[&key()], [[1, 2]]);
    locked(&pod.client).history.insert(key(), vec![7]);
    let history = locked(&pod.client).interchange(&key());
    assert_eq!(manager.take_out(&key()).await.unwrap(), Deleted::Known(history.clone()));
    assert_eq!(
        manager.take_out(&key()).await.unwrap(),
        Deleted::Known(history),
        "not active, and known all the same"
    );

    let wrong = Keystore { json: store.json.clone(), password: Zeroizing::new("x".into()) };
    let Err(ApiError::Refused(why)) = manager.import(&wrong, None).await else { panic!("it unlocked") };
    assert_eq!(why, "it does not unlock");
    let instead = |call: &'static str, code: u16, body: Value| {
        locked(&pod.client).instead = BTreeMap::from([(call, (code, body))]);
    };
    instead("delete", 200, json!({"data": [{"status": "error", "message": "in use"}], "slashing_protection": ""}));
    assert!(matches!(manager.take_out(&key()).await, Err(ApiError::Refused(why)) if why == "in use"));
    for odd in [
        json!({"data": [{"status": "deleted"}]}),
        json!({"data": [{"status": "gone"}], "slashing_protection": "{}"}),
        json!({"data": [], "slashing_protection": "{}"}),
        json!({"data": [{"status": "deleted"}, {"status": "deleted"}], "slashing_protection": "{}"}),
        json!({}),
    ] {
        instead("delete", 200, odd.clone());
        assert!(matches!(manager.take_out(&key()).await, Err(ApiError::Odd(_))), "{odd}");
    }
    instead("delete", 500, json!({"message": "database is locked"}));
    assert!(
        matches!(manager.take_out(&key()).await, Err(ApiError::Refused(why)) if why.contains("500") && why.contains("locked"))
    );
    instead("list", 503, json!({}));
    assert!(matches!(manager.list_keys().await, Err(ApiError::Refused(_))), "no list is not an empty one");
    instead("list", 200, json!({"data": {}}));
    assert!(matches!(manager.list_keys().await, Err(ApiError::Odd(_))));

    fs::write(&pod.options.token, "another").unwrap();
    assert!(matches!(manager.list_keys().await, Err(ApiError::Unauthorized(401))));
    assert!(matches!(manager.take_out(&key()).await, Err(ApiError::Unauthorized(401))));
    fs::remove_file(&pod.options.token).unwrap();
    assert!(matches!(manager.list_keys().await, Err(ApiError::Token { .. })));
    let unreachable = Keymanager::new("http://127.0.0.1:1", &pod.options.keystores[0], None).unwrap();
    assert!(matches!(unreachable.list_keys().await, Err(ApiError::Silent(_))));
}

#[tokio::test]
async fn key_is_removed_and_term_sealed_on_shutdown() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    let mut supervisor = Supervisor::new(&pod.options).unwrap();
    let stop = CancellationToken::new();
    let shuts_down = async {
        pod.until("the key is added", Client::has_key).await;
        stop.cancel();
    };
    let (ended, ()) = tokio::join!(
        stand(&pod.options.member, &records, Boot(7), Counts::default(), &mut supervisor, &stop),
        shuts_down
    );
    assert!(matches!(ended, Ok(())));
    assert!(!locked(&pod.client).has_key() && records.record().sealed.is_some());
}

#[tokio::test]
async fn key_is_in_the_client_during_the_signing_term_only() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    let begun = Instant::now();
    let ended = pod
        .run_signer_during(&records, async || {
            pod.until("the key is added", Client::has_key).await;
            assert!(begun.elapsed() >= Duration::from_millis(300), "a pause between two members");
            locked(&pod.client).history.insert(key(), vec![7, 8]);
            records.wait_for_reads(ENOUGH_READS).await;
            assert!(records.record().sealed.is_none());
            records.revoke();
            wait_for_the_signer_to_end().await;
        })
        .await;
    assert!(ended, "it ends when its signing term is sealed");
    assert_eq!(records.record().sealed, Some(Height(10)));
    assert!(!locked(&pod.client).has_key() && pod.container.starts() >= 2, "the client was ended");
    assert_eq!(fs::read_to_string(pod.export(&key())).unwrap(), locked(&pod.client).interchange(&key()));

    assert!(!pod.folder.path().join("keys").exists(), "one key needs no further state");
}

#[tokio::test]
async fn term_is_sealed_although_every_export_is_slow() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    locked(&pod.client).export_time = Duration::from_millis(3_500);
    let term = pod.run_signer_during(&records, async || {
        pod.until("the key is added", Client::has_key).await;
        records.revoke();
        wait_for_the_signer_to_end().await;
    });
    assert!(term.await && records.record().sealed.is_some() && pod.export(&key()).exists());
}

/// An incident of 2023: the key was deleted, no longer listed, and loaded again at the next restart.
#[tokio::test]
async fn client_that_reloads_the_key_on_restart_prevents_the_seal() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    let ended = pod
        .run_signer_during(&records, async || {
            pod.until("the key is added", Client::has_key).await;
            locked(&pod.client).reloads.insert(key());
            records.revoke();
            until("the client is restarted", || pod.container.starts() >= 2).await;
            records.wait_for_reads(ENOUGH_READS).await;
            pod.until("it is deleted once more", |client| !client.has_key()).await;
        })
        .await;
    assert!(!ended && records.record().sealed.is_none(), "not sealed, whatever the client lists afterwards");
}

#[tokio::test]
async fn term_is_not_sealed_without_proof_of_removal() {
    // The process cannot be found, the history is missing, the client answers with an error, or it rejects the token.
    type Fault = fn(&mut ClientPod);
    let table: [(&str, Fault); 5] = [
        ("without a name", |pod| pod.options.client = None),
        ("of another name", |pod| pod.options.client = Some("no-such-program".into())),
        ("no history", |_| {}),
        ("an error", |_| {}),
        ("no token", |_| {}),
    ];
    let cases = table.map(async |(what, inject)| {
        let is_ended = matches!(what, "no history" | "an error" | "no token");
        let (mut pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
        inject(&mut pod);
        let ended = pod
            .run_signer_during(&records, async || {
                pod.until("the key is added", Client::has_key).await;
                let answer_with = |answer| drop(locked(&pod.client).instead.insert("delete", answer));
                match what {
                    "no history" => {
                        answer_with((200, json!({"data": [{"status": "deleted"}], "slashing_protection": "{}"})));
                    }
                    "an error" => answer_with((500, json!({"message": "no"}))),
                    "no token" => fs::write(&pod.options.token, "another").unwrap(),
                    _ => {}
                }
                records.revoke();
                until("the client is restarted", || !is_ended || pod.container.starts() >= 2).await;
                records.wait_for_reads(2 * ENOUGH_READS).await;
            })
            .await;
        assert!(!ended && records.record().sealed.is_none(), "{what}");
        assert_eq!(pod.container.starts() >= 2, is_ended, "{what}: whether the client was ended");
    });
    futures::future::join_all(cases).await;
}

#[tokio::test]
async fn lost_key_is_added_again_after_a_pause() {
    let (mut pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    pod.options.silence = 800;
    pod.run_signer_during(&records, async || {
        pod.until("the key is added", Client::has_key).await;
        let before_loss = Instant::now();
        records.wait_for_reads(2).await;
        {
            let mut client = locked(&pod.client);
            client.active.clear();
            client.on_disk.clear();
        }

        pod.until("the key is added again", Client::has_key).await;
        assert!(before_loss.elapsed() >= Duration::from_millis(800), "{:?}", before_loss.elapsed());
    })
    .await;
}

#[tokio::test]
async fn key_is_removed_within_the_hold_without_an_api_server() {
    let mut pod = ClientPod::new();
    pod.options.grace = LONG_HOLD;
    let records = Records::offered_with_hold(LaunchedSigner::Key, "u", LONG_HOLD + REMOVAL_AFTER);
    let (sealed, has_key) = (|| records.record().sealed.is_some(), || locked(&pod.client).has_key());
    pod.run_signer_during(&records, async || {
        until("the key is added", has_key).await;
        let before_renewal = Instant::now();
        records.wait_for_reads(3).await;
        records.set_reachable(false);
        pod.until("the key is removed", |client| client.on_disk.is_empty()).await;
        assert!(before_renewal.elapsed() >= Duration::from_millis(REMOVAL_AFTER), "removed too early");
        records.set_reachable(true);
        until("the term is sealed, or the key is added again", || sealed() || has_key()).await;
        records.wait_for_reads(ENOUGH_READS).await;
    })
    .await;
    assert!(!(sealed() && has_key()), "{:?}", records.record());
}

#[tokio::test]
async fn key_on_a_standby_is_removed() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "another"));
    locked(&pod.client).history.insert(key(), vec![3]);
    pod.run_signer_during(&records, async || {
        records.wait_for_reads(ENOUGH_READS).await;
        assert!(!locked(&pod.client).calls.contains(&"import"));
        locked(&pod.client).active.insert(key());
        pod.until("the key is removed", |client| !client.has_key()).await;
        records.wait_for_reads(2).await;
    })
    .await;
    assert!(pod.export(&key()).exists(), "the history of its signatures is stored");
    assert_eq!(records.record().claims, 0);
}

#[tokio::test]
async fn key_is_not_added_with_an_unreadable_history() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    fs::write(pod.export(&key()), "{").unwrap();
    pod.run_signer_during(&records, async || records.wait_for_reads(ENOUGH_READS).await).await;
    assert!(!locked(&pod.client).calls.contains(&"import"));
    fs::write(&pod.options.keystores[0], json!({"pubkey": "cd".repeat(48)}).to_string()).unwrap();
    let other = Supervisor::new(&pod.options).err();
    assert!(matches!(other, Some(KeymanagerError::OtherKey { .. })));
}

#[test]
fn processes_are_identified_by_program_and_start_time() {
    let client = Shared::default();
    let container = start_client(&client);
    let [first] = processes(&container.name).unwrap()[..] else { panic!("not one process") };
    assert!(lives(first));
    end(first, false).unwrap();
    eventually_blocking("the process ends", || if lives(first) { Err("it lives") } else { Ok(()) });
    end(first, true).unwrap();
    assert_eq!(processes("no-such-program").unwrap().len(), 0);
}
