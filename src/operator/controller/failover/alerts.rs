//! Alerts about a failover group: what an operator has to know or do, for as long as it lasts.

use mainstay_core::{
    pod::PodView,
    policy::patience,
    signal::{Mono, Now},
};
use mainstay_resources::reported::{AlertLabel, FailoverAlertKind};
use mainstay_resources::{FailoverGroup, policy::Role};
use mainstay_signing::{
    Phase, Record,
    status::{HEAD_PLACEHOLDER, State, Status, disabled, needed},
    who_signs::after,
};

use super::{memory::Watched, names::own_name, state::Controller};
use crate::{
    cluster::{Failed, watch::Key},
    controller::{context::Context, report::alert_labels},
    notify::{Alert, Notice, Severity},
};

/// An alert fires after so long without a member that signs (milliseconds): a whole failover takes less.
const SILENT: u64 = 60_000;
/// The same where a person may still be at work, as between the stop of a validator and `adopt`.
pub const MIGRATION: u64 = 300_000;
/// The same for a member that should sign, whatever keeps it from that.
pub const NO_SIGNATURES: u64 = patience(Role::Validator);
/// Interval between the checks of a group while no replica leads (milliseconds).
const WITHOUT_LEADER: u64 = 5_000;
/// An alert fires after so long without a standby (milliseconds): a restart takes less.
const ALONE: u64 = 3_600_000;
/// What it means that the finalizer of the active signer's pod is missing.
pub const NO_FINALIZER: &str = "the finalizer mainstay.dev/signer was removed from the pod of the active signer: when that \
     pod is deleted, nothing will prove that its signer has stopped. Add it again while the pod is not being deleted";

/// Something that an operator has to know.
struct FailoverAlert {
    kind: FailoverAlertKind,
    title: &'static str,
    text: String,
}

/// What an operator has to know now, beside the use of the key. `silent`: for how long no member could be seen to sign.
fn find_alert(
    group: &FailoverGroup,
    record: Option<&Record>,
    status: &Result<Status, Failed>,
    silent: u64,
    no_finalizer: bool,
) -> Option<FailoverAlert> {
    let (namespace, name) = own_name(group);
    if let Some(record) = record
        && let Phase::Revoking { blocked: Some(why), .. } = record.phase
        && let Some(text) = needed(&namespace, &name, record)
    {
        return Some(FailoverAlert {
            kind: why.into(),
            title: "failover is blocked: operator action required",
            text,
        });
    }
    if let Some(record) = record
        && let Some(why) = record.shut
    {
        let title = "its key is disabled: operator action required";
        return Some(FailoverAlert { kind: why.into(), title, text: disabled(&namespace, &name, record, why) });
    }
    // Sooner, because without a renewal only half of the window may be left.
    if let Ok(Status { state: State::ArbiterUnreachable, message }) = status
        && silent >= SILENT / 4
    {
        let title = "the arbiter cannot be reached";
        return Some(FailoverAlert { kind: FailoverAlertKind::ArbiterUnreachable, title, text: message.clone() });
    }
    if silent >= SILENT {
        let title = match status.as_ref().map(|status| status.state) {
            Ok(State::SignsOn) => "a failover waits for a signer that is cut off",
            Ok(state) if !state.is_invalid() => "signing is interrupted",
            _ => "failover is not possible",
        };
        let text = match status {
            Ok(status) => format!("{}: {}", status.state.name(), status.message),
            Err(error) => error.to_string(),
        };
        return Some(FailoverAlert { kind: FailoverAlertKind::Silent, title, text });
    }
    let title = "the pod of its active signer has lost its finalizer";
    no_finalizer.then(|| FailoverAlert { kind: FailoverAlertKind::Unlatched, title, text: NO_FINALIZER.into() })
}

/// The owner of the alerts about a group.
pub fn owner(key: &Key) -> String {
    format!("group/{}/{}", key.namespace, key.name)
}

