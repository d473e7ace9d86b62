//! What a person can do about a cause.
//!
//! Whatever the advice for a pod that signs, a tired person may go on to restore or replace it. So the caution about its
//! signing state depends on the pod alone, and [`Diagnosis::advise`] is the only way to read an advice.

use mainstay_resources::{Family, policy::Role};

use super::{Cause, Diagnosis};
use crate::policy::Policy;

/// The beginning of an advice that asks for no action.
const NOTHING: &str = "nothing";

/// What an advice has to know of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PodKind {
    pub role: Role,
    pub family: Family,
}

/// An unknown pod may sign.
impl Default for PodKind {
    fn default() -> Self {
        Self { role: Role::Validator, family: Family::Other }
    }
}

impl PodKind {
    pub const fn of(policy: &Policy) -> Self {
        Self { role: policy.role, family: policy.family }
    }
}

impl Diagnosis {
    /// What a person can do, and what must be kept meanwhile.
    pub fn advise(&self, PodKind { role, family }: PodKind) -> String {
        let signs = match role {
            Role::Validator | Role::Signer => true,
            Role::FullNode | Role::Sentry => self.may_sign,
            // Their keys are those of wallets, which no chain slashes.
            Role::Relayer | Role::Oracle => false,
        };
        // Elsewhere the signing state is, or may be, in the database that a snapshot would replace.
        let has_state_file = role != Role::Signer && matches!(family, Family::CometBFT | Family::Solana);
        let usual = match role {
            Role::Relayer | Role::Oracle => advise_for_agent(self.cause),
            _ if signs && !has_state_file => advise_for_signer(self.cause),
            _ => advise_for_node(self.cause),
        };
        let advice = if self.own_advice.is_empty() {
            usual.unwrap_or_else(|| advise_for_any_pod(self.cause))
        } else {
            &self.own_advice
        };
        if signs && !advice.starts_with(NOTHING) {
            format!("{advice}; {}", describe_caution(family))
        } else {
            advice.to_owned()
        }
    }
}

/// What keeps a key from signing twice.
pub fn describe_caution(family: Family) -> String {
    let place = match family {
        Family::CometBFT => "priv_validator_state.json, or that of its signer",
        Family::Solana => "the vote history and the tower",
        Family::EthereumConsensus => "the slashing protection",
        Family::EthereumExecution | Family::Substrate | Family::Other => "which may be in its database",
    };
    format!(
        "keep its signing state ({place}): never delete it or take it from a snapshot, and never run its key twice"
    )
}

/// For a node whose chain data can be replaced.
const fn advise_for_node(cause: Cause) -> Option<&'static str> {
    Some(match cause {
        Cause::Stalled => {
            "read the pod's log: restore its data if it rejects a block, and compare its release with the chain's"
        }
        Cause::Behind => "check its disk, CPU and peers; restore a recent snapshot if it cannot catch up",
        Cause::DiskFull => "enlarge the volume, or prune the data",
        Cause::DataCorrupt => "restore the data from a snapshot",
        Cause::WrongState => "compare its release with the chain's, then roll back or restore its data",
        _ => return None,
    })
}

const fn advise_for_signer(cause: Cause) -> Option<&'static str> {
    Some(match cause {
        Cause::DataCorrupt => "read the pod's log, and repair its data only as its manual says for a validator",
        _ => return None,
    })
}

/// A relayer or an oracle has no chain data and no duties: it reads from nodes, and pays from a wallet.
const fn advise_for_agent(cause: Cause) -> Option<&'static str> {
    Some(match cause {
        Cause::Stalled => "read the pod's log, and check the nodes that it reads from, and its wallet",
        Cause::Behind => "check its CPU, and the nodes that it reads from",
        Cause::Failing => "read the pod's log",
        Cause::Overloaded => "check its CPU and memory, and the nodes that it reads from",
        Cause::Partner => "repair the pod that it needs, and the connection to it",
        Cause::WrongState => "compare the nodes that it reads from with a public node",
        Cause::Key => "read the pod's log, and check that it can use the key of its wallet",
        _ => return None,
    })
}

