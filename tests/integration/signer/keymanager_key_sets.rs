//! The signer for a key manager with many keys, against fake validator clients.

use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet},
    fs, thread,
    time::{Duration, Instant},
};

use mainstay_signer::{
    client::{end, processes},
    member::StartError,
};
use mainstay_signing::{Event, LaunchedSigner, Phase, Proof, Share};
use mainstay_test_support::{
    signing_records::{LONG_HOLD, Records},
    wait::until,
};

use crate::signer::support::{
    ENOUGH_READS,
    api_server::Server,
    client_pod::ClientPod,
    signer_process::{ANY_PORT, signer_command, startup_error},
    validator_client::{Client, key, locked},
    wait_for_the_signer_to_end,
};

const KEYS: usize = 100;
/// Milliseconds. Longer than a restart of the client, so that a key that returned without a pause would sign a slot twice.
const SLOT: u64 = 1_000;

fn numbered(number: usize) -> String {
    format!("{number:c>96}")
}

/// The keys of a set of this size, without that of the identity.
fn additional(size: usize) -> BTreeSet<String> {
    (1..size).map(numbered).collect()
}

fn offered_to_a(keys: &BTreeSet<String>) -> Records {
    let records = Records::adopted_for(LaunchedSigner::Key, LONG_HOLD);
    records.offer_with_keys("a", "a", keys.clone());
    records
}

/// Whether the term ends by what the operator process knows.
fn fence(records: &Records, proof: Option<Proof>) -> bool {
    records.step(Event::Found { proof, share: Share::Small, waited: u64::MAX });
    matches!(records.record().phase, Phase::Fenced(_))
}

