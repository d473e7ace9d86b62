//! A replica that has had duties is expected to keep them, also with a new pod. Without its key it answers as well as before.

use std::collections::BTreeMap;

use mainstay_resources::policy::ExpectedDuty;

/// In the status of a policy.
const MOST: usize = 256;

/// Those of one policy, by replica.
#[derive(Debug, Default)]
pub struct ExpectedDuties {
    replicas: BTreeMap<String, Expectation>,
    is_restored: bool,
}

#[derive(Debug, Default)]
struct Expectation {
    /// The address of its key; empty if its software names none.
    key: String,
    /// `None` while it is unknown whether the replica still has them.
    is_met: Option<bool>,
}

impl ExpectedDuties {
    /// Notes the key with which a replica has duties now, if any. Returns whether it has lost those that it had.
    pub fn note(&mut self, replica: &str, key: Option<&str>) -> bool {
        if let Some(expected) = self.replicas.get_mut(replica) {
            return !*expected.is_met.insert(key == Some(&expected.key));
        }
        if let Some(key) = key {
            // The owner has moved the keys to a spare.
            let former = self.replicas.iter().find(|(_, other)| other.key == key && other.is_met == Some(false));
            if let Some(former) = former.map(|(name, _)| name.clone()) {
                self.forget(&former);
            }
            self.replicas.insert(replica.into(), Expectation { key: key.into(), is_met: Some(true) });
        }
        false
    }

    pub fn are_lost(&self, replica: &str) -> bool {
        self.replicas.get(replica).is_some_and(|expected| expected.is_met == Some(false))
    }

    pub fn forget(&mut self, replica: &str) {
        self.replicas.remove(replica);
    }

    pub fn key_of(&self, replica: &str) -> Option<&str> {
        self.replicas.get(replica).map(|expected| expected.key.as_str())
    }

    /// Takes over what earlier processes have stored. Only once: the status may still have what this one has forgotten since.
    pub fn restore(&mut self, stored: &[ExpectedDuty]) {
        if !std::mem::replace(&mut self.is_restored, true) {
            let expect = |duty: &ExpectedDuty| {
                (duty.replica.clone(), Expectation { key: duty.key.clone(), is_met: duty.lost.then_some(false) })
            };
            self.replicas.extend(stored.iter().map(expect));
        }
    }

    pub fn list(&self) -> Vec<ExpectedDuty> {
        let first = self.replicas.iter().take(MOST);
        first
            .map(|(replica, expected)| ExpectedDuty {
                replica: replica.clone(),
                key: expected.key.clone(),
                lost: self.are_lost(replica),
            })
            .collect()
    }
}
