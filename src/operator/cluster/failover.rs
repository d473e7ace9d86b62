//! Orders a failover to another member of a group and reads the result. The group's controller decides which member takes
//! over, and when that is safe.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::{
    Api, Client,
    api::{ListParams, PostParams},
};
use mainstay_core::facts::GroupFacts;
use mainstay_resources::{
    FailoverAction, FailoverGroup, MAINSTAY, NodeRemediation, OrderOutcome, SigningOrder, SigningOrderSpec,
    SwitchOrder,
};
use mainstay_signing::{Missing, Phase, Record};

use super::{
    Failed, Outcome, Verb,
    call::{find, is_forbidden},
    outcome::bounded,
    signing::{self, Identity},
};
use crate::cluster::clients::{CallError, DEADLINE, deadline};

/// Orders per page, and the most pages. With more orders in one namespace, nothing is known.
const PAGE: u32 = 500;
const PAGES: usize = 20;

/// A group, and the pod that a failover is about.
#[derive(Clone, Copy, Debug)]
pub struct GroupRef<'a> {
    pub name: &'a str,
    /// The network of its key.
    pub network: &'a str,
    /// Uid of the pod that must hold its signing term.
    pub pod: &'a str,
    /// Name of our own order, which does not count as another one; empty if there is none yet.
    pub order: &'a str,
}

/// The content of an order for a remediation.
#[derive(Clone, Copy, Debug)]
pub struct Given<'a> {
    pub namespace: &'a str,
    /// Its name: that of the remediation, so that it is created only once.
    pub name: &'a str,
    /// Uid of the remediation.
    pub remediation: &'a str,
    /// The identity and its signing term.
    pub action: &'a FailoverAction,
    /// The unhealthy pod that signs.
    pub pod: &'a str,
    /// The rules that fired.
    pub rules: &'a [String],
    /// Who requested it.
    pub requested_by: &'a str,
}

/// The state of an order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OrderState {
    /// This remediation has no order.
    Absent,
    /// Not finished; has the progress.
    Open(String),
    /// This member has taken over.
    Done(String),
    /// Refused, for this reason.
    Refused(String),
}

/// Whether a pod holds the signing term of a group, and another member could take over. Reads the `SigningIdentity`, because
/// the group's status is for display only.
pub(super) async fn read_group(
    actuator: &Client,
    namespace: &str,
    of: GroupRef<'_>,
) -> Result<GroupFacts, Failed> {
    let groups: Api<FailoverGroup> = Api::namespaced(actuator.clone(), namespace);
    let group = match deadline(DEADLINE, groups.get(of.name)).await {
        Ok(group) => group,
        Err(error) if is_forbidden(&error) => return Ok(GroupFacts::Forbidden),
        Err(error) if Outcome::of(Verb::Read, &error) == Outcome::Gone => return Ok(GroupFacts::Absent),
        Err(error) => return unreadable("it", "read the FailoverGroup", &error),
    };
    let name = &group.spec.identity;
    let read = match group.find_identity_at_arbiter() {
        Some(copy) => Ok(Some(signing::identity(name, copy))),
        None if group.has_sites() => {
            return Ok(GroupFacts::Unreadable("this site cannot read it at the arbiter".into()));
        }
        None => signing::read_identity(actuator, name).await,
    };
    let identity = match read {
        Ok(Some(identity)) => identity,
        Ok(None) => return Ok(GroupFacts::Foreign(format!("there is no SigningIdentity {name}"))),
        Err(Failed { outcome: Outcome::Refused(_), .. }) => return Ok(GroupFacts::Forbidden),
        Err(failed) => return Err(failed),
    };
    let found = of_record(namespace, of, &group, &identity);
    if !matches!(found, GroupFacts::Ready { .. }) {
        return Ok(found);
    }
    // Read last: an order that is created later refers to a signing term that was still the target's at this moment.
    match other_order(actuator, namespace, of, name).await {
        Ok(None) => Ok(found),
        Ok(Some(other)) => Ok(GroupFacts::Moving(other)),
        Err(error) if is_forbidden(&error) => Ok(GroupFacts::Forbidden),
        Err(error) => unreadable("a SigningOrder of this namespace", "read the SigningOrders", &error),
    }
}

