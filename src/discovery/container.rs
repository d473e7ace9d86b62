//! One container of a workload.

use mainstay_core::{
    client::{ContainerSetup, Settings},
    policy::{is_metrics_name, is_private_port},
};
use serde_json::Value;

use super::{items, objects::PROBES, text};

/// Parts of the names of settings whose port is not for us, whatever its name and number.
const PRIVATE_SETTINGS: [&str; 9] =
    ["auth", "engine", "priv-validator", "keymanager", "validator-api", "p2p", "discovery", "gossip", "signer"];

pub(crate) type Port = mainstay_core::policy::DeclaredPort;

#[derive(Clone, Debug)]
pub(crate) struct Container {
    pub name: String,
    /// The last two parts of its repository, each as a slug.
    pub image: [String; 2],
    /// Those of TCP.
    pub ports: Vec<Port>,
    pub settings: Settings,
    /// See [`Self::find_client`].
    pub client: Option<(&'static mainstay_core::client::Client, bool)>,
    /// A place that may have further settings, and was not read.
    pub unread: Option<String>,
    /// What shows that it signs.
    pub signing: Option<String>,
    pub signs_only_by_flag: bool,
    pub may_keep_history: bool,
    /// Those of its probes that speak HTTP.
    pub probed_ports: Vec<Value>,
}

pub(crate) fn list_ports(container: &Value) -> impl Iterator<Item = Port> {
    let tcp = items(&container["ports"]).iter().filter(|port| matches!(text(&port["protocol"]), "" | "TCP"));
    tcp.filter_map(|port| {
        let number = port["containerPort"].as_u64()?;
        Some((port["name"].as_str().map(str::to_owned), u16::try_from(number).ok().filter(|number| *number > 0)?))
    })
}

impl Container {
    /// `config_map` returns the `data` of one by its name.
    pub fn read<'a>(
        container: &'a Value,
        pod_spec: &'a Value,
        config_map: impl Fn(&str) -> Option<&'a Value>,
        own_clients: &[&'static mainstay_core::client::Client],
    ) -> Self {
        let setup = ContainerSetup::read(container, pod_spec, &config_map);
        let probes = PROBES.map(|probe| container[probe]["httpGet"]["port"].clone());
        let read = Self {
            ports: list_ports(container).collect(),
            probed_ports: probes.into(),
            client: None,
            signing: setup.find_signing(),
            signs_only_by_flag: setup.signs_only_by_flag(),
            may_keep_history: setup.find_archive().is_some() || setup.settings.find_history_doubt().is_some(),
            name: setup.name,
            image: setup.image,
            unread: setup.unread,
            settings: setup.settings,
        };
        Self { client: read.find_client(own_clients), ..read }
    }

    /// Whether it is a port of peers, signers, engines or key managers, by its name, its number or a setting.
    pub fn is_private(&self, (name, number): &Port) -> bool {
        let mut settings = self.settings.all.iter().filter(|setting| setting.port() == Some(*number));
        // The API of Sui has the number of a beacon node's peer port.
        let is_its_api =
            self.client.is_some_and(|(client, _)| !client.requests.is_empty() && client.port == Some(*number));
        (is_private_port(name.as_deref(), *number) && !is_its_api)
            || settings.any(|setting| {
                ["port", "addr", "address"].iter().any(|end| setting.name.ends_with(end))
                    && !is_metrics_name(&setting.name)
                    && PRIVATE_SETTINGS.iter().any(|part| setting.name.contains(part))
            })
    }

    pub fn find_port(&self, number: u16) -> Option<&Port> {
        self.ports.iter().find(|port| port.1 == number)
    }

    pub fn has_peer_port(&self) -> bool {
        self.ports.iter().any(|(name, number)| {
            [26656, 30303, 30333].contains(number)
                || name.as_deref().is_some_and(|name| name.contains("p2p") || name.contains("gossip"))
        })
    }
}
