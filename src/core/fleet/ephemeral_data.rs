//! What the removal of a pod would destroy, and whether its container can be restarted instead.

use super::Fleet;
use crate::{
    client::{CONTAINER_RESTART_ADVICE, Content, EphemeralVolume, KeyPlace},
    plan::steps::Right,
    pod::{PodView, respell_image},
    policy::Policy,
    snapshot::EphemeralData,
};

impl Policy {
    /// `None` if a removal of the pod drops no data, or only those that this policy allows it to.
    pub fn explain_data_loss(&self, pod: &PodView) -> Option<String> {
        let setup = Some(&pod.details.setup).filter(|setup| !setup.ephemeral_volumes.is_empty())?;
        let volumes =
            setup.list_ephemeral_data(&self.node_container(pod)?.name, self.role, self.volume.as_deref());
        let signer_has_the_record =
            self.shared_slashing_protection && !matches!(setup.key_place, KeyPlace::InPod(_));
        let may_go = |volume: &EphemeralVolume| {
            self.disposable_volumes.contains(&volume.name)
                || (signer_has_the_record && volume.content == Content::SlashingProtection)
        };
        Some(volumes.iter().find(|volume| !may_go(volume))?.explain_loss())
    }
}

impl Fleet {
    pub(super) fn find_ephemeral_data(&self, policy: &Policy, pod: &PodView) -> Option<Box<EphemeralData>> {
        let (loss, node) = (policy.explain_data_loss(pod)?, policy.node_container(pod)?);
        let impossible = |why: &str| Err(format!("its container cannot be restarted alone, because {why}"));
        let container = if let Some(kind) = pod.find_other_operator() {
            impossible(&format!("its {kind} may replace a pod whose image changes"))
        } else if node.is_sidecar {
            impossible("it is an init container")
        } else if !self.is_granted(Right::ContainerRestart) {
            Err(CONTAINER_RESTART_ADVICE.into())
        } else if respell_image(&node.image, &node.running_image).is_none() {
            impossible("the kubelet reports no digest from the registry of its image")
        } else {
            Ok(node.name.clone())
        };
        Some(Box::new(EphemeralData { loss, container }))
    }
}
