//! Known attacks and their effect. The test of an attack that is not fully prevented says so.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use mainstay_signer::{
    Counts, SigningDecision,
    commit::Precommit,
    durable_guard::{DurableGuard, lock},
    follow::{give_back, look},
    keymanager::export::Exports,
    registry::{Registry, RegistryError, Seen},
    signature_log::SignatureLog,
    store::{Slots, StoreError},
};
use mainstay_signing::{
    Activation, Boot, Epoch, Height, Pod, Record, above_head,
    orders::{Kind, Order, Reply, fate},
    signing::{Lockout, Me, Refusal},
};
use mainstay_test_support::{signing_records::Records, wait::eventually_blocking};

use crate::signer::support::{
    node::{Signatures, prevote},
    stepped_signer::SteppedSigner,
};

fn order(wish: Kind, epoch: u64) -> Order {
    Order { wish, epoch: Epoch(epoch), activation: Activation(9_999), accepted: false }
}

/// An active signer with the reserved heights 101 to 121, which has signed 101 to `signed`.
fn active_signer(signed: u64) -> (Records, SteppedSigner) {
    let record = Records::adopted(100);
    record.offer("a");
    let mut a = SteppedSigner::new("a", 1);
    let _ = a.prevote(101, 1);
    a.read_record(&record).unwrap();
    for height in 101..=signed {
        assert_eq!(a.prevote(height, 1), SigningDecision::Sign, "{height}");
    }
    (record, a)
}

/// The API server's data are restored while the active signer is disconnected, and its ceiling is as high as possible: a
/// window above the height after the head. The floor of `mainstay adopt --head` must not be lower.
#[test]
fn floor_from_the_head_is_above_all_reserved_heights() {
    const WINDOW: u64 = 20;
    let (record, mut a) = active_signer(101);
    let backup = record.record();
    let mut height = 101;
    while height < 121 || record.record().ceiling.0 != height + WINDOW {
        height += 1;
        let _ = a.prevote(height, 1);
        a.read_record(&record).unwrap();
    }
    let head = height - 1;
    record.put(backup);
    let floor = above_head(Height(head), WINDOW, Some(&record.record()));
    let Reply::Take(event) = fate(Some(&record.record()), &order(Kind::Adopt(floor), 1)) else { panic!() };
    record.step(event);
    record.offer("b");
    let mut b = SteppedSigner::new("b", 2);
    let _ = b.prevote(floor.0 + 1, 2);
    b.read_record(&record).unwrap();
    assert_eq!(b.prevote(floor.0 + 1, 2), SigningDecision::Sign);
    assert!(matches!(b.prevote(floor.0, 2), SigningDecision::Refuse(_)));
    // The disconnected signer still signs up to its confirmed ceiling.
    assert_eq!(a.prevote(floor.0, 1), SigningDecision::Sign);
    assert!(matches!(a.prevote(floor.0 + 1, 1), SigningDecision::Refuse(_)), "the same height");
}

/// A hostile node requests ever higher heights, far above the chain. Returns the ceiling.
fn request_rising_heights(record: &Records, a: &mut SteppedSigner, looks: u32) -> u64 {
    let ceiling = |a: &SteppedSigner| lock(&a.guard).gate().hold().unwrap().ceiling.0;
    for _ in 0..looks {
        let now = ceiling(a);
        // The largest accepted jump, a window, one height, and the ceiling itself.
        for height in [now + 1_000, now + 20, now + 1, now] {
            let _ = a.prevote(height, 1);
            a.read_record(record).unwrap();
        }
    }
    ceiling(a)
}

/// The limit of a jump applies to each read of the record, and a node can trigger many reads. So the head limits their sum.
#[tokio::test(start_paused = true)]
async fn ceiling_stays_near_the_reported_head() {
    let (record, mut a) = active_signer(101);
    lock(&a.guard).head(Height(101));
    let ceiling = request_rising_heights(&record, &mut a, 60);
    // The tolerance, a window above it, and the blocks that a chain may make in a second.
    let most = |floor: u64| floor + 20 + 10;
    assert!((121..=most(101) + 20).contains(&ceiling), "{ceiling}");
    assert!(a.counts.refused_so_far(Refusal::Jump) > 60);
    // The premature signatures cost only these heights: signing continues when the chain has passed them.
    for head in (103..=ceiling + 40).step_by(5) {
        lock(&a.guard).head(Height(head));
        let _ = a.prevote(head + 1, 1);
        a.read_record(&record).unwrap();
    }
    lock(&a.guard).head(Height(ceiling + 42));
    assert_eq!(a.prevote(ceiling + 43, 1), SigningDecision::Sign);
}

/// Without the RPC, the height at the start of signing is all that is known of the chain.
#[tokio::test(start_paused = true)]
async fn ceiling_rises_at_most_51_windows_without_a_head() {
    let (record, mut a) = active_signer(101);
    let ceiling = request_rising_heights(&record, &mut a, 200);
    let most = 100 + 51 * 20 + 10;
    assert!((1_000..=most + 20).contains(&ceiling), "{ceiling}");
    // Another process of the same signing term begins at this ceiling.
    assert_eq!(record.record().ceiling.0, ceiling);
}

