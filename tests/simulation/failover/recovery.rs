//! Shows from any state that signing can resume, by carrying it out.

use mainstay_signing::{
    Event, Height, Phase, Share,
    renewal::Absence,
    signing::{Ask, Content, Hrs, Step},
    step,
};

use crate::failover::{
    state::{ModelState, Scope},
    system::System,
};

/// Whether a member signs after one operator process, a new process of the second member and, where needed, an operator have
/// acted without further faults: the term ends, the next one is given to that member, claimed, raised and used.
pub fn signing_resumes(system: &System, state: &ModelState) -> bool {
    let scope = Scope { writes: 0, slow_operators: false, ..system.scope };
    let system = System { scope, ..system.clone() };
    let mut state = state.clone();
    state.writes.clear();
    // Only an adoption ends a lockout, or enables a punished key.
    if state.record.shut.is_some() || state.disks[1].locked_out.is_some() {
        let (above, floor, activation) = (state.term().epoch, state.record.bound(), state.draw(0));
        state.record = step(&state.record, Event::Adopted { above, floor, activation });
    }
    // If the chain needs the key, an operator has to say what the former pod has signed.
    let share = if scope.shares { Share::Third } else { Share::Small };
    for _ in 0..4 {
        let event = match &state.record.phase {
            Phase::Active(_) => Event::Wanted { epoch: state.term().epoch },
            // The chain goes on after the last height of the model.
            _ if state.record.needs_absence() => {
                let through = state.record.ceiling.max(Height(scope.heights + scope.renewal));
                Event::Absent(Absence { through, commits: scope.renewal })
            }
            Phase::Revoking { holder, blocked: Some(_) } => Event::AdoptedAfter {
                epoch: state.term().epoch,
                uid: holder.pod.uid.clone(),
                floor: state.signed_last(&scope),
                activation: state.draw(0),
            },
            Phase::Revoking { .. } => Event::Found { proof: None, share, waited: u64::MAX },
            Phase::Fenced(_) => Event::Offered {
                pod: state.pods[1].clone(),
                activation: state.draw(1),
                hand_over: ModelState::hand_over(),
            },
        };
        state.record = step(&state.record, event);
        if matches!(state.record.phase, Phase::Active(_)) {
            break;
        }
    }
    let before = state.processes.len();
    if system.boot(&mut state).is_none() || state.processes.len() == before {
        return false;
    }
    let (fresh, next) = (before, Height(state.record.floor.0 + 1));
    for _ in 0..3 {
        if system.sees(&mut state, fresh, next).is_none() {
            return false;
        }
    }
    let ask = Ask {
        at: Hrs { height: next, round: 0, step: Step::Prevote },
        content: Content { what: [0; 32], when: 0 },
    };
    let (_, signs) = system.mutation.decides(&state.processes[fresh].signer, &ask, &scope.limits());
    signs && !state.violations.backwards
}
