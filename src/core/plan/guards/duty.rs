//! When a validator that still signs, or a pod that it needs, can be restarted without the loss of a proposal.
//!
//! Schedules are read only while such a restart waits, so a healthy fleet pays nothing. On `CometBFT` they are computed
//! from the priorities in `/validators`, on Ethereum they are the proposer duties of the declared keys, and on Solana
//! they come from `getLeaderSchedule`. If no node gives the schedule, the restart waits for all of `waitAtMost`.
//!
//! Other nodes must see the validator sign. After a fault that could stop it, only a later signature counts, and a
//! single Ethereum key attests too rarely to show that in every case.

use std::collections::BTreeSet;

use mainstay_resources::Family;

use crate::{
    facts::Blocked,
    fleet::{KeyRequest, Member, Scope},
    policy::DutyLimits,
    replica::Replica,
    signal::{Mono, Signal},
};

/// Times are estimated from heights, so a schedule is of use for only this long (milliseconds).
const FRESH_FOR: u64 = 30_000;

/// The time (milliseconds) in which a block reaches the other nodes.
const SPREADS_WITHIN: u64 = 4_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScheduleRequest {
    pub family: Family,
    /// The newest height whose signatures were read; 0 for Ethereum.
    pub height: u64,
    pub block_time: u64,
    /// How far ahead proposals matter (milliseconds).
    pub horizon: u64,
}

/// The first moment from `now` on that no proposal follows within `clear_for`. `proposals` are sorted.
fn find_gap(proposals: &[Mono], clear_for: u64, now: Mono) -> Mono {
    proposals
        .iter()
        .fold(now, |gap, at| if *at < gap.plus(clear_for) { gap.max(at.plus(SPREADS_WITHIN)) } else { gap })
}

/// Why the restart of a target should wait.
pub(crate) fn find_duty(target: Member<'_>) -> Option<Blocked> {
    let (now, since) = (target.now(), target.is_unhealthy().then_some(target.health.since)?);
    let needs_it = |of: &Scope<'_>| {
        of.policy.limits.duties.is_some()
            && of.with_needs().iter().any(|needed| needed.policy.id == target.policy().id)
    };
    let mut users = target.scope.beside().filter(needs_it);
    // This restart may be the repair of another validator.
    if users
        .clone()
        .flat_map(|user| concerned(user, &target))
        .any(|one| seems_idle(&one) && !one.still_signs(&target))
    {
        return None;
    }
    users.find_map(|user| {
        let (limits, validators) = (user.policy.limits.duties?, find_protected(user, &target));
        let who = match validators.as_slice() {
            [] => return None,
            [only] if only.uid == target.uid => "the validator".to_owned(),
            _ => format!("a validator of policy {}, which needs this pod,", user.policy.id.name),
        };
        let deadline = since.plus(limits.wait_at_most);
        let Some(proposals) = list_proposals(user, &validators) else {
            let why = format!("{who} still signs, and no node has said when it proposes: the step waits for at most guard.duties.waitAtMost");
            return Blocked::until(deadline, why);
        };
        // Without a gap in time, waiting would only lose another proposal.
        let gap = Some(find_gap(&proposals, limits.clear_for, now)).filter(|gap| now < *gap && *gap <= deadline)?;
        Blocked::until(gap, format!("{who} still signs, and proposes soon: the step follows after that"))
    })
}

/// The schedule that a restart waits for, if any.
pub fn request_schedule(scope: Scope<'_>) -> Option<(KeyRequest<'_>, ScheduleRequest)> {
    let limits = scope.policy.limits.duties?;
    let protected =
        scope.with_needs().into_iter().flat_map(Scope::members).flat_map(|target| find_protected(scope, &target));
    let keys: BTreeSet<_> = protected.flat_map(list_keys).collect();
    let request = ScheduleRequest {
        family: scope.policy.family,
        height: scope.entry.signatures.height(),
        block_time: scope.block_time(),
        horizon: limits.wait_at_most + limits.clear_for + FRESH_FOR,
    };
    Some((scope.key_request(keys.into_iter().cloned().collect())?, request))
}

/// The validators of `user` for whose proposals the restart of `failing` may wait now.
fn find_protected<'a>(user: Scope<'a>, failing: &Replica) -> Vec<Member<'a>> {
    let may_wait = |limits: DutyLimits| user.now.mono.since(failing.health.since) < limits.wait_at_most;
    let waits = failing.is_unhealthy() && user.policy.limits.duties.is_some_and(may_wait);
    concerned(user, failing).take_while(|_| waits).filter(|validator| validator.still_signs(failing)).collect()
}

/// The validator in the same pod, or else all of the policy.
fn concerned<'a>(user: Scope<'a>, failing: &Replica) -> impl Iterator<Item = Member<'a>> + use<'a> {
    let own = user.get(&failing.uid);
    own.into_iter().chain(user.members().take_while(move |_| own.is_none()))
}

fn list_keys(validator: Member<'_>) -> Vec<&String> {
    let own = validator.scope.entry.signatures.key_of(validator.replica);
    own.map_or_else(|| validator.policy().declared_keys().collect(), |key| vec![key])
}

/// Sorted; `None` unless those of all these validators are known.
fn list_proposals(user: Scope<'_>, validators: &[Member<'_>]) -> Option<Vec<Mono>> {
    let (proposals, read_at) =
        user.entry.proposals.as_ref().filter(|(_, at)| user.now.mono.since(*at) <= FRESH_FOR)?;
    let mut all = Vec::new();
    for key in validators.iter().copied().flat_map(list_keys) {
        all.extend(proposals.get(key)?.iter().map(|ahead| read_at.plus(*ahead)));
    }
    all.sort_unstable();
    Some(all)
}

fn seems_idle(validator: &Replica) -> bool {
    let mut findings = validator.health.critical();
    validator.membership.need_fails
        || findings.any(|of| matches!(of.signal, Some(Signal::LastSignedAge | Signal::BeaconNodes | Signal::Head)))
}
