//! Which data a workload would lose with a pod, and which of them it is meant to lose.

use mainstay_core::client::{Content, EphemeralVolume, PodSetup, Signs};
use mainstay_resources::policy::Role;

use super::examine::Component;

pub(crate) struct EphemeralData {
    /// Each new pod fetches them.
    pub disposable: Vec<EphemeralVolume>,
    pub kept: Vec<EphemeralVolume>,
}

impl Component<'_> {
    pub fn list_ephemeral_data(&self) -> EphemeralData {
        let (setup, role, containers) =
            (PodSetup::read(&self.workload.pod_spec), self.role.value, &self.workload.containers);
        let may_lose = matches!(role, Role::FullNode | Role::Sentry)
            && self.guess.client.is_none_or(|client| client.signs != Signs::ByKeysInItsData)
            && self.container.unread.is_none()
            && containers.iter().all(|container| !container.may_keep_history && container.signing.is_none());
        let is_fetched = |volume: &EphemeralVolume| {
            volume.is_restored
                || containers.iter().any(|user| user.name == volume.container && user.settings.fetches_data())
        };
        let found = setup.list_ephemeral_data(&self.container.name, role, None);
        // Two clients may share a volume, of which only one fetches its data.
        let is_disposable = |volume: &EphemeralVolume| {
            may_lose && found.iter().all(|used| used.name != volume.name || is_fetched(used))
        };
        let volumes = found.chunk_by(|first, second| first.name == second.name).map(|uses| uses[0].clone());
        let (disposable, mut kept): (_, Vec<_>) = volumes.partition(is_disposable);
        for volume in &mut kept {
            // A `ConfigMap` may show what the pod's spec does not.
            if containers.iter().any(|user| user.name == volume.container && user.signing.is_some()) {
                volume.content = Content::SlashingProtection;
            }
        }
        EphemeralData { disposable, kept }
    }
}
