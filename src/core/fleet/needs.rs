//! Which of two pods that work together is at fault. That one is repaired, and the other is left alone.

use std::{collections::BTreeMap, sync::Arc};

use mainstay_resources::{
    Family, NodeRemediation, Phase,
    policy::{Matching, Need, Role},
    reported::Cause,
};

use super::{Fleet, NetworkEntry, PolicyEntry, Replica};
use crate::{
    health::{Finding, HealthState},
    plan::steps::acted_at,
    pod::PodView,
    policy::{Key, Policy, reads_op_node, two_epochs},
    replica::roles::optimism,
    signal::{Fault, Mono, Now, Reading, Server, Signal, Unknown, Value, Wall},
    snapshot::{Dependency, SyncFacts},
};

pub(super) mod remote_signers;
#[cfg(test)]
mod tests;
mod trials;

/// A shorter breach (milliseconds) of a partner is a pause, and explains nothing.
const PAUSE: u64 = 15_000;
/// For this long (milliseconds) a partner of unknown health counts as one that starts. Longer, a wrong source in its policy
/// would keep the target from every repair.
const STARTS_WITHIN: u64 = 120_000;
/// The time (milliseconds) that a target has to recover by itself after its partner.
const RECOVERS_WITHIN: u64 = 60_000;

/// Within this time (milliseconds) a poll shows whether the port of a pod that is no longer ready has closed.
const POLLED_WITHIN: u64 = 10_000;
/// In an hour. After so many, restarts for a switch count like any other.
const MOST_RECONNECTS: usize = 6;
/// The kubelet reports the start of a container in whole seconds.
const SECOND: u64 = 1_000;

/// A target with its policy.
#[derive(Clone, Copy)]
struct Member<'a> {
    entry: &'a PolicyEntry,
    target: &'a Replica,
}

/// A need of one policy for another, as one of the two sees it.
struct Link<'a> {
    other: &'a PolicyEntry,
    matching: Matching,
    /// Whether it is the other that needs this one.
    is_reverse: bool,
}

/// What the targets of one policy work together with.
pub(super) struct Partners<'a> {
    signs_for_lone_node: bool,
    entry: &'a PolicyEntry,
    links: Vec<Link<'a>>,
    journal: &'a [Arc<NodeRemediation>],
    now: Now,
}

impl Policy {
    /// How it uses the pods of another policy, if it needs them.
    pub fn need_for(&self, other: &Self) -> Option<Matching> {
        let mut needs = self.needs.iter().filter(|_| self.id.namespace == other.id.namespace);
        needs.find(|need| need.policy == other.id.name).map(|need| need.matching)
    }

    /// Whether its targets send the other's the blocks to execute, over the Engine API. Then each needs the other.
    fn drives(&self, other: &Self) -> bool {
        let is_consensus_client = if reads_op_node(&self.sources) {
            // It may need its L1 node too.
            self.network == other.network && !reads_op_node(&other.sources)
        } else {
            self.family == Family::EthereumConsensus
        };
        is_consensus_client
            && other.family == Family::EthereumExecution
            && self.votes()
            && other.votes()
            && self.need_for(other).is_some()
    }
}

impl Fleet {
    /// The policies that need this one, or that it needs.
    pub fn partner_policies(&self, key: &Key) -> Vec<Key> {
        let entry = self.policies.get(key);
        entry.into_iter().flat_map(|entry| self.links(entry)).map(|link| Key::of(&link.other.policy)).collect()
    }

    /// The pods that a target needs or that need it, each with its policy.
    pub(crate) fn list_partners(&self, policy: &Policy, uid: &str) -> Vec<(&Policy, &PodView)> {
        let Some(entry) = self.policies.get(&Key::of(policy)) else { return Vec::new() };
        let Some(target) = entry.targets.get(uid) else { return Vec::new() };
        let partners = self.links(entry).into_iter().flat_map(|link| link.partners_of(target));
        partners.map(|partner| (&*partner.entry.policy, &*partner.target.pod)).collect()
    }

