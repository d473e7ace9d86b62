//! The metrics of networks, policies and targets. Only the leader writes them, so that each series exists once.

use std::{fmt::Display, sync::Arc};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use mainstay_core::{
    health::HealthState,
    plan::Step,
    signal::{Arrival, Mono, Signal},
    views::Watched,
};
use mainstay_resources::NodeHealthPolicy;

use super::context::Context;
use crate::{
    cluster::watch::Key,
    config::TargetMetrics,
    server::{Families, Family},
};

/// The signals that are exported for each target, as far as it has them.
pub const SIGNALS: [Signal; 15] = [
    Signal::HeadLag,
    Signal::FinalityLag,
    Signal::Syncing,
    Signal::Outdated,
    Signal::Peers,
    Signal::MissedRatio,
    Signal::Jailed,
    Signal::LastSignedAge,
    Signal::DiskUsedRatio,
    Signal::ClockOffset,
    Signal::RelayBacklog,
    Signal::ClientExpiry,
    Signal::WalletBalance,
    Signal::WalletRunway,
    Signal::FeedOverdue,
];

/// Defines a constant for each gauge, and [`FLEET_GAUGES`].
macro_rules! gauges {
    ($($constant:ident = $name:literal $labels:tt $help:literal;)+) => {
        $(const $constant: Gauge<{ $labels.len() }> = Gauge { name: $name, labels: $labels, help: $help };)+

        /// The name and the labels of every gauge about networks, policies and targets.
        pub const FLEET_GAUGES: &[(&str, &[&str])] = &[$(($name, &$labels)),+];
    };
}

gauges! {
    SHARD_LEADER = "mainstay_shard_leader" ["shard"]
        "1 for the shard that this replica leads, 0 for the others";
    NETWORK_HEIGHT = "mainstay_network_height" ["network"]
        "Height of the network by a quorum of votes";
    NETWORK_BLOCK_AGE_SECONDS = "mainstay_network_block_age_seconds" ["network"]
        "Time since the height of the network last rose";
    NETWORK_REFERENCES = "mainstay_network_references" ["network", "state"]
        "References of the network, by whether they answer";
    NETWORK_UPGRADE_SECONDS = "mainstay_network_upgrade_seconds" ["network"]
        "Time until the planned upgrade of the network, at its measured block time";
    NETWORK_CONDITION = "mainstay_network_condition" ["network", "condition"]
        "1: the condition of the network is true; 0: it is not";
    POLICY_TARGETS = "mainstay_policy_targets" ["network", "namespace", "policy", "health"]
        "Targets of the policy, by health";
    POLICY_CONDITION = "mainstay_policy_condition" ["network", "namespace", "policy", "condition"]
        "1: the condition of the policy is true; 0: it is not";
    TARGET_BLOCKED = "mainstay_target_blocked" ["network", "namespace", "policy", "pod", "guard"]
        "The guard that blocks the next step for the target";
    REMEDIATION_OPEN = "mainstay_remediation_open" ["network", "namespace", "policy", "pod", "step", "phase"]
        "Remediations that have not ended";
    NETWORK_UPGRADE_FORECAST_SECONDS = "mainstay_network_upgrade_forecast_seconds" ["network", "bound"]
        "Time until the planned upgrade at the observed pace of blocks, with its 95 % range";
    TARGET_FORECAST_SECONDS = "mainstay_target_forecast_seconds" ["network", "namespace", "policy", "pod", "forecast", "bound"]
        "Time until the target reaches a limit, with its 95 % range";
    TARGET_ANOMALY_SCORE = "mainstay_target_anomaly_score" ["network", "namespace", "policy", "pod", "signal"]
        "Score of an anomaly of the last hour; above 1";
    TARGET_HEALTH = "mainstay_target_health" ["network", "namespace", "policy", "pod", "health"]
        "The health of the target";
    TARGET_JAIL_SECONDS = "mainstay_target_jail_seconds" ["network", "namespace", "policy", "pod"]
        "Time until the chain jails the validator, if it signs no block from now on";
    TARGET_SIGNAL = "mainstay_target_signal" ["network", "namespace", "policy", "pod", "signal"]
        "The value of a signal of the target, in the signal's unit";
}

/// A gauge with `N` labels.
struct Gauge<const N: usize> {
    name: &'static str,
    labels: [&'static str; N],
    help: &'static str,
}

/// Takes the samples of one gauge.
struct Samples<'a, 'b, 'c, const N: usize> {
    labels: [&'static str; N],
    family: &'a mut Family<'b, 'c>,
}

impl<const N: usize> Gauge<N> {
    fn write(&self, families: &mut Families<'_>, write: impl FnOnce(&mut Samples<'_, '_, '_, N>)) {
        families.gauge(self.name, self.help, |family| write(&mut Samples { labels: self.labels, family }));
    }
}

