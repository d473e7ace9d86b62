//! tmkms has no port, and stays ready when it hangs. Its validator shows that: the RPC answers, and consensus does not
//! (`CometBFT` 0.38.25 asks its signer 50 times while it holds that lock).

use mainstay_resources::reported::Cause;

use super::{Finding, Link, Member, PAUSE, Partners};
use crate::{fleet::Replica, signal::Signal};

/// Milliseconds. Longer than most compactions, and shorter than the time after which the validator would be restarted.
const WAITS_FOR: u64 = 2 * PAUSE;

impl crate::fleet::Fleet {
    /// Whether its validator is all that Mainstay sees of the chain, so that a hung signer looks like a halt.
    pub(in crate::fleet) fn signs_for_lone_node(&self, entry: &crate::fleet::PolicyEntry) -> bool {
        let network = &entry.policy.network;
        entry.policy.has_signers_without_source()
            && self.count_nodes(&entry.policy) == 1
            && self.networks.get(network).is_some_and(|known| known.plan.references.is_empty())
    }
}

impl Partners<'_> {
    /// Consensus may also be stuck by itself. So a signer that has started since is not blamed, and the validator is next.
    pub fn is_awaited_signer(&self, signer: &Replica) -> bool {
        let waits = |validator: &Member<'_>| {
            let state = validator.target;
            // Without other nodes or references in reach there are no commits, and only its head shows it.
            let has_lasted = |finding: &Finding| {
                let least = match finding.signal {
                    Some(Signal::LastSignedAge) => WAITS_FOR,
                    Some(Signal::Head) => 2 * WAITS_FOR,
                    _ => return false,
                };
                signer.known_since < finding.breach_since && self.now.mono.since(finding.breach_since) >= least
            };
            let stands_alone = self.signs_for_lone_node
                && state
                    .values
                    .last_rise(Signal::Head)
                    .is_some_and(|at| signer.known_since < at && self.now.mono.since(at) >= 2 * WAITS_FOR);
            (stands_alone || state.health.critical().any(|finding| !finding.clearing && has_lasted(finding)))
                && validator.answers(self.now.mono)
                && (state.values.last_known(Signal::SignerAnswers).any(|answers| answers.micros == 0)
                    || validator.target.logged_cause().is_some_and(|logged| logged.cause == Cause::Partner))
        };
        let mut links = self.links.iter().filter(|link| link.is_reverse);
        let is_awaited = |link: &Link<'_>| {
            let has_no_other = |validator: &Member<'_>| {
                let signers = self.entry.targets.values();
                signers.filter(|other| validator.target.pod.uses(&other.pod, link.matching)).count() == 1
            };
            link.partners_of(signer).iter().any(|validator| waits(validator) && has_no_other(validator))
        };
        // One tmkms may sign for several chains.
        let mut validators = links.clone().flat_map(|link| link.partners_of(signer));
        self.entry.policy.has_signers_without_source()
            && !signer.pod.details.setup.is_cosigner
            && links.any(is_awaited)
            && validators.all(|validator| waits(&validator) || validator.target.health.critical().next().is_some())
    }
}
