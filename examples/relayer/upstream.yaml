# One healthy node for the relayer: an own one if possible, and else the proxy of provider.yaml.
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: hub-upstream, namespace: cosmos}
spec:
  network: cosmoshub
  role: FullNode
  selector: {matchLabels: {upstream: cosmoshub}}
  remediation:
    switchUpstream: {prefer: [{tier: own}]}
    restart: {}
    page: {}
---
apiVersion: v1
kind: Service
metadata: {name: hub-upstream, namespace: cosmos}
spec:
  selector: {upstream: cosmoshub, mainstay.dev/serving: "true"}
  ports: [{name: rpc, port: 26657}, {name: grpc, port: 9090}]
