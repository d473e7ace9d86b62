//! What is tried on a pod that looks well, because of a pod that works with it.

use std::sync::Arc;

use mainstay_resources::{
    NodeRemediation, Phase,
    policy::{Matching, Mode, Role},
};

use super::{Link, Member, PAUSE, Partners, RECOVERS_WITHIN};
use crate::{
    cause::Cause,
    fleet::{Fleet, Replica},
    health::HealthState,
    plan::steps::acted_at,
    pod::{Place, PodView},
    policy::{Key, Policy, two_epochs},
    signal::{Now, Server, Signal},
    snapshot::time_to_have_helped,
};

/// For this long (milliseconds) after the restart of a client has failed, a trial of what it needs is due.
const NEXT_FOR: u64 = 900_000;

/// Of several pods that a client needs, at most so many are tried.
const MOST_TRIALS: usize = 3;

impl<'a> Partners<'a> {
    /// A client that answers and does no work, although it was restarted after `since`, and when that restart failed. A dead
    /// connection shows no error.
    fn find_idle_client(&self, needed: &Replica, link: &Link<'a>, since: Server) -> Option<(Member<'a>, Server)> {
        link.partners_of(needed).into_iter().find_map(|client| {
            let health = &client.target.health;
            let is_idle = health.firing().any(|finding| !finding.clearing)
                && client.answers(self.now.mono)
                && !health.quarantined()
                && client.target.logged_cause().is_none_or(|logged| {
                    logged.is_guess || matches!(logged.cause, Cause::Partner | Cause::Upstream)
                });
            Some((client, self.failed_restart_of(client).filter(|ended| is_idle && since < *ended)?))
        })
    }

    /// Whether it is the turn of this pod among those that the client uses. They are tried one at a time, and after each the
    /// client has the time to show that it works.
    fn is_next(&self, needed: &Replica, link: &Link<'a>, client: Member<'a>, failed_at: Server) -> bool {
        let used = self.entry.targets.values().filter(|other| client.target.pod.uses(&other.pod, link.matching));
        let (tried, untried): (Vec<&Replica>, Vec<_>) =
            used.map(AsRef::as_ref).partition(|other| other.pod.running_since.is_none_or(|at| at >= failed_at));
        // Of several signers, each may be the member of a threshold.
        if tried.len() >= MOST_TRIALS
            || (self.entry.policy.role == Role::Signer && tried.len() + untried.len() > 1)
        {
            return false;
        }
        let shows_within =
            if client.entry.policy.counts_attestations() { two_epochs(0) } else { 2 * RECOVERS_WITHIN };
        let is_settled = |other: &&Replica| {
            !other.pod.terminating
                && other.health.kind == HealthState::Healthy
                && other.pod.running_since.is_some_and(|at| self.now.server.since(at) >= shows_within)
        };
        let last_start = tried.iter().filter_map(|other| other.pod.running_since).max();
        let due_at = last_start.map_or(failed_at, |at| at.plus(shows_within));
        let first = untried.iter().filter(|other| !other.pod.ignored).min_by_key(|other| &other.pod.name);
        first.is_some_and(|first| first.pod.uid == needed.pod.uid)
            && tried.iter().all(is_settled)
            && untried.iter().all(|other| !other.pod.terminating)
            && self.now.server.since(due_at) < NEXT_FOR
    }

    /// Why a pod is suspected, if a client of it is idle and it is its turn.
    fn suspect(&self, needed: &Replica, link: &Link<'a>, since: Server) -> Option<String> {
        let (client, failed_at) = self.find_idle_client(needed, link, since)?;
        // A switch of the upstream makes no new pod.
        let is_due = if link.matching == Matching::Serving {
            self.now.server.since(failed_at) < NEXT_FOR
        } else {
            self.is_next(needed, link, client, failed_at)
        };
        let name = &client.target.pod.name;
        is_due.then(|| format!("{name}, which needs it, does not work, and its own restart has not helped"))
    }

    pub(super) fn serves_a_working_client(&self, needed: &Replica) -> bool {
        let mut clients =
            self.links.iter().filter(|link| link.is_reverse).flat_map(|link| link.partners_of(needed));
        clients.any(|client| !client.is_failing())
    }

