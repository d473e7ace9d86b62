//! A hundred keys move between real validator clients, while signers and clients are killed.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    time::Duration,
};

use mainstay_signer::{
    keymanager::{api::Deleted, keystores::find_keystores},
    member::StartError,
};
use mainstay_signing::{Event, Phase, Proof, Share};
use mainstay_test_support::{
    signing_records::Records,
    wait::{PATIENCE, eventually},
};
use rustix::process::Signal;
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::{
    Beacon, EPOCH, is_signed,
    pod::{KEY, Pod},
};
use crate::chains::process::{Process, program, wait_for};

const KEYS: usize = 100;

/// Where a signer is when something is killed.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
enum Stage {
    Pause,
    /// The client has some of the keys.
    Import,
    Signing,
    /// The client has only some of them left.
    Deletion,
    /// The client has restarted without keys.
    Observation,
}

const STAGES: [Stage; 5] = [Stage::Pause, Stage::Import, Stage::Signing, Stage::Deletion, Stage::Observation];

struct Group {
    beacon: Beacon,
    /// Unix seconds.
    genesis: i64,
    keys: BTreeSet<String>,
    records: Records,
}

impl Group {
    /// Three quarters of the validators run in the beacon node: after an epoch without blocks it would serve no duties.
    async fn start() -> Self {
        let genesis = jiff::Timestamp::now().as_second() + 45;
        let args = format!("--genesisTime {genesis} --genesisValidators 400 --startValidators {KEYS}..399");
        let beacon = Beacon::start(&args).await;
        let folder = beacon.dir.path().join("keys");
        let (script, count) = (include_str!("keystores.mjs"), KEYS.to_string());
        let args = ["--input-type=module", "--eval", script, folder.to_str().unwrap(), &count];
        Process::run(&program("node"), &args, program("lodestar").parent().unwrap());
        let keys =
            find_keystores(&[folder.join("keystores")], &[folder.join("secrets")]).unwrap().into_keys().collect();
        Self { records: beacon.records().await, beacon, genesis, keys }
    }

    fn pod(&self, member: &str) -> Pod {
        let (mut pod, folder) = (Pod::new(&self.beacon, member), self.beacon.dir.path().join("keys"));
        (pod.options.keystores, pod.options.passwords) =
            (vec![folder.join("keystores")], vec![folder.join("secrets")]);
        pod
    }

    fn offer(&self, pod: &Pod) {
        let (member, additional) = (&pod.options.member.name, self.keys.iter().filter(|key| *key != KEY));
        self.records.offer_with_keys(member, member, additional.cloned().collect());
    }

    /// Whether the term ends by what the operator process knows.
    fn fence(&self, proof: Option<Proof>) -> bool {
        self.records.step(Event::Found { proof, share: Share::Small, waited: u64::MAX });
        matches!(self.records.record().phase, Phase::Fenced(_))
    }

    /// Waits for a stage that follows the one before it in [`STAGES`].
    async fn reach(&self, stage: Stage, pod: &Pod) {
        match stage {
            Stage::Pause => {
                wait_for("a claim", async || self.records.record().claims == 1 && pod.keys().await.is_some())
                    .await;
            }
            Stage::Import => wait_for_keys_on_disk(pod, |count| (KEYS / 3..KEYS).contains(&count)).await,
            Stage::Signing => {
                wait_for("every key", async || pod.keys().await.as_ref() == Some(&self.keys)).await;
                self.wait_until_every_key_is_live().await;
            }
            Stage::Deletion => {
                self.records.revoke();
                wait_for_keys_on_disk(pod, |count| (1..KEYS * 2 / 3).contains(&count)).await;
            }
            Stage::Observation => {
                wait_for_keys_on_disk(pod, |count| count == 0).await;
                wait_for("the end of the client", async || pod.keys().await.is_none()).await;
                wait_for("its next process", async || pod.keys().await.is_some()).await;
            }
        }
    }

