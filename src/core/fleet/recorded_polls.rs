//! Restores observations from before this process started, from Prometheus.

use super::{Fleet, TargetKey, Touched, view};
use crate::signal::{Mono, Poll};

/// Points of a history are at least 15 s apart, and a sample must be valid for three of them (milliseconds).
const APART: u64 = 45_000;
/// A target observed for longer than this (milliseconds) has a history of its own.
const YOUNG: u64 = 60_000;

impl Fleet {
    /// Evaluates a target as if these polls of one of its sources, oldest first, had been observed live, so that a rule's
    /// `for` does not start over when this process restarts. Applies only to targets that were added just now.
    pub fn remember(&mut self, key: &TargetKey, source: &str, polls: &[Poll], now: Mono) -> Touched {
        let mut touched = Touched::default();

        let Some(entry) = self.policies.get_mut(&key.policy) else { return touched };
        let (Some(rank), Some(asked)) = (entry.policy.rank(source), entry.policy.source(source)) else {
            return touched;
        };
        let stale_after = asked.stale_after().max(APART);
        let Some(target) = entry.targets.get_mut(&key.uid) else { return touched };
        let view = view(&self.networks, &entry.policy, &target.membership.voter, now);
        if polls.is_empty() || target.membership.remembers || now.since(target.first_seen) > YOUNG {
            return touched;
        }
        target.remember(&entry.policy, polls, (rank, stale_after), &view);
        target.evaluate(&view, now);
        target.membership.remembers = true;
        touched.policies.insert(key.policy.clone());
        touched
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{
        super::{
            Key,
            testing::{network, pod, policy as policy_of},
        },
        *,
    };
    use crate::{
        health::HealthState,
        signal::{Server, Signal, Value},
    };
    use mainstay_resources::Family;

    #[test]
    fn breach_from_before_the_start_keeps_its_duration() {
        let policy = json!({
            "telemetry": [{"name": "h", "prometheus": {"query": "q"}, "signals": [{"signal": "custom/queue"}]}],
            "rules": [{"name": "long", "signal": "custom/queue", "above": 5, "for": "10m"}],
        });
        let (policy, network) = (policy_of("p", Family::Other, &policy), network("net", "Other", &["n"]));
        let start = Mono(86_400_000);
        let mut fleet = Fleet::default();
        fleet.sync(vec![network], vec![policy], &[pod("n", "u", "x")], start, start);
        let key = TargetKey { policy: Key { namespace: "n".into(), name: "p".into() }, uid: "u".into() };
        let poll = |ago: u64| Poll {
            asked_at: Mono(start.0 - ago),
            observed_at: Mono(start.0 - ago),
            values: vec![(Signal::named("custom/queue").unwrap(), Ok(Value::Micros(9_000_000)))],
            ..Poll::default()
        };
        let kind =
            |fleet: &Fleet| fleet.snapshot(&key.policy, start, Server(0)).unwrap().targets[0].facts.health.kind;
        fleet.file(&key, "h", &poll(0), start);
        assert_eq!(kind(&fleet), HealthState::Suspect, "a breach with `for: 10m` has just begun");
        let history: Vec<Poll> = (0..60).rev().map(|step| poll(step * 15_000)).collect();
        fleet.remember(&key, "h", &history, start);
        assert_eq!(kind(&fleet), HealthState::Unhealthy, "it has lasted for a quarter of an hour");
    }
}
