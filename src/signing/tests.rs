use std::sync::Arc;

use super::*;

fn pod(uid: &str) -> Arc<Pod> {
    Arc::new(Pod { member: "val-0".into(), uid: uid.into(), node: "n1".into() })
}

fn offer(uid: &str, hand_over: HandOver) -> Event {
    Event::Offered { pod: pod(uid), activation: Activation(7), hand_over }
}

/// A signing term that may sign up to 20, with an unknown last signature.
fn active(hand_over: HandOver) -> Record {
    let mut record = step(&Record::adopted(Epoch(0), Activation(1), Height(10)), offer("u1", hand_over));
    (record.ceiling, record.claims) = (Height(20), 1);
    record
}

fn revoking(hand_over: HandOver) -> Record {
    step(&active(hand_over), Event::Wanted { epoch: Epoch(1) })
}

fn found(proof: Option<Proof>, share: Share, waited: u64) -> Event {
    Event::Found { proof, share, waited }
}

const LAUNCHER: HandOver =
    HandOver::Launcher(LaunchedSigner::Command, Timing { hold: 10_000, drift: 0, margin: 1_000 });

#[test]
fn next_term_owns_the_heights_above_the_frozen_ceiling() {
    let fenced = step(&revoking(HandOver::Gate), found(None, Share::Small, 60_000));
    assert_eq!(fenced.phase, Phase::Fenced(Proof::WindowFrozen));
    let next = step(&fenced, offer("u2", HandOver::Gate));
    assert_eq!((next.term.epoch, next.floor, next.ceiling), (Epoch(2), Height(20), Height(20)));
}

#[test]
fn seal_frees_the_rest_of_the_window_at_once() {
    let mut record = revoking(HandOver::Gate);
    record.sealed = Some(Height(12));
    let fenced = step(&record, found(None, Share::Third, 0));
    assert_eq!(fenced.phase, Phase::Fenced(Proof::SignerRefuses));
    assert_eq!(step(&fenced, offer("u2", HandOver::Gate)).floor, Height(12));
}

#[test]
fn seal_below_the_floor_counts_as_the_floor() {
    let record = Record { sealed: Some(Height(3)), ..active(HandOver::Gate) };
    assert_eq!(record.bound(), Height(10));
}

#[test]
fn revoked_signer_has_time_to_seal() {
    let record = revoking(HandOver::Gate);
    assert_eq!(step(&record, found(None, Share::Small, 9_999)), record);
}

#[test]
fn chain_that_needs_the_key_waits_for_a_seal_or_an_operator() {
    for share in [Share::Third, Share::Unknown] {
        let blocked = step(&revoking(HandOver::Gate), found(None, share, 60_000));
        assert!(matches!(blocked.phase, Phase::Revoking { blocked: Some(Missing::ChainNeedsUs), .. }));
        let released = Event::Released { epoch: Epoch(1), uid: "u1".into() };
        assert_eq!(step(&blocked, released).phase, Phase::Fenced(Proof::Asserted));
    }
}

#[test]
fn release_is_valid_for_one_term_and_pod() {
    let record = revoking(LAUNCHER);
    for (epoch, uid) in [(0, "u1"), (2, "u1"), (1, "u2")] {
        let event = Event::Released { epoch: Epoch(epoch), uid: uid.into() };
        assert_eq!(step(&record, event), record);
    }
}

#[test]
fn launcher_needs_both_proof_about_its_pod_and_the_wait() {
    let record = revoking(LAUNCHER);
    let ends = |proof, waited| step(&record, found(Some(proof), Share::Small, waited)).phase;
    let is_fenced = |phase: &Phase| matches!(phase, Phase::Fenced(_));
    assert!(is_fenced(&ends(Proof::KubeletConfirmed(pod("u1")), 11_000)));
    assert!(is_fenced(&ends(Proof::NodeOff(pod("u1")), 11_000)));
    assert!(!is_fenced(&ends(Proof::KubeletConfirmed(pod("u1")), 10_999)));
    assert!(!is_fenced(&ends(Proof::KubeletConfirmed(pod("twin")), 60_000)));
    assert!(!is_fenced(&ends(Proof::WindowFrozen, 60_000)));
    assert!(!is_fenced(&ends(Proof::SignerRefuses, 60_000)));
    let blocked = step(&record, found(None, Share::Small, 60_000));
    assert!(matches!(blocked.phase, Phase::Revoking { blocked: Some(Missing::Proof), .. }));
}

#[test]
fn revoking_ends_only_by_proof() {
    let record = revoking(HandOver::Gate);
    for event in [Event::Wanted { epoch: Epoch(1) }, offer("u1", HandOver::Gate)] {
        assert_eq!(step(&record, event), record);
    }
}

#[test]
fn order_for_another_term_changes_nothing() {
    let record = active(HandOver::Gate);
    for epoch in [0, 2] {
        assert_eq!(step(&record, Event::Wanted { epoch: Epoch(epoch) }), record);
    }
}