    /// Why needs of a policy have not their full effect.
    pub fn explain_needs(&self, policy: &Policy) -> Vec<String> {
        let explain = |Need { policy: name, matching }: &Need| {
            let key = Key { namespace: policy.id.namespace.clone(), name: name.clone() };
            let Some(PolicyEntry { policy: other, .. }) = self.policies.get(&key) else {
                return Some(format!(
                    "no policy {name} of this namespace is evaluated, so its failures lead to restarts here"
                ));
            };
            let switches = other.mode.acts() && other.escalation.switch_upstream.is_some();
            (*matching == Matching::Serving && !switches).then(|| {
                format!("policy {name} does not act or has no step switchUpstream, so no other node takes over")
            })
        };
        policy.needs.iter().filter_map(explain).collect()
    }

    pub(super) fn describe_failing_need(
        &self,
        entry: &PolicyEntry,
        target: &Replica,
        now: Mono,
    ) -> Option<String> {
        let dependency = self
            .partners(entry, &[], Now { mono: now, wall: Wall(0), server: Server(0) })
            .find_dependency(target)?;
        dependency.until.is_none().then_some(dependency.why)
    }

    /// A relayer, an oracle or a validator client has no head, and would show only after minutes that it gets no blocks.
    /// An op-node is ahead of an execution client that has lost blocks.
    pub(super) fn note_failing_needs(&mut self, now: Mono, touched: &mut super::Touched) {
        let at = Now { mono: now, wall: Wall(0), server: Server(0) };
        let mut changed = Vec::new();
        for (key, entry) in self
            .policies
            .iter()
            .filter(|(_, entry)| !entry.policy.needs.is_empty() || entry.policy.has_signers_without_source())
        {
            let partners = self.partners(entry, &[], at);
            let fails = |target| {
                if entry.policy.has_signers_without_source() {
                    partners.is_awaited_signer(target)
                } else if entry.voting.is_some() {
                    partners.find_rewound_partner(target).is_some()
                } else {
                    partners.find_dependency(target).is_some_and(|of| of.until.is_none())
                }
            };
            let differing =
                entry.targets.iter().filter(|(_, target)| fails(target) != target.membership.need_fails);
            changed.extend(differing.map(|(uid, _)| (key.clone(), uid.clone())));
        }
        for (key, uid) in changed {
            let Some(entry) = self.policies.get_mut(&key) else { continue };
            let Some(target) = entry.targets.get_mut(&uid) else { continue };
            (target.membership.need_fails, target.membership.due) = (!target.membership.need_fails, now);
            target.note_missing_work(&entry.policy, now);
            // Without a source, no finding changes.
            touched.policies.extend(entry.policy.has_signers_without_source().then_some(key));
        }
    }

    /// Lets each network know the policies whose pods share their heads in pairs, as op-node and its execution client do.
    pub(super) fn note_pairs(&mut self) {
        let mut pairs = BTreeMap::<String, BTreeMap<_, _>>::new();
        for entry in self.policies.values().filter(|entry| !entry.policy.needs.is_empty()) {
            let own = &entry.policy;
            let others = self.links(entry).into_iter().map(|link| &link.other.policy);
            for other in others.filter(|other| other.network == own.network && own.drives(other)) {
                let (own_uid, other_uid) = (&own.id.uid, &other.id.uid);
                let both = [(own_uid.clone(), other_uid.clone()), (other_uid.clone(), own_uid.clone())];
                pairs.entry(own.network.clone()).or_default().extend(both);
            }
        }
        for (name, network) in &mut self.networks {
            network.chain.set_partners(&pairs.remove(name).unwrap_or_default());
        }
    }

    /// Pods like Erigon's rpcdaemons stand when their node does. As votes, they would make its hang look like a halt.
    pub(super) fn note_followers(&mut self) {
        let follows = |entry: &PolicyEntry| {
            let own = &entry.policy;
            let with_pods = self.links(entry).into_iter().filter(|link| !link.other.targets.is_empty());
            with_pods.map(|link| &link.other.policy).any(|other| {
                own.family == Family::EthereumExecution
                    && own.need_for(other) == Some(Matching::Any)
                    && (own.role, other.role, &own.network) == (Role::FullNode, Role::FullNode, &other.network)
                    && other.votes()
                    && !own.drives(other)
                    && other.need_for(own).is_none()
            })
        };
        let all: Vec<_> =
            self.policies.values().map(|entry| !entry.policy.needs.is_empty() && follows(entry)).collect();
        for (entry, only_follows) in self.policies.values_mut().zip(all) {
            entry.only_follows = only_follows;
        }
    }

