//! Pods as read from the API server.

use std::{borrow::Cow, collections::BTreeMap};

use mainstay_resources::{IN_ROTATION, SERVING};

use super::{Gate, PodDetails};
use crate::{
    pod::{Place, Rotation, Services, Switch},
    signal::{Server, kubernetes::KnownExit},
};

/// Label with the hash that ends the name of a Deployment's `ReplicaSet`.
const TEMPLATE_HASH: &str = "pod-template-hash";
/// Label with the revision that a pod of a `StatefulSet` was created from.
const REVISION: &str = "controller-revision-hash";

// The flags are independent of each other.
#[expect(clippy::struct_excessive_bools)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PodView {
    pub namespace: String,
    pub name: String,
    pub uid: String,
    /// For preconditions.
    pub resource_version: String,
    pub labels: BTreeMap<String, String>,
    /// Whether it opted out, by annotation or label.
    pub ignored: bool,
    /// The state of its readiness gate for rotation, if it declares one.
    pub gate: Option<Gate>,
    /// The policy (uid) that last changed its rotation; empty if none did.
    pub rotated_by: String,
    pub rotated_at: Option<Server>,
    /// Since when Mainstay has had it serve as the upstream, or until when it did.
    pub serving_since: Option<Server>,
    pub serving_until: Option<Server>,
    pub ip: Option<String>,
    pub node: Option<String>,
    pub host_network: bool,
    /// The workload that recreates it. `None` without a controller, and for a static pod: deleting its mirror does not
    /// affect the containers.
    pub owner: Option<Owner>,
    /// Set by [`assign_replicas`](crate::plan::assign_replicas).
    pub replica: Option<Box<Replica>>,
    /// By the API server's clock.
    pub created: Option<Server>,
    /// TCP container ports by name and number, including those of native sidecars.
    pub ports: Vec<(Option<String>, u16)>,
    /// Of its containers and init containers.
    pub images: Vec<String>,
    pub terminating: bool,
    /// When the grace period of its deletion ends.
    pub deleted_by: Option<Server>,
    /// Termination grace period (seconds); during a deletion, the one granted for it.
    pub grace: u64,
    /// When the kubelet accepted it, by the node's clock, which is expected to be close to that of the API server.
    pub started: Option<Server>,
    /// When the oldest of its running containers started, init containers aside; or the one that Mainstay has restarted alone.
    pub running_since: Option<Server>,
    /// Whether the kubelet reports it ready, or would without Mainstay's own gate: otherwise a rule on `ready` would keep a
    /// pod out of rotation for ever.
    pub ready: bool,
    /// Whether its containers have been ready since the last of them started, and no longer are.
    pub was_ready: bool,
    /// Restarts of all its containers.
    pub restarts: u64,
    /// The worst reason for which a container waits, such as `CrashLoopBackOff`; empty if none waits.
    pub waiting_reason: String,
    /// How the last terminated container ended, such as `OOMKilled (exit 137)`; empty if none did.
    pub last_exit: String,
    /// Whether a restart does not help after that exit, and the pod has not become ready since.
    pub fatal_exit: bool,
    /// When that container ended, and what its exit means.
    pub exited_at: Option<Server>,
    pub known_exit: Option<&'static KnownExit>,
    /// `Pending`, `Running`, `Succeeded`, `Failed` or `Unknown`.
    pub phase: String,
    /// Whether all its containers have terminated for good.
    pub finished: bool,
    pub details: PodDetails,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    pub kind: String,
    pub name: String,
    pub uid: String,
}

