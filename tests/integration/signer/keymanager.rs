//! The signer for a key manager, against a fake validator client.

use std::{
    collections::BTreeMap,
    fs,
    path::PathBuf,
    time::{Duration, Instant},
};

use mainstay_signer::{
    Counts,
    backend::stand,
    client::{end, lives, processes},
    keymanager::{
        api::{ApiError, Deleted, Imported, Keymanager, Keystore},
        supervisor::{KeymanagerError, Options, Supervisor},
    },
    member::Member,
};
use mainstay_signing::{Boot, Event, Height, LaunchedSigner};
use mainstay_test_support::{
    signing_records::{LONG_HOLD, Records},
    wait::{eventually_blocking, until},
};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;
use zeroize::Zeroizing;

use crate::signer::support::{
    ENOUGH_READS, READ_INTERVAL, REMOVAL_AFTER,
    container::Container,
    validator_client::{Client, PASSWORD, Shared, TOKEN, key, locked, serve, start_client},
    wait_for_the_signer_to_end,
};

/// A pod: a client and the files of its signer.
struct ClientPod {
    client: Shared,
    container: Container,
    options: Options,

    folder: TempDir,
}

impl ClientPod {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let client = Shared::default();
        let container = start_client(&client);
        let file = |name: &str, text: &str| {
            let path = folder.path().join(name);
            fs::write(&path, text).unwrap();
            path
        };
        let options = Options {
            member: Member {
                identity: format!("1.{}", key()),
                name: "a".into(),
                pod_uid: "u".into(),
                node: "n".into(),
                listen: "127.0.0.1:0".into(),
                every: READ_INTERVAL,
            },
            keymanager: serve(&client),
            token: file("token", &format!("{TOKEN}\n")),
            keystore: file("keystore.json", &json!({"version": 4, "pubkey": key()}).to_string()),
            password: file("password", &format!("{PASSWORD}\n")),
            state: folder.path().to_owned(),
            client: Some(container.name.clone()),
            silence: 300,
            settle: 300,
            grace: 1_000,
        };
        Self { client, container, options, folder }
    }

    fn export(&self) -> PathBuf {
        self.folder.path().join("slashing-protection.json")
    }

    /// Runs the signer during `test`. Returns whether the signer has ended first.
    async fn run_signer_during(&self, records: &Records, test: impl AsyncFnOnce()) -> bool {
        let mut supervisor = Supervisor::new(&self.options).unwrap();
        let stop = CancellationToken::new();
        tokio::select! {
            _ = stand(&self.options.member, records, Boot(7), Counts::default(), &mut supervisor, &stop) => true,
            () = test() => false,
        }
    }

    async fn until(&self, what: &str, holds: impl Fn(&Client) -> bool) {
        until(what, || holds(&locked(&self.client))).await;
    }
}

#[tokio::test]
async fn keymanager_answers_are_parsed_as_specified() {
    let pod = ClientPod::new();
    let manager = Keymanager::new(&pod.options.keymanager, &pod.options.token).unwrap();
    let store = Keystore {
        json: Zeroizing::new(json!({"pubkey": key()}).to_string()),
        password: Zeroizing::new(PASSWORD.into()),
    };
    assert!(!manager.lists(&key()).await.unwrap());
    assert_eq!(manager.take_out(&key()).await.unwrap(), Deleted::NotFound);
    assert_eq!(manager.import(&store, None).await.unwrap(), Imported::Imported);
    assert!(manager.lists(&key()).await.unwrap(), "digits may be of either case");
    assert_eq!(manager.import(&store, Some("{}")).await.unwrap(), Imported::Duplicate);
    assert_eq!(locked(&pod.client).imported_with.as_deref(), Some("{}"));
    locked(&pod.client).history.push(7);
    let history = locked(&pod.client).interchange();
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
    assert!(matches!(manager.lists(&key()).await, Err(ApiError::Refused(_))), "no list is not an empty one");
    instead("list", 200, json!({"data": {}}));
    assert!(matches!(manager.lists(&key()).await, Err(ApiError::Odd(_))));

    fs::write(&pod.options.token, "another").unwrap();
    assert!(matches!(manager.lists(&key()).await, Err(ApiError::Unauthorized(401))));
    assert!(matches!(manager.take_out(&key()).await, Err(ApiError::Unauthorized(401))));
    fs::remove_file(&pod.options.token).unwrap();
    assert!(matches!(manager.lists(&key()).await, Err(ApiError::Token { .. })));
    let unreachable = Keymanager::new("http://127.0.0.1:1", &pod.options.keystore).unwrap();
    assert!(matches!(unreachable.lists(&key()).await, Err(ApiError::Silent(_))));
}

#[tokio::test]
async fn key_is_removed_and_term_sealed_on_shutdown() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    let mut supervisor = Supervisor::new(&pod.options).unwrap();
    let stop = CancellationToken::new();
    let shuts_down = async {
        pod.until("the key is added", |client| client.active).await;
        stop.cancel();
    };
    let (ended, ()) = tokio::join!(
        stand(&pod.options.member, &records, Boot(7), Counts::default(), &mut supervisor, &stop),
        shuts_down
    );
    assert!(matches!(ended, Ok(())));
    assert!(!locked(&pod.client).active && records.record().sealed.is_some());
}