/// An unfinished order for the identity other than our own, as text. Finished orders may be numerous, because people keep
/// them.
async fn other_order(
    actuator: &Client,
    namespace: &str,
    of: GroupRef<'_>,
    identity: &str,
) -> Result<Option<String>, CallError> {
    let api: Api<SigningOrder> = Api::namespaced(actuator.clone(), namespace);
    let is_open = |order: &&SigningOrder| {
        let outcome = order.status.as_ref().and_then(|status| status.outcome);
        order.spec.identity == *identity && matches!(outcome, None | Some(OrderOutcome::Accepted))
    };
    let mut page = ListParams::default().limit(PAGE);
    for _ in 0..PAGES {
        let orders = deadline(DEADLINE, api.list(&page)).await?;
        let other = orders.items.iter().filter(is_open).find_map(|order| {
            let name = order.metadata.name.as_deref().filter(|name| *name != of.order)?;
            Some(format!("SigningOrder {name} of {} is not finished", order.spec.by))
        });
        let Some(next) = orders.metadata.continue_.filter(|next| !next.is_empty() && other.is_none()) else {
            return Ok(other);
        };
        page = page.continue_token(&next);
    }
    Ok(Some(format!("there are more than {} SigningOrders", PAGES * PAGE as usize)))
}

/// The state according to the signing record, without the orders.
fn of_record(namespace: &str, of: GroupRef<'_>, group: &FailoverGroup, identity: &Identity) -> GroupFacts {
    let name = &identity.name;
    let spec = match &identity.spec {
        Ok(spec) => spec,
        Err(why) => return GroupFacts::Unreadable(why.clone()),
    };
    if (spec.namespace.as_str(), spec.group.as_str()) != (namespace, of.name) {
        return GroupFacts::Foreign(format!("SigningIdentity {name} is for {}/{}", spec.namespace, spec.group));
    }
    if [&group.spec.network, &spec.network].into_iter().any(|network| network != of.network) {
        return GroupFacts::Foreign(format!("it or its SigningIdentity has another network than {}", of.network));
    }
    let record = match &identity.record {
        Ok(Some(record)) => record,
        Ok(None) => return GroupFacts::NoRecord,
        Err(why) => return GroupFacts::Unreadable(why.to_string()),
    };
    if let Some(why) = record.shut {
        return GroupFacts::Shut(why.because().into());
    }
    let holder = match &record.phase {
        Phase::Active(holder) => &holder.pod,
        Phase::Revoking { .. } | Phase::Fenced(_) => return GroupFacts::Moving(stands(record)),
    };
    if holder.uid != of.pod {
        return GroupFacts::NotHolder(holder.member.clone());
    }
    if group.spec.members.iter().all(|member| member.name == holder.member) {
        return GroupFacts::NoStandby;
    }
    // The API server stores it as int64, so it fits.
    let epoch = i64::try_from(record.term.epoch.0).unwrap_or(i64::MAX);
    GroupFacts::Ready { identity: name.clone(), epoch, automatic: group.spec.automatic }
}

/// Creates the order. An existing one with the same name and content counts as this order.
pub async fn order_failover(actuator: &Client, given: &Given<'_>) -> Outcome {
    let orders: Api<SigningOrder> = Api::namespaced(actuator.clone(), given.namespace);
    match deadline(DEADLINE, orders.create(&PostParams::default(), &order(given))).await {
        Ok(_) => Outcome::Done,
        Err(CallError::Kube(kube::Error::Api(status))) if status.is_already_exists() => {
            match deadline(DEADLINE, orders.get(given.name)).await {
                Ok(found) if is_of(&found, given) => Outcome::Done,
                Ok(_) => Outcome::Refused(format!("another SigningOrder {} already exists", given.name)),
                Err(error) => match Outcome::of(Verb::Read, &error) {
                    // It existed a moment ago, and what it caused is unknown.
                    Outcome::Gone => Outcome::Unknown("the SigningOrder was deleted".into()),
                    outcome => outcome,
                },
            }
        }
        Err(error) => Outcome::of(Verb::Write, &error),
    }
}

