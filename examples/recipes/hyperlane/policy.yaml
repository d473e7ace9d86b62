# The Networks have the names that Hyperlane gives the chains.
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: ethereum}
spec:
  family: EthereumExecution
  chainId: "1"
  allowedNamespaces: [hyperlane]
  references:
  - {name: one, url: "https://ethereum.example.org"}
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: optimism}
spec:
  family: EthereumExecution
  chainId: "10"
  allowedNamespaces: [hyperlane]
  references:
  - {name: one, url: "https://optimism.example.org"}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: hyperlane-relayer, namespace: hyperlane}
spec:
  network: ethereum
  role: Relayer
  mode: Observe
  selector:
    matchLabels: {app.kubernetes.io/instance: hyperlane, app.kubernetes.io/component: relayer}
  joins: [optimism]