#[tokio::test]
async fn key_is_in_the_client_during_the_signing_term_only() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    let begun = Instant::now();
    let ended = pod
        .run_signer_during(&records, async || {
            pod.until("the key is added", |client| client.active).await;
            assert!(begun.elapsed() >= Duration::from_millis(300), "a pause between two members");
            locked(&pod.client).history.extend([7, 8]);
            records.wait_for_reads(ENOUGH_READS).await;
            assert!(records.record().sealed.is_none());
            records.revoke();
            wait_for_the_signer_to_end().await;
        })
        .await;
    assert!(ended, "it ends when its signing term is sealed");
    assert_eq!(records.record().sealed, Some(Height(10)));
    assert!(!locked(&pod.client).active && pod.container.starts() >= 2, "the client was ended");
    assert_eq!(fs::read_to_string(pod.export()).unwrap(), locked(&pod.client).interchange());

    // The history is imported when the key is added again.
    records.step(Event::Found { proof: None, share: mainstay_signing::Share::Small, waited: 0 });
    records.offer_to("a", "u");
    pod.run_signer_during(&records, async || {
        pod.until("the key is added again", |client| client.active).await;
        let client = locked(&pod.client);
        assert_eq!(client.imported_with, Some(client.interchange()));
    })
    .await;
}

#[tokio::test]
async fn term_is_sealed_although_every_export_is_slow() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    locked(&pod.client).export_time = Duration::from_millis(3_500);
    let term = pod.run_signer_during(&records, async || {
        pod.until("the key is added", |client| client.active).await;
        records.revoke();
        wait_for_the_signer_to_end().await;
    });
    assert!(term.await && records.record().sealed.is_some() && pod.export().exists());
}

/// An incident of 2023: the key was deleted, no longer listed, and loaded again at the next restart.
#[tokio::test]
async fn client_that_reloads_the_key_on_restart_prevents_the_seal() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    let ended = pod
        .run_signer_during(&records, async || {
            pod.until("the key is added", |client| client.active).await;
            locked(&pod.client).reloads_key = true;
            records.revoke();
            until("the client is restarted", || pod.container.starts() >= 2).await;
            records.wait_for_reads(ENOUGH_READS).await;
            pod.until("it is deleted once more", |client| !client.active).await;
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
        ("no history", |pod| {
            let odd = json!({"data": [{"status": "deleted"}], "slashing_protection": "{}"});
            locked(&pod.client).instead.insert("delete", (200, odd));
        }),
        ("an error", |pod| {
            locked(&pod.client).instead.insert("delete", (500, json!({"message": "no"})));
        }),
        ("no token", |_| {}),
    ];
    let cases = table.map(async |(what, inject)| {
        let is_ended = matches!(what, "no history" | "an error" | "no token");
        let (mut pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
        inject(&mut pod);
        let ended = pod
            .run_signer_during(&records, async || {
                pod.until("the key is added", |client| client.active).await;
                if what == "no token" {
                    fs::write(&pod.options.token, "another").unwrap();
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
        pod.until("the key is added", |client| client.active).await;
        let before_loss = Instant::now();
        records.wait_for_reads(2).await;
        {
            let mut client = locked(&pod.client);
            (client.active, client.on_disk) = (false, false);
        }

        pod.until("the key is added again", |client| client.active).await;
        assert!(before_loss.elapsed() >= Duration::from_millis(800), "{:?}", before_loss.elapsed());
    })
    .await;
}

#[tokio::test]
async fn key_is_removed_within_the_hold_without_an_api_server() {
    let mut pod = ClientPod::new();
    pod.options.grace = LONG_HOLD;
    let records = Records::offered_with_hold(LaunchedSigner::Key, "u", LONG_HOLD + REMOVAL_AFTER);
    let (sealed, has_key) = (|| records.record().sealed.is_some(), || locked(&pod.client).active);
    pod.run_signer_during(&records, async || {
        until("the key is added", has_key).await;
        let before_renewal = Instant::now();
        records.wait_for_reads(3).await;
        records.set_reachable(false);
        pod.until("the key is removed", |client| !client.on_disk).await;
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
    locked(&pod.client).history.push(3);
    pod.run_signer_during(&records, async || {
        records.wait_for_reads(ENOUGH_READS).await;
        assert!(!locked(&pod.client).calls.contains(&"import"));
        locked(&pod.client).active = true;
        pod.until("the key is removed", |client| !client.active).await;
        records.wait_for_reads(2).await;
    })
    .await;
    assert!(pod.export().exists(), "the history of its signatures is stored");
    assert_eq!(records.record().claims, 0);
}

#[tokio::test]
async fn key_is_not_added_with_an_unreadable_history() {
    let (pod, records) = (ClientPod::new(), Records::offered_to(LaunchedSigner::Key, "u"));
    fs::write(pod.export(), "{").unwrap();
    pod.run_signer_during(&records, async || records.wait_for_reads(ENOUGH_READS).await).await;
    assert!(!locked(&pod.client).calls.contains(&"import"));
    fs::write(&pod.options.keystore, json!({"pubkey": "cd".repeat(48)}).to_string()).unwrap();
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
    assert!(processes("no-such-program").unwrap().is_empty());
}
