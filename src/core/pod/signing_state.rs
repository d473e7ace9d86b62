//! Where a pod that signs has its signing state, which decides whether its chain data can be replaced.

use mainstay_resources::{Family, PREPARE_CONTAINER, SigningState, explain_signing, policy::Role};

use super::PodView;
use crate::{client::find_client, policy::Policy};

impl Policy {
    /// Or why new data could take it back.
    pub fn locate_signing_state(&self, pod: &PodView) -> Result<SigningState, String> {
        let client = match self.family {
            Family::CometBFT => find_client("cometbft"),
            Family::Solana => find_client("agave"),
            _ => None,
        };
        let Some(client) = client.filter(|client| !client.signing_state_files.is_empty()) else {
            return Err("its signing state may be in its database: repair it yourself".into());
        };
        let report = pod.details.resync_report.as_deref();
        let on_volume = report.and_then(|report| report.signing_state);
        if let Some(evidence) = report.and_then(|report| report.signs.as_ref()).filter(|_| on_volume.is_none()) {
            return Err(explain_signing(evidence));
        }
        let by_spec = pod.details.setup.with_remote_signer.as_deref();
        let has_remote_signer = on_volume == Some(SigningState::Remote)
            || self.node_container(pod).is_some_and(|node| by_spec == Some(&node.name));
        if has_remote_signer && !client.remote_signer_settings.is_empty() {
            return Ok(SigningState::Remote);
        }
        let has_consent = self.escalation.resync.as_ref().is_some_and(|step| step.keep_signing_state);
        match on_volume {
            _ if self.role != Role::Validator => Err("it has shown a signing key".into()),
            _ if !has_consent => Err(
                "its signing state is a file among its data: write keepSigningState: true to replace them and keep it".into(),
            ),
            Some(SigningState::File) => Ok(SigningState::File),
            _ => Err(format!("only {PREPARE_CONTAINER} of 0.4.0 or later keeps its signing state: add or update it")),
        }
    }

    /// A volume from a snapshot takes back all that is on it, so it has to be one that only a node without a key writes to.
    pub fn check_snapshot_for_signer(&self, pod: &PodView, is_standby: bool) -> Result<(), String> {
        if !is_standby || self.locate_signing_state(pod)? != SigningState::Remote {
            return Err(
                "a snapshot could have an older signing state: only the standby of a group gets one".into()
            );
        }
        let (claim, node) = (self.chain_claim(pod)?, self.node_container(pod).map(|node| &node.name));
        let place = pod.details.claims.iter().zip(0..u32::BITS).find(|((_, name), _)| name == claim);
        let bit = place.map_or(0, |(_, place)| 1 << place);
        let writers = pod.details.containers.iter().filter(|container| container.written_claims & bit != 0);
        if writers.map(|container| Some(&container.name)).eq([node]) {
            Ok(())
        } else {
            Err(format!(
                "claim {claim} is not the node's alone, and may have its signer's state: correct spec.volume"
            ))
        }
    }
}
