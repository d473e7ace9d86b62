//! Mode `Approve`: which approvals count, and for how long.

use mainstay_resources::policy::Mode;

use crate::{
    plan::{APPROVAL_AT_MOST, Approval, ApprovalRecord, Asked, Guard, Step, approval, testing::*},
    signal::Server,
};

fn asks() -> Given {
    facts().mode(Mode::Approve)
}

fn said(given: &Given, step: Step, by: &[(&str, u64)]) -> Approval {
    let rules = ["preset/stalled".to_owned()];
    said_of(given, &Asked { step, generation: 1, rules: &rules, requested_by: "mainstay" }, by)
}

fn said_of(given: &Given, asked: &Asked<'_>, by: &[(&str, u64)]) -> Approval {
    let word = |(who, ago): &(&str, u64)| ApprovalRecord {
        approver: (*who).into(),
        at: Server(server_ago(*ago)),
        yes: !who.starts_with("not "),
    };
    approval(&given.as_facts(), asked, &by.iter().map(word).collect::<Vec<_>>())
}

#[test]
fn mode_approve_proposes_real_steps() {
    let given = asks();
    assert!(!given.as_facts().simulated());
    given.is_restarted();
}

#[test]
fn only_steps_that_change_a_pod_need_approval() {
    for step in [Step::Reroute, Step::Restart, Step::Job, Step::Failover] {
        assert!(matches!(said(&asks(), step, &[]), Approval::Wanted(_)), "{step:?}");
    }
    for step in [Step::Rejoin, Step::Page] {
        assert_eq!(said(&asks(), step, &[]), Approval::NotNeeded, "{step:?}");
    }
    assert_eq!(said(&facts(), Step::Restart, &[]), Approval::NotNeeded);
}

#[test]
fn an_approver_counts_once_and_approvals_expire() {
    let two = asks().with(|given| given.policy.limits.approvals = 2);
    assert_eq!(said(&asks(), Step::Restart, &[("ann", 0)]), Approval::Given);
    assert_eq!(said(&two, Step::Restart, &[("ann", 0), ("ben", MINUTE)]), Approval::Given);
    for few in [&[("ann", 0), ("ann", MINUTE)][..], &[("ann", 0), ("ben", APPROVAL_AT_MOST)]] {
        let Approval::Wanted(so_far) = said(&two, Step::Restart, few) else { panic!("{few:?}") };
        assert_eq!(so_far, "1 of 2 approvals given, by ann");
    }
}

#[test]
fn one_rejection_is_enough() {
    let Approval::Rejected(why) = said(&asks(), Step::Restart, &[("ann", 0), ("not ben", 0)]) else { panic!() };
    assert_eq!(why, "rejected by not ben");
}

#[test]
fn requesters_cannot_approve_their_own_request() {
    let given = asks().by_hand();
    let asked = Asked { step: Step::Restart, generation: 1, rules: &[], requested_by: "ann" };
    assert!(matches!(said_of(&given, &asked, &[("ann", 0)]), Approval::Wanted(_)));
    assert_eq!(said_of(&given, &asked, &[("ann", 0), ("ben", 0)]), Approval::Given);
}

#[test]
fn approvals_are_void_when_the_policy_or_the_rules_changed() {
    let rules = ["preset/stalled".to_owned()];
    let asked = Asked { step: Step::Restart, generation: 1, rules: &rules, requested_by: "mainstay" };
    let given = asks();
    let yes = [("ann", 0)];
    assert_eq!(said_of(&given, &asked, &yes), Approval::Given);
    let edited = given.clone().with(|given| given.policy.generation = 2);
    assert!(matches!(said_of(&edited, &asked, &yes), Approval::Void(_)));
    let other = given.with(|given| given.target.health.findings[0].rule = "preset/silent".into());
    assert!(matches!(said_of(&other, &asked, &yes), Approval::Void(_)));
}

#[test]
fn mode_approve_blocks_steps_without_admission_control() {
    let open = asks().with(|given| given.own.approvals_guarded = false);
    open.is_held_by(Guard::Approval);
    facts().with(|given| given.own.approvals_guarded = false).is_restarted();
}

#[test]
fn approvals_outlast_a_further_rule() {
    let worse = asks().with(|given| {
        let findings = &mut given.target.health.findings;
        findings.push(crate::health::Finding { rule: "preset/behind".into(), ..findings[0].clone() });
    });
    assert_eq!(said(&worse, Step::Restart, &[("ann", 0)]), Approval::Given);
}