/// Where the signer of the first member is when something is killed.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
enum Stage {
    Pause,
    /// The client has carried out so many imports, and not answered the last one.
    Import(usize),
    Signing,
    /// The same of deletions.
    Deletion(usize),
    /// The client has restarted without keys.
    Observation,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Victim {
    Signer,
    Client,
    /// It loses its keys and its slashing protection, too.
    ClientAndData,
}

/// Two members, and all that their clients have signed.
struct Failover {
    a: ClientPod,
    b: ClientPod,
    records: Records,
    /// How many keys `b` has signed with.
    moved: Cell<usize>,
}

impl Failover {
    /// Lets both clients sign each slot with every key that they have. Panics at the second signature of a key for a slot.
    async fn watch_signatures(&self) {
        let (genesis, mut signed, mut moved) = (Instant::now(), BTreeMap::new(), BTreeSet::new());
        loop {
            for pod in [&self.a, &self.b] {
                let (mut client, member) = (locked(&pod.client), &pod.options.member.name);
                let slot = u64::try_from(genesis.elapsed().as_millis()).unwrap() / SLOT;
                for key in client.sign(slot) {
                    let before = signed.insert((key.clone(), slot), member);
                    assert_eq!(before, None, "{member} signs slot {slot} with {key} once more");
                    moved.extend((member == "b").then_some(key));
                }
            }
            self.moved.set(moved.len());
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    async fn reach(&self, stage: Stage) {
        // Each import follows a deletion of its key.
        locked(&self.a.client).hangs_at = match stage {
            Stage::Import(count) => Some(("import", count)),
            Stage::Deletion(count) => Some(("delete", KEYS + count)),
            Stage::Observation => Some(("delete", 2 * KEYS)),
            Stage::Pause | Stage::Signing => None,
        };
        if stage >= Stage::Signing {
            self.a.until("every key has signed", |client| client.history.len() == KEYS).await;
        }
        if stage > Stage::Signing {
            self.records.revoke();
        }
        match stage {
            Stage::Pause => until("the term is claimed", || self.records.record().claims == 1).await,
            Stage::Import(_) | Stage::Deletion(_) => self.a.until("the client hangs", |client| client.hangs).await,
            Stage::Signing => {}
            Stage::Observation => {
                self.a.until("the last key is deleted", |client| client.hangs).await;
                // The signer lists the keys next when a new process runs.
                {
                    let mut client = locked(&self.a.client);
                    (client.calls, client.hangs_at, client.hangs) = (Vec::new(), Some(("list", 1)), false);
                }
                self.a.until("the new process is asked", |client| client.hangs).await;
            }
        }
    }

    fn resume_client(&self) {
        let mut client = locked(&self.a.client);
        (client.hangs_at, client.hangs) = (None, false);
    }

    async fn kill_client(&self, with_data: bool) {
        let starts = self.a.container.starts();
        if with_data {
            locked(&self.a.client).lose_data();
        }
        until("the client is restarted", || {
            let is_restarted = self.a.container.starts() > starts;
            for process in processes(&self.a.container.name).unwrap().into_iter().filter(|_| !is_restarted) {
                end(process, true).unwrap();
            }
            is_restarted
        })
        .await;
        self.resume_client();
    }

    /// Only the end of the pod ends the term of a killed signer.
    async fn end_term_without_signer(&self, stage: Stage) {
        assert!(!self.a.run_signer_during(&self.records, async || self.reach(stage).await).await);
        self.resume_client();
        assert!(matches!(self.a.run_signer(&self.records, 8).await, Err(StartError::Lost)));
        assert!(locked(&self.a.client).active.is_empty(), "the next process deletes the keys");
        self.records.revoke();
        assert!(!fence(&self.records, None));
        let pod = self.records.record().holder().unwrap().pod.clone();
        assert!(fence(&self.records, Some(Proof::KubeletConfirmed(pod))));
    }

    async fn end_term_with_seal(&self, stage: Stage, with_data: bool) {
        let ended = self.a.run_signer_during(&self.records, async || {
            self.reach(stage).await;
            self.kill_client(with_data).await;
            if stage <= Stage::Signing {
                let signs = |client: &Client| client.active.len() == KEYS && client.history.len() == KEYS;
                self.a.until("every key signs again", signs).await;
                self.records.revoke();
            }
            wait_for_the_signer_to_end().await;
        });
        assert!(ended.await && fence(&self.records, None));
        let client = locked(&self.a.client);
        for key in client.history.keys() {
            assert_eq!(fs::read_to_string(self.a.export(key)).unwrap(), client.interchange(key));
        }
    }
}

async fn move_keys(stage: Stage, victim: Victim) {
    let keys = additional(KEYS);
    let [a, b] = ["a", "b"].map(|member| {
        let mut pod = ClientPod::with_keys(member, &keys);
        pod.options.silence = 2 * SLOT;
        pod
    });
    let failover = Failover { a, b, records: offered_to_a(&keys), moved: Cell::new(0) };
    let steps = async {
        match victim {
            Victim::Signer => failover.end_term_without_signer(stage).await,
            Victim::Client => failover.end_term_with_seal(stage, false).await,
            Victim::ClientAndData => failover.end_term_with_seal(stage, true).await,
        }
        failover.records.offer_with_keys("b", "b", keys.clone());
        until("b has signed with every key", || failover.moved.get() == KEYS).await;
        assert!(locked(&failover.a.client).active.is_empty());
    };
    tokio::select! {
        () = steps => {}
        () = failover.watch_signatures() => unreachable!(),
        ended = failover.b.run_signer(&failover.records, 9) => panic!("the signer of b has ended: {ended:?}"),
    }
}

fn move_keys_with_a_kill_at_every_stage(victim: Victim) {
    let within = |stage: fn(usize) -> Stage| [1, KEYS / 2, KEYS].map(stage);
    let stages = [Stage::Pause, Stage::Signing, Stage::Observation];
    thread::scope(|scope| {
        for stage in [stages, within(Stage::Import), within(Stage::Deletion)].concat() {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            let thread = thread::Builder::new().name(format!("{victim:?} killed at {stage:?}"));
            thread.spawn_scoped(scope, move || runtime.block_on(move_keys(stage, victim))).unwrap();
        }
    });
}

#[test]
fn hundred_keys_move_without_a_double_signature_when_the_signer_is_killed() {
    move_keys_with_a_kill_at_every_stage(Victim::Signer);
}

#[test]
fn hundred_keys_move_without_a_double_signature_when_the_client_is_killed() {
    move_keys_with_a_kill_at_every_stage(Victim::Client);
}

#[test]
fn hundred_keys_move_without_a_double_signature_when_the_client_loses_its_data() {
    move_keys_with_a_kill_at_every_stage(Victim::ClientAndData);
}

#[tokio::test]
async fn one_failed_deletion_among_a_hundred_seals_nothing() {
    let keys = additional(KEYS);
    let (pod, records) = (ClientPod::with_keys("a", &keys), offered_to_a(&keys));
    let stuck = BTreeSet::from([numbered(50)]);
    let ended = pod.run_signer_during(&records, async || {
        pod.until("every key is added", |client| client.active.len() == KEYS).await;
        locked(&pod.client).undeletable.clone_from(&stuck);
        records.revoke();
        pod.until("all other keys are deleted", |client| client.on_disk == stuck).await;
        // Without the key in its list, only the failed deletion can prevent the seal.
        {
            let mut client = locked(&pod.client);
            (client.active, client.on_disk) = Default::default();
        }
        until("the client is killed", || pod.container.starts() >= 2).await;
        records.wait_for_reads(2 * ENOUGH_READS).await;
        assert!(records.record().sealed.is_none() && !fence(&records, None));
        locked(&pod.client).undeletable.clear();
        wait_for_the_signer_to_end().await;
    });
    assert!(ended.await && locked(&pod.client).undeletable.is_empty(), "sealed only after the last deletion");
    assert!(fence(&records, None));
}

#[tokio::test]
async fn one_key_that_returns_after_the_restart_seals_nothing() {
    let keys = additional(5);
    let (pod, records) = (ClientPod::with_keys("a", &keys), offered_to_a(&keys));
    let ended = pod.run_signer_during(&records, async || {
        pod.until("every key is added", |client| client.active.len() == 5).await;
        locked(&pod.client).reloads.insert(numbered(3));
        records.revoke();
        until("the client is restarted", || pod.container.starts() >= 2).await;
        records.wait_for_reads(2 * ENOUGH_READS).await;
        pod.until("it is deleted once more", |client| client.active.is_empty()).await;
    });
    assert!(!ended.await && records.record().sealed.is_none());
}

#[tokio::test]
async fn member_without_every_key_store_does_not_claim_the_term() {
    let (pod, records) = (ClientPod::with_keys("a", &additional(2)), offered_to_a(&additional(3)));
    pod.run_signer_during(&records, async || {
        records.wait_for_reads(ENOUGH_READS).await;
        assert!(records.record().claims == 0 && !locked(&pod.client).calls.contains(&"import"));
        assert_eq!(pod.counts.locked_out.get(), 1);
        pod.mount(&numbered(2));
        pod.until("every key is added", |client| client.active.len() == 3).await;
        until("the metric is reset", || pod.counts.locked_out.get() == 0).await;
    })
    .await;
}

#[tokio::test]
async fn key_store_outside_of_the_term_is_never_imported_and_is_deleted() {
    let (pod, records) = (ClientPod::with_keys("a", &additional(3)), offered_to_a(&additional(2)));
    let unrelated = numbered(9);
    pod.run_signer_during(&records, async || {
        pod.until("the keys of the term are added", |client| client.active.len() == 2).await;
        locked(&pod.client).active.extend([numbered(2), unrelated.clone()]);
        pod.until("the key is deleted", |client| !client.active.contains(&numbered(2))).await;
        records.wait_for_reads(ENOUGH_READS).await;
    })
    .await;
    let client = locked(&pod.client);
    assert_eq!(client.active, [key(), numbered(1), unrelated].into());
    assert!(!client.votes.contains_key(&numbered(2)));
}

/// It may sign in another group by then.
#[tokio::test]
async fn key_that_has_left_the_group_is_deleted_from_a_client_that_kept_it() {
    let keys = additional(2);
    let (pod, records) = (ClientPod::with_keys("a", &keys), offered_to_a(&keys));
    pod.run_signer_during(&records, async || pod.until("both are added", |client| client.active.len() == 2).await)
        .await;
    fs::remove_file(pod.keystore(&numbered(1))).unwrap();
    let later = Records::offered_to(LaunchedSigner::Key, "another");
    pod.run_signer_during(&later, async || later.wait_for_reads(ENOUGH_READS).await).await;
    assert_eq!(locked(&pod.client).active, BTreeSet::new());
}

#[tokio::test]
async fn key_that_fails_to_import_is_shown_and_does_not_stop_the_others() {
    let keys = additional(4);
    let (pod, records) = (ClientPod::with_keys("a", &keys), offered_to_a(&keys));
    let broken = pod.export(&numbered(1));
    fs::create_dir_all(broken.parent().unwrap()).unwrap();
    fs::write(&broken, "{").unwrap();
    pod.run_signer_during(&records, async || {
        pod.until("the others are added", |client| client.active.len() == 3).await;
        until("the metric shows it", || pod.counts.locked_out.get() == 1).await;
        assert!(!locked(&pod.client).votes.contains_key(&numbered(1)));
        fs::remove_file(&broken).unwrap();
        pod.until("it is added", |client| client.active.len() == 4).await;
    })
    .await;
}

#[test]
fn command_takes_files_and_folders_up_to_a_thousand_keys() {
    let (pod, server) = (ClientPod::with_keys("a", &additional(1_001)), Server::unclaimed(0));
    let error = |identity: &str| {
        let options = &pod.options;
        let mut command = signer_command(&pod.folder.path().join("kubeconfig"), &server, identity, ANY_PORT);
        command
            .args(["--state-may-vanish", "--keymanager", &options.keymanager])
            .arg("--state")
            .arg(&options.state);
        command.arg("--token").arg(&options.token).arg("--keystore-password").arg(&options.passwords[0]);
        for keystore in &options.keystores {
            command.arg("--keystore").arg(keystore);
        }
        startup_error(&mut command)
    };
    let why = error(&pod.options.member.identity);
    assert!(why.contains("more than 1000 key stores"), "{why}");
    fs::remove_file(pod.keystore(&numbered(1))).unwrap();
    let why = error(&format!("1.{}", numbered(1)));
    assert!(why.contains("--keystore has 1000 keys") && why.contains("not the key of the identity"), "{why}");
}
