//! What Mainstay could do for a workload in mode `Enforce`, and the one change that would let it do more.

use mainstay_core::client::CONTAINER_RESTART_ADVICE;
use mainstay_resources::{IGNORE, IN_ROTATION, policy::Role};
use serde_json::Value;

use super::{
    Inventory, Silence, examine::Component, items, membership::UNKNOWN_CHAIN, proposal::Network,
    selector::selects, software::Software, text,
};

/// The settings with the address at which a client listens. Without one, these clients listen on loopback.
const ADDRESS_SETTINGS: [(&[&str], &[&str]); 4] = [
    (&["geth", "op-geth", "reth", "erigon"], &["http-addr"]),
    (&["besu"], &["rpc-http-host"]),
    (&["beacon-chain", "prysm-validator"], &["http-host", "monitoring-host"]),
    (&["lighthouse"], &["http-address", "metrics-address"]),
];

pub(crate) const HAS_POLICY: &str = "has a policy";

pub(crate) struct Situation<'a> {
    pub inventory: &'a Inventory,
    pub component: &'a Component<'a>,
    pub chain: &'a str,
    pub network: &'a Network<'a>,
    pub has_selector: bool,
    /// The policy that selects it already.
    pub policy: Option<&'a Value>,
}

#[derive(Debug)]
pub(crate) struct Advice {
    pub can: &'static str,
    pub change: String,
}

pub(crate) fn advise(situation: &Situation<'_>) -> Advice {
    let advice = |can, change: &str| Advice { can, change: change.to_owned() };
    let Situation { component, network, .. } = situation;
    if let Some(policy) = situation.policy {
        let name = text(&policy["metadata"]["name"]);
        return advice(
            HAS_POLICY,
            &format!("see `mainstay explain nhp/{name} -n {}`", component.workload.namespace),
        );
    }
    if let Some(change) = situation.find_obstacle_to_polls() {
        return Advice { can: "nothing yet", change };
    }
    if let Some(change) = situation.find_obstacle_to_restarts() {
        return Advice { can: "alert", change };
    }
    if !component.list_ephemeral_data().kept.is_empty() {
        return advice("alert", CONTAINER_RESTART_ADVICE);
    }
    let has_references = network.existing.is_some_and(|of| !items(&of["spec"]["references"]).is_empty());
    let own_votes = u64::from(component.guess.software.is_node() && !component.is_follower());
    if network.nodes <= own_votes && !has_references {
        let change = format!(
            "add references to Network/{}, which show whether a node stalls or the chain halts",
            network.name
        );
        return advice("restart if hung", &change);
    }
    match (component.role.value, component.guess.software) {
        (Role::FullNode | Role::Sentry, _) if component.workload.replicas < 2 => {
            advice("restart", "run a second pod, so that requests can be re-routed")
        }
        (Role::FullNode | Role::Sentry, _) if situation.takes_part_in_rotation() => {
            advice("restart, re-route", "")
        }
        (Role::FullNode | Role::Sentry, _) => advice(
            "restart",
            &format!(
                "to re-route, add the label {IN_ROTATION}: \"true\" to its pods and to the selector of its Service"
            ),
        ),
        (_, Software::ValidatorClient) => advice(
            "restart",
            "name some of its keys in `validators` of its source, so that it is judged by the chain",
        ),
        (_, Software::CometBftSigner) => advice("restart", ""),
        (Role::Validator | Role::Signer, _) => {
            advice("restart", "to fail over, give it a standby in a FailoverGroup")
        }
        (Role::Relayer, _) => {
            advice("restart", "to give it another node when its own fails, use the step switchUpstream")
        }
        (Role::Oracle, _) => {
            advice("restart if hung", "add a source or a rule for its feed, so that a late one is noticed")
        }
    }
}

