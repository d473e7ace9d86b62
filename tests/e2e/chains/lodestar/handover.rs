//! The signer for a key manager beside real validator clients. The signing record is in memory.

use std::{fs, os::unix::fs::symlink, time::Duration};

use mainstay_signer::{
    Counts,
    backend::stand,
    client::processes,
    keymanager::{
        api::Keymanager,
        supervisor::{Options, Supervisor},
    },
    member::Member,
};
use mainstay_signing::{Boot, Event, LaunchedSigner, Share};
use mainstay_test_support::signing_records::Records;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{Beacon, EPOCH, lodestar};
use crate::chains::process::{free_port, program, wait_for};

/// The public key of validator 0 of every development chain.
const KEY: &str =
    "a99a76ed7796f7be22d5b7e85deeb7c5677e88e511e0b337618f8c4eb61349b4bf2d153f649f7b53359fe8b94a38e44c";

/// A chain on which all validators but 0 run, with the key store of that one in its folder.
async fn chain() -> Beacon {
    let beacon = Beacon::start("--startValidators 1..7").await;
    let _dump = lodestar(&program("node"), "dev --dumpTestnetFiles keys --genesisValidators 1", beacon.dir.path());
    let password = beacon.dir.path().join(format!("keys/secrets/0x{KEY}"));
    wait_for("the key store", async || fs::read(&password).is_ok_and(|text| !text.is_empty())).await;
    beacon
}

/// A validator client and its signer.
struct Pod<'a> {
    beacon: &'a Beacon,
    port: u16,
    /// A name of its own for Node.js: the signer ends every process of that name.
    program: String,
    options: Options,
    dir: TempDir,
}

impl<'a> Pod<'a> {
    fn new(beacon: &'a Beacon, member: &str) -> Self {
        let (port, dir) = (free_port(), tempfile::tempdir().unwrap());
        let name = format!("lodestar-{}-{port}", std::process::id());
        symlink(program("node"), dir.path().join(&name)).unwrap();
        let options = Options {
            member: Member {
                identity: format!("dev.{KEY}"),
                name: member.into(),
                pod_uid: member.into(),
                node: "n".into(),
                listen: "127.0.0.1:0".into(),
                every: Duration::from_millis(300),
            },
            keymanager: format!("http://127.0.0.1:{port}"),
            token: dir.path().join("data/validator-db/api-token.txt"),
            keystore: beacon.dir.path().join(format!("keys/keystores/0x{KEY}/voting-keystore.json")),
            password: beacon.dir.path().join(format!("keys/secrets/0x{KEY}")),
            state: dir.path().into(),
            client: Some(name.clone()),
            silence: 2_000 * EPOCH.as_secs(),
            settle: 2_000,
            grace: 1_000,
        };
        Self { beacon, port, program: name, options, dir }
    }

    /// Runs both containers for ever, and restarts them as a kubelet does.
    async fn run(&self, records: &Records) {
        let client = async {
            let node = self.dir.path().join(&self.program);
            // Without --force, the lock file of a killed client would keep the next one from starting.
            let args = format!("--keymanager --keymanager.port {} --force", self.port);
            let runs = || !processes(&self.program).unwrap().is_empty();
            loop {
                let _client = self.beacon.validator_client(&node, &args, self.dir.path());
                sleep(Duration::from_secs(2)).await;
                while runs() {
                    sleep(Duration::from_millis(300)).await;
                }
            }
        };
        let signer = async {
            for boot in 1..u128::MAX {
                let (mut supervisor, stop) = (Supervisor::new(&self.options).unwrap(), CancellationToken::new());
                let member = &self.options.member;
                stand(member, records, Boot(boot), Counts::default(), &mut supervisor, &stop).await.unwrap();
                sleep(Duration::from_secs(3)).await;
            }
        };
        tokio::join!(client, signer);
    }

    async fn has_key(&self) -> Option<bool> {
        Keymanager::new(&self.options.keymanager, &self.options.token).unwrap().lists(KEY).await.ok()
    }

    /// How often the client's processes have logged this text.
    fn logged(&self, text: &str) -> usize {
        let files = fs::read_dir(&self.dir).unwrap().map(|entry| entry.unwrap().path());
        let logs = files.filter(|path| path.extension().is_some_and(|extension| extension == "log"));
        // After a refusal Lodestar still publishes, but an empty list.
        let counts = |line: &&str| line.contains(text) && !line.contains("count=0");
        logs.map(|path| fs::read_to_string(path).unwrap().lines().filter(counts).count()).sum()
    }

