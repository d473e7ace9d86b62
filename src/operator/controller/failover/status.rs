//! The status of a failover group.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use mainstay_resources::{
    ArbiterStatus, FailoverGroup, FailoverGroupStatus, FailoverMember, MemberStatus, Way,
    reported::{ConditionReason, ConditionType, GroupPhase},
};
use mainstay_signing::{
    HandOver, Observed, Phase, Record, Shut,
    finalizer::LABEL,
    key_use::KeyUse,
    status::{State, Status, disabled, needed},
    who_signs::after,
};

use super::{
    alerts::NO_FINALIZER,
    memory::Watched,
    names::{own_name, pod_names},
    observe::{Observation, window},
    state::Controller,
};
use crate::{
    cluster::{Failed, Outcome},
    controller::{
        context::Context,
        report::{self, NewCondition, condition},
    },
};

/// A signer that vanishes may cost one in so many of the missed blocks that jail a validator.
const PART: u64 = 10;

/// Writes the status of a group, if it says anything new.
pub async fn show(
    of: &Controller,
    group: &FailoverGroup,
    seen: Option<&Observation>,
    memory: &Watched,
    status: &Result<Status, Failed>,
) {
    // Another operator wrote first: the next reconcile shows what is there then.
    if let Err(Failed { outcome: Outcome::Moved(_), .. }) = status {
        return;
    }
    let record = seen.and_then(Observation::record);
    let known = group.status.clone().unwrap_or_default();
    let now = of.ctx.now();
    let mut reported = of_group(group, record, status, &memory.key, memory.signatures.are_on_chain);
    reported.push(of_key(group, record, status, &memory.key));
    if status.is_ok() {
        let renewed = record.map(Record::renewed_heights).filter(|heights| *heights > 0).map(u64::cast_signed);
        let window = renewed.or_else(|| seen.and_then(|seen| window(seen.identity.as_ref())));
        reported.push(wide_window(window, memory.misses));
    }
    reported.extend(group.spec.handover.needs_latch().then(|| NewCondition {
        kind: ConditionType::Unlatched,
        holds: Some(memory.finalizer_removed),
        reason: if memory.finalizer_removed { ConditionReason::FinalizerGone } else { ConditionReason::Latched },
        message: if memory.finalizer_removed { NO_FINALIZER.to_owned() } else { String::new() },
    }));
    reported.extend(
        record.filter(|record| record.hand_over == HandOver::Gate).map(|record| of_renewal(record, memory)),
    );
    reported.extend(unlabelled(group, &without_label(&of.ctx, group)));
    let who = memory.who_signs(group, record, status);
    let reported = reported.into_iter().map(|one| NewCondition { message: after(&who, &one.message), ..one });
    let mut conditions: Vec<Condition> = reported
        // Without who signs, because the next process takes this message over.
        .chain(memory.double_signed.clone())
        .map(|reported| condition(&known.conditions, reported, group.metadata.generation, now.wall))
        .collect();
    if status.is_err() {
        let others = known.conditions.iter().filter(|known| conditions.iter().all(|one| one.type_ != known.type_));
        conditions.extend(others.cloned().collect::<Vec<_>>());
    }
    let members = match seen {
        Some(seen) => group.spec.members.iter().map(|member| of_member(member, &seen.facts)).collect(),
        None => known.members.clone(),
    };
    let number = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
    let unknown =
        record.is_none() && status.as_ref().map_or(true, |status| status.state == State::ArbiterUnreachable);
    // In the status, so that the wait does not begin again with each leader.
    let is_alone = super::alerts::explain_missing_standby(group).is_some();
    let this_second = || Time(jiff::Timestamp::from_second(now.wall.0 / 1000).unwrap_or_default());
    let at_arbiter =
        |window| ArbiterStatus { identity: group.spec.identity.clone(), window, record: record.map(Into::into) };
    let next = FailoverGroupStatus {
        arbiter: seen
            .filter(|_| group.has_sites())
            .and_then(|seen| window(seen.identity.as_ref()))
            .map(at_arbiter),
        without_standby_since: is_alone.then(|| known.without_standby_since.clone().unwrap_or_else(this_second)),
        signs_again_at: memory.signs_again_at.map(u64::cast_signed),
        fence: super::fence::describe(&of.ctx, group, record.is_some()),
        observed_generation: group.metadata.generation,
        conditions,
        // Also between two signing terms: a later operator finds here who signs next by default.
        holder: memory.last_signer(group).map(str::to_owned),
        identity: if record.is_some() { Some(group.spec.identity.clone()) } else { known.identity.clone() },
        phase: record.map(|record| phase(record).name().to_owned()).or(known.phase.filter(|_| unknown)),
        epoch: record.map(|record| number(record.term.epoch.0)).or(known.epoch.filter(|_| unknown)),
        members,
    };
    report::show::<FailoverGroup, _>(&of.ctx, "failover", &group.metadata, group.status.as_ref(), &next).await;
}