const fn advise_for_any_pod(cause: Cause) -> &'static str {
    match cause {
        Cause::Hung => "read the pod's log and check its load; delete the pod if the process is stuck",
        Cause::Stalled => "read the pod's log, and compare its release with the chain's",
        Cause::Behind => "check its disk, CPU and peers",
        Cause::Failing => "read the pod's log, and that of a proxy in front of the node",
        Cause::Overloaded => "limit the requests of clients, or add full nodes; a restart does not help",
        Cause::Starting => "read the pod's log and events; a restart would begin the start again",
        Cause::Upstream => "check the peers or RPC endpoints that it reads from, and give it others",
        Cause::Partner => "repair the signer or client that it needs, and the connection to it",
        Cause::MachineLost => "repair the machine, or remove its Node once it is off",
        Cause::DiskFull => "enlarge the volume",
        Cause::OutOfMemory => "raise the container's memory limit, or reduce its caches",
        Cause::DataCorrupt => "read the pod's log, and repair its database as its manual says",
        Cause::WrongState => "compare its release with the chain's, and its blocks with a public node's",
        Cause::UpgradeNeeded => "install the release that the chain needs",
        Cause::BadRelease => {
            "read the pod's log; go back to the former release unless this one has migrated the data, or use a later one"
        }
        Cause::ChainHalted => "follow the announcements of the chain; a restart does not help",
        Cause::Key => "before it signs again, check its key, its signing state, and where else the key runs",
        Cause::Wallet => "fund the wallet",
        Cause::Configuration => {
            "correct the setting that the cause names, or undo the last change of the pod or its policy"
        }
        Cause::Unknown => "read the pod's log and events",
    }
}

/// The usual advice ends one incident, and may not prevent the next. This one is for pods of every kind.
pub const fn advise_against_recurrence(cause: Cause) -> &'static str {
    match cause {
        Cause::Hung | Cause::Stalled | Cause::Failing => {
            "compare the logs from before each incident, and look for a later release"
        }
        Cause::MachineLost => "check the machines, or run the pods on others",
        Cause::DataCorrupt => "check the disks, and that the pods have enough time to stop",
        _ => advise_for_any_pod(cause),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FAMILIES: [(Family, &str); 6] = [
        (Family::CometBFT, "priv_validator_state.json"),
        (Family::Solana, "vote history and the tower"),
        (Family::EthereumConsensus, "slashing protection"),
        (Family::EthereumExecution, "database"),
        (Family::Substrate, "database"),
        (Family::Other, "database"),
    ];

    fn replaces_data(advice: &str) -> bool {
        ["restore", "reset", "resync", "roll back", "snapshot", "prune"].iter().any(|word| advice.contains(word))
    }

    fn list_cases() -> impl Iterator<Item = (Diagnosis, Family, &'static str)> {
        let of_cause = |cause: &Cause| FAMILIES.map(|(family, state)| (Diagnosis::new(*cause, ""), family, state));
        Cause::ALL.iter().flat_map(of_cause)
    }

    #[test]
    fn every_advice_for_a_pod_that_signs_names_its_signing_state() {
        for (usual, family, state) in list_cases() {
            for diagnosis in [usual.clone(), usual.with_advice("wipe the volume")] {
                let has_shown_a_key = Diagnosis { may_sign: true, ..diagnosis.clone() };
                let by_role = [Role::Validator, Role::Signer].map(|role| (&diagnosis, role));
                let by_key = [Role::FullNode, Role::Sentry];
                for (diagnosis, role) in by_role.into_iter().chain(by_key.map(|role| (&has_shown_a_key, role))) {
                    let advice = diagnosis.advise(PodKind { role, family });
                    let caution = advice.split_once("; keep its signing state").unwrap_or_default().1;
                    assert!(caution.contains(state) && caution.contains("its key twice"), "{role:?}: {advice}");
                }
            }
        }
    }

    #[test]
    fn only_chain_data_without_a_signing_state_are_to_be_replaced() {
        for (diagnosis, family, _) in list_cases() {
            let mut roles = vec![Role::Signer, Role::Relayer, Role::Oracle];
            roles.extend((!matches!(family, Family::CometBFT | Family::Solana)).then_some(Role::Validator));
            for role in roles {
                let advice = diagnosis.advise(PodKind { role, family }).replace(&describe_caution(family), "");
                assert!(!replaces_data(&advice), "{role:?} of {family:?}: {advice}");
            }
            let lasting = advise_against_recurrence(diagnosis.cause);
            assert!(!replaces_data(lasting) && !lasting.contains("delete"), "{lasting}");
        }
        let of_node = PodKind { role: Role::FullNode, family: Family::Substrate };
        assert_eq!(Diagnosis::new(Cause::DataCorrupt, "").advise(of_node), "restore the data from a snapshot");
    }

    #[test]
    fn relayers_and_oracles_get_no_advice_for_nodes_or_validators() {
        for (diagnosis, family, _) in list_cases() {
            for role in [Role::Relayer, Role::Oracle] {
                let advice = Diagnosis { may_sign: true, ..diagnosis.clone() }.advise(PodKind { role, family });
                let words = ["sign", "duties", "block", "full node", "proxy"];
                assert!(words.iter().all(|word| !advice.contains(word)), "{role:?}: {advice}");
            }
        }
    }
}
