//! The open orders of a signing identity: each is carried out or refused once, the oldest first.

use std::collections::BTreeSet;

use mainstay_resources::{MAINSTAY, OrderOutcome, SigningOrderSpec, SigningOrderStatus};
use sha2::{Digest, Sha256};

use super::{Kind, Order, Reply, fate, repair};
use crate::{
    Activation, Epoch, Event, Height, Record, candidates::Choice, decide::Observed, key_check::Declared, step,
};

/// An order of a policy depends on what was observed when it was given, and is outdated after this time (milliseconds), like
/// a remediation that could not begin.
const FRESH: u64 = 120_000;
/// An identity, its group and an order may be applied together: missing objects are awaited for this time (milliseconds).
pub const TOGETHER: u64 = 10_000;

/// An open order, as it stands in the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    pub uid: String,
    pub spec: SigningOrderSpec,
    /// The answer so far.
    pub status: Option<SigningOrderStatus>,
    /// How long ago it was given (milliseconds).
    pub age: u64,
}

/// The answer to an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The uid of the order.
    pub order: String,
    /// Its new status.
    pub status: SigningOrderStatus,
}

/// Who is to sign next, by the orders of one signing term.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Wanted {
    /// These members, in this order.
    pub named: Vec<String>,
    /// And any other, if none of them can.
    pub any: bool,
}

/// Who signs next, if any order says so. A later order counts if an earlier one cannot be carried out.
pub fn wanted(orders: &[Request], epoch: Epoch) -> Option<Wanted> {
    let of = orders.iter().filter(|order| u64::try_from(order.spec.epoch).is_ok_and(|of| of == epoch.0));
    let mut wanted = None;
    for (order, switch) in of.filter_map(|order| Some((order, order.spec.failover.as_ref()?))) {
        let chosen = order.status.as_ref().and_then(|status| status.member.clone());
        let so_far = wanted.get_or_insert(Wanted { named: Vec::new(), any: false });
        so_far.named.extend(switch.to.clone().or(chosen));
        so_far.any |= switch.to.is_none();
    }
    wanted
}

/// Pods outside of the group (`namespace/name`) that do not sign with its key, as operators have confirmed.
pub fn ignored_pods(orders: &[Request]) -> BTreeSet<String> {
    let by_people = orders.iter().filter(|order| order.spec.by != MAINSTAY);
    let ignored = |order: &Request| match &order.spec.failover {
        Some(switch) => switch.ignored_pods.clone(),
        None => Declared::by(&order.spec).unwrap_or_default().ignored_pods,
    };
    by_people.flat_map(ignored).collect()
}

/// That of the record which the order of this uid begins.
pub fn activation_of(uid: &str) -> Activation {
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&Sha256::digest(uid)[..16]);
    Activation(u128::from_be_bytes(bytes))
}

/// Answers the orders of a group that can carry none out. One that was accepted before goes on when the group is repaired.
pub fn refuse_all(seen: &Observed, why: &str, answers: &mut Vec<Answer>) {
    let why = format!(
        "FailoverGroup {} is invalid, and its orders are refused: {why}. Correct that, and give the order again",
        seen.group
    );
    let unanswered = seen.orders.iter().filter(|order| order.outcome().is_none() && order.age >= TOGETHER);
    answers.extend(unanswered.map(|order| order.refused(why.clone())));
}

/// The record after the oldest order that changes it; those that change nothing are answered on the way.
pub fn carry_out(seen: &Observed, answers: &mut Vec<Answer>) -> Option<Record> {
    for order in &seen.orders {
        let fate = match (order.read(), &seen.record) {
            (Ok(read), Ok(record)) => fate(record.as_ref(), &read),
            (Ok(read), Err(why)) => repair(why, &read),
            (Err(why), _) => Reply::Refused(why.into()),
        };
        let fate = match (fate, &seen.key_in_pod) {
            (Reply::Begin(_) | Reply::Take(Event::Adopted { .. } | Event::AdoptedAfter { .. }), Some(why)) => {
                Reply::Refused(format!("DuplicateKey: {why}. Then give the order again"))
            }
            (fate, _) => fate,
        };
        match (fate, &seen.record) {
            (Reply::Begin(first), _) => return Some(first),
            (Reply::Take(event), Ok(Some(record))) => match order.take(seen, record, &event) {
                Ok(answer) => {
                    answers.extend(answer);
                    return Some(step(record, event));
                }
                Err(why) => answers.push(order.refused(why)),
            },
            (Reply::Wait | Reply::Take(_), _) => answers.extend(order.join(seen)),
            (Reply::Done(why), record) => {
                let member = order.signer(record.as_ref().ok().and_then(Option::as_ref));
                answers.push(order.answer(OrderOutcome::Done, why, member));
            }
            (Reply::Refused(why), _) => answers.push(order.refused(why)),
        }
    }
    None
}