fn of_group(
    group: &FailoverGroup,
    record: Option<&Record>,
    status: &Result<Status, Failed>,
    key: &KeyUse,
    is_on_chain: Option<bool>,
) -> Vec<NewCondition> {
    let Status { state, message } = match status {
        Ok(status) => status,
        // Everything else stays as it was: an error says nothing about it.
        Err(error) => {
            let unknown =
                |kind, message| NewCondition { kind, holds: None, reason: ConditionReason::Unreadable, message };
            return vec![
                unknown(ConditionType::Ready, error.to_string()),
                unknown(ConditionType::Signing, String::new()),
            ];
        }
    };
    let wrong = match state {
        State::Invalid => Some(ConditionReason::Mismatch),
        _ => state.is_invalid().then(|| state.reason()),
    };
    let (ready, reason, why) = match (state, key.problem()) {
        (State::Held, Some(why)) => (Some(false), ConditionReason::DuplicateKey, why),
        (State::HeadUnknown, _) => (None, state.reason(), message.as_str()),
        (State::IdentityUnreadable, _) => (Some(false), ConditionReason::Invalid, message.as_str()),
        _ => (Some(*state == State::Held), state.reason(), message.as_str()),
    };
    let (signs, how) = match record {
        _ if wrong.is_some() => (None, ConditionReason::Unreadable),
        Some(record) => signing(record, *state, is_on_chain),
        None => (Some(false), ConditionReason::NotBegun),
    };
    let blocked = record.and_then(|record| match record.phase {
        Phase::Revoking { blocked, .. } => blocked,
        Phase::Active(_) | Phase::Fenced(_) => None,
    });
    let (namespace, name) = own_name(group);
    vec![
        NewCondition { kind: ConditionType::Ready, holds: ready, reason, message: why.to_owned() },
        NewCondition { kind: ConditionType::Signing, holds: signs, reason: how, message: String::new() },
        NewCondition {
            kind: ConditionType::Blocked,
            holds: Some(blocked.is_some()),
            reason: blocked.map_or(ConditionReason::Nothing, Into::into),
            message: record.and_then(|record| needed(&namespace, &name, record)).unwrap_or_default(),
        },
        NewCondition {
            kind: ConditionType::Invalid,
            holds: Some(wrong.is_some()),
            reason: wrong.unwrap_or(ConditionReason::Valid),
            message: wrong.map_or_else(String::new, |_| message.clone()),
        },
    ]
}

/// The record can show that no member signs, and only the chain that one does.
fn signing(record: &Record, state: State, is_on_chain: Option<bool>) -> (Option<bool>, ConditionReason) {
    let reason = state.reason();
    match &record.phase {
        _ if record.shut.is_some() => (Some(false), reason),
        Phase::Active(_) if matches!(state, State::HolderGone | State::HeadUnknown) => (None, reason),
        Phase::Active(_) if state != State::Held => (Some(false), reason),
        Phase::Active(_) if record.hand_over == HandOver::Gate && record.ceiling == record.floor => {
            (Some(false), ConditionReason::NotAsked)
        }
        Phase::Active(_) if is_on_chain == Some(false) => (is_on_chain, ConditionReason::NotOnChain),
        Phase::Active(_) => (is_on_chain, reason),
        Phase::Revoking { .. } if record.is_tight() => (Some(false), ConditionReason::Changing),
        Phase::Revoking { .. } => (None, ConditionReason::Frozen),
        Phase::Fenced(_) => (Some(false), ConditionReason::Changing),
    }
}

fn of_key(
    group: &FailoverGroup,
    record: Option<&Record>,
    status: &Result<Status, Failed>,
    key: &KeyUse,
) -> NewCondition {
    let (namespace, name) = own_name(group);
    let (holds, reason, message) = match (key, record.filter(|record| record.shut == Some(Shut::Foreign))) {
        (KeyUse::Wrong { reason, why, .. }, _) => (Some(true), *reason, why.clone()),
        (_, Some(record)) => {
            let message = match status {
                // That one has the current height.
                Ok(Status { state: State::Disabled(_), message }) => message.clone(),
                _ => disabled(&namespace, &name, record, Shut::Foreign),
            };
            (Some(true), ConditionReason::Foreign, message)
        }
        (KeyUse::Unknown, None) => (None, ConditionReason::NotTold, String::new()),
        (KeyUse::InGroup, None) => (Some(false), ConditionReason::OnlyHere, String::new()),
    };
    NewCondition { kind: ConditionType::DuplicateKey, holds, reason, message }
}

