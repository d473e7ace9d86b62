use std::sync::Arc;

use super::*;
use crate::{Boot, HandOver, LaunchedSigner, Pod, Proof, Share, Timing, step};

fn order(wish: Kind, epoch: u64) -> Order {
    Order { wish, epoch: Epoch(epoch), activation: Activation(9), accepted: false }
}

/// Signing term 4 of `u1`, which may sign up to 120.
fn active() -> Record {
    let pod = Arc::new(Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() });
    let fenced = Record::adopted(Epoch(3), Activation(1), Height(100));
    let offer = Event::Offered { pod: Arc::clone(&pod), activation: Activation(2), hand_over: HandOver::Gate };
    let mut record = step(&fenced, offer);
    record.phase = Phase::Active(Holder { pod, boot: Some(Boot(1)) });
    (record.claims, record.ceiling) = (1, Height(120));
    record
}

fn refused(record: Option<&Record>, wish: Kind, epoch: u64, words: &str) {
    let Reply::Refused(why) = fate(record, &order(wish, epoch)) else { panic!("not refused") };
    assert!(why.contains(words), "{why}");
}

#[test]
fn new_key_is_initialised_once() {
    let Reply::Begin(record) = fate(None, &order(Kind::Init, 0)) else { panic!("not begun") };
    assert_eq!((record.floor, record.term.epoch), (Height(0), Epoch(0)));
    assert!(matches!(fate(Some(&record), &order(Kind::Init, 0)), Reply::Done(_)), "the same order twice");
    refused(Some(&active()), Kind::Init, 0, "no new key");
    refused(None, Kind::Switch(None), 0, "no record");
}

#[test]
fn invalid_record_can_only_be_adopted() {
    let why = Unreadable { field: "holder".into(), why: "is missing".into(), later: false };
    let Reply::Begin(record) = repair(&why, &order(Kind::Adopt(Height(500)), 4)) else { panic!("not begun") };
    assert_eq!((record.term.epoch, record.adopted, record.floor), (Epoch(5), Epoch(5), Height(500)));
    for wish in [Kind::Init, Kind::Switch(None), Kind::Release("u1".into()), after("u1", 500)] {
        assert_eq!(repair(&why, &order(wish, 4)), Reply::Refused(why.to_string()));
    }
    let under_way = Order { accepted: true, ..order(Kind::Switch(None), 4) };
    assert_eq!(repair(&why, &under_way), Reply::Wait);
}

#[test]
fn record_of_a_later_version_cannot_be_adopted() {
    let why = Unreadable { field: "phase".into(), why: "unknown variant `Shared`".into(), later: true };
    let Reply::Refused(said) = repair(&why, &order(Kind::Adopt(Height(500)), 4)) else { panic!("not refused") };
    assert!(said.contains("upgrade this one") && said.contains("deletes the SigningIdentity"), "{said}");
}

/// The floor of an old order could be below what was signed since.
#[test]
fn adoption_counts_once_and_never_late() {
    let record = active();
    refused(Some(&record), Kind::Adopt(Height(500)), 3, "is outdated");
    refused(Some(&record), Kind::Adopt(Height(119)), 4, "up to height 120");
    let order = order(Kind::Adopt(Height(120)), 4);
    let Reply::Take(event) = fate(Some(&record), &order) else { panic!("not taken") };
    let adopted = step(&record, event);
    assert_eq!((adopted.term.epoch, adopted.floor), (Epoch(5), Height(120)));
    assert!(matches!(fate(Some(&adopted), &order), Reply::Done(_)));
    let late = Event::Adopted { above: Epoch(4), floor: Height(120), activation: Activation(9) };
    assert_eq!(step(&adopted, late), adopted);
}

#[test]
fn failover_order_is_valid_for_the_current_term_only() {
    let record = active();
    refused(Some(&record), Kind::Switch(None), 5, "no signing term 5 yet");
    refused(Some(&record), Kind::Switch(None), 3, "is outdated");
    let Reply::Take(event) = fate(Some(&record), &order(Kind::Switch(None), 4)) else { panic!("not taken") };
    let revoking = step(&record, event);
    assert_eq!(fate(Some(&revoking), &order(Kind::Switch(None), 4)), Reply::Wait);
}

#[test]
fn failover_order_is_done_when_a_member_signs() {
    let mut record = active();
    let was = |to: Option<&str>| {
        let order = order(Kind::Switch(to.map(Into::into)), 3);
        Order { accepted: true, ..order }
    };
    assert!(matches!(fate(Some(&record), &was(Some("a"))), Reply::Done(_)));
    assert!(matches!(fate(Some(&record), &was(None)), Reply::Done(_)));
    let Reply::Refused(why) = fate(Some(&record), &was(Some("b"))) else { panic!("a is not b") };
    assert!(why.contains("a signs instead"), "{why}");
    let Phase::Active(holder) = &mut record.phase else { panic!("not active") };
    holder.boot = None;
    assert_eq!(fate(Some(&record), &was(Some("a"))), Reply::Wait);
}

