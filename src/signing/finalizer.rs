//! Proof that a launcher's pod has ended, and when its object may be removed. The finalizer keeps the object of a pod that
//! is deleted by force until its processes are known to have ended.

use std::sync::Arc;

use super::{HandOver, Pod, Proof, Record};

pub const FINALIZER: &str = "mainstay.dev/signer";
/// The label of signing pods has the same name.
pub const LABEL: &str = FINALIZER;
/// The kubelet's reason for a container when it does not know how it ended.
const UNKNOWN: &str = "ContainerStatusUnknown";

/// A signing pod, as the API server shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignerPod {
    pub uid: String,
    /// The Kubernetes node.
    pub node: String,
    /// By the API server's clock (seconds since the Unix epoch).
    pub created: i64,
    /// Whether it has a deletionTimestamp.
    pub deleted: bool,
    /// Whether its phase is `Succeeded` or `Failed`. Not enough alone: the control plane also writes it for orphaned pods.
    pub terminal: bool,
    pub version: String,
    pub finalizers: Vec<String>,
    /// Every container in its spec or status, with init, sidecar and ephemeral ones.
    pub containers: Vec<Container>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Container {
    pub name: String,
    /// If it is recorded as terminated.
    pub ended: Option<Ended>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ended {
    /// By the node's clock (milliseconds since the Unix epoch). The API server stores whole seconds of it.
    pub at: Option<i64>,
    pub reason: String,
}

impl SignerPod {
    /// Whether it is being deleted and still has the finalizer.
    pub fn is_held(&self) -> bool {
        self.deleted && self.finalizers.iter().any(|one| one == FINALIZER)
    }
}

/// Whether the kubelet has confirmed that this very pod has ended. `renewed`: when the kubelet last renewed its node's Lease
/// (milliseconds since the Unix epoch, by the node's clock). The error says what is missing.
pub fn confirmed(
    holder: &Arc<Pod>,
    signer_pod: Option<&SignerPod>,
    renewed: Option<i64>,
) -> Result<Proof, String> {
    let gone = "its pod is gone, and its processes were not seen to end";
    let signer_pod = signer_pod.filter(|signer_pod| signer_pod.uid == holder.uid).ok_or(gone)?;
    if signer_pod.node != holder.node {
        return Err(format!("its pod is on node {}, and the record says {}", signer_pod.node, holder.node));
    }
    if !signer_pod.deleted {
        return Err("its pod is not being deleted: delete it, never with --force".into());
    }
    if !signer_pod.terminal {
        return Err("its pod has not ended".into());
    }
    if signer_pod.containers.is_empty() {
        return Err("nothing is known of its containers".into());
    }
    let mut last = i64::MIN;
    for Container { name, ended } in &signer_pod.containers {
        let ended = ended.as_ref().ok_or_else(|| format!("its container {name} is not recorded as ended"))?;
        if ended.reason == UNKNOWN {
            return Err(format!("its kubelet does not know how its container {name} ended"));
        }
        let at = ended.at.ok_or_else(|| format!("it is unknown when its container {name} ended"))?;
        last = last.max(at);
    }
    // Both are times of one clock. The end is cut to whole seconds: it may have been up to a second later.
    match renewed {
        Some(renewed) if renewed >= last.saturating_add(1_000) => Ok(Proof::KubeletConfirmed(Arc::clone(holder))),
        Some(_) => Err(format!("node {} has not renewed its Lease since its containers ended", holder.node)),
        None => Err(format!("node {} has no Lease, so it is unknown whether its kubelet runs", holder.node)),
    }
}

/// Whether a pod's object may be removed: it is evidence as long as the pod's signing term may continue.
pub fn may_go(record: Option<&Record>, uid: &str) -> bool {
    let holder = record.and_then(Record::holder);
    holder.is_none_or(|holder| holder.pod.uid != uid)
}

/// The pod of a member that has the finalizer, or needs it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberPod {
    pub name: String,
    pub pod: SignerPod,
    /// Whether the record of another identity may name it: two groups may name one `StatefulSet` by mistake.
    pub is_named_elsewhere: bool,
}

/// The pods that are being deleted and prove nothing any more.
pub fn releasable(record: Option<&Record>, pods: &[MemberPod]) -> Vec<MemberPod> {
    let is_free = |one: &&MemberPod| one.pod.is_held() && may_go(record, &one.pod.uid) && !one.is_named_elsewhere;
    pods.iter().filter(is_free).cloned().collect()
}

