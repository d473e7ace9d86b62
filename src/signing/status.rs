//! What a failover group is doing or waiting for: a state for programs, and a sentence for operators.

use mainstay_resources::reported::ConditionReason;

use super::{HandOver, Height, Holder, Missing, Phase, RecentCommits, Record, Shut, key_check::KeyCheck};

/// While something is in progress (milliseconds): a signer reads its record twice a second.
const SOON: u64 = 300;
/// While the next block may end a wait.
const EACH_BLOCK: u64 = 1_000;
/// While something outside of Mainstay has to change.
pub const RETRY: u64 = 2_000;
/// While nothing has to be done.
pub const TICK: u64 = 5_000;
/// In a command, until the operator has asked the nodes for the height.
pub const HEAD_PLACEHOLDER: &str = "--head HEIGHT";

/// What a group is doing or waiting for. The names stand in conditions and alerts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The custom resource definitions are older than this version of Mainstay.
    OldSchema,
    /// The group contradicts its identity or network.
    Invalid,
    /// The spec of its `SigningIdentity` cannot be read.
    IdentityUnreadable,
    /// The API server that has its signing record does not answer, or refuses this site.
    ArbiterUnreachable,
    /// Its signing record is damaged.
    BrokenRecord,
    /// Its signing record was written by a later version.
    LaterRecord,
    /// It has no signing record yet.
    NotBegun,
    /// It had a signing record, which is gone.
    RecordGone,
    /// The key must not be used.
    Disabled(Shut),
    /// The active signer works.
    Held,
    /// The chosen member has not claimed the signing term yet.
    NotClaimed,
    /// A container of the active signer's pod does not stay up.
    NotUp,
    /// The active signer has ended its signing term by itself.
    Sealed,
    /// The active signer has stopped gracefully.
    Stopped,
    /// The height of the chain is not known.
    HeadUnknown,
    /// The chain has passed all heights that the active signer may sign, so it does not sign. Operators are alerted, and
    /// signing does not move.
    Passed,
    /// The chain is far below the first height that the active signer may sign.
    Ahead,
    /// The active signer's pod is gone, and no other member may take over automatically.
    HolderGone,
    /// The owner's job activates the chosen member.
    Activating,
    /// The owner's job has not activated the chosen member.
    NotActivated,
    /// The former signer is given time to record its last signed height.
    Sealing,
    /// The former signer has not read its revocation, and commits renew its heights.
    SignsOn,
    /// The failover needs an operator.
    Blocked(Missing),
    /// The namespace or the group is being deleted.
    Leaving,
    /// A pod outside of the group uses its key.
    DuplicateKey,
    /// Before the first term of a key, the chain is watched for its signatures.
    CheckingKey,
    /// It is unknown whether something else signs with the key, so its first term does not begin.
    KeyUnchecked,
    /// No member can take over.
    NoneFit,
    /// The signing terms are used up.
    LastEpoch,
    /// The next step follows at once.
    Changing,
    /// The group was deleted, and nothing of it has to be cleaned up.
    Left,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    pub state: State,
    /// A sentence for operators; empty when nothing is wrong.
    pub message: String,
}

impl State {
    /// The reason that conditions and alerts show.
    pub fn reason(self) -> ConditionReason {
        match self {
            Self::OldSchema => ConditionReason::OldSchema,
            Self::Invalid => ConditionReason::Invalid,
            Self::IdentityUnreadable => ConditionReason::Unreadable,
            Self::ArbiterUnreachable => ConditionReason::ArbiterUnreachable,
            Self::BrokenRecord => ConditionReason::BrokenRecord,
            Self::LaterRecord => ConditionReason::LaterRecord,
            Self::NotBegun => ConditionReason::NotBegun,
            Self::RecordGone => ConditionReason::RecordGone,
            Self::Disabled(why) => why.into(),
            Self::Held => ConditionReason::Held,
            Self::NotClaimed => ConditionReason::NotClaimed,
            Self::NotUp => ConditionReason::NotUp,
            Self::Sealed => ConditionReason::Sealed,
            Self::Stopped => ConditionReason::Stopped,
            Self::HeadUnknown => ConditionReason::HeadUnknown,
            Self::Passed => ConditionReason::Passed,
            Self::Ahead => ConditionReason::Ahead,
            Self::HolderGone => ConditionReason::HolderGone,
            Self::Activating => ConditionReason::Activating,
            Self::NotActivated => ConditionReason::NotActivated,
            Self::Sealing => ConditionReason::Sealing,
            Self::SignsOn => ConditionReason::Frozen,
            Self::Blocked(why) => why.into(),
            Self::Leaving => ConditionReason::Leaving,
            Self::DuplicateKey => ConditionReason::DuplicateKey,
            Self::CheckingKey => ConditionReason::CheckingKey,
            Self::KeyUnchecked => ConditionReason::KeyUnchecked,
            Self::NoneFit => ConditionReason::NobodyFit,
            Self::LastEpoch => ConditionReason::LastEpoch,
            Self::Changing => ConditionReason::Changing,
            Self::Left => ConditionReason::Left,
        }
    }

