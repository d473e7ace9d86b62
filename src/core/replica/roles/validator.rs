//! A validator or a remote signer works while its key signs.

use mainstay_resources::{Family, policy::Role, reported::Cause};

use super::{Lost, MissingWork};
use crate::{
    policy::{EPOCH, Policy},
    replica::{Loss, Proof, Replica},
    signal::{
        Mono, Signal,
        metrics::{ATTESTATIONS, PREVENTED_SIGNINGS},
    },
};

/// An Ethereum key has a duty in every epoch, so one that is still refused counts again within this time (milliseconds).
const REFUSAL_REPEATS_WITHIN: u64 = 2 * EPOCH + 60_000;
/// Clients wait for doppelgangers for up to three epochs. One that has no duties after that has no active key.
const DUTIES_BEGIN_WITHIN: u64 = 4 * EPOCH;

/// What is known of its signatures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Signing {
    /// Whether the chain or its counters show each of its signatures. Its answers then say nothing about its work.
    pub is_seen_on_chain: bool,
    /// What the newest commit or vote shows it to have missed alone.
    pub miss: Option<Loss>,
    /// The blocks that its key has missed alone since its last signature.
    pub missed_blocks: u64,
    /// What is wrong with its signatures, and is no reason for a restart.
    pub doubt: Option<MissingWork>,
    /// Whether it replaces a client that had stopped attesting, and has not attested either.
    pub owes_attestation: bool,
}

impl Signing {
    pub(super) fn find_miss(&self) -> Option<Lost> {
        self.miss.map(|miss| (Signal::LastSignedAge, miss))
    }

    pub(super) fn find_missing_work(&self) -> Option<MissingWork> {
        let owed = MissingWork::new(Cause::Stalled, "it has not attested since its restart either");
        self.doubt.or(self.owes_attestation.then_some(owed))
    }
}

impl Replica {
    /// A remote signer whose own health check fails gets only a page: a restart may do more harm to its slashing database.
    pub(super) fn find_failed_check(&self, now: Mono) -> Option<Lost> {
        (self.current(Signal::SignerAnswers, now) == Some(0))
            .then_some((Signal::Reachable, Loss::at(Proof::Unproven, now)))
    }

    /// For a validator client that has none.
    pub fn may_get_duties(&self, now: Mono) -> bool {
        self.answers.first.is_none_or(|first| now.since(first) < DUTIES_BEGIN_WITHIN)
    }

    /// What shows that the slashing protection of an Ethereum validator refuses to sign. It has then found a danger, such as a
    /// second user of the key. A restart does not remove that, and another signer might give in to it.
    pub fn find_refusal(&self, policy: &Policy) -> Option<String> {
        if (policy.role, policy.family) != (Role::Validator, Family::EthereumConsensus) {
            return None;
        }
        let logged = self.logged_cause().filter(|logged| logged.cause == Cause::Key && logged.forbids_restart());
        let counted = || self.counts_refusals().then(|| "its slashing protection refuses to sign".to_owned());
        // A client that hangs cannot show its counters to a new process.
        let earlier = || self.earlier_refusal.clone().filter(|_| self.answers.first.is_none());
        logged.map(|logged| logged.evidence.clone()).or_else(counted).or_else(earlier)
    }

    fn counts_refusals(&self) -> bool {
        let last = |signal| self.values.last_known(signal).next();
        let Some(refusals) = last(PREVENTED_SIGNINGS).filter(|refusals| refusals.micros > 0) else { return false };
        // A new process may have neither counter on its page, and then has 0 attestations.
        let attestations = last(ATTESTATIONS).unwrap_or(refusals);
        attestations.since <= refusals.since && attestations.until.since(refusals.since) < REFUSAL_REPEATS_WITHIN
    }
}
