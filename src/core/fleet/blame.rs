//! Which of two pods that work together is at fault. That one is repaired, and the other is left alone.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_resources::{
    Phase,
    policy::{Matching, Role},
    reported::Cause,
};

use super::{Fleet, Link, Member, Partners, Touched};
use crate::{
    facts::{Dependency, SyncFacts},
    health::{Finding, HealthState},
    journal::changed_at,
    policy::{Key, Policy, two_epochs},
    replica::{Replica, roles::optimism},
    signal::{Fault, Mono, Now, Reading, Server, Signal, Unknown, Value},
};

/// A shorter breach (milliseconds) of a partner is a pause, and explains nothing.
pub(crate) const PARTNER_PAUSE: u64 = 15_000;
/// For this long (milliseconds) a partner of unknown health counts as one that starts. Longer, a wrong source in its policy
/// would keep the target from every repair.
const STARTS_WITHIN: u64 = 120_000;
/// The time (milliseconds) that a target has to recover by itself after its partner.
pub(crate) const RECOVERS_WITHIN: u64 = 60_000;
/// Within this time (milliseconds) a poll shows whether the port of a pod that is no longer ready has closed.
const POLLED_WITHIN: u64 = 10_000;
/// The kubelet reports the start of a container in whole seconds.
const SECOND: u64 = 1_000;
/// Milliseconds. Longer than most compactions, and shorter than the time after which the validator would be restarted.
const WAITS_FOR: u64 = 2 * PARTNER_PAUSE;

impl Fleet {
    /// A relayer, an oracle or a validator client has no head, and would show only after minutes that it gets no blocks.
    /// An op-node is ahead of an execution client that has lost blocks.
    pub(super) fn note_failing_needs(&mut self, now: Mono, touched: &mut Touched) {
        let mut changed = Vec::new();
        for scope in self
            .scopes(Now::of(now))
            .filter(|of| !of.policy.needs.is_empty() || of.policy.has_signers_without_source())
        {
            let partners = Partners::of(scope);
            let fails = |target| match scope.entry.voting {
                _ if scope.policy.has_signers_without_source() => partners.is_awaited_signer(target),
                Some(_) => partners.find_rewound_partner(target).is_some(),
                None => partners.find_dependency(target).is_some_and(|of| of.until.is_none()),
            };
            let differing = scope.members().filter(|target| fails(*target) != target.membership.need_fails);
            changed.extend(differing.map(|target| (Arc::clone(&scope.entry.policy), target.uid.clone())));
        }
        for (policy, uid) in changed {
            let Some(target) = self.replica_mut(&Key::of(&policy), &uid) else { continue };
            (target.membership.need_fails, target.membership.due) = (!target.membership.need_fails, now);
            target.note_missing_work(&policy, now);
            // Without a source, no finding changes.
            touched.policies.extend(policy.has_signers_without_source().then(|| Key::of(&policy)));
        }
    }
}

impl<'a> Partners<'a> {
    /// The partner that is at fault if this target fails.
    pub fn find_dependency(&self, target: Member<'a>) -> Option<Dependency> {
        if self.find_rewound_partner(target).is_some() {
            return None;
        }

        // Of the policies that need this one, only that of its consensus clients can be at fault.
        let may_be_at_fault = |link: &&Link<'_>| !link.is_reverse || link.other.policy.drives(target.policy());
        self.links.iter().filter(may_be_at_fault).find_map(|link| {
            let mut partners = link.partners_of(target);
            // While several serve, the target may be connected to any of them.
            let fails = |of: &&Member<'_>| of.pod.ready && !of.pod.terminating && of.is_failing();
            if let Some(failing) = partners.iter().find(fails).filter(|_| link.matching == Matching::Serving) {
                partners = vec![*failing];
            }
            let is_blamed = if link.is_reverse {
                partners.iter().all(|consensus| self.only_follows(target, *consensus, link.matching))
            } else if link.other.policy.role == Role::Sentry {
                // A node without peers still answers.
                target.values.fault != Some(Fault::Hung)
            } else {
                !target.policy().drives(link.other.policy)
                    || partners.is_empty()
                    || !partners.iter().all(|execution| self.lacks_only_blocks(*execution, target))
            };
            // It needs no time to recover by itself if only a restart brings it to the node that works.
            let has_to_reconnect =
                || link.matching == Matching::Serving && self.find_old_connection(target, link).is_some();
            is_blamed
                .then(|| self.blame(target, link, &partners))?
                .filter(|of| of.until.is_none() || link.is_reverse || !has_to_reconnect())
        })
    }

