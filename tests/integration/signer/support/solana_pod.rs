//! The pod of a Solana validator with its signer.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use mainstay_signer::{
    Counts,
    backend::stand,
    member::{Member, StartError},
    solana::supervisor::{Options, Supervisor},
};
use mainstay_signing::{Boot, Carried, Event, LaunchedSigner, Proof, Share};
use mainstay_test_support::{signing_records::Records, wait::until};
use tempfile::TempDir;
use tokio_util::sync::CancellationToken;

use crate::signer::support::{
    READ_INTERVAL,
    container::Container,
    solana_validator::{Shared, Validator, locked, staked, start_validator, tower_of, unstaked},
};

/// For how long the tower must stay unchanged before a seal (milliseconds).
pub const SETTLE: u64 = 400;

/// A pod: a validator and the files of its signer.
pub struct SolanaPod {
    pub validator: Shared,
    pub container: Container,
    pub options: Options,
    pub counts: Counts,

    _folder: TempDir,
}

impl SolanaPod {
    /// The pod of a member, with a validator without a tower.
    pub fn new(member: &str) -> Self {
        Self::with_start_identity(member, false)
    }

    pub fn with_start_identity(member: &str, starts_staked: bool) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        for name in ["ledger", "state"] {
            fs::create_dir(path(name)).unwrap();
        }
        staked().write(&path("staked.json"));
        unstaked().write(&path("unstaked.json"));
        let (validator, container) = start_validator(&path("ledger"), starts_staked);
        let options = signer_options(member, folder.path(), &container);
        Self { validator, container, options, counts: Counts::default(), _folder: folder }
    }

    /// The pod of the active signer, with a verified tower.
    pub fn active() -> (Self, Records) {
        let (pod, records) = (Self::new("a"), Records::offered_to(LaunchedSigner::Identity, "u-a"));
        pod.provide_verified_tower(1, &[5]);
        (pod, records)
    }

    pub fn provide_verified_tower(&self, epoch: u64, slots: &[u64]) {
        let name = format!("tower-1_9-{}.bin.for-epoch-{epoch}", staked().name());
        fs::write(self.options.ledger.join(name), staked().tower(slots)).unwrap();
    }

    pub fn tower(&self) -> PathBuf {
        tower_of(&self.options.ledger)
    }

    /// Runs the signer during `test`. Returns whether the signer has ended first.
    pub async fn run_signer_during(&self, records: &Records, test: impl AsyncFnOnce()) -> bool {
        run_signer_during(&self.options, &self.counts, records, test).await
    }

    /// Runs the signer during `test`, then shuts it down. Returns its result.
    pub async fn run_signer_and_shut_down(
        &self,
        records: &Records,
        boot: Boot,
        test: impl AsyncFnOnce(),
    ) -> Result<(), StartError> {
        let mut supervisor = Supervisor::new(&self.options).unwrap();
        let stop = CancellationToken::new();
        let shuts_down = async {
            test().await;
            stop.cancel();
            std::future::pending::<()>().await;
        };
        tokio::select! {
            ended = stand(&self.options.member, records, boot, self.counts.clone(), &mut supervisor, &stop) => ended,
            () = shuts_down => unreachable!("it never completes"),
        }
    }

    pub async fn until(&self, what: &str, holds: impl Fn(&Validator) -> bool) {
        until(what, || holds(&locked(&self.validator))).await;
    }

    pub async fn wait_for_staked_identity(&self, records: &Records) {
        self.until("the validator has the staked identity", |validator| validator.identity == staked().name())
            .await;
        // The next read follows the end of the request.
        records.wait_for_reads(1).await;
    }

    pub async fn wait_for_unstaked_identity(&self) {
        self.until("the validator has the unstaked identity", |validator| validator.identity == unstaked().name())
            .await;
    }

    pub fn vote(&self, slots: &[u64]) {
        for slot in slots {
            assert!(locked(&self.validator).vote(*slot), "it votes for {slot}");
        }
    }

    pub fn got_staked_identity(&self) -> bool {
        locked(&self.validator).calls.contains(&"staked.json, true".to_owned())
    }
}

pub fn signer_options(member: &str, folder: &Path, container: &Container) -> Options {
    Options {
        member: Member {
            identity: identity(),
            name: member.into(),
            pod_uid: format!("u-{member}"),
            node: "n".into(),
            listen: "127.0.0.1:0".into(),
            every: READ_INTERVAL,
        },
        ledger: folder.join("ledger"),
        tower: None,
        experimental: false,
        keypair: folder.join("staked.json"),
        unstaked: folder.join("unstaked.json"),
        state: folder.join("state"),
        program: container.name.clone(),
        settle: SETTLE,
        grace: 1_000,
    }
}

pub async fn run_signer_during(
    options: &Options,
    counts: &Counts,
    records: &Records,
    test: impl AsyncFnOnce(),
) -> bool {
    let mut supervisor = Supervisor::new(options).unwrap();
    let stop = CancellationToken::new();
    tokio::select! {
        _ = stand(&options.member, records, Boot(7), counts.clone(), &mut supervisor, &stop) => true,
        () = test() => false,
    }
}

pub fn identity() -> String {
    let digits = mainstay_core::encoding::to_lower_hex(&staked().public());
    format!("5eykt4usfv8p8njdtreypvzkozrkqckkc.{digits}")
}

pub fn carried(records: &Records) -> Arc<Carried> {
    records.record().carried.expect("a tower in the record")
}

/// Ends a sealed signing term, and offers the next one to `to`.
pub fn hand_over_after_seal(records: &Records, to: &str) {
    records.step(Event::Found { proof: None, share: Share::Small, waited: 0 });
    records.offer_to(to, &format!("u-{to}"));
}

/// Ends a signing term by the proven end of its pod, and offers the next one to `to`.
pub fn hand_over_after_pod_end(records: &Records, to: &str) {
    records.revoke();
    let holder = records.record().holder().unwrap().pod.clone();
    let proof = Some(Proof::KubeletConfirmed(holder));
    records.step(Event::Found { proof, share: Share::Small, waited: u64::MAX });
    records.offer_to(to, &format!("u-{to}"));
}
