//! A real validator client and its signer. The signing record is in memory.

use std::{collections::BTreeSet, fs, os::unix::fs::symlink, time::Duration};

use mainstay_signer::{
    Counts,
    backend::stand,
    client::processes,
    keymanager::{
        api::Keymanager,
        supervisor::{Options, Supervisor},
    },
    member::{Member, StartError},
};
use mainstay_signing::{Boot, Event, Share};
use mainstay_test_support::signing_records::Records;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{Beacon, EPOCH, validator_client};
use crate::chains::process::{free_port, program, wait_for};

/// The public key of validator 0 of every development chain.
pub const KEY: &str =
    "a99a76ed7796f7be22d5b7e85deeb7c5677e88e511e0b337618f8c4eb61349b4bf2d153f649f7b53359fe8b94a38e44c";

/// A validator client and its signer.
pub struct Pod {
    pub beacon_port: u16,
    port: u16,
    /// A name of its own for Node.js: the signer ends every process of that name.
    program: String,
    pub options: Options,
    pub dir: TempDir,
}

impl Pod {
    /// With the key store of [`KEY`] in the folder `keys` of the beacon node.
    pub fn new(beacon: &Beacon, member: &str) -> Self {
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
            certificate: None,
            former_history: None,
            keystores: vec![beacon.dir.path().join(format!("keys/keystores/0x{KEY}/voting-keystore.json"))],
            passwords: vec![beacon.dir.path().join(format!("keys/secrets/0x{KEY}"))],
            state: dir.path().into(),
            client: Some(name.clone()),
            silence: 2_000 * EPOCH.as_secs(),
            settle: 2_000,
            grace: 1_000,
        };
        Self { beacon_port: beacon.port, port, program: name, options, dir }
    }

    /// Runs both containers for ever, and restarts them as a kubelet does.
    pub async fn run(&self, records: &Records) {
        let signer = async {
            for boot in 1..u128::MAX {
                self.run_signer(records, boot).await.unwrap();
                sleep(Duration::from_secs(3)).await;
            }
        };
        tokio::join!(self.run_client(), signer);
    }

    /// Runs the client for ever. Dropping this kills it.
    pub async fn run_client(&self) {
        let node = self.dir.path().join(&self.program);
        // Without --force, the lock file of a killed client would keep the next one from starting.
        let args = format!("--keymanager --keymanager.port {} --force", self.port);
        let runs = || !processes(&self.program).unwrap().is_empty();
        loop {
            let _client = validator_client(self.beacon_port, &node, &args, self.dir.path());
            sleep(Duration::from_secs(2)).await;
            while runs() {
                sleep(Duration::from_millis(300)).await;
            }
        }
    }

    /// Runs one process of the signer. Dropping this is a kill: nothing is cleaned up.
    pub async fn run_signer(&self, records: &Records, boot: u128) -> Result<(), StartError> {
        let (mut supervisor, stop) = (Supervisor::new(&self.options).unwrap(), CancellationToken::new());
        stand(&self.options.member, records, Boot(boot), Counts::default(), &mut supervisor, &stop).await
    }

    pub fn signal_client(&self, signal: Signal) {
        for process in processes(&self.program).unwrap() {
            // It may have ended meanwhile.
            let _ = kill_process(Pid::from_raw(process.pid).unwrap(), signal);
        }
    }

    pub fn manager(&self) -> Keymanager {
        Keymanager::new(&self.options.keymanager, &self.options.token, None).unwrap()
    }

    /// The keys of the client, if it answers.
    pub async fn keys(&self) -> Option<BTreeSet<String>> {
        self.manager().list_keys().await.ok()
    }

    /// How often the client's processes have logged this text.
    pub fn logged(&self, text: &str) -> usize {
        let files = fs::read_dir(&self.dir).unwrap().map(|entry| entry.unwrap().path());
        let logs = files.filter(|path| path.extension().is_some_and(|extension| extension == "log"));
        // After a refusal Lodestar still publishes, but an empty list.
        let counts = |line: &&str| line.contains(text) && !line.contains("count=0");
        logs.map(|path| fs::read_to_string(path).unwrap().lines().filter(counts).count()).sum()
    }
}

/// What a client logs when the beacon node has accepted its attestation.
pub const PUBLISHED: &str = "Published attestations";

pub async fn end_term(records: &Records) {
    records.revoke();
    wait_for("the seal", async || records.record().sealed.is_some()).await;
    records.step(Event::Found { proof: None, share: Share::Small, waited: 0 });
}
