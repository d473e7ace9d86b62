//! PURE. What the status, the metrics and the dashboard show of the fleet. No decision reads it.

use std::{cell::OnceCell, collections::BTreeMap, time::Duration};

use derive_more::Deref;
use mainstay_resources::policy::{FormerImage, RestartWait};

use crate::{
    chain::NetworkView,
    fleet::{Fleet, Member, PolicyEntry, Scope, TargetKey},
    health::{HealthState, PAUSE, RECOVERY},
    policy::{Condition, Key, NetworkPlan, Policy, Trigger},
    replica::{Replica, Wait},
    signal::{Mono, Now, PeerObservation, Reading, Signal, Unknown, Value},
};

/// In the status of a policy.
const MOST_WAITS: usize = 8;

const MOST_PODS: usize = 16;

/// Why no target of a policy has a disk signal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoDiskSignal {
    /// No claim is known to hold the chain, for this reason.
    NoClaim(String),
    NotRead(Unknown),
}

/// A replica for one who reads many of its signals.
#[derive(Deref)]
pub struct Watched<'a> {
    #[deref]
    member: Member<'a>,
    pub network: &'a NetworkPlan,
    /// The network without its vote, computed when it is first needed.
    view: OnceCell<NetworkView>,
}

impl Watched<'_> {
    /// Since when this process observes the policy.
    pub const fn observed_since(&self) -> Mono {
        self.member.scope.entry.since
    }

    /// The address of the key that it has to sign with, if it is a validator of `CometBFT` and no standby.
    pub fn signing_address(&self) -> Option<&str> {
        self.scope.entry.signatures.key_of(self).filter(|_| self.policy().reads_commits()).map(String::as_str)
    }

    pub fn read(&self, signal: Signal) -> Reading {
        self.replica.read(signal, self.view.get_or_init(|| self.member.view()), self.now())
    }

    /// A number in millionths of its unit, if it is known.
    pub fn micros(&self, signal: Signal) -> Option<i64> {
        match self.read(signal) {
            Reading::Known(sample) => match sample.value {
                Value::Whole(whole) => i64::try_from(whole).ok()?.checked_mul(1_000_000),
                Value::Micros(micros) => Some(micros),
                Value::Text(_) => None,
            },
            Reading::Unknown(_) => None,
        }
    }

    /// After how long (milliseconds) the chain jails the validator if it signs no block from now on. Unknown as long as it
    /// misses none.
    pub fn jailed_after(&self) -> Option<u64> {
        let missed = u64::try_from(self.micros(Signal::MissedBlocks)? / 1_000_000).ok()?;
        let used = u64::try_from(self.micros(Signal::MissedRatio)?).ok().filter(|used| *used > 0)?;
        let allowed = missed.checked_mul(1_000_000)? / used;
        allowed.saturating_sub(missed).checked_mul(self.network.block_time)
    }
}