    pub fn name(self) -> &'static str {
        self.reason().name()
    }

    /// When to look again (milliseconds).
    pub const fn pause(self) -> u64 {
        match self {
            Self::Changing | Self::Sealing | Self::Activating => SOON,
            Self::SignsOn | Self::CheckingKey => EACH_BLOCK,
            Self::OldSchema
            | Self::Invalid
            | Self::IdentityUnreadable
            | Self::BrokenRecord
            | Self::LaterRecord
            | Self::NotClaimed
            | Self::NotActivated
            | Self::Blocked(_)
            | Self::Leaving
            | Self::DuplicateKey
            | Self::KeyUnchecked
            | Self::NoneFit => RETRY,
            _ => TICK,
        }
    }

    /// Whether the group cannot be served: its signer may sign, but no other member could take over.
    pub const fn is_invalid(self) -> bool {
        matches!(
            self,
            Self::Invalid
                | Self::ArbiterUnreachable
                | Self::IdentityUnreadable
                | Self::BrokenRecord
                | Self::LaterRecord
        )
    }

    /// Whether no signature is missing: a member signs, or the key is not in use yet.
    pub const fn is_calm(self) -> bool {
        matches!(self, Self::Held | Self::NotBegun | Self::CheckingKey | Self::Left)
    }
}

impl Status {
    /// A state with its reason.
    pub fn new(state: State, message: impl Into<String>) -> Self {
        Self { state, message: message.into() }
    }
}

/// What is known about the active signer beside its record.
#[derive(Clone, Copy, Debug, Default)]
pub struct Surroundings<'a> {
    /// The height of the chain.
    pub head: Option<Height>,
    /// How many heights a remote signer reserves ahead of it.
    pub window: u64,
    /// Why a container of the signer's pod does not run, or did not a moment ago; empty if all run.
    pub waiting: &'a str,
}

/// The status while the active signer's pod exists.
pub fn active(record: &Record, holder: &Holder, around: Surroundings<'_>) -> Status {
    let (member, Surroundings { head, window, waiting }) = (&holder.pod.member, around);
    if holder.boot.is_none() {
        let whose = match record.hand_over {
            HandOver::Gate => "the remote signer of ",
            HandOver::Launcher(..) => "the launcher of ",
            HandOver::Label | HandOver::Job => "",
        };
        let mut message = format!("waiting for {whose}{member} to claim signing term {}", record.term.epoch.0);
        if !record.additional_keys.is_empty() {
            message.push_str(
                ": it needs the key stores of all keys of the term, and its log names those that it lacks",
            );
        }
        return Status::new(State::NotClaimed, message);
    }
    let launched = matches!(record.hand_over, HandOver::Launcher(..));
    if launched && !waiting.is_empty() {
        // After a process that ended without a seal, the next one of the same pod exits.
        let message = format!(
            "a container of the pod of {member} does not stay up ({waiting}). If it is the signer, its log says why, and no \
             member signs: delete the pod, never with --force, so that its end can be proven"
        );
        return Status::new(State::NotUp, message);
    }
    // Without reserved heights there is nothing that the chain could pass.
    if record.hand_over != HandOver::Gate {
        return Status::new(State::Held, "");
    }
    if record.sealed.is_some() {
        let message = format!(
            "the remote signer of {member} has ended its signing term and signs no more: see its log, then let another \
             member sign with `mainstay failover`, or begin a new term with `mainstay adopt`"
        );
        return Status::new(State::Sealed, message);
    }
    if record.lowered {
        let message =
            format!("the remote signer of {member} has stopped, and no other process of its pod has taken over");
        return Status::new(State::Stopped, message);
    }
    let Some(head) = head else {
        let message = format!(
            "the height of the chain is unknown, and with it whether the remote signer of {member} works: give the Network \
             references, or the pods a port named rpc"
        );
        return Status::new(State::HeadUnknown, message);
    };
    if head > record.ceiling && record.renewed_heights() == 0 {
        let message = format!(
            "the chain has passed height {}, the last one that {member} has reserved: its remote signer is down or cannot \
             reach the API server, or its node requests no signatures",
            record.ceiling.0
        );
        return Status::new(State::Passed, message);
    }
    // A failover leaves one window between head and floor, and an adoption one above the head that its operator saw.
    if record.floor.0 > head.0.saturating_add(window.saturating_mul(2)) {
        let message = format!(
            "the chain is at height {}, and {member} signs only above {}: the term was adopted with a floor that is too \
             high, or the Network does not know the height of its chain",
            head.0, record.floor.0
        );
        return Status::new(State::Ahead, message);
    }
    Status::new(State::Held, "")
}

