//! Proposals and the slashing parameters of a network, as conditions.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_core::{
    facts::NetworkSnapshot,
    governance::{ChainGovernance, Proposal, Slashing},
    health::span,
    policy::{Key, Trigger},
    signal::Now,
};
use mainstay_resources::policy::{Role, Severity};
use mainstay_resources::reported::{ConditionReason, ConditionType};

use super::conditions::{NewCondition, countdown, listed, message_of, present};
use crate::controller::{context::Context, witnesses_and_governance::adapted};

/// Notices begin so long before a deadline, and last so long after a change (milliseconds).
const NOTICE: u64 = 48 * 3_600_000;

/// The known conditions stay for what was not read yet.
pub(super) fn conditions(
    read: &ChainGovernance,
    (ctx, network): (&Context, &NetworkSnapshot),
    known: &[Condition],
    now: Now,
) -> Vec<NewCondition> {
    let kept = |kind| message_of(known, kind).map(str::to_owned);
    let proposals = |kind, due: bool| {
        let Some(proposals) = &read.proposals else { return kept(kind) };
        listed(proposals.iter().filter_map(|of| {
            let left = u64::try_from(of.ends.as_millisecond() - now.wall.0).ok()?;
            (due == (left < NOTICE
                && (of.votes.iter().any(|(_, vote)| vote.is_none()) || !of.unread_voters.is_empty())))
            .then(|| proposal(of, left, network.block_time))
        }))
    };
    let slashing =
        read.slashing.map(|slashing| meaning(slashing, ctx, network)).or_else(|| kept(ConditionType::Slashing));
    // The status is the only memory that outlasts a leader.
    let before = message_of(known, ConditionType::Slashing)
        .and_then(|message| message.split_once(':')?.0.parse::<Slashing>().ok());
    let former = match (before, read.slashing) {
        (Some(before), Some(current)) if before != current => Some(format!("from {before}")),
        _ => {
            let recent =
                |of: &&Condition| now.wall.0.abs_diff(of.last_transition_time.0.as_millisecond()) < NOTICE;
            let reported = ConditionType::SlashingChanged.find(known).filter(recent);
            reported.and_then(|of| Some(of.message.split_once(" to ")?.0.to_owned()))
        }
    };
    let changed = former.zip(slashing.as_ref()).map(|(former, meaning)| format!("{former} to {meaning}"));
    present([
        (ConditionType::Proposals, ConditionReason::VotingPeriod, proposals(ConditionType::Proposals, false)),
        (ConditionType::VoteMissing, ConditionReason::DeadlineNear, proposals(ConditionType::VoteMissing, true)),
        (ConditionType::Slashing, ConditionReason::ParametersRead, slashing),
        (ConditionType::SlashingChanged, ConditionReason::NewParameters, changed),
        (ConditionType::GovernanceUnknown, ConditionReason::ReadFailed, listed(read.errors.iter().cloned())),
    ])
}

fn proposal(proposal: &Proposal, left: u64, block_time: u64) -> String {
    let Proposal { id, title, votes, slashing, .. } = proposal;
    let effect =
        slashing.map(|of| format!("it would set {of} (jail after {} of downtime)", span(of.downtime(block_time))));
    let votes = votes.iter().map(|(voter, vote)| {
        vote.as_ref().map_or_else(|| format!("{voter} has not voted"), |vote| format!("{voter} voted {vote}"))
    });
    [format!("proposal {id} \"{title}\" ends in {}", countdown(left))]
        .into_iter()
        .chain(effect)
        .chain(votes)
        .chain(proposal.unread_voters.iter().map(|voter| format!("the vote of {voter} cannot be read")))
        .collect::<Vec<_>>()
        .join(", ")
}

/// The parameters, and whether each policy for validators is fast enough for them.
fn meaning(slashing: Slashing, ctx: &Context, network: &NetworkSnapshot) -> String {
    let (downtime, policies) = (slashing.downtime(network.block_time), ctx.fleet().evaluated());
    let validators =
        policies.iter().filter(|policy| policy.network == network.plan.name && policy.role == Role::Validator);
    // The fleet adapts only at its next sync, after the notice of a change is sent.
    let validators = validators.filter_map(|policy| {
        adapted(&*ctx.stores.policies.get(&policy.id.namespace, &policy.id.name)?, &network.plan, Some(slashing))
    });
    let policies = listed(validators.map(|policy| {
        let critical = policy.rules.iter().filter(|rule| rule.severity == Severity::Critical);
        let hold = critical
            .filter_map(|rule| if let Trigger::For(hold) = rule.trigger { Some(hold) } else { None })
            .max()
            .unwrap_or(0);
        let repair = policy.patience().unwrap_or(0);
        let result = if hold + repair < downtime { "in time" } else { "too slow: shorten `for` and `within`" };
        format!(
            "policy {} takes up to {} to detect and {} to repair, which is {result}",
            Key::of(&policy),
            span(hold),
            span(repair)
        )
    }));
    let jailed = format!("{slashing}: a validator is jailed after {} of downtime", span(downtime));
    [jailed].into_iter().chain(policies).collect::<Vec<_>>().join("; ")
}
