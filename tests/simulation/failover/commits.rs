//! The canonical commits of a modelled chain, and what a light client can be shown of them.

use mainstay_signing::{
    Height, Record,
    renewal::{Absence, Renewal, RenewalOffer, TrustedValidators},
};

/// Whether each has the key, from height 1 on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Commits(pub Vec<bool>);

impl Commits {
    pub fn newest(&self) -> u64 {
        self.0.len() as u64
    }

    pub fn has_key(&self, height: u64) -> bool {
        self.up_to(height).next() == Some(true)
    }

    /// The commits without the key that end at this height, counted up to `most`.
    pub fn find_absence(&self, through: u64, most: u64) -> Absence {
        let commits = self.up_to(through).zip(0..most).take_while(|(has_key, _)| !has_key).count() as u64;
        Absence { through: Height(through), commits }
    }

    fn up_to(&self, height: u64) -> impl Iterator<Item = bool> {
        self.0[..usize::try_from(height).expect("few")].iter().rev().copied()
    }
}

/// With newer validators than the record has.
pub fn offer(record: &Record, heights: u64) -> RenewalOffer {
    let verified_from = record.trusted_height();
    let trusted = TrustedValidators { height: verified_from.unwrap_or_default().plus(1), validators: [].into() };
    RenewalOffer { renewal: Renewal { heights, trusted }, verified_from }
}
