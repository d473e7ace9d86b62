//! Checks that every write of the signing record follows the protocol: the API server's audit log is replayed through the
//! functions that the model checker has checked.

use std::{fs, sync::Arc};

use mainstay_resources::SigningIdentityStatus;
use mainstay_signing::{
    Epoch, Event, HandOver, Height, LaunchedSigner, Phase, Proof, Record, SEAL_WITHIN, Share,
    renewal::{Absence, RenewalOffer, choose_reserve},
    signing::{self, Act, Content, Disk, Entry, Gate, Hold, Hrs, Launcher, Limits, Me, Part, Step},
    step,
};
use mainstay_test_support::cluster::control::{state, time};
use serde_json::Value;

/// The audit log's key for the pod that a token is bound to.
const POD: &str = "authentication.kubernetes.io/pod-uid";
/// Tolerance between the audit log's times and those that a writer measured (milliseconds).
const SLACK: i64 = 500;

/// One write of the record that the API server accepted.
#[derive(Clone, Debug)]
pub struct Write {
    /// Unix milliseconds.
    pub at: i64,
    /// The resulting resourceVersion.
    version: u64,
    pub user: String,
    /// The pod that the writer's token is bound to.
    pod: Option<String>,
    /// The record after the write.
    pub record: Record,
}

/// The writes of one identity's record in the cluster's audit log.
pub fn written(identity: &str) -> Vec<Write> {
    writes(&fs::read_to_string(state().join("audit.log")).expect("an audit log"), identity)
}

/// The user of the operator process in this namespace.
pub fn operator(system: &str) -> String {
    format!("system:serviceaccount:{system}:mainstay")
}

/// The writes of one identity's record in an audit log, in order of effect.
fn writes(log: &str, identity: &str) -> Vec<Write> {
    let lines = log.lines().filter(|line| line.contains(identity) && line.contains("signingidentities"));
    let lines = lines.filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let mut writes: Vec<_> = lines.filter_map(|line| write(&line, identity)).collect();
    writes.sort_by_key(|write| write.version);
    // A write without a change creates no version.
    writes.dedup_by_key(|write| write.version);
    writes
}

fn write(line: &Value, identity: &str) -> Option<Write> {
    let of = &line["objectRef"];
    let is_status =
        of["resource"] == "signingidentities" && of["subresource"] == "status" && of["name"] == identity;
    let changed = ["update", "patch"].contains(&line["verb"].as_str()?) && line["responseStatus"]["code"] == 200;
    if !is_status || !changed {
        return None;
    }
    let object = &line["responseObject"];
    let status: SigningIdentityStatus = serde_json::from_value(object["status"].clone()).expect("a status");
    Some(Write {
        at: time(line),
        version: object["metadata"]["resourceVersion"].as_str()?.parse().ok()?,
        user: line["user"]["username"].as_str()?.to_owned(),
        pod: line["user"]["extra"][POD][0].as_str().map(Into::into),
        record: Record::try_from(&status).expect("a record"),
    })
}

/// Describes the writes that violate the protocol. `operator` is the user of the operator process, `window` the identity's.
pub fn illegal_writes(writes: &[Write], operator: &str, window: u64) -> Vec<String> {
    let mut found = Vec::new();
    let mut revoking = None;
    for (index, write) in writes.iter().enumerate() {
        let before = index.checked_sub(1).map(|before| &writes[before].record);
        let legal = match before {
            None => write.user == operator && is_first(&write.record),
            Some(old) if write.user == operator => by_operator(old, &write.record),
            Some(old) => {
                write.pod.is_some() && write.pod.as_deref() == holder(old) && by_signer(old, &write.record, window)
            }
        };
        // The time to seal, or the hold, must have passed completely.
        let least = match write.record.phase {
            Phase::Fenced(Proof::WindowFrozen) => Some(SEAL_WITHIN),
            Phase::Fenced(Proof::KubeletConfirmed(_)) => Some(hold(&write.record)),
            _ => None,
        };
        let early = least.is_some_and(|least| {
            let least = i64::try_from(least).unwrap_or(i64::MAX) - SLACK;
            revoking.is_none_or(|since| write.at - since < least)
        });
        if !legal || early {
            found.push(format!("{} wrote {:?} over {before:?}", write.user, write.record));
        }
        match write.record.phase {
            Phase::Revoking { .. } => revoking = revoking.or(Some(write.at)),
            Phase::Active(_) => revoking = None,
            Phase::Fenced(_) => {}
        }
    }
    found
}

fn holder(record: &Record) -> Option<&str> {
    record.holder().map(|holder| holder.pod.uid.as_str())
}

