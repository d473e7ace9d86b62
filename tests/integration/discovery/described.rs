//! Nodes whose client a file describes.

use super::{guess, summarise};

#[test]
fn chain_is_read_from_the_settings_by_the_file_of_the_client() {
    for (command, chain) in [
        ("avalanchego, --network-id=1", "EthereumExecution 43114 "),
        ("avalanchego, --network-id=fuji", "EthereumExecution 43113 "),
        ("litecoind, -regtest", "Other regtest "),
    ] {
        let proposal = guess(&format!(
"{{apiVersion: apps/v1, kind: StatefulSet, metadata: {{name: node}}, spec: {{selector: {{matchLabels: {{app: node}}}},
              template: {{metadata: {{labels: {{app: node}}}}, spec: {{containers: [
                {{name: node, image: own, command: [{command}], ports: [{{name: rpc, containerPort: 9650}}]}}]}}}}}}}}"));
        let policies = summarise(&proposal).concat();
        assert!(policies.contains(chain), "{command}: {policies}");
    }
}
