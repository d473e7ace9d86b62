//! The port `rest` of a `CometBFT` node.

use mainstay_discovery::{Inventory, Options, Pod, Ports, Question, Reply, Silence, examine, propose};
use serde_json::{Value, json};

use super::{guess, read_fleet};

/// A node of `hub-1` with its RPC at 26657, and perhaps the REST API of a chain at a port.
struct Node(Option<(u16, &'static str)>);

#[expect(clippy::unused_async_trait_impl, reason = "it answers when it is polled, like the real one")]
impl Ports for Node {
    async fn ask(&self, _: &Pod, port: u16, question: Question) -> Result<Reply, Silence> {
        let body = match (port, question.path.as_str(), self.0) {
            (26657, "/status", _) => {
                json!({"result": {"node_info": {"network": "hub-1"}, "sync_info": {"latest_block_height": "9"}}})
            }
            (_, "/cosmos/base/tendermint/v1beta1/node_info", Some((served, chain))) if served == port => {
                json!({"default_node_info": {"network": chain}})
            }
            _ => return Err(Silence::Refused),
        };
        Ok(Reply { status: 200, body: body.to_string() })
    }
}

fn list_rest_ports(list: &Value) -> Vec<Value> {
    let policies = list["items"].as_array().unwrap().iter().filter(|object| object["kind"] == "NodeHealthPolicy");
    policies.map(|policy| policy["spec"]["telemetry"][0]["cometbft"]["rest"].clone()).collect()
}

#[test]
fn declared_port_is_written_without_a_cluster() {
    assert_eq!(list_rest_ports(&guess(&read_fleet("cosmos-operator")).to_list()), ["api"]);
    assert_eq!(list_rest_ports(&guess(&read_fleet("cosmopilot")).to_list()), ["lcd", "lcd"]);
}

#[tokio::test]
async fn port_is_written_if_it_is_declared_or_serves_the_chain() {
    let (rpc, usual) = (("rpc", 26657), Some((1317, "hub-1")));
    for (ports, flag, on_host, served, expected) in [
        (vec![rpc], "", false, usual, json!(1317)),
        (vec![], "", false, usual, json!(1317)),
        (vec![rpc], "--api.address=tcp://0.0.0.0:1417", false, Some((1417, "hub-1")), json!(1417)),
        (vec![rpc, ("web", 1317)], "", false, None, json!("web")),
        (vec![rpc, ("rest", 10317)], "", true, Some((10317, "hub-1")), json!("rest")),
        (vec![rpc], "--api.address=tcp://0.0.0.0:1417", false, None, json!(1417)),
        (vec![rpc, ("web", 1317)], "--api.enable=false", false, None, Value::Null),
        (vec![rpc], "", false, None, Value::Null),
        (vec![rpc], "", false, Some((1317, "other-1")), Value::Null),
        (vec![rpc], "", true, usual, Value::Null),
        (vec![("api", 26657)], "", false, None, Value::Null),
    ] {
        let ports: Vec<_> =
            ports.iter().map(|(name, port)| json!({"name": name, "containerPort": port})).collect();
        let container = json!({"name": "node", "image": "gaia", "args": ["gaiad", "start", flag], "ports": ports});
        let owner =
            json!({"apiVersion": "example.org/v1", "kind": "Hub", "name": "hub", "uid": "1", "controller": true});
        let pod = json!({"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": "hub-0", "labels": {"app": "hub"}, "ownerReferences": [owner]},
            "spec": {"hostNetwork": on_host, "containers": [container]},
            "status": {"phase": "Running", "podIP": "192.0.2.1"}});
        let inventory = Inventory::of(vec![pod], "chain");
        let examined = examine(&inventory.workloads[0], &Node(served)).await;
        let proposal = propose(&inventory, vec![examined], &Options::default()).unwrap();
        assert_eq!(list_rest_ports(&proposal.to_list()), [expected], "{container} {served:?}");
    }
}