/// Updates the alerts about a group: one for each reason. It keeps the signing term of its start in its key.
pub fn update(
    of: &Controller,
    key: &Key,
    group: &FailoverGroup,
    record: Option<&Record>,
    status: &Result<Status, Failed>,
    memory: &mut Watched,
) {
    let (notifier, owner, now) = (&of.ctx.notifier, owner(key), of.ctx.now());
    let open = notifier.list_open(&owner);
    let Some(mut notices) = firing(group, record, status, (memory, &open), now).filter(|_| of.ctx.leads()) else {
        return;
    };
    notices.retain(|_| !is_foreign(of.ctx.as_ref(), key, group));
    keep_keys(&mut notices, &open);
    let (who, sinks) =
        (memory.who_signs(group, record, status), of.ctx.choose_sinks(&group.metadata, &group.spec.notify));
    // The end of an alert must not name the signer from before.
    let subject = format!("{}/{}, ", key.namespace, key.name);
    notifier.retitle_ends(&owner, |title| after(&who, &title[title.find(&subject).unwrap_or(0)..]));
    let alert = |notice: Notice| Alert {
        sinks: sinks.clone(),
        notice: Notice { title: after(&who, &notice.title), ..notice },
    };
    notifier.sync(&owner, notices.into_iter().map(alert).collect(), |_| false, now.wall.timestamp());
    notifier.end_unconfirmed(&owner, |key| !is_disproved(find_kind(key), status, memory), now.wall.timestamp());
}

/// Whether the alert of a former leader is over. One of another kind may only not have been found again yet.
fn is_disproved(kind: &str, status: &Result<Status, Failed>, memory: &Watched) -> bool {
    let signs = memory.silent_since.is_none() && memory.signatures.are_on_chain == Some(true);
    let has_arbiter = status.as_ref().is_ok_and(|status| status.state != State::ArbiterUnreachable);
    (signs && kind == FailoverAlertKind::Silent.name())
        || (has_arbiter && kind == FailoverAlertKind::ArbiterUnreachable.name())
}

/// A signer that commits do not renew needs the API server to reserve heights, and stops when that is away. Returns when to look again.
pub fn update_without_leader(of: &Controller, key: &Key, silent_since: Option<Mono>) -> Option<u64> {
    let (ctx, now) = (&of.ctx, of.ctx.now());
    let group = ctx.stores.failover.as_ref()?.groups.get(&key.namespace, &key.name).filter(|_| ctx.alerts())?;
    let status =
        group.status.as_ref().filter(|_| !is_foreign(ctx, key, &group) && !ctx.is_foreign(&group.spec.network))?;
    let signer =
        status.members.iter().find(|member| status.holder.as_ref() == Some(&member.name))?.pod.as_ref()?;
    let silent_since = (!ctx.fleet().is_signing(signer, now.mono)).then(|| silent_since.unwrap_or(now.mono));
    let mut memory = Watched::default();
    memory.silent_since = silent_since;
    of.remember(key, memory);
    let alert = FailoverAlert {
        kind: FailoverAlertKind::Silent,
        title: "the API server is away, which stops its signing",
        text: "no replica of Mainstay can renew its lease, and no signature of the key is seen. Without the API server, a \
               signer stops when it has missed a few blocks in a row or used up its reserved heights, and no standby can take \
               over. Repair the API server: \
               signing then goes on by itself"
            .into(),
    };
    let epoch = status.epoch.and_then(|epoch| epoch.try_into().ok());
    let is_due = silent_since.is_some_and(|since| now.mono.since(since) >= SILENT);
    let mut notices = Vec::from_iter(is_due.then(|| notice(&group, epoch, &alert, now.wall.timestamp())));
    keep_keys(&mut notices, &ctx.notifier.list_open(&owner(key)));
    let sinks = ctx.choose_sinks(&group.metadata, &group.spec.notify);
    let firing = notices.into_iter().map(|notice| Alert { sinks: sinks.clone(), notice }).collect();
    let goes_on = |key: &str| silent_since.is_some() || find_kind(key) != alert.kind.name();
    ctx.notifier.sync(&owner(key), firing, goes_on, now.wall.timestamp());
    Some(WITHOUT_LEADER)
}

/// Whether a policy repairs or pages an active signer that does not sign. That of an Ethereum client goes by its counters.
pub fn is_noticed_by_policy(ctx: &Context, group: &FailoverGroup, signer: &PodView) -> bool {
    if group.spec.handover.gate.is_none() {
        return !ctx.fleet().watching(&signer.uid).is_empty();
    }
    ctx.known
        .incidents
        .lock()
        .list_outages(&signer.namespace)
        .any(|outage| outage.pod == signer.name && outage.fails())
}

fn find_kind(key: &str) -> &str {
    key.rsplit('/').next().unwrap_or(key)
}

