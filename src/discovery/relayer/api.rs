//! Asks the REST API of Hermes (1.10 to 1.13, `ibc-relayer-rest`).

use mainstay_core::client::{Setting, Software};
use serde_json::Value;

use super::{Relayer, chain::RelayedChain, read_version};
use crate::{Ports, answers::get_json, container::Port, examine::Component, items, text};

const USUAL_PORT: u16 = 3000;
const NAMES: [&str; 4] = ["rest", "api", "rest-api", "http-rest"];
/// The API reports the crate `ibc-relayer`, whose version is 0.32.2 in Hermes 1.13.2.
const CRATE_IS_AHEAD_BY: u64 = 19;
const MOST_CHAINS: usize = 64;

impl Component<'_> {
    /// Where the API would be, if a policy could use it.
    pub(super) fn find_hermes_api(&self) -> Option<Port> {
        let (settings, declared) = (&self.container.settings, &self.container.ports);
        if settings.find(&["rest-host"]).is_some_and(|host| ["127.0.0.1", "localhost"].contains(&&*host.value)) {
            return None;
        }
        let number = settings.find(&["rest-port"]).and_then(Setting::port).unwrap_or(USUAL_PORT);
        let by_name = || declared.iter().find(|port| port.0.as_deref().is_some_and(|name| NAMES.contains(&name)));
        let may_guess = self.workload.list_declared_ports().is_empty() && !self.workload.uses_host_network();
        self.container.find_port(number).or_else(by_name).cloned().or(may_guess.then_some((None, number)))
    }

    pub async fn ask_hermes(&self, ports: &impl Ports) -> Option<Relayer> {
        let port = self.find_hermes_api().filter(|_| self.guess.software == Software::Hermes)?;
        for pod in self.workload.list_pods_to_ask() {
            let get = async |path: &str| {
                get_json(ports, pod, port.1, path).await.get_mut("result").map_or_default(Value::take)
            };
            let state = get("/state").await;
            if !state["workers"].is_object() {
                continue;
            }
            let mut chains = Vec::new();
            let is_in_a_path =
                |id: &&str| id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
            for id in items(&state["chains"]).iter().map(text).filter(is_in_a_path).take(MOST_CHAINS) {
                let chain = RelayedChain::read(&get(&format!("/chain/{id}")).await);
                chains.extend(chain.map(|chain| chain.with_workers(&state["workers"]["Packet"])));
            }
            let versions = get("/version").await;
            let version = items(&versions)
                .iter()
                .find(|part| part["name"] == "ibc-relayer")
                .map_or("", |of| text(&of["version"]));
            let version = version.strip_prefix("0.").and_then(read_version);
            let release = version.map(|[minor, patch]| [minor.saturating_sub(CRATE_IS_AHEAD_BY), patch]);
            return Some(Relayer { chains, api: Some(self.workload.name_port(&port)), release });
        }
        None
    }
}
