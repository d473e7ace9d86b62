//! When the removal of a pod would destroy data or let a key sign twice, and whether its container can be restarted instead.
//!
//! A pod with a key is removed only if its successor waits for its end, and finds its signing state.

#[cfg(test)]
mod tests;

use mainstay_resources::{Family, SigningState, policy::Role};

use crate::{
    client::{CONTAINER_RESTART_ADVICE, Content, EphemeralVolume, KeyPlace, SigningContainer, StatePlace},
    facts::EphemeralData,
    fleet::Fleet,
    pod::{PodView, is_labelled_as_signer, respell_image},
    policy::{Key, Policy, Right, SourceKind},
};

/// Why a pod must not be removed.
#[derive(Debug, PartialEq, Eq)]
pub struct RemovalRisk {
    /// With what its owner can do.
    pub why: String,
    /// Whether a restart of its container would do the same harm.
    pub includes_container: bool,
}

impl Policy {
    /// `None` if a removal of the pod risks no key, and drops only the data that this policy allows it to.
    /// `has_voted`: whether its replica has shown voting power, whatever its role.
    pub fn find_removal_risk(&self, pod: &PodView, has_voted: bool) -> Option<RemovalRisk> {
        let of_pod = |why| RemovalRisk { why, includes_container: false };
        let Some(holders) = self.list_key_holders(pod, has_voted) else {
            return self.explain_data_loss(pod, &[]).map(of_pod);
        };
        if let Some(holder) = holders.iter().find(|holder| holder.state == StatePlace::Container) {
            let why = format!(
                "container {} keeps the record of what its key has signed on no volume, and could sign twice after a restart: \
                 keep that signing state on a PersistentVolumeClaim",
                holder.name
            );
            return Some(RemovalRisk { why, includes_container: true });
        }
        let on_machine = holders.iter().filter(|_| !pod.details.is_pinned).find_map(|holder| match &holder.state {
            StatePlace::Machine(volume) => Some(format!(
                "a new pod may run on another machine, where the hostPath volume {volume} lacks the record of what its key has \
                 signed, and could then sign twice: use a PersistentVolumeClaim, or a nodeSelector for kubernetes.io/hostname"
            )),
            _ => None,
        });
        self.explain_data_loss(pod, &holders).or(on_machine).or_else(|| explain_overlap(pod)).map(of_pod)
    }

    /// `None` if the pod has no key, or if another process keeps two of its copies from signing twice.
    fn list_key_holders<'a>(&self, pod: &'a PodView, has_voted: bool) -> Option<Vec<&'a SigningContainer>> {
        let setup = &pod.details.setup;
        if matches!(self.role, Role::Relayer | Role::Oracle)
            || is_labelled_as_signer(&pod.labels)
            || setup.key_place == KeyPlace::Dirk
            || self.signer_has_the_record(pod)
        {
            return None;
        }
        let report = pod.details.resync_report.as_deref();
        let has_remote_signer = |node: &&str| {
            setup.with_remote_signer.as_deref() == Some(node)
                || report.is_some_and(|report| report.signing_state == Some(SigningState::Remote))
        };
        let signs = has_voted
            || self.role == Role::Validator
            || (self.role == Role::Signer && self.family == Family::CometBFT);
        let by_role = self
            .node_container(pod)
            .map(|node| node.name.as_str())
            .filter(|node| signs && !has_remote_signer(node));
        let holders = setup.signing_containers.iter().filter(|of| of.has_own_key || Some(&*of.name) == by_role);
        Some(holders.collect::<Vec<_>>()).filter(|holders| by_role.is_some() || !holders.is_empty())
    }

    fn signer_has_the_record(&self, pod: &PodView) -> bool {
        self.shared_slashing_protection && !matches!(pod.details.setup.key_place, KeyPlace::InPod(_))
    }

    fn explain_data_loss(&self, pod: &PodView, holders: &[&SigningContainer]) -> Option<String> {
        let setup = Some(&pod.details.setup).filter(|setup| !setup.ephemeral_volumes.is_empty())?;
        let volumes =
            setup.list_ephemeral_data(&self.node_container(pod)?.name, self.role, self.volume.as_deref());
        let may_go = |volume: &EphemeralVolume| {
            let is_record = volume.content == Content::SlashingProtection;
            let is_only_record = is_record
                && holders
                    .iter()
                    .any(|holder| *holder.name == volume.container && holder.state == StatePlace::Ephemeral);
            (self.disposable_volumes.contains(&volume.name) && !is_only_record)
                || (is_record && self.signer_has_the_record(pod))
        };
        Some(volumes.iter().find(|volume| !may_go(volume))?.explain_loss())
    }
}