impl<const N: usize> Samples<'_, '_, '_, N> {
    /// `values`: those of the labels, in their order.
    fn sample(&mut self, values: [&str; N], value: impl Display) {
        let labels: [_; N] = std::array::from_fn(|at| (self.labels[at], values[at]));
        self.family.sample(&labels, value);
    }
}

/// Network, namespace, policy and pod.
type Labels<'a> = [&'a str; 4];

/// Lets each scrape include these metrics.
pub fn register(ctx: &Arc<Context>) {
    let weak = Arc::downgrade(ctx);
    ctx.metrics.fleet(move |families| {
        if let Some(ctx) = weak.upgrade().filter(|ctx| ctx.leads()) {
            let now = ctx.clock.mono();
            shards(&ctx, families);
            networks(&ctx, families, now);
            policies(&ctx, families);
            remediations(&ctx, families);
            forecasts_and_anomalies(&ctx, families);
            targets(&ctx, families, now);
        }
    });
}

/// Names the other shards too, because one without any replica has no metrics.
fn shards(ctx: &Context, families: &mut Families<'_>) {
    let shards = &ctx.installation.shards;
    SHARD_LEADER.write(families, |family| {
        for shard in shards.all.iter().map(String::as_str).chain([""]) {
            family.sample([shard], u8::from(shards.own.as_deref().unwrap_or_default() == shard));
        }
    });
}

fn networks(ctx: &Context, families: &mut Families<'_>, now: Mono) {
    let plans = ctx.fleet().networks();
    let known: Vec<_> = plans
        .iter()
        .filter(|plan| !ctx.is_foreign(&plan.name))
        .filter_map(|plan| ctx.fleet().network(&plan.name, now))
        .collect();
    NETWORK_HEIGHT.write(families, |family| {
        for network in &known {
            if let Some(head) = network.head {
                family.sample([&network.plan.name], head.height);
            }
        }
    });
    NETWORK_BLOCK_AGE_SECONDS.write(families, |family| {
        for network in &known {
            if let Some(risen_at) = network.head.and_then(|head| head.rise()) {
                family.sample([&network.plan.name], seconds(now.since(risen_at)));
            }
        }
    });
    NETWORK_REFERENCES.write(families, |family| {
        for network in &known {
            let answering = network.references.iter().filter(|(_, reported)| reported.is_ok()).count();
            for (state, count) in [("answering", answering), ("silent", network.references.len() - answering)] {
                family.sample([&network.plan.name, state], count);
            }
        }
    });
    NETWORK_UPGRADE_SECONDS.write(families, |family| {
        for network in &known {
            if let Some((_, left)) = network.next_upgrade(ctx.clock.wall()).filter(|_| network.head.is_some()) {
                family.sample([&network.plan.name], seconds(left));
            }
        }
    });
    NETWORK_CONDITION.write(families, |family| {
        for object in ctx.stores.networks.list() {
            let name = object.metadata.name.as_deref().unwrap_or_default();
            for condition in object
                .status
                .iter()
                .filter(|_| !ctx.is_of_another_shard(name))
                .flat_map(|status| &status.conditions)
            {
                if let Some(holds) = holds(condition) {
                    family.sample([name, &condition.type_], holds);
                }
            }
        }
    });
}

fn policies(ctx: &Context, families: &mut Families<'_>) {
    let policies = ctx.stores.policies.list();
    let known: Vec<_> = policies
        .iter()
        .filter(|policy| !ctx.is_of_another_shard(&policy.spec.network))
        .filter_map(|policy| Some((labels(policy), policy.status.as_ref()?)))
        .collect();
    POLICY_TARGETS.write(families, |family| {
        for ([network, namespace, policy], status) in &known {
            let counts = &status.counts;
            let counts = [
                (HealthState::Healthy, counts.healthy),
                (HealthState::Suspect, counts.suspect),
                (HealthState::Unhealthy, counts.unhealthy),
                (HealthState::Unknown, counts.unknown),
            ];
            for (health, count) in counts {
                family.sample([*network, *namespace, *policy, health.name()], count);
            }
        }
    });
    POLICY_CONDITION.write(families, |family| {
        for ([network, namespace, policy], status) in &known {
            for condition in &status.conditions {
                if let Some(holds) = holds(condition) {
                    let condition = condition.type_.as_str();
                    family.sample([*network, *namespace, *policy, condition], holds);
                }
            }
        }
    });
    TARGET_BLOCKED.write(families, |family| {
        for ([network, namespace, policy], status) in &known {
            for target in status.targets.iter().filter(|target| !target.guard.is_empty()) {
                let (pod, guard) = (target.pod.as_str(), target.guard.as_str());
                family.sample([*network, *namespace, *policy, pod, guard], 1);
            }
        }
    });
}

