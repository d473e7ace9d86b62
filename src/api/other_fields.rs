//! Fields that a later version of Mainstay has written.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Fields that this version does not know. They are kept in what it writes, so that a rollback loses nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct OtherFields(BTreeMap<String, serde_json::Value>);

impl OtherFields {
    /// The name of the first one.
    #[must_use]
    pub fn first(&self) -> Option<&str> {
        self.0.keys().next().map(String::as_str)
    }
}
