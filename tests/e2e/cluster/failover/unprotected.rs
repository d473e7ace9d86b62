//! Control experiments: failover by hand without fencing, without a floor, and without both. The oracle has to detect double
//! signatures here. Otherwise it would prove nothing in the other tests.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
};

use mainstay_core::encoding::to_hex;
use mainstay_signer::{
    Counts, DoubleSignGuard, Key, Signer, SigningDecision, SigningRequest, dial,
    privval::{Place, Step},
    signature_log::SignatureLog,
};
use mainstay_test_support::cluster::control::{apply, component_pid, now, wait_for};
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use super::{
    frozen::Frozen,
    group::Group,
    oracle::{Line, Violation, conflicts},
    shape::Shape,
};

/// A chain that punishes tombstones the key within this number of turns of all proposers. A peer has to receive both votes
/// during their round, and a proposer has to include the evidence: one turn is seldom enough for that, ten are.
const TURNS: u64 = 10;
/// Four validators, and the one that signs twice.
const PROPOSERS: u64 = 5;

/// Whether a member may sign, and above which height.
#[derive(Clone, Default)]
struct Permit {
    signs: Arc<AtomicBool>,
    /// It signs only above this height.
    floor: Arc<AtomicU64>,
}

/// Signs everything later than its own last signature, as `CometBFT` with a key file does. It ignores other signers.
struct PlainSigner {
    member: &'static str,
    permit: Permit,
    last: Option<Place>,
    signature_log: SignatureLog,
}

impl DoubleSignGuard for PlainSigner {
    fn decide(&mut self, request: &SigningRequest<'_>) -> SigningDecision {
        let SigningRequest { place, block, time, .. } = *request;
        let Permit { signs, floor } = &self.permit;
        let may = signs.load(Ordering::Relaxed) && place.height > floor.load(Ordering::Relaxed);
        if !may || self.last.is_some_and(|last| place <= last) {
            return SigningDecision::Refuse("no".into());
        }
        self.last = Some(place);
        let line = Line {
            at: now(),
            member: self.member.into(),
            pod_uid: String::new(),
            boot: self.member.into(),
            epoch: 0,
            activation: String::new(),
            height: place.height,
            round: place.round,
            kind: match place.step {
                Step::Propose => "proposal",
                Step::Prevote => "prevote",
                Step::Precommit => "precommit",
            }
            .into(),
            block: (!block.is_nil()).then(|| to_hex(block.hash)),
            timestamp: time.in_nanos(),
        };
        self.signature_log.add(&line).expect("a line");
        SigningDecision::Sign
    }
}

// === impl Permit ===

impl Permit {
    fn allow(&self, floor: u64) {
        self.floor.store(floor, Ordering::Relaxed);
        self.signs.store(true, Ordering::Relaxed);
    }

    fn stop(&self) {
        self.signs.store(false, Ordering::Relaxed);
    }
}

/// The signers of all nodes, as threads of this process.
struct Signers {
    stop: CancellationToken,
    threads: Vec<thread::JoinHandle<()>>,
}

impl Signers {
    fn start(&mut self, folder: PathBuf, chain: String, key: &Path, member: &'static str, permit: &Permit) {
        let signer = Signer::new(chain, Key::read(key).expect("a key"));
        let signature_log = SignatureLog::open(&folder).expect("a log");
        let mut plain = PlainSigner { member, permit: permit.clone(), last: None, signature_log };
        let stop = self.stop.clone();
        self.threads.push(thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
            let socket = folder.join("privval.sock");
            runtime.block_on(dial(&socket, &signer, &mut plain, &Counts::default(), &stop));
        }));
    }
}

impl Drop for Signers {
    fn drop(&mut self) {
        self.stop.cancel();
        for thread in self.threads.drain(..) {
            drop(thread.join());
        }
    }
}

/// The result of a failover by hand.
pub struct Outcome {
    /// When the standby was allowed to sign (Unix milliseconds).
    pub decided: i64,
    /// The time until the oracle detected violations (milliseconds).
    pub after: i64,
    /// The number of double signatures, which a chain punishes: two blocks at one height, round and step.
    pub conflicts: usize,
    /// The number of heights that both members signed.
    pub shared: usize,
    /// The pieces of evidence on the chain, which detects only few double signatures.
    pub evidence: usize,
    /// The time until the chain had tombstoned the key, if it punishes (milliseconds).
    pub tombstoned: Option<i64>,
    /// All signatures.
    pub lines: Vec<Line>,
}