/// Whether commits renew the signer's heights, and what one failure costs if they do not.
fn of_renewal(record: &Record, memory: &Watched) -> NewCondition {
    let kind = ConditionType::Renewing;
    if record.renewed_heights() > 0 {
        return NewCondition::new(kind, true, ConditionReason::Verified, "");
    }
    let why = memory
        .renewal
        .obstacle
        .as_deref()
        .unwrap_or("two nodes, and every site, have yet to show the same validators");
    let message = format!(
        "Commits do not renew its heights, so an outage of the API server stops it within its window, and a failover without a \
         seal can miss the whole window: {why}"
    );
    NewCondition::new(kind, false, ConditionReason::Unverified, message)
}

/// Whether a signer that vanishes may miss too many of the blocks that jail a validator. Safety does not depend on it.
fn wide_window(window: Option<i64>, misses: Option<u64>) -> NewCondition {
    let kind = ConditionType::WideWindow;
    let (Some(window), Some(misses)) = (window, misses) else {
        return NewCondition { kind, holds: None, reason: ConditionReason::NotTold, message: String::new() };
    };
    let most = misses / PART;
    if u64::try_from(window).is_ok_and(|window| window <= most) {
        return NewCondition::new(kind, false, ConditionReason::Fits, "");
    }
    let message = format!(
        "the chain jails after {misses} missed blocks, and a signer that vanishes may miss {window}: set spec.window of the \
         SigningIdentity to {most} at most, and no less than 4"
    );
    NewCondition::new(kind, true, ConditionReason::NearJail, message)
}

/// The pods of members without the label of signers, by which admission control knows their workloads.
fn without_label(ctx: &Context, group: &FailoverGroup) -> String {
    let namespace = own_name(group).0;
    let without = pod_names(group).map(|(_, pod)| pod).filter(|name| {
        let pod = ctx.stores.pods.get(&namespace, name);
        pod.is_some_and(|pod| !pod.labels.contains_key(LABEL))
    });
    without.collect::<Vec<_>>().join(", ")
}

fn unlabelled(group: &FailoverGroup, without: &str) -> Option<NewCondition> {
    // With `label` and `job` the owner decides what the members are.
    if matches!(group.spec.handover.way(), Some(Way::Label(_) | Way::Job(_))) {
        return None;
    }
    let is_any = !without.is_empty();
    let message = format!(
        "{without} without the label mainstay.dev/signer: admission control does not check the workload (one pod, \
         persistent state, no probe that restarts it, time to stop), and its key is not looked for in other pods. Add the \
         label to the pod template"
    );
    Some(NewCondition {
        kind: ConditionType::Unlabelled,
        holds: Some(is_any),
        reason: if is_any { ConditionReason::NoLabel } else { ConditionReason::Labelled },
        message: if is_any { message } else { String::new() },
    })
}

fn of_member(FailoverMember { name, site, .. }: &FailoverMember, seen: &Observed) -> MemberStatus {
    let found = seen.members.iter().find(|candidate| candidate.member() == name);
    MemberStatus {
        name: name.to_owned(),
        pod: found.map(|candidate| candidate.pod.uid.clone()).filter(|uid| !uid.is_empty()),
        fit: found.is_some_and(|candidate| candidate.rank.is_ok()),
        message: match found.map(|candidate| &candidate.rank) {
            None if site.is_some() && seen.sites.is_none() => "this site knows nothing of it".into(),
            None => "it has no pod".into(),
            Some(Err(why)) => why.clone(),
            Some(Ok(0)) => String::new(),
            Some(Ok(_)) => "no policy watches whether it follows the chain".into(),
        },
    }
}

