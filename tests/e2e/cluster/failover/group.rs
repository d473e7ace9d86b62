//! A validator with failover: the members `a` and `b` run on two nodes, and share a key.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use mainstay_local_cluster::kind::Kind;
use mainstay_resources::SigningIdentityStatus;
use mainstay_signing::{Phase, Record};
use mainstay_test_support::cluster::{
    control::{apply, cluster, container_pid, get, kubectl, run, state, wait_for},
    scenario::Scenario,
};

use super::{
    chain,
    conformance::{self, Write, written},
    keys,
    oracle::{Line, Violation, read, violations},
    shape::Shape,
};

/// Heights that a signer reserves ahead of the chain.
pub const WINDOW: u64 = 12;
/// The time between two blocks if all validators sign (milliseconds).
pub const BLOCK: u64 = 500;

/// A chain of four validators, and a fifth one with failover.
pub struct Group {
    pub scenario: Scenario,
    pub identity: String,
    /// The address of a validator that is not a member. It is known even while the API server is down.
    pub validator: String,
    pub homes: PathBuf,
    pub kind: Kind,
    pub shape: Shape,
    pub label: &'static str,
}

/// A completed handover.
pub struct Handover {
    /// When the former signer was revoked (Unix milliseconds).
    pub decided: i64,
    /// The first signature of the next signer.
    pub first: Line,
    /// The time between the two (milliseconds).
    pub after: i64,
    /// The number of heights without a signature.
    pub missed: u64,
    /// The highest height that was signed in the former term, and the highest one that could have been.
    pub head: u64,
    pub floor: u64,
}

impl Group {
    /// Both members run, and `a` signs.
    pub fn new(name: &str, label: &'static str) -> Self {
        Self::with(name, label, &[])
    }

    /// The same with additional arguments for Helm.
    pub fn with(name: &str, label: &'static str, helm: &[&str]) -> Self {
        let group = Self::unsigned(name, label, helm);
        group.begin();
        group
    }

    /// Both members run, and the signing record is empty.
    pub fn unsigned(name: &str, label: &'static str, helm: &[&str]) -> Self {
        Self::shaped(name, label, helm, Shape::Gated, |_, _| {})
    }

    /// The same for members of any shape. `prepare` runs before they start, with the folder of the homes and the chain's id.
    pub fn shaped(
        name: &str,
        label: &'static str,
        helm: &[&str],
        shape: Shape,
        prepare: impl FnOnce(&Path, &str),
    ) -> Self {
        let block = BLOCK.to_string();
        let kind = Kind::wanted();
        let chain = ["--kind", kind.program(), "--gated", "--full-nodes", "0", "--block-time", &block];
        let helm = [&["--set", "failover.enabled=true"], helm].concat();
        let scenario = Scenario::with(name, &chain, &helm);
        let homes = state().join("chains").join(&scenario.namespace);
        let key = homes.join("signer/priv_validator_key.json").display().to_string();
        let identity =
            mainstay(&["identity", &key, "--chain", &scenario.namespace]).expect("a name").trim().to_owned();
        let validator = chain::validator(&scenario.namespace);
        let group = Self { scenario, identity, validator, homes, kind, shape, label };
        group.scenario.kubectl(&["create", "secret", "generic", "signer", "--from-file", &key]);
        for member in ["a", "b"] {
            let folder = group.state(member);
            fs::create_dir_all(&folder).expect("a folder");
            std::os::unix::fs::chown(&folder, Some(65532), Some(65532)).expect("a folder of the pods' user");
        }
        apply(&group.objects()).expect("a group");
        prepare(&group.homes, &group.scenario.namespace);
        for (member, node) in [("a", "node1"), ("b", "node2")] {
            apply(&group.member(member, node)).expect("a member");
        }
        wait_for("both members to be ready", || {
            ["a", "b"].iter().all(|member| group.stands_by(member)).then_some(())
        });
        group
    }

    /// Initializes the signing record, and waits until `a` signs, and until commits renew the heights of a remote signer.
    pub fn begin(&self) {
        self.init();
        self.wait_for_signature("a", 0);
        if !self.shape.has_key() {
            wait_for("commits to renew its heights", || self.record()?.renewal);
        }
    }

    /// Initializes the signing record.
    pub fn init(&self) {
        self.order(&["init", "val", "--assert", "made a minute ago for this test"]).expect("a first record");
    }

    /// The state folder of a member's signer, which is outside the pod.
    pub fn state(&self, member: &str) -> PathBuf {
        self.homes.join("gate").join(member)
    }

    /// Runs a command of `mainstay` as the administrator.
    pub fn order(&self, args: &[&str]) -> Result<String, String> {
        mainstay(&[args, &["--namespace", &self.scenario.namespace]].concat())
    }

    /// The current signing record.
    pub fn record(&self) -> Option<Record> {
        let object = get(&["sid", &self.identity]);
        let status: SigningIdentityStatus = serde_json::from_value(object["status"].clone()).ok()?;
        Some(Record::try_from(&status).expect("a record"))
    }

    /// The current signing term.
    pub fn epoch(&self) -> u64 {
        self.record().map_or(0, |record| record.term.epoch.0)
    }

    /// The process ID of a member's container.
    pub fn pid(&self, member: &str, container: &str) -> u32 {
        container_pid(&self.scenario.namespace, &format!("{member}-0"), container).expect("a process")
    }

    /// The folder that the members share if their nodes have the key.
    pub fn shared(&self) -> PathBuf {
        self.homes.join("shared")
    }

