//! New data that did not help are not tried again. That is read from the remediations and from the status of the policies, and
//! so holds for the next process too.

use mainstay_resources::{NodeRemediation, Phase, ResyncAction, policy::ResyncCause};

use super::{
    ROLLBACK, WITH_NEW_DATA,
    cause::{Basis, Found},
};
use crate::{
    fleet::{Member, Partners},
    journal::{acted_at, changed_at},
    plan::{
        Step,
        steps::{
            Situation,
            plan::{Obstacle, impossible, waits},
        },
    },
    snapshot::Target,
};

/// Each start may help for a while. A node that works this long after a resync has got over its fault (milliseconds).
const RECOVERED_AFTER: u64 = 30 * 60_000;

fn list_resyncs<'a>(situation: &Situation<'a>, of: Member<'_>) -> Vec<&'a NodeRemediation> {
    situation
        .entries_with(of.policy(), Step::Resync)
        .filter(|entry| entry.spec.target.pod == of.pod.name)
        .collect()
}

/// Not one whose download has failed, or that was refused.
fn has_failed_with_its_data(entry: &NodeRemediation) -> bool {
    entry.phase() == Phase::Failed && entry.status.as_ref().is_some_and(|of| of.message.contains(WITH_NEW_DATA))
}

/// A rollback keeps the data, so new ones may still help.
fn brings_new_data(action: &ResyncAction) -> bool {
    action.prepare.as_deref() != Some(ROLLBACK)
}

fn has_recovered_since(replica: Member<'_>, entry: &NodeRemediation) -> bool {
    replica.find_recorded_work() > changed_at(entry).map(|ended| ended.plus(RECOVERED_AFTER))
}

/// The resyncs of the target's replica that its fault has outlasted.
pub(super) fn list<'a>(situation: &Situation<'a>, target: &Target) -> Vec<&'a ResyncAction> {
    let own = situation.member(target);
    let was_in_vain = |entry: &&NodeRemediation| {
        (has_failed_with_its_data(entry) || entry.phase() == Phase::Succeeded) && !has_recovered_since(own, entry)
    };
    let entries = list_resyncs(situation, own).into_iter().filter(was_in_vain);
    entries.filter_map(|entry| entry.spec.action.resync.as_ref()).collect()
}

/// Whether the target last worked before a resync has ended. A fault that came later may be another one.
fn has_failed_before(situation: &Situation<'_>, target: &Target, entry: &NodeRemediation) -> bool {
    situation.member(target).find_recorded_work() < changed_at(entry)
}

/// The resyncs of other replicas that have not worked since. A replica has no pod while its old data return, so these are
/// found in the journal.
fn list_of_siblings<'a>(situation: &Situation<'a>, target: &Target) -> Vec<&'a NodeRemediation> {
    let is_unhelped = |entry: &&NodeRemediation| {
        let mut pods = situation.snapshot.targets.iter().filter(|of| of.facts.slot == entry.spec.target.slot);
        match pods.next() {
            Some(first) => first.facts.never_healthy || pods.any(|other| other.facts.never_healthy),
            None => has_failed_before(situation, target, entry),
        }
    };
    let resyncs = situation.entries_with(&situation.snapshot.policy, Step::Resync);
    resyncs.filter(|entry| entry.spec.target.slot != target.facts.slot).filter(is_unhelped).collect()
}

/// The pod of a sibling that new data of this kind have left as it was, and that has failed together with the target.
pub(super) fn find_sibling<'a>(
    situation: &Situation<'a>,
    target: &Target,
    is_of_the_kind: impl Fn(&ResyncAction) -> bool,
) -> Option<&'a str> {
    let was_in_vain = |entry: &&NodeRemediation| {
        let action = entry.spec.action.resync.as_ref();
        has_failed_with_its_data(entry)
            && action.is_some_and(|action| brings_new_data(action) && is_of_the_kind(action))
            && has_failed_before(situation, target, entry)
    };
    list_of_siblings(situation, target).into_iter().find(was_in_vain).map(|entry| entry.spec.target.pod.as_str())
}

pub(super) fn check(situation: &Situation<'_>, target: &Target, found: Found) -> Result<(), Obstacle> {
    // A node that reports damage shows itself what is wrong, and one copy may be as damaged as its own.
    if found.lacks_data || matches!((found.cause, found.basis), (ResyncCause::DataCorrupt, Basis::Own)) {
        return Ok(());
    }
    check_partners(situation, target)?;
    if !found.is_trial() {
        return Ok(());
    }
    if list(situation, target).into_iter().any(brings_new_data) {
        return impossible("new data have not helped it: check its release, its settings and its peers");
    }
    check_siblings(situation, target, found)
}

/// Two pods that work together fail together, whichever is at fault.
fn check_partners(situation: &Situation<'_>, target: &Target) -> Result<(), Obstacle> {
    let own = situation.member(target);
    for partner in Partners::of(own.scope).links.iter().flat_map(|link| link.partners_of(own)) {
        let name = &partner.pod.name;
        for entry in list_resyncs(situation, partner) {
            if matches!(entry.phase(), Phase::Acting | Phase::Verifying) {
                return waits(format!("the data of its partner {name} are being replaced"));
            }
            if has_failed_with_its_data(entry)
                && entry.spec.action.resync.as_ref().is_some_and(brings_new_data)
                && ![own, partner].into_iter().any(|replica| has_recovered_since(replica, entry))
            {
                return impossible(format!("new data have not helped its partner {name}: read the logs of both"));
            }
        }
    }
    Ok(())
}

fn check_siblings(situation: &Situation<'_>, target: &Target, found: Found) -> Result<(), Obstacle> {
    let entries = list_of_siblings(situation, target);
    let was_in_vain = |entry: &&&NodeRemediation| {
        let order = |of: &NodeRemediation| (acted_at(of), of.spec.attempt);
        let is_later = |other: &&NodeRemediation| {
            other.spec.target.slot == entry.spec.target.slot && order(other) > order(entry)
        };
        let is_failed_trial = entry.spec.action.resync.as_ref().is_some_and(|action| {
            action.trial == Some(true) && (brings_new_data(action) || found.cause == ResyncCause::Stalled)
        });
        is_failed_trial
            && entry.phase() == Phase::Failed
            && acted_at(entry).is_some()
            && !entries.iter().any(is_later)
    };
    entries.iter().find(was_in_vain).map_or(Ok(()), |entry| {
        impossible(format!("new data have not helped {}: check what both share", entry.spec.target.pod))
    })
}
