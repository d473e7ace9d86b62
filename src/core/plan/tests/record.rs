//! Decisions are recorded so that they can be repeated.

use mainstay_resources::{
    HealthyShare,
    policy::{Mode, Severity},
};
use proptest::prelude::*;

use crate::{
    plan::{
        Decision, Facts, RecordedEvidence, Step, propose,
        record::{Record, Replay, narrowed},
        testing::{Given, HOUR, MINUTE, SECOND, SLOT, facts, server_ago},
    },
    pod::{Place, Rotation, ServiceFacts, Services, Switch},
    signal::Signal,
};

fn written(given: &Given) -> Option<Record> {
    match given.decide() {
        Decision::Proposed(proposal) => Some(serde_json::from_str(&proposal.record).expect("a whole record")),
        Decision::Nothing | Decision::Refused(_) => None,
    }
}

#[test]
fn a_replay_gives_the_same_decision() {
    let record = written(&facts()).expect("a proposal");
    assert_eq!(record.replay(), Replay::Same);
    let text = serde_json::to_string(&record).unwrap();
    let again = written(&Given { policy: record.policy.clone(), ledger: record.ledger.clone(), ..facts() });
    assert_eq!(again.map(|again| serde_json::to_string(&again).unwrap().len()), Some(text.len()));
}

#[test]
fn a_recorded_alert_says_what_blocks_the_repairs() {
    let decision = |given: &Given| serde_json::to_string(&written(given).expect("a proposal")).unwrap();
    let restart = RecordedEvidence::of(&decision(&facts()));
    assert_eq!(
        restart.list_details(),
        ["preset/stalled: head stuck at 81204 while the network advanced to 81310"]
    );
    assert_eq!(restart.blocked, []);
    let attempts = facts().policy.escalation.restart.unwrap().attempts;
    let page = RecordedEvidence::of(&decision(&facts().restarted(attempts.cast_signed(), HOUR)));
    assert!(matches!(&page.blocked[..], [(Step::Restart, why)] if why.contains("used up")), "{page:?}");
    assert_eq!(RecordedEvidence::of("{}"), RecordedEvidence::default());
}

#[test]
fn a_replay_names_what_differs() {
    let record = written(&facts()).expect("a proposal");
    let differs = |change: fn(&mut Record)| {
        let mut changed = record.clone();
        change(&mut changed);
        let Replay::Differs(why) = changed.replay() else { panic!("the replay does not differ") };
        why
    };
    assert!(differs(|record| record.policy.limits.pause = vec!["release".into()]).contains("Paused"));
    assert!(differs(|record| record.policy.escalation.restart = None).contains("would be page"));
    assert!(differs(|record| record.target.health.findings.clear()).contains("no step"));
    let then = |record: &mut Record| {
        record.guards[0].held = crate::facts::Blocked { why: "x".into(), until: None }.into();
    };
    assert!(differs(then).contains("guard EmergencyStop has changed"));
}

#[test]
fn long_sentences_are_cut_and_the_replay_stays_the_same() {
    let given = facts().with(|given| {
        let mut finding = given.target.health.findings[0].clone();
        finding.evidence = "é".repeat(9_000);
        given.target.health.findings = vec![finding.clone(); 3];
        finding.severity = Severity::Warning;
        given.target.health.findings.extend(vec![finding; 60]);
    });
    let record = written(&given).expect("a record");
    assert_eq!(record.replay(), Replay::Same);
}

/// The warning alone blocks the restart of a node with a full disk.
#[test]
fn a_warning_that_blocks_a_restart_is_not_cut() {
    let given = facts().job().with(|given| {
        let mut finding = given.target.health.findings[0].clone();
        finding.severity = Severity::Warning;
        finding.evidence = "x".repeat(64);
        given.target.health.findings.extend(vec![finding.clone(); 60]);
        finding.signal = Some(Signal::DiskUsedRatio);
        given.target.health.findings.push(finding);
    });
    let record = written(&given).expect("a record");
    assert_eq!((record.step, record.replay()), (Step::Job, Replay::Same));
}

