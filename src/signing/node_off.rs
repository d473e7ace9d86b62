//! Proof that a launcher's machine is off: the platform or an operator has set the taint
//! `node.kubernetes.io/out-of-service`, and everything else that is known of the node agrees.
//!
//! A taint stays until it is removed, even if the machine has come back and is cut off or paused later. So it counts only if
//! this process saw the node without it before, and the Lease was not renewed since.

use std::sync::Arc;

use super::{Pod, Proof, finalizer::SignerPod};

/// The taint, with the effect `NoExecute`.
pub const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";

/// A Kubernetes node, with the Lease that its kubelet renews.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Machine {
    /// A node that was recreated under the same name has another one.
    pub uid: String,
    /// By the API server's clock (seconds since the Unix epoch).
    pub created: i64,
    pub tainted: bool,
    pub ready: bool,
    /// The last renewal of its Lease; `None` if it has no Lease.
    pub renewal: Option<String>,
}

/// What this process has seen of a node so far.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub enum Watch {
    /// Nothing that could support a proof.
    #[default]
    Unseen,
    /// The node of this uid had no taint.
    Untainted(String),
    /// The taint was added while the node was observed.
    Tainted {
        uid: String,
        /// The last renewal of its Lease at that time.
        renewal: String,
        /// By this process's monotonic clock (milliseconds).
        since: u64,
    },
    /// The taint may be old, or the Lease was renewed after it was added.
    Stale,
}

impl Watch {
    /// The state after another observation.
    #[must_use]
    pub fn saw(&self, machine: Option<&Machine>, now: u64) -> Self {
        let Some(machine) = machine else { return Self::Unseen };
        if !machine.tainted {
            return Self::Untainted(machine.uid.clone());
        }
        match (self, &machine.renewal) {
            (Self::Untainted(uid), Some(renewal)) if *uid == machine.uid => {
                Self::Tainted { uid: uid.clone(), renewal: renewal.clone(), since: now }
            }
            (Self::Tainted { uid, renewal, .. }, Some(same)) if *uid == machine.uid && renewal == same => {
                self.clone()
            }
            (_, _) => Self::Stale,
        }
    }
}