const fn phase(record: &Record) -> GroupPhase {
    match record.phase {
        Phase::Active(_) => GroupPhase::Active,
        Phase::Revoking { .. } => GroupPhase::Revoking,
        Phase::Fenced(_) => GroupPhase::Fenced,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use serde_json::json;

    use super::{super::names::group, *};
    use mainstay_signing::{Activation, Boot, Epoch, Event, Height, Holder, Missing, Pod, step};

    /// `Ready`, `Signing`, `Blocked` and `Invalid`, each with its reason.
    fn shows(record: Option<&Record>, state: State, key: &KeyUse) -> String {
        let one = |reported: NewCondition| {
            format!("{}={:?} {}", reported.kind.name(), reported.holds, reported.reason.name())
        };
        let (group, status) = (group(&json!({"gate": {}})), Ok(Status::new(state, "why")));
        let reported = of_group(&group, record, &status, key, Some(true)).into_iter().map(one);
        reported.collect::<Vec<_>>().join("; ").replace("Some(", "").replace(')', "")
    }

    #[test]
    fn conditions_of_every_state() {
        let pod = Arc::new(Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() });
        let fenced = Record::adopted(Epoch(3), Activation(1), Height(100));
        let offer = Event::Offered { pod: Arc::clone(&pod), activation: Activation(2), hand_over: HandOver::Gate };
        let mut record = step(&fenced, offer);
        let holder = Holder { pod, boot: Some(Boot(1)) };
        (record.phase, record.claims) = (Phase::Active(holder.clone()), 1);
        let valid = "Blocked=false Nothing; Invalid=false Valid";
        let here = &KeyUse::InGroup;
        let of = |record: &Record, state| shows(Some(record), state, here);
        assert_eq!(of(&record, State::Held), format!("Ready=true Held; Signing=false NotAsked; {valid}"));
        record.ceiling = Height(120);
        for (state, expected) in [
            (State::Held, "Ready=true Held; Signing=true Held"),
            (State::HeadUnknown, "Ready=None HeadUnknown; Signing=None HeadUnknown"),
            (State::Passed, "Ready=false Passed; Signing=false Passed"),
            (State::HolderGone, "Ready=false HolderGone; Signing=None HolderGone"),
        ] {
            assert_eq!(of(&record, state), format!("{expected}; {valid}"));
        }
        let elsewhere =
            KeyUse::Wrong { reason: ConditionReason::Elsewhere, why: "b has it".into(), unfit: Vec::new() };
        let shown = shows(Some(&record), State::Held, &elsewhere);
        assert_eq!(shown, format!("Ready=false DuplicateKey; Signing=true Held; {valid}"));
        let blocked = Missing::ChainNeedsUs;
        let revoking = Record { phase: Phase::Revoking { holder, blocked: Some(blocked) }, ..record };
        assert_eq!(
            of(&revoking, State::Blocked(blocked)),
            "Ready=false ChainNeedsUs; Signing=None Frozen; Blocked=true ChainNeedsUs; Invalid=false Valid"
        );
        for (state, expected) in [
            (
                State::Invalid,
                "Ready=false Invalid; Signing=None Unreadable; Blocked=false Nothing; Invalid=true Mismatch",
            ),
            (
                State::NotBegun,
                "Ready=false NotBegun; Signing=false NotBegun; Blocked=false Nothing; Invalid=false Valid",
            ),
        ] {
            assert_eq!(shows(None, state, here), expected);
        }
        assert!(shows(None, State::BrokenRecord, here).ends_with("Invalid=true BrokenRecord"));
        assert!(shows(None, State::LaterRecord, here).ends_with("Invalid=true LaterRecord"));
    }

    #[test]
    fn error_leaves_other_conditions_as_they_were() {
        let error = Err(Failed { doing: "read", outcome: Outcome::Unknown(String::new()) });
        let reported = of_group(&group(&json!({"gate": {}})), None, &error, &KeyUse::Unknown, None);
        let reported: Vec<_> =
            reported.iter().map(|one| (one.kind.name(), one.holds, one.reason.name())).collect();
        assert_eq!(reported, [("Ready", None, "Unreadable"), ("Signing", None, "Unreadable")]);
    }

    #[test]
    fn unlabelled_members_are_named() {
        let signer = group(&json!({"gate": {}}));
        assert_eq!(unlabelled(&signer, "").unwrap().holds, Some(false));
        let reported = unlabelled(&signer, "val-a-0").unwrap();
        assert!(reported.holds == Some(true) && reported.message.starts_with("val-a-0 without the label"));
        assert!(unlabelled(&group(&json!({"label": {"service": "signer"}})), "val-a-0").is_none());
    }

    #[test]
    fn window_is_at_most_a_tenth_of_the_misses_that_jail() {
        let holds = |window, misses| wide_window(window, misses).holds;
        assert_eq!((holds(Some(20), Some(200)), holds(Some(20), Some(199))), (Some(false), Some(true)));
        assert_eq!(
            (holds(Some(20), None), holds(None, Some(9_500)), holds(Some(-1), Some(9_500))),
            (None, None, Some(true))
        );
        assert!(wide_window(Some(20), Some(50)).message.contains("to 5 at most"));
    }
}