    /// Source and target epochs of the attestations in the history that the signer has stored, oldest first.
    fn attestations(&self) -> Vec<[u64; 2]> {
        let history = fs::read(self.dir.path().join("slashing-protection.json")).unwrap();
        let history: Value = serde_json::from_slice(&history).unwrap();
        let epochs =
            |one: &Value| ["source_epoch", "target_epoch"].map(|of| one[of].as_str().unwrap().parse().unwrap());
        let mut all: Vec<_> =
            history["data"][0]["signed_attestations"].as_array().unwrap().iter().map(epochs).collect();
        all.sort_unstable();
        all
    }
}

/// What a client logs when the beacon node has accepted its attestation.
const PUBLISHED: &str = "Published attestations";

async fn end_term(records: &Records) {
    records.revoke();
    wait_for("the seal", async || records.record().sealed.is_some()).await;
    records.step(Event::Found { proof: None, share: Share::Small, waited: 0 });
}

#[ignore = "needs Lodestar"]
#[tokio::test]
async fn key_moves_from_a_running_and_from_a_frozen_client_without_a_slashable_vote() {
    let (beacon, records) = (chain().await, Records::offered_to(LaunchedSigner::Key, "a"));
    let (a, b) = (Pod::new(&beacon, "a"), Pod::new(&beacon, "b"));
    let attests = async |active: &Pod<'_>, standby: &Pod<'_>| {
        let before = active.logged(PUBLISHED);
        wait_for("an attestation", async || {
            assert_ne!(standby.has_key().await, Some(true));
            active.logged(PUBLISHED) > before
        })
        .await;
    };
    let test = async {
        attests(&a, &b).await;
        end_term(&records).await;
        let first = a.attestations();

        records.offer_to("b", "b");
        attests(&b, &a).await;
        for process in processes(&b.program).unwrap() {
            kill_process(Pid::from_raw(process.pid).unwrap(), Signal::STOP).unwrap();
        }
        end_term(&records).await;

        records.offer_to("a", "a");
        attests(&a, &b).await;
        end_term(&records).await;
        let third = a.attestations().strip_prefix(&first[..]).expect("the history of the first term").to_vec();
        [first, b.attestations(), third]
    };
    let terms = tokio::select! {
        terms = test => terms,
        _ = async { tokio::join!(a.run(&records), b.run(&records)) } => unreachable!(),
    };
    assert!(terms.iter().all(|term| !term.is_empty()), "{terms:?}");
    // Rising targets exclude double votes; with sources that never fall they exclude surround votes.
    assert!(terms.concat().is_sorted_by(|old, new| old[0] <= new[0] && old[1] < new[1]), "{terms:?}");
}

#[ignore = "needs Lodestar"]
#[tokio::test]
async fn new_client_obeys_a_stored_history_larger_than_its_request_limit() {
    let (beacon, records) = (chain().await, Records::offered_to(LaunchedSigner::Key, "a"));
    let pod = Pod::new(&beacon, "a");
    let root = &beacon.get("v1/beacon/genesis").await.unwrap()["genesis_validators_root"];
    // These signatures are ahead of the chain, so every duty conflicts with them.
    let blocks: Vec<_> =
        (0..220_000).map(|slot| json!({"slot": slot.to_string(), "signing_root": root})).collect();
    let votes = json!([{"source_epoch": "999", "target_epoch": "1000"}]);
    let history = json!({
        "metadata": {"interchange_format_version": "5", "genesis_validators_root": root},
        "data": [{"pubkey": format!("0x{KEY}"), "signed_blocks": blocks, "signed_attestations": votes}],
    });
    fs::write(pod.dir.path().join("slashing-protection.json"), history.to_string()).unwrap();
    tokio::select! {
        () = wait_for("a refusal", async || pod.logged("SOURCE_LESS_THAN_LOWER_BOUND") > 0) => {}
        () = pod.run(&records) => unreachable!(),
    }
    assert_eq!((pod.logged(PUBLISHED), pod.logged("Published block")), (0, 0));
}