    /// Whether the only other vote on the head of a policy's network is that of its one pod's partner, which stands with it.
    pub(super) fn is_lone_pair(&self, entry: &PolicyEntry) -> bool {
        let own = &entry.policy;
        let is_partner = |link: &Link<'_>| {
            let other = &link.other.policy;
            other.network == own.network
                && link.other.targets.len() == 1
                && (own.drives(other) || other.drives(own))
        };
        entry.targets.len() == 1
            && self.networks.get(&own.network).is_some_and(|network| network.plan.references.is_empty())
            && self.links(entry).iter().any(is_partner)
            && self.nodes_beside(own).count() == 2
    }

    fn links<'a>(&'a self, entry: &'a PolicyEntry) -> Vec<Link<'a>> {
        let link = |(_, other): (&Key, &'a PolicyEntry)| {
            let needed = entry.policy.need_for(&other.policy).filter(|_| !other.policy.drives(&entry.policy));
            let matching = needed.or_else(|| other.policy.need_for(&entry.policy))?;
            Some(Link { other, matching, is_reverse: needed.is_none() })
        };
        self.in_namespace(&entry.policy.id.namespace).filter_map(link).collect()
    }

    pub(super) fn partners<'a>(
        &'a self,
        entry: &'a PolicyEntry,
        journal: &'a [Arc<NodeRemediation>],
        now: Now,
    ) -> Partners<'a> {
        Partners {
            entry,
            links: self.links(entry),
            journal,
            now,
            signs_for_lone_node: self.signs_for_lone_node(entry),
        }
    }
}

impl<'a> Partners<'a> {
    /// The partner that is at fault if this target fails.
    pub fn find_dependency(&self, target: &'a Replica) -> Option<Dependency> {
        if self.find_rewound_partner(target).is_some() {
            return None;
        }
        let own = Member { entry: self.entry, target };
        // Of the policies that need this one, only that of its consensus clients can be at fault.
        let may_be_at_fault = |link: &&Link<'_>| !link.is_reverse || link.other.policy.drives(&own.entry.policy);
        self.links.iter().filter(may_be_at_fault).find_map(|link| {
            let mut partners = link.partners_of(target);
            // While several serve, the target may be connected to any of them.
            let fails = |of: &&Member<'_>| of.target.pod.ready && !of.target.pod.terminating && of.is_failing();
            if let Some(failing) = partners.iter().find(fails).filter(|_| link.matching == Matching::Serving) {
                partners = vec![*failing];
            }
            let is_blamed = if link.is_reverse {
                partners.iter().all(|consensus| self.only_follows(own, *consensus, link.matching))
            } else if link.other.policy.role == Role::Sentry {
                // A node without peers still answers.
                target.values.fault != Some(Fault::Hung)
            } else {
                !own.entry.policy.drives(&link.other.policy)
                    || partners.is_empty()
                    || !partners.iter().all(|execution| self.lacks_only_blocks(*execution, own))
            };
            // It needs no time to recover by itself if only a restart brings it to the node that works.
            let has_to_reconnect =
                || link.matching == Matching::Serving && self.find_old_connection(target, link).is_some();
            is_blamed
                .then(|| self.blame(own, link, &partners))?
                .filter(|of| of.until.is_none() || link.is_reverse || !has_to_reconnect())
        })
    }

    /// Why this target has to be restarted because of a partner, however well it looks.
    pub fn find_restart_reason(&self, target: &'a Replica) -> Option<String> {
        self.links.iter().find_map(|link| match (link.is_reverse, link.matching) {
            (false, Matching::Serving) => self.find_old_connection(target, link),
            (true, _) if self.is_awaited_signer(target) => Some(crate::replica::roles::UNANSWERED.into()),
            (true, _) => self.find_trial(target, link),
            (false, _) => self.find_rewound_partner(target).map(|partner| {
                format!("{} has come back with fewer blocks, and gets none from it", partner.pod.name)
            }),
        })
    }

