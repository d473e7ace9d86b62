//! What is tried on a pod that looks well, because of a pod that works with it.

use std::sync::Arc;

use mainstay_resources::{
    NodeRemediation, Phase,
    policy::{Matching, Mode, Role},
    reported::Cause,
};

use crate::{
    facts::time_to_have_helped,
    fleet::{Link, Member, Partners, RECOVERS_WITHIN, Scope},
    health::HealthState,
    journal::{acted_at, changed_at},
    pod::{Place, PodView},
    policy::{Policy, two_epochs},
    replica::roles::UNANSWERED,
    signal::Server,
};

/// For this long (milliseconds) after the restart of a client has failed, a trial of what it needs is due.
const NEXT_FOR: u64 = 900_000;

/// Of several pods that a client needs, at most so many are tried.
const MOST_TRIALS: usize = 3;

/// In an hour. After so many, restarts for a switch count like any other.
const MOST_RECONNECTS: usize = 6;

impl<'a> Partners<'a> {
    /// Why this target has to be restarted because of a partner, however well it looks.
    pub fn find_restart_reason(&self, target: Member<'a>) -> Option<String> {
        self.links.iter().find_map(|link| match (link.is_reverse, link.matching) {
            (false, Matching::Serving) => self.find_old_connection(target, link),
            (true, _) if self.is_awaited_signer(target) => Some(UNANSWERED.into()),
            (true, _) => self.find_trial(target, link),
            (false, _) => self.find_rewound_partner(target).map(|partner| {
                format!("{} has come back with fewer blocks, and gets none from it", partner.pod.name)
            }),
        })
    }

    /// Whether its restart follows a switch of its upstream, and so uses up none of the preset's limits.
    pub fn only_reconnects(&self, target: Member<'a>) -> bool {
        let mut upstreams =
            self.links.iter().filter(|link| !link.is_reverse && link.matching == Matching::Serving);
        let recent = target.steps().filter_map(acted_at).filter(|at| self.scope.now.server.since(*at) < 3_600_000);
        self.scope.policy.written.has_no_restart_limit()
            && upstreams.any(|link| self.find_old_connection(target, link).is_some())
            && recent.count() < MOST_RECONNECTS
    }

    /// A client that answers and does no work, although it was restarted after `since`, and when that restart failed. A dead
    /// connection shows no error.
    fn find_idle_client(needed: Member<'a>, link: &Link<'a>, since: Server) -> Option<(Member<'a>, Server)> {
        link.partners_of(needed).into_iter().find_map(|client| {
            let health = &client.health;
            let is_idle = health.firing().any(|finding| !finding.clearing)
                && client.is_answering()
                && !health.quarantined()
                && client.logged_cause().is_none_or(|logged| {
                    logged.is_guess || matches!(logged.cause, Cause::Partner | Cause::Upstream)
                });
            Some((client, client.find_failed_restart().filter(|ended| is_idle && since < *ended)?))
        })
    }

    /// Whether it is the turn of this pod among those that the client uses. They are tried one at a time, and after each the
    /// client has the time to show that it works.
    fn is_next(&self, needed: Member<'a>, link: &Link<'a>, client: Member<'a>, failed_at: Server) -> bool {
        let used = self.scope.members().filter(|other| client.pod.uses(&other.pod, link.matching));
        let (tried, untried): (Vec<Member<'_>>, Vec<_>) =
            used.partition(|other| other.pod.running_since.is_none_or(|at| at >= failed_at));
        // Of several signers, each may be the member of a threshold.
        if tried.len() >= MOST_TRIALS
            || (self.scope.policy.role == Role::Signer && tried.len() + untried.len() > 1)
        {
            return false;
        }
        let shows_within = if client.policy().counts_attestations() { two_epochs(0) } else { 2 * RECOVERS_WITHIN };
        let is_settled = |other: &Member<'_>| {
            !other.pod.terminating
                && other.health.kind == HealthState::Healthy
                && other.pod.running_since.is_some_and(|at| self.scope.now.server.since(at) >= shows_within)
        };
        let last_start = tried.iter().filter_map(|other| other.pod.running_since).max();
        let due_at = last_start.map_or(failed_at, |at| at.plus(shows_within));
        let first = untried.iter().filter(|other| !other.pod.ignored).min_by_key(|other| &other.pod.name);
        first.is_some_and(|first| first.pod.uid == needed.pod.uid)
            && tried.iter().all(is_settled)
            && untried.iter().all(|other| !other.pod.terminating)
            && self.scope.now.server.since(due_at) < NEXT_FOR
    }

