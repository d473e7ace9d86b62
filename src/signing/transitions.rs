//! The state machine of a signing identity.

use std::sync::Arc;

use super::{
    Activation, Boot, Carried, Epoch, HandOver, Height, Holder, Missing, Phase, Pod, Proof, Record, Shut, Term,
    renewal::{Absence, RenewalOffer},
};

/// How much time a revoked remote signer has to seal before its frozen window counts as proof (milliseconds). After a seal
/// the next term need not wait; safety does not depend on this.
pub const SEAL_WITHIN: u64 = 10_000;

/// What happened or was observed. It may be false or outdated, unless it says otherwise.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// The signing term must end. If the same member signs next, this restarts its signer.
    Wanted {
        /// The term that this was decided about: a late order ends no other one.
        epoch: Epoch,
    },
    /// The former signer was examined. `proof` must be true: safety depends on it.
    Found {
        proof: Option<Proof>,
        share: Share,
        /// How long this process has known of `Revoking`, by its monotonic clock (milliseconds).
        waited: u64,
    },
    /// Commits lack the key. This must be true: safety depends on it.
    Absent(Absence),
    /// Mainstay has verified the chain's validators.
    Renewable(RenewalOffer),
    /// An operator confirms that this pod has stopped for good.
    Released { epoch: Epoch, uid: String },
    /// This member is chosen to sign next.
    Offered { pod: Arc<Pod>, activation: Activation, hand_over: HandOver },
    /// The signer works, where no process of Mainstay claims the term: the endpoint leads to it, or the owner's job has
    /// activated it.
    Begun { epoch: Epoch },
    /// The owner's job failed or is late: nothing proves that the former signer has stopped.
    Unproven { epoch: Epoch },
    /// The key must not be used any more.
    Shut(Shut),
    /// An operator confirms that no process with this key runs anywhere, and that it never signed above the floor. The only
    /// way to continue after the record itself was restored from a backup, or the key was disabled.
    Adopted {
        /// The highest term that any signer, log or operator knows of.
        above: Epoch,
        /// No lower than anything that it can have signed: [`super::above_head`].
        floor: Height,
        activation: Activation,
    },
    /// An operator confirms that the signer's pod has stopped for good, and that it never signed above the floor. The only
    /// way to continue if no block passes the ceiling without this key.
    AdoptedAfter {
        epoch: Epoch,
        uid: String,
        /// The highest height that it signed.
        floor: Height,
        activation: Activation,
    },
}

/// The key's share of the voting power.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Share {
    /// Less than a third: the chain passes any ceiling without this key.
    Small,
    /// A third or more.
    Third,
    Unknown,
}

/// The record after an event. If it differs from the one that was read, it is written with the resourceVersion of that read;
/// if the write fails, the record is read again and the event is dropped.
///
/// Signing never moves back automatically: a former signer that is healthy again stays a standby until an order says
/// otherwise.
#[must_use]
pub fn step(record: &Record, event: Event) -> Record {
    let mut next = record.clone();
    match (&record.phase, event) {
        (Phase::Active(holder), Event::Wanted { epoch }) if epoch == record.term.epoch => {
            next.phase = Phase::Revoking { holder: holder.clone(), blocked: None };
        }
        (Phase::Revoking { holder, .. }, Event::Found { proof, share, waited }) => {
            match fence(record, holder, proof, share, waited) {
                Finding::Proven(proof) => {
                    next.carried = left(record, holder);
                    next.phase = Phase::Fenced(proof);
                }
                Finding::Wait => {}
                Finding::Blocked(why) => {
                    next.phase = Phase::Revoking { holder: holder.clone(), blocked: Some(why) };
                }
            }
        }
        (Phase::Revoking { .. } | Phase::Fenced(_), Event::Absent(absence))
            if record.needs_absence() && absence.ends(record.ceiling, record.renewed_heights()) =>
        {
            (next.phase, next.ceiling) = (Phase::Fenced(Proof::AbsentFromCommits), absence.through);
        }
        (Phase::Active(_), Event::Renewable(offer)) => next = record.take_offer(&offer).unwrap_or(next),
        // That the pod has stopped does not say how far commits had taken it.
        (Phase::Revoking { holder, .. }, Event::Released { epoch, uid })
            if epoch == record.term.epoch && uid == holder.pod.uid && record.renewed_heights() == 0 =>
        {
            next.carried = left(record, holder);
            next.phase = Phase::Fenced(Proof::Asserted);
        }
        (Phase::Active(holder), Event::Begun { epoch })
            if epoch == record.term.epoch && !record.hand_over.is_claimed() && holder.boot.is_none() =>
        {
            next.phase = Phase::Active(Holder { boot: Some(Boot(record.term.activation.0)), ..holder.clone() });
            next.claims = 1;
        }
        (Phase::Revoking { holder, .. }, Event::Unproven { epoch })
            if epoch == record.term.epoch && record.hand_over == HandOver::Job =>
        {
            next.phase = Phase::Revoking { holder: holder.clone(), blocked: Some(Missing::Proof) };
        }
        (Phase::Fenced(_), Event::Offered { pod, activation, hand_over })
            if record.shut.is_none() && record.leads_to(hand_over) && !record.needs_absence() =>
        {
            if let Some(epoch) = after(record.term.epoch) {
                next = activate(record, Term { epoch, activation }, pod, hand_over);
            }
        }
        (_, Event::Shut(why)) => next.shut = next.shut.max(Some(why)),
        // A confirmation about an earlier term says nothing about what was signed since.
        (_, Event::Adopted { above, .. }) if above < record.term.epoch => {}
        (_, Event::Adopted { above, floor, activation }) => {
            if let Some(epoch) = after(above) {
                next = Record::adopted(epoch, activation, floor.max(record.bound()));
                next.renewal.clone_from(&record.renewal);
            }
        }
        (_, Event::AdoptedAfter { epoch, uid, floor, activation }) if epoch == record.term.epoch => {
            if let (Some(least), Some(epoch)) = (record.outlived(&uid), after(epoch)) {
                next = Record::adopted(epoch, activation, floor.max(least));
            }
        }
        // Late, false, or about another term.
        (_, _) => {}
    }
    next
}