#[test]
fn a_record_that_is_too_long_stays_empty() {
    let crowded = facts().with(|given| {
        given.joined = vec![
            crate::facts::JoinedFacts {
                network: "x".repeat(200),
                known: true,
                moves: true,
                has_halted: false,
                healing: false
            };
            100
        ];
    });
    let Decision::Proposed(proposal) = crowded.decide() else { panic!("a restart is due") };
    assert_eq!(proposal.record, "");
}

prop_compose! {
    /// Random situations; in most of them some guard blocks a step.
    fn situations()(
        seats in proptest::collection::vec((0..3_usize, 0..3_usize, 0..4_usize), 0..3),
        actions in proptest::collection::vec((0..48_u64, any::<bool>(), any::<bool>()), 0..5),
        restarts in 0..3_i32, last in 0..30_u64, paged: bool,
        mode in prop_oneof![3 => Just(Mode::Enforce), 1 => Just(Mode::DryRun), 1 => Just(Mode::Observe)],
        place in prop_oneof![Just(Place::Nowhere), Just(Place::In), Just(Place::Out)],
        since in 0..120_u64, others in 0..3_u32, read: bool, gate: bool, pause: bool, hand: bool,
        healthy in 0..3_u32, quarantine: bool, well: bool,
    ) -> Given {
        let given = facts().mode(mode).healthy_others(healthy).min_healthy(HealthyShare::Count(1));
        let mut given = if hand { given.by_hand() } else { given };
        for (namespace, policy, slot) in seats {
            let (namespace, policy) = (["cosmos", "osmosis", "x"][namespace], ["policy-1", "p2", "p3"][policy]);
            given = given.lock(namespace, policy, [SLOT, "gaia-1", "gaia-2", "gaia-3"][slot]);
        }
        for (hours, simulated, mine) in actions {
            given = given.acted(hours * HOUR / 2, simulated);
            if !mine {
                given.ledger.actions.last_mut().expect("one").policy = "p2".into();
            }
        }
        given = given.record(|record| {
            (record.restarts, record.paged) = (restarts, paged);
            record.last_at = server_ago(last * MINUTE);
        });
        let services = if read {
            Services::Read(vec![ServiceFacts { name: "rpc".into(), serves: true, others }])
        } else {
            Services::Unread
        };
        let switch = if gate { Switch::Gate } else { Switch::Label };
        let rotation = Rotation { switch, place, by: "policy-1".into(), since: since * SECOND, services, is_owned_by_label: false, fails_its_probe: false };
        given = given.pod(|pod| pod.rotation = rotation);
        if pause {
            given.policy.limits.pause = vec!["release".into()];
        }
        if quarantine {
            given.target.health.findings[0].severity = Severity::Quarantine;
        }
        if well { given.health(crate::health::HealthState::Healthy) } else { given }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2000, failure_persistence: None, ..ProptestConfig::default() })]

    /// In every situation the relevant part of the ledger leads to the same decision as the whole, and so does a replay.
    #[test]
    fn narrowed_ledger_and_replay_give_the_same_decision(given in situations()) {
        let whole = given.as_facts();
        let part = narrowed(&whole);
        let reported = |decision: Decision| match decision {
            Decision::Proposed(proposal) => format!("{:?} {:?}", proposal.step, proposal.rules),
            Decision::Refused(refusal) => format!("{refusal:?}"),
            Decision::Nothing => String::new(),
        };
        prop_assert_eq!(reported(propose(&Facts { ledger: &part, ..whole.clone() })), reported(propose(&whole)));
        if let Some(record) = written(&given) {
            prop_assert_eq!(record.replay(), Replay::Same);
            let later = serde_json::to_string(&record).unwrap();
            let read: Record = serde_json::from_str(&later).unwrap();
            prop_assert_eq!(read, record);
        }
    }
}

#[test]
fn page_of_an_earlier_version_about_a_blocked_restart_replays() {
    let blocked = |seconds| facts().budget(&[(0, HOUR)]).unhealthy_for(seconds);
    let replay = |seconds| {
        let given = blocked(seconds);
        let (facts, page) = (given.as_facts(), crate::plan::Step::Page);
        let text = crate::plan::record::write_down(&facts, page, &crate::plan::all(&facts, page));
        serde_json::from_str::<Record>(&text).unwrap().replay()
    };
    assert_eq!(replay(600), Replay::Same);
    assert_ne!(replay(599), Replay::Same);
}