/// Two members with plain signers, of which the first signs.
struct UnprotectedPair {
    group: Group,
    first: Permit,
    second: Permit,
    _signers: Signers,
}

// === impl UnprotectedPair ===

impl UnprotectedPair {
    fn new(name: &str, label: &'static str) -> Self {
        let mut signers = Signers { stop: CancellationToken::new(), threads: Vec::new() };
        let (first, second) = (Permit::default(), Permit::default());
        first.allow(0);
        let group = Group::shaped(name, label, &[], Shape::Plain, |homes, chain| {
            let key = homes.join("signer/priv_validator_key.json");
            for (member, permit) in [("a", &first), ("b", &second)] {
                signers.start(homes.join("gate").join(member), chain.to_owned(), &key, member, permit);
            }
        });
        wait_for("a to sign", || (group.signatures().len() > 6).then_some(()));
        assert_eq!(conflicts(&group.signatures()), [], "one signer causes no violations");
        Self { group, first, second, _signers: signers }
    }

    /// Double signatures, and heights that both members signed.
    fn violations(&self) -> (Vec<Violation>, Vec<Violation>) {
        let (owners, mut places): (Vec<_>, Vec<_>) = conflicts(&self.group.signatures())
            .into_iter()
            .partition(|found| matches!(found, Violation::TwoOwners { .. }));
        // The same block with two timestamps is not a double signature.
        places.retain(|found| {
            let Violation::Conflict { signed, .. } = found else { return false };
            signed.iter().map(|(block, _)| block).collect::<BTreeSet<_>>().len() > 1
        });
        (places, owners)
    }

    /// Waits for this number of new blocks, or until double signatures have halted the chain. The example application of
    /// `CometBFT` 0.38 removes the validator for the first piece of evidence, and fails at the second.
    fn wait_for_blocks_or_halt(&self, more: u64) {
        let last = self.group.wait_for_blocks(0) + more;
        let is_halted = || self.group.kind.rest().is_none() && self.group.evidence() > 1;
        wait_for(&format!("{more} blocks, or a second piece of evidence"), || {
            (self.group.wait_for_blocks(0) >= last || is_halted()).then_some(())
        });
    }

    /// Waits until a chain that punishes has tombstoned the key.
    fn tombstoned(&self) {
        let punished = wait_for("a tombstoned validator", || {
            Some(self.group.tombstoned()).filter(|tombstoned| !tombstoned.is_empty())
        });
        let key = fs::read_to_string(self.group.homes.join("signer/priv_validator_key.json")).expect("a key");
        let key: Value = serde_json::from_str(&key).expect("a key");
        let address = key["address"].as_str().expect("an address").to_owned();
        assert_eq!(punished, [address]);
    }

    /// Waits until the signing record disables the key, because the members' nodes report that the chain has punished it.
    fn is_disabled(&self) {
        let namespace = &self.group.scenario.namespace;
        self.group.order(&["init", "val", "--assert", "for this test"]).expect("a record");
        apply(&format!(
            "apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {{name: keys, namespace: {namespace}}}
spec:
  network: {namespace}
  role: Validator
  selector: {{matchLabels: {{role: gated}}}}
  mode: Observe
  telemetry: [{{name: rpc, cometbft: {{port: rpc, rest: rest}}, every: 2s, timeout: 1s}}]"
        ))
        .expect("a policy");
        wait_for("the key to be disabled", || {
            self.group.record().filter(|record| record.shut == Some(mainstay_signing::Shut::Punished))
        });
        println!("by hand: the record disables the key, because the chain has punished it");
    }
}