/// Whether the machine of this very pod is off: its Lease was not renewed for `wait` (milliseconds) after the taint was
/// added. `watch` includes the observation `machine`. The error says what is missing.
pub fn is_off(
    holder: &Arc<Pod>,
    signer_pod: Option<&SignerPod>,
    machine: Option<&Machine>,
    watch: &Watch,
    now: u64,
    wait: u64,
) -> Result<Proof, String> {
    let node = &holder.node;
    let gone = "its pod is gone, so its machine is unknown";
    let signer_pod = signer_pod.filter(|signer_pod| signer_pod.uid == holder.uid).ok_or(gone)?;
    if signer_pod.node != *node {
        return Err(format!("its pod is on node {}, and the record says {node}", signer_pod.node));
    }
    if !signer_pod.deleted {
        return Err("its pod is not being deleted".into());
    }
    let machine = machine.ok_or_else(|| format!("node {node} is gone, which proves nothing"))?;
    // Both times are whole seconds of one clock: within one second the order is unknown.
    if machine.created >= signer_pod.created {
        return Err(format!("node {node} is younger than the pod: it may be another machine of that name"));
    }
    if !machine.tainted {
        return Err(format!("node {node} does not have the taint {OUT_OF_SERVICE}"));
    }
    if machine.ready {
        return Err(format!("node {node} is Ready"));
    }
    match watch {
        Watch::Tainted { uid, since, .. } if *uid == machine.uid && now.saturating_sub(*since) >= wait => {
            Ok(Proof::NodeOff(Arc::clone(holder)))
        }
        Watch::Tainted { .. } => Err(format!("node {node} has not had its taint for long enough yet")),
        Watch::Unseen | Watch::Untainted(_) | Watch::Stale => Err(format!(
            "the taint of node {node} may be an old one: it was there before Mainstay observed the node, or the node has \
             renewed its Lease since. If the machine is off, remove the taint and add it again"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Spoil = fn(&mut Case);

    const WAIT: u64 = 30_000;

    struct Case {
        signer_pod: Option<SignerPod>,
        machine: Option<Machine>,
        watch: Watch,
        now: u64,
    }

    fn holder() -> Arc<Pod> {
        Arc::new(Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() })
    }

    fn machine(tainted: bool, renewal: &str) -> Machine {
        Machine { uid: "m1".into(), created: 100, tainted, ready: false, renewal: Some(renewal.into()) }
    }

    /// The state after these observations, one per second.
    fn after(looks: &[Option<Machine>]) -> Watch {
        let looks = looks.iter().zip(0_u64..);
        looks.fold(Watch::default(), |watch, (machine, at)| watch.saw(machine.as_ref(), at * 1_000))
    }

    fn off() -> Case {
        let signer_pod = SignerPod {
            uid: "u1".into(),
            node: "n1".into(),
            created: 101,
            deleted: true,
            terminal: false,
            version: "1".into(),
            finalizers: Vec::new(),
            containers: Vec::new(),
        };
        let watch = after(&[Some(machine(false, "r1")), Some(machine(true, "r2")), Some(machine(true, "r2"))]);
        Case { signer_pod: Some(signer_pod), machine: Some(machine(true, "r2")), watch, now: 1_000 + WAIT }
    }

    fn evaluate(case: &Case) -> Result<Proof, String> {
        is_off(&holder(), case.signer_pod.as_ref(), case.machine.as_ref(), &case.watch, case.now, WAIT)
    }

    #[test]
    fn machine_is_off_if_all_evidence_agrees() {
        assert_eq!(evaluate(&off()), Ok(Proof::NodeOff(holder())));
    }

    #[test]
    fn machine_is_not_off_if_any_evidence_is_missing() {
        let table: &[(&str, Spoil)] = &[
            ("its pod is gone", |case| case.signer_pod = None),
            ("its pod is gone", |case| case.signer_pod.as_mut().unwrap().uid = "twin".into()),
            ("the record says n1", |case| case.signer_pod.as_mut().unwrap().node = "n2".into()),
            ("not being deleted", |case| case.signer_pod.as_mut().unwrap().deleted = false),
            ("n1 is gone", |case| case.machine = None),
            ("younger than the pod", |case| case.machine.as_mut().unwrap().created = 101),
            ("does not have the taint", |case| case.machine.as_mut().unwrap().tainted = false),
            ("is Ready", |case| case.machine.as_mut().unwrap().ready = true),
            ("long enough", |case| case.now -= 1),
            ("may be an old one", |case| case.watch = Watch::Stale),
            ("may be an old one", |case| case.watch = Watch::Unseen),
        ];
        for (why, spoil) in table {
            let mut case = off();
            spoil(&mut case);
            let said = evaluate(&case).expect_err(why);
            assert!(said.contains(why), "{why}: {said}");
        }
    }

    #[test]
    fn taint_counts_if_it_is_new_and_no_renewal_followed() {
        let (free, taint) = (|renewal| Some(machine(false, renewal)), |renewal| Some(machine(true, renewal)));
        let begun = |since| Watch::Tainted { uid: "m1".into(), renewal: "r2".into(), since };
        assert_eq!(after(&[free("r1"), taint("r2"), taint("r2")]), begun(1_000));
        // It may have been added before the machine came back.
        assert_eq!(after(&[taint("r2"), taint("r2")]), Watch::Stale);
        assert_eq!(after(&[free("r1"), taint("r2"), taint("r3"), taint("r3")]), Watch::Stale);
        assert_eq!(after(&[free("r1"), taint("r2"), taint("r3"), free("r3"), taint("r2")]), begun(4_000));
        // Recreated under the same name.
        let other = Some(Machine { uid: "m2".into(), ..machine(true, "r2") });
        assert_eq!(after(&[free("r1"), other.clone()]), Watch::Stale);
        assert_eq!(after(&[free("r1"), taint("r2"), other]), Watch::Stale);
        assert_eq!(after(&[free("r1"), taint("r2"), None, taint("r2")]), Watch::Stale);
        // Without a Lease it is unknown whether the machine runs.
        let without = Some(Machine { renewal: None, ..machine(true, "") });
        assert_eq!(after(&[free("r1"), without.clone()]), Watch::Stale);
        assert_eq!(after(&[free("r1"), taint("r2"), without]), Watch::Stale);
    }
}
