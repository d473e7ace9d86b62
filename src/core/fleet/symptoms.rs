//! What the fleet state knows about the targets that may not work, and about their chain.

use std::sync::Arc;

use mainstay_resources::reported::Cause;

use super::{Fleet, Replica, view};
use crate::{
    cause::Diagnosis,
    chain::NetworkView,
    health::HealthState,
    incident::{Case, Observations, Symptoms, diagnose},
    policy::{Key, Policy},
    signal::{Mono, Now, Reading, Signal, Unknown},
    snapshot::{PolicySnapshot, TargetSnapshot},
};

impl Fleet {
    /// Whether any pod of a policy has answered.
    pub fn any_answered(&self, policy: &Key) -> bool {
        self.policies
            .get(policy)
            .is_some_and(|entry| entry.answers.ever || entry.targets.values().any(|target| has_answered(target)))
    }

    /// How many pods report the head of a policy's network in its namespace, up to two: one has nothing to be compared with.
    pub fn count_nodes(&self, policy: &Policy) -> usize {
        let mut pods = self.nodes_beside(policy).map(|target| &target.pod.uid);
        pods.next().map_or(0, |first| 1 + usize::from(pods.any(|other| other != first)))
    }

    /// The highest number of peers that a node of the network reports.
    pub(super) fn most_peers(&self, network: &str, now: Mono) -> Option<u64> {
        self.nodes_of(network).filter_map(|target| target.values.read(Signal::Peers, now).whole()).max()
    }

    pub(super) fn nodes_of(&self, network: &str) -> impl Iterator<Item = &Replica> {
        let voting = self
            .policies
            .values()
            .filter(move |entry| entry.policy.network == network && entry.voting.is_some() && !entry.only_follows);
        voting.flat_map(|entry| entry.targets.values().map(AsRef::as_ref))
    }

    /// Those in the namespace of a policy.
    pub(super) fn nodes_beside<'a>(&'a self, policy: &'a Policy) -> impl Iterator<Item = &'a Replica> {
        let here = self.in_namespace(&policy.id.namespace).map(|(_, entry)| entry);
        let voting =
            here.filter(|of| of.policy.network == policy.network && of.voting.is_some() && !of.only_follows);
        voting.flat_map(|entry| entry.targets.values().map(AsRef::as_ref))
    }

    /// The cause that the present state of a target shows; `None` while it is healthy.
    pub(crate) fn find_diagnosis(&self, policy: &Policy, target: &TargetSnapshot, now: Now) -> Option<Diagnosis> {
        let (key, health) = (Key::of(policy), &target.facts.health);
        let entry = self.policies.get(&key)?.targets.get(&target.facts.uid);
        let entry = entry.filter(|_| health.kind != HealthState::Healthy)?;
        let case = Case {
            policy,
            target,
            symptoms: &symptoms(
                entry,
                &view(&self.networks, policy, &entry.membership.voter, now.mono),
                self.has_signed(&key, &entry.pod),
                now.mono,
            ),
            lost_machine: None,
            chain_halted: self.chain_of(policy)?.stalled_since(now.mono).is_some(),
            shared_fault: None,
            difference: None,
            any_answered: self.any_answered(&key),
            before: None,
            now,
        };
        Some(diagnose(&case))
    }

    /// The part of the observations that needs no request to the API server.
    pub fn observations(&self, snapshot: &PolicySnapshot, now: Mono) -> Observations {
        let policy = &snapshot.policy;
        let key = Key::of(policy);
        let Some(entry) = self.policies.get(&key) else { return Observations::default() };
        let doubtful = snapshot.targets.iter().filter_map(|of| {
            let target = entry.targets.get(&of.facts.uid)?;
            let is_doubtful = of.facts.health.kind != HealthState::Healthy || target.pod.terminating;
            let view = is_doubtful.then(|| view(&self.networks, policy, &target.membership.voter, now))?;
            Some((of.facts.uid.clone(), symptoms(target, &view, self.has_signed(&key, &target.pod), now)))
        });
        let is_witnessed = snapshot.targets.iter().any(|target| target.chain.witnessed_halt.is_some());
        // The alert of the Network stands for those of a namespace only if that sees the same.
        let both = self.network(&policy.network, now).zip(self.network_of(policy, now));
        let chain_alert = both.and_then(|(network, own)| {
            if [&network, &own].iter().all(|of| of.upgrade.as_ref().is_some_and(|(_, is_near)| *is_near)) {
                Some(Cause::UpgradeNeeded)
            } else if is_witnessed {
                Some(Cause::ChainHalted)
            } else if network.stalled_since.and(own.stalled_since).is_some() {
                Some(if network.own_halt.is_none() && network.lacks_peers {
                    Cause::Upstream
                } else {
                    Cause::ChainHalted
                })
            } else {
                own.split.filter(|split| !split.had_majority).map(|_| Cause::WrongState)
            }
        });
        Observations {
            symptoms: doubtful.collect(),
            any_answered: self.any_answered(&key),
            chain_alert,
            ..Observations::default()
        }
    }
}

/// Sources such as queries do not report `reachable`.
fn has_answered(target: &Replica) -> bool {
    let values = &target.values;
    let has_answered_an_earlier_process = target.answers.last.is_some() && target.answers.first.is_none();
    has_answered_an_earlier_process
        || values.peak(Signal::Reachable).is_some_and(|(most, _)| most > 0)
        || values.peak(Signal::Head).is_some()
}

fn symptoms(target: &Replica, view: &NetworkView, has_signed: bool, now: Mono) -> Symptoms {
    let values = &target.values;
    let micros = |signal| target.read(signal, view, now).known().and_then(|sample| sample.value.micros());
    let problem = |signal| match values.read(signal, now) {
        Reading::Unknown(why @ (Unknown::Invalid(_) | Unknown::WrongChain(_) | Unknown::OurSide(_))) => Some(why),
        _ => None,
    };
    let is_silent = values.read(Signal::Reachable, now).whole() == Some(0);
    let silence = values.last_known(Signal::Reachable).find(|last| is_silent && last.micros == 0);
    Symptoms {
        pod: Arc::clone(&target.pod),
        has_answered: has_answered(target),
        silent_since: silence.map(|last| last.since),
        problem: problem(Signal::Reachable).or_else(|| problem(Signal::Head)),
        fault: values.fault,
        logged: target.logged_cause().cloned(),
        quote: target
            .inspection
            .as_ref()
            .filter(|inspection| inspection.read_at > target.healthy_at)
            .and_then(|inspection| inspection.quote.clone()),
        lag: micros(Signal::HeadLag).map(|lag| u64::try_from(lag / 1_000_000).unwrap_or(0)),
        block_age: micros(Signal::BlockTimeSkew).and_then(|age| u64::try_from(age / 1_000).ok()),
        has_no_peers: micros(Signal::Peers) == Some(0),
        missing_work: target.missing_work,
        past: target.past.clone(),
        repeated_crashes: target.find_repeated_crashes(now),
        trend: values.heads.trend(),
        disk_is_full: micros(Signal::DiskUsedRatio).is_some_and(|used| used >= 990_000),
        offline_partner: [(Signal::SignerAnswers, 0), (Signal::ExecutionOffline, 1_000_000)]
            .into_iter()
            .find_map(|(signal, offline)| (micros(signal) == Some(offline)).then_some(signal)),
        is_jailed: micros(Signal::Jailed).map(|jailed| jailed > 0),
        has_signed,
    }
}