/// 1 or 0; `None` while the condition is unknown.
fn holds(condition: &Condition) -> Option<u8> {
    match condition.status.as_str() {
        "True" => Some(1),
        "False" => Some(0),
        _ => None,
    }
}

fn labels(policy: &NodeHealthPolicy) -> [&str; 3] {
    let meta = &policy.metadata;
    [
        policy.spec.network.as_str(),
        meta.namespace.as_deref().unwrap_or_default(),
        meta.name.as_deref().unwrap_or_default(),
    ]
}

fn remediations(ctx: &Context, families: &mut Families<'_>) {
    REMEDIATION_OPEN.write(families, |family| {
        for object in ctx
            .stores
            .remediations
            .list()
            .iter()
            .filter(|object| !object.phase().is_final() && !ctx.is_of_another_shard(&object.spec.network))
        {
            let spec = &object.spec;
            let labels = [
                spec.network.as_str(),
                object.metadata.namespace.as_deref().unwrap_or_default(),
                &spec.policy.name,
                &spec.target.pod,
                Step::of(&spec.action).name(),
                &format!("{:?}", object.phase()),
            ];
            family.sample(labels, 1);
        }
    });
}

fn forecasts_and_anomalies(ctx: &Context, families: &mut Families<'_>) {
    let (policies, foresight) = (ctx.stores.policies.list(), ctx.foresight.lock());
    let bounds = |of: Arrival| [("earliest", of.earliest), ("expected", of.expected), ("latest", of.latest)];
    NETWORK_UPGRADE_FORECAST_SECONDS.write(families, |family| {
        for plan in ctx.fleet().networks() {
            for (bound, left) in foresight.upgrade(&plan.name).into_iter().flat_map(|of| bounds(of.arrival)) {
                family.sample([&plan.name, bound], seconds(left));
            }
        }
    });
    if ctx.config.target_metrics == TargetMetrics::None {
        return;
    }
    let forecasts_and_anomalies =
        policies.iter().map(|policy| labels(policy)).filter_map(|labels @ [_, namespace, name]| {
            Some((labels, foresight.findings(&Key::new(namespace, name))?))
        });
    TARGET_FORECAST_SECONDS.write(families, |family| {
        for ([network, namespace, policy], findings) in forecasts_and_anomalies.clone() {
            for of in &findings.forecasts {
                for (bound, left) in bounds(of.arrival) {
                    family.sample([network, namespace, policy, &of.pod, &of.goal.name, bound], seconds(left));
                }
            }
        }
    });
    TARGET_ANOMALY_SCORE.write(families, |family| {
        for ([network, namespace, policy], findings) in forecasts_and_anomalies {
            for of in &findings.anomalies {
                family.sample([network, namespace, policy, &of.pod, of.signal.name()], of.anomaly.score);
            }
        }
    });
}

fn targets(ctx: &Context, families: &mut Families<'_>, now: Mono) {
    let detail = ctx.config.target_metrics;
    if detail == TargetMetrics::None {
        return;
    }
    let keys = ctx.fleet().policies();
    // The healthy ones last: they are left out first. The lock is held for one policy at a time.
    let each = |write: &mut dyn FnMut(&Watched<'_>, Labels<'_>)| {
        for healthy in [false, true] {
            if healthy && detail == TargetMetrics::Unhealthy {
                continue;
            }
            for key @ Key { namespace, name } in &keys {
                for target in ctx.fleet().watched(key, now) {
                    if (target.health.kind == HealthState::Healthy) == healthy {
                        let labels = [target.network.name.as_str(), namespace, name, &target.pod.name];
                        write(&target, labels);
                    }
                }
            }
        }
    };
    TARGET_HEALTH.write(families, |family| {
        each(&mut |target, [network, namespace, policy, pod]| {
            family.sample([network, namespace, policy, pod, target.health.kind.name()], 1);
        });
    });
    TARGET_JAIL_SECONDS.write(families, |family| {
        each(&mut |target, labels| {
            if let Some(after) = target.jailed_after() {
                family.sample(labels, seconds(after));
            }
        });
    });
    TARGET_SIGNAL.write(families, |family| {
        each(&mut |target, [network, namespace, policy, pod]| {
            for signal in SIGNALS {
                if let Some(micros) = target.micros(signal) {
                    family.sample([network, namespace, policy, pod, signal.name()], unit(micros));
                }
            }
        });
    });
}

fn seconds(millis: u64) -> String {
    unit(i64::try_from(millis).unwrap_or(i64::MAX / 1000).saturating_mul(1000))
}

/// Millionths as a decimal number, exact.
fn unit(micros: i64) -> String {
    mainstay_core::signal::Value::Micros(micros).to_string()
}