    /// Why a pod gets one restart for its client.
    pub(super) fn find_trial(&self, needed: &Replica, link: &Link<'a>) -> Option<String> {
        let (policy, pod) = (&self.entry.policy, &needed.pod);
        let is_spare = |other: &Replica| other.pod.uid != pod.uid && other.health.kind == HealthState::Healthy;
        let has_spare = || self.entry.targets.values().any(|other| is_spare(other));
        let may_be_tried = match link.matching {
            _ if link.other.policy.drives(policy) => false,
            Matching::SamePod => false,
            Matching::Serving if policy.escalation.switch_upstream.is_some() && has_spare() => false,
            _ if policy.role == Role::Signer => !pod.details.setup.is_cosigner,
            // The clients of a Service declare no need. A validator loses more than they do by one restart.
            _ => {
                policy.serves_clients()
                    && !pod.details.shows_keys
                    && (pod.rotation(self.now.server).place != Place::In
                        || has_spare()
                        || link.other.policy.role == Role::Validator)
            }
        };
        self.suspect(needed, link, pod.running_since.filter(|_| may_be_tried)?)
            .filter(|_| !self.serves_a_working_client(needed) && !self.was_tried(needed, link))
    }

    /// The client may get further restarts, and each would call for another trial. One that has helped may be repeated.
    fn was_tried(&self, needed: &Replica, link: &Link<'a>) -> bool {
        let last = crate::fleet::releases::find_last_taken(self.journal, (self.entry, needed), |step| {
            step.spec.action.restart.is_some() && step.phase().is_final()
        });
        let Some((tried_at, _)) = last.filter(|(at, _)| self.now.server.since(*at) < 4 * NEXT_FOR) else {
            return false;
        };
        let has_helped = |client: Member<'_>| {
            let (policy, replica) = (&client.entry.policy, client.target.name.as_str());
            let unnoticed = if policy.counts_attestations() { two_epochs(0) } else { 0 };
            let later = self.journal.iter().filter(|step| {
                step.serves(&policy.id) && step.spec.target.slot == replica && acted_at(step) > Some(tried_at)
            });
            let next_fault = later.map(|step| Server(step.spec.breach_at)).min();
            next_fault.is_some_and(|at| at.since(tried_at) >= time_to_have_helped(policy.role) + unnoticed)
        };
        !link.partners_of(needed).into_iter().any(has_helped)
    }

    /// Why another node should be the upstream, although this one looks well.
    pub fn find_reason_to_switch(&self, upstream: &Replica) -> Option<String> {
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
            self.suspect(upstream, link, since).filter(|_| !self.journal.iter().any(has_led_here))
        });
        reason.filter(|_| !self.serves_a_working_client(upstream))
    }

    /// The execution client that has come back with fewer blocks than this op-node has, and gets none. op-node 1.16.11 goes
    /// on offering the block after its own head, and looks for a common one only when it starts.
    pub fn find_rewound_partner(&self, target: &Replica) -> Option<&'a Replica> {
        let execution = self.find_partner_below(target)?;
        let started = |member: Member<'_>| member.entry.policy.node_container(&member.target.pod)?.running_since;
        (started(execution)? > started(Member { entry: self.entry, target })?).then_some(execution.target)
    }

    /// The execution client of this op-node, if both stand and its head is the lower one.
    fn find_partner_below(&self, target: &Replica) -> Option<Member<'a>> {
        let policy = &self.entry.policy;
        let link = self
            .links
            .iter()
            .find(|link| policy.network == link.other.policy.network && policy.drives(&link.other.policy))?;

        let head = |node: &Replica| {
            node.values.last_known(Signal::Head).next().filter(|head| head.until.since(head.since) >= 2 * PAUSE)
        };
        let own_head = head(target)?;
        let [execution] = link.partners_of(target)[..] else { return None };
        let syncs = execution.target.values.read(Signal::Syncing, self.now.mono).whole() == Some(1);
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
        (may_restart && !target.health.quarantined()).then(|| (Arc::clone(&entry.policy), Arc::clone(&target.pod)))
    }
}