/// Only a name that is still taken makes a controller wait: a Deployment does not, whatever its strategy (Kubernetes 1.33,
/// `IsPodActive`). Without a grace period, the API server frees the name before the kubelet has ended the process.
fn explain_overlap(pod: &PodView) -> Option<String> {
    let kind = &pod.owner.as_ref().filter(|_| !pod.finished && !pod.terminating)?.kind;
    let (kind, advice) = match kind.as_str() {
        _ if pod.is_recreated_by_name() && pod.grace > 0 => return None,
        kind if pod.is_recreated_by_name() => (kind, "give it a terminationGracePeriodSeconds above 0"),
        "ReplicaSet" => ("Deployment", "run it in a StatefulSet"),
        kind => (kind, "run it in a StatefulSet"),
    };
    Some(format!("its {kind} would start a new pod while this one may still sign with the same key: {advice}"))
}

pub fn find_removal_risk(fleet: &Fleet, policy: &Policy, pod: &PodView) -> Option<RemovalRisk> {
    // The nodes of other families do not report a key.
    let reports_key = matches!(policy.family, Family::CometBFT | Family::Solana);
    policy.find_removal_risk(pod, reports_key && fleet.has_signed_under(&Key::of(policy), pod))
}

pub(crate) fn find_ephemeral_data(fleet: &Fleet, policy: &Policy, pod: &PodView) -> Option<Box<EphemeralData>> {
    let (risk, node) = (find_removal_risk(fleet, policy, pod)?, policy.node_container(pod)?);
    let impossible = |why: &str| Err(format!("its container cannot be restarted alone, because {why}"));
    let container = if risk.includes_container {
        impossible("its files end with it")
    } else if let Some(kind) = pod.find_other_operator() {
        impossible(&format!("its {kind} may replace a pod whose image changes"))
    } else if node.is_sidecar {
        impossible("it is an init container")
    } else if !fleet.is_granted(Right::ContainerRestart) {
        Err(CONTAINER_RESTART_ADVICE.into())
    } else if respell_image(&node.image, &node.running_image).is_none() {
        impossible("the kubelet reports no digest from the registry of its image")
    } else {
        Ok(node.name.clone())
    };
    Some(Box::new(EphemeralData { loss: risk.why, container }))
}

/// Why a pod that signs must not run beside its replacement: whatever is not known counts as a risk. `None` also for the other roles.
pub fn find_overlap_risk(fleet: &Fleet, policy: &Policy, pod: &PodView) -> Option<String> {
    if !matches!(policy.role, Role::Validator | Role::Signer) {
        return None;
    }
    let why = explain_shared_signer(fleet, policy, &pod.details.setup.key_place)?;
    Some(format!("a second copy of this client could get its keys slashed: {why}"))
}

/// What is missing for a client of this policy that has its keys there.
pub fn explain_shared_signer(fleet: &Fleet, policy: &Policy, keys: &KeyPlace) -> Option<String> {
    if !policy.shared_slashing_protection {
        return Some("its policy lacks sharedSlashingProtection".into());
    }
    if *keys != KeyPlace::Web3Signer {
        return keys.explain_doubt();
    }
    let needed = policy.needs.iter().filter_map(|need| {
        fleet.policies.get(&Key { namespace: policy.id.namespace.clone(), name: need.policy.clone() })
    });
    let is_web3signer =
        |other: &Policy| other.sources.iter().any(|of| matches!(of.kind, SourceKind::Web3Signer(_)));
    let signers = needed.filter(|entry| is_web3signer(&entry.policy)).flat_map(|entry| entry.targets.values());
    // One that has not started signs nothing.
    let worst = signers
        .filter(|signer| !signer.pod.is_pending() && !signer.pod.finished)
        .min_by_key(|signer| (signer.has_slashing_protection, &signer.pod.name));
    match worst.map(|signer| (signer.has_slashing_protection, &signer.pod.name)) {
        None => Some("no pod of its Web3Signer is watched: name the policy of those in `needs`".into()),
        Some((None, pod)) => Some(format!("{pod} has not shown whether its slashing protection is on")),
        Some((Some(false), pod)) => Some(format!("the slashing protection of {pod} is off")),
        Some((Some(true), _)) => None,
    }
}
