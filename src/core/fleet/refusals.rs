//! Whether the slashing protection of an Ethereum validator refuses to sign. It has then found a danger, such as a beacon node on
//! another fork or a second user of the key. A restart does not remove that, and another signer might give in to it.

use mainstay_resources::{Family, policy::Role, reported::Cause};

use super::TargetEntry;
use crate::{
    policy::{EPOCH, Policy},
    signal::metrics::{ATTESTATIONS, PREVENTED_SIGNINGS},
};

/// A key has a duty in every epoch, so one that is still refused counts again within this time.
const REPEATS_WITHIN: u64 = 2 * EPOCH + 60_000;

/// The evidence, as of its last answer.
pub(super) fn find_refusal(policy: &Policy, target: &TargetEntry) -> Option<String> {
    if policy.role != Role::Validator || policy.family != Family::EthereumConsensus {
        return None;
    }
    let logged = target.logged_cause().filter(|logged| logged.cause == Cause::Key && logged.forbids_restart());
    let counted = || is_counted(target).then(|| "its slashing protection refuses to sign".to_owned());
    // A client that hangs cannot show its counters to a new process.
    let inherited = || target.inherited_refusal.clone().filter(|_| target.answers.first.is_none());
    logged.map(|logged| logged.evidence.clone()).or_else(counted).or_else(inherited)
}

fn is_counted(target: &TargetEntry) -> bool {
    let last = |signal| target.state.latest_values.last_known(signal).next();
    let Some(refusals) = last(PREVENTED_SIGNINGS).filter(|refusals| refusals.micros > 0) else { return false };
    // A new process may have neither counter on its page, and then has 0 attestations.
    let (attested_at, read_at) = last(ATTESTATIONS)
        .map_or((refusals.since, refusals.until), |attestations| (attestations.since, attestations.until));
    attested_at <= refusals.since && read_at.since(refusals.since) < REPEATS_WITHIN
}
