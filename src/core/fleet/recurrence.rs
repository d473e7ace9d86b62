//! A fault that keeps returning, and the change before which it did not happen.

use std::sync::Arc;

use mainstay_resources::NodeRemediation;

use super::{PolicyEntry, Replica, results::DAY};
use crate::{
    plan::steps::acted_at,
    signal::{Now, Server},
    snapshot::Recurrence,
};

/// `None` if its replica has needed no repair within a day, or since Mainstay last changed its image.
pub(super) fn find_recurrence(
    entry: &PolicyEntry,
    target: &Replica,
    journal: &[Arc<NodeRemediation>],
    now: Now,
) -> Option<Recurrence> {
    let replica = target.name.as_str();
    let own = journal.iter().filter(|step| step.spec.target.slot == replica && step.serves(&entry.policy.id));
    let taken = own.filter(|step| !step.spec.by_hand()).filter_map(|step| Some((acted_at(step)?, &step.spec)));
    let taken: Vec<_> = taken.collect();
    let switched_at = taken.iter().filter(|(_, spec)| spec.action.image().is_some()).map(|(at, _)| *at).max();
    // A restart without a rule is for a partner, and one after a failover for the same fault.
    let count = |is_wanted: &dyn Fn(Server) -> bool| {
        let wanted = || taken.iter().filter(|(at, _)| is_wanted(*at)).map(|(_, spec)| spec);
        let restarts = wanted().filter(|spec| spec.action.restart.is_some() && !spec.rules.is_empty());
        restarts.count().max(wanted().filter(|spec| spec.action.fails_over_after_a_fault()).count())
    };
    let repairs =
        Some(count(&|at| now.server.since(at) < DAY && Some(at) > switched_at)).filter(|all| *all > 0)?;
    let change = target.describe_last_change(&entry.policy, now.mono).filter(|(_, changed_at)| {
        count(&|at| now.mono_at(at) < *changed_at && changed_at.since(now.mono_at(at)) < DAY) == 0
    });
    Some(Recurrence { repairs, change: change.map(|(what, _)| what) })
}