    /// Why a pod is suspected, if a client of it is idle and it is its turn.
    fn suspect(&self, needed: Member<'a>, link: &Link<'a>, since: Server) -> Option<String> {
        let (client, failed_at) = Self::find_idle_client(needed, link, since)?;
        // A switch of the upstream makes no new pod.
        let is_due = if link.matching == Matching::Serving {
            self.scope.now.server.since(failed_at) < NEXT_FOR
        } else {
            self.is_next(needed, link, client, failed_at)
        };
        let name = &client.pod.name;
        is_due.then(|| format!("{name}, which needs it, does not work, and its own restart has not helped"))
    }

    fn serves_a_working_client(&self, needed: Member<'a>) -> bool {
        let mut clients =
            self.links.iter().filter(|link| link.is_reverse).flat_map(|link| link.partners_of(needed));
        clients.any(|client| !client.is_failing())
    }

    /// Why a pod gets one restart for its client.
    fn find_trial(&self, needed: Member<'a>, link: &Link<'a>) -> Option<String> {
        let (policy, pod) = (self.scope.policy, &needed.pod);
        let is_spare = |other: Member<'_>| other.pod.uid != pod.uid && other.health.kind == HealthState::Healthy;
        let has_spare = || self.scope.members().any(is_spare);
        let may_be_tried = match link.matching {
            _ if link.other.policy.drives(policy) => false,
            Matching::SamePod => false,
            Matching::Serving if policy.escalation.switch_upstream.is_some() && has_spare() => false,
            _ if policy.role == Role::Signer => !pod.details.setup.is_cosigner,
            // The clients of a Service declare no need. A validator loses more than they do by one restart.
            _ => {
                policy.serves_clients()
                    && !pod.details.shows_keys
                    && (pod.rotation(self.scope.now.server).place != Place::In
                        || has_spare()
                        || link.other.policy.role == Role::Validator)
            }
        };
        self.suspect(needed, link, pod.running_since.filter(|_| may_be_tried)?)
            .filter(|_| !self.serves_a_working_client(needed) && !self.was_tried(needed, link))
    }

    /// The client may get further restarts, and each would call for another trial. One that has helped may be repeated.
    fn was_tried(&self, needed: Member<'a>, link: &Link<'a>) -> bool {
        let last = needed.find_last_step(|step| step.spec.action.restart.is_some() && step.phase().is_final());
        let Some((tried_at, _)) = last.filter(|(at, _)| self.scope.now.server.since(*at) < 4 * NEXT_FOR) else {
            return false;
        };
        let has_helped = |client: Member<'_>| {
            let policy = client.policy();
            let unnoticed = if policy.counts_attestations() { two_epochs(0) } else { 0 };
            let later = client.steps().filter(|step| acted_at(step) > Some(tried_at));
            let next_fault = later.map(|step| Server(step.spec.breach_at)).min();
            next_fault.is_some_and(|at| at.since(tried_at) >= time_to_have_helped(policy.role) + unnoticed)
        };
        !link.partners_of(needed).into_iter().any(has_helped)
    }

    /// Why another node should be the upstream, although this one looks well.
    pub fn find_reason_to_switch(&self, upstream: Member<'a>) -> Option<String> {
        let since = upstream.pod.serving_since.filter(|_| upstream.pod.is_serving())?;
        let mut links = self.links.iter().filter(|link| link.is_reverse && link.matching == Matching::Serving);
        let reason = links.find_map(|link| {
            // The switch to this one may have been the trial.
            let has_led_here = |step: &Arc<NodeRemediation>| {
                step.serves(&link.other.policy.id)
                    && step.phase() == Phase::Failed
                    && changed_at(step).is_some_and(|at| {
                        at <= since && since.since(at) < NEXT_FOR && self.scope.now.server.since(at) < 4 * NEXT_FOR
                    })
            };
            self.suspect(upstream, link, since).filter(|_| !self.scope.journal.iter().any(has_led_here))
        });
        reason.filter(|_| !self.serves_a_working_client(upstream))
    }
}

/// The execution client that drops the blocks above its head before this op-node is restarted, with its policy. Those of a
/// sequencer may exist nowhere else.
pub fn find_partner_to_truncate(target: Member<'_>) -> Option<(Arc<Policy>, Arc<PodView>)> {
    let partner = Partners::of(target.scope).find_partner_below(target).filter(|_| !target.is_sequencer())?;
    let Scope { entry, policy, now, .. } = partner.scope;
    let may_restart = policy.mode == Mode::Enforce
        && policy.escalation.restart.is_some()
        && policy.limits.pause.is_empty()
        && crate::policy::closed(&policy.limits.windows, now.server.0).is_none()
        && !partner.pod.ignored;
    (may_restart && !partner.health.quarantined()).then(|| (Arc::clone(&entry.policy), Arc::clone(&partner.pod)))
}

/// Why a restart is worth a try for the sake of a partner.
pub fn find_restart_reason(target: Member<'_>) -> Option<String> {
    Partners::of(target.scope).find_restart_reason(target)
}
