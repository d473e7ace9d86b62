apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: ethereum}
spec:
  family: EthereumExecution
  chainId: "1"
  allowedNamespaces: [ethereum]
  references:
  - {name: one, url: "https://ethereum.example.org"}
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: ethereum-beacon}
spec:
  family: EthereumConsensus
  chainId: mainnet
  allowedNamespaces: [ethereum]
  references:
  - {name: one, url: "https://ethereum-beacon.example.org"}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: eth-execution, namespace: ethereum}
spec:
  network: ethereum
  role: FullNode
  mode: Observe
  selector:
    matchLabels: {app.kubernetes.io/instance: eth, app.kubernetes.io/name: execution}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: eth-beacon, namespace: ethereum}
spec:
  network: ethereum-beacon
  role: FullNode
  mode: Observe
  selector:
    matchLabels: {app.kubernetes.io/instance: eth, app.kubernetes.io/name: beacon}
  needs: [{policy: eth-execution, match: SameOrdinal}]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: validator, namespace: ethereum}
spec:
  network: ethereum-beacon
  role: Validator
  mode: Observe
  selector:
    matchLabels: {app.kubernetes.io/instance: validator, app.kubernetes.io/name: lighthouse}
  telemetry:
  - {name: rpc, scrape: {port: metrics, reads: EthereumValidator}}    # a validator client has no Beacon API
  needs: [{policy: eth-beacon}]
---
# For your clients: the chart's Services cannot select by the label.
apiVersion: v1
kind: Service
metadata: {name: eth-rpc, namespace: ethereum}
spec:
  selector: {app.kubernetes.io/instance: eth, app.kubernetes.io/name: execution, mainstay.dev/in-rotation: "true"}
  ports:
  - {name: http-rpc, port: 8545, targetPort: http-rpc}