enum Finding {
    Proven(Proof),
    Wait,
    Blocked(Missing),
}

/// Whether it is certain that the former signer signs nothing more in this term.
fn fence(record: &Record, holder: &Holder, proof: Option<Proof>, share: Share, waited: u64) -> Finding {
    match record.hand_over {
        HandOver::Gate if record.is_tight() => Finding::Proven(Proof::SignerRefuses),
        HandOver::Gate if waited < SEAL_WITHIN => Finding::Wait,
        HandOver::Gate => match share {
            Share::Small if record.needs_absence() => Finding::Wait,
            Share::Small => Finding::Proven(Proof::WindowFrozen),
            Share::Third | Share::Unknown => Finding::Blocked(Missing::ChainNeedsUs),
        },
        // Its launcher saw the command end, or no launcher ever claimed the term.
        HandOver::Launcher(..) if record.sealed.is_some() || record.claims == 0 => {
            Finding::Proven(Proof::SignerRefuses)
        }
        // Both are needed: the proof does not cover a process that the container runtime has orphaned, and the wait does not
        // cover a paused machine.
        HandOver::Launcher(_, timing) if waited < timing.wait() => Finding::Wait,
        HandOver::Launcher(..) => match proof {
            Some(proof) if proves(&proof, holder) => Finding::Proven(proof),
            Some(_) | None => Finding::Blocked(Missing::Proof),
        },
        // The external signer refuses a second signature by itself; without its endpoint the former member sends it no
        // requests.
        HandOver::Label if proof == Some(Proof::SignerRefuses) => Finding::Proven(Proof::SignerRefuses),
        HandOver::Job if proof == Some(Proof::JobSucceeded) => Finding::Proven(Proof::JobSucceeded),
        HandOver::Label | HandOver::Job => Finding::Wait,
    }
}

/// Whether a proof is about this very pod, and sufficient without a remote signer.
fn proves(proof: &Proof, holder: &Holder) -> bool {
    match proof {
        Proof::KubeletConfirmed(pod) | Proof::NodeOff(pod) => *pod == holder.pod,
        Proof::SignerRefuses
        | Proof::WindowFrozen
        | Proof::AbsentFromCommits
        | Proof::JobSucceeded
        | Proof::Asserted => false,
    }
}

/// What a term hands over when it has ended: what its launcher wrote with the seal or, if no process signed, what it had
/// received. In any other case only the member itself has it.
fn left(record: &Record, holder: &Holder) -> Option<Arc<Carried>> {
    match record.hand_over {
        HandOver::Launcher(..) if record.sealed.is_some() => record.carried.clone(),
        HandOver::Launcher(..) if record.claims == 0 => record.passed_on(),
        HandOver::Launcher(..) => {
            let (epoch, member) = (record.term.epoch, holder.pod.member.clone());
            Some(Arc::new(Carried { epoch, member, files: Vec::new() }))
        }
        HandOver::Gate | HandOver::Label | HandOver::Job => None,
    }
}

/// The next term starts above everything that the last one can have signed, with an empty window.
fn activate(record: &Record, term: Term, pod: Arc<Pod>, hand_over: HandOver) -> Record {
    let floor = record.bound();
    Record {
        term,
        adopted: record.adopted,
        hand_over,
        phase: Phase::Active(Holder { pod, boot: None }),
        floor,
        ceiling: floor,
        renewal: record.renewal.clone().filter(|_| hand_over == HandOver::Gate),
        claims: 0,
        lowered: false,
        sealed: None,
        shut: record.shut,
        carried: record.carried.clone(),
        additional_keys: Arc::default(),
    }
}

/// The next term; `None` after the highest number.
fn after(epoch: Epoch) -> Option<Epoch> {
    epoch.0.checked_add(1).map(Epoch)
}
