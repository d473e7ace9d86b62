//! The decisions of a launcher: it starts a signer that has no window, and kills it when its hold ends. Only here does time
//! keep two signers apart, so it counts only together with proof from the kubelet or the platform. A seal needs neither: the
//! launcher has seen its command end.

use super::Me;
use crate::{Boot, HandOver, Holder, LaunchedSigner, Phase, Record};

/// One process of a launcher.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Launcher {
    pub me: Me,
    /// What it runs. It ignores records with another kind of signer: that one needs other steps before a handover is safe.
    pub keeps: LaunchedSigner,
    /// Until when its command may run, by its own monotonic clock (milliseconds).
    pub until: Option<u64>,
    /// Whether its command may be running: from before its start until it was seen to end.
    pub runs: bool,
    /// Whether it never starts its command again.
    pub over: bool,
}

/// Whether a hold lasts at this time. Once it does not, the command is killed.
pub const fn lasts(until: u64, now: u64) -> bool {
    now < until
}

impl Launcher {
    pub const fn new(me: Me, keeps: LaunchedSigner) -> Self {
        Self { me, keeps, until: None, runs: false, over: false }
    }

    /// Whether its command may run at this time of its own monotonic clock. Once it may not, it is killed.
    pub fn may_run(&self, now: u64) -> bool {
        !self.over && self.until.is_some_and(|until| lasts(until, now))
    }

    /// The same launcher after a request to stop, or after its command has ended: it starts nothing any more.
    #[must_use]
    pub fn retired(&self) -> Self {
        Self { over: true, ..self.clone() }
    }

    /// Whether another process of this very pod has claimed the term and not sealed it. That process is dead, because a
    /// container runs only one; but its children may live, and only the end of the pod proves that they do not.
    pub fn is_lost(&self, record: &Record) -> bool {
        let kept = matches!(record.hand_over, HandOver::Launcher(kept, _) if kept == self.keeps);
        let another = |holder: &Holder| {
            holder.pod.uid == self.me.pod.uid && holder.boot.is_some_and(|boot| boot != self.me.boot)
        };
        kept && record.sealed.is_none() && record.holder().is_some_and(another)
    }

    /// Handles the record of a quorum read. `sent` is when the read was requested, by its own monotonic clock. Returns the
    /// record that it wants to write: it claims a term that no process has claimed, but not one of another process, because
    /// it is unknown when that one's command ends. It seals a term that it has lost or gives up, and only after its command
    /// was seen to end.
    pub fn seen(&self, record: &Record, sent: u64) -> (Self, Option<Record>) {
        let mut next = self.clone();
        next.until = None;
        let here = record.holder().filter(|holder| holder.pod.uid == self.me.pod.uid);
        let (HandOver::Launcher(kept, timing), Some(holder), None) = (record.hand_over, here, record.sealed)
        else {
            return (next, None);
        };
        if kept != self.keeps {
            return (next, None);
        }
        let may_hold = matches!(record.phase, Phase::Active(_)) && record.shut.is_none() && !self.over;
        match holder.boot {
            Some(boot) if boot == self.me.boot && may_hold => {
                let until = timing.ends(sent);
                next.until = Some(self.until.map_or(until, |already| already.max(until)));
                (next, None)
            }
            Some(boot) if boot == self.me.boot && !self.runs => {
                next.over = true;
                (next, Some(Record { sealed: Some(record.bound()), ..record.clone() }))
            }
            None if may_hold => (next, Some(claim(record, holder, self.me.boot))),
            Some(_) | None => (next, None),
        }
    }
}