    /// Waits until the beacon node has accepted a message of every key, for this epoch or a later one. Balances would not show
    /// that: on a busy machine attestations come late, the chain stops finalising, and then it pays no rewards.
    async fn wait_until_every_key_is_live(&self) {
        let read_epoch =
            || (jiff::Timestamp::now().as_second() - self.genesis).max(0).unsigned_abs() / EPOCH.as_secs();
        let indices = (0..KEYS).map(|index| format!("indices={index}")).collect::<Vec<_>>().join("&");
        let (first, mut live) = (read_epoch(), BTreeSet::new());
        eventually("every key is live", async || {
            let epoch = first.max(read_epoch().saturating_sub(1));
            let answer = self.beacon.get(&format!("v1/validator/liveness?epoch={epoch}&{indices}")).await;
            let answer = answer.unwrap_or_default();
            live.extend((0..KEYS).filter(|index| answer[index]["is_live"] == true));
            if live.len() == KEYS { Ok(()) } else { Err(format!("{} are: {answer}", live.len())) }
        })
        .await;
    }

    /// Adds what the client has signed by its own slashing protection. It must have no key any more.
    async fn collect(&self, pod: &Pod, signed: &mut Signatures) {
        wait_for("the key manager", async || pod.keys().await.is_some()).await;
        assert_eq!(pod.keys().await, Some(BTreeSet::new()));
        for key in &self.keys {
            if let Deleted::Known(history) = pod.manager().take_out(key).await.unwrap() {
                signed.add(key, &pod.options.member.name, &history);
            }
        }
    }
}

/// Looks often: a hundred imports or deletions take a second.
async fn wait_for_keys_on_disk(pod: &Pod, wanted: impl Fn(usize) -> bool) {
    let count = || fs::read_dir(pod.dir.path().join("data/keystores")).map_or(0, Iterator::count);
    let reached = async {
        while !wanted(count()) {
            sleep(Duration::from_millis(1)).await;
        }
    };
    timeout(PATIENCE, reached).await.unwrap_or_else(|_| panic!("the client has {} keys", count()));
}

/// What all clients have signed with each key.
#[derive(Default)]
struct Signatures {
    /// Target epoch, source epoch and member.
    attestations: BTreeMap<String, BTreeSet<(u64, u64, String)>>,
    /// Slot and member.
    blocks: BTreeMap<String, BTreeSet<(u64, String)>>,
}

impl Signatures {
    fn add(&mut self, key: &str, member: &str, history: &str) {
        let history: Value = serde_json::from_str(history).unwrap();
        let all =
            |list: &str| history["data"][0][list].as_array().unwrap().iter().filter(|entry| is_signed(entry));
        let number = |entry: &Value, field: &str| entry[field].as_str().unwrap().parse::<u64>().unwrap();
        let vote = |entry| (number(entry, "target_epoch"), number(entry, "source_epoch"), member.to_owned());
        self.attestations.entry(key.into()).or_default().extend(all("signed_attestations").map(vote));
        let block = |entry| (number(entry, "slot"), member.to_owned());
        self.blocks.entry(key.into()).or_default().extend(all("signed_blocks").map(block));
    }

    /// Stricter than the chain: two members may not even sign the same message.
    fn assert_nothing_slashable(&self) {
        for (key, votes) in &self.attestations {
            // Rising targets exclude double votes; with sources that never fall they exclude surround votes.
            assert!(votes.iter().is_sorted_by(|old, new| old.0 < new.0 && old.1 <= new.1), "{key}: {votes:?}");
        }
        for (key, blocks) in &self.blocks {
            assert!(blocks.iter().is_sorted_by(|old, new| old.0 < new.0), "{key}: {blocks:?}");
        }
    }

    /// With how many keys a member has attested.
    fn keys_of(&self, member: &str) -> usize {
        self.attestations.values().filter(|votes| votes.iter().any(|vote| vote.2 == member)).count()
    }
}

/// Runs the client of a pod during `test`.
async fn with_client(pod: &Pod, test: impl AsyncFnOnce()) {
    tokio::select! {
        () = test() => {}
        () = pod.run_client() => unreachable!(),
    }
}

/// One term whose signer is killed. Its pod is then deleted, as the runbook says.
async fn lose_signer(group: &Group, pod: &Pod, last: Stage, signed: &mut Signatures) {
    group.offer(pod);
    with_client(pod, async || {
        let stages = async {
            for stage in STAGES.into_iter().filter(|stage| *stage <= last) {
                group.reach(stage, pod).await;
            }
        };
        tokio::select! {
            () = stages => {}
            ended = pod.run_signer(&group.records, 1) => panic!("the signer has ended before {last:?}: {ended:?}"),
        }
        assert!(matches!(pod.run_signer(&group.records, 2).await, Err(StartError::Lost)));
        group.records.revoke();
        assert!(!group.fence(None), "{last:?}");
        group.collect(pod, signed).await;
    })
    .await;
    let holder = group.records.record().holder().unwrap().pod.clone();
    assert!(group.fence(Some(Proof::KubeletConfirmed(holder))));
}