#[test]
fn punished_key_is_not_activated_until_it_is_adopted() {
    let fenced = step(&revoking(HandOver::Gate), found(None, Share::Small, 60_000));
    let slashed = step(&fenced, Event::Shut(Shut::Punished));
    assert_eq!(step(&slashed, offer("u2", HandOver::Gate)), slashed);
    let adopted = Event::Adopted { above: Epoch(9), floor: Height(500), activation: Activation(3) };
    let adopted = step(&slashed, adopted);
    assert_eq!((adopted.term.epoch, adopted.adopted, adopted.floor), (Epoch(10), Epoch(10), Height(500)));
    assert_eq!(step(&adopted, offer("u2", HandOver::Gate)).floor, Height(500));
}

#[test]
fn last_term_has_no_successor() {
    let record = Record::adopted(Epoch(u64::MAX), Activation(1), Height(1));
    assert_eq!(step(&record, offer("u2", HandOver::Gate)), record);
}

#[test]
fn external_signer_is_fenced_once_it_has_no_endpoint() {
    let record = revoking(HandOver::Label);
    for proof in [None, Some(Proof::KubeletConfirmed(pod("u1"))), Some(Proof::Asserted)] {
        assert_eq!(step(&record, found(proof, Share::Third, 900_000)), record, "it still has its endpoint");
    }
    let fenced = step(&record, found(Some(Proof::SignerRefuses), Share::Third, 0));
    assert_eq!(fenced.phase, Phase::Fenced(Proof::SignerRefuses));
    // This proof does not apply to a remote signer of Mainstay.
    assert_eq!(step(&revoking(HandOver::Gate), found(Some(Proof::SignerRefuses), Share::Third, 0)).sealed, None);
    assert_eq!(step(&fenced, offer("u2", HandOver::Gate)), fenced);
    assert_eq!(step(&fenced, offer("u2", HandOver::Label)).term.epoch, Epoch(2));
}

#[test]
fn handover_changes_its_kind_only_by_an_adoption() {
    let ways = [HandOver::Gate, LAUNCHER, HandOver::Label, HandOver::Job];
    for former in ways {
        let released = Event::Released { epoch: Epoch(1), uid: "u1".into() };
        let fenced = step(&revoking(former), released);
        for next in ways {
            assert_eq!(step(&fenced, offer("u2", next)) != fenced, former == next, "{former:?} {next:?}");
        }
        let word = Event::Adopted { above: Epoch(1), floor: Height(500), activation: Activation(9) };
        let adopted = step(&fenced, word);
        for next in ways {
            assert_eq!(step(&adopted, offer("u2", next)).hand_over, next);
        }
    }
    let other = HandOver::Launcher(LaunchedSigner::Command, Timing { hold: 20_000, drift: 0, margin: 1_000 });
    let released = Event::Released { epoch: Epoch(1), uid: "u1".into() };
    assert_eq!(step(&step(&revoking(LAUNCHER), released), offer("u2", other)).hand_over, other);
}

#[test]
fn job_handover_accepts_only_the_success_of_the_job() {
    let record = revoking(HandOver::Job);
    for proof in [None, Some(Proof::SignerRefuses), Some(Proof::NodeOff(pod("u1")))] {
        assert_eq!(step(&record, found(proof, Share::Small, 900_000)), record);
    }
    let blocked = step(&record, Event::Unproven { epoch: Epoch(1) });
    let Phase::Revoking { blocked: Some(Missing::Proof), .. } = blocked.phase else { panic!("{blocked:?}") };
    assert_eq!(step(&record, Event::Unproven { epoch: Epoch(2) }), record, "of another term");
    assert!(matches!(
        step(&revoking(LAUNCHER), Event::Unproven { epoch: Epoch(1) }).phase,
        Phase::Revoking { blocked: None, .. }
    ));
    // Late, but true.
    let fenced = step(&blocked, found(Some(Proof::JobSucceeded), Share::Unknown, 0));
    assert_eq!(fenced.phase, Phase::Fenced(Proof::JobSucceeded));
    // No other kind of handover accepts it.
    for other in [HandOver::Gate, LAUNCHER, HandOver::Label] {
        let record = revoking(other);
        let next = step(&record, found(Some(Proof::JobSucceeded), Share::Third, 900_000));
        assert!(!matches!(next.phase, Phase::Fenced(_)), "{other:?}");
    }
}

#[test]
fn signer_without_a_claiming_process_is_marked_as_working() {
    let begun = Event::Begun { epoch: Epoch(1) };
    for (way, claims) in [(HandOver::Label, 1), (HandOver::Job, 1), (HandOver::Gate, 0), (LAUNCHER, 0)] {
        let active = step(&Record::adopted(Epoch(0), Activation(1), Height(10)), offer("u1", way));
        assert_eq!(step(&active, Event::Begun { epoch: Epoch(0) }), active);
        let next = step(&active, begun.clone());
        assert_eq!((next.claims, next.holder().unwrap().boot.is_some()), (claims, claims == 1), "{way:?}");
        assert!(next.progress() >= active.progress());
        assert_eq!(step(&next, begun.clone()), next);
    }
}

