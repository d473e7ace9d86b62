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
kind: Network
metadata: {name: osmosis}
spec:
  family: CometBFT
  chainId: osmosis-1
  allowedNamespaces: [cosmos]
  references:
  - {name: one, url: "https://osmosis.example.org"}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: astria-hermes, namespace: cosmos}
spec:
  network: cosmoshub
  role: Relayer
  mode: Observe
  selector:
    matchLabels: {app: hermes}
  joins: [osmosis]
  remediation: {clearPackets: {}, restart: {}, page: {}}    # the preset, after a request that needs no restart