    /// Whether its restart follows a switch of its upstream, and so uses up none of the preset's limits.
    pub fn only_reconnects(&self, target: &Replica) -> bool {
        let policy = &self.entry.policy;
        let mut upstreams =
            self.links.iter().filter(|link| !link.is_reverse && link.matching == Matching::Serving);
        let is_recent = |step: &&Arc<NodeRemediation>| {
            step.serves(&policy.id)
                && step.spec.target.slot == target.name.as_str()
                && acted_at(step).is_some_and(|at| self.now.server.since(at) < 3_600_000)
        };
        policy.written.has_no_restart_limit()
            && upstreams.any(|link| self.find_old_connection(target, link).is_some())
            && self.journal.iter().filter(is_recent).count() < MOST_RECONNECTS
    }

    /// By network, when its head last rose without the vote of an upstream that fails and no longer serves. Among few votes a
    /// stalled one holds the head, so that the chain would seem halted to the clients that have to leave that node.
    pub fn list_rises_without_failing_upstream(
        &self,
        networks: &BTreeMap<String, NetworkEntry>,
    ) -> BTreeMap<&'a str, Mono> {
        let mut rises = BTreeMap::<&str, Mono>::new();
        for link in self.links.iter().filter(|link| !link.is_reverse && link.matching == Matching::Serving) {
            let name = &link.other.policy.network;
            let Some(network) = networks.get(name) else { continue };
            let upstreams = link.other.targets.values().map(|target| Member { entry: link.other, target });
            for failing in upstreams.filter(|of| !of.target.pod.is_serving() && of.is_failing()) {
                if let Some(head) =
                    network.chain.view_without_blocks(&failing.target.membership.voter, self.now.mono).reference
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
        let (policy, other) = (&own.entry.policy, &link.other.policy);
        let is_pair = policy.drives(other) || other.drives(policy);
        let cause = if is_pair || other.role == Role::Signer { Cause::Partner } else { Cause::Upstream };
        let dependency = |why, until| Some(Dependency { cause, policy: other.id.name.clone(), why, until });
        let now = self.now.mono;
        // Errors of a lone node leave its health unknown, but explain why the other of a pair stands.
        let counts_errors = is_pair && own.answers(now);
        let failure = |of: &Member<'_>| {
            let optimistic = || (!is_pair && of.is_optimistic()).then(|| optimism::EVIDENCE.to_owned());
            of.failure(now).or_else(|| of.errors(now).filter(|_| counts_errors)).or_else(optimistic)
        };
        let working = partners.iter().filter(|partner| failure(partner).is_none());
        let Some(best) = working.min_by_key(|partner| partner.healthy_since()) else {
            let why = match partners {
                [] => format!("it needs a pod of policy {}, which has none for it", other.id.name),
                [only] if only.target.pod.uid == own.target.pod.uid => {
                    format!(
                        "it needs the container of policy {} in its pod, which fails: {}",
                        other.id.name,
                        failure(only)?
                    )
                }
                [only] => format!("it needs {}, which fails: {}", only.target.pod.name, failure(only)?),
                all => format!("it needs a pod of policy {}, and all {} fail", other.id.name, all.len()),
            };
            return dependency(why, None);
        };
        let since = best.healthy_since()?.max(if is_pair { Mono(0) } else { best.target.optimism.ended_at });
        let breach = own.target.health.critical().map(|finding| finding.breach_since).min()?;
        // A validator client shows its recovery only with its next attestation.
        let until = since.plus(if policy.counts_attestations() { two_epochs(0) } else { RECOVERS_WITHIN });
        let why = format!("{}, which it needs, has only just recovered", best.target.pod.name);
        dependency(why, Some(until)).filter(|_| breach < since && now < until)
    }

