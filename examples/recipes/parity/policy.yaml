apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: polkadot}
spec:
  family: Substrate
  chainId: Polkadot
  allowedNamespaces: [polkadot]
  references:
  - {name: one, url: "https://polkadot.example.org"}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: polkadot, namespace: polkadot}
spec:
  network: polkadot
  role: FullNode
  mode: Observe
  selector:
    matchLabels: {app.kubernetes.io/instance: polkadot, app.kubernetes.io/component: substrate-node}
---
# For your clients: the chart's Services cannot select by the label.
apiVersion: v1
kind: Service
metadata: {name: polkadot-rpc, namespace: polkadot}
spec:
  selector:
    app.kubernetes.io/instance: polkadot
    app.kubernetes.io/component: substrate-node
    mainstay.dev/in-rotation: "true"
  ports:
  - {name: rpc, port: 9944, targetPort: rpc}
