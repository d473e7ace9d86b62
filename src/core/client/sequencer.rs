//! How a sequencer of the OP Stack starts (optimism 1.16.11, `op-node/flags` and `op-conductor/flags`).

use super::ContainerSetup;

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
        Self {
            is_enabled: has("sequencer-enabled"),
            starts_stopped: has("sequencer-stopped"),
            keeps_state: has("rpc-admin-state"),
            has_conductor: has("conductor-enabled"),
            hosts_conductor: containers.iter().any(|container| {
                container.settings.programs.iter().chain(&container.image).any(|name| name == "op-conductor")
            }),
        }
    }
}