impl Request {
    fn outcome(&self) -> Option<OrderOutcome> {
        self.status.as_ref().and_then(|status| status.outcome)
    }

    fn answer(&self, outcome: OrderOutcome, reason: String, member: Option<String>) -> Answer {
        Answer { order: self.uid.clone(), status: SigningOrderStatus { outcome: Some(outcome), reason, member } }
    }

    /// Refuses it for this reason.
    pub fn refused(&self, why: String) -> Answer {
        let member = self.status.as_ref().and_then(|status| status.member.clone());
        self.answer(OrderOutcome::Refused, why, member)
    }

    /// Accepts it, unless that is what it says already.
    fn accepted(&self, why: String, member: Option<String>) -> Option<Answer> {
        let answer = self.answer(OrderOutcome::Accepted, why, member);
        (self.status.as_ref() != Some(&answer.status)).then_some(answer)
    }

    fn read(&self) -> Result<Order, &'static str> {
        let spec = &self.spec;
        let wish = match (&spec.init, &spec.adopt, &spec.failover, &spec.release) {
            (Some(_), None, None, None) => Kind::Init,
            (None, Some(adopt), None, None) => {
                let floor = Height(u64::try_from(adopt.floor).map_err(|_| "the floor is negative")?);
                match &adopt.pod_uid {
                    Some(uid) => Kind::AdoptAfter { uid: uid.clone(), floor },
                    None => Kind::Adopt(floor),
                }
            }
            (None, None, Some(switch), None) => Kind::Switch(switch.to.clone()),
            (None, None, None, Some(release)) => Kind::Release(release.pod_uid.clone()),
            _ => return Err("exactly one of init, adopt, failover and release"),
        };
        let epoch = Epoch(u64::try_from(spec.epoch).map_err(|_| "epoch is negative")?);
        if self.uid.is_empty() {
            return Err("the order has no uid");
        }
        let accepted = self.outcome() == Some(OrderOutcome::Accepted);
        Ok(Order { wish, epoch, activation: activation_of(&self.uid), accepted })
    }

    /// Whether the order may change the record, with the answer for its owner. The active signer is not revoked unless
    /// another member can sign.
    fn take(&self, seen: &Observed, record: &Record, event: &Event) -> Result<Option<Answer>, String> {
        let Event::Wanted { .. } = event else { return Ok(None) };
        if self.spec.by == MAINSTAY && self.age > FRESH {
            return Err(format!(
                "the order is outdated: it was given {} s ago, and is based on what was observed then",
                self.age / 1000
            ));
        }
        is_key_free(seen)?;
        let to = self.spec.failover.as_ref().and_then(|switch| switch.to.clone());
        let former = record.holder().map(|holder| holder.pod.member.as_str());
        // An order that names no member asks for another one than the last.
        let members = seen.members.iter().filter(|one| to.is_some() || Some(one.member()) != former);
        let members: Vec<_> = members.cloned().collect();
        let choice = Choice { others: to.is_none(), wanted: to.into_iter().collect(), former: None };
        let chosen = choice.among(&members)?.member().to_owned();
        Ok(self.accepted(format!("{chosen} signs next"), Some(chosen)))
    }

    /// An order for a failover that is given during one is part of it.
    fn join(&self, seen: &Observed) -> Option<Answer> {
        if self.spec.failover.is_none() || self.outcome().is_some() {
            return None;
        }
        match is_key_free(seen) {
            Ok(()) => self.accepted("a failover is in progress already".into(), None),
            Err(why) => Some(self.refused(why)),
        }
    }

    /// Who signs after a failover: the active signer, or else the member that was chosen.
    fn signer(&self, record: Option<&Record>) -> Option<String> {
        let holder = record.and_then(Record::holder).filter(|_| self.spec.failover.is_some());
        let chosen = || self.status.as_ref().and_then(|status| status.member.clone());
        holder.map(|holder| holder.pod.member.clone()).or_else(chosen)
    }
}