/// The failover that ends a problem begins a new signing term first, which is no new problem.
fn keep_keys(notices: &mut [Notice], open: &[Notice]) {
    for notice in notices {
        if let Some(known) = open.iter().find(|of| find_kind(&of.dedupe_key) == find_kind(&notice.dedupe_key)) {
            (notice.dedupe_key, notice.starts_at) = (known.dedupe_key.clone(), known.starts_at);
        }
    }
}

/// Whether neither its network nor its identity, both written by administrators of the cluster, knows the group's namespace:
/// such a group reaches no sink.
fn is_foreign(ctx: &Context, key: &Key, group: &FailoverGroup) -> bool {
    let network = ctx.stores.networks.get("", &group.spec.network);
    let identity = ctx.stores.failover.as_ref().and_then(|of| of.identities.get("", &group.spec.identity));
    !network.is_some_and(|of| of.spec.allowed_namespaces.contains(&key.namespace))
        && identity.is_none_or(|of| of.spec.namespace != key.namespace)
}

/// Alerts about a group that cannot be read go to the sinks that it named before. A process that never read it knows none:
/// the status of the group says it.
pub fn unreadable(of: &Controller, key: &Key, why: &str) {
    let mut memory = of.recall(key);
    let Some(group) = memory.group.clone() else { return };
    update(of, key, &group, None, &Ok(Status::new(State::Invalid, why)), &mut memory);
    of.remember(key, memory);
}

/// The alerts that fire now; `None` while an error leaves unknown whether something is over.
fn firing(
    group: &FailoverGroup,
    record: Option<&Record>,
    status: &Result<Status, Failed>,
    (memory, open): (&mut Watched, &[Notice]),
    now: Now,
) -> Option<Vec<Notice>> {
    let is_calm = status.as_ref().is_ok_and(|status| status.state.is_calm());
    // When the arbiter returns, the signer needs a moment to reserve heights. That is no second page.
    let lacks_arbiter = status.as_ref().is_ok_and(|status| status.state == State::ArbiterUnreachable);
    let has_paged_it =
        open.iter().any(|alert| alert.dedupe_key.ends_with(FailoverAlertKind::ArbiterUnreachable.name()));
    memory.silent_since.take_if(|_| has_paged_it && status.is_ok() && !lacks_arbiter);
    memory.silent_since = if is_calm { None } else { memory.silent_since.or(Some(now.mono)) };
    let silent = memory.silent_since.map_or(0, |since| now.mono.since(since));
    // A mere notice must not hold back the page about a lasting error.
    if status.is_err() && open.iter().any(|alert| alert.severity == Severity::Page || silent < SILENT) {
        return None;
    }
    let (epoch, at) = (memory.epoch().map(|epoch| epoch.0), now.wall.timestamp());
    let key = memory.key.problem().map(|why| {
        let title = "another pod or identity has its key, or a member uses another key";
        FailoverAlert { kind: FailoverAlertKind::DuplicateKey, title, text: why.to_owned() }
    });
    let missing_key = memory.missing_keys.pod.as_ref().map(|pod| FailoverAlert {
        kind: FailoverAlertKind::KeyMissing,
        title: "some of its keys do not sign",
        text: format!(
            "the validator client in {pod} has refused or lost keys, or was not given them. The log of its signer \
             names them and says why: check their key stores and passwords, and the clock of its machine"
        ),
    });
    let unknown_request = memory.signer_reports.unknown_request.as_deref().map(describe_unknown_request);
    let not_restarted = memory.not_restarted.clone().map(|text| FailoverAlert {
        kind: FailoverAlertKind::NotRestarted,
        title: "its former signer was not restarted",
        text,
    });
    let unfit = explain_missing_standby(group).filter(|_| is_calm);
    let alone_since = group.status.as_ref().and_then(|status| status.without_standby_since.as_ref());
    let is_lasting = alone_since.is_some_and(|since| now.wall.0 - since.0.as_millisecond() >= ALONE.cast_signed());
    let no_standby = unfit.filter(|_| is_lasting).map(|text| FailoverAlert {
        kind: FailoverAlertKind::NoStandby,
        title: "no member has been able to take over for an hour",
        text,
    });
    let double_signed = memory.double_signed.as_ref().map(|condition| FailoverAlert {
        kind: FailoverAlertKind::DoubleSigned,
        title: "it is reported for a double signature",
        text: condition.message.clone(),
    });
    let unnoticed = memory.unnoticed.clone().filter(|(due, _)| now.mono >= *due).map(|(_, text)| FailoverAlert {
        kind: FailoverAlertKind::Silent,
        title: "signing is interrupted",
        text,
    });
    // No operator may be left there to page it.
    let lost: Vec<_> = memory.sites.watch.list_silent_sites(SILENT).collect();
    let lost_site = (!lost.is_empty()).then(|| FailoverAlert {
        kind: FailoverAlertKind::SiteLost,
        title: "a site does not report",
        text: format!(
            "{} has not reported to the arbiter for a minute: check that cluster, its Mainstay and its token",
            lost.join(" and ")
        ),
    });
    let takeover = memory.sites.recent_takeover.clone().map(|text| FailoverAlert {
        kind: FailoverAlertKind::TakenOver,
        title: "this site has ordered a takeover from another",
        text,
    });
    let found = [
        takeover,
        lost_site,
        double_signed,
        find_alert(group, record, status, silent, memory.finalizer_removed).or(unnoticed),
        key,
        missing_key,
        unknown_request,
        memory.signer_reports.cut_off.as_deref().filter(|_| is_calm).map(describe_cut_off),
        not_restarted,
        no_standby,
    ];
    Some(found.into_iter().flatten().map(|alert| notice(group, epoch, &alert, at)).collect())
}

