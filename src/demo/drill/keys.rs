//! PURE. Which workloads of a drill have a key that two processes could sign with.

use mainstay_resources::{Family, policy::Role};
use serde_json::json;

use super::format::{Drill, Workload};

impl Workload {
    /// Whether its nodes have voting power, by their role or despite it.
    pub(super) fn votes(&self) -> bool {
        self.role == Role::Validator || self.signs
    }

    fn has_flag(&self, parts: &[&str]) -> bool {
        self.args.iter().any(|flag| parts.iter().any(|part| flag.to_lowercase().contains(part)))
    }

    /// A validator client with a remote signer, whose policy says that the slashing protection is shared.
    pub(super) fn has_no_keys(&self) -> bool {
        self.policy.get("sharedSlashingProtection") == Some(&json!(true))
            && self.has_flag(&["signer"])
            && !self.has_flag(&["keystore", "-keys=", "mnemonic", "keymanager", "config"])
    }
}

impl Drill {
    /// The instances of Web3Signer share a database, and a remote signer refuses the second of two nodes.
    pub(super) fn has_own_key(&self, workload: &Workload) -> bool {
        let is_tmkms = workload.role == Role::Signer && self.network_of(workload).family() == Family::CometBFT;
        (workload.votes() || is_tmkms) && !workload.has_no_keys() && !workload.has_flag(&["priv_validator_laddr"])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_declared_client_of_a_remote_signer_may_be_moved() {
        let remote = "--externalSigner.url=http://signer";
        for (args, is_declared, expected) in [
            (vec![remote], true, true),
            (vec![remote], false, false),
            (vec![], true, false),
            (vec![remote, "--importKeystores=/keys"], true, false),
            (vec![remote, "--rcConfig=/a.yaml"], true, false),
        ] {
            let workload =
                json!({"name": "client", "args": args, "policy": {"sharedSlashingProtection": is_declared}});
            assert_eq!(serde_json::from_value::<Workload>(workload).unwrap().has_no_keys(), expected, "{args:?}");
        }
    }
}