    /// By network, when its head last rose without the vote of an upstream that fails and no longer serves. Among few votes a
    /// stalled one holds the head, so that the chain would seem halted to the clients that have to leave that node.
    pub fn list_rises_without_failing_upstream(&self) -> BTreeMap<&'a str, Mono> {
        let mut rises = BTreeMap::<&str, Mono>::new();
        for link in self.links.iter().filter(|link| !link.is_reverse && link.matching == Matching::Serving) {
            let name = &link.other.policy.network;
            let Some(network) = link.other.network() else { continue };
            let upstreams = link.other.members();
            for failing in upstreams.filter(|of| !of.pod.is_serving() && of.is_failing()) {
                if let Some(head) =
                    network.chain.view_without_blocks(&failing.membership.voter, self.scope.now.mono).reference
                {
                    let latest = rises.entry(name).or_default();
                    *latest = head.risen_at.max(*latest);
                }
            }
        }
        rises
    }

    /// Some unless one of the partners works, and has for long enough.
    fn blame(&self, own: Member<'_>, link: &Link<'_>, partners: &[Member<'_>]) -> Option<Dependency> {
        let (policy, other) = (own.policy(), link.other.policy);
        let is_pair = policy.drives(other) || other.drives(policy);
        let cause = if is_pair || other.role == Role::Signer { Cause::Partner } else { Cause::Upstream };
        let dependency = |why, until| Some(Dependency { cause, policy: other.id.name.clone(), why, until });
        let now = self.scope.now.mono;
        // Errors of a lone node leave its health unknown, but explain why the other of a pair stands.
        let counts_errors = is_pair && own.is_answering();
        let failure = |of: &Member<'_>| {
            let optimistic = || (!is_pair && of.optimism.is_lasting()).then(|| optimism::EVIDENCE.to_owned());
            of.failure().or_else(|| of.errors().filter(|_| counts_errors)).or_else(optimistic)
        };
        let working = partners.iter().filter(|partner| failure(partner).is_none());
        let Some(best) = working.min_by_key(|partner| partner.past.work.map(|work| work.since)) else {
            let why = match partners {
                [] => format!("it needs a pod of policy {}, which has none for it", other.id.name),
                [only] if only.pod.uid == own.pod.uid => {
                    format!(
                        "it needs the container of policy {} in its pod, which fails: {}",
                        other.id.name,
                        failure(only)?
                    )
                }
                [only] => format!("it needs {}, which fails: {}", only.pod.name, failure(only)?),
                all => format!("it needs a pod of policy {}, and all {} fail", other.id.name, all.len()),
            };
            return dependency(why, None);
        };
        let since = best.past.work?.since.max(if is_pair { Mono(0) } else { best.optimism.ended_at });
        let breach = own.health.critical().map(|finding| finding.breach_since).min()?;
        // A validator client shows its recovery only with its next attestation.
        let until = since.plus(if policy.counts_attestations() { two_epochs(0) } else { RECOVERS_WITHIN });
        let why = format!("{}, which it needs, has only just recovered", best.pod.name);
        dependency(why, Some(until)).filter(|_| breach < since && now < until)
    }

    /// Whether an execution client stands only because its consensus client gives it no blocks.
    fn lacks_only_blocks(&self, execution: Member<'_>, consensus: Member<'_>) -> bool {
        let now = self.scope.now.mono;
        let is_about_head = |of: &Finding| matches!(of.signal, Some(Signal::Head | Signal::HeadLag));
        let offline = consensus.values.read(Signal::ExecutionOffline, now);
        let is_offline = offline.known().is_some_and(|sample| sample.value.micros() == Value::Whole(1).micros());
        let syncs = execution.find_sync(execution.policy(), now).0;
        let is_silent = consensus.health.critical().any(|of| of.signal == Some(Signal::Reachable));
        let health = &execution.health;
        health.kind != HealthState::Unknown
            && health.critical().all(is_about_head)
            && (is_silent || !(is_offline || syncs))
    }

    /// If the restart of the consensus client has failed, the execution client is next, unless it was restarted with it. One
    /// that answers does not explain why the consensus client does not.
    fn only_follows(&self, execution: Member<'_>, consensus: Member<'_>, matching: Matching) -> bool {
        self.lacks_only_blocks(execution, consensus)
            && (matching == Matching::SamePod
                || !consensus.is_answering()
                || consensus.find_failed_restart().is_none())
    }

    /// A Service sends only new connections to another pod. A relayer needs its events and its queries from one node, and
    /// other clients suffer only from a node that fails.
    pub(crate) fn find_old_connection(&self, target: Member<'a>, link: &Link<'_>) -> Option<String> {
        let started = target.pod.running_since?;
        let mut all = link.other.members();
        let serving =
            all.clone().find(|of| of.pod.is_serving() && of.failure().is_none() && !of.optimism.is_lasting())?;
        let is_back = self.upstream_at(link.other.policy, started.plus(SECOND)) == Some(&serving.pod.uid)
            && serving.pod.running_since.is_some_and(|at| at < started);
        if let Some(why) = self.find_lost_upstream(started, serving, link) {
            return Some(why);
        }
        let former = all.find(|of| {
            let pod = &of.pod;
            let was_left =
                |until: Server| started.plus(SECOND) <= until && pod.running_since.is_some_and(|at| at < until);
            // A closed port has ended the connections, and the kubelet may notice it before a poll does.
            let is_open = |until: Server| pod.ready || self.scope.now.server.since(until) >= POLLED_WITHIN;
            let is_idle = target.find_failed_restart().is_some();
            let mixes_nodes = (self.scope.policy.role == Role::Relayer || is_idle) && !is_back;
            !pod.is_serving()
                && !of.answers.is_refused()
                && pod
                    .serving_until
                    .is_some_and(|until| was_left(until) && (of.is_failing() || (mixes_nodes && is_open(until))))
        })?;
        let (former, serving) = (&former.pod.name, &serving.pod.name);
        Some(format!("its upstream is {serving} now, and it keeps its connections to {former}"))
    }

    /// A relayer whose node was deleted takes longer to reconnect than to start: Hermes 1.10.4 needed 75 s.
    fn find_lost_upstream(&self, started: Server, serving: Member<'_>, link: &Link<'_>) -> Option<String> {
        let switched_at = serving.pod.serving_since.filter(|at| {
            self.scope.policy.role == Role::Relayer
                && started.plus(SECOND) <= *at
                && self.scope.now.server.since(*at) < RECOVERS_WITHIN
        })?;
        let former = self.upstream_at(link.other.policy, Server(switched_at.0.saturating_sub_unsigned(SECOND)))?;
        let is_gone = link.other.get(former).is_none_or(|former| former.pod.terminating);
        is_gone.then(|| {
            format!("its upstream is {} now, and the pod that it was connected to is gone", serving.pod.name)
        })
    }

    /// The pod (uid) to which the upstream was last switched before this time.
    fn upstream_at(&self, nodes: &Policy, time: Server) -> Option<&String> {
        let switches = self.scope.journal.iter().filter(|entry| {
            entry.serves(&nodes.id)
                && entry.spec.action.switch_upstream.is_some()
                && entry.phase() == Phase::Succeeded
        });
        let times =
            switches.filter_map(|entry| Some((Server(entry.status.as_ref()?.acted_at?), &entry.spec.target.uid)));
        times.filter(|(at, _)| *at < time).max().map(|(_, pod)| pod)
    }

    /// The execution client that has come back with fewer blocks than this op-node has, and gets none. op-node 1.16.11 goes
    /// on offering the block after its own head, and looks for a common one only when it starts.
    pub fn find_rewound_partner(&self, target: Member<'a>) -> Option<Member<'a>> {
        let execution = self.find_partner_below(target)?;
        let started = |member: Member<'_>| member.policy().node_container(&member.pod)?.running_since;
        (started(execution)? > started(target)?).then_some(execution)
    }

    /// The execution client of this op-node, if both stand and its head is the lower one.
    pub(crate) fn find_partner_below(&self, target: Member<'a>) -> Option<Member<'a>> {
        let policy = self.scope.policy;
        let link = self
            .links
            .iter()
            .find(|link| policy.network == link.other.policy.network && policy.drives(link.other.policy))?;

        let head = |node: &Replica| {
            node.values
                .last_known(Signal::Head)
                .next()
                .filter(|head| head.until.since(head.since) >= 2 * PARTNER_PAUSE)
        };
        let own_head = head(&target)?;
        let [execution] = link.partners_of(target)[..] else { return None };
        let syncs = execution.values.read(Signal::Syncing, self.scope.now.mono).whole() == Some(1);
        let is_below = head(&execution)?.micros < own_head.micros;
        (is_below && execution.is_answering() && !syncs).then_some(execution)
    }

    /// tmkms has no port, and stays ready when it hangs. Its validator shows that: the RPC answers, and consensus does not
    /// (`CometBFT` 0.38.25 asks its signer 50 times while it holds that lock).
    ///
    /// Consensus may also be stuck by itself. So a signer that has started since is not blamed, and the validator is next.
    pub fn is_awaited_signer(&self, signer: Member<'a>) -> bool {
        let waits = |validator: &Member<'_>| {
            let state = validator;
            // Without other nodes or references in reach there are no commits, and only its head shows it.
            let has_lasted = |finding: &Finding| {
                let least = match finding.signal {
                    Some(Signal::LastSignedAge) => WAITS_FOR,
                    Some(Signal::Head) => 2 * WAITS_FOR,
                    _ => return false,
                };
                signer.known_since < finding.breach_since
                    && self.scope.now.mono.since(finding.breach_since) >= least
            };
            let stands_alone = self.scope.signs_for_lone_node()
                && state
                    .values
                    .last_rise(Signal::Head)
                    .is_some_and(|at| signer.known_since < at && self.scope.now.mono.since(at) >= 2 * WAITS_FOR);
            (stands_alone || state.health.critical().any(|finding| !finding.clearing && has_lasted(finding)))
                && validator.is_answering()
                && (state.values.last_known(Signal::SignerAnswers).any(|answers| answers.micros == 0)
                    || validator.logged_cause().is_some_and(|logged| logged.cause == Cause::Partner))
        };
        let mut links = self.links.iter().filter(|link| link.is_reverse);
        let is_awaited = |link: &Link<'_>| {
            let has_no_other = |validator: &Member<'_>| {
                let signers = self.scope.entry.targets.values();
                signers.filter(|other| validator.pod.uses(&other.pod, link.matching)).count() == 1
            };
            link.partners_of(signer).iter().any(|validator| waits(validator) && has_no_other(validator))
        };
        // One tmkms may sign for several chains.
        let mut validators = links.clone().flat_map(|link| link.partners_of(signer));
        self.scope.policy.has_signers_without_source()
            && !signer.pod.details.setup.is_cosigner
            && links.any(is_awaited)
            && validators.all(|validator| waits(&validator) || validator.health.critical().next().is_some())
    }
}