/// Whether the pod of a launcher's signing term has lost its finalizer.
pub fn is_missing(record: Option<&Record>, pods: &[MemberPod]) -> bool {
    let lacks_it =
        |one: &MemberPod| !may_go(record, &one.pod.uid) && one.pod.finalizers.iter().all(|name| name != FINALIZER);
    record.is_some_and(|record| matches!(record.hand_over, HandOver::Launcher(..))) && pods.iter().any(lacks_it)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Activation, Epoch, Event, Height, LaunchedSigner, Observed, Timing, Unreadable, decide,
        status::{State, Status},
        step,
    };

    type Spoil = fn(&mut SignerPod, &mut Option<i64>);

    const ENDED: i64 = 1_700_000_000_000;

    fn holder() -> Arc<Pod> {
        Arc::new(Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() })
    }

    fn container(name: &str, at: i64) -> Container {
        let ended = Some(Ended { at: Some(at), reason: "Completed".into() });
        Container { name: name.into(), ended }
    }

    fn signer_pod() -> SignerPod {
        SignerPod {
            uid: "u1".into(),
            node: "n1".into(),
            created: 0,
            deleted: true,
            terminal: true,
            version: "1".into(),
            finalizers: vec![FINALIZER.into()],
            containers: vec![container("signer", ENDED), container("sidecar", ENDED - 5_000)],
        }
    }

    #[test]
    fn pod_has_ended_if_all_evidence_is_there() {
        let proof = confirmed(&holder(), Some(&signer_pod()), Some(ENDED + 1_000));
        assert_eq!(proof, Ok(Proof::KubeletConfirmed(holder())));
    }

    #[test]
    fn pod_has_not_ended_if_any_evidence_is_missing() {
        let table: &[(&str, Spoil)] = &[
            ("not seen to end", |pod, _| pod.uid = "twin".into()),
            ("the record says n1", |pod, _| pod.node = "n2".into()),
            ("not being deleted", |pod, _| pod.deleted = false),
            ("has not ended", |pod, _| pod.terminal = false),
            ("nothing is known", |pod, _| pod.containers.clear()),
            ("sidecar is not recorded as ended", |pod, _| pod.containers[1].ended = None),
            ("does not know how its container signer", |pod, _| {
                pod.containers[0].ended.as_mut().unwrap().reason = UNKNOWN.into();
            }),
            ("it is unknown when", |pod, _| pod.containers[0].ended.as_mut().unwrap().at = None),
            // The second has not passed.
            ("has not renewed", |_, renewed| *renewed = Some(ENDED + 999)),
            ("has not renewed", |_, renewed| *renewed = Some(ENDED - 1)),
            // The last container to end counts.
            ("has not renewed", |pod, _| pod.containers[1].ended.as_mut().unwrap().at = Some(ENDED + 9_000)),
            ("has no Lease", |_, renewed| *renewed = None),
        ];
        for (why, spoil) in table {
            let (mut pod, mut renewed) = (signer_pod(), Some(ENDED + 2_000));
            spoil(&mut pod, &mut renewed);
            let said = confirmed(&holder(), Some(&pod), renewed).expect_err(why);
            assert!(said.contains(why), "{said}");
        }
        assert!(signer_pod().is_held());
        assert!(confirmed(&holder(), None, Some(ENDED + 2_000)).is_err(), "a pod that is gone");
    }

    #[test]
    fn pod_may_be_removed_after_its_signing_term() {
        let hand_over = HandOver::Launcher(LaunchedSigner::Command, Timing { hold: 1, drift: 0, margin: 0 });
        let offer = Event::Offered { pod: holder(), activation: Activation(1), hand_over };
        let active = step(&Record::adopted(Epoch(0), Activation(0), Height(0)), offer);
        let mut revoking = step(&active, Event::Wanted { epoch: Epoch(1) });
        revoking.claims = 1;
        for held in [&active, &revoking] {
            assert!(!may_go(Some(held), "u1"));
            assert!(may_go(Some(held), "another"));
        }
        let released = Event::Released { epoch: Epoch(1), uid: "u1".into() };
        assert!(may_go(Some(&step(&revoking, released)), "u1"));
        assert!(may_go(None, "u1"));
    }

    #[test]
    fn decision_releases_only_deleted_pods_that_no_record_names() {
        let hand_over = HandOver::Launcher(LaunchedSigner::Key, Timing { hold: 1, drift: 0, margin: 0 });
        let offer = Event::Offered { pod: holder(), activation: Activation(2), hand_over };
        let record = step(&Record::adopted(Epoch(1), Activation(1), Height(0)), offer);
        let member = |uid: &str, deleted, is_named_elsewhere| {
            let (finalizers, node) = (vec![FINALIZER.into()], "n1".into());
            let (version, containers) = (String::new(), Vec::new());
            let pod = SignerPod {
                uid: uid.into(),
                node,
                created: 0,
                deleted,
                terminal: false,
                version,
                finalizers,
                containers,
            };
            MemberPod { name: uid.into(), pod, is_named_elsewhere }
        };
        let mut pods = vec![
            member("u1", true, false),
            member("free", true, false),
            member("runs", false, false),
            member("twin", true, true),
        ];
        let seen = Observed { record: Ok(Some(record.clone())), member_pods: pods.clone(), ..Observed::default() };
        assert_eq!(decide(&seen).release, [pods[1].clone()]);
        let unreadable = Err(Unreadable { field: "phase".into(), why: "".into(), later: false });
        assert_eq!(decide(&Observed { record: unreadable, ..seen.clone() }).release, []);
        assert_eq!(decide(&Observed { invalid: Some(Status::new(State::Invalid, "")), ..seen }).release, []);

        pods[1].pod.finalizers.clear();
        assert!(!is_missing(Some(&record), &pods));
        pods[0].pod.finalizers.clear();
        assert!(is_missing(Some(&record), &pods));
    }
}
