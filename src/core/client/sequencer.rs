//! How a sequencer of the OP Stack starts (optimism 1.16.11, `op-node/flags` and `op-conductor/flags`).

use super::{ContainerSetup, has_words};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent settings")]
pub struct SequencerSetup {
    pub is_enabled: bool,
    pub starts_stopped: bool,
    /// Whether it starts as its admin API has last left it.
    pub keeps_state: bool,
    pub has_conductor: bool,
    /// Whether op-conductor runs in this pod, and so leaves its quorum with it.
    pub hosts_conductor: bool,
}

impl SequencerSetup {
    pub(super) fn read(containers: &[ContainerSetup]) -> Self {
        let has =
            |name: &str| containers.iter().any(|container| container.settings.find_enabled(&[name]).is_some());
        let value = |name: &str| {
            containers
                .iter()
                .find_map(|container| Some(container.settings.find_all(&[name]).next()?.value.clone()))
        };
        let is_local = value("conductor-rpc")
            .is_none_or(|url| ["localhost", "127.0.0.1", "$"].iter().any(|host| url.contains(host)));
        let mut names =
            containers.iter().flat_map(|container| container.settings.programs.iter().chain(&container.image));
        Self {
            is_enabled: has("sequencer-enabled"),
            starts_stopped: has("sequencer-stopped"),
            keeps_state: has("rpc-admin-state"),
            // It allows restarts, so a variable that cannot be read does not count.
            has_conductor: has("conductor-enabled")
                && value("conductor-enabled").is_none_or(|value| !value.contains('$')),
            hosts_conductor: (has("conductor-enabled") && is_local)
                || names.any(|name| has_words(name, "conductor")),
        }
    }
}