impl Member<'_> {
    /// What is wrong with it, for a pod that needs it.
    fn failure(self) -> Option<String> {
        let (health, now) = (&self.health, self.now());
        let has_worked = self.past.work.is_some_and(|of| of.until > self.known_since);
        let mut lasting =
            health.critical().filter(|of| of.firing || !has_worked || now.since(of.breach_since) >= PARTNER_PAUSE);
        if self.pod.terminating {
            Some("its pod is being deleted".into())
        } else if self.membership.need_fails && self.policy().has_signers_without_source() {
            Some("it gives no signature".into())
        } else if health.kind == HealthState::Unknown {
            (now.since(self.known_since) < STARTS_WITHIN).then(|| "it has not been seen to work yet".into())
        } else {
            lasting.next().map(|finding| finding.evidence.clone())
        }
    }

    /// When its restart ended as a failure, if it has not worked since. A start that shows progress, or no block yet, has not failed.
    pub(crate) fn find_failed_restart(self) -> Option<Server> {
        let (policy, now) = (self.policy(), self.scope.now);
        let failed =
            self.steps().filter(|step| step.spec.action.restart.is_some() && step.phase() == Phase::Failed);
        let ended = failed.filter_map(changed_at).max()?;
        let starts = self.find_progress(policy, now.mono).is_some()
            || self.find_sync(policy, now.mono).1 == SyncFacts::Nothing;
        (!starts && self.past.work.is_none_or(|work| now.mono.since(work.until) > now.server.since(ended)))
            .then_some(ended)
    }

    pub(crate) fn is_answering(self) -> bool {
        self.current(Signal::Reachable, self.now()) == Some(1)
    }

    /// None if its policy has never had a usable answer: then the source may be wrong.
    fn errors(self) -> Option<String> {
        match self.values.read(Signal::Reachable, self.now()) {
            Reading::Unknown(Unknown::Invalid(why)) if self.scope.entry.answers.ever => {
                Some(format!("it answers with errors: {why}"))
            }
            _ => None,
        }
    }

    pub(crate) fn is_failing(self) -> bool {
        self.health.grounds().next().is_some() || self.optimism.is_lasting()
    }
}
