//! The floor of a signing term that an operator begins without the state of the former signer.

use super::{Height, Record};

/// No lower than any height that a remote signer can own while this is the chain's head. `window` is that of the identity.
///
/// A signer whose node works on the height after the head owns a window above that. Heights of a window that was once larger
/// are below the record's ceiling, which the floor never goes below. No commit renews heights further above the head.
pub fn above_head(head: Height, window: u64, record: Option<&Record>) -> Height {
    let window = window.max(record.map_or(0, Record::renewed_heights));
    head.plus(1).plus(window).max(record.map_or(Height(0), Record::bound))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Activation, Epoch};

    #[test]
    fn floor_is_above_reserved_heights_and_the_record() {
        assert_eq!(above_head(Height(490), 20, None), Height(511));
        let record = |floor| Record::adopted(Epoch(1), Activation(1), Height(floor));
        assert_eq!(above_head(Height(490), 20, Some(&record(510))), Height(511));
        assert_eq!(above_head(Height(490), 20, Some(&record(700))), Height(700), "a window that was once larger");
        assert_eq!(above_head(Height(u64::MAX), 20, None), Height(u64::MAX));
    }
}
