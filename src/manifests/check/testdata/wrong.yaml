# Each value here causes another finding.
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: hub-rpc, namespace: cosmos}
spec:
  network: cosmoshub
  role: FullNode
  selector: {}
  priority: 1001
  rules:
  - {name: a, signal: hed, above: 10}
  - name: b
    signal: head_lag
    above: 10
    for: 0s
    clear:
      below: 20
  - name: preset/lonely
    off: true
  guard:
    minHealthy: 101%
    maxconcurrent: 1
    evidenceMaxAge: 4s
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: Hub}
spec:
  role: 3
