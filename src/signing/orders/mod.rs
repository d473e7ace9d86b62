//! Decides about orders for a signing identity, given by an operator or an escalation. Orders are objects of their own,
//! because only Mainstay and the signers may write the signing record.

pub mod queue;

use super::{Activation, Epoch, Event, Height, Holder, Phase, Record, Shut, Unreadable};

/// An order that is not answered yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Order {
    pub wish: Kind,
    /// The signing term that it was decided about.
    pub epoch: Epoch,
    /// Derived from the order's uid, so that only one term begins if it is carried out twice.
    pub activation: Activation,
    /// Whether it was accepted before: only then is the term that followed a result of it.
    pub accepted: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Kind {
    /// A new key, which has never signed.
    Init,
    /// A key that has signed, at this height at most.
    Adopt(Height),
    /// The same, and the signer's pod has stopped for good.
    AdoptAfter {
        uid: String,
        /// The highest height that it signed.
        floor: Height,
    },
    /// Another member signs next: this one, if one is named.
    Switch(Option<String>),
    /// The pod of this uid has stopped for good.
    Release(String),
}

/// What happens to an order, as far as the record shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// Write the first record.
    Begin(Record),
    /// Apply this event to the record.
    Take(Event),
    /// It is being carried out.
    Wait,
    Done(String),
    Refused(String),
}

/// Decides about an order. A late order changes nothing: what was true in one term may be false in another.
#[must_use]
pub fn fate(record: Option<&Record>, order: &Order) -> Reply {
    let Some(record) = record else { return first(order) };
    let epoch = record.term.epoch;
    match &order.wish {
        Kind::Init | Kind::Adopt(_) | Kind::AdoptAfter { .. } if record.term.activation == order.activation => {
            Reply::Done(format!("signing term {} has begun, above height {}", epoch.0, record.floor.0))
        }
        Kind::Init => Reply::Refused(format!("the identity has a record, of term {}: it is no new key", epoch.0)),
        Kind::Adopt(_) | Kind::AdoptAfter { .. } if order.epoch < epoch => late(order.epoch, epoch),
        Kind::Adopt(floor) => adopt(record, order, *floor),
        Kind::Switch(_) | Kind::Release(_) | Kind::AdoptAfter { .. } if order.epoch > epoch => {
            unborn(order.epoch, epoch)
        }
        Kind::AdoptAfter { uid, floor } => adopt_after(record, order, uid, *floor),
        Kind::Switch(_) if order.epoch == epoch => match &record.phase {
            Phase::Active(_) | Phase::Fenced(_) if record.shut.is_some() => {
                Reply::Refused(record.shut.map_or_default(Shut::because).into())
            }
            Phase::Active(_) => Reply::Take(Event::Wanted { epoch }),
            Phase::Revoking { .. } | Phase::Fenced(_) => Reply::Wait,
        },
        Kind::Switch(_) if !order.accepted => late(order.epoch, epoch),
        Kind::Switch(to) => match &record.phase {
            Phase::Active(holder) if to.as_ref().is_some_and(|to| *to != holder.pod.member) => {
                Reply::Refused(format!("{} signs instead, in term {}", holder.pod.member, epoch.0))
            }
            Phase::Active(holder) if holder.boot.is_some() => {
                Reply::Done(format!("{} signs in term {}", holder.pod.member, epoch.0))
            }
            Phase::Active(_) => Reply::Wait,
            Phase::Revoking { .. } | Phase::Fenced(_) => late(order.epoch, epoch),
        },
        Kind::Release(uid) if order.epoch == epoch => match &record.phase {
            Phase::Revoking { .. } if record.renewed_heights() > 0 => Reply::Refused(format!(
                "{}. The failover goes on by itself when commits lack the key. If the pod has stopped for good and no such \
                 commits can come, use `mainstay adopt --pod`",
                stands(record)
            )),
            Phase::Revoking { holder, .. } if holder.pod.uid == *uid => {
                Reply::Take(Event::Released { epoch, uid: uid.clone() })
            }
            Phase::Fenced(_) => Reply::Done(format!("signing term {} is over", epoch.0)),
            Phase::Active(_) | Phase::Revoking { .. } => {
                Reply::Refused(format!("no failover waits for the pod {uid}: {}", stands(record)))
            }
        },
        Kind::Release(_) => Reply::Done(format!("signing term {} is over", order.epoch.0)),
    }
}

