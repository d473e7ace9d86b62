//! What the settings of a pod add to the cost of its restart.

use super::{Client, ContainerSetup, Software, has_any_word, list_clients};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RestartSetup {
    pub waits_for_doppelgangers: bool,
    pub has_node: bool,
    /// Whether it runs a client whose file does not show that a kill loses nothing.
    pub kill_may_harm: bool,
}

impl RestartSetup {
    pub(super) fn read(containers: &[ContainerSetup]) -> Self {
        let is_node = |container: &ContainerSetup| {
            // Many images have both a beacon node and a validator client.
            let kinds = container.list_clients().filter_map(|client| client.kind);
            kinds.map(Software::is_node).min() == Some(true) && !container.runs_validator_client()
        };
        Self {
            waits_for_doppelgangers: containers.iter().any(waits_for_doppelgangers),
            has_node: containers.iter().any(is_node),
            kill_may_harm: containers.iter().any(|container| {
                let has_harmful_setting = |client: &Client| {
                    client.kill_harms_with.iter().any(|name| container.settings.find_enabled(&[name]).is_some())
                };
                container.list_clients().map(|client| client.kill_is_safe.is_none()).min() == Some(true)
                    || list_clients().iter().any(has_harmful_setting)
            }),
        }
    }
}

fn waits_for_doppelgangers(container: &ContainerSetup) -> bool {
    let settings = container.settings.all.iter().filter(|setting| {
        has_any_word(&setting.name, &["doppelganger", "doppelgangerprotection", "doppelgangerprotectionenabled"])
    });
    settings
        .map(super::Setting::is_enabled)
        .max()
        .unwrap_or_else(|| container.list_clients().any(|client| client.doppelgangers_by_default))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::client::PodSetup;

    fn read(containers: &[(&str, &str)]) -> RestartSetup {
        let container =
            |(image, args): &(&str, &str)| json!({"image": image, "args": args.split(' ').collect::<Vec<_>>()});
        PodSetup::read(&json!({"containers": containers.iter().map(container).collect::<Vec<_>>()})).restart
    }

    #[test]
    fn doppelganger_protection_is_found_in_the_spelling_and_the_default_of_each_client() {
        for (image, args, waits) in [
            ("sigp/lighthouse", "lighthouse vc --enable-doppelganger-protection", true),
            ("sigp/lighthouse", "lighthouse vc", false),
            ("chainsafe/lodestar", "validator --doppelgangerProtection", true),
            ("chainsafe/lodestar", "validator --doppelgangerProtectionEnabled=false", false),
            ("consensys/teku", "validator-client --doppelganger-detection-enabled=true", true),
            ("prysm/validator", "--enable-doppelganger", true),
            ("statusim/nimbus-validator-client", "--metrics", true),
            ("statusim/nimbus-validator-client", "--doppelganger-detection=off", false),
        ] {
            assert_eq!(read(&[(image, args)]).waits_for_doppelgangers, waits, "{image} {args}");
        }
    }

    #[test]
    fn validator_client_is_no_node_although_its_image_has_one() {
        let client = ("sigp/lighthouse", "lighthouse vc");
        assert_eq!(read(&[client, ("example/exporter", "run")]), RestartSetup::default());
        assert_eq!(
            read(&[("statusim/nimbus-validator-client", "--doppelganger-detection=off")]),
            RestartSetup::default()
        );
        assert!(read(&[client, ("sigp/lighthouse", "lighthouse bn")]).has_node);
    }

    #[test]
    fn kill_may_harm_a_node_and_a_client_that_leaves_locks_or_writes_in_place() {
        for container in [
            ("ethereum/client-go", "geth"),
            ("consensys/teku", "vc"),
            ("example/any", "--enable-minimal-slashing-protection"),
        ] {
            assert!(read(&[container]).kill_may_harm, "{container:?}");
        }
    }
}
