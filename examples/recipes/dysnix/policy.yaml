apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: optimism}
spec:
  family: EthereumExecution
  chainId: "10"
  allowedNamespaces: [optimism]
  references:
  - {name: one, url: "https://optimism.example.org"}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: op-geth, namespace: optimism}
spec:
  network: optimism
  role: FullNode
  mode: Observe
  selector:
    matchLabels: {app.kubernetes.io/instance: op-geth, app.kubernetes.io/name: op-geth}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: op-node, namespace: optimism}
spec:
  network: optimism
  role: FullNode
  mode: Observe
  selector:
    matchLabels: {app.kubernetes.io/instance: op-node, app.kubernetes.io/name: op-node}
  telemetry:
  - {name: rpc, opNode: {port: rpc}}    # op-node does not answer the methods of an execution client
  needs: [{policy: op-geth, match: SameOrdinal}]
