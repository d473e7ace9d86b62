//! What this process remembers of a group while it is the leader. Its successor can do without.

use std::sync::Arc;

use mainstay_core::signal::Mono;
use mainstay_resources::FailoverGroup;
use mainstay_signing::{
    Epoch, Phase, Record, Term, key_use::KeyUse, node_off, status::Status, who_signs::who_signs,
};

use super::{key_check, missing_keys::MissingKeys, signer_reports::SignerReports};
use crate::{cluster::Failed, controller::report::NewCondition};

/// The longest pause of a kubelet before it starts a container again (five minutes), and a minute in which it runs
/// (milliseconds).
const LONGEST_BACKOFF: u64 = 360_000;
/// How old the state of a pod may be: a process claims its signing term before its kubelet has reported that it runs
/// (milliseconds).
const STALE: u64 = 5_000;

#[derive(Clone, Debug, Default)]
pub struct Watched {
    /// The signing term that was seen last.
    term: Option<Term>,
    /// Since when this process knows of its `Revoking`.
    revoking_since: Option<Mono>,
    /// Since when every observation shows a waiting container in the active signer's pod.
    waits_since: Option<Mono>,
    /// Why a container did not stay up, and when that was seen last.
    not_up: Option<(String, Mono)>,
    /// The claims and the ceiling of the record as it was read last, and whether it needed an absence.
    claimed: Option<(u64, u64, bool)>,
    /// The last height that a killed process of the active signer may have signed, above which its successor signs.
    pub(super) resumes_above: u64,
    /// Who signed last.
    pub(super) former: Option<String>,
    /// Who signed before that.
    pub(super) before: Option<String>,
    /// Since when no member can be seen to sign.
    pub(super) silent_since: Option<Mono>,
    /// If the key does not sign and no policy would page that: when the page is due, and what to do.
    pub(super) unnoticed: Option<(Mono, String)>,
    /// When a punishment by the chain was reported first and last, as long as it is reported.
    punished: Option<(Mono, Mono)>,

    /// Where the key is used, and when every signer was asked.
    pub(super) key: KeyUse,
    pub(super) keys_asked: Option<Mono>,
    /// Which pod outside of the group has it.
    pub(super) key_in_pod: Option<String>,
    pub(super) key_check: Option<key_check::Progress>,
    pub(super) renewal: super::renewal::RenewalCheck,
    pub(super) absence: Option<super::absence::AbsenceWatch>,
    pub(super) former_validator: super::migration::FormerValidator,
    pub(super) beacon_clock: super::beacon_clock::ClockSearch,
    pub(super) double_signed: Option<NewCondition>,
    /// How many blocks a validator may miss, as a node reported it, and when that was asked.
    pub(super) misses: Option<u64>,
    pub(super) misses_asked: Option<Mono>,
    /// The Kubernetes node of the active signer, and what was observed of it.
    pub(super) machine: (String, node_off::Watch),
    /// Whether the finalizer was removed from the active signer's pod.
    pub(super) finalizer_removed: bool,
    pub(super) missing_keys: MissingKeys,
    pub(super) signer_reports: SignerReports,
    pub(super) sites: super::sites::SiteMemory,
    pub(super) signatures: super::signatures::Signatures,
    /// Which former signer still waits for its restart, as a sentence.
    pub(super) not_restarted: Option<String>,
    pub(super) signs_again_at: Option<u64>,
    /// The group as it was read last. It names the sinks of alerts after the group has become unreadable, or was deleted
    /// without its signer.
    pub(super) group: Option<Arc<FailoverGroup>>,
}

impl Watched {
    /// Why the active signer does not sign yet, while the chain is below its floor.
    pub(super) fn note_wait_for_floor(&mut self, head: u64, floor: u64) -> Option<String> {
        // The known head is a poll old.
        self.signs_again_at =
            (head + 2 < floor && self.signatures.are_on_chain != Some(true)).then_some(floor + 1);
        let why = format!("an earlier process may have signed up to {floor}");
        Some(format!(
            "it signs again at height {}, because {why}; a failover would not be sooner",
            self.signs_again_at?
        ))
    }

    /// Updates everything that depends on when a record was seen first.
    pub(super) fn note(&mut self, record: &Record, now: Mono) {
        if self.term != Some(record.term) {
            self.term = Some(record.term);
            self.revoking_since = None;
            (self.waits_since, self.not_up) = (None, None);
            self.missing_keys = MissingKeys::default();
            self.signer_reports = SignerReports::default();
            self.signatures = super::signatures::Signatures::default();
            self.before.clone_from(&self.former);
            (self.claimed, self.resumes_above) = (None, 0);
        }
        if let Some(holder) = record.holder() {
            self.former = Some(holder.pod.member.clone());
        }
        self.revoking_since = match record.phase {
            Phase::Revoking { .. } => self.revoking_since.or(Some(now)),
            Phase::Active(_) | Phase::Fenced(_) => None,
        };
    }

    /// Notes where a new process of the active signer begins. `head` is that of the chain.
    pub(super) fn note_claims(&mut self, record: &Record, head: Option<u64>) {
        let claims = u64::from(record.claims);
        if let Some((_, ceiling, needs_absence)) = self.claimed.filter(|(before, ..)| (1..claims).contains(before))
        {
            let after_absence = head.filter(|_| needs_absence).map_or(0, |head| head + record.renewed_heights());
            self.resumes_above = ceiling.min(record.ceiling.0).max(after_absence);
        }
        self.claimed = Some((claims, record.ceiling.0, record.needs_absence()));
    }

