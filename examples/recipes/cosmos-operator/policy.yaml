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
metadata: {name: hub, namespace: cosmos}
spec:
  network: cosmoshub
  role: FullNode
  mode: Observe
  selector:
    matchLabels: {app.kubernetes.io/name: hub, app.kubernetes.io/component: CosmosFullNode}
  telemetry:
  - {name: rpc, cometbft: {port: rpc, rest: api}}    # the REST API shows planned upgrades
---
# For your clients: the operator's Service hub-rpc cannot select by the label.
apiVersion: v1
kind: Service
metadata: {name: hub-rpc-healthy, namespace: cosmos}
spec:
  selector: {app.kubernetes.io/name: hub, mainstay.dev/in-rotation: "true"}
  ports:
  - {name: rpc, port: 26657, targetPort: rpc}
  - {name: api, port: 1317, targetPort: api}
  - {name: grpc, port: 9090, targetPort: grpc}