impl PodView {
    /// The place that it fills. A pod without a controller has only its name.
    pub fn replica_name(&self) -> Cow<'_, str> {
        self.slot().unwrap_or(Cow::Borrowed(&self.name))
    }

    /// That of a pod of a `StatefulSet` too.
    pub fn name_workload(&self) -> Option<Cow<'_, str>> {
        self.workload().or_else(|| Some(self.owner.as_ref()?.name.as_str().into()))
    }

    /// Its Kubernetes node; empty if it has none.
    pub fn machine(&self) -> &str {
        self.node.as_deref().unwrap_or_default()
    }

    /// Empty if it is unknown. Kubernetes copies the label from the node since 1.35; with older versions a pod template may set it.
    pub fn zone(&self) -> &str {
        self.labels.get("topology.kubernetes.io/zone").map_or("", String::as_str)
    }

    pub fn key(&self) -> crate::policy::Key {
        crate::policy::Key { namespace: self.namespace.clone(), name: self.name.clone() }
    }

    pub fn is_in_crash_loop(&self) -> bool {
        self.waiting_reason == "CrashLoopBackOff"
    }

    pub fn health(&self) -> crate::signal::kubernetes::PodHealth {
        crate::signal::kubernetes::PodHealth {
            ready: self.ready,
            restarts: self.restarts,
            waiting_reason: self.waiting_reason.clone(),
            last_exit: self.last_exit.clone(),
            fatal: self.fatal_exit,
        }
    }

    /// Whether an init container runs, for example to download a snapshot.
    pub fn initialises(&self) -> bool {
        self.waiting_reason == "PodInitializing" && !self.terminating
    }

    /// The replica that the pod is, across restarts: the one assigned to it, else its own name if that is numbered, else the
    /// name of its workload. `None` without a controller.
    pub fn slot(&self) -> Option<Cow<'_, str>> {
        self.owner.as_ref()?;
        Some(match &self.replica {
            Some(replica) => replica.slot.as_str().into(),
            None if self.has_ordinal() => self.name.as_str().into(),
            None => self.workload()?,
        })
    }

    /// The name of its Deployment, or kind and name of another workload, such as `daemonset-geth`. `None` without a
    /// controller and in a `StatefulSet`.
    pub fn workload(&self) -> Option<Cow<'_, str>> {
        let owner = self.owner.as_ref()?;
        Some(match owner.kind.as_str() {
            "StatefulSet" => return None,
            "ReplicaSet" => match self.labels.get(TEMPLATE_HASH).and_then(|hash| deployment(&owner.name, hash)) {
                Some(deployment) => deployment.into(),
                None => format!("replicaset-{}", owner.name).into(),
            },
            kind => format!("{}-{}", kind.to_lowercase(), owner.name).into(),
        })
    }

    /// Whether its controller numbers its pods, and so gives its replacement the same name. A random suffix has five
    /// characters, which may all be digits.
    pub(crate) fn has_ordinal(&self) -> bool {
        let is_ordinal = |suffix: &str| suffix.len() < 5 && suffix.parse::<u16>().is_ok();
        self.owner.as_ref().is_some_and(|owner| match owner.kind.as_str() {
            "StatefulSet" => true,
            "ReplicaSet" | "DaemonSet" => false,
            _ => {
                self.name != owner.name && self.name.rsplit_once('-').is_some_and(|(_, suffix)| is_ordinal(suffix))
            }
        })
    }

    /// Whether it has taken the place of the pod `former` (uid), which was the replica `slot`.
    pub fn replaces(&self, slot: &str, former: &str) -> bool {
        // A name that is not the pod's own may be with a sibling until the remediation is in the cache.
        let is_known = match &self.replica {
            Some(replica) => replica.slot == slot && replica.last_target.as_deref() == Some(former),
            None => self.name == slot,
        };
        is_known && self.uid != former && !self.terminating
    }

    /// What controls its rotation. If the pod has the label, the label decides, whatever its value: it fails open, and only
    /// affects Services that select by it.
    pub fn switch(&self) -> Switch {
        if self.gate.is_some() && !self.labels.contains_key(IN_ROTATION) { Switch::Gate } else { Switch::Label }
    }

    /// Whether it is in rotation, as far as the pod itself shows.
    pub fn rotation(&self, now: Server) -> Rotation {
        let switch = self.switch();
        let place = match (switch, self.labels.get(IN_ROTATION).map(String::as_str), self.gate) {
            (Switch::Label, Some("true"), _) | (Switch::Gate, _, Some(Gate::Open)) => Place::In,
            (Switch::Label, Some("false"), _) | (Switch::Gate, _, Some(Gate::Unsaid | Gate::Shut)) => Place::Out,
            (Switch::Label, _, _) | (Switch::Gate, _, None) => Place::Nowhere,
        };
        // A time in the future comes from a wrong clock; the pod's start is used instead.
        let rotated_at = self.rotated_at.filter(|at| !at.is_of_the_future(now));
        let since = rotated_at.or(self.started).map_or(0, |at| now.since(at));
        Rotation {
            place,
            by: self.rotated_by.clone(),
            since,
            services: Services::Unread,
            switch,
            is_owned_by_label: false,
            fails_its_probe: self.was_ready,
        }
    }

    /// Whether Mainstay has to open its readiness gate: the gate has no status yet, or the label decides and the gate is in
    /// the way. A gate that was closed, by Mainstay or others, is opened again only by the one that closed it.
    pub fn waits_at_its_gate(&self) -> bool {
        let shut = match self.gate {
            Some(Gate::Unsaid) => true,
            Some(Gate::Shut) => self.switch() == Switch::Label,
            Some(Gate::Open) | None => false,
        };
        shut && !self.ignored && !self.terminating && !self.finished
    }

    /// Whether it has the label by which a Service selects the upstream.
    pub fn is_serving(&self) -> bool {
        self.labels.get(SERVING).is_some_and(|value| value == "true")
    }

    /// Whether it has ended for good, and still has the name that its replacement needs.
    pub fn blocks_its_replacement(&self) -> bool {
        self.finished && !self.terminating && self.is_recreated_by_name()
    }

    /// Whether its replacement gets its name, and so cannot exist beside it.
    pub fn is_recreated_by_name(&self) -> bool {
        self.owner
            .as_ref()
            .is_some_and(|owner| owner.kind != "Job" && (self.has_ordinal() || owner.name == self.name))
    }

    /// Whether it waits for a machine, an image or its init containers.
    pub fn is_pending(&self) -> bool {
        self.phase == "Pending"
    }

    pub fn revision(&self) -> Option<&str> {
        self.labels.get(REVISION).map(String::as_str)
    }
}