    /// Remembers why a container of the active signer's pod does not run. The kubelet reports the state of a pod with a
    /// delay.
    pub(super) fn saw_waiting(&mut self, why: &str, now: Mono) {
        if why.is_empty() {
            self.waits_since = None;
        } else if now.since(*self.waits_since.get_or_insert(now)) >= STALE {
            self.not_up = Some((why.to_owned(), now));
        }
    }

    /// Why a container does not stay up: between two restarts by the kubelet it runs for a moment.
    pub(super) fn waits(&self, now: Mono) -> &str {
        let recent = self.not_up.as_ref().filter(|(_, seen)| now.since(*seen) <= LONGEST_BACKOFF);
        recent.map_or("", |(why, _)| why)
    }

    /// For how long this process has known of `Revoking` (milliseconds).
    pub(super) fn revoking_for(&self, now: Mono) -> u64 {
        self.revoking_since.map_or(0, |since| now.since(since))
    }

    /// Whether a punishment was reported twice: one report may be a mistake, and a disabled key stays disabled until an
    /// operator acts.
    pub(super) fn is_punished(&self) -> bool {
        self.punished.is_some_and(|(first, last)| first < last)
    }

    /// Remembers when a punishment was reported last, if it is reported.
    pub(super) fn saw_punishment(&mut self, reported: Option<Mono>) {
        self.punished = reported.map(|last| (self.punished.map_or(last, |(first, _)| first), last));
    }

    /// The sentence that every message about the group begins with.
    pub(super) fn who_signs(
        &self,
        group: &FailoverGroup,
        record: Option<&Record>,
        status: &Result<Status, Failed>,
    ) -> String {
        who_signs(
            record,
            status.as_ref().ok().map(|status| status.state),
            self.last_signer(group),
            self.signatures.are_on_chain,
        )
    }

    /// Who signed last, by this process or by the status that an earlier one wrote.
    pub(super) fn last_signer<'a>(&'a self, group: &'a FailoverGroup) -> Option<&'a str> {
        self.former.as_deref().or(group.status.as_ref().and_then(|status| status.holder.as_deref()))
    }

    pub(super) fn epoch(&self) -> Option<Epoch> {
        self.term.map(|term| term.epoch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mainstay_signing::{Activation, Epoch, Event, HandOver, Height, Pod, step};

    #[test]
    fn punishment_counts_after_two_reports() {
        let mut memory = Watched::default();
        let mut reported = |at: Option<u64>| {
            memory.saw_punishment(at.map(Mono));
            memory.is_punished()
        };
        assert!(
            !reported(Some(5))
                && !reported(Some(5))
                && !reported(None)
                && !reported(Some(9))
                && reported(Some(11))
        );
    }

    #[test]
    fn container_that_runs_between_two_restarts_does_not_stay_up() {
        let mut memory = Watched::default();
        let mut saw = |why, at| memory.saw_waiting(why, Mono(at));
        saw("CrashLoopBackOff", 1_000);
        saw("", 3_000);
        saw("CrashLoopBackOff", 8_000);
        assert_eq!(memory.waits(Mono(8_000)), "", "it may have come up meanwhile");
        memory.saw_waiting("CrashLoopBackOff", Mono(13_000));
        memory.saw_waiting("", Mono(14_000));
        assert_eq!(memory.waits(Mono(313_000)), "CrashLoopBackOff");
        assert_eq!(memory.waits(Mono(373_001)), "");
        memory.saw_waiting("CrashLoopBackOff", Mono(395_000));
        memory.saw_waiting("CrashLoopBackOff", Mono(400_000));
        memory.note(&Record::adopted(Epoch(5), Activation(1), Height(0)), Mono(401_000));
        assert_eq!(memory.waits(Mono(401_000)), "", "it belonged to another signer");
    }

    #[test]
    fn wait_starts_again_with_every_signing_term() {
        let pod = |uid: &str| Arc::new(Pod { member: "a".into(), uid: uid.into(), node: "n".into() });
        let revoking = |above: u64, uid: &str| {
            let fenced = Record::adopted(Epoch(above), Activation(above.into()), Height(0));
            let offer = Event::Offered { pod: pod(uid), activation: Activation(9), hand_over: HandOver::Gate };
            let active = step(&fenced, offer);
            step(&active, Event::Wanted { epoch: Epoch(above + 1) })
        };
        let (first, second) = (revoking(0, "u1"), revoking(1, "u2"));
        let mut memory = Watched::default();
        memory.note(&first, Mono(100));
        memory.note(&first, Mono(900));
        assert_eq!(memory.revoking_for(Mono(1_100)), 1_000);
        memory.note(&second, Mono(2_000));
        assert_eq!(memory.revoking_for(Mono(2_500)), 500);
        memory.note(&Record::adopted(Epoch(5), Activation(1), Height(0)), Mono(3_000));
        assert_eq!((memory.revoking_for(Mono(9_000)), memory.former.as_deref()), (0, Some("a")));
    }
}