/// For how long the operator process waits in addition to a proof.
fn hold(record: &Record) -> u64 {
    match record.hand_over {
        HandOver::Launcher(_, timing) => timing.wait(),
        HandOver::Gate | HandOver::Label | HandOver::Job => 0,
    }
}

/// Whether a command created this record: `init` begins term 0 at height 0, `adopt` a later term.
fn is_first(record: &Record) -> bool {
    let (term, floor) = (record.term, record.floor);
    let fits = if term.epoch == Epoch(0) { floor == Height(0) } else { floor > Height(0) };
    fits && *record == Record::adopted(term.epoch, term.activation, floor)
}

/// Whether a step of the operator process leads from one record to the other.
fn by_operator(old: &Record, new: &Record) -> bool {
    let epoch = old.term.epoch;
    let mut events = vec![
        Event::Wanted { epoch },
        Event::Shut(mainstay_signing::Shut::Punished),
        Event::Begun { epoch },
        Event::Unproven { epoch },
    ];
    events.extend(old.awaits_first_term().then_some(Event::Shut(mainstay_signing::Shut::Foreign)));
    for share in [Share::Small, Share::Third, Share::Unknown] {
        events.extend([0, SEAL_WITHIN].map(|waited| Event::Found { proof: None, share, waited }));
    }
    if let Some(holder) = old.holder() {
        events.push(Event::Released { epoch, uid: holder.pod.uid.clone() });
        let proofs = [None, Some(Proof::KubeletConfirmed(Arc::clone(&holder.pod)))];
        let proofs = proofs.into_iter().chain([Some(Proof::SignerRefuses), Some(Proof::JobSucceeded)]);
        events.extend(proofs.map(|proof| Event::Found { proof, share: Share::Unknown, waited: hold(old) }));
    }
    events.push(Event::Absent(Absence { through: new.ceiling, commits: old.renewed_heights() }));
    let offer = new
        .renewal
        .clone()
        .map(|renewal| Event::Renewable(RenewalOffer { renewal, verified_from: old.trusted_height() }));
    events.extend(offer.clone());
    let activation = new.term.activation;
    if let Some(holder) = new.holder() {
        events.push(Event::Offered { pod: Arc::clone(&holder.pod), activation, hand_over: new.hand_over });
    }
    if let Some(above) = new.term.epoch.0.checked_sub(1).map(Epoch) {
        events.push(Event::Adopted { above, floor: new.floor, activation });
    }
    events.into_iter().any(|event| {
        let next = step(old, event);
        // A term begins with the newest offer.
        next == *new || offer.clone().is_some_and(|offer| next.term != old.term && step(&next, offer) == *new)
    })
}

/// Whether a process of the active signer leads from one record to the other. Only some handover methods have one.
fn by_signer(old: &Record, new: &Record, window: u64) -> bool {
    match old.hand_over {
        HandOver::Gate => by_remote_signer(old, new, window),
        HandOver::Launcher(kept, _) => by_launcher(old, new, kept),
        HandOver::Label | HandOver::Job => false,
    }
}

/// The same for a launcher, which claims a term, or has seen its command end.
fn by_launcher(old: &Record, new: &Record, kept: LaunchedSigner) -> bool {
    let (Some(was), Some(boot)) = (old.holder(), new.holder().and_then(|will| will.boot)) else { return false };
    let fresh = Launcher::new(Me { pod: Arc::clone(&was.pod), boot }, kept);
    let candidates = [fresh.clone(), fresh.retired()];
    candidates.into_iter().any(|launcher| launcher.seen(old, 0).1.as_ref() == Some(new))
}

/// The same for a remote signer.
fn by_remote_signer(old: &Record, new: &Record, window: u64) -> bool {
    let (Some(was), Some(will)) = (old.holder(), new.holder()) else { return false };
    let Some(boot) = will.boot else { return false };
    let me = Me { pod: Arc::clone(&was.pod), boot };
    let fresh = Gate::new(me.clone(), Disk::default());
    // It owns heights from the floor at least, and has signed exactly up to the height that it reports.
    let hold =
        Hold { term: old.term, start: old.floor, ceiling: old.ceiling, renewed_heights: old.renewed_heights() };
    let holding = Gate { part: Part::Holding(hold), ..fresh.clone() };
    let with = holding.clone();
    let signed = |height: Height| {
        let mut gate = with.clone();
        let at = Hrs { height, round: 0, step: Step::Prevote };
        let content = Content { what: [0; 32], when: 0 };
        gate.disk.last = Some(Entry { key: gate.key(old.term), at, content });
        gate
    };
    // Commits may have taken it any number of heights above the ceiling.
    let jump = if old.renewed_heights() > 0 { u64::MAX } else { window.saturating_mul(50) };
    let window = choose_reserve(window, old.renewed_heights(), 0);
    let limits = Limits { window, jump, reach: Height(u64::MAX) };
    let asked = Height(new.ceiling.0.saturating_sub(window));
    let candidates = [
        (fresh, Height(0)),
        (holding, asked),
        (Gate { stopping: true, ..signed(new.ceiling) }, Height(0)),
        (signed(new.sealed.unwrap_or_default()), Height(0)),
    ];
    candidates.into_iter().any(|(gate, asked)| {
        let (_, acts) = signing::step(&gate, &signing::Event::Seen { record: old.clone(), asked }, &limits);
        acts.iter().any(|act| matches!(act, Act::Put(put) if put == new))
    })
}