fn deployment<'a>(replica_set: &'a str, hash: &str) -> Option<&'a str> {
    replica_set.strip_suffix(hash)?.strip_suffix('-').filter(|name| !name.is_empty())
}

/// The replica of a pod, where the pod alone does not show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replica {
    pub slot: String,
    /// The pod (uid) of the replica's last remediation, if it had one.
    pub last_target: Option<String>,
    /// Whether this pod is ending, and another one is the replica now.
    pub is_replaced: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(label: Option<&str>, gate: Option<Gate>) -> PodView {
        let labels = label.map(|value| (IN_ROTATION.to_owned(), value.to_owned()));
        PodView { labels: labels.into_iter().collect(), gate, ..PodView::default() }
    }

    #[test]
    fn rotation_depends_on_the_gate_unless_there_is_a_label() {
        for (label, gate, switch, place) in [
            (None, None, Switch::Label, Place::Nowhere),
            (None, Some(Gate::Open), Switch::Gate, Place::In),
            (None, Some(Gate::Shut), Switch::Gate, Place::Out),
            (None, Some(Gate::Unsaid), Switch::Gate, Place::Out),
            (Some("true"), None, Switch::Label, Place::In),
            (Some("true"), Some(Gate::Shut), Switch::Label, Place::In),
            (Some("false"), Some(Gate::Open), Switch::Label, Place::Out),
            (Some("never"), Some(Gate::Open), Switch::Label, Place::Nowhere),
        ] {
            let rotation = pod(label, gate).rotation(Server(0));
            assert_eq!((rotation.switch, rotation.place), (switch, place), "{label:?} {gate:?}");
        }
    }

    #[test]
    fn rotation_time_far_in_the_future_is_ignored() {
        let now = Server(1_800_000_000_000);
        let turned = |rotated_at| PodView { rotated_at: Some(rotated_at), ..pod(Some("false"), None) };
        let started = |pod: PodView| PodView { started: Some(Server(now.0 - 900_000)), ..pod };
        assert_eq!(started(turned(Server(now.0 - 60_000))).rotation(now).since, 60_000);
        assert_eq!(started(turned(now.plus(60_000))).rotation(now).since, 0);
        assert_eq!(started(turned(now.plus(315_360_000_000))).rotation(now).since, 900_000);
    }

    #[test]
    fn gate_waits_if_it_has_no_status_or_the_label_decides() {
        assert!(pod(None, Some(Gate::Unsaid)).waits_at_its_gate());
        assert!(!pod(None, Some(Gate::Shut)).waits_at_its_gate(), "it was closed on purpose");
        assert!(!pod(None, Some(Gate::Open)).waits_at_its_gate());
        assert!(!pod(Some("false"), None).waits_at_its_gate());
        for gate in [Gate::Unsaid, Gate::Shut] {
            assert!(pod(Some("true"), Some(gate)).waits_at_its_gate(), "the label decides");
        }
        for change in [
            (|pod: &mut PodView| pod.ignored = true) as fn(&mut PodView),
            |pod| pod.terminating = true,
            |pod| pod.finished = true,
        ] {
            let mut pod = pod(None, Some(Gate::Unsaid));
            change(&mut pod);
            assert!(!pod.waits_at_its_gate(), "{pod:?}");
        }
    }
}