    /// Whether an execution client stands only because its consensus client gives it no blocks.
    fn lacks_only_blocks(&self, execution: Member<'_>, consensus: Member<'_>) -> bool {
        let now = self.now.mono;
        let is_about_head = |of: &Finding| matches!(of.signal, Some(Signal::Head | Signal::HeadLag));
        let offline = consensus.target.values.read(Signal::ExecutionOffline, now);
        let is_offline = offline.known().is_some_and(|sample| sample.value.micros() == Value::Whole(1).micros());
        let syncs = execution.target.find_sync(&execution.entry.policy, now).0;
        let is_silent = consensus.target.health.critical().any(|of| of.signal == Some(Signal::Reachable));
        let health = &execution.target.health;
        health.kind != HealthState::Unknown
            && health.critical().all(is_about_head)
            && (is_silent || !(is_offline || syncs))
    }

    /// If the restart of the consensus client has failed, the execution client is next, unless it was restarted with it. One
    /// that answers does not explain why the consensus client does not.
    fn only_follows(&self, execution: Member<'_>, consensus: Member<'_>, matching: Matching) -> bool {
        self.lacks_only_blocks(execution, consensus)
            && (matching == Matching::SamePod
                || !consensus.answers(self.now.mono)
                || self.failed_restart_of(consensus).is_none())
    }

    /// When the restart of a replica ended as a failure, if it has not worked since, and is not just slow to start.
    fn failed_restart_of(&self, member: Member<'_>) -> Option<Server> {
        if member.starts(self.now.mono) {
            return None;
        }
        let (policy, slot) = (&member.entry.policy.id, member.target.name.as_str());
        let failed = self.journal.iter().filter(|entry| {
            entry.serves(policy)
                && entry.spec.target.slot == slot
                && entry.spec.action.restart.is_some()
                && entry.phase() == Phase::Failed
        });
        let ended = failed.filter_map(|entry| Some(entry.status.as_ref()?.timeline.last()?.at.0.as_millisecond()));
        let ended = Server(ended.max()?);
        let worked = member.target.past.work.map(|health| health.until);
        worked.is_none_or(|at| self.now.mono.since(at) > self.now.server.since(ended)).then_some(ended)
    }

    /// A Service sends only new connections to another pod. A relayer needs its events and its queries from one node, and
    /// other clients suffer only from a node that fails.
    fn find_old_connection(&self, target: &Replica, link: &Link<'_>) -> Option<String> {
        let (started, now) = (target.pod.running_since?, self.now.mono);
        let mut all = link.other.targets.values().map(|target| Member { entry: link.other, target });
        let serving = all
            .clone()
            .find(|of| of.target.pod.is_serving() && of.failure(now).is_none() && !of.is_optimistic())?;
        let is_back = self.upstream_at(&link.other.policy, started.plus(SECOND)) == Some(&serving.target.pod.uid)
            && serving.target.pod.running_since.is_some_and(|at| at < started);
        if let Some(why) = self.find_lost_upstream(started, serving, link) {
            return Some(why);
        }
        let former = all.find(|of| {
            let pod = &of.target.pod;
            let was_left =
                |until: Server| started.plus(SECOND) <= until && pod.running_since.is_some_and(|at| at < until);
            // A closed port has ended the connections, and the kubelet may notice it before a poll does.
            let is_open = |until: Server| pod.ready || self.now.server.since(until) >= POLLED_WITHIN;
            let is_idle = self.failed_restart_of(Member { entry: self.entry, target }).is_some();
            let mixes_nodes = (self.entry.policy.role == Role::Relayer || is_idle) && !is_back;
            !pod.is_serving()
                && !of.target.answers.is_refused()
                && pod
                    .serving_until
                    .is_some_and(|until| was_left(until) && (of.is_failing() || (mixes_nodes && is_open(until))))
        })?;
        let (former, serving) = (&former.target.pod.name, &serving.target.pod.name);
        Some(format!("its upstream is {serving} now, and it keeps its connections to {former}"))
    }

