//! The step `failover`: when it is next, and what blocks it.

use mainstay_resources::{SeatStep, policy::Severity};

use super::{and, ask, step_of};
use crate::{
    facts::{
        GroupFacts::{
            self, Absent, Forbidden, Foreign, Moving, NoRecord, NoStandby, NotHolder, Ready, Shut, Unreadable,
        },
        NodeFacts, WorkloadFacts,
    },
    plan::{
        Decision, Guard, Step,
        ledger::{self, Ask, Claim},
        record::{Record, Replay},
        testing::*,
    },
    signal::{Server, Signal},
};

fn ready() -> GroupFacts {
    Ready { identity: "hub-1.k".into(), epoch: 4, automatic: true }
}

/// A validator with two members, whose restarts are used up.
fn signs() -> Given {
    facts().failover().restarted(2, MINUTE).found(ready())
}

impl Given {
    fn found(mut self, group: GroupFacts) -> Self {
        self.live.group = group;
        self
    }

    fn switched(self, failovers: i32, millis_ago: u64) -> Self {
        self.record(|record| (record.failovers, record.last_at) = (failovers, server_ago(millis_ago)))
    }

    fn on_a_lost_node(mut self) -> Self {
        self.live.node = NodeFacts::Unfit("node worker-1 is not ready".into());
        self
    }
}

#[test]
fn failover_follows_the_last_restart_and_precedes_an_alert() {
    assert_eq!(step_of(&facts().failover()), Some(Step::Restart));
    assert_eq!(step_of(&signs()), Some(Step::Failover), "no cooldown follows a restart that failed");
    assert_eq!(step_of(&signs().found(GroupFacts::Unread)), Some(Step::Failover), "the cache has no groups");
    assert_eq!(step_of(&signs().switched(1, MINUTE)), Some(Step::Page));
    assert_eq!(step_of(&signs().record(|record| record.exhausted = true)), Some(Step::Page));
}

#[test]
fn failover_helps_where_a_restart_cannot() {
    let fresh = || facts().failover().found(ready());
    for signal in [Signal::DiskUsedRatio, Signal::FatalExit, Signal::ClockOffset, Signal::SignerAnswers] {
        assert_eq!(step_of(&and(fresh(), signal)), Some(Step::Failover), "{signal:?}");
    }
    assert_eq!(step_of(&fresh().pod(|pod| pod.crash_loop = true)), Some(Step::Failover));
}

#[test]
fn problems_of_the_key_or_the_chain_block_a_failover() {
    let fresh = || facts().failover().found(ready());
    for signal in [Signal::Jailed, Signal::Tombstoned, Signal::BlockHash, Signal::AppHash] {
        let given = and(fresh(), signal);
        assert_eq!(given.holding(Step::Failover), [Guard::Cause], "{signal:?}");
        assert_eq!(step_of(&given), Some(Step::Page), "{signal:?}");
    }
    let forked = signs().with(|given| given.target.health.findings[0].severity = Severity::Quarantine);
    assert_eq!(step_of(&forked), Some(Step::Page), "its chain may be the right one");
}

#[test]
fn an_alert_is_sent_once_when_a_failover_cannot_help() {
    let groups = [
        Absent,
        Forbidden,
        Foreign("SigningIdentity hub-1.k is for cosmos/other".into()),
        NoRecord,
        Unreadable("status.floor: is negative".into()),
        Shut("the chain has punished this key".into()),
        Moving("SigningOrder x of ann is not over".into()),
        NotHolder("b".into()),
        NoStandby,
        Ready { identity: "hub-1.k".into(), epoch: 4, automatic: false },
    ];
    for group in groups {
        let given = signs().found(group.clone());
        assert_eq!(given.holding(Step::Failover), [Guard::Failover], "{group:?}");
        assert_eq!(step_of(&given), Some(Step::Page), "{group:?}");
        let reported = given.record(|record| record.paged = true);
        for _ in 0..3 {
            let refusal = reported.refusal();
            assert_eq!((refusal.step, refusal.guard), (Some(Step::Failover), Guard::Failover), "{group:?}");
        }
    }
}

