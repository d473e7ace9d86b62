//! Why commits renew a signer's heights, and not its standby. This is the smallest model of the other way: the active signer
//! signs what the API server has confirmed or the standby has granted, and a term ends at the higher of the two.
//!
//! That is safe, and outlasts any one failure. But grants are in memory, because no volume may enter the proof. After a power
//! failure of both machines nothing bounds the term, so the group needs a person where a plain validator just starts again.

use stateright::{Checker, Model, Property};

const HEIGHTS: u8 = 3;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Term {
    ceiling: u8,
    is_frozen: bool,
    /// What the standby has granted, and what the active signer has been told of that.
    granted: u8,
    received: u8,
    has_standby_restarted: bool,
    signed: u8,
    next_floor: Option<u8>,
}

struct Grants {
    /// Whether a standby that has lost its grants may end the term.
    seals_after_restart: bool,
}

impl Model for Grants {
    type State = Term;
    type Action = Term;

    fn init_states(&self) -> Vec<Term> {
        vec![Term::default()]
    }

    fn actions(&self, &term: &Term, next: &mut Vec<Term>) {
        let may_grant = term.next_floor.is_none() && !term.has_standby_restarted && term.granted < HEIGHTS;
        let may_seal = term.is_frozen
            && term.next_floor.is_none()
            && (self.seals_after_restart || !term.has_standby_restarted);
        let steps = [
            (!term.is_frozen && term.ceiling < HEIGHTS, Term { ceiling: term.ceiling + 1, ..term }),
            (may_grant, Term { granted: term.granted + 1, ..term }),
            (true, Term { received: term.received.max(term.granted), ..term }),
            (term.signed < term.ceiling.max(term.received), Term { signed: term.signed + 1, ..term }),
            (true, Term { is_frozen: true, ..term }),
            (true, Term { has_standby_restarted: true, granted: 0, ..term }),
            (may_seal, Term { next_floor: Some(term.ceiling.max(term.granted)), ..term }),
        ];
        next.extend(steps.into_iter().filter_map(|(is_possible, next)| is_possible.then_some(next)));
    }

    fn next_state(&self, _: &Term, next: Term) -> Option<Term> {
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("safe", |_, term: &Term| term.next_floor.is_none_or(|floor| term.signed <= floor)),
            Property::always("can end", |model: &Self, term: &Term| {
                let mut next = Vec::new();
                model.actions(&Term { is_frozen: true, ..*term }, &mut next);
                next.iter().any(|term| term.next_floor.is_some())
            }),
        ]
    }
}

#[test]
fn term_that_loses_both_signers_cannot_end_safely() {
    for (seals_after_restart, violated) in [(false, "can end"), (true, "safe")] {
        let checker = Grants { seals_after_restart }.checker().spawn_bfs().join();
        assert_eq!(checker.discoveries().into_keys().collect::<Vec<_>>(), [violated]);
    }
}
