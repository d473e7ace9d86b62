//! Handovers without a remote signer: by a launcher that starts a node with its key, by the endpoint of a Service, and by an
//! owner's job. They need two nodes, because machines fail in them.

mod endpoint;
mod launcher;
mod owner;

use mainstay_signing::{Phase, Proof};
use mainstay_test_support::cluster::control::{get, wait_at_most, wait_for};
use mainstay_test_support::wait::PATIENCE;
use serde_json::Value;

use super::group::Group;

// === impl Group ===

impl Group {
    /// Status, reason and message of a condition of the group.
    fn condition(&self, kind: &str) -> [String; 3] {
        let conditions = get(&["-n", &self.scenario.namespace, "fog", "val"])["status"]["conditions"].clone();
        let conditions = conditions.as_array().cloned().unwrap_or_default();
        let found = conditions.into_iter().find(|one| one["type"] == kind).unwrap_or_default();
        ["status", "reason", "message"].map(|field| found[field].as_str().unwrap_or_default().to_owned())
    }

    /// Waits until the group is blocked because of a missing proof, and returns its message.
    fn wait_until_blocked(&self) -> String {
        wait_for("the group to be blocked", || {
            let [status, reason, _] = self.condition("Blocked");
            (status == "True" && reason == "Proof").then_some(())
        });
        wait_at_most("a message about the missing proof", PATIENCE, || {
            let [_, reason, message] = self.condition("Ready");
            (reason == "Proof" && message.contains('(')).then_some(message)
        })
        .expect("a message")
    }

    /// The proof that ended a term.
    fn proof(&self, epoch: u64) -> Option<Proof> {
        self.writes().into_iter().find_map(|write| match write.record.phase {
            Phase::Fenced(proof) if write.record.term.epoch.0 == epoch => Some(proof),
            _ => None,
        })
    }

    /// The pod of a member.
    fn pod(&self, member: &str) -> Value {
        get(&["-n", &self.scenario.namespace, "pod", &format!("{member}-0")])
    }
}