#[test]
fn manual_failover_only_bypasses_automatic_false() {
    let by_hand = |group| signs().found(group).by_hand().holding(Step::Failover);
    assert_eq!(by_hand(Ready { identity: "hub-1.k".into(), epoch: 4, automatic: false }), []);
    assert_eq!(by_hand(NotHolder("b".into())), [Guard::Failover]);
    assert_eq!(by_hand(Shut(String::new())), [Guard::Failover]);
    assert_eq!(
        signs().by_hand().with(|given| given.chain.split = true).holding(Step::Failover),
        [Guard::Diverged],
        "a request bypasses no guard"
    );
}

/// On a lost Kubernetes node, the pod of a `StatefulSet` is neither restarted nor gone: it terminates forever.
#[test]
fn failover_is_next_when_the_kubernetes_node_is_lost() {
    let fresh = || facts().failover().found(ready()).on_a_lost_node();
    assert_eq!(step_of(&fresh()), Some(Step::Failover));
    assert_eq!(step_of(&fresh().pod(|pod| pod.terminating = true)), Some(Step::Failover));
    let ends = facts().failover().found(ready()).pod(|pod| pod.terminating = true);
    assert_eq!(
        ends.holding(Step::Failover),
        [Guard::Moved],
        "a pod that terminates normally ends its signing term"
    );
    // The cache has no Kubernetes nodes.
    let cached = facts().failover().pod(|pod| pod.terminating = true);
    assert_eq!(step_of(&cached), Some(Step::Failover));
    let twin = fresh().pod(|pod| pod.uid = "another".into());
    assert_eq!(twin.holding(Step::Failover), [Guard::Moved], "the group's controller handles a recreated pod");
}

#[test]
fn a_standby_on_a_lost_node_is_not_failed_over() {
    let standby =
        |seconds| facts().failover().found(NotHolder("b".into())).on_a_lost_node().unhealthy_for(seconds);
    let refusal = standby(599).refusal();
    assert_eq!((refusal.step, refusal.guard), (Some(Step::Restart), Guard::NodeUnfit));
}

/// A rollout that never ends, or a Kubernetes node or zone where everything is unhealthy, blocks a restart forever.
#[test]
fn failover_is_next_when_a_restart_is_blocked_for_now() {
    let fresh = || facts().failover().found(ready());
    let rolling = || fresh().with(|given| given.live.workload = WorkloadFacts::RollingOut("0 of 1".into()));
    let on_one_node = || {
        let here = |given: &mut Given| {
            (given.fleet.unhealthy_here, given.fleet.unhealthy, given.fleet.well_elsewhere) = (2, 2, 1);
        };
        fresh().with(here)
    };
    let held = [
        (Guard::Rollout, rolling()),
        (Guard::Rollout, rolling().pod(|pod| pod.crash_loop = true)),
        (Guard::Correlated, on_one_node()),
    ];
    for (guard, given) in held {
        assert!(given.holding(Step::Restart).contains(&guard));
        assert_eq!(step_of(&given), Some(Step::Failover), "{guard:?}");
        let standby = given.found(NotHolder("b".into())).refusal();
        assert_eq!((standby.step, standby.guard), (Some(Step::Restart), guard), "the restart stays due");
    }
}

#[test]
fn guards_that_protect_pods_do_not_block_a_failover() {
    let given = signs()
        .healthy_others(0)
        .on_a_lost_node()
        .with(|given| given.live.workload = WorkloadFacts::RollingOut("1 of 2".into()))
        .with(|given| (given.fleet.unhealthy_here, given.fleet.unhealthy, given.fleet.well_elsewhere) = (2, 2, 1));
    assert_eq!(given.holding(Step::Failover), []);
    let halted = signs().with(|given| given.chain.risen_at = ago(HOUR));
    assert_eq!(halted.holding(Step::Failover), [Guard::NetworkStalled], "another signer would not help");
    let young = signs().pod(|pod| pod.age = MINUTE);
    assert_eq!(young.holding(Step::Failover), []);
    assert_eq!(young.with(|given| given.policy.written.warm_up = true).holding(Step::Failover), [Guard::WarmUp]);
}