/// What val-0 hands over at the end of a term.
fn memory(epoch: u64) -> Carried {
    Carried { epoch: Epoch(epoch), member: "val-0".into(), files: vec![("tower".into(), vec![1])] }
}

#[test]
fn handed_over_files_count_for_the_next_term_only() {
    let mut record = revoking(LAUNCHER);
    (record.sealed, record.carried) = (Some(Height(10)), Some(Arc::new(memory(1))));
    let fenced = step(&record, found(None, Share::Small, 0));
    let next = step(&fenced, offer("u2", LAUNCHER));
    assert_eq!(next.inherited(), Some(&memory(1)));

    // If no process claims the term, what it received is handed over.
    let wanted = Event::Wanted { epoch: Epoch(2) };
    let fenced = step(&step(&next, wanted.clone()), found(None, Share::Small, 0));
    assert_eq!(fenced.carried.as_deref(), Some(&memory(2)));
    assert_eq!(step(&fenced, offer("u3", LAUNCHER)).inherited(), Some(&memory(2)));

    // After a seal without files the old ones are outdated.
    let sealed = Record { claims: 1, sealed: Some(Height(10)), ..next.clone() };
    let fenced = step(&step(&sealed, wanted), found(None, Share::Small, 0));
    let next = step(&fenced, offer("u3", LAUNCHER));
    assert_eq!((next.inherited(), next.passed_on()), (None, None));
}

#[test]
fn without_a_seal_only_the_last_member_has_the_files() {
    let mut record = revoking(LAUNCHER);
    record.carried = Some(Arc::new(memory(0)));
    let only = Carried { files: Vec::new(), ..memory(1) };
    let proof = Proof::KubeletConfirmed(pod("u1"));
    let fenced = step(&record, found(Some(proof), Share::Small, u64::MAX));
    assert_eq!(fenced.carried.as_deref(), Some(&only));
    assert_eq!(step(&fenced, offer("u2", LAUNCHER)).inherited(), Some(&only));
    let released = step(&record, Event::Released { epoch: Epoch(1), uid: "u1".into() });
    assert_eq!(released.carried.as_deref(), Some(&only));
    // An adoption hands nothing over, nor does another kind of handover.
    let adopted = Event::Adopted { above: Epoch(1), floor: Height(30), activation: Activation(9) };
    assert_eq!(step(&record, adopted).carried, None);
    let gated = Record { hand_over: HandOver::Gate, ..record };
    assert_eq!(step(&gated, found(None, Share::Small, 60_000)).carried, None);
}

mod renewal {
    use super::*;
    use crate::{
        candidates::Candidate,
        renewal::{Renewal, RenewalOffer, TrustedValidators},
        status::State,
    };

    fn offer(heights: u64, verified_from: Option<Height>) -> RenewalOffer {
        let trusted = TrustedValidators { height: Height(7), validators: [].into() };
        RenewalOffer { renewal: Renewal { heights, trusted }, verified_from }
    }

    /// A term that commits renew, whose signer runs.
    fn observe() -> Observed {
        let record = Record { claims: 1, ..step(&active(HandOver::Gate), Event::Renewable(offer(4, None))) };
        let members = vec![Candidate { pod: record.holder().unwrap().pod.clone(), rank: Ok(0) }];
        let holder = HolderPod::Running { waiting: String::new() };
        Observed { record: Ok(Some(record)), members, holder, ..Observed::default() }
    }

    fn write(seen: &mut Observed) -> Record {
        let Next::Write(record) = decide(seen).next else { panic!("no write: {:?}", decide(seen)) };
        seen.record = Ok(Some(record.clone()));
        record
    }

    #[test]
    fn term_whose_commits_cannot_be_verified_is_followed_by_one_that_goes_by_its_window() {
        let mut seen =
            Observed { is_renewal_unverifiable: true, renewal: Some(offer(0, Some(Height(7)))), ..observe() };
        let revoked = write(&mut seen);
        seen.record = Ok(Some(Record { sealed: Some(revoked.ceiling), ..revoked }));
        write(&mut seen);
        let next = Record { claims: 1, ..write(&mut seen) };
        assert_eq!((next.renewed_heights(), next.trusted_height()), (0, Some(Height(7))));
        seen.record = Ok(Some(next));
        assert!(matches!(decide(&seen).next, Next::Wait(_)));
    }

    #[test]
    fn failover_that_waits_for_a_signer_which_signs_on_is_not_calm() {
        let mut seen = Observed { commits: RecentCommits::Signed, ..observe() };
        let record = seen.record.clone().unwrap().unwrap();
        seen.record = Ok(Some(step(&record, Event::Wanted { epoch: record.term.epoch })));
        let Next::Wait(status) = decide(&seen).next else { panic!("a write") };
        assert!(status.state == State::SignsOn && !status.state.is_calm());
    }
}
