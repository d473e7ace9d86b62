//! What Mainstay could do for a workload in mode `Enforce`, and the changes that would let it do more.

use mainstay_core::{
    client::{CONTAINER_RESTART_ADVICE, Software},
    limitations::describe_protection,
    policy::Step,
};
use mainstay_resources::{
    PROXY_OF,
    policy::{PortName, Protection, Role},
};
use serde_json::Value;

use super::{
    Inventory, Silence,
    examine::Component,
    items,
    objects::{allows_namespace, name_of},
    proposal::Network,
    subjects::Subject,
};

pub(crate) struct Situation<'a> {
    pub inventory: &'a Inventory,
    pub subject: &'a Subject<'a>,
    pub network: &'a Network<'a>,
    /// What the operator would do by the policy that is printed.
    pub protection: &'a [Protection],
}

#[derive(Debug)]
pub(crate) struct Advice {
    pub can: &'static str,
    /// The gravest first.
    pub changes: Vec<String>,
}

pub(crate) fn advise(situation: &Situation<'_>) -> Advice {
    let Situation { subject: Subject { component, name, existing, .. }, protection, .. } = situation;
    let dependence = situation.inventory.describe_dependence(component.workload);
    if existing.is_some() {
        let command = format!("see `mainstay explain nhp/{name} -n {}`", component.workload.namespace);
        return Advice { can: "has a policy", changes: dependence.into_iter().chain([command]).collect() };
    }
    let (to_polls, kept) = (situation.find_obstacle_to_polls(), component.list_ephemeral_data().kept);
    let find = |step: Step| protection.iter().find(|known| known.step == step.name() && known.happens);
    let can = match (find(Step::Restart).filter(|_| kept.is_empty()), find(Step::Reroute)) {
        _ if to_polls.is_some() => "nothing yet",
        _ if protection.is_empty() => "see `mainstay status`",
        (None, None) => "alert",
        (None, Some(_)) => "re-route",
        (Some(_), Some(_)) => "restart, re-route",
        (Some(restart), None) if restart.change.is_empty() => "restart",
        (Some(_), None) => "restart if hung",
    };
    // The operator may not read the `ConfigMap`s that show what a volume holds.
    let losses = kept.iter().map(|volume| format!("its pods are not removed, because {}", volume.explain_loss()));
    let mut changes: Vec<_> =
        losses.chain(kept.first().map(|_| CONTAINER_RESTART_ADVICE.into())).chain(to_polls).collect();
    let is_open =
        |step: &&Protection| !step.change.is_empty() && (kept.is_empty() || step.step != Step::Restart.name());
    changes.extend(
        protection.iter().filter(is_open).map(|step| format!("{}: {}", describe_protection(step), step.change)),
    );
    let of_role = match (component.role.value, component.guess.software) {
        (_, Software::ValidatorClient) => {
            Some("name some of its keys in `validators` of its source, so that it is judged by the chain")
        }
        (Role::Relayer, _) if component.relayer.is_some() => None,
        (Role::Relayer, _) => Some("to give it another node when its own fails, use the step switchUpstream"),
        _ => None,
    };
    changes.extend(component.guess.client.and_then(|client| client.remark.as_deref()).or(of_role).map(Into::into));
    let grace = component.guess.client.and_then(|client| Some(client.grace?.as_millis() / 1_000));
    let given = component.workload.pod_spec["terminationGracePeriodSeconds"].as_u64().unwrap_or(30);
    changes.extend(grace.filter(|needed| given < *needed).map(|needed| {
        format!("give its pods terminationGracePeriodSeconds: {needed}, or a restart may damage its data")
    }));
    changes.extend(dependence);
    Advice { can, changes }
}

/// A client of Charon has only a share of its keys, and Horcrux serves several nodes at once.
pub(crate) fn fit_to_signer<'a>(
    protection: &mut Vec<Protection>,
    component: &Component<'_>,
    mut needed: impl Iterator<Item = &'a Component<'a>>,
) {
    let is_of_a_quorum = |signer: &Component<'_>| {
        let work = signer.guess.client.and_then(|client| client.work.as_ref());
        signer.role.value == Role::Signer && work.is_some_and(|work| work.quorum.is_some())
    };
    // Its Charon may run where `discover` does not look.
    let is_distributed = component.container.settings.find_enabled(&["distributed"]).is_some();
    if is_distributed || needed.any(is_of_a_quorum) {
        protection.retain(|of| ![Step::Failover.name(), Step::Standby.name()].contains(&of.step.as_str()));
    }
}