fn describe_unknown_request(pod: &str) -> FailoverAlert {
    FailoverAlert {
        kind: FailoverAlertKind::UnknownRequest,
        title: "its signer refuses requests that it does not know",
        text: format!(
            "the node in {pod} has asked for a signature that the remote signer cannot make, so the validator may vote and \
             yet never propose a block. A failover does not help. The log of the signer names the request: see \
             docs/failover/runbooks.md#unknownrequest"
        ),
    }
}

fn describe_cut_off(pod: &str) -> FailoverAlert {
    FailoverAlert {
        kind: FailoverAlertKind::SignerCutOff,
        title: "its active signer cannot read the signing record",
        text: format!(
            "the signer in {pod} signs on only because commits renew its heights. It cannot seal its term for a switch, and \
             stops after a few missed blocks. Its log says why it does not reach the API server"
        ),
    }
}

/// Why each standby cannot take over, if none can.
pub(super) fn explain_missing_standby(group: &FailoverGroup) -> Option<String> {
    let status = group.status.as_ref()?;
    let standbys: Vec<_> = status.members.iter().filter(|of| Some(&of.name) != status.holder.as_ref()).collect();
    let reasons: Vec<_> = standbys.iter().map(|member| format!("{}: {}", member.name, member.message)).collect();
    (!standbys.is_empty() && standbys.iter().all(|member| !member.fit)).then(|| reasons.join("; "))
}