/// Whatever proof ended the term, its heights may have been signed.
#[test]
fn adoption_below_possible_signatures_is_refused() {
    for proof in [Proof::WindowFrozen, Proof::Asserted, Proof::SignerRefuses] {
        let fenced = Record { phase: Phase::Fenced(proof), ..active() };
        refused(Some(&fenced), Kind::Adopt(Height(119)), 4, "ended at height 120");
        assert!(matches!(fate(Some(&fenced), &order(Kind::Adopt(Height(120)), 4)), Reply::Take(_)));
    }
    let sealed = Record { sealed: Some(Height(115)), ..active() };
    refused(Some(&sealed), Kind::Adopt(Height(114)), 4, "up to height 115");
    let Reply::Take(event) = fate(Some(&sealed), &order(Kind::Adopt(Height(115)), 4)) else { panic!("refused") };
    assert_eq!(step(&sealed, event).floor, Height(115));
}

fn after(uid: &str, floor: u64) -> Kind {
    Kind::AdoptAfter { uid: uid.into(), floor: Height(floor) }
}

/// No block passes the ceiling, and the machine is gone: the floor is what its log shows, and no lower.
#[test]
fn adoption_after_a_stopped_pod_continues_above_its_last_height() {
    let revoking = step(&active(), Event::Wanted { epoch: Epoch(4) });
    let needed = Event::Found { proof: None, share: Share::Third, waited: u64::MAX };
    let blocked = step(&revoking, needed);
    assert!(matches!(blocked.phase, Phase::Revoking { blocked: Some(_), .. }));
    refused(Some(&blocked), Kind::Adopt(Height(105)), 4, "name it with --pod");
    for record in [&revoking, &blocked] {
        let Reply::Take(event) = fate(Some(record), &order(after("u1", 105), 4)) else { panic!("refused") };
        let adopted = step(record, event);
        assert_eq!((adopted.term.epoch, adopted.adopted, adopted.floor), (Epoch(5), Epoch(5), Height(105)));
        assert!(matches!(fate(Some(&adopted), &order(after("u1", 105), 4)), Reply::Done(_)));
    }
}

#[test]
fn confirmation_about_a_pod_is_valid_for_that_pod_and_term() {
    let active = active();
    let revoking = step(&active, Event::Wanted { epoch: Epoch(4) });
    refused(Some(&revoking), after("u2", 105), 4, "a (pod u1) signed up to");
    refused(Some(&revoking), after("u1", 99), 4, "lowest possible floor is 100");
    refused(Some(&revoking), after("u1", 105), 3, "is outdated");
    refused(Some(&revoking), after("u1", 105), 5, "no signing term 5 yet");
    refused(Some(&active), after("u1", 105), 4, "`mainstay failover` first");
    let released = step(&revoking, Event::Released { epoch: Epoch(4), uid: "u1".into() });
    refused(Some(&released), after("u1", 105), 4, "the term has ended");
    refused(None, after("u1", 105), 4, "no record");
    // `step` checks it, too.
    for (record, epoch, uid) in
        [(&active, 4, "u1"), (&revoking, 4, "u2"), (&revoking, 3, "u1"), (&released, 4, "u1")]
    {
        let (uid, floor, activation) = (uid.to_owned(), Height(105), Activation(9));
        let event = Event::AdoptedAfter { epoch: Epoch(epoch), uid, floor, activation };
        assert_eq!(step(record, event), *record);
    }
    let low =
        Event::AdoptedAfter { epoch: Epoch(4), uid: "u1".into(), floor: Height(9), activation: Activation(9) };
    assert_eq!(step(&revoking, low).floor, Height(100));
    // A seal counts more than what an operator has read.
    let sealed = Record { sealed: Some(Height(110)), ..revoking };
    refused(Some(&sealed), after("u1", 109), 4, "lowest possible floor is 110");
}

/// No floor keeps two commands apart.
#[test]
fn adoption_waits_for_the_end_of_a_signer_without_a_window() {
    let launcher = HandOver::Launcher(LaunchedSigner::Command, Timing { hold: 30_000, drift: 10, margin: 5_000 });
    for hand_over in [launcher, HandOver::Label, HandOver::Job] {
        let active = Record { hand_over, floor: Height(100), ceiling: Height(100), ..active() };
        let revoking = step(&active, Event::Wanted { epoch: Epoch(4) });
        for record in [&active, &revoking] {
            refused(Some(record), Kind::Adopt(Height(500)), 4, "not known to have stopped");
            refused(Some(record), after("u2", 500), 4, "is not its signer");
            for ended in
                [Record { sealed: Some(Height(100)), ..record.clone() }, Record { claims: 0, ..record.clone() }]
            {
                assert!(matches!(fate(Some(&ended), &order(Kind::Adopt(Height(500)), 4)), Reply::Take(_)));
            }
            let Reply::Take(event) = fate(Some(record), &order(after("u1", 500), 4)) else { panic!("refused") };
            assert_eq!(step(record, event).floor, Height(500));
        }
        let released = step(&revoking, Event::Released { epoch: Epoch(4), uid: "u1".into() });
        assert!(matches!(fate(Some(&released), &order(Kind::Adopt(Height(500)), 4)), Reply::Take(_)));
    }
}

#[test]
fn release_must_name_the_revoked_pod() {
    let record = active();
    refused(Some(&record), Kind::Release("u1".into()), 4, "no failover waits");
    let revoking = step(&record, Event::Wanted { epoch: Epoch(4) });
    refused(Some(&revoking), Kind::Release("u2".into()), 4, "a (pod u1) signed up to");
    let event = Event::Released { epoch: Epoch(4), uid: "u1".into() };
    assert_eq!(fate(Some(&revoking), &order(Kind::Release("u1".into()), 4)), Reply::Take(event));
}
