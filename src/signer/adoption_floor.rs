//! The floor of an adoption, from the signers' states and the chain's height that the user gives.

use std::path::PathBuf;

use mainstay_signing::{HandOver, Height, Record, above_head};

use crate::last_height::{self, Past, PastError};

/// What the user of `mainstay adopt` knows about the former signers.
#[derive(Debug)]
pub struct Evidence {
    /// Their state files and volumes.
    pub states: Vec<PathBuf>,
    /// A verified height of the chain.
    pub head: Option<u64>,
    /// No lower than the last height that a validator outside of any group has signed.
    pub last_signed: Option<u64>,
    /// The uid of the active signer's pod, if it has stopped for good.
    pub pod: Option<String>,
}

/// Why no floor can be computed.
#[derive(Debug, thiserror::Error)]
pub enum FloorError {
    #[error(transparent)]
    Past(#[from] PastError),
    /// Neither a state nor a head.
    #[error(
        "an adoption needs a floor: give --state with the state of the previous signer, --head with a height of the chain \
         that you have verified, or both"
    )]
    Nothing,
    #[error(
        "a priv_validator_state.json contains only what was signed before it was copied: give --head too, with a height of \
         the chain that you have verified"
    )]
    NoHead,
    #[error(
        "--pod needs the last signatures of pod {0}: give --state, with the folder of its volume or its signatures.log"
    )]
    NoState(String),
    #[error(
        "--pod sets the floor to the last height that this pod signed, and --head sets it higher, with the window on top: \
         use only one of them"
    )]
    Head,
    #[error(
        "--last-signed is for the first adoption of a key, and a signer of this group may have reserved more heights: give --head"
    )]
    HasRecord,
    #[error("{0} is not a valid height")]
    Height(u64),
}

/// The heights of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Heights {
    /// The highest height that may have been signed.
    pub floor: i64,
    /// A signature above this height is that of a signer which the user has not stopped.
    pub head: i64,
}