fn notice(group: &FailoverGroup, epoch: Option<u64>, alert: &FailoverAlert, at: jiff::Timestamp) -> Notice {
    let (namespace, name) = own_name(group);
    let labels = alert_labels([
        (AlertLabel::Network, group.spec.network.clone()),
        (AlertLabel::Namespace, namespace.clone()),
        (AlertLabel::Group, name.clone()),
    ]);
    let term = epoch.map_or_else(|| "none".into(), |epoch| epoch.to_string());
    // The takeover must not page a second time.
    let key_term = if matches!(alert.kind, FailoverAlertKind::SiteLost | FailoverAlertKind::TakenOver) {
        "none"
    } else {
        &term
    };
    let height = if alert.text.contains(HEAD_PLACEHOLDER) {
        format!(". `mainstay status -n {namespace}` shows this command with the current height")
    } else {
        String::new()
    };
    let signs_meanwhile = matches!(
        alert.kind,
        FailoverAlertKind::NotRestarted | FailoverAlertKind::NoStandby | FailoverAlertKind::TakenOver
    );
    let severity = if signs_meanwhile { Severity::Notify } else { Severity::Page };
    Notice {
        dedupe_key: format!("failover/{}/{key_term}/{}", group.spec.identity, alert.kind.name()),
        title: format!("{namespace}/{name}, signing term {term}: {}", alert.title),
        text: format!("{}{height}. Details: `kubectl -n {namespace} describe fog {name}`", alert.text),
        labels,
        ..Notice::blank(severity, at)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use mainstay_resources::reported::ConditionReason;
    use serde_json::json;

    use super::*;
    use crate::cluster::Outcome;
    use mainstay_core::signal::{Mono, Server, Wall};
    use mainstay_signing::{Activation, Epoch, Event, HandOver, Height, Missing, Pod, key_use::KeyUse, step};

    fn group() -> FailoverGroup {
        let mut group = super::super::names::group(&json!({"gate": {}}));
        group.metadata.namespace = Some("cosmos".into());
        group
    }

    /// Signing term 2 of `a`, and how its failover is blocked.
    fn blocked() -> (Record, Record) {
        let pod = Arc::new(Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() });
        let offer = Event::Offered { pod, activation: Activation(3), hand_over: HandOver::Gate };
        let active = step(&Record::adopted(Epoch(1), Activation(2), Height(3)), offer);
        let mut blocked = step(&active, Event::Wanted { epoch: Epoch(2) });
        let Phase::Revoking { blocked: why, .. } = &mut blocked.phase else { panic!("not revoked") };
        *why = Some(Missing::ChainNeedsUs);
        (active, blocked)
    }

    #[test]
    fn silence_fires_after_a_minute_and_a_missing_finalizer_at_once() {
        let (group, record) = (group(), Record::adopted(Epoch(1), Activation(2), Height(3)));
        let found = |state, silent, no_finalizer| {
            let alert = find_alert(&group, Some(&record), &Ok(Status::new(state, "")), silent, no_finalizer)?;
            Some((alert.kind.name(), alert.text))
        };
        for state in [State::NoneFit, State::NotUp, State::Ahead, State::RecordGone] {
            assert!(!state.is_calm(), "{state:?} is an alert after a minute");
        }
        assert_eq!(found(State::NoneFit, SILENT - 1, false), None);
        assert_eq!(found(State::NoneFit, SILENT, true), Some(("Silent", "NobodyFit: ".into())));
        assert_eq!(found(State::Held, 0, true), Some(("Unlatched", NO_FINALIZER.into())));
    }

    #[test]
    fn group_without_a_standby_has_a_notice_after_an_hour() {
        let (mut group, (active, _), mut memory) = (group(), blocked(), Watched::default());
        let members = json!([{"name": "a", "fit": true}, {"name": "b", "fit": false, "message": "it has no pod"}]);
        group.status = serde_json::from_value(
            json!({"holder": "a", "members": members, "withoutStandbySince": "1970-01-01T00:00:00Z"}),
        )
        .unwrap();
        let texts = [0, ALONE - 1, ALONE].map(|at| {
            let now = Now { mono: Mono(0), wall: Wall(at.cast_signed()), server: Server(0) };
            let notices =
                firing(&group, Some(&active), &Ok(Status::new(State::Held, "")), (&mut memory, &[]), now).unwrap();
            notices.iter().any(|of| of.severity == Severity::Notify && of.text.starts_with("b: it has no pod"))
        });
        assert_eq!(texts, [false, false, true]);
    }

    #[test]
    fn validator_that_was_stopped_and_not_adopted_is_paged_after_five_minutes() {
        let mut memory = Watched::default();
        memory.unnoticed = Some((Mono(MIGRATION), "Next: adopt".into()));
        let pages = [MIGRATION - 1, MIGRATION].map(|at| {
            let now = Now { mono: Mono(at), wall: Wall(0), server: Server(0) };
            let notices =
                firing(&group(), None, &Ok(Status::new(State::NotBegun, "")), (&mut memory, &[]), now).unwrap();
            notices
                .iter()
                .any(|notice| notice.severity == Severity::Page && notice.text.starts_with("Next: adopt"))
        });
        assert_eq!(pages, [false, true]);
    }

    #[test]
    fn outage_of_the_arbiter_is_one_page() {
        let (mut memory, mut open, away) = (Watched::default(), Vec::new(), State::ArbiterUnreachable);
        let pages = [(0, away), (15, away), (300, away), (301, State::Passed), (361, State::Passed)].map(
            |(second, state)| {
                let now = Now { mono: Mono(second * 1_000), wall: Wall(0), server: Server(0) };
                open = firing(&group(), None, &Ok(Status::new(state, "")), (&mut memory, &open), now).unwrap();
                open.iter().filter_map(|alert| alert.dedupe_key.rsplit('/').next()).collect::<String>()
            },
        );
        assert_eq!(pages, ["", "ArbiterUnreachable", "ArbiterUnreachable", "", "Silent"]);
    }

    #[test]
    fn inherited_page_about_the_arbiter_ends_with_its_first_answer() {
        let ends = |kind, state| is_disproved(kind, &Ok(Status::new(state, "")), &Watched::default());
        assert!(ends("ArbiterUnreachable", State::Passed), "it would hold back the page about a silence");
        assert!(!ends("ArbiterUnreachable", State::ArbiterUnreachable) && !ends("Silent", State::Passed));
    }

    #[test]
    fn alert_keeps_its_key_in_the_next_signing_term() {
        let silent = FailoverAlert { kind: FailoverAlertKind::Silent, title: "", text: String::new() };
        let [first, mut second] =
            [2, 3].map(|term| [notice(&group(), Some(term), &silent, jiff::Timestamp::UNIX_EPOCH)]);
        keep_keys(
            &mut second,
            &[Notice { dedupe_key: "failover/hub-1.k/1/NoStandby".into(), ..first[0].clone() }],
        );
        assert_eq!(second[0].dedupe_key, "failover/hub-1.k/3/Silent");
        keep_keys(&mut second, &first);
        assert_eq!(second[0].dedupe_key, "failover/hub-1.k/2/Silent");
    }

    #[test]
    fn lasting_error_is_paged_beside_a_notice() {
        let mut memory = Watched::default();
        memory.sites.recent_takeover = Some("a does not sign".into());
        let status = Err(Failed { doing: "report to the arbiter", outcome: Outcome::Refused("no space".into()) });
        let mut open = Vec::new();
        let pages = [0, SILENT - 1, SILENT].map(|at| {
            let now = Now { mono: Mono(at), wall: Wall(0), server: Server(0) };
            if let Some(alerts) = firing(&group(), None, &status, (&mut memory, &open), now) {
                open = alerts;
            }
            open.iter().any(|alert| alert.severity == Severity::Page)
        });
        assert_eq!(pages, [false, false, true]);
    }

    fn keys(notices: Option<Vec<Notice>>) -> Option<Vec<String>> {
        notices.map(|all| all.into_iter().map(|notice| notice.dedupe_key).collect())
    }

    #[test]
    fn alert_lasts_as_long_as_its_reason_also_after_an_error() {
        let (group, (active, blocked)) = (group(), blocked());
        let mut memory = Watched::default();
        memory.note(&blocked, Mono(0));
        let mut open = Vec::new();
        let mut look = |record: Option<&Record>, status: Result<Status, Failed>, at: u64| {
            let wall = i64::try_from(at).unwrap();
            let now = Now { mono: Mono(at), wall: Wall(wall), server: Server(wall) };
            let found = firing(&group, record, &status, (&mut memory, &open), now);
            if let Some(found) = &found {
                open.clone_from(found);
            }
            keys(found)
        };
        let key = vec!["failover/hub-1.k/2/ChainNeedsUs".to_owned()];
        let waits = || Ok(Status::new(State::Blocked(Missing::ChainNeedsUs), ""));
        assert_eq!(look(Some(&blocked), waits(), 1), Some(key.clone()));
        let error = Failed { doing: "read", outcome: Outcome::Unknown(String::new()) };
        assert_eq!(look(None, Err(error), 3 * SILENT), None);
        assert_eq!(look(Some(&blocked), waits(), 4 * SILENT), Some(key));
        assert_eq!(look(Some(&active), Ok(Status::new(State::Held, "")), 5 * SILENT), Some(vec![]));
    }

    #[test]
    fn wrong_use_of_the_key_has_an_alert_of_its_own() {
        let (group, (active, blocked)) = (group(), blocked());
        let mut memory = Watched::default();
        memory.note(&blocked, Mono(0));
        memory.key = KeyUse::Wrong {
            reason: ConditionReason::Elsewhere,
            why: "the pod old-0 has it".into(),
            unfit: Vec::new(),
        };
        let now = Now { mono: Mono(1), wall: Wall(1), server: Server(1) };
        let [one, other] = ["ChainNeedsUs", "DuplicateKey"].map(|kind| format!("failover/hub-1.k/2/{kind}"));
        let waits = Ok(Status::new(State::Blocked(Missing::ChainNeedsUs), ""));
        let found = keys(firing(&group, Some(&blocked), &waits, (&mut memory, &[]), now));
        assert_eq!(found, Some(vec![one, other.clone()]));
        let found =
            keys(firing(&group, Some(&active), &Ok(Status::new(State::Held, "")), (&mut memory, &[]), now));
        assert_eq!(found, Some(vec![other]));
        memory.key = KeyUse::InGroup;
        assert_eq!(
            keys(firing(&group, Some(&active), &Ok(Status::new(State::Held, "")), (&mut memory, &[]), now)),
            Some(vec![])
        );
    }
}