/// The status without a signing record. `before`: who signed last, if this identity had a record once.
pub fn without_record(before: Option<&str>) -> Status {
    let Some(holder) = before else {
        let message =
            "no signing record yet: `mainstay init` for a key that has never signed, else `mainstay adopt`";
        return Status::new(State::NotBegun, message);
    };
    let message = format!(
        "the signing record is gone, and {holder} signed last: the SigningIdentity was deleted and created again. A remote \
         signer may still sign: stop every member, read the last height from its state, and `mainstay adopt` above it"
    );
    Status::new(State::RecordGone, message)
}

fn adopt_again(namespace: &str, group: &str, record: &Record, flags: &str) -> String {
    let term = record.term.epoch.0;
    format!("`mainstay adopt {group} -n {namespace} --term {term} {HEAD_PLACEHOLDER}{flags} --assert \"…\"`")
}

/// Why the key is disabled, and how to go on.
pub fn disabled(namespace: &str, group: &str, record: &Record, why: Shut) -> String {
    let adopt = adopt_again(namespace, group, record, "");
    if why != Shut::Foreign || !record.awaits_first_term() {
        return format!("{}: {adopt}", why.because());
    }
    let when = if record.floor == Height(0) {
        "although `mainstay init` declared it new"
    } else {
        "since the head that `mainstay adopt` declared"
    };
    format!(
        "the key has signed {when}, so no member has begun to sign: another validator may still run with it. Stop that one \
         for good, and wait until it is gone. Only then take the height from a new status, and run {adopt}"
    )
}

/// What the next term waits for; `None` if it may begin.
pub fn of_key_check(namespace: &str, group: &str, record: &Record, check: &KeyCheck) -> Option<Status> {
    const UNKNOWN: &str = "it is unknown whether another validator signs with the key";
    let or_else = |flags: &str| {
        if record.awaits_first_term() {
            format!("If you are certain that nothing else signs: {}", adopt_again(namespace, group, record, flags))
        } else {
            "To go on with the other keys, remove the new ones from additionalKeys".into()
        }
    };
    let skip = || or_else(" --skip-chain-check");
    let (state, message) = match check {
        KeyCheck::Passed => return None,
        KeyCheck::Running(Height(until)) => (
            State::CheckingKey,
            format!("the chain is watched up to height {until}: a member signs if the key has not signed by then"),
        ),
        KeyCheck::Ahead(Height(until)) => (
            State::Ahead,
            format!(
                "a member signs after height {until}, and the nodes are far below it: the key was adopted with a height that \
                 is too high, or they are behind. On Ethereum and Solana, adopt it again with the latest slot"
            ),
        ),
        KeyCheck::Signed(_) => (
            State::DuplicateKey,
            format!(
                "a key that was added has signed in the last two epochs: stop it where it runs, and the term begins two \
                 epochs later. {}",
                skip()
            ),
        ),
        KeyCheck::Unread(why) => (
            State::KeyUnchecked,
            format!(
                "{UNKNOWN}: {why}. Give the Network a reference, or let a policy of this namespace watch a node that is in \
                 sync. {}",
                skip()
            ),
        ),
        KeyCheck::Unanswered(pods) => (
            State::KeyUnchecked,
            format!(
                "{UNKNOWN}: no answer from {}. Repair or remove that validator. {}",
                pods.join(", "),
                or_else(&[" --ignore-pod ", &pods.join(" --ignore-pod ")].concat())
            ),
        ),
    };
    Some(Status::new(state, message))
}

/// While an adoption waits for commits without the key.
pub fn of_adoption(namespace: &str, group: &str, record: &Record, commits: &RecentCommits) -> Status {
    let (heights, floor) = (record.renewed_heights(), record.floor.0);
    let awaited =
        format!("a member signs when {heights} commits in a row, up to height {floor} or later, lack the key");
    match commits {
        RecentCommits::Overdue(why) => Status::new(
            State::KeyUnchecked,
            format!(
                "{awaited}, and {why}. If you are certain that no signer of this key runs: {}",
                adopt_again(namespace, group, record, " --skip-chain-check")
            ),
        ),
        _ => Status::new(State::CheckingKey, awaited),
    }
}

