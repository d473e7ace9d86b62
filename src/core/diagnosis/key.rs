//! What the chain has done to the key of a validator. No advice here loads a key, which may sign elsewhere by now.

use mainstay_resources::Family;

use crate::{
    cause::{Cause, Diagnosis},
    diagnosis::Case,
    health::Finding,
    signal::{Signal, Value},
};

const UNJAIL: &str = "find out why it was jailed and repair that, then unjail it once it is in sync";
const IF_INTENDED: &str = "if this is intended, annotate the pod with mainstay.dev/expect-duties=false";

pub(super) fn find_advice(signal: Signal, family: Family) -> Option<String> {
    Some(match (signal, family) {
        (Signal::Tombstoned, Family::CometBFT) => {
            "it is tombstoned, and cannot be unjailed: stop it, and find the second signer of its key".into()
        }
        (Signal::Tombstoned, _) => {
            "stop every signer of the slashed key, and find the second one, which may have your other keys too"
                .into()
        }
        (Signal::Jailed, Family::Solana) => {
            "read the pod's log, and check whether it keeps up, and whether its identity can pay for votes".into()
        }
        (Signal::Jailed, _) => UNJAIL.into(),
        (Signal::MissedBlocks | Signal::MissedRatio, _) => {
            "find out why it misses blocks before the chain jails it: check its signer, its peers and its clock"
                .into()
        }
        (Signal::DutiesLost | Signal::Signing, _) => format!(
            "find out whether its key has left the active set, has failed to load, or signs elsewhere now; {IF_INTENDED}"
        ),
        _ => return None,
    })
}

/// The lowest explains the others: a tombstoned validator is jailed too, and a jailed one has lost its duties.
pub(super) const fn rank_punishment(finding: &Finding) -> u8 {
    match finding.signal {
        Some(Signal::Tombstoned) => 0,
        Some(Signal::Jailed) => 1,
        _ => 2,
    }
}

/// The RPC of `CometBFT` shows a jail only as a loss of voting power. `None` if the chain says that it is none.
pub(super) fn explain_lost_power(case: &Case<'_>, finding: &Finding) -> Option<Diagnosis> {
    if (finding.signal, case.policy.family) != (Some(Signal::DutiesLost), Family::CometBFT) {
        return None;
    }
    match case.micros(Signal::Jailed).map(|jailed| jailed > 0) {
        Some(false) => None,
        Some(true) => {
            Some(Diagnosis::new(Cause::Key, Signal::Jailed.describe(&Value::Whole(1))).with_advice(UNJAIL))
        }
        None => {
            let evidence = "it has lost its voting power, or has another key; it may be jailed, which Mainstay cannot \
                            read: no REST API (the port `rest` of its source) answers for its key";
            let advice = format!(
                "look the validator up on the chain; if it is jailed and not tombstoned, {UNJAIL}; {IF_INTENDED}"
            );
            Some(Diagnosis::new(Cause::Key, evidence).with_advice(&advice))
        }
    }
}
