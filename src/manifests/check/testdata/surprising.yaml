apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: hasty, namespace: cosmos}
spec:
  network: cosmoshub
  role: FullNode
  selector: {matchLabels: {app: gaiad}}
  mode: Enforce
  notify: [oncall]
  remediation:
    restart: {within: 30s}
  guard:
    maxConcurrent: 0
    budget: [{actions: 0, per: 1h}]
    pause: [a release]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: idle, namespace: elsewhere}
spec:
  network: cosmoshub
  role: FullNode
  selector: {matchLabels: {app: gaiad}}
  mode: Enforce
  remediation: {}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: lost, namespace: cosmos}
spec:
  network: osmosis
  role: FullNode
  selector: {matchLabels: {app: gaiad}}
---
apiVersion: mainstay.dev/v1alpha1
kind: SigningIdentity
metadata: {name: cosmoshub-4.03a0e8054ca936d500c841d6b50f5b1637cd83c06882b6ae41941a5ea8ea3871}
spec: {network: cosmoshub, namespace: cosmos, group: validator}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: other, namespace: cosmos}
spec:
  network: cosmoshub
  identity: cosmoshub-4.03a0e8054ca936d500c841d6b50f5b1637cd83c06882b6ae41941a5ea8ea3871
  members: [{name: a, statefulSet: val-a}]
  handover: {gate: {}}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: keyless, namespace: cosmos}
spec:
  network: cosmoshub
  identity: cosmoshub-4.0000000000000000000000000000000000000000000000000000000000000000
  members: [{name: a, statefulSet: val-a}]
  handover: {gate: {}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: slow, namespace: cosmos}
spec:
  network: cosmoshub
  role: Validator
  selector: {matchLabels: {app: val}}
  mode: Enforce
  notify: [oncall]
  remediation:
    restart: {}
    failover: {group: other}
    page: {}
