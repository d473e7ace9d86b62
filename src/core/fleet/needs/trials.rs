//! What is tried on a pod that looks well, because of a pod that works with it.

use std::sync::Arc;

use mainstay_resources::{
    NodeRemediation, Phase,
    policy::{Matching, Mode, Role},
};

use super::{Link, Member, PAUSE, Partners};
use crate::{
    cause::Cause,
    fleet::{Fleet, TargetEntry},
    health::HealthState,
    pod::{Place, PodView},
    policy::{Key, Policy},
    signal::{Now, Server, Signal},
};

/// For this long (milliseconds) after the restart of a client has failed, a trial of what it needs is due.
const NEXT_FOR: u64 = 900_000;

impl<'a> Partners<'a> {
    /// A client that answers and does no work, although it was restarted after `since`. A dead connection shows no error.
    fn find_idle_client(&self, needed: &TargetEntry, link: &Link<'a>, since: Server) -> Option<String> {
        let is_next = |ended: Server| self.now.server.since(ended) < NEXT_FOR && since < ended;
        let client = link.partners_of(needed).into_iter().find(|client| {
            let health = client.target.state.health();
            health.firing().any(|finding| !finding.clearing)
                && client.answers(self.now.mono)
                && !health.quarantined()
                && client.target.logged_cause().is_none_or(|logged| {
                    logged.is_guess || matches!(logged.cause, Cause::Partner | Cause::Upstream)
                })
                && self.failed_restart_of(*client).is_some_and(is_next)
        })?;
        // Of several, each may be the member of a threshold, and none is more suspect than the others.
        let used = self.entry.targets.values().filter(|other| client.target.pod.uses(&other.pod, link.matching));
        (used.count() == 1).then(|| {
            format!(
                "{}, which needs it, does not work, and its own restart has not helped",
                client.target.pod.name
            )
        })
    }

    pub(super) fn serves_a_working_client(&self, needed: &TargetEntry) -> bool {
        let mut clients =
            self.links.iter().filter(|link| link.is_reverse).flat_map(|link| link.partners_of(needed));
        clients.any(|client| !client.is_failing())
    }

    /// Why a pod gets one restart for its client.
    pub(super) fn find_trial(&self, needed: &TargetEntry, link: &Link<'a>) -> Option<String> {
        let (policy, pod) = (&self.entry.policy, &needed.pod);
        let is_spare =
            |other: &TargetEntry| other.pod.uid != pod.uid && other.state.health().kind == HealthState::Healthy;
        let has_spare = || self.entry.targets.values().any(|other| is_spare(other));
        let may_be_tried = match link.matching {
            _ if link.other.policy.drives(policy) => false,
            Matching::SamePod => false,
            Matching::Serving if policy.escalation.switch_upstream.is_some() && has_spare() => false,
            _ if policy.role == Role::Signer => !pod.details.setup.is_cosigner,
            // The clients of a Service declare no need.
            _ => {
                policy.serves_clients()
                    && !pod.details.shows_keys
                    && (pod.rotation(self.now.server).place != Place::In || has_spare())
            }
        };
        self.find_idle_client(needed, link, pod.running_since.filter(|_| may_be_tried)?)
            .filter(|_| !self.serves_a_working_client(needed) && !self.was_tried(needed))
    }

    /// The client may get further restarts, and each would call for another trial.
    fn was_tried(&self, needed: &TargetEntry) -> bool {
        let last = crate::fleet::releases::find_last_taken(self.journal, (self.entry, needed), |step| {
            step.spec.action.restart.is_some() && step.phase().is_final()
        });
        last.is_some_and(|(at, _)| self.now.server.since(at) < 4 * NEXT_FOR)
    }

    /// Why another node should be the upstream, although this one looks well.
    pub fn find_reason_to_switch(&self, upstream: &TargetEntry) -> Option<String> {
        let since = upstream.pod.serving_since.filter(|_| upstream.pod.is_serving())?;
        let mut links = self.links.iter().filter(|link| link.is_reverse && link.matching == Matching::Serving);
        let reason = links.find_map(|link| {
            // The switch to this one may have been the trial.
            let has_led_here = |step: &Arc<NodeRemediation>| {
                step.serves(&link.other.policy.id)
                    && step.phase() == Phase::Failed
                    && crate::plan::steps::changed_at(step).is_some_and(|at| {
                        at <= since && since.since(at) < NEXT_FOR && self.now.server.since(at) < 4 * NEXT_FOR
                    })
            };
            self.find_idle_client(upstream, link, since).filter(|_| !self.journal.iter().any(has_led_here))
        });
        reason.filter(|_| !self.serves_a_working_client(upstream))
    }

    /// The execution client that has come back with fewer blocks than this op-node has, and gets none. op-node 1.16.11 goes
    /// on offering the block after its own head, and looks for a common one only when it starts.
    pub fn find_rewound_partner(&self, target: &TargetEntry) -> Option<&'a TargetEntry> {
        let execution = self.find_partner_below(target)?;
        let started = |member: Member<'_>| member.entry.policy.node_container(&member.target.pod)?.running_since;
        (started(execution)? > started(Member { entry: self.entry, target })?).then_some(execution.target)
    }

    /// The execution client of this op-node, if both stand and its head is the lower one.
    fn find_partner_below(&self, target: &TargetEntry) -> Option<Member<'a>> {
        let policy = &self.entry.policy;
        let link = self
            .links
            .iter()
            .find(|link| policy.network == link.other.policy.network && policy.drives(&link.other.policy))?;

        let head = |node: &TargetEntry| {
            node.state
                .latest_values
                .last_known(Signal::Head)
                .next()
                .filter(|head| head.until.since(head.since) >= 2 * PAUSE)
        };
        let own_head = head(target)?;
        let [execution] = link.partners_of(target)[..] else { return None };
        let syncs = execution.target.state.latest_values.read(Signal::Syncing, self.now.mono).whole() == Some(1);
        let is_below = head(execution.target)?.micros < own_head.micros;
        (is_below && execution.answers(self.now.mono) && !syncs).then_some(execution)
    }
}

impl Fleet {
    /// The execution client that drops the blocks above its head before this op-node is restarted, with its policy.
    pub fn find_partner_to_truncate(
        &self,
        policy: &Key,
        uid: &str,
        now: Now,
    ) -> Option<(Arc<Policy>, Arc<PodView>)> {
        let entry = self.policies.get(policy)?;
        // Those of a sequencer may exist nowhere else.
        let target = entry.targets.get(uid).filter(|target| !target.is_sequencer())?;
        let Member { entry, target } = self.partners(entry, &[], now).find_partner_below(target)?;
        let may_restart = entry.policy.mode == Mode::Enforce
            && entry.policy.escalation.restart.is_some()
            && entry.policy.limits.pause.is_empty()
            && crate::policy::closed(&entry.policy.limits.windows, now.server.0).is_none()
            && !target.pod.ignored;
        (may_restart && !target.state.health().quarantined())
            .then(|| (Arc::clone(&entry.policy), Arc::clone(&target.pod)))
    }
}
