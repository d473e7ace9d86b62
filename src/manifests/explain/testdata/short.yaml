apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: hub-rpc, namespace: cosmos}
spec:
  network: cosmoshub
  role: FullNode
  selector: {matchLabels: {app: gaiad}}
  mode: Enforce