#[cfg(test)]
mod tests {
    use mainstay_signing::{Activation, Boot, Holder, Pod, Timing};
    use serde_json::json;

    use super::*;

    const OPERATOR: &str = "system:serviceaccount:s:mainstay";
    const WINDOW: u64 = 12;

    /// Makes a legal history illegal.
    type Mutation = fn(&mut Vec<(&'static str, i64, &'static str, Record)>);

    fn pod(uid: &str) -> Arc<Pod> {
        Arc::new(Pod { member: "a".into(), uid: uid.into(), node: "n".into() })
    }

    fn offered(uid: &str, activation: u128) -> Event {
        Event::Offered { pod: pod(uid), activation: Activation(activation), hand_over: HandOver::Gate }
    }

    const HELD: HandOver = HandOver::Launcher(
        mainstay_signing::LaunchedSigner::Command,
        Timing { hold: 20_000, drift: 10, margin: 5_000 },
    );

    /// The whole signing term of a launcher that disappears, and the offer of the next term.
    fn launched() -> Vec<(&'static str, i64, &'static str, Record)> {
        let offer = |uid, activation| Event::Offered {
            pod: pod(uid),
            activation: Activation(activation),
            hand_over: HELD,
        };
        let first = Record::adopted(Epoch(0), Activation(1), Height(0));
        let active = step(&first, offer("u1", 2));
        let mut claimed = active.clone();
        claimed.phase = Phase::Active(Holder { pod: pod("u1"), boot: Some(Boot(5)) });
        claimed.claims = 1;
        let revoking = step(&claimed, Event::Wanted { epoch: Epoch(1) });
        let look = |proof, waited| Event::Found { proof, share: Share::Unknown, waited };
        let blocked = step(&revoking, look(None, 60_000));
        let fenced = step(&blocked, look(Some(Proof::KubeletConfirmed(pod("u1"))), 60_000));
        let next = step(&fenced, offer("u2", 3));
        vec![
            (OPERATOR, 1, "o", first),
            (OPERATOR, 2, "o", active),
            ("launcher", 3, "u1", claimed),
            (OPERATOR, 5, "o", revoking),
            (OPERATOR, 31, "o", blocked),
            (OPERATOR, 40, "o", fenced),
            (OPERATOR, 41, "o", next),
        ]
    }

    fn found(waited: u64) -> Event {
        Event::Found { proof: None, share: Share::Small, waited }
    }

    /// An audit log of these writes: user, second, pod and record.
    fn log(writes: &[(&str, i64, &str, Record)]) -> String {
        let lines = writes.iter().enumerate().map(|(index, (user, at, pod, record))| {
            let at = jiff::Timestamp::from_second(*at).expect("a time").to_string();
            let line = json!({
                "verb": "update", "stageTimestamp": at, "responseStatus": {"code": 200},
                "objectRef": {"resource": "signingidentities", "subresource": "status", "name": "c.k"},
                "user": {"username": user, "extra": {POD: [pod]}},
                "responseObject": {"metadata": {"resourceVersion": (index + 90).to_string()},
                                   "status": SigningIdentityStatus::from(record)},
            });
            format!("{line}\n")
        });
        // An audit log is not sorted.
        let mut lines: Vec<_> = lines.collect();
        lines.reverse();
        lines.concat()
    }

    /// A legal history from `init` to the offer of the second signing term. `u1` never seals the first one.
    fn history() -> Vec<(&'static str, i64, &'static str, Record)> {
        let first = Record::adopted(Epoch(0), Activation(1), Height(0));
        let active = step(&first, offered("u1", 2));
        let mut claimed = active.clone();
        claimed.phase = Phase::Active(Holder { pod: pod("u1"), boot: Some(Boot(5)) });
        claimed.claims = 1;
        let mut raised = claimed.clone();
        raised.ceiling = Height(15);
        let revoking = step(&raised, Event::Wanted { epoch: Epoch(1) });
        let fenced = step(&revoking, found(SEAL_WITHIN));
        let next = step(&fenced, offered("u2", 3));
        vec![
            (OPERATOR, 1, "o", first),
            (OPERATOR, 2, "o", active),
            ("gate", 3, "u1", claimed),
            ("gate", 4, "u1", raised),
            (OPERATOR, 5, "o", revoking),
            (OPERATOR, 15, "o", fenced),
            (OPERATOR, 16, "o", next),
        ]
    }

