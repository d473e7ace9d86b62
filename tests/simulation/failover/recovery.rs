//! Shows from any state that signing can resume, by carrying it out.

use mainstay_signing::{
    Event, Height, Phase, Share,
    signing::{Ask, Content, Hrs, Step},
    step,
};

use crate::failover::{
    system::System,
    world::{Scope, World},
};

/// Whether a member signs after one operator process, a new process of the second member and, where needed, an operator have
/// acted without further faults: the term ends, the next one is given to that member, claimed, raised and used.
pub fn signing_resumes(system: &System, world: &World) -> bool {
    let scope = Scope { writes: 0, slow_operators: false, ..system.scope };
    let system = System { scope, ..system.clone() };
    let mut world = world.clone();
    world.writes.clear();
    // Only an adoption ends a lockout, or enables a punished key.
    if world.record.shut.is_some() || world.disks[1].locked_out.is_some() {
        let (above, floor, activation) = (world.term().epoch, world.record.bound(), world.draw(0));
        world.record = step(&world.record, Event::Adopted { above, floor, activation });
    }
    // If the chain needs the key, an operator has to say what the former pod has signed.
    let share = if scope.shares { Share::Third } else { Share::Small };
    for _ in 0..4 {
        let event = match &world.record.phase {
            Phase::Active(_) => Event::Wanted { epoch: world.term().epoch },
            Phase::Revoking { holder, blocked: Some(_) } => Event::AdoptedAfter {
                epoch: world.term().epoch,
                uid: holder.pod.uid.clone(),
                floor: world.signed_last(&scope),
                activation: world.draw(0),
            },
            Phase::Revoking { .. } => Event::Found { proof: None, share, waited: u64::MAX },
            Phase::Fenced(_) => Event::Offered {
                pod: world.pods[1].clone(),
                activation: world.draw(1),
                hand_over: World::hand_over(),
            },
        };
        world.record = step(&world.record, event);
        if matches!(world.record.phase, Phase::Active(_)) {
            break;
        }
    }
    let before = world.processes.len();
    if system.boot(&mut world).is_none() || world.processes.len() == before {
        return false;
    }
    let (fresh, next) = (before, Height(world.record.floor.0 + 1));
    for _ in 0..3 {
        if system.sees(&mut world, fresh, next).is_none() {
            return false;
        }
    }
    let ask = Ask {
        at: Hrs { height: next, round: 0, step: Step::Prevote },
        content: Content { what: [0; 32], when: 0 },
    };
    let (_, signs) = system.mistake.decides(&world.processes[fresh].gate, &ask, &scope.limits());
    signs && !world.wrongs.backwards
}