/// The state of a record, as answers to orders show it.
pub fn stands(record: &Record) -> String {
    let (epoch, bound) = (record.term.epoch.0, record.bound().0);
    match &record.phase {
        Phase::Active(Holder { pod, .. }) | Phase::Revoking { holder: Holder { pod, .. }, .. }
            if record.needs_absence() =>
        {
            let phase = if matches!(record.phase, Phase::Active(_)) { "Active" } else { "Revoking" };
            format!(
                "signing term {epoch} is {phase}, and {} (pod {}) signs up to height {bound}, and above it while commits have its signatures",
                pod.member, pod.uid
            )
        }
        Phase::Active(Holder { pod, .. }) => {
            format!(
                "signing term {epoch} is Active, and {} (pod {}) signs up to height {bound}",
                pod.member, pod.uid
            )
        }
        Phase::Revoking { holder: Holder { pod, .. }, .. } => {
            format!(
                "signing term {epoch} is Revoking, and {} (pod {}) signed up to height {bound} at most",
                pod.member, pod.uid
            )
        }
        Phase::Fenced(_) => format!("signing term {epoch} is Fenced, and ended at height {bound}"),
    }
}

/// Decides about an order if the status of the identity is not a valid record. Only an adoption replaces it; signers that
/// know of a later term stay locked out nevertheless. What a later version may have written is not damage: it may forbid
/// signatures in a way that this version does not know.
pub fn repair(why: &Unreadable, order: &Order) -> Reply {
    match order.wish {
        Kind::Adopt(_) if !why.later => first(order),
        Kind::Switch(_) if order.accepted => Reply::Wait,
        Kind::Init | Kind::Adopt(_) | Kind::AdoptAfter { .. } | Kind::Switch(_) | Kind::Release(_) => {
            Reply::Refused(why.to_string())
        }
    }
}

fn first(order: &Order) -> Reply {
    match order.wish {
        Kind::Init => Reply::Begin(Record::adopted(Epoch(0), order.activation, Height(0))),
        Kind::Adopt(floor) => match order.epoch.0.checked_add(1) {
            Some(epoch) => Reply::Begin(Record::adopted(Epoch(epoch), order.activation, floor)),
            None => Reply::Refused("no signing term can follow the last one".into()),
        },
        Kind::AdoptAfter { .. } => Reply::Refused("the identity has no record that names a pod".into()),
        Kind::Switch(_) | Kind::Release(_) => Reply::Refused(
            "the identity has no record yet: create it with `mainstay init` or `mainstay adopt`".into(),
        ),
    }
}

/// The record has precedence over an operator's confirmation: a signer may still run, or have signed above the floor.
fn adopt(record: &Record, order: &Order, floor: Height) -> Reply {
    let (bound, stands) = (record.bound(), stands(record));
    if record.may_run() {
        return Reply::Refused(format!(
            "{stands}. Its signer is not known to have stopped, and no floor keeps it apart from the next one: if its \
             pod has stopped for good, name it with --pod"
        ));
    }
    if floor < bound {
        let way = match record.phase {
            Phase::Active(_) => {
                "pass a newer --state or a higher --head, or end the term first with `mainstay failover`"
            }
            Phase::Revoking { .. } => {
                "pass a newer --state or a higher --head; or, if the signer's pod has stopped for good, name it with \
                 --pod, and give its state with --state"
            }
            Phase::Fenced(_) => "pass a newer --state or a higher --head",
        };
        return Reply::Refused(format!("{stands}, so the floor {} is too low: {way}", floor.0));
    }
    Reply::Take(Event::Adopted { above: order.epoch, floor, activation: order.activation })
}

/// The confirmation that the signer's pod has stopped for good is valid for that pod and that term only.
fn adopt_after(record: &Record, order: &Order, uid: &str, floor: Height) -> Reply {
    let stands = stands(record);
    let refused = |why: &str| Reply::Refused(format!("{stands}: {why}"));
    match (record.outlived(uid), record.holder()) {
        (Some(least), _) if floor < least => {
            Reply::Refused(format!("{stands}. The lowest possible floor is {}, and not {}", least.0, floor.0))
        }
        (Some(_), _) => {
            let (uid, activation) = (uid.to_owned(), order.activation);
            Reply::Take(Event::AdoptedAfter { epoch: order.epoch, uid, floor, activation })
        }
        (None, None) => refused("the term has ended, and all its reserved heights count as signed"),
        (None, Some(holder)) if holder.pod.uid == uid => refused(
            "a process of that pod could still claim the term: `mainstay failover` first, then read its state and adopt",
        ),
        (None, Some(_)) => refused(&format!("the pod {uid} is not its signer")),
    }
}

fn late(of: Epoch, now: Epoch) -> Reply {
    Reply::Refused(format!("the order is outdated: it is for term {}, and the current one is {}", of.0, now.0))
}

fn unborn(of: Epoch, now: Epoch) -> Reply {
    Reply::Refused(format!("there is no signing term {} yet, the current one is {}", of.0, now.0))
}

#[cfg(test)]
mod tests;