    fn count_illegal(history: &[(&str, i64, &str, Record)]) -> usize {
        let writes = writes(&log(history), "c.k");
        assert_eq!(writes.len(), history.len());
        illegal_writes(&writes, OPERATOR, WINDOW).len()
    }

    #[test]
    fn writes_of_the_protocol_are_legal() {
        assert_eq!(count_illegal(&history()), 0);
        let mut sealed = history();
        let mut seal = sealed[4].3.clone();
        seal.sealed = Some(Height(9));
        let fenced = step(&seal, found(0));
        let next = step(&fenced, offered("u2", 3));
        sealed.truncate(5);
        sealed.extend([("gate", 6, "u1", seal), (OPERATOR, 6, "o", fenced), (OPERATOR, 6, "o", next)]);
        assert_eq!(count_illegal(&sealed), 0);
        let mut lowered = history();
        let mut gave_back = lowered[3].3.clone();
        (gave_back.ceiling, gave_back.lowered) = (Height(9), true);
        lowered.truncate(4);
        lowered.push(("gate", 5, "u1", gave_back));
        assert_eq!(count_illegal(&lowered), 0);
    }

    #[test]
    fn launcher_may_only_claim_and_seal() {
        assert_eq!(count_illegal(&launched()), 0);
        let mut sealed = launched();
        let mut seal = sealed[3].3.clone();
        seal.sealed = Some(seal.bound());
        let fenced = step(&seal, found(0));
        sealed.truncate(4);
        sealed.extend([("launcher", 6, "u1", seal), (OPERATOR, 6, "o", fenced)]);
        assert_eq!(count_illegal(&sealed), 0);
        let mutations: [(&str, Mutation); 4] = [
            ("a launcher that raises the ceiling", |history| history[2].3.ceiling = Height(9)),
            ("a launcher of another pod", |history| history[2].2 = "u2"),
            ("a fence before the end of the hold", |history| history[5].1 = 20),
            ("the proof of another pod", |history| {
                history[5].3.phase = Phase::Fenced(Proof::KubeletConfirmed(pod("u2")));
            }),
        ];
        for (what, mutate) in mutations {
            let mut history = launched();
            mutate(&mut history);
            assert!(count_illegal(&history) > 0, "{what}");
        }
    }

    #[test]
    fn signers_may_not_write_in_a_term_of_an_external_signer() {
        for (hand_over, proof) in [(HandOver::Label, Proof::SignerRefuses), (HandOver::Job, Proof::JobSucceeded)] {
            let first = Record::adopted(Epoch(0), Activation(1), Height(0));
            let offer = Event::Offered { pod: pod("u1"), activation: Activation(2), hand_over };
            let active = step(&first, offer);
            let begun = step(&active, Event::Begun { epoch: Epoch(1) });
            let revoking = step(&begun, Event::Wanted { epoch: Epoch(1) });
            let fenced = step(&revoking, Event::Found { proof: Some(proof), share: Share::Unknown, waited: 0 });
            let records = [first, active, begun, revoking, fenced];
            let mut history = records.map(|record| (OPERATOR, 1, "o", record));
            assert_eq!(count_illegal(&history), 0);
            (history[2].0, history[2].2) = ("pod", "u1");
            assert_eq!(count_illegal(&history), 1);
        }
    }

    #[test]
    fn writes_outside_the_protocol_are_illegal() {
        let mutations: [(&str, Mutation); 9] = [
            ("a signer that raises the ceiling too far", |history| history[3].3.ceiling = Height(5_000)),
            ("a signer of another pod", |history| history[3].2 = "u2"),
            ("a signer that revokes the term", |history| history[4].0 = "gate"),
            ("a write of an administrator", |history| history[4].0 = "admin"),
            ("an operator process that raises the ceiling", |history| history[3].0 = OPERATOR),
            ("a floor below the ceiling", |history| history[6].3.floor = Height(14)),
            ("a skipped term", |history| history[6].3.term.epoch = Epoch(3)),
            ("a skipped step", |history| drop(history.remove(5))),
            ("a fence before the time to seal has passed", |history| history[5].1 = 6),
        ];
        for (what, mutate) in mutations {
            let mut history = history();
            mutate(&mut history);
            assert!(count_illegal(&history) > 0, "{what}");
        }
    }
}
