//! What the steps `grow`, `memory`, `move`, `resync` and `upgrade` need to know of a pod.

use std::{collections::BTreeMap, time::Duration};

use mainstay_resources::{NodeRemediation, ResyncReport, SIGNING, Size};

use super::{PodView, probe::KubeletProbe};
use crate::{client::PodSetup, policy::Policy, signal::Server};

/// The names that public charts give the volume of a chain.
const USUAL_VOLUMES: [&str; 5] = ["data", "storage", "chain-data", "ledger", "datadir"];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct PodDetails {
    pub containers: Vec<ContainerView>,
    /// The init container whose failure keeps the pod from starting.
    pub failing_init: Option<Box<ContainerView>>,
    /// The name of each volume that is a claim, and that of the claim.
    pub claims: Vec<(String, String)>,
    /// Whether its settings, files or labels are those of a pod with a signing key.
    pub shows_keys: bool,
    /// Whether its owner has said that it needs no duties.
    pub expects_no_duties: bool,
    pub setup: PodSetup,
    /// What ties it to its machine, other than a claim.
    pub tie_to_machine: Option<&'static str>,
    /// Whether its next pod can run on no other machine.
    pub is_pinned: bool,
    /// Whether a `VerticalPodAutoscaler` sets its resources.
    pub is_autoscaled: bool,
    /// Why its machine has no room for its new resources.
    pub resize_refusal: Option<String>,
    /// Whether it has the init container `mainstay-prepare`.
    pub prepares: bool,
    pub resync_report: Option<Box<ResyncReport>>,
    /// The images that Mainstay has asked its machine to pull.
    pub pulls: Box<[(String, PullState)]>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PullState {
    Pulling,
    Pulled,
    /// With the kubelet's reason. It keeps trying.
    Failed(String),
}

/// `reason`: why a container waits (Kubernetes 1.33, `pkg/kubelet/images/types.go`).
pub fn is_pull_failure(reason: &str) -> bool {
    reason.contains("Image") || matches!(reason, "RegistryUnavailable" | "SignatureValidationFailed")
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct ContainerView {
    pub name: String,
    pub image: String,
    /// What it runs or last ran according to its status: with the digest, if the runtime reports one. Empty without a status.
    pub running_image: String,
    /// The remediation (uid) that has last restarted it alone.
    pub restarted_by: Option<String>,
    /// A bit for each of [`PodDetails::claims`] that it writes to.
    pub written_claims: u32,
    /// Whether it is an init container that keeps running.
    pub is_sidecar: bool,
    pub ports: Vec<u16>,
    pub memory_limit: Option<Size>,
    pub memory_request: Option<Size>,
    /// `None` while it does not run.
    pub running_since: Option<Server>,
    /// When it last ended with an error.
    pub failed_at: Option<Server>,
    /// When the run began that ended so.
    pub failed_start: Option<Server>,
    /// With which code it ended so.
    pub exit_code: Option<i32>,
    /// Whether the kernel ended it then.
    pub was_killed_for_memory: bool,
    /// Its restarts, and one more while it waits for the next.
    pub exits: u64,
    /// The length of its last run, if that ended as after SIGTERM or SIGKILL.
    pub run_before_signal: Option<Duration>,
    pub liveness_probe: Option<Box<KubeletProbe>>,
    pub startup_probe: Option<Box<KubeletProbe>>,
    pub has_stop_hook: bool,
    /// Whether it may write to a volume that outlasts the pod.
    pub stores_data: bool,
}

impl ContainerView {
    pub fn memory_kill(&self) -> Option<Server> {
        self.failed_at.filter(|_| self.was_killed_for_memory)
    }
}

impl PodView {
    pub fn container(&self, name: &str) -> Option<&ContainerView> {
        self.details.containers.iter().find(|container| container.name == name)
    }

    /// The container or init container that has failed last, while that keeps the pod from being ready.
    pub fn find_crashing_container(&self) -> Option<&ContainerView> {
        let all = self.details.containers.iter().chain(self.details.failing_init.as_deref());
        all.filter(|container| !self.ready && container.failed_at.is_some())
            .max_by_key(|container| container.failed_at)
    }

    pub fn find_pull(&self, image: &str) -> Option<&PullState> {
        self.details.pulls.iter().find(|(pulled, _)| pulled == image).map(|(_, state)| state)
    }

    /// What upgrades the pod, if that is not its owner or Mainstay. Another operator would undo a change of its image.
    pub fn find_upgrade_manager(&self) -> Option<&str> {
        self.details.setup.is_under_cosmovisor.then_some("Cosmovisor").or_else(|| self.find_other_operator())
    }

    /// The kind of its owner, if that is none of Kubernetes' own.
    pub fn find_other_operator(&self) -> Option<&str> {
        let kind = self.owner.as_ref().map(|owner| owner.kind.as_str());
        kind.filter(|kind| !matches!(*kind, "StatefulSet" | "ReplicaSet" | "DaemonSet"))
    }

    /// Whether this remediation (uid) has restarted one of its containers.
    pub fn was_restarted_by(&self, remediation: &str) -> bool {
        self.details.containers.iter().any(|container| container.restarted_by.as_deref() == Some(remediation))
    }

    /// For a pod of the remediation's replica: whether it has another process than the one that the step was taken for.
    pub fn has_started_since(&self, entry: &NodeRemediation) -> bool {
        self.uid != entry.spec.target.uid
            || entry.metadata.uid.as_ref().is_some_and(|uid| self.was_restarted_by(uid))
    }
}

impl Policy {
    /// The container with the port of its first source, or else the first.
    pub fn node_container<'a>(&self, pod: &'a PodView) -> Option<&'a ContainerView> {
        let port = self.sources.iter().find_map(|source| source.kind.port());
        let port = port.and_then(|port| pod.ports.iter().find(|declared| port.means(declared))).map(|(_, of)| *of);
        let containers = &pod.details.containers;
        containers.iter().find(|of| port.is_some_and(|port| of.ports.contains(&port))).or(containers.first())
    }

    /// How often the node has ended, or an init container while that keeps it from starting.
    pub fn count_exits(&self, pod: &PodView) -> u64 {
        self.node_container(pod).filter(|_| !pod.is_pending()).map_or(pod.restarts, |container| container.exits)
    }

    /// The claim that holds the chain, or why there is none.
    pub fn chain_claim<'a>(&self, pod: &'a PodView) -> Result<&'a str, String> {
        let claims = &pod.details.claims;
        let named = |name: &str| claims.iter().find(|(volume, _)| volume == name).map(|(_, claim)| claim.as_str());
        match (&self.volume, &claims[..]) {
            (Some(name), _) => named(name)
                .ok_or_else(|| format!("the pod has no volume {name} that is a claim: correct spec.volume")),
            (None, []) => Err("the pod has no PersistentVolumeClaim".into()),
            (None, [(_, only)]) => Ok(only),
            (None, _) => USUAL_VOLUMES
                .into_iter()
                .find_map(named)
                .ok_or_else(|| "the pod has several claims: name the volume of the chain in spec.volume".into()),
        }
    }
}

/// Whether these are the labels of a member of a failover group.
pub fn is_labelled_as_signer(labels: &BTreeMap<String, String>) -> bool {
    ["mainstay.dev/signer", SIGNING].iter().any(|label| labels.contains_key(*label))
}