/// By the previous signers' states and by the chain.
pub fn heights(evidence: &Evidence, window: i64, record: Option<&Record>) -> Result<Heights, FloorError> {
    let past = evidence.states.iter().map(|path| last_height::read(path)).collect::<Result<Vec<_>, _>>()?;
    let of_gates = past.iter().filter_map(|past| if let Past::Gate(height) = past { Some(*height) } else { None });
    let of_gates = of_gates.max().map(Height);
    let copied = past.iter().filter_map(|past| if let Past::Plain(height) = past { Some(*height) } else { None });
    let copied = copied.max().map(Height);
    let window = u64::try_from(window).unwrap_or(0);
    if evidence.last_signed.is_some() && record.is_some() {
        return Err(FloorError::HasRecord);
    }
    // A validator outside of a group reserves no heights.
    let head =
        evidence.head.map(|head| above_head(Height(head), window, record)).max(evidence.last_signed.map(Height));
    let of_gate = record.is_some_and(|record| record.hand_over == HandOver::Gate);
    let floor = match (&evidence.pod, head) {
        (Some(_), Some(_)) if of_gate && !record.is_some_and(Record::needs_absence) => {
            return Err(FloorError::Head);
        }
        (Some(uid), None) if of_gate => {
            let signed = of_gates.ok_or_else(|| FloorError::NoState(uid.clone()))?;
            // Heights up to this belong to earlier terms.
            record.and_then(|record| record.outlived(uid)).map_or(signed, |least| signed.max(least))
        }
        (_, None) if copied.is_some() => return Err(FloorError::NoHead),
        (_, head) => head.max(copied).max(of_gates).ok_or(FloorError::Nothing)?,
    };
    // A remote signer of the group may use up its reserved heights.
    let reserved = record.filter(|record| of_gate && record.bound() > record.floor).map(Record::bound);
    let known = copied.max(of_gates).max(reserved).unwrap_or_default();
    let head = evidence.head.map_or(floor, |head| Height(head).max(known));
    let written = |height: Height| i64::try_from(height.0).map_err(|_| FloorError::Height(height.0));
    Ok(Heights { floor: written(floor)?, head: written(head)? })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use mainstay_signing::{Activation, Epoch, Event, Pod, step};

    use super::*;

    fn evidence(states: &[&PathBuf], head: Option<u64>, pod: Option<&str>) -> Evidence {
        let states = states.iter().map(|path| (*path).clone()).collect();
        Evidence { states, head, last_signed: None, pod: pod.map(Into::into) }
    }

    /// Term 4 of pod u1, being revoked, with heights 100 to 120.
    fn revoking() -> Record {
        let pod = Arc::new(Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() });
        let offer = Event::Offered { pod, activation: Activation(2), hand_over: HandOver::Gate };
        let mut record = step(&Record::adopted(Epoch(3), Activation(1), Height(100)), offer);
        (record.claims, record.ceiling) = (1, Height(120));
        step(&record, Event::Wanted { epoch: Epoch(4) })
    }

    #[test]
    fn floor_is_the_highest_known_height() {
        let folder = tempfile::tempdir().unwrap();
        let copy = folder.path().join("state.json");
        std::fs::write(&copy, r#"{"height":"500","round":0,"step":3}"#).unwrap();
        let record = revoking();
        let floor = |evidence: &Evidence, record| heights(evidence, 20, record).map(|heights| heights.floor);
        let head = |evidence: &Evidence, record| heights(evidence, 20, record).unwrap().head;
        assert_eq!(head(&evidence(&[], Some(490), None), None), 490);
        assert_eq!(
            head(&evidence(&[&copy], Some(499), None), None),
            500,
            "it voted for the next block, and stopped"
        );
        assert_eq!(head(&evidence(&[], Some(110), None), Some(&record)), 120);
        assert_eq!(floor(&evidence(&[&copy], Some(400), None), None).unwrap(), 500);
        assert_eq!(floor(&evidence(&[&copy], Some(490), None), None).unwrap(), 511);
        assert_eq!(floor(&evidence(&[], Some(490), None), None).unwrap(), 511);
        assert_eq!(
            floor(&evidence(&[], Some(50), None), Some(&record)).unwrap(),
            120,
            "the record reserves these heights"
        );
        assert!(matches!(floor(&evidence(&[&copy], None, None), None), Err(FloorError::NoHead)));
        assert!(matches!(floor(&evidence(&[], None, None), None), Err(FloorError::Nothing)));
        assert!(matches!(floor(&evidence(&[], Some(u64::MAX), None), None), Err(FloorError::Height(_))));
    }

    #[test]
    fn first_adoption_after_a_plain_validator_adds_no_window() {
        let evidence = Evidence { last_signed: Some(493), ..evidence(&[], None, None) };
        assert_eq!(heights(&evidence, 20, None).unwrap(), Heights { floor: 493, head: 493 });
        assert!(matches!(heights(&evidence, 20, Some(&revoking())), Err(FloorError::HasRecord)));
    }

    #[test]
    fn floor_of_a_stopped_pod_needs_its_state() {
        let folder = tempfile::tempdir().unwrap();
        let log = |height: u64| {
            let path = folder.path().join(format!("{height}.log"));
            let line = format!(
                r#"{{"at":1,"member":"a","podUid":"u1","boot":"b","epoch":4,"activation":"c","height":{height},"round":0,"type":"prevote","block":null,"timestamp":2}}"#
            );
            std::fs::write(&path, line + "\n").unwrap();
            path
        };
        let copy = folder.path().join("state.json");
        std::fs::write(&copy, r#"{"height":"105","round":0,"step":3}"#).unwrap();
        let (record, low, high) = (revoking(), log(90), log(105));
        let floor = |state: &[&PathBuf], head, pod| {
            heights(&evidence(state, head, pod), 20, Some(&record)).map(|heights| heights.floor)
        };
        assert_eq!(floor(&[&high], None, Some("u1")).unwrap(), 105, "and not 120");
        assert_eq!(floor(&[&low, &high], None, Some("u1")).unwrap(), 105);
        assert_eq!(floor(&[&low], None, Some("u1")).unwrap(), 100, "it signed nothing in this term");
        assert_eq!(floor(&[&high], None, Some("u2")).unwrap(), 105, "the operator refuses it");
        assert_eq!(
            floor(&[&high], None, None).unwrap(),
            105,
            "the operator refuses it: without --pod the reserved heights count"
        );
        assert!(matches!(floor(&[&copy], None, Some("u1")), Err(FloorError::NoState(_))));
        assert!(matches!(floor(&[&high], Some(104), Some("u1")), Err(FloorError::Head)));
    }
}