    /// The signatures of all members, in order of time.
    pub fn signatures(&self) -> Vec<Line> {
        if self.shape.has_key() {
            return keys::signatures(&self.shared());
        }
        // This includes the logs of lost volumes, which a test has moved.
        let folders = fs::read_dir(self.homes.join("gate")).expect("a folder").flatten();
        let mut lines: Vec<Line> = folders.flat_map(|folder| read(&folder.path())).collect();
        lines.sort_by_key(|line| line.at);
        lines
    }

    /// Every write of the record.
    pub fn writes(&self) -> Vec<Write> {
        written(&self.identity)
    }

    /// Waits for a signature of a member in a term after this one.
    pub fn wait_for_signature(&self, member: &str, epoch: u64) -> Line {
        wait_for(&format!("{member} to sign after term {epoch}"), || {
            self.signatures().into_iter().find(|line| line.member == member && line.epoch > epoch)
        })
    }

    /// Waits for a signature of a process that has none in `before`.
    pub fn wait_for_signature_of_new_process(&self, before: &[Line]) -> Line {
        wait_for("a new process to sign", || {
            let known = |line: &Line| before.iter().any(|of| of.boot == line.boot);
            self.signatures().into_iter().find(|line| !known(line))
        })
    }

    /// Waits until a member signs in a term after this one, and prints the duration.
    pub fn wait_for_handover(&self, member: &str, epoch: u64) -> Handover {
        let first = self.wait_for_signature(member, epoch);
        let writes = self.writes();
        let revoked = |write: &&Write| {
            write.record.term.epoch.0 == epoch && matches!(write.record.phase, Phase::Revoking { .. })
        };
        let decided = writes.iter().find(revoked).expect("the write that revokes").at;
        let next = writes.iter().find(|write| write.record.term.epoch.0 == first.epoch).expect("the next term");
        let former =
            self.signatures().into_iter().filter(|line| line.epoch == epoch).map(|line| line.height).max();
        let head = former.unwrap_or_default();
        let after = first.at - decided;
        let next_block = if self.shape.has_key() { self.signed_block(head) } else { first.height };
        let missed = next_block.saturating_sub(head + 1);
        let floor = next.record.floor.0;
        assert!(first.height > floor, "{member} signed height {}, but the floor is {floor}", first.height);
        println!(
            "{}: {member} signs {after} ms after the decision, at height {}, the last one of the former term was {head}: \
             {missed} blocks missed (floor {floor})",
            self.label, first.height,
        );
        Handover { decided, first, after, missed, head, floor }
    }

    /// Heights without a signature between the first and the last signed one.
    pub fn holes(&self) -> Vec<u64> {
        let heights: BTreeSet<_> = self.signatures().into_iter().map(|line| line.height).collect();
        let (first, last) = (heights.first().copied().unwrap_or(1), heights.last().copied().unwrap_or(0));
        (first..=last).filter(|height| !heights.contains(height)).collect()
    }

    /// The writes of the signing record that violate the protocol.
    pub fn illegal_writes(&self) -> Vec<String> {
        conformance::illegal_writes(&self.writes(), &conformance::operator(&self.scenario.system), WINDOW)
    }

    /// The signatures that violate the protocol.
    pub fn violations(&self) -> Vec<Violation> {
        violations(&self.signatures(), &self.writes())
    }

    /// Checks that the record has this number of illegal writes, that no request was denied, and that the chain has no
    /// evidence. Returns the number of all writes.
    pub fn check_writes(&self, illegal: usize) -> usize {
        let writes = self.writes().len();
        let found = self.illegal_writes();
        assert_eq!(found.len(), illegal, "{found:#?}");
        assert_eq!(self.scenario.forbidden(), Vec::<String>::new());
        assert_eq!(self.evidence(), 0, "the chain has evidence");
        writes
    }

    /// Checks all rules at the end of a scenario.
    pub fn check(&self) {
        self.check_except(0);
    }

    /// The same with this number of illegal writes by the test.
    pub fn check_except(&self, illegal: usize) {
        // Include signatures in progress.
        self.wait_for_blocks(3);
        let signatures = self.signatures().len();
        assert_eq!(self.violations(), []);
        let writes = self.check_writes(illegal);
        println!(
            "{}: {signatures} signatures, {writes} writes of the record, {illegal} of them illegal",
            self.label
        );
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for member in ["a-0", "b-0"] {
                let container = self.shape.container();
                let log = kubectl(&["-n", &self.scenario.namespace, "logs", member, "-c", container, "--tail=30"]);
                eprintln!("{member}: {}", log.unwrap_or_else(|why| why));
            }
            let journal = fs::read_to_string(self.shared().join("journal"));
            drop(journal.map(|text| eprintln!("{text}")));
            drop(kubectl(&["get", "sid", &self.identity, "-o", "yaml"]).map(|text| eprintln!("{text}")));
            drop(
                kubectl(&["-n", &self.scenario.namespace, "get", "sord,fog", "-o", "yaml"])
                    .map(|text| eprintln!("{text}")),
            );
        }
        if self.shape == Shape::Launched {
            self.remove_finalizer();
        }
        let name = format!("{}-gate", self.scenario.namespace);
        drop(kubectl(&["delete", "clusterrole,clusterrolebinding", &name, "--wait=false"]));
        drop(kubectl(&["delete", "sid", &self.identity, "--wait=false"]));
    }
}

/// Runs `mainstay`, and returns its output.
fn mainstay(args: &[&str]) -> Result<String, String> {
    let kubeconfig = cluster(&["kubeconfig"])?;
    run(Command::new(env!("CARGO_BIN_EXE_mainstay")).args(args).env("KUBECONFIG", kubeconfig.trim()), None)
}
