//! A key has one record. A signer that is shown another, as by a wrong kubeconfig, must not follow it.

use serde::{Deserialize, Serialize};

use crate::{Epoch, Record};

/// The `SigningIdentity` that a signer follows, and the highest term that it has seen there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordPin {
    pub uid: String,
    pub epoch: Epoch,
}

impl RecordPin {
    /// The pin after this record; `None` if it is another one, and was not adopted above all known terms.
    pub fn follow(known: Option<&Self>, uid: &str, record: &Record) -> Option<Self> {
        let epoch = known.map_or(record.term.epoch, |known| known.epoch.max(record.term.epoch));
        known
            .is_none_or(|known| known.uid == uid || record.adopted > known.epoch)
            .then(|| Self { uid: uid.into(), epoch })
    }
}
