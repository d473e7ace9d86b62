//! The guard without a cluster: reserved heights across failovers, and disk failures.

use std::{
    collections::BTreeMap,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

use mainstay_signer::{
    SigningDecision,
    durable_guard::lock,
    last_height::{self, Past},
    privval::{Timestamp, canonical, message},
};
use mainstay_signing::{
    Activation, Epoch, Event, Height, Phase, Share,
    orders::{Kind, Order, Reply, fate},
};
use mainstay_test_support::signing_records::Records;

use crate::signer::support::stepped_signer::{Disk, Remains, SteppedSigner, report_silence};

#[test]
fn heights_have_one_signer_across_a_failover() {
    let record = Records::adopted(100);
    let (mut a, mut b) = (SteppedSigner::new("a", 1), SteppedSigner::new("b", 2));
    a.read_record(&record).unwrap();
    a.assert_refuses(101, "another member");
    record.offer("a");
    for one in [&a, &b] {
        one.read_record(&record).unwrap();
    }
    // The request for 101 above has set the first ceiling.
    assert_eq!(a.prevote(101, 1), SigningDecision::Sign);
    b.assert_refuses(101, "another member");
    for height in 102..=115 {
        a.read_record(&record).unwrap();
        assert_eq!(a.prevote(height, 1), SigningDecision::Sign, "{height}");
    }
    record.revoke();
    a.read_record(&record).unwrap();
    a.assert_refuses(116, "another member");
    assert_eq!(record.record().sealed, Some(Height(115)));
    report_silence(&record, 0);
    record.offer("b");
    b.read_record(&record).unwrap();
    b.assert_refuses(115, "below the reserved");
    b.read_record(&record).unwrap();
    assert_eq!(b.prevote(116, 2), SigningDecision::Sign);
    a.read_record(&record).unwrap();
    a.assert_refuses(117, "another member");
    let (of_a, of_b) = (a.lines(), b.lines());
    assert_eq!((of_a.len(), of_a.last().unwrap().height, of_b[0].height), (15, 115, 116));
    assert!(of_a.iter().all(|line| line.epoch == 1) && of_b[0].epoch == 2);
}

#[test]
fn signer_without_an_api_server_signs_up_to_its_ceiling() {
    let record = Records::adopted(100);
    record.offer("a");
    let mut a = SteppedSigner::new("a", 1);
    a.assert_refuses(101, "another member");
    a.read_record(&record).unwrap();
    record.set_reachable(false);
    let ceiling = record.record().ceiling.0;
    assert_eq!(ceiling, 121);
    for height in 101..=ceiling {
        assert!(a.read_record(&record).is_err());
        assert_eq!(a.prevote(height, 1), SigningDecision::Sign);
    }
    a.assert_refuses(ceiling + 1, "above the reserved");
    record.set_reachable(true);
    a.read_record(&record).unwrap();
    assert_eq!(a.prevote(ceiling + 1, 1), SigningDecision::Sign);
}

#[test]
fn repeated_vote_gets_the_earlier_time() {
    let record = Records::adopted(100);
    record.offer("a");
    let mut a = SteppedSigner::new("a", 1);
    a.assert_refuses(101, "another member");
    a.read_record(&record).unwrap();
    assert_eq!(a.vote(105, 1, message::PREVOTE, 1, 50), SigningDecision::Sign);
    let SigningDecision::SignAgain(then) = a.vote(105, 1, message::PREVOTE, 1, 51) else { panic!("not again") };
    let read = canonical::Signed::read(&then).unwrap();
    assert_eq!((read.place.height, read.time), (105, Timestamp::new(50, 0).unwrap()));
    let SigningDecision::Refuse(why) = a.vote(105, 1, message::PREVOTE, 2, 50) else { panic!("signed twice") };
    assert!(why.contains("a different message"), "{why}");
    assert_eq!(a.lines().len(), 1);
}

/// A node requests height 2^62, then continues normally. The ceiling is not raised, and the key remains usable.
#[test]
fn impossible_height_does_not_raise_the_ceiling() {
    let record = Records::adopted(100);
    record.offer("a");
    let mut a = SteppedSigner::new("a", 1);
    a.assert_refuses(1 << 62, "another member");
    a.assert_refuses(101, "another member");
    a.read_record(&record).unwrap();
    a.assert_refuses(1 << 62, "far above");
    a.read_record(&record).unwrap();
    assert_eq!(record.record().ceiling, Height(121));
    assert_eq!(a.prevote(101, 1), SigningDecision::Sign);
    for _ in 0..10_000 {
        let SigningDecision::Refuse(_) = a.prevote(1 << 62, 1) else { panic!("signed") };
    }
    a.read_record(&record).unwrap();
    assert_eq!((record.record().ceiling, a.lines().len()), (Height(121), 1));
    assert_eq!(a.prevote(102, 1), SigningDecision::Sign);
    assert_eq!(a.counts.refused_so_far(mainstay_signing::signing::Refusal::Jump), 10_001);
}

#[test]
fn restored_record_locks_signing_out_until_adoption() {
    let record = Records::adopted(100);
    record.offer("a");
    let before = record.record();
    let mut a = SteppedSigner::new("a", 1);
    a.assert_refuses(101, "another member");
    a.read_record(&record).unwrap();
    assert_eq!(a.prevote(101, 1), SigningDecision::Sign);
    record.put(before);
    a.read_record(&record).unwrap();
    a.assert_refuses(102, "locked out");
    assert_eq!(a.counts.locked_out.get(), 1);
    record.step(Event::Adopted { above: Epoch(1), floor: Height(200), activation: Activation(77) });
    record.offer("a");
    a.read_record(&record).unwrap();
    a.assert_refuses(201, "above the reserved");
    a.read_record(&record).unwrap();
    assert_eq!(a.prevote(201, 1), SigningDecision::Sign);
}

/// The disk fails at each operation in each way, and the process ends. The next process continues with the remaining state,
/// and its node requests the same heights again for other blocks.
#[test]
fn disk_failure_at_any_write_causes_no_double_signature() {
    let mut failures = 0;
    for remains in [Remains::Nothing, Remains::Half, Remains::All] {
        for fails_at in 1..120 {
            let record = Records::adopted(100);
            record.offer("a");
            let (disk, folder) = (Disk::failing(fails_at, remains), Arc::new(tempfile::tempdir().unwrap()));
            let mut signed = BTreeMap::<(u64, u32, i32), u8>::new();
            for boot in 1..=3 {
                let mut a = SteppedSigner::start("a", boot.into(), &disk, &folder);
                let run = catch_unwind(AssertUnwindSafe(|| {
                    for height in 101..140 {
                        for kind in [message::PREVOTE, message::PRECOMMIT] {
                            a.read_record(&record).unwrap();
                            if a.vote(height, 0, kind, boot, 1_000) == SigningDecision::Sign {
                                let other = signed.insert((height, 0, kind), boot);
                                assert_eq!(other, None, "{height} twice, {remains:?} at {fails_at}");
                            }
                        }
                    }
                }));
                failures += u32::from(run.is_err());
                if let Err(why) = run {
                    let why = why.downcast_ref::<String>().expect("words");
                    assert!(why.starts_with("disk failure: "), "{why}");
                }
            }
            assert!(!signed.is_empty());
        }
    }
    assert!(failures >= 3 * 100, "{failures} deaths");
}

/// The machine of the active signer is lost: 105 was signed, the ceiling is 121. With its log and an order about this very
/// pod, the next signer can sign from 106 on.
#[test]
fn signature_log_of_a_lost_signer_gives_a_safe_floor() {
    let record = Records::adopted(100);
    record.offer("a");
    let mut a = SteppedSigner::new("a", 1);
    a.assert_refuses(101, "another member");
    a.read_record(&record).unwrap();
    for height in 101..=105 {
        assert_eq!(a.prevote(height, 1), SigningDecision::Sign);
    }
    let log = a.folder.path().join("signatures.log");
    let Past::Gate(signed) = last_height::read(&log).unwrap() else { panic!("not the state of a signer") };
    drop(a);
    record.revoke();
    record.step(Event::Found { proof: None, share: Share::Third, waited: u64::MAX });
    let blocked = record.record();
    assert!(matches!(&blocked.phase, Phase::Revoking { blocked: Some(_), .. }));
    let (epoch, activation) = (blocked.term.epoch, Activation(9));
    let wish = Kind::AdoptAfter { uid: "uid-a".into(), floor: Height(signed) };
    let order = Order { wish, epoch, activation, accepted: false };
    let Reply::Take(event) = fate(Some(&blocked), &order) else { panic!("refused") };
    record.step(event);
    record.offer("b");
    let mut b = SteppedSigner::new("b", 2);
    b.assert_refuses(106, "another member");
    b.read_record(&record).unwrap();
    b.assert_refuses(105, "below the reserved");
    b.read_record(&record).unwrap();
    assert_eq!(b.prevote(106, 2), SigningDecision::Sign);
}

#[test]
fn rolled_back_disk_costs_heights_but_no_double_signature() {
    let record = Records::adopted(100);
    record.offer("a");
    let (disk, folder) = (Disk::default(), Arc::new(tempfile::tempdir().unwrap()));
    let mut a = SteppedSigner::start("a", 1, &disk, &folder);
    a.assert_refuses(101, "another member");
    a.read_record(&record).unwrap();
    assert_eq!(a.prevote(101, 1), SigningDecision::Sign);
    let snapshot = disk.durable();
    for height in 102..=110 {
        assert_eq!(a.prevote(height, 1), SigningDecision::Sign);
    }
    disk.roll_back(snapshot);
    let mut again = SteppedSigner::start("a", 2, &disk, &folder);
    again.assert_refuses(103, "another member");
    again.read_record(&record).unwrap();
    again.assert_refuses(105, "below the reserved");
    again.assert_refuses(121, "below the reserved");
    again.read_record(&record).unwrap();
    assert_eq!(again.prevote(122, 2), SigningDecision::Sign);
    assert!(lock(&again.guard).gate().hold().is_some());
}

#[test]
fn window_left_is_right_after_refused_requests() {
    let record = Records::adopted(100);
    record.offer("a");
    let mut a = SteppedSigner::new("a", 1);
    a.assert_refuses(101, "another member");
    a.read_record(&record).unwrap();
    assert_eq!(a.prevote(103, 1), SigningDecision::Sign);
    for old in [101, 50] {
        assert!(matches!(a.prevote(old, 1), SigningDecision::Refuse(_)));
        a.read_record(&record).unwrap();
        assert_eq!((record.record().ceiling, a.counts.window_left.get()), (Height(121), 18), "{old}");
    }
    // Without the API server, no read of the record updates the metric.
    a.assert_refuses(122, "above the reserved");
    assert_eq!(a.counts.window_left.get(), 0);
}