#[test]
fn failover_has_a_cooldown_and_a_budget() {
    let twice = |ago| {
        signs().with(|given| given.policy.escalation.failover.as_mut().unwrap().attempts = 2).switched(1, ago)
    };
    assert_eq!(twice(HOUR - 1).holding(Step::Failover), [Guard::Cooldown]);
    assert_eq!(twice(HOUR).holding(Step::Failover), []);
    let broke = |seconds| signs().budget(&[(0, HOUR)]).unhealthy_for(seconds);
    assert_eq!(broke(599).refusal().guard, Guard::Budget);
}

#[test]
fn failover_takes_and_returns_lock_and_budget() {
    let given = signs();
    let taken = ledger::take(&given.ledger, &ask(&given, Step::Failover, "r1", 3)).unwrap();
    assert_eq!(
        (taken.seats[0].step, taken.slots[0].failovers, taken.slots[0].restarts),
        (SeatStep::Failover, 1, 2)
    );
    assert!(taken.seats[0].step.disrupts());
    assert_eq!(taken.actions.len(), 1);
    assert_eq!(
        ledger::take(&taken, &ask(&given, Step::Failover, "r1", 3)).unwrap(),
        taken,
        "a repeated request takes nothing more"
    );
    let another = Ask { slot: "gaia-1", ..ask(&given, Step::Failover, "r2", 1) };
    assert_eq!(ledger::take(&taken, &another).unwrap_err().guard, Guard::MaxConcurrent);
    let restart = Ask { slot: "gaia-1", step: Step::Restart, ..ask(&given, Step::Failover, "r2", 1) };
    assert_eq!(ledger::take(&taken, &restart).unwrap_err().guard, Guard::MaxConcurrent);
    let asked = ask(&given, Step::Failover, "r1", 3);
    let undone = ledger::release(&taken, &asked.claim(), false, false);
    assert_eq!((undone.seats.len(), undone.actions.len(), undone.slots[0].failovers), (0, 0, 0));
    let done =
        ledger::release(&taken, &Claim { acted_at: Some(Server(SERVER + 5)), ..asked.claim() }, true, false);
    assert_eq!((done.seats.len(), done.actions[0].at, done.slots[0].failovers), (0, SERVER + 5, 1));
    assert_eq!(ledger::take(&done, &ask(&given, Step::Failover, "r2", 4)).unwrap_err().guard, Guard::Exhausted);
    assert_eq!(Claim::of(&taken.seats[0]).step, Step::Failover);
    let simulated = Ask { simulated: true, ..ask(&given, Step::Failover, "r1", 3) };
    let written = ledger::take(&given.ledger, &simulated).unwrap();
    let of = |ledger: &mainstay_resources::NetworkLedgerSpec| {
        ledger.slots.iter().find(|record| record.simulated).unwrap().failovers
    };
    assert_eq!((written.seats.len(), of(&written)), (0, 1));
    assert_eq!(of(&ledger::release(&written, &simulated.claim(), false, false)), 0);
}

#[test]
fn a_recorded_failover_can_be_replayed() {
    let Decision::Proposed(proposal) = signs().decide() else { panic!("it is due") };
    let record: Record = serde_json::from_str(&proposal.record).unwrap();
    assert_eq!(record.replay(), Replay::Same);
}

#[test]
fn client_that_refuses_to_sign_is_neither_restarted_nor_failed_over() {
    let refusal = Some("its slashing protection refuses to sign".to_owned());
    let given = facts().failover().found(ready()).with(|given| given.target.refusal_to_sign.clone_from(&refusal));
    assert_eq!([Step::Restart, Step::Failover].map(|step| given.holding(step)), [[Guard::Cause]; 2]);
}

#[test]
fn validator_that_is_close_to_jail_is_restarted_only_for_a_present_fault() {
    let close_to_jail = |keeps_fault: bool| {
        facts().with(|given| {
            let findings = &mut given.target.health.findings;
            let missing = crate::health::Finding {
                rule: "preset/missing".into(),
                signal: Some(crate::signal::Signal::MissedRatio),
                severity: mainstay_resources::policy::Severity::Quarantine,
                ..findings[0].clone()
            };
            findings.retain(|_| keeps_fault);
            findings.push(missing);
        })
    };
    assert_eq!(step_of(&close_to_jail(true)), Some(Step::Restart));
    assert_ne!(step_of(&close_to_jail(false)), Some(Step::Restart));
}
