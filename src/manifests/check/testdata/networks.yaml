apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: cosmoshub}
spec: {family: CometBFT, chainId: cosmoshub-4, allowedNamespaces: [cosmos]}
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: cosmoshub-twin}
spec: {family: CometBFT, chainId: cosmoshub-4}