fn claim(record: &Record, holder: &Holder, boot: Boot) -> Record {
    let mut claim = record.clone();
    claim.phase = Phase::Active(Holder { boot: Some(boot), ..holder.clone() });
    claim.claims = claim.claims.saturating_add(1);
    claim
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{Activation, Epoch, Event, Height, Pod, Shut, Timing, step};

    const TIMING: Timing = Timing { hold: 100, drift: 0, margin: 0 };

    fn process(uid: &str, boot: u128) -> Launcher {
        let pod = Pod { member: "a".into(), uid: uid.into(), node: "n".into() };
        Launcher::new(Me { pod: Arc::new(pod), boot: Boot(boot) }, LaunchedSigner::Command)
    }

    fn offered() -> Record {
        let offer = Event::Offered {
            pod: process("u", 0).me.pod,
            activation: Activation(1),
            hand_over: HandOver::Launcher(LaunchedSigner::Command, TIMING),
        };
        step(&Record::adopted(Epoch(0), Activation(0), Height(10)), offer)
    }

    /// A launcher that runs its command, and the record that says so.
    fn running() -> (Launcher, Record) {
        let (launcher, claim) = process("u", 1).seen(&offered(), 0);
        let record = claim.expect("a claim");
        let (mut launcher, wish) = launcher.seen(&record, 5);
        assert_eq!((launcher.until, wish), (Some(105), None));
        launcher.runs = true;
        (launcher, record)
    }

    #[test]
    fn launcher_runs_for_one_hold_after_the_request() {
        let (launcher, record) = running();
        assert!(launcher.may_run(104) && !launcher.may_run(105));
        let (launcher, _) = launcher.seen(&record, 3);
        assert_eq!(launcher.until, Some(105), "a late answer does not shorten the hold");
    }

    #[test]
    fn term_of_another_process_is_not_taken() {
        let (_, record) = running();
        for other in [process("u", 2), process("twin", 1)] {
            let (other, wish) = other.seen(&record, 0);
            assert!(!other.may_run(0) && wish.is_none());
        }
    }

    #[test]
    fn pod_with_a_replaced_process_is_lost_until_its_end_is_proven() {
        let (launcher, record) = running();
        assert!(!launcher.is_lost(&record) && !process("twin", 2).is_lost(&record));
        assert!(!process("u", 2).is_lost(&offered()), "not claimed yet");
        assert!(process("u", 2).is_lost(&record));
        let revoking = step(&record, Event::Wanted { epoch: Epoch(1) });
        assert!(process("u", 2).is_lost(&revoking));
        assert!(!process("u", 2).is_lost(&Record { sealed: Some(Height(10)), ..revoking }));
    }

    /// Each kind needs steps of its own before a handover is safe.
    #[test]
    fn launcher_ignores_other_kinds_of_signers() {
        let kinds = [LaunchedSigner::Command, LaunchedSigner::Key, LaunchedSigner::Identity];
        for (own, other) in kinds.iter().flat_map(|own| kinds.iter().map(move |other| (*own, *other))) {
            let offered = Record { hand_over: HandOver::Launcher(other, TIMING), ..offered() };
            let launcher = Launcher::new(process("u", 1).me, own);
            let (_, wish) = launcher.seen(&offered, 0);
            assert_eq!(wish.is_some(), own == other, "{own:?} of {other:?}");
            // Nor does it run if the record names it.
            let claimed = claim(&offered, offered.holder().unwrap(), Boot(1));
            assert_eq!(launcher.seen(&claimed, 0).0.may_run(0), own == other, "{own:?} of {other:?}");
        }
    }

    #[test]
    fn launcher_seals_only_after_its_command_has_ended() {
        let (launcher, record) = running();
        let revoking = step(&record, Event::Wanted { epoch: Epoch(1) });
        let (mut launcher, wish) = launcher.seen(&revoking, 50);
        assert!(!launcher.may_run(50) && wish.is_none(), "still running");
        launcher.runs = false;
        let (launcher, wish) = launcher.seen(&revoking, 60);
        let sealed = wish.expect("a seal");
        assert_eq!((sealed.sealed, &sealed.phase), (Some(Height(10)), &revoking.phase));
        assert_eq!(launcher.seen(&sealed, 70).1, None);
        assert!(!launcher.seen(&record, 80).0.may_run(80), "whatever record it sees afterwards");
    }

    #[test]
    fn expired_hold_is_renewed_but_not_after_retirement() {
        let (mut launcher, record) = running();
        launcher.runs = false;
        assert!(launcher.seen(&record, 500).0.may_run(599));
        let (launcher, wish) = launcher.retired().seen(&record, 500);
        assert!(!launcher.may_run(500) && wish.is_some_and(|record| record.sealed.is_some()));
        assert_eq!(process("u", 3).retired().seen(&offered(), 0).1, None, "it claims nothing either");
    }

    #[test]
    fn punished_key_is_not_run() {
        let (launcher, record) = running();
        let shut = step(&record, Event::Shut(Shut::Punished));
        assert!(!launcher.seen(&shut, 50).0.may_run(50));
    }
}
