//! PURE. What a policy could not do if a pod failed now, and why. Its condition `Limited`, `check`, `explain` and
//! `simulate` show this.

mod disruption_budgets;
mod protection;
mod repairs;
mod services;
mod sizes;

pub use disruption_budgets::{EvictionObstacle, find_eviction_obstacle};
pub use protection::{describe_protection, list_protection, name_outcome};
pub use services::{ServiceObstacle, has_client_port, list_service_ports, names_single_pods};

use std::collections::BTreeMap;

use mainstay_resources::{
    Family, RestartMethod,
    policy::{Mode, Role, Severity},
    reported::ConditionReason::{
        self, Asked, Guarded, NeverAnswered, NoBudget, NoPods, NoRerouting, NoSink, NoStep,
    },
};

use crate::{
    facts::PodFacts,
    plan::{DecisionContext, Guard, Step, all, guards_of, steps::Right},
    pod::{Place, Services},
    policy::{NetworkPlan, Policy, Rule, SourceKind, reads_ibc, required_healthy},
    signal::{Mono, Signal},
    snapshot::Target,
};

/// A new pod may take this long to be polled (milliseconds).
const POLLED_WITHIN: u64 = 60_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limitation {
    pub reason: ConditionReason,
    /// The field of the policy that it is about.
    pub field: &'static str,
    pub message: String,
}

/// What only the cluster shows.
#[derive(Clone, Copy, Debug)]
pub struct Cluster<'a> {
    pub decisions: &'a DecisionContext<'a>,
    /// Whether `notify` names a sink that is configured.
    pub has_sink: bool,
    pub any_answered: bool,
    /// As `Scope::count_nodes` counts them.
    pub nodes: usize,
    /// As `Scope::count_observers` counts them.
    pub observers: usize,
    pub service_obstacle: Option<&'a ServiceObstacle>,
    pub eviction_obstacle: Option<&'a EvictionObstacle>,
    /// Why one of its claims could not grow.
    pub growth_obstacle: Option<&'a str>,
    /// What could not be read of the chains of a relayer.
    pub unread_chains: Option<&'a str>,
    /// As `Fleet::explain_needs` explains them.
    pub needs: &'a [String],
    pub granted: &'a [Right],
    pub now: Mono,
}

impl Cluster<'_> {
    fn targets(&self) -> &[Target] {
        &self.decisions.snapshot().targets
    }
}