impl Situation<'_> {
    fn list_selecting<'a>(&'a self, kind: &str, field: &'a str) -> impl Iterator<Item = &'a Value> {
        let workload = self.component.workload;
        let all = self.inventory.list(kind, &workload.namespace).iter();
        all.filter(move |object| selects(&object["spec"][field], &workload.labels))
    }

    fn find_obstacle_to_polls(&self) -> Option<String> {
        let (component, network) = (self.component, &self.network.name);
        let (workload, software) = (component.workload, component.guess.software);
        if !self.has_selector {
            return Some("give its pods a label that no other pods of the namespace have".into());
        }
        let allowed = self.network.existing.map_or(&[][..], |of| items(&of["spec"]["hostNetworkNamespaces"]));
        if workload.uses_host_network() && allowed.iter().all(|namespace| *namespace != *workload.namespace) {
            return Some(format!(
                "it has hostNetwork: add `hostNetworkNamespaces: [{}]` to Network/{network}",
                workload.namespace
            ));
        }
        if software == Software::Hermes && !self.serves_hermes_telemetry() {
            return Some("switch its telemetry on, which is off by default: `[telemetry] enabled = true` and `host = '0.0.0.0'`".into());
        }
        let Some(endpoint) = &component.endpoint else {
            let what = if software.has_api() { "API" } else { "metrics" };
            return Some(format!("let it serve its {what}, and declare that port in its container"));
        };
        let port = &endpoint.port.value;
        if component.silence == Some(Silence::Refused) {
            return Some(format!("port {port} refuses connections: let it listen there, on 0.0.0.0"));
        }
        if component.answer.as_ref().is_some_and(|answer| answer.listens_on_loopback) || self.listens_on_loopback()
        {
            return Some(format!("port {port} is open only on loopback: let it listen on 0.0.0.0"));
        }
        if let Some(policy) = self.find_closed_network_policy() {
            return Some(format!("NetworkPolicy {policy} keeps Mainstay out: admit its namespace to port {port}"));
        }
        (software.is_node() && self.chain.starts_with(UNKNOWN_CHAIN))
            .then(|| format!("write the id of its chain into chainId of Network/{network}"))
    }

    fn serves_hermes_telemetry(&self) -> bool {
        let settings = &self.component.container.settings;
        let host = settings.find(&["telemetry-host"]).map(|host| host.value.as_str());
        let is_on = self.component.answer.is_some() || settings.find_enabled(&["telemetry-enabled"]).is_some();
        is_on && !matches!(host, Some("127.0.0.1" | "localhost"))
    }

    /// As far as its flags show. A file may set the address, too.
    fn listens_on_loopback(&self) -> bool {
        let Component { guess, container, endpoint, .. } = self.component;
        let (settings, is_metrics) = (&container.settings, endpoint.as_ref().is_some_and(|of| of.is_metrics));
        let names = ADDRESS_SETTINGS.iter().find(|(clients, _)| clients.iter().any(|name| guess.is_client(name)));
        let Some(name) = names.and_then(|(_, names)| names.get(usize::from(is_metrics))) else { return false };
        let has_file = settings.has_any(&["config", "config-file"]);
        settings.find_all(&[*name]).next().map_or_else(
            || guess.software != Software::Beacon && settings.has_flags() && !has_file,
            |address| ["127.0.0.1", "localhost"].contains(&address.value.as_str()),
        )
    }

    /// One that restricts the ingress of the pods, unless a rule admits every namespace or names Mainstay.
    fn find_closed_network_policy(&self) -> Option<&str> {
        let restricts = |policy: &&Value| {
            let kinds = items(&policy["spec"]["policyTypes"]);
            kinds.is_empty() || kinds.iter().any(|kind| kind == "Ingress")
        };
        let port = self.component.endpoint.as_ref()?.port.value.to_string();
        let declared = self
            .component
            .container
            .ports
            .iter()
            .find(|of| of.0.as_ref() == Some(&port) || of.1.to_string() == port);
        let admits = |rule: &Value| {
            let is_anyone =
                |from: &Value| from["namespaceSelector"] == serde_json::json!({}) && from["podSelector"].is_null();
            let is_ours = |of: &Value| {
                of["port"].is_null()
                    || of["port"] == *port
                    || declared.is_some_and(|(_, number)| of["port"] == *number)
            };
            let (from, ports) = (items(&rule["from"]), items(&rule["ports"]));
            (from.is_empty() || from.iter().any(is_anyone) || rule.to_string().contains("mainstay"))
                && (ports.is_empty() || ports.iter().any(is_ours))
        };
        let policies: Vec<_> = self.list_selecting("NetworkPolicy", "podSelector").filter(restricts).collect();
        let is_admitted = policies.iter().any(|policy| items(&policy["spec"]["ingress"]).iter().any(admits));
        policies.first().filter(|_| !is_admitted).map(|policy| text(&policy["metadata"]["name"]))
    }

    fn find_obstacle_to_restarts(&self) -> Option<String> {
        let workload = self.component.workload;
        if workload.kind == "Pod" {
            return Some("nothing would recreate it after a restart: run it in a StatefulSet".into());
        }
        if workload.labels.get(IGNORE).is_some_and(|value| value == "true") {
            return Some(format!("remove the label {IGNORE}"));
        }
        let allows_none = |budget: &&Value| {
            let spec = &budget["spec"];
            spec["selector"].is_object()
                && (spec["maxUnavailable"] == 0
                    || spec["maxUnavailable"] == "0%"
                    || spec["minAvailable"] == "100%"
                    || (workload.replicas > 0 && spec["minAvailable"].as_u64() >= Some(workload.replicas)))
        };
        let budget = self.list_selecting("PodDisruptionBudget", "selector").find(allows_none)?;
        Some(format!(
            "PodDisruptionBudget {} allows no eviction: write `maxUnavailable: 1`",
            text(&budget["metadata"]["name"])
        ))
    }

    fn takes_part_in_rotation(&self) -> bool {
        let workload = self.component.workload;
        let gates = items(&workload.pod_spec["readinessGates"]);
        let mut services = self.inventory.list_services(workload);
        gates.iter().any(|gate| text(&gate["conditionType"]).starts_with("mainstay.dev/"))
            || services.any(|service| !service["spec"]["selector"][IN_ROTATION].is_null())
    }
}
