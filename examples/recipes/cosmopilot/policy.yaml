apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: cosmoshub}
spec:
  family: CometBFT
  chainId: cosmoshub-4
  allowedNamespaces: [cosmos]
  references:
  - {name: one, url: "https://cosmoshub.example.org"}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: cosmoshub-fullnodes, namespace: cosmos}
spec:
  network: cosmoshub
  role: FullNode
  mode: Observe
  selector:
    matchLabels: {nodeset: cosmoshub, group: fullnodes, validator: "false"}
  telemetry:
  - {name: rpc, cometbft: {port: rpc, rest: lcd}}    # the REST API shows planned upgrades
  remediation: {restart: {}, page: {}}               # the preset without reroute
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: cosmoshub-validator, namespace: cosmos}
spec:
  network: cosmoshub
  role: Validator
  mode: Observe
  selector:
    matchLabels: {nodeset: cosmoshub, validator: "true"}
  telemetry:
  - {name: rpc, cometbft: {port: rpc, rest: lcd}}    # and of missed blocks and jail
