//! The pod of an Ethereum validator client: a fake client, and the files of its signer.

use std::{fs, path::PathBuf};

use mainstay_signer::{
    Counts,
    backend::stand,
    keymanager::supervisor::{Options, Supervisor},
    member::{Member, StartError},
};
use mainstay_signing::Boot;
use mainstay_test_support::{signing_records::Records, wait::until};
use serde_json::json;
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;

use super::{
    READ_INTERVAL,
    container::Container,
    validator_client::{Client, PASSWORD, Shared, TOKEN, key, locked, serve, start_client},
};

pub struct ClientPod {
    pub client: Shared,
    pub container: Container,
    pub options: Options,
    pub counts: Counts,
    pub folder: TempDir,
}

impl ClientPod {
    /// The pod `u` of the member `a`, with the key of the identity in a file.
    pub fn new() -> Self {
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
            certificate: None,
            former_history: None,
            keystores: vec![file("keystore.json", &json!({"version": 4, "pubkey": key()}).to_string())],
            passwords: vec![file("password", &format!("{PASSWORD}\n"))],
            state: folder.path().to_owned(),
            client: Some(container.name.clone()),
            silence: 300,
            settle: 300,
            grace: 1_000,
        };
        Self { client, container, options, counts: Counts::default(), folder }
    }

    /// A member whose pod has the same name, with further keys in a folder.
    pub fn with_keys<'a>(member: &str, keys: impl IntoIterator<Item = &'a String>) -> Self {
        let mut pod = Self::new();
        (pod.options.member.name, pod.options.member.pod_uid) = (member.into(), member.into());
        let folder = pod.folder.path().join("keystores");
        fs::create_dir(&folder).unwrap();
        pod.options.keystores.push(folder);
        keys.into_iter().for_each(|key| pod.mount(key));
        pod
    }

    pub fn keystore(&self, key: &str) -> PathBuf {
        self.folder.path().join(format!("keystores/{key}.json"))
    }

    /// Adds a key store to the folder.
    pub fn mount(&self, key: &str) {
        fs::write(self.keystore(key), json!({"crypto": {}, "pubkey": key}).to_string()).unwrap();
    }

    /// The file with the stored history of a key.
    pub fn export(&self, of: &str) -> PathBuf {
        let folder = if of == key() { String::new() } else { format!("keys/{of}") };
        self.folder.path().join(folder).join("slashing-protection.json")
    }

    /// Runs one process of the signer. Dropping it is a kill: nothing is cleaned up.
    pub async fn run_signer(&self, records: &Records, boot: u128) -> Result<(), StartError> {
        let (mut supervisor, stop) = (Supervisor::new(&self.options).unwrap(), CancellationToken::new());
        stand(&self.options.member, records, Boot(boot), self.counts.clone(), &mut supervisor, &stop).await
    }

    /// Runs the signer during `test`. Returns whether the signer has ended first.
    pub async fn run_signer_during(&self, records: &Records, test: impl AsyncFnOnce()) -> bool {
        tokio::select! {
            _ = self.run_signer(records, 7) => true,
            () = test() => false,
        }
    }

    pub async fn until(&self, what: &str, holds: impl Fn(&Client) -> bool) {
        until(what, || holds(&locked(&self.client))).await;
    }
}
