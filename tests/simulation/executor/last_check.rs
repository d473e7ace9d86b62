//! The check between the announcement of an action and the action.

use mainstay_core::{
    plan::{Approval, Guard, Step},
    remediation::{Doubt, Effect, End, Event, Executor, LOOK_MAX_AGE, State},
    signal::Mono,
};
use mainstay_resources::Phase;

use super::{
    cluster::Cluster,
    scenario::{RESTART, Scenario},
};

fn checked(cluster: &Cluster) -> Executor {
    let (pod, _, simulated) = cluster.look();
    let looked = Event::Looked { pod, refused: None, simulated, approval: Approval::NotNeeded, now: cluster.now };
    let mut executor = Executor::resume(Phase::Acting, None, &End::of(Phase::Acting, "", None));
    executor.state = State::Checking { moved: 0, doubt: Doubt::None };
    executor.finish(&cluster.order(), looked, Mono(0));
    executor
}

#[test]
fn old_check_allows_no_action() {
    let cluster = Cluster::new(RESTART);
    let acts = |at| checked(&cluster).begin(&cluster.order(), Mono(at)).is_ok();
    assert_eq!((acts(LOOK_MAX_AGE), acts(LOOK_MAX_AGE + 1)), (true, false));
}

/// On a lost Kubernetes node, the pod of a `StatefulSet` terminates forever. A failover touches no pod.
#[test]
fn a_terminating_pod_does_not_block_a_failover() {
    let next = |step| {
        let mut cluster = Cluster::new(Scenario { step, ..RESTART });
        cluster.pod.terminating_since = Some(cluster.now);
        checked(&cluster).state
    };
    assert!(matches!(next(Step::Failover), State::Acting { .. }));
    for step in [Step::Restart, Step::Job] {
        assert!(matches!(next(step), State::Ending(End { phase: Phase::Superseded, .. })), "{step:?}");
    }
}

/// What a new leader does with an announced step, this many seconds after its creation.
fn after_takeover(step: Step, guard: Guard, seconds: i64) -> Effect {
    let cluster = Cluster::new(Scenario { step, ..RESTART });
    let (order, (pod, _, simulated)) = (cluster.order(), cluster.look());
    let (refused, now) = (Some((guard, String::new())), order.created_at + seconds * 1000);
    let mut executor = Executor::resume(Phase::Acting, None, &End::of(Phase::Acting, "", None));
    executor.finish(
        &order,
        Event::Looked { pod, refused, simulated, approval: Approval::NotNeeded, now },
        Mono(0),
    );
    executor.effect().clone()
}

#[test]
fn interrupted_restart_waits_for_the_observations_of_the_new_leader() {
    for guard in [Guard::Evidence, Guard::TelemetryLost, Guard::StaleCache, Guard::OldSchema, Guard::Moved] {
        assert!(matches!(after_takeover(Step::Restart, guard, 240), Effect::Later(_)), "{guard:?}");
    }
    // The pod does not show whether a job or an order exists.
    for (step, guard, seconds) in [
        (Step::Restart, Guard::Evidence, 241),
        (Step::Restart, Guard::EmergencyStop, 20),
        (Step::Restart, Guard::Request, 20),
        (Step::Job, Guard::Evidence, 20),
        (Step::Failover, Guard::Failover, 20),
    ] {
        let next = after_takeover(step, guard, seconds);
        assert!(matches!(next, Effect::Write(entry) if entry.phase == Phase::Verifying), "{step:?} {guard:?}");
    }
}