/// The gravest first. Without `network` or `cluster`, what they would show is left out.
pub fn limitations(
    policy: &Policy,
    network: Option<&NetworkPlan>,
    cluster: Option<&Cluster<'_>>,
) -> Vec<Limitation> {
    let mut found = Vec::new();
    let mut add = |reason, field, message: &str| found.push(Limitation { reason, field, message: message.into() });
    match policy.mode {
        Mode::Observe => add(ConditionReason::Mode, "spec.mode", "mode Observe takes no step, and only alerts"),
        Mode::DryRun => add(ConditionReason::Mode, "spec.mode", "mode DryRun only records its steps, and alerts"),
        Mode::Approve | Mode::Enforce => steps(policy, network, cluster, &mut add),
    }
    if !policy.limits.pause.is_empty() {
        add(Asked, "spec.guard.pause", "the policy is paused, and starts no action until guard.pause is empty");
    }
    if policy.sources.is_empty() && (policy.role, policy.family) == (Role::Signer, Family::CometBFT) {
        add(
            ConditionReason::NoSource,
            "spec.telemetry",
            "without a source, a hang shows only in a validator whose policy names this one in needs; for horcrux, write client: {name: horcrux}",
        );
    } else if policy.sources.is_empty() {
        let message = "without a source, Mainstay sees only whether the pods are ready: it cannot tell whether they do \
                       their work, so add a source";
        add(ConditionReason::NoSource, "spec.telemetry", message);
    }
    if let Some(SourceKind::Ibc(chains)) = policy.sources.first().map(|source| &source.kind)
        && chains.iter().filter(|chain| !chain.channels.is_empty()).count() < 2
    {
        add(
            ConditionReason::NoChainData,
            "spec.telemetry",
            "the source ibc watches no packet: list both ends of a channel, each under its chain",
        );
    }
    sizes::check(policy, cluster, &mut add);
    if policy.role == Role::Oracle {
        feed(policy, network, &mut add);
    }
    if let Some(cluster) = cluster {
        pods(policy, cluster, &mut add);
        repairs::check(policy, cluster, &mut add);
        relayed_chains(policy, cluster, &mut add);
        for message in cluster.needs {
            add(ConditionReason::NoPartner, "spec.needs", message);
        }
    }
    if let Some(network) = network.filter(|network| network.references.is_empty()) {
        let asks_peers =
            policy.serves_clients() && !matches!(network.family, Family::EthereumConsensus | Family::Other);
        let has_head = policy.follows_the_chain() && !policy.has_only_validator_clients();
        let what = match (has_head, cluster.map(|cluster| cluster.nodes)) {
            (true, None | Some(..=1)) if asks_peers => {
                Some("the stall of a lone pod is repaired only if the node shows that its peers are ahead")
            }
            (true, None) => {
                Some("if only one pod follows the chain, its stall cannot be told from a halt and is not repaired")
            }
            (true, Some(..=1)) => {
                Some("a stall of the only pod cannot be told from a halt of the chain and is not repaired")
            }
            (true, Some(_)) if policy.reads_commits() && cluster.is_some_and(|cluster| cluster.observers < 2) => {
                Some(
                    "no other node of its namespace shows whether it signs, so its hang is repaired only after 3 min, and paged before",
                )
            }
            (false, None) => {
                Some("unless a policy watches nodes of it, a fault cannot be told from a halt of the chain")
            }
            (false, Some(0)) => {
                Some("no node of it is watched, so a fault cannot be told from a halt of the chain")
            }
            _ => None,
        };
        if let Some(what) = what {
            let message =
                format!("Network/{} has no references: {what}; add three to its spec.references", network.name);
            add(ConditionReason::NoReferences, "spec.network", &message);
        }
    }
    found
}

/// Other pods are deleted, whatever their disruption budgets say.
pub fn restarts_by_eviction(policy: &Policy) -> bool {
    policy.escalation.restart.is_some_and(|restart| restart.method == RestartMethod::Eviction)
}