/// Whether the head is reported in time, late, or never.
#[test]
fn progressing_chain_is_signed_without_delay() {
    for (reported, late) in [(true, 0), (true, 15), (false, 0)] {
        let (record, mut a) = active_signer(101);
        for height in 102..=900_u64 {
            if reported {
                lock(&a.guard).head(Height(height - 1 - late.min(height - 2)));
            }
            assert_eq!(a.prevote(height, 1), SigningDecision::Sign, "{height} {reported} {late}");
            a.read_record(&record).unwrap();
        }
        assert_eq!(a.counts.refused_so_far(Refusal::Jump), 0);
    }
}

/// The same with whole requests, and with the background task that reads the record.
#[tokio::test(start_paused = true)]
async fn flood_of_requests_does_not_raise_the_ceiling_further() {
    use mainstay_signer::follow::follow;
    let record = Records::adopted(100);
    record.offer("a");
    let signer = SteppedSigner::new("a", 1);
    let (counts, stop) = (mainstay_signer::Counts::default(), tokio_util::sync::CancellationToken::new());
    let peer = async {
        let mut guard = Arc::clone(&signer.guard);
        let begun = tokio::time::Instant::now();
        while begun.elapsed().as_secs() < 3 {
            lock(&guard).head(Height(101));
            let highest = lock(&signer.guard).gate().hold().map_or(101, |hold| hold.ceiling.0 + 1);
            let frame = prevote(highest.try_into().unwrap(), 1).frame();
            let mut out = Vec::new();
            crate::signer::answer(crate::signer::messages(&frame)[0], &mut guard, &mut out).unwrap();
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        stop.cancel();
    };
    let every = Duration::from_millis(500);
    tokio::join!(follow(&signer.guard, &record, every, &counts, &stop), peer);
    let most = record.record().ceiling.0;
    assert!(most <= 101 + 20 + 20 + 1, "{most}");
}

/// A terminating process still has the volume open, and could overwrite a lockout. So only one process can open the state.
#[test]
fn second_process_on_the_volume_cannot_remove_a_lockout() {
    let folder = tempfile::tempdir().unwrap();
    let start = |boot| {
        let pod = Pod { member: "a".into(), uid: "uid-a".into(), node: "n1".into() };
        let (slots, signature_log) = (Slots::open(folder.path())?, SignatureLog::open(folder.path()).unwrap());
        let me = Me { pod: Arc::new(pod), boot: Boot(boot) };
        let guard = DurableGuard::open(me, slots, signature_log, Counts::default(), || 0).unwrap();
        Ok::<_, StoreError>(Arc::new(Mutex::new(guard)))
    };
    let looks = |guard: &Arc<Mutex<DurableGuard<Slots>>>, record: &Records| {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(look(guard, record)).unwrap();
    };
    let record = Records::adopted(100);
    record.offer("a");
    let a = start(1).unwrap();
    assert!(matches!(start(7), Err(StoreError::Taken { .. })));
    Signatures::default().send(&prevote(101, 1).frame(), &mut Arc::clone(&a)).unwrap();
    looks(&a, &record);
    lock(&a).found(&Precommit { height: 101, round: 0, block: Some([66; 32]), time: 0 });
    assert_eq!(lock(&a).gate().disk.locked_out, Some(Lockout::Foreign));
    assert!(matches!(start(7), Err(StoreError::Taken { .. })));
    drop(a);
    // A process that another test is starting has all open files for a moment.
    let next = eventually_blocking("the state is unlocked", || start(3));
    assert_eq!(lock(&next).gate().disk.locked_out, Some(Lockout::Foreign), "the lockout persists");
}

/// A client that has lost its history but knows the key exports an empty one.
#[test]
fn empty_history_does_not_replace_a_stored_one() {
    let folder = tempfile::tempdir().unwrap();
    let exports = Exports::new(folder.path(), "ab");
    let of = |blocks: &str| {
        format!(
            r#"{{"metadata":{{"interchange_format_version":"5","genesis_validators_root":"0x00"}},"data":[{{"pubkey":"0xab","signed_blocks":[{blocks}],"signed_attestations":[]}}]}}"#
        )
    };
    let full = of(r#"{"slot":"81952"}"#);
    exports.keep(&full).unwrap();
    exports.keep(&of("")).unwrap();
    assert_eq!(exports.read().unwrap(), Some(full), "slot 81952");
}

/// An API server whose first writes fail with a conflict.
struct ConflictingRegistry(Records, AtomicU32);

impl Registry for ConflictingRegistry {
    async fn read(&self) -> Result<Seen, RegistryError> {
        self.0.read().await
    }

    async fn write(&self, seen: &Seen, record: &Record) -> Result<Seen, RegistryError> {
        if self.1.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_ok() {
            return Err(RegistryError::Conflict);
        }
        self.0.write(seen, record).await
    }
}

/// After four conflicts a read of the record gives up, but the release of reserved heights must continue.
#[tokio::test(start_paused = true)]
async fn release_on_shutdown_is_retried_after_conflicts() {
    let within = Duration::from_millis(500);
    for (races, won) in [(0, true), (4, true), (9, true), (u32::MAX, false)] {
        let (record, a) = active_signer(101);
        lock(&a.guard).stop();
        let busy = ConflictingRegistry(record.clone(), AtomicU32::new(races));
        assert_eq!(give_back(&a.guard, &busy, within).await, won, "{races}");
        let record = record.record();
        assert_eq!((record.lowered, record.ceiling.0), if won { (true, 101) } else { (false, 121) }, "{races}");
    }
}