/// What an operator has to do for a blocked failover, with the commands; `None` if it is not blocked.
pub fn needed(namespace: &str, group: &str, record: &Record) -> Option<String> {
    let Phase::Revoking { holder, blocked: Some(why) } = &record.phase else { return None };
    let (member, uid, term) = (&holder.pod.member, &holder.pod.uid, record.term.epoch.0);
    let command = |verb: &str, more: &str| {
        format!("`mainstay {verb} {group} -n {namespace} --pod {uid} --term {term}{more} --assert \"…\"`")
    };
    let release = command("release", "");
    Some(match why {
        Missing::Proof => format!(
            "no proof that the former signer has stopped (pod {uid} of {member}): delete the pod, never with --force, and \
             bring its Kubernetes node back; or make sure that the machine is off, then run {release}"
        ),
        Missing::ChainNeedsUs if record.needs_absence() => format!(
            "no verified commits show that {member} has stopped signing: let its remote signer reach the API server, so that \
             it records its last signed height. If its pod has stopped for good, read that from its state: {}. Without its \
             state, and only if the chain continues without this key: {}",
            command("adopt", " --state FOLDER"),
            command("adopt", &format!(" {HEAD_PLACEHOLDER}"))
        ),
        Missing::ChainNeedsUs => format!(
            "the chain cannot pass height {} without this key, or that is unknown: start the remote signer of {member} \
             again, so that it records its last signed height. If its pod has stopped for good, read that from its state: {}. \
             Without its state, and only if the chain continues without this key: {release}",
            record.bound().0,
            command("adopt", " --state FOLDER")
        ),
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{Activation, Boot, Epoch, Event, LaunchedSigner, Pod, Timing, step};

    fn record() -> (Record, Holder) {
        let pod = Arc::new(Pod { member: "a".into(), uid: "u1".into(), node: "n1".into() });
        let fenced = Record::adopted(Epoch(3), Activation(1), Height(100));
        let offer = Event::Offered { pod: Arc::clone(&pod), activation: Activation(2), hand_over: HandOver::Gate };
        (step(&fenced, offer), Holder { pod, boot: Some(Boot(1)) })
    }

    #[test]
    fn status_of_an_active_signer() {
        let (mut record, holder) = record();
        let at = |record: &Record, head: Option<u64>| {
            active(
                record,
                record.holder().unwrap(),
                Surroundings { head: head.map(Height), window: 20, waiting: "" },
            )
            .state
        };
        assert_eq!(at(&record, Some(100)), State::NotClaimed);
        (record.phase, record.claims, record.ceiling) = (Phase::Active(holder), 1, Height(120));
        for (head, state) in [
            (None, State::HeadUnknown),
            (Some(100), State::Held),
            (Some(120), State::Held),
            (Some(121), State::Passed),
            (Some(60), State::Held),
            (Some(59), State::Ahead),
        ] {
            assert_eq!(at(&record, head), state, "{head:?}");
        }
        assert_eq!(at(&Record { lowered: true, ..record.clone() }, Some(100)), State::Stopped);
        assert_eq!(at(&Record { sealed: Some(Height(110)), ..record.clone() }, Some(100)), State::Sealed);
    }

    /// Reserved heights show whether a remote signer works; of a launcher only its pod does.
    #[test]
    fn launcher_that_does_not_stay_up_is_no_signer() {
        let (mut record, holder) = record();
        let crashing = Surroundings { head: Some(Height(100)), window: 20, waiting: "CrashLoopBackOff" };
        assert_eq!(active(&record, &holder, crashing).state, State::Held);
        record.hand_over = HandOver::Launcher(LaunchedSigner::Key, Timing { hold: 1, drift: 0, margin: 0 });
        let status = active(&record, &holder, crashing);
        assert!(status.state == State::NotUp && status.message.contains("CrashLoopBackOff"), "{status:?}");
        assert_eq!(active(&record, &holder, Surroundings { waiting: "", ..crashing }).state, State::Held);
    }

    /// The text of an alert at night can be copied into a terminal.
    #[test]
    fn blocked_failover_names_the_commands() {
        let (active, _) = record();
        assert_eq!(needed("cosmos", "val", &active), None);
        let mut blocked = step(&active, Event::Wanted { epoch: Epoch(4) });
        let mut needs = |why| {
            let Phase::Revoking { blocked: of, .. } = &mut blocked.phase else { panic!("not revoked") };
            *of = Some(why);
            needed("cosmos", "val", &blocked).unwrap()
        };
        let adopt = "`mainstay adopt val -n cosmos --pod u1 --term 4 --state FOLDER --assert \"…\"`";
        let release = "`mainstay release val -n cosmos --pod u1 --term 4 --assert \"…\"`";
        let text = needs(Missing::ChainNeedsUs);
        assert!(text.contains("height 100 ") && text.contains(adopt) && text.contains(release), "{text}");
        let text = needs(Missing::Proof);
        assert!(text.contains(release) && !text.contains("adopt"), "{text}");
    }
}
