//! Clients that a file describes by requests or counters: the shipped ones, and those in the user's Networks.

use mainstay_core::{
    client::{Client, Software, slug, text},
    policy::{ClientPlan, is_metrics_name},
};
use mainstay_resources::{ClientSpec, policy::Role};
use serde_json::{Value, json};

use crate::{Fact, container::Container, examine::Component, yaml::Resource};

/// The client of a Network, if it has requests of its own. Like a shipped one, it is kept until the command ends.
pub(crate) fn read_own_client(network: &Value) -> Option<&'static Client> {
    let mut spec = read_valid_client(network)
        .filter(|spec| !spec.requests.is_empty() && network["spec"]["family"] == "Other")?;
    spec.programs =
        spec.programs.iter().chain([&spec.name]).flat_map(|name| [name.to_lowercase(), slug(name)]).collect();
    let (id, chain) = (slug(&spec.name), text(&network["spec"]["chainId"]).to_owned());
    Some(Box::leak(Box::new(Client { id, spec, chain, kind: Some(Software::OtherNode), ..Client::default() })))
}

pub(crate) fn has_invalid_client(network: &Value) -> bool {
    !network["spec"]["client"].is_null() && read_valid_client(network).is_none()
}

fn read_valid_client(network: &Value) -> Option<ClientSpec> {
    let spec = serde_json::from_value(network["spec"]["client"].clone()).ok();
    spec.filter(|spec| ClientPlan::validate(spec, None).is_ok())
}

/// Chains of no family have ids such as `main`, which are unique only together with their client.
pub(crate) fn qualify_chain(client: &Client, id: &str) -> String {
    format!("{}\n{id}", client.id)
}

pub(crate) fn strip_client(chain: &str) -> &str {
    chain.rsplit('\n').next().unwrap_or(chain)
}

pub(crate) fn is_chain_of(network_spec: &Value, chain: &str) -> bool {
    let name = text(&network_spec["client"]["name"]);
    let is_its_client = |id: &str| {
        id == slug(name) || mainstay_core::client::find_client(name).is_some_and(|client| client.id == id)
    };
    network_spec["chainId"] == strip_client(chain)
        && chain.split_once('\n').is_none_or(|(client, _)| is_its_client(client))
}

/// The chain that a setting names by its value, or as a switch.
pub(crate) fn read_chain(container: &Container, client: &Client) -> Option<Fact<Vec<String>>> {
    let by_value = container
        .settings
        .find_all(&["chain", "chain-id", "network"])
        .find_map(|setting| Some((client.chain_ids.get(&slug(&setting.value))?, setting.describe())));
    let by_switch = || {
        client
            .chain_ids
            .iter()
            .find_map(|(name, id)| Some((id, container.settings.find_enabled(&[name])?.describe())))
    };
    by_value.or_else(by_switch).map(|(id, from)| Fact::guessed(vec![qualify_chain(client, id)], from))
}

impl Component<'_> {
    /// Its client, if nodes are asked by the requests of that.
    pub fn find_client_with_requests(&self) -> Option<&'static Client> {
        self.guess.client.filter(|client| !client.requests.is_empty())
    }

    /// Writes the client and the sources that its file has. Returns whether they replace that of the family.
    pub fn write_sources_of_client(&self, policy: &mut Resource) -> bool {
        let Some(client) = self.guess.client else { return false };
        let work = client.work.as_ref().filter(|_| matches!(self.role.value, Role::Validator | Role::Signer));
        let endpoint = self.endpoint.as_ref().map(|endpoint| &endpoint.port);
        let has_api = !client.requests.is_empty() && work.is_none_or(|work| work.head.is_none());
        if !has_api && (work.is_none() || (endpoint.is_none() && self.role.value == Role::Signer)) {
            return false;
        }
        // The Network may exist without it.
        if self.guess.software != Software::OtherNode {
            policy.set("client", json!({"name": client.id}), Some(&self.guess.from));
        }
        if let Some(port) = endpoint.filter(|_| has_api) {
            policy.push("telemetry", json!({"name": "rpc", "api": {"port": port.value}}), port.guess.as_deref());
        }
        let ports = || self.container.ports.iter();
        let declared = ports()
            .find(|port| Some(port.1) == client.metrics_port)
            .or_else(|| ports().find(|port| port.0.as_deref().is_some_and(is_metrics_name)));
        let shared = endpoint.filter(|_| client.metrics_port.is_none()).map(|port| port.value.clone());
        match shared.or_else(|| Some(self.workload.name_port(declared?))) {
            _ if work.is_none() => {}
            Some(port) => policy.push(
                "telemetry",
                json!({"name": "work", "work": {"port": port}}),
                Some("its metrics show whether it signs"),
            ),
            None => policy.remark(
                "its metrics show whether it signs: serve them on the pod's address, and declare that port",
            ),
        }
        !client.requests.is_empty() || self.role.value == Role::Signer
    }
}