/// Reads the state of an order.
pub async fn read_order(actuator: &Client, given: &Given<'_>) -> Result<OrderState, Failed> {
    let orders: Api<SigningOrder> = Api::namespaced(actuator.clone(), given.namespace);
    let found = find("read the SigningOrder", orders.get(given.name)).await?;
    let Some(found) = found.filter(|found| is_of(found, given)) else { return Ok(OrderState::Absent) };
    let status = found.status.unwrap_or_default();
    let member = status.member.unwrap_or_else(|| "another member".into());
    Ok(match status.outcome {
        Some(OrderOutcome::Done) => OrderState::Done(member),
        Some(OrderOutcome::Refused) => OrderState::Refused(bounded(&status.reason)),
        None => OrderState::Open("its SigningOrder has not been processed: check failover.enabled".into()),
        Some(OrderOutcome::Accepted) => {
            OrderState::Open(match signing::read_identity(actuator, &given.action.identity).await {
                Ok(Some(Identity { record: Ok(Some(record)), .. })) => {
                    format!("failing over to {member}: {}", stands(&record))
                }
                // It may be at an arbiter.
                Ok(None) => format!("failing over to {member}"),
                Ok(_) => format!("failing over to {member}: the identity has no readable record"),
                Err(error) => format!("failing over to {member}: {error}"),
            })
        }
    })
}

/// The state of the signing term.
fn stands(record: &Record) -> String {
    let epoch = record.term.epoch.0;
    match &record.phase {
        Phase::Active(holder) => {
            format!("signing term {epoch} belongs to {}, whose signer has not claimed it", holder.pod.member)
        }
        Phase::Revoking { holder, blocked } => {
            let why = match blocked {
                None => "waiting for its signer to seal it",
                Some(Missing::Proof) => "blocked: there is no proof that its signer has stopped",
                Some(Missing::ChainNeedsUs) => "blocked: the chain cannot pass its ceiling without this key",
            };
            format!("signing term {epoch} of {} is being revoked: {why}", holder.pod.member)
        }
        Phase::Fenced(_) => format!("signing term {epoch} has ended, and the next has not begun"),
    }
}

/// The order, owned by its remediation.
fn order(given: &Given<'_>) -> SigningOrder {
    let mut order = SigningOrder::new(given.name, spec(given));
    order.metadata.namespace = Some(given.namespace.to_owned());
    order.metadata.owner_references = Some(vec![OwnerReference {
        api_version: <NodeRemediation as kube::Resource>::api_version(&()).into_owned(),
        kind: <NodeRemediation as kube::Resource>::kind(&()).into_owned(),
        name: given.name.to_owned(),
        uid: given.remediation.to_owned(),
        controller: None,
        block_owner_deletion: None,
    }]);
    order
}

fn spec(given: &Given<'_>) -> SigningOrderSpec {
    // `is_of` compares this text too: with another wording, orders of an older version would not be recognised.
    let why = if given.requested_by == MAINSTAY {
        format!("{} is unwell: {}", given.pod, given.rules.join(", "))
    } else {
        format!("{} asks for it, of {}", given.requested_by, given.pod)
    };
    failover_spec(&given.action.identity, given.action.epoch, bounded(&why))
}

/// Mainstay's own order to end a signing term, and to let the first member that is ready sign.
pub(super) fn failover_spec(identity: &str, epoch: i64, reason: String) -> SigningOrderSpec {
    SigningOrderSpec {
        identity: identity.to_owned(),
        epoch,
        by: MAINSTAY.into(),
        init: None,
        adopt: None,
        failover: Some(SwitchOrder { to: None, reason, ignored_pods: Vec::new() }),
        release: None,
    }
}

fn is_of(order: &SigningOrder, given: &Given<'_>) -> bool {
    let mut owners = order.metadata.owner_references.iter().flatten();
    owners.any(|owner| owner.uid == given.remediation) && order.spec == spec(given)
}

/// An object that this version cannot read prevents a failover, but must not prevent other steps, which read the group too.
fn unreadable(which: &str, doing: &'static str, error: &CallError) -> Result<GroupFacts, Failed> {
    match error {
        CallError::Kube(kube::Error::SerdeError(why)) => {
            Ok(GroupFacts::Foreign(bounded(&format!("{which} cannot be read: {why}"))))
        }
        _ => Err(Failed::of(doing, Verb::Read, error)),
    }
}

#[cfg(test)]
mod tests;