impl Fleet {
    /// The targets of a policy.
    pub fn watched(&self, key: &Key, now: Mono) -> impl Iterator<Item = Watched<'_>> {
        let known = self.scope(key, Now::of(now)).and_then(|scope| Some((scope, &*scope.network()?.plan)));
        known.into_iter().flat_map(|(scope, network)| {
            scope.members().map(move |member| Watched { member, network, view: OnceCell::new() })
        })
    }

    /// The current reading of a signal of a target.
    pub fn read(&self, key: &TargetKey, signal: Signal, now: Mono) -> Reading {
        let member = self.member(&key.policy, &key.uid, Now::of(now));
        member.map_or(Reading::Unknown(Unknown::NotYet), |member| member.read(signal, &member.view(), now))
    }

    /// This process's observation of a pod (uid) under a policy (uid), for processes that observe it from elsewhere.
    pub fn peer_observation(&self, policy: &str, pod: &str, now: Mono) -> PeerObservation {
        let Some(target) = self.members_of(pod, Now::of(now)).find(|of| of.policy().id.uid == policy) else {
            return PeerObservation::Unknown { why: "this replica does not watch the pod".into() };
        };
        // Two processes rarely have a failed poll of an unreliable pod at the same moment.
        let unreliable =
            target.past.fault(Signal::Reachable).filter(|fault| fault.is_unreliable && fault.is_proven);
        match unreliable.map(|fault| now.since(fault.observed_at)) {
            Some(age) if age < PAUSE => PeerObservation::Silent { age },
            _ => PeerObservation::of(&target.read(Signal::Reachable, &target.view(), now), now),
        }
    }

    /// What could not be read of the chains of a relayer.
    pub fn find_unread_chains(&self, relayer: &Key) -> Option<String> {
        self.policies
            .get(relayer)?
            .targets
            .values()
            .find_map(|target| target.role.find_unread_chains())
            .map(Into::into)
    }

    /// The number of targets per health state, over all policies.
    pub fn health_states(&self) -> BTreeMap<HealthState, u32> {
        let mut counts = BTreeMap::new();
        for target in self.policies.values().flat_map(|entry| entry.targets.values()) {
            *counts.entry(target.health.kind).or_default() += 1;
        }
        counts
    }

    /// For the status of a policy with the step `rollout`.
    pub fn list_former_images(&self, key: &Key, known: &[FormerImage], now: Now) -> Vec<FormerImage> {
        let entry = self.policies.get(key).filter(|entry| entry.policy.escalation.rollout.is_some());
        let images = entry.into_iter().flat_map(|entry| {
            entry.targets.values().filter_map(|of| Some((&of.name, of.find_good_image(&entry.policy, now.mono)?)))
        });
        let describe = |(replica, (image, at)): (&String, (&String, Mono))| {
            let listed = known.iter().find(|of| (&of.replica, &of.image) == (replica, image)).cloned();
            listed.unwrap_or_else(|| FormerImage {
                replica: replica.clone(),
                image: image.clone(),
                until: now.wall_of(at).to_time(),
            })
        };
        images.take(256).map(describe).collect()
    }

    /// The targets of a namespace, each with the claim that holds its chain.
    pub fn list_claims(&self, namespace: &str) -> Vec<(TargetKey, String)> {
        let mut claims = Vec::new();
        for (key, entry) in self.in_namespace(namespace) {
            claims.extend(entry.targets.iter().filter_map(|(uid, target)| {
                let claim = entry.policy.chain_claim(&target.pod).ok()?;
                Some((TargetKey { policy: key.clone(), uid: uid.clone() }, claim.to_owned()))
            }));
        }
        claims
    }

    /// `None` for a policy without pods, and for one whose pods need no disk.
    pub fn check_disk_signal(&self, policy: &Key, now: Mono) -> Option<Result<(), NoDiskSignal>> {
        let entry = self.policies.get(policy)?;
        let mut first = None;
        for target in entry.targets.values() {
            let why = match target.values.read(Signal::DiskUsedRatio, now) {
                Reading::Known(_) => return Some(Ok(())),
                Reading::Unknown(why) => why,
            };
            if first.is_none() && (entry.policy.votes() || !target.pod.details.claims.is_empty()) {
                let claim = entry.policy.chain_claim(&target.pod);
                first = Some(claim.map_or_else(NoDiskSignal::NoClaim, |_| NoDiskSignal::NotRead(why)));
            }
        }
        first.map(Err)
    }

    /// The healthy validators of a policy whose signatures cannot be checked although the chain moves.
    pub fn list_unchecked_validators(&self, key: &Key, now: Mono) -> Vec<String> {
        let Some(PolicyEntry { policy, targets, signatures, .. }) = self.policies.get(key) else {
            return Vec::new();
        };
        let block_time = self.scope(key, Now::of(now)).map_or(0, Scope::block_time);
        let is_wanted = policy.rules.iter().any(|rule| rule.signal == Signal::LastSignedAge)
            && self.networks.get(&policy.network).is_some_and(|network| {
                network.chain.seen_from(&key.namespace).stalled_since(now).is_none()
                    && (policy.counts_work() || !network.plan.is_irregular)
            });
        let is_unchecked = |target: &&Replica| {
            target.healthy_since().is_some()
                && now.since(target.first_seen) >= RECOVERY
                && !target.pod.details.expects_no_duties
                && signatures.is_unchecked(target, policy, block_time, now)
        };
        let mut pods: Vec<_> = targets
            .values()
            .filter(|_| is_wanted)
            .map(AsRef::as_ref)
            .filter(is_unchecked)
            .map(|target| target.pod.name.clone())
            .collect();
        pods.sort();
        pods
    }

    /// For the status of a policy. The commonest wait of each kind names no pods.
    pub fn list_waits(&self, key: &Key) -> Vec<RestartWait> {
        let Some(scope) = self.scope(key, Now::default()).filter(|of| of.policy.escalation.restart.is_some())
        else {
            return Vec::new();
        };
        let (policy, block_time) = (scope.policy, scope.block_time());
        let hang = |target: Member<'_>| {
            let usual = find_wait_of_rule(policy, "preset/silent")?;
            Some(if policy.written.silence_wait { usual } else { target.describe_restart().find_wait() })
        };
        let attestations = |target: Member<'_>| {
            let usual = find_wait_of_rule(policy, "preset/unsigned").filter(|_| policy.counts_attestations())?;
            let short = target.find_attestation_wait(policy, &target.describe_restart(), block_time);
            Some(short.map_or(usual, |time| Wait { time, reason: "some of its keys have a duty in that time" }))
        };
        [group_waits(scope, "Hang", hang), group_waits(scope, "NoAttestations", attestations)].concat()
    }
}

fn group_waits(scope: Scope<'_>, failure: &str, find: impl Fn(Member<'_>) -> Option<Wait>) -> Vec<RestartWait> {
    let mut groups = BTreeMap::<Wait, Vec<&str>>::new();
    for target in scope.members().filter(|target| !target.pod.terminating) {
        if let Some(wait) = find(target) {
            groups.entry(wait).or_default().push(&target.replica.pod.name);
        }
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|(_, pods)| std::cmp::Reverse(pods.len()));
    let describe = |(index, (wait, mut pods)): (usize, (Wait, Vec<&str>))| {
        pods.truncate(if index == 0 { 0 } else { pods.len() });
        pods.sort_unstable();
        RestartWait {
            failure: failure.into(),
            seconds: wait.time.as_secs().try_into().unwrap_or(i32::MAX),
            reason: wait.reason.into(),
            pods: pods.into_iter().take(MOST_PODS).map(Into::into).collect(),
        }
    };
    groups.into_iter().take(MOST_WAITS).enumerate().map(describe).collect()
}

fn find_wait_of_rule(policy: &Policy, name: &str) -> Option<Wait> {
    let rule = policy.rules.iter().find(|rule| rule.name == name)?;
    let Trigger::For(hold) = rule.trigger else { return None };
    let (age, is_written) = match (rule.signal, rule.condition) {
        (Signal::LastSignedAge, Condition::Above(micros)) => {
            (micros.unsigned_abs(), policy.written.signature_wait)
        }
        _ => (0, true),
    };
    let reason = if is_written { "its policy says so" } else { "it has few keys, or its restart is costly" };
    Some(Wait { time: Duration::from_micros(age) + Duration::from_millis(hold), reason })
}
