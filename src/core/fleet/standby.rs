//! How likely a pod can sign next for its failover group. Safety does not depend on it: a wrong choice only costs time.

use mainstay_resources::Standby;

use super::{Fleet, TargetKey};
use crate::{
    health::HealthState,
    pod::PodView,
    policy::Key,
    signal::{Mono, Reading, Signal},
};

impl Fleet {
    /// 0 if a policy finds the pod healthy, 1 if no policy knows; otherwise why it cannot sign.
    pub fn standby(&self, pod: &PodView, least: &Standby, now: Mono) -> Result<u8, String> {
        if pod.terminating {
            return Err("its pod is being deleted".into());
        }
        if pod.phase != "Running" || pod.node.is_none() {
            return Err(format!("its pod is {}", if pod.phase.is_empty() { "Pending" } else { &pod.phase }));
        }
        if !pod.waiting_reason.is_empty() {
            return Err(format!("a container of its pod is waiting: {}", pod.waiting_reason));
        }
        let mut rank = 1;
        for key in self.watching(&pod.uid) {
            let Some((entry, target)) =
                self.policies.get(&key).and_then(|of| Some((of, of.targets.get(&pod.uid)?)))
            else {
                continue;
            };
            // All members share the misses of their key, and only a member that signs can end them.
            let health = &target.health;
            let is_only_the_key = health.firing().map(|finding| finding.signal == Some(Signal::MissedRatio)).min();
            match health.kind {
                HealthState::Unhealthy if is_only_the_key != Some(true) => {
                    return Err(format!("policy {} finds it unhealthy", key.name));
                }
                HealthState::Unknown => continue,
                HealthState::Healthy | HealthState::Suspect | HealthState::Unhealthy => {}
            }
            if target.find_sync(&entry.policy, now).0 {
                return Err("it is catching up".into());
            }
            let of = TargetKey { policy: key, uid: pod.uid.clone() };
            let value = |signal| match self.read(&of, signal, now) {
                Reading::Known(sample) => sample.value.micros().map(|micros| micros / 1_000_000),
                Reading::Unknown(_) => None,
            };
            // One missing answer is enough here, although the target is not unhealthy yet.
            if value(Signal::Reachable) == Some(0) {
                return Err("it does not answer".into());
            }
            // Without the current numbers, so that the message changes only when the outcome does.
            let every = entry.policy.sources.first().map_or(0, |source| source.every);
            let between_polls = every / self.block_time(&entry.policy).max(1);
            if value(Signal::HeadLag)
                .is_some_and(|lag| lag > i128::from(least.max_lag) + i128::from(between_polls))
            {
                return Err(format!("it is more than {} blocks behind", least.max_lag));
            }
            if value(Signal::Peers).is_some_and(|peers| peers < i128::from(least.min_peers)) {
                return Err(format!("it has fewer than {} peers", least.min_peers));
            }
            rank = 0;
        }
        Ok(rank)
    }

    /// When one of these pods last reported that the chain has barred its key from signing for ever.
    pub fn punished_at(&self, network: &str, pods: &[String], now: Mono) -> Option<Mono> {
        let targets = pods
            .iter()
            .flat_map(|uid| self.watching(uid).into_iter().map(|policy| TargetKey { policy, uid: uid.clone() }));
        targets.filter_map(|target| self.punished(network, &target, now)).max()
    }

    pub fn watching(&self, uid: &str) -> Vec<Key> {
        let all = self.policies.iter().filter(|(_, entry)| entry.targets.contains_key(uid));
        all.map(|(key, _)| key.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use mainstay_resources::Family;
    use serde_json::json;

    use super::*;
    use crate::{
        fleet::testing,
        signal::{Poll, Value},
    };

    #[test]
    fn member_may_sign_for_a_key_that_is_close_to_jail_but_not_for_a_tombstoned_one() {
        for (signal, may_sign) in [(Signal::MissedRatio, true), (Signal::Tombstoned, false)] {
            let (mut fleet, mut pod, now) = (Fleet::default(), testing::pod("n", "a", "x"), Mono(1_000));
            std::sync::Arc::make_mut(&mut pod).node = Some("machine".into());
            let policy = testing::policy("members", Family::CometBFT, &json!({"role": "Validator"}));
            let target = TargetKey { policy: Key::of(&policy), uid: "a".into() };
            let network = testing::network("net", "CometBFT", &["n"]);
            fleet.sync(vec![network], vec![policy], std::slice::from_ref(&pod), now, now);
            for at in (1..10).map(|poll| now.plus(5_000 * poll)) {
                let values = [Signal::Reachable, signal].map(|signal| (signal, Ok(Value::Whole(1)))).to_vec();
                fleet.file(&target, "rpc", &Poll { asked_at: at, observed_at: at, values, ..Poll::default() }, at);
            }
            assert_eq!(fleet.policies[&target.policy].targets["a"].health.kind, HealthState::Unhealthy);
            let fitness = fleet.standby(&pod, &Standby::default(), now.plus(45_000));
            assert_eq!(fitness.is_ok(), may_sign, "{fitness:?}");
        }
    }
}
