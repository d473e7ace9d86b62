//! The targets of a policy as people and metrics see them.

use std::{cell::OnceCell, collections::BTreeMap};

use super::{Fleet, NetworkEntry, Replica, TargetKey, view};
use crate::{
    chain::NetworkView,
    health::{HealthState, TargetHealth},
    pod::PodView,
    policy::{Key, Limit, NetworkPlan, Policy, Rule},
    signal::{Arrival, Mono, Reading, Signal, Value},
};

/// A target under one policy.
pub struct Watched<'a> {
    pub policy: &'a Policy,
    pub network: &'a NetworkPlan,
    pub pod: &'a PodView,
    /// Since when this process observes the policy.
    pub observed_since: Mono,
    state: &'a Replica,
    address: Option<&'a String>,

    networks: &'a BTreeMap<String, NetworkEntry>,
    /// The network without this target's vote, computed when it is first needed.
    view: OnceCell<NetworkView>,
    now: Mono,
}

impl Watched<'_> {
    pub fn health(&self) -> &TargetHealth {
        &self.state.health
    }

    pub fn slot(&self) -> String {
        self.pod.replica_name().into_owned()
    }

    /// The address of the key that it has to sign with, if it is a validator of `CometBFT` and no standby.
    pub fn signing_address(&self) -> Option<&str> {
        self.address.map(String::as_str)
    }

    pub fn read(&self, signal: Signal) -> Reading {
        let view =
            self.view.get_or_init(|| view(self.networks, self.policy, &self.state.membership.voter, self.now));
        self.state.read(signal, view, self.now)
    }

    /// Its changes of health in the last hour, oldest first, each with the new state.
    pub fn changes(&self) -> impl Iterator<Item = (Mono, HealthState)> {
        self.state.past.changes.iter().copied()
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

    /// See [`Replica::list_unevaluated_rules`].
    pub fn list_unevaluated_rules(&self) -> impl Iterator<Item = &Rule> {
        self.state.list_unevaluated_rules()
    }

    /// See [`crate::signal::Reported::balances`].
    pub fn balances(&self) -> &[(String, i64)] {
        &self.state.values.balances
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
    /// The policies that are evaluated.
    pub fn keys(&self) -> Vec<Key> {
        self.policies.keys().cloned().collect()
    }

    /// The targets of a policy.
    pub fn watched(&self, key: &Key, now: Mono) -> impl Iterator<Item = Watched<'_>> {
        let entry = self.policies.get(key);
        let network = entry.and_then(|entry| self.networks.get(&entry.policy.network));
        let of = entry.zip(network);
        of.into_iter().flat_map(move |(entry, network)| {
            entry.targets.values().map(move |target| {
                let (pod, state) = (&target.pod, &**target);
                Watched {
                    policy: &entry.policy,
                    network: &network.plan,
                    pod,
                    observed_since: entry.since,
                    state,
                    address: entry.policy.reads_commits().then(|| entry.signatures.key_of(target)).flatten(),

                    networks: &self.networks,
                    view: OnceCell::new(),
                    now,
                }
            })
        })
    }

    /// They take effect at the next evaluation.
    pub fn set_forecasts(&mut self, key: &TargetKey, forecasts: &[(Signal, Limit, Arrival)]) {
        if let Some(target) = self.policies.get_mut(&key.policy).and_then(|entry| entry.targets.get_mut(&key.uid))
        {
            target.set_forecasts(forecasts);
        }
    }
}
