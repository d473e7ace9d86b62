//! The sentence that every message about a failover begins with: an operator who is woken by it needs to know that first.

use super::{Phase, Record, status::State};

/// Who signs now. `state` is `None` after an error, and `former` is the member that was the active signer last.
/// `is_on_chain`: whether the chain shows recent signatures of this term.
pub fn who_signs(
    record: Option<&Record>,
    state: Option<State>,
    former: Option<&str>,
    is_on_chain: Option<bool>,
) -> String {
    const NO_SIGNER: &str = "No member signs.";
    let Some(record) = record else {
        return match (state, former) {
            (Some(State::NotBegun), _) => NO_SIGNER.into(),
            (_, Some(former)) => format!("Member {former} may still sign."),
            (_, None) => "It is unknown who signs.".into(),
        };
    };
    let Some(holder) = record.holder() else { return NO_SIGNER.into() };
    let member = &holder.pod.member;
    let perhaps = format!("Member {member} may still sign.");
    // Without a signer of Mainstay, neither a revocation nor a disabled key stops the former one.
    let obeys = record.hand_over.is_claimed();
    if obeys && (record.is_tight() || record.shut.is_some()) {
        return NO_SIGNER.into();
    }
    match (&record.phase, state) {
        (Phase::Active(_), Some(State::Held)) => match is_on_chain {
            Some(true) => format!("Member {member} signs."),
            Some(false) => NO_SIGNER.into(),
            None => format!("Member {member} is the active signer."),
        },
        (Phase::Active(_), Some(State::Passed | State::Ahead | State::Activating | State::NotActivated)) => {
            NO_SIGNER.into()
        }
        (_, Some(State::SignsOn)) => format!("Member {member} signs."),
        _ => perhaps,
    }
}

/// A message after that sentence. An empty one stays empty.
pub fn after(who_signs: &str, message: &str) -> String {
    if message.is_empty() { String::new() } else { format!("{who_signs} {message}") }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::HandOver;
    use crate::{Activation, Epoch, Event, Height, LaunchedSigner, Missing, Pod, Shut, Timing, step};

    #[test]
    fn nobody_is_named_only_where_the_record_excludes_signatures() {
        let pod = Arc::new(Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() });
        let fenced = Record::adopted(Epoch(3), Activation(1), Height(100));
        let offered = step(&fenced, Event::Offered { pod, activation: Activation(2), hand_over: HandOver::Gate });
        let gate = Record { claims: 1, ceiling: Height(120), ..offered.clone() };
        let timing = Timing { hold: 1, drift: 0, margin: 0 };
        let launcher = Record { hand_over: HandOver::Launcher(LaunchedSigner::Key, timing), ..gate.clone() };
        let revoking = step(&launcher, Event::Wanted { epoch: Epoch(4) });
        let punished = Record { shut: Some(Shut::Punished), ..gate.clone() };
        let (no_signer, perhaps) = ("No member signs.", "Member a may still sign.");
        let (disabled, blocked) = (State::Disabled(Shut::Punished), State::Blocked(Missing::Proof));
        for (record, state, expected) in [
            (&gate, State::Held, "Member a is the active signer."),
            (&launcher, State::Held, "Member a is the active signer."),
            (&offered, State::NotClaimed, no_signer),
            (&gate, State::Passed, no_signer),
            (&gate, State::HolderGone, perhaps),
            (&gate, State::OldSchema, perhaps),
            (&launcher, State::NotUp, perhaps),
            (&revoking, blocked, perhaps),
            (&Record { sealed: Some(Height(120)), ..revoking.clone() }, State::Sealing, no_signer),
            (&fenced, State::NoneFit, no_signer),
            (&punished, disabled, no_signer),
            (&Record { hand_over: HandOver::Label, ..punished.clone() }, disabled, perhaps),
        ] {
            assert_eq!(who_signs(Some(record), Some(state), None, None), expected, "{state:?} of {record:?}");
        }
        for (is_on_chain, expected) in [(true, "Member a signs."), (false, no_signer)] {
            assert_eq!(who_signs(Some(&gate), Some(State::Held), None, Some(is_on_chain)), expected);
        }
        assert_eq!(who_signs(Some(&gate), None, None, None), perhaps);
        assert_eq!(who_signs(None, Some(State::NotBegun), None, None), no_signer);
        assert_eq!(who_signs(None, Some(State::RecordGone), Some("a"), None), perhaps);
        assert_eq!(who_signs(None, None, None, None), "It is unknown who signs.");
    }
}
