//! Commits renew a signer's heights, so that it needs no API server while it signs and is replaced soon when it does not.
//!
//! With a [`Renewal`] of k heights in the record, a process may also sign height h if the canonical commit of one of the k
//! heights before h has the key, and that process has signed there itself.
//!
//! So take any height B at or above the frozen ceiling whose commit, and the k - 1 before it, lack the key. The first
//! signature above B would need one of these commits to have it. B is therefore a floor. The proof has no clock and no volume.
//! It needs both sides to see the same commits, so each verifies them as a light client does, from the validators in the record.

use std::sync::Arc;

use sha2::{Digest, Sha256};

use super::{HandOver, Height, Phase, Proof, Record};

/// A commit is canonical when the next block has it, and the signer votes for the block after that.
const COMMIT_LAG: u64 = 2;
/// The time in which a signer reads a commit, or reserves heights after a miss (milliseconds).
const SLACK: u64 = 4_000;
/// So that a sound signer can miss two blocks in a row without the API server.
const FEWEST_HEIGHTS: u64 = 4;
/// The most validators in a record. No known chain has half as many.
pub const MOST_VALIDATORS: usize = 1_000;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Renewal {
    /// The k above. It never falls within a term that was claimed. With 0, no commit renews anything in this term.
    pub heights: u64,
    pub trusted: TrustedValidators,
}

/// The validators of a block that was verified. A later block is believed if more than a third of their power has signed it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TrustedValidators {
    pub height: Height,
    pub validators: Arc<[Validator]>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Validator {
    /// Of ed25519.
    pub key: [u8; 32],
    pub power: u64,
}

/// Verified canonical commits in a row that lack the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Absence {
    /// The height of the last one.
    pub through: Height,
    pub commits: u64,
}

/// A renewal that Mainstay has verified, and would write into the record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RenewalOffer {
    pub renewal: Renewal,
    /// The height of the record's validators from which it was verified; `None` if the record had none.
    pub verified_from: Option<Height>,
}

impl Absence {
    /// Whether no process can sign above it, if none can reserve heights above `ceiling`.
    pub fn ends(self, ceiling: Height, renewed_heights: u64) -> bool {
        self.through >= ceiling && self.commits >= renewed_heights
    }
}

impl TrustedValidators {
    /// By which sites compare what their nodes show. Powers count in whole percent, because each delegation changes them.
    pub fn fingerprint(&self) -> String {
        let total = self.validators.iter().map(|one| u128::from(one.power)).sum::<u128>().max(1);
        let mut shares: Vec<_> =
            self.validators.iter().map(|one| (one.key, u128::from(one.power) * 100 / total)).collect();
        shares.sort_unstable();
        let add = |digest: Sha256, (key, share): ([u8; 32], u128)| {
            digest.chain_update(key).chain_update(share.to_be_bytes())
        };
        base16ct::lower::encode_string(&shares.into_iter().fold(Sha256::new(), add).finalize())
    }
}

impl Record {
    /// How many heights a commit renews in this term.
    pub fn renewed_heights(&self) -> u64 {
        self.renewal.as_ref().map_or(0, |renewal| renewal.heights)
    }

    /// The height of its trusted validators.
    pub fn trusted_height(&self) -> Option<Height> {
        self.renewal.as_ref().map(|renewal| renewal.trusted.height)
    }

    /// Whether a process may have signed above the ceiling, and may go on, until an [`Absence`] ends that. A person's word
    /// does not: after an adoption, the former signer may only be cut off.
    pub fn needs_absence(&self) -> bool {
        self.renewed_heights() > 0
            && match &self.phase {
                Phase::Fenced(proof) => *proof == Proof::Asserted,
                _ => !self.is_tight(),
            }
    }

    /// The record with the offer, if that follows from the record's own validators.
    pub(super) fn take_offer(&self, offer: &RenewalOffer) -> Option<Self> {
        let (Renewal { heights, trusted }, own) = (&offer.renewal, self.renewal.as_ref().map(|of| &of.trusted));
        let follows =
            offer.verified_from == self.trusted_height() && Some(trusted.height) >= self.trusted_height();
        // A process may be using the heights that it has read.
        let heights = if self.claims == 0 { *heights } else { self.renewed_heights().max(*heights) };
        (self.hand_over == HandOver::Gate && (follows || own == Some(trusted)))
            .then(|| Self { renewal: Some(Renewal { heights, trusted: trusted.clone() }), ..self.clone() })
    }
}

/// The heights of a renewal on a chain with this block time (milliseconds), whose commits may lack a sound validator so many
/// times in a row. A failover without a seal misses one more.
pub fn choose_heights(block_time: u64, chance_misses: u64, window: u64) -> u64 {
    (COMMIT_LAG + SLACK.div_ceil(block_time.max(1)).max(chance_misses)).max(FEWEST_HEIGHTS).min(window)
}

/// How many heights a signer reserves at once, with this many of its precommits since the last in a commit. A few keep a
/// failover short. One that commits leave out for long has only its reserved heights, and takes more, up to the window.
pub fn choose_reserve(window: u64, renewed_heights: u64, uncommitted: u64) -> u64 {
    if renewed_heights == 0 { window } else { uncommitted.max(renewed_heights).min(window) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn renewal_lasts_four_heights_or_four_seconds_beyond_the_lag_of_a_commit() {
        let heights = [6_000, 3_000, 1_000, 400, 0].map(|block_time| choose_heights(block_time, 0, 200));
        assert_eq!(heights, [4, 4, 6, 12, 200]);
        assert_eq!(choose_heights(6_000, 14, 200), 16, "chance alone must not stop a signer");
    }

    #[test]
    fn signer_reserves_more_the_longer_commits_lack_it() {
        assert_eq!([0, 4, 9, 90].map(|uncommitted| choose_reserve(20, 4, uncommitted)), [4, 4, 9, 20]);
        assert_eq!(choose_reserve(20, 0, 0), 20);
    }

    #[test]
    fn fingerprint_survives_a_delegation_but_no_other_validator() {
        let of = |validators: [(u8, u64); 2]| {
            let validators = validators.map(|(key, power)| Validator { key: [key; 32], power }).into();
            TrustedValidators { height: Height(1), validators }.fingerprint()
        };
        assert_eq!(of([(1, 7_050), (2, 2_950)]), of([(2, 2_960), (1, 7_050)]));
        assert_ne!(of([(1, 7_050), (2, 2_950)]), of([(1, 2_950), (2, 7_050)]));
        assert_ne!(of([(1, 7_050), (2, 2_950)]), of([(1, 7_050), (3, 2_950)]));
    }
}