impl Situation<'_> {
    fn find_obstacle_to_polls(&self) -> Option<String> {
        let (component, network) = (self.subject.component, &self.network.name);
        let (workload, software) = (component.workload, component.guess.software);
        if self.subject.selector.is_none() {
            return Some("give its pods a label that no other pods of the namespace have".into());
        }
        if self.network.existing.is_some_and(|existing| !allows_namespace(existing, &workload.namespace)) {
            return Some(format!(
                "Network/{network} exists and is not printed: add {} to its allowedNamespaces",
                workload.namespace
            ));
        }
        let allowed = self.network.existing.map_or(&[][..], |of| items(&of["spec"]["hostNetworkNamespaces"]));
        if workload.uses_host_network() && allowed.iter().all(|namespace| *namespace != *workload.namespace) {
            return Some(format!(
                "it has hostNetwork: add `hostNetworkNamespaces: [{}]` to Network/{network}",
                workload.namespace
            ));
        }
        if let Some(port) = component.find_api_without_metrics() {
            return self.explain_closed_port(port);
        }
        if software == Software::Hermes && !self.serves_hermes_telemetry() {
            return Some("switch its telemetry on, which is off by default: `[telemetry] enabled = true` and `host = '0.0.0.0'`".into());
        }
        // The validator of tmkms shows whether it works, and that of Sui has no API.
        let needs_no_port = |client: &mainstay_core::client::Client| {
            (software == Software::CometBftSigner && client.port.is_none())
                || (component.role.value == Role::Validator
                    && client.work.as_ref().is_some_and(|work| work.head.is_some()))
        };
        if component.guess.client.is_some_and(needs_no_port) && !self.subject.has_unknown_chain() {
            return None;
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
        if let Some(why) = self.explain_closed_port(port) {
            return Some(why);
        }
        (software.is_node() && self.subject.has_unknown_chain())
            .then(|| format!("write the id of its chain into chainId of Network/{network}"))
    }

    fn serves_hermes_telemetry(&self) -> bool {
        let settings = &self.subject.component.container.settings;
        let host = settings.find(&["telemetry-host"]).map(|host| host.value.as_str());
        let is_on =
            self.subject.component.answer.is_some() || settings.find_enabled(&["telemetry-enabled"]).is_some();
        is_on && !matches!(host, Some("127.0.0.1" | "localhost"))
    }

    /// As far as its flags show. A file may set the address, too.
    fn listens_on_loopback(&self) -> bool {
        let Component { guess, container, endpoint, .. } = self.subject.component;
        let (settings, is_metrics) = (&container.settings, endpoint.as_ref().is_some_and(|of| of.is_metrics));
        let name = guess
            .client
            .and_then(|client| if is_metrics { &client.metrics_address } else { &client.api_address }.as_deref());
        let Some(name) = name else { return false };
        let has_file = settings.has_any(&["config", "config-file"]);
        settings.find_all(&[name]).next().map_or_else(
            || guess.software != Software::Beacon && settings.has_flags() && !has_file,
            |address| ["127.0.0.1", "localhost"].contains(&address.value.as_str()),
        )
    }

    /// Names a `NetworkPolicy` that restricts the ingress of the pods, unless a rule admits every namespace or names Mainstay.
    fn explain_closed_port(&self, polled: &PortName) -> Option<String> {
        let Component { workload, container, endpoint, .. } = self.subject.component;
        let port = endpoint.as_ref()?.port.value.to_string();
        let declared = container.ports.iter().find(|of| of.0.as_ref() == Some(&port) || of.1.to_string() == port);
        let admits = |rule: &Value| {
            let is_anyone =
                |from: &Value| from["namespaceSelector"] == serde_json::json!({}) && from["podSelector"].is_null();
            let is_ours = |of: &Value| {
                of["port"].is_null()
                    || of["port"] == *port
                    || declared.is_some_and(|(_, number)| of["port"] == *number)
            };
            let (from, ports) = (items(&rule["from"]), items(&rule["ports"]));
            (from.is_empty()
                || from.iter().any(is_anyone)
                || rule.to_string().replace(PROXY_OF, "").contains("mainstay"))
                && (ports.is_empty() || ports.iter().any(is_ours))
        };
        let policies: Vec<_> = crate::proxy::ingress::list_closing(self.inventory, workload).collect();
        let is_admitted = policies.iter().any(|policy| items(&policy["spec"]["ingress"]).iter().any(admits));
        let policy = name_of(policies.first().filter(|_| !is_admitted)?);
        Some(format!("NetworkPolicy {policy} keeps Mainstay out: admit its namespace to port {polled}"))
    }
}
