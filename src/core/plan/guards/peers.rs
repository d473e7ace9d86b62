//! Observations of the other Mainstay replicas. Each has its own network path to every target: one that answers them but not
//! this replica is not unhealthy.

use crate::{
    facts::{Blocked, PeerReport, PeerView},
    plan::Facts,
    signal::PeerObservation,
};

/// Before a step on a target that does not answer, another replica must confirm that. A single replica has no peer to ask.
/// Re-routing needs it too: a leader that is cut off from half of a fleet would otherwise take all of that half out of its
/// Services.
pub(super) fn unconfirmed(facts: &Facts<'_>) -> Option<Blocked> {
    if !facts.target.health.is_a_silence() {
        return None;
    }
    let said = match &facts.live.peers {
        PeerView::Unread => return None,
        PeerView::Unfound(why) => {
            return Blocked::because(format!(
                "the other replicas, which must confirm that the target does not answer, could not be found: {why}"
            ));
        }
        PeerView::Asked(said) => said,
    };
    if let Some(PeerReport { replica, .. }) =
        said.iter().find(|said| matches!(said.reported, Ok(PeerObservation::Reaches { .. })))
    {
        return Blocked::because(format!(
            "replica {replica} reaches the target: check the network between this replica and the target"
        ));
    }
    if let Some((replica, why)) = said.iter().find_map(|said| Some((&said.replica, said.reported.as_ref().err()?)))
    {
        return Blocked::because(format!(
            "replica {replica} does not report whether it reaches the target ({why}): check the network of this replica"
        ));
    }
    let first = said.first()?;
    let most = facts.policy.limits.evidence_max_age;
    let confirms = |said: &PeerReport| matches!(said.reported, Ok(PeerObservation::Silent { age }) if age <= most);
    if said.iter().any(confirms) {
        return None;
    }
    let why = match &first.reported {
        Ok(PeerObservation::Unknown { why }) => why,
        _ => "its observation is too old",
    };
    Blocked::because(format!(
        "no other replica confirms that the target does not answer: {}: {why}",
        first.replica
    ))
}
