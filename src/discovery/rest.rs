//! The port of the Cosmos REST API beside the RPC of a `CometBFT` node. Only that API shows a jail or a planned upgrade.

use mainstay_core::client::{Setting, Software};
use mainstay_resources::policy::PortName;

use super::{Fact, Ports, answers::get_json, container::Port, examine::Component};

pub(crate) const USUAL_REST_PORT: u16 = 1317;
const NAMES: [&str; 4] = ["rest", "lcd", "api", "rest-api"];
const NODE_INFO: &str = "/cosmos/base/tendermint/v1beta1/node_info";

impl Component<'_> {
    /// Where the API would be, and whether the pod says so.
    fn find_rest_port(&self) -> Option<(Port, bool)> {
        let rpc =
            self.endpoint.as_ref().filter(|of| self.guess.software == Software::CometBft && !of.is_metrics)?;
        let container = self.container;
        if container.settings.find(&["api-enable"]).is_some_and(|enable| enable.value == "false") {
            return None;
        }
        let setting = container.settings.find(&["api-address"]).and_then(Setting::port);
        let number = setting.unwrap_or(USUAL_REST_PORT);
        let is_named = |port: &&Port| {
            port.0.as_deref().is_some_and(|name| NAMES.contains(&name))
                && self.workload.name_port(port) != rpc.port.value
        };
        let by_name = || container.ports.iter().find(is_named).filter(|_| setting.is_none());
        let declared = container.find_port(number).or_else(by_name);
        let port = declared.cloned().unwrap_or((None, number));
        (!container.is_private(&port) && self.workload.name_port(&port) != rpc.port.value)
            .then_some((port, declared.is_some() || setting.is_some()))
    }

    /// A declared port counts without an answer: a node serves it late, and a silent one harms no poll.
    pub fn guess_rest(&self) -> Option<Fact<PortName>> {
        let (port, _) = self.find_rest_port().filter(|(_, is_declared)| *is_declared)?;
        Some(Fact::guessed(self.workload.name_port(&port), format!("{} is its REST API", port.1)))
    }

    /// The port, if it answers for the chain of the RPC.
    pub async fn ask_rest(&self, ports: &impl Ports) -> Option<Fact<PortName>> {
        let (chains, workload) = (&self.answer.as_ref()?.chains, self.workload);
        // On the host's network, a port that the pod does not declare may be that of any process.
        let (port, _) =
            self.find_rest_port().filter(|(_, is_declared)| *is_declared || !workload.uses_host_network())?;
        for pod in workload.list_pods_to_ask() {
            let info = get_json(ports, pod, port.1, NODE_INFO).await;
            if chains.iter().any(|chain| info["default_node_info"]["network"] == **chain) {
                return Some(Fact::answered(workload.name_port(&port)));
            }
        }
        None
    }
}
