//! Whose concurrency lock a target does not wait for. The verification of a restart may take 45 minutes, and disrupts nothing
//! further. So a pod that does no work waits only until the other one answers again, and one that loses money by the minute
//! does not wait for a node. A dead process waits only for the trial of one that has failed with it, and in the same way.

use mainstay_resources::{NodeRemediation, Phase, policy::Role};

use crate::{
    facts::{Blocked, Pace, Trial, time_to_have_helped},
    fleet::{Partners, Scope},
    health::HealthState,
    journal::LANDS_WITHIN,
    journal::{Journal, acted_at},
    plan::LARGE_POLICY,
    policy::patience,
    policy::{Key, Policy, Step},
    signal::Mono,
    snapshot::{PolicySnapshot, Target},
};

/// `worked_at`: for each target, when it last did its work. `all`: the remediations of all namespaces.
pub(in crate::plan) fn note_priority(
    scope: Scope<'_>,
    snapshot: &mut PolicySnapshot,
    worked_at: &[Mono],
    all: Journal<'_>,
) {
    let (policy, partners) = (scope.policy, Partners::of(scope));
    let healthy = snapshot.targets.iter().filter(|target| target.is_healthy()).count();
    let can_spare = policy.serves_clients() && (LARGE_POLICY as usize..snapshot.targets.len()).contains(&healthy);
    let first_in_line = can_spare.then(|| find_failing_validator(scope)).flatten();
    let verified: Vec<_> = all.iter().filter_map(|step| describe_verified(scope, step)).collect();
    let may_pass = !((policy.serves_clients() && healthy > 0) || snapshot.network.has_own_max_concurrent);
    for (target, worked_at) in snapshot.targets.iter_mut().zip(worked_at) {
        // A validator that fails again and again must not stop the repairs of nodes.
        let has_time = scope.now.mono.since(target.health.since) < 2 * patience(Role::Validator);
        if target.is_unhealthy() && has_time && target.facts.duty.is_none() {
            target.facts.duty.clone_from(&first_in_line);
        }
        // The restart of its partner cannot succeed without its own, and it has no progress to lose.
        let rewound =
            scope.get(&target.uid).and_then(|of| partners.find_rewound_partner(of)).map(|of| &of.replica.name);
        if rewound.is_some() {
            target.facts.pace = Some(Pace::InStep);
            target.chain.needs_target |= scope.is_lone_pair();
        }
        let (idle, past) = ((&*target, *worked_at), target.facts.past);
        let yielding =
            verified.iter().filter(|other| other.yields_to(policy, idle, rewound)).map(|other| other.step);
        let passed = all
            .iter()
            .take_while(|_| past.is_idle && !past.is_standby && may_pass)
            .filter(|step| passes(scope, idle, step));
        target.facts.outranks =
            yielding.chain(passed.map(AsRef::as_ref)).filter_map(|step| step.metadata.uid.clone()).collect();
    }
}

/// Whether a target that loses work goes ahead of another step, however far that has come.
fn passes(scope: Scope<'_>, (target, worked_at): (&Target, Mono), step: &NodeRemediation) -> bool {
    let (policy, past) = (scope.policy, &target.facts.past);
    let is_in_the_way = !step.phase().is_final()
        && step.spec.network == policy.network
        && Step::of(&step.spec.action).disrupts()
        && target.facts.dependency.is_none();
    let Some(other) = is_in_the_way.then(|| find_policy_of(scope, step)).flatten() else { return false };
    if other.policy.id == policy.id {
        let is_of_sibling = step.spec.action.restart.is_some() && step.spec.target.slot != target.name;
        // Under a load that no pod bears, each works for a moment after its restart.
        let has_worked = past.work_since_restart.is_none_or(|lasted| lasted >= time_to_have_helped(policy.role));
        return is_of_sibling && has_worked && past.is_dead && past.trial == Trial::Unrelated;
    }
    let is_of_standby = step.spec.action.restart.is_some()
        && other.entry.signatures.signer().is_some_and(|signer| *signer != step.spec.target.uid)
        && !policy.serves_clients();
    // Pods that only look dead to Mainstay do so together. The commits of other nodes do not depend on its view.
    let is_trial = other.policy.role == policy.role
        && acted_at(step).is_none_or(|at| scope.now.mono_at(at) >= worked_at)
        && !(policy.reads_commits() && target.role.signing.missed_blocks > 0);
    let are_partners = policy.need_for(other.policy).is_some() || other.policy.need_for(policy).is_some();
    is_of_standby || (past.is_dead && !is_trial && !are_partners)
}