/// The active signer's machine does not respond. Its pod is deleted by force, and the standby starts to sign.
pub fn by_hand(name: &str) -> Outcome {
    let pair = UnprotectedPair::new(name, "by-hand");
    let kubelet = Frozen::process(component_pid("kubelet-1"));
    let deleted = pair.group.scenario.kubectl(&["delete", "pod", "a-0", "--force", "--grace-period=0"]);
    println!("by hand: {}", deleted.trim());
    let start = pair.group.wait_for_blocks(0);
    let decided = now();
    pair.second.allow(0);
    let (blocks, owners) = wait_for("violations", || {
        Some(pair.violations()).filter(|(blocks, owners)| !blocks.is_empty() && !owners.is_empty())
    });
    let after = now() - decided;
    // Both still sign.
    let reported = pair.group.first_evidence(start);
    println!("by hand: the standby signs from {start}, the chain has evidence {} blocks later", reported - start);
    let mut tombstoned = None;
    if pair.group.kind.rest().is_some() {
        assert!(reported <= start + TURNS * PROPOSERS, "{} blocks", reported - start);
        pair.tombstoned();
        let after = *tombstoned.insert(now() - decided);
        println!("by hand: the chain has tombstoned its validator after {after} ms");
        pair.is_disabled();
    }
    let message = wait_for("the group to report the evidence", || {
        let path = r#"jsonpath={.status.conditions[?(@.type=="DoubleSigned")].message}"#;
        Some(pair.group.scenario.kubectl(&["get", "fog", "val", "-o", path])).filter(|message| !message.is_empty())
    });
    assert!(message.contains("has evidence of a double signature by the key"), "{message}");
    kubelet.thaw();
    println!(
        "by hand: after {after} ms the oracle detects {} double signatures, such as {:?}, and {} heights with two signers",
        blocks.len(),
        blocks[0],
        owners.len()
    );
    // Include evidence in progress, because the chain detects only few double signatures.
    pair.wait_for_blocks_or_halt(10);
    let evidence = pair.group.evidence();
    println!("by hand: the chain itself has {evidence} pieces of evidence");
    Outcome {
        decided,
        after,
        conflicts: blocks.len(),
        shared: owners.len(),
        evidence,
        tombstoned,
        lines: pair.group.signatures(),
    }
}

#[test]
#[ignore = "needs the local cluster of two nodes"]
fn oracle_finds_double_signatures_without_fence_and_floor() {
    let outcome = by_hand("by-hand");
    assert!(outcome.conflicts > 0 && outcome.shared > 0 && outcome.evidence > 0);
}

/// The former signer is known to have stopped, which many procedures consider sufficient. But the standby's node hung
/// before, and now signs the heights that it missed.
#[test]
#[ignore = "needs the local cluster of two nodes"]
fn oracle_finds_heights_signed_twice_without_a_floor() {
    let pair = UnprotectedPair::new("floorless", "no floor");
    let standby = Frozen::process(pair.group.pid("b", "node"));
    pair.group.wait_for_blocks(20);
    pair.first.stop();
    // Earlier requests are completed.
    pair.group.wait_for_blocks(2);
    let head = pair.group.signatures().last().map(|line| line.height);
    assert_eq!(conflicts(&pair.group.signatures()), []);
    pair.second.allow(0);
    standby.thaw();
    let (_, owners) = wait_for("violations", || Some(pair.violations()).filter(|(_, owners)| !owners.is_empty()));
    pair.wait_for_blocks_or_halt(6);
    let violations = conflicts(&pair.group.signatures());
    println!(
        "no floor: the former signer had signed up to {head:?}; violations such as {:?}, {} in total",
        owners[0],
        violations.len()
    );
}

/// The standby signs only above the chain's head. But the former signer still runs.
#[test]
#[ignore = "needs the local cluster of two nodes"]
fn oracle_finds_heights_signed_twice_without_a_fence() {
    let pair = UnprotectedPair::new("fenceless", "no fence");
    let floor = pair.group.wait_for_blocks(4);
    pair.second.allow(floor);
    let (_, owners) = wait_for("violations", || Some(pair.violations()).filter(|(_, owners)| !owners.is_empty()));
    pair.wait_for_blocks_or_halt(6);
    let (blocks, lines) = (pair.violations().0, pair.group.signatures());
    let lowest = lines.iter().filter(|line| line.member == "b").map(|line| line.height).min();
    println!("no fence: floor {floor}, violations such as {:?}; {} double signatures", owners[0], blocks.len());
    assert!(lowest > Some(floor), "the standby respects the floor: {lowest:?}");
}