    /// A relayer whose node was deleted takes longer to reconnect than to start: Hermes 1.10.4 needed 75 s.
    fn find_lost_upstream(&self, started: Server, serving: Member<'_>, link: &Link<'_>) -> Option<String> {
        let switched_at = serving.target.pod.serving_since.filter(|at| {
            self.entry.policy.role == Role::Relayer
                && started.plus(SECOND) <= *at
                && self.now.server.since(*at) < RECOVERS_WITHIN
        })?;
        let former =
            self.upstream_at(&link.other.policy, Server(switched_at.0.saturating_sub_unsigned(SECOND)))?;
        let is_gone = link.other.targets.get(former).is_none_or(|former| former.pod.terminating);
        is_gone.then(|| {
            format!(
                "its upstream is {} now, and the pod that it was connected to is gone",
                serving.target.pod.name
            )
        })
    }

    /// The pod (uid) to which the upstream was last switched before this time.
    fn upstream_at(&self, nodes: &Policy, time: Server) -> Option<&String> {
        let switches = self.journal.iter().filter(|entry| {
            entry.serves(&nodes.id)
                && entry.spec.action.switch_upstream.is_some()
                && entry.phase() == Phase::Succeeded
        });
        let times =
            switches.filter_map(|entry| Some((Server(entry.status.as_ref()?.acted_at?), &entry.spec.target.uid)));
        times.filter(|(at, _)| *at < time).max().map(|(_, pod)| pod)
    }
}

impl<'a> Link<'a> {
    fn partners_of(&self, target: &Replica) -> Vec<Member<'a>> {
        let own = &target.pod;
        let fits = |pod: &PodView| {
            if self.is_reverse { pod.uses(own, self.matching) } else { own.uses(pod, self.matching) }
        };
        let targets = self.other.targets.values().filter(|target| fits(&target.pod));
        targets.map(|target| Member { entry: self.other, target }).collect()
    }
}

impl PodView {
    /// Whether it works with this pod of a policy that it needs.
    pub fn uses(&self, needed: &Self, matching: Matching) -> bool {
        match matching {
            Matching::Any => true,
            Matching::SameOrdinal => ordinal(needed) == ordinal(self),
            Matching::SamePod => needed.uid == self.uid,
            Matching::Serving => needed.is_serving(),
        }
    }
}

/// The only pod of a Deployment counts as the first.
pub(super) fn ordinal(pod: &PodView) -> &str {
    pod.name.rsplit_once('-').filter(|_| pod.has_ordinal()).map_or("0", |(_, number)| number)
}

impl Member<'_> {
    fn failure(&self, now: Mono) -> Option<String> {
        let health = &self.target.health;
        let is_new = now.since(self.target.known_since) < STARTS_WITHIN;
        let has_worked = self.target.past.work.is_some_and(|of| of.until > self.target.known_since);
        let mut lasting =
            health.critical().filter(|of| of.firing || !has_worked || now.since(of.breach_since) >= PAUSE);
        if self.target.pod.terminating {
            Some("its pod is being deleted".into())
        } else if self.target.membership.need_fails && self.entry.policy.has_signers_without_source() {
            Some("it gives no signature".into())
        } else if health.kind == HealthState::Unknown {
            is_new.then(|| "it has not been seen to work yet".into())
        } else {
            lasting.next().map(|finding| finding.evidence.clone())
        }
    }

    /// Whether its start shows progress, or it reports no block yet.
    fn starts(&self, now: Mono) -> bool {
        let (policy, target) = (&self.entry.policy, self.target);
        target.find_progress(policy, now).is_some() || target.find_sync(&policy, now).1 == SyncFacts::Nothing
    }

    fn answers(&self, now: Mono) -> bool {
        self.target.values.read(Signal::Reachable, now).whole() == Some(1)
    }

    /// None if its policy has never had a usable answer: then the source may be wrong.
    fn errors(&self, now: Mono) -> Option<String> {
        match self.target.values.read(Signal::Reachable, now) {
            Reading::Unknown(Unknown::Invalid(why)) if self.entry.answers.ever => {
                Some(format!("it answers with errors: {why}"))
            }
            _ => None,
        }
    }

    fn is_failing(&self) -> bool {
        self.target.health.grounds().next().is_some() || self.is_optimistic()
    }

    const fn is_optimistic(&self) -> bool {
        self.target.optimism.is_lasting()
    }

    /// Single timeouts do not interrupt it.
    fn healthy_since(&self) -> Option<Mono> {
        self.target.past.work.map(|health| health.since)
    }
}