fn find_policy_of<'a>(scope: Scope<'a>, step: &NodeRemediation) -> Option<Scope<'a>> {
    scope.fleet.scope(
        &Key { namespace: step.metadata.namespace.clone()?, name: step.spec.policy.name.clone() },
        scope.now,
    )
}

/// A lock passes to a validator only [`LANDS_WITHIN`] after its restart. So nodes that their policy can spare take none just before.
fn find_failing_validator(Scope { fleet, policy, now, .. }: Scope<'_>) -> Option<Blocked> {
    let others = fleet.scopes(now).filter(|Scope { policy: other, .. }| {
        other.role == Role::Validator
            && other.network == policy.network
            && other.mode.acts()
            && other.need_for(policy).is_none()
    });
    let breaches = others.flat_map(Scope::members).flat_map(|validator| validator.replica.health.critical());
    let until =
        breaches.filter(|of| !of.clearing).map(|of| of.breach_since).max()?.plus(patience(Role::Validator));
    Blocked::until(until, "a validator of the network has just failed, and its repair goes first")
        .filter(|_| now.mono < until)
}

/// `None` unless it is a restart on the same network whose removal has arrived.
fn describe_verified<'a>(scope: Scope<'a>, step: &'a NodeRemediation) -> Option<Verified<'a>> {
    let is_restart = step.phase() == Phase::Verifying
        && step.spec.action.restart.is_some()
        && step.spec.network == scope.policy.network;
    let at =
        acted_at(step).filter(|at| is_restart && scope.now.server.since(*at) > LANDS_WITHIN.unsigned_abs())?;
    let other = find_policy_of(scope, step)?;
    let answers = other
        .members()
        .any(|of| of.name == step.spec.target.slot && of.pod.has_started_since(step) && of.is_answering());
    Some(Verified { step, policy: other.policy, at: scope.now.mono_at(at), answers })
}

/// A restart that is being verified.
struct Verified<'a> {
    step: &'a NodeRemediation,
    policy: &'a Policy,
    at: Mono,
    /// Whether its new pod does.
    answers: bool,
}

impl Verified<'_> {
    fn yields_to(
        &self,
        policy: &Policy,
        (target, worked_at): (&Target, Mono),
        rewound_partner: Option<&String>,
    ) -> bool {
        let facts = &target.facts;
        let is_of = |replica: &String| {
            self.policy.id.namespace == policy.id.namespace && self.step.spec.target.slot == *replica
        };
        // Without a dependency, it needs no node of that policy, or has one that works.
        if is_of(&facts.slot) || facts.dependency.is_some() {
            return false;
        }
        let loses_money = !policy.serves_clients()
            && (facts.past.is_idle
                || facts.only_reconnects
                || (facts.health.kind == HealthState::Unhealthy
                    && facts.pace != Some(Pace::Signs)
                    && policy.role != Role::Oracle));
        if self.policy.id == policy.id {
            // A sibling that failed with the target is its trial.
            return loses_money && facts.past.is_idle && self.at < worked_at;
        }
        let goes_first = loses_money || rewound_partner.is_some_and(is_of);
        // What a partner needs shows only when that has worked for a while.
        let are_partners = policy.need_for(self.policy).is_some() || self.policy.need_for(policy).is_some();
        (goes_first && self.policy.serves_clients()) || (facts.past.is_idle && self.answers && !are_partners)
    }
}