/// Removes what a kill in the middle of a request has left: Lodestar does not start with half of the files of a key.
fn remove_incomplete_keys(pod: &Pod) {
    let data = pod.dir.path().join("data");
    for folder in fs::read_dir(data.join("keystores")).into_iter().flatten().map(Result::unwrap) {
        let files = [folder.path().join("voting-keystore.json"), data.join("secrets").join(folder.file_name())];
        if !files.iter().all(|file| fs::metadata(file).is_ok_and(|file| file.len() > 0)) {
            fs::remove_dir_all(folder.path()).unwrap();
        }
    }
}

/// One term whose client is killed at each of these stages. It ends with a seal, and the client goes on running.
async fn seal_despite_kills(group: &Group, pod: &Pod, kills: &[Stage]) {
    group.offer(pod);
    let stages = async {
        for stage in STAGES {
            group.reach(stage, pod).await;
            if kills.contains(&stage) {
                assert!(group.records.record().sealed.is_none(), "{stage:?}");
                pod.signal_client(Signal::KILL);
                wait_for("the end of the client", async || pod.keys().await.is_none()).await;
                remove_incomplete_keys(pod);
            }
        }
    };
    let ((), ended) = tokio::join!(stages, timeout(4 * PATIENCE, pod.run_signer(&group.records, 1)));
    assert!(matches!(ended, Ok(Ok(()))) && group.fence(None));
}

#[ignore = "needs Lodestar"]
#[tokio::test]
async fn hundred_keys_move_without_a_slashable_message_when_the_client_is_killed_at_every_stage() {
    let (group, mut signed) = (Group::start().await, Signatures::default());
    let (a, b) = (group.pod("a"), group.pod("b"));
    let terms = async || {
        seal_despite_kills(&group, &a, &STAGES).await;
        seal_despite_kills(&group, &b, &[]).await;
        group.collect(&a, &mut signed).await;
        group.collect(&b, &mut signed).await;
    };
    with_client(&a, async || with_client(&b, terms).await).await;
    signed.assert_nothing_slashable();
    assert_eq!((signed.keys_of("a"), signed.keys_of("b")), (KEYS, KEYS));
}

#[ignore = "needs Lodestar"]
#[tokio::test]
async fn hundred_keys_move_without_a_slashable_message_when_the_signer_is_killed_at_every_stage() {
    let (group, mut signed) = (Group::start().await, Signatures::default());
    for stage in STAGES {
        lose_signer(&group, &group.pod(&format!("{stage:?}")), stage, &mut signed).await;
    }
    let last = group.pod("last");
    with_client(&last, async || {
        seal_despite_kills(&group, &last, &[]).await;
        group.collect(&last, &mut signed).await;
    })
    .await;
    signed.assert_nothing_slashable();
    assert_eq!(["Signing", "Deletion", "Observation", "last"].map(|member| signed.keys_of(member)), [KEYS; 4]);
}

#[ignore = "needs Lodestar"]
#[tokio::test]
async fn one_deletion_that_lodestar_fails_among_a_hundred_seals_nothing() {
    let group = Group::start().await;
    let pod = group.pod("a");
    let folder = pod.dir.path().join(format!("data/keystores/0x{}", group.keys.iter().nth(KEYS / 2).unwrap()));
    group.offer(&pod);
    let steps = async {
        wait_for("every key", async || pod.keys().await.as_ref() == Some(&group.keys)).await;
        // Lodestar fails to unlink a folder, also as root.
        fs::remove_file(folder.join("voting-keystore.json")).unwrap();
        fs::create_dir(folder.join("voting-keystore.json")).unwrap();
        group.records.revoke();
        wait_for_keys_on_disk(&pod, |count| count == 1).await;
        sleep(2 * EPOCH).await;
        assert!(group.records.record().sealed.is_none() && !group.fence(None));
        fs::remove_dir_all(&folder).unwrap();
    };
    with_client(&pod, async || {
        let ((), ended) = tokio::join!(steps, timeout(2 * PATIENCE, pod.run_signer(&group.records, 1)));
        assert!(matches!(ended, Ok(Ok(()))) && group.fence(None));
    })
    .await;
}