type Add<'a> = &'a mut dyn FnMut(ConditionReason, &'static str, &str);

fn feed(policy: &Policy, network: Option<&NetworkPlan>, add: Add<'_>) {
    // Only its author knows what a custom signal shows.
    let judges_work = |rule: &Rule| {
        rule.severity >= Severity::Critical
            && (matches!(rule.signal, Signal::FeedAge | Signal::FeedOverdue)
                || (rule.signal.name().starts_with("custom/") && !rule.is_of_the_preset()))
    };
    let reads_chain = policy.sources.iter().any(|source| matches!(source.kind, SourceKind::Feed { .. }));
    if !policy.rules.iter().any(judges_work) {
        let lacks_source = policy.family == Family::EthereumExecution && !reads_chain;
        let help = if lacks_source { "add a source `feed`" } else { "add a critical rule on feed_age" };
        let message = format!(
            "no rule watches the feed, so an oracle that answers and publishes nothing is healthy: {help}"
        );
        add(ConditionReason::NoSource, if lacks_source { "spec.telemetry" } else { "spec.rules" }, &message);
    } else if reads_chain && network.is_some_and(|network| network.references.is_empty()) {
        let message =
            "the feed is read from the references of the Network, which has none: add some to its spec.references";
        add(ConditionReason::NoReferences, "spec.network", message);
    }
}

fn relayed_chains(policy: &Policy, cluster: &Cluster<'_>, add: Add<'_>) {
    if let Some(unread) = cluster.unread_chains {
        add(ConditionReason::NoChainData, "spec.telemetry", unread);
    } else if (policy.role, policy.family) == (Role::Relayer, Family::CometBFT) && !reads_ibc(&policy.sources) {
        let message = "it is judged only by its own metrics, which may hide a stuck packet or an expired client: copy \
                       the source `ibc` from `mainstay discover --include-existing`";
        add(ConditionReason::NoChainData, "spec.telemetry", message);
    }
}

fn steps(policy: &Policy, network: Option<&NetworkPlan>, cluster: Option<&Cluster<'_>>, add: Add<'_>) {
    let (escalation, limits) = (&policy.escalation, &policy.limits);
    let has_sink = cluster.map_or(!policy.sinks.is_empty(), |cluster| cluster.has_sink);
    if escalation.is_empty() {
        let message = "there is no step, so Mainstay takes no action: write restart: {}, or mode: Observe";
        add(NoStep, "spec.remediation", message);
    } else if escalation.repairs().next().is_none() {
        add(ConditionReason::NoRepair, "spec.remediation", "no step repairs a pod: write restart: {}");
    } else {
        if limits.max_concurrent == 0 {
            add(NoBudget, "spec.guard.maxConcurrent", "0 means no automatic action, whatever the mode");
        }
        if limits.budget.iter().chain(&limits.budget_per_target).any(|budget| budget.actions == 0) {
            add(
                NoBudget,
                "spec.guard.budget",
                "a budget of 0 actions means no automatic action, whatever the mode",
            );
        }
        if network.is_some_and(|of| of.max_concurrent == 0 || of.budget.iter().any(|budget| budget.actions == 0)) {
            add(
                NoBudget,
                "spec.network",
                "the maxConcurrent or the budget of the Network is 0: no automatic action",
            );
        }
    }
    if !has_sink {
        let message = if cluster.is_some() {
            "no sink receives notices or alerts: name one that serves this namespace in config.defaultSinks of the chart, or in notify"
        } else {
            "unless the installation has defaultSinks, no sink receives notices or alerts: name one, such as [oncall]"
        };
        add(NoSink, "spec.notify", message);
    } else if !escalation.page && !escalation.is_empty() {
        add(
            ConditionReason::NoPage,
            "spec.remediation",
            "a pod that is not repaired leads to no alert: remove page.enabled",
        );
    }
}

fn pods(policy: &Policy, cluster: &Cluster<'_>, add: Add<'_>) {
    let targets = cluster.targets();
    if targets.is_empty() {
        return add(NoPods, "spec.selector", "it selects no pod");
    }
    let is_polled = |target: &Target| cluster.now.since(target.facts.first_seen) >= POLLED_WITHIN;
    if !cluster.any_answered && !policy.sources.is_empty() && targets.iter().any(is_polled) {
        let message = "no pod has answered yet, so none is restarted: check the port, that the node listens on the \
                       pod's address, and that NetworkPolicies admit Mainstay";
        let may_be_a_client =
            (policy.family, policy.role) == (Family::EthereumConsensus, Role::Validator) && policy.votes();
        let hint = "; a validator client has no Beacon API: write {name: rpc, scrape: {port: metrics, reads: EthereumValidator}}";
        add(NeverAnswered, "spec.telemetry", &[message, if may_be_a_client { hint } else { "" }].concat());
    }
    if let Some(step) =
        policy.escalation.dial_peers.as_ref().filter(|_| cluster.decisions.snapshot().peers.is_none())
    {
        let message = format!(
            "{} is no evaluated policy for sentries or full nodes of this namespace and network",
            step.from
        );
        add(ConditionReason::NoPartner, "spec.remediation.dialPeers.from", &message);
    }
    let count = u32::try_from(targets.len()).unwrap_or(u32::MAX);
    if policy.escalation.restart.is_some() && required_healthy(policy.limits.min_healthy, count) >= count {
        add(
            Guarded,
            "spec.guard.minHealthy",
            &format!("it requires more healthy pods than the other {}", count - 1),
        );
    }
    if let Some(obstacle) = cluster.eviction_obstacle.filter(|_| restarts_by_eviction(policy)) {
        add(Guarded, "spec.remediation.restart", &obstacle.message);
    }
    if let Some(ServiceObstacle::KeepsThePod(name)) = cluster.service_obstacle {
        let message = format!(
            "Service {name} keeps a failing pod: apply `mainstay discover --services`, or give its clients one that follows"
        );
        add(NoRerouting, "spec.remediation.reroute", &message);
    }
    let removes = |step: &Step| *step != Step::Restart && guards_of(*step).contains(&Guard::EphemeralData);
    if let Some((pod, data)) =
        targets.iter().find_map(|target| Some((&target.facts.pod, target.facts.ephemeral_data.as_ref()?)))
    {
        let steps: Vec<_> = policy.escalation.steps().filter(removes).map(Step::name).collect();
        if !steps.is_empty() {
            add(Guarded, "spec.remediation", &format!("no {} of {pod}: {}", steps.join(" or "), data.loss));
        }
    }
    // Pods that the guards cannot tell apart are asked about once.
    let mut kinds = BTreeMap::<_, Vec<&Target>>::new();
    for target in targets {
        let PodFacts::Present(pod) = &target.live.pod else { continue };
        let takes_part = pod.rotation.place != Place::Nowhere;
        let restart = target.facts.ephemeral_data.as_ref().map(|data| (&data.loss, &data.container));
        let kind = (restart, pod.ignored, pod.controlled, pod.host_network, takes_part, &target.facts.rivals);
        kinds.entry(kind).or_default().push(target);
    }
    for (reason, step) in [(Guarded, Step::Restart), (NoRerouting, Step::Reroute)] {
        let mut blocked = BTreeMap::<String, Vec<&str>>::new();
        for alike in kinds.values() {
            if let Some(why) = standing_obstacle(policy, cluster, alike[0], step) {
                blocked.entry(why).or_default().extend(alike.iter().map(|target| target.facts.pod.as_str()));
            }
        }
        for (why, pods) in blocked {
            let which = match pods.len() {
                all if all == targets.len() => "any pod".to_owned(),
                1 => pods[0].to_owned(),
                some => format!("{} and {} more", pods[0], some - 1),
            };
            add(reason, "spec.selector", &format!("no {} of {which}: {why}", step.name()));
        }
    }
}

/// Why a guard would block a step whatever the fault is.
fn standing_obstacle(policy: &Policy, cluster: &Cluster<'_>, target: &Target, step: Step) -> Option<String> {
    let mut live = target.live.clone();
    let PodFacts::Present(pod) = &mut live.pod else { return None };
    let standing: &[Guard] = if step == Step::Restart {
        policy.escalation.restart?;
        &[
            Guard::OldSchema,
            Guard::Conflict,
            Guard::Outranked,
            Guard::Approval,
            Guard::NeverTouched,
            Guard::EphemeralData,
        ]
    } else {
        // The requests of a single pod have nowhere else to go.
        policy.escalation.reroute.filter(|_| cluster.targets().len() > 1)?;
        pod.rotation.since = u64::MAX;
        // A pod that fails gets its label when it has recovered.
        if pod.rotation.place == Place::Out || (policy.escalation.reroute?.add_label && !pod.ignored) {
            pod.rotation.place = Place::In;
        }
        if cluster.service_obstacle == Some(&ServiceObstacle::NoneFollows) {
            pod.rotation.services = Services::Read(Vec::new());
        }
        &[Guard::Rotation]
    };
    let mut facts = cluster.decisions.facts(target, &live);
    // An overload passes.
    (facts.fleet.just_left, facts.fleet.relieved, facts.fleet.overloaded) = (0, 0, false);
    let results = all(&facts, step);
    results.into_iter().filter(|result| standing.contains(&result.guard)).find_map(|result| Some(result.held?.why))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use mainstay_resources::{Family, IN_ROTATION, NetworkLedgerSpec};
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        fleet::{Fleet, testing},
        plan::{Hours, OwnFacts},
        pod::{Owner, PodView},
        policy::Key,
        signal::Now,
    };

    fn policy(fields: &Value) -> Policy {
        let mut spec = json!({"mode": "Enforce", "notify": ["oncall"]});
        spec.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        testing::policy("p", Family::CometBFT, &spec)
    }

    /// `change_pod` gets the first of the pods, which can all be repaired.
    fn in_cluster(pods: usize, change_pod: fn(&mut PodView), change: fn(&mut Cluster<'_>)) -> Vec<Limitation> {
        in_cluster_with(&json!({}), pods, change_pod, change)
    }

    fn in_cluster_with(
        fields: &Value,
        pods: usize,
        change_pod: fn(&mut PodView),
        change: fn(&mut Cluster<'_>),
    ) -> Vec<Limitation> {
        let (policy, network) = (policy(fields), testing::network("net", "CometBFT", &["n"]));
        let pod = |index| {
            let mut pod = (*testing::pod("n", &format!("node-{index}"), "x")).clone();
            pod.owner = Some(Owner { kind: "StatefulSet".into(), name: "node".into(), uid: "set".into() });
            pod.labels.insert(IN_ROTATION.into(), "true".into());
            if index == 0 {
                change_pod(&mut pod);
            }
            Arc::new(pod)
        };
        let (mut fleet, now) = (Fleet::default(), Now { mono: Mono(POLLED_WITHIN), ..Now::default() });
        let views: Vec<_> = (0..pods).map(pod).collect();
        fleet.sync(vec![network.clone()], vec![policy.clone()], &views, Mono(0), Mono(0));
        let snapshot = fleet.snapshot(&Key::of(&policy), now.mono, now.server).unwrap();
        let own = OwnFacts { cache_age: 0, schema_current: true, approvals_guarded: true };
        let decisions =
            &DecisionContext::new(&snapshot, "a/b", NetworkLedgerSpec::default(), Hours::default(), own, now);
        let nodes = fleet.scope(&Key::of(&policy), now).unwrap().count_nodes();
        let mut cluster = Cluster {
            needs: &[],
            granted: &[],
            decisions,
            has_sink: true,
            any_answered: true,
            nodes,
            observers: nodes,
            service_obstacle: None,
            eviction_obstacle: None,
            growth_obstacle: None,
            unread_chains: None,
            now: now.mono,
        };
        change(&mut cluster);
        limitations(&policy, Some(&network), Some(&cluster))
    }

    fn reasons(found: &[Limitation]) -> Vec<&str> {
        found.iter().map(|limitation| limitation.reason.name()).collect()
    }

    #[test]
    fn settings_limit_a_policy_without_a_cluster() {
        for (fields, expected) in [
            (json!({}), &[][..]),
            (json!({"mode": "Observe"}), &["Mode"]),
            (json!({"notify": []}), &["NoSink"]),
            (json!({"remediation": {"restart": {}}}), &[]),
            (json!({"remediation": {"restart": {}, "page": {"enabled": false}}}), &["NoPage"]),
            (json!({"remediation": {"page": {}}}), &["NoRepair"]),
            (json!({"guard": {"maxConcurrent": 0}}), &["NoBudget"]),
            (json!({"role": "Signer"}), &["NoSource"]),
            (json!({"remediation": {"restart": {}, "grow": {"max": "2000"}, "page": {}}}), &["Guarded"]),
            (json!({"remediation": {"restart": {}, "memory": {"max": "64"}, "page": {}}}), &["Guarded"]),
            (json!({"remediation": {"restart": {}, "grow": {"max": "2000Gi"}, "page": {}}}), &[]),
        ] {
            assert_eq!(reasons(&limitations(&policy(&fields), None, None)), expected, "{fields}");
        }
        let network = testing::network("net", "CometBFT", &["n"]);
        assert_eq!(reasons(&limitations(&policy(&json!({})), Some(&network), None)), ["NoReferences"]);
    }

    #[test]
    fn validator_client_needs_a_reference_or_a_watched_node() {
        let source = json!({"name": "rpc", "scrape": {"port": 5064, "reads": "EthereumValidator"}});
        let spec = json!({"role": "Validator", "mode": "Enforce", "notify": ["oncall"], "telemetry": [source]});
        let policy = testing::policy("p", Family::EthereumConsensus, &spec);
        let found = limitations(&policy, Some(&testing::network("net", "EthereumConsensus", &["n"])), None);
        assert!(found[0].message.contains("unless a policy watches nodes of it"), "{found:?}");
    }

    #[test]
    fn oracle_needs_a_rule_on_its_feed() {
        let oracle = |family, field: &str, value| {
            testing::policy(
                "p",
                family,
                &json!({"role": "Oracle", "mode": "Enforce", "notify": ["oncall"], field: value}),
            )
        };
        for family in [Family::EthereumExecution, Family::Solana] {
            assert_eq!(reasons(&limitations(&oracle(family, "rules", json!([])), None, None)), ["NoSource"]);
        }
        let rules = json!([{"name": "old", "signal": "feed_age", "above": 120, "for": "1m"}]);
        assert_eq!(limitations(&oracle(Family::Solana, "rules", rules), None, None), []);
        let sources = json!([{"name": "feed", "feed": {"contract": format!("0x{:040}", 1), "heartbeat": "1h"}}]);
        let policy = oracle(Family::EthereumExecution, "telemetry", sources);
        assert_eq!(limitations(&policy, None, None), []);
        let found = limitations(&policy, Some(&testing::network("net", "EthereumExecution", &["n"])), None);
        assert!(found[0].message.starts_with("the feed is read from the references"), "{found:?}");
    }

    #[test]
    fn only_a_lone_node_needs_references() {
        assert_eq!(reasons(&in_cluster(1, |_| (), |_| ())), ["NoReferences"]);
        assert_eq!(in_cluster(2, |_| (), |_| ()), []);
    }

    #[test]
    fn validator_that_is_alone_in_its_namespace_needs_references() {
        let validator = json!({"role": "Validator"});
        let found = in_cluster_with(&validator, 1, |_| (), |cluster| cluster.nodes = 3);
        assert!(found[0].message.contains("its hang is repaired only after 3 min"), "{found:?}");
        assert_eq!(
            in_cluster_with(&validator, 1, |_| (), |cluster| (cluster.nodes, cluster.observers) = (3, 2)),
            []
        );
    }

    #[test]
    fn pods_that_a_guard_always_blocks_are_named() {
        let found = in_cluster(2, |pod| pod.ignored = true, |_| ());
        assert_eq!(
            found[0].message,
            "no restart of node-0: the pod opted out with mainstay.dev/ignore: remove that to allow steps"
        );
        assert_eq!(reasons(&in_cluster(2, |pod| pod.host_network = true, |_| ())), ["Guarded"]);
        assert_eq!(reasons(&in_cluster(2, |pod| pod.grace = 600, |_| ())), [""; 0]);
    }

    #[test]
    fn rerouting_needs_the_label_and_a_service() {
        assert_eq!(reasons(&in_cluster(2, |pod| drop(pod.labels.remove(IN_ROTATION)), |_| ())), ["NoRerouting"]);
        let found =
            in_cluster(2, |_| (), |cluster| cluster.service_obstacle = Some(&ServiceObstacle::NoneFollows));
        assert!(found[0].message.starts_with("no reroute of any pod: no Service"), "{found:?}");
    }

    #[test]
    fn policy_that_sees_nothing_is_limited() {
        assert_eq!(reasons(&in_cluster(2, |_| (), |cluster| cluster.any_answered = false)), ["NeverAnswered"]);
        assert_eq!(reasons(&in_cluster(0, |_| (), |_| ()))[0], "NoPods");
    }
}