/// While a pod outside of the group uses its key, no member may begin to sign beside it.
fn is_key_free(seen: &Observed) -> Result<(), String> {
    seen.key_elsewhere.as_ref().map_or(Ok(()), |elsewhere| Err(format!("DuplicateKey: {elsewhere}")))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{
        HandOver, HolderPod, Pod,
        candidates::Candidate,
        decide::{Next, decide},
    };
    use mainstay_resources::SwitchOrder;

    fn switch(epoch: i64, to: Option<&str>, chosen: Option<&str>) -> Request {
        let failover =
            Some(SwitchOrder { to: to.map(Into::into), reason: String::new(), ignored_pods: Vec::new() });
        let (identity, by) = ("hub.k".to_owned(), "ann".to_owned());
        let spec = SigningOrderSpec { identity, epoch, by, init: None, adopt: None, failover, release: None };
        let status = chosen.map(|chosen| SigningOrderStatus {
            outcome: Some(OrderOutcome::Accepted),
            reason: String::new(),
            member: Some(chosen.into()),
        });
        Request { uid: "o1".into(), spec, status, age: 0 }
    }

    fn pod(member: &str) -> Arc<Pod> {
        Arc::new(Pod { member: member.into(), uid: member.into(), node: "n".into() })
    }

    /// Signing term 4 of `a`, with `b` as its standby.
    fn active(orders: Vec<Request>) -> Observed {
        let offered = Event::Offered { pod: pod("a"), activation: Activation(2), hand_over: HandOver::Gate };
        let record = step(&Record::adopted(Epoch(3), Activation(1), Height(0)), offered);
        let members = ["a", "b"].map(|member| Candidate { pod: pod(member), rank: Ok(0) });
        let holder = HolderPod::Running { waiting: String::new() };
        Observed { record: Ok(Some(record)), orders, members: members.into(), holder, ..Observed::default() }
    }

    /// Mainstay may have been down for an hour, in which the active signer was healthy.
    #[test]
    fn order_of_a_policy_expires_and_that_of_an_operator_does_not() {
        let given = |by: &str, age| {
            let mut order = switch(4, None, None);
            (order.spec.by, order.age) = (by.into(), age);
            let decision = decide(&active(vec![order]));
            (matches!(decision.next, Next::Write(_)), decision.answers[0].status.clone())
        };
        let (taken, answer) = given(MAINSTAY, FRESH);
        assert_eq!((taken, answer.outcome, answer.member), (true, Some(OrderOutcome::Accepted), Some("b".into())));
        let (taken, answer) = given(MAINSTAY, FRESH + 1);
        assert!(!taken && answer.reason.contains("is outdated"), "{answer:?}");
        assert!(given("ann", 10 * FRESH).0);
    }

    #[test]
    fn active_signer_is_not_revoked_without_a_successor() {
        let mut seen = active(vec![switch(4, None, None)]);
        seen.members.truncate(1);
        let decision = decide(&seen);
        assert!(matches!(decision.next, Next::Wait(_)), "{decision:?}");
        assert_eq!(decision.answers[0].status.reason, "no other member has a pod");
        let mut seen = active(vec![switch(4, Some("b"), None)]);
        seen.key_elsewhere = Some("the pod old-0 uses the key".into());
        let decision = decide(&seen);
        assert_eq!(decision.answers[0].status.reason, "DuplicateKey: the pod old-0 uses the key");
    }

    #[test]
    fn order_reports_who_signs() {
        let order = switch(4, None, Some("b"));
        assert_eq!(order.signer(None), Some("b".into()));
        let record = Record::adopted(Epoch(4), Activation(1), Height(0));
        let offered = Event::Offered { pod: pod("c"), activation: Activation(2), hand_over: HandOver::Gate };
        assert_eq!(order.signer(Some(&step(&record, offered))), Some("c".into()), "another after that");
    }

    #[test]
    fn orders_of_one_signing_term_count_in_their_order() {
        let orders = [
            switch(3, Some("z"), None),
            switch(4, None, Some("b")),
            switch(4, Some("c"), None),
            switch(5, None, None),
        ];
        let named = vec!["b".to_owned(), "c".to_owned()];
        assert_eq!(wanted(&orders, Epoch(4)), Some(Wanted { named, any: true }));
        assert_eq!(wanted(&orders, Epoch(3)), Some(Wanted { named: vec!["z".into()], any: false }));
        assert_eq!(wanted(&orders, Epoch(5)), Some(Wanted { named: Vec::new(), any: true }));
        assert_eq!(wanted(&orders, Epoch(6)), None);
    }
}
