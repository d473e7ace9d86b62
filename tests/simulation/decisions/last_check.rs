//! The check between the announcement of an action and the action.

use mainstay_core::{
    plan::{Approval, Guard},
    remediation::{Doubt, Effect, End, Event, Executor, LOOK_MAX_AGE, State},
    signal::Mono,
};
use mainstay_resources::Phase;

use super::{
    story::{PLAIN, Story, What},
    world::World,
};

fn checked(world: &World) -> Executor {
    let (pod, _, simulated) = world.look();
    let looked = Event::Looked { pod, refused: None, simulated, approval: Approval::NotNeeded, now: world.now };
    let mut executor = Executor::resume(Phase::Acting, None, &End::of(Phase::Acting, "", None));
    executor.state = State::Checking { moved: 0, doubt: Doubt::None };
    executor.finish(&world.order(), looked, Mono(0));
    executor
}

#[test]
fn old_check_allows_no_action() {
    let world = World::new(PLAIN);
    let acts = |at| checked(&world).begin(&world.order(), Mono(at)).is_ok();
    assert_eq!((acts(LOOK_MAX_AGE), acts(LOOK_MAX_AGE + 1)), (true, false));
}

/// On a lost Kubernetes node, the pod of a `StatefulSet` terminates forever. A failover touches no pod.
#[test]
fn a_terminating_pod_does_not_block_a_failover() {
    let next = |what| {
        let mut world = World::new(Story { what, ..PLAIN });
        world.pod.going_since = Some(world.now);
        checked(&world).state
    };
    assert!(matches!(next(What::Failover), State::Acting { .. }));
    for what in [What::Restart, What::Job] {
        assert!(matches!(next(what), State::Ending(End { phase: Phase::Superseded, .. })), "{what:?}");
    }
}

/// What a new leader does with an announced step, this many seconds after its creation.
fn after_takeover(what: What, guard: Guard, seconds: i64) -> Effect {
    let world = World::new(Story { what, ..PLAIN });
    let (order, (pod, _, simulated)) = (world.order(), world.look());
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
        assert!(matches!(after_takeover(What::Restart, guard, 240), Effect::Later(_)), "{guard:?}");
    }
    // The pod does not show whether a job or an order exists.
    for (what, guard, seconds) in [
        (What::Restart, Guard::Evidence, 241),
        (What::Restart, Guard::EmergencyStop, 20),
        (What::Restart, Guard::Request, 20),
        (What::Job, Guard::Evidence, 20),
        (What::Failover, Guard::Failover, 20),
    ] {
        let next = after_takeover(what, guard, seconds);
        assert!(matches!(next, Effect::Write(entry) if entry.phase == Phase::Verifying), "{what:?} {guard:?}");
    }
}
