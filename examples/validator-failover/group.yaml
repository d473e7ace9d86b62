# Written by the team that runs the validator: the members, and when another one takes over.
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: val, namespace: validator}
spec:
  network: demo
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: val-a}, {name: b, statefulSet: val-b}]
  handover: {gate: {}}
  automatic: false   # true after a successful manual failover
  notify: [oncall]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: val, namespace: validator}
spec:
  network: demo
  role: Validator
  selector: {matchLabels: {app: val}}
  mode: Observe   # enough to know which standby can take over
  notify: [oncall]
  telemetry: [{name: rpc, cometbft: {port: rpc}}]
  remediation: {failover: {group: val}, page: {}}
---
apiVersion: v1
kind: Service
metadata: {name: val, namespace: validator}
spec:
  clusterIP: None
  publishNotReadyAddresses: true   # a node needs its DNS name to find peers before it is ready
  selector: {app: val}
  ports:
  - {name: p2p, port: 26656, targetPort: p2p}
  - {name: rpc, port: 26657, targetPort: rpc}
  - {name: gate, port: 9464, targetPort: gate}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: val, namespace: validator}
spec: {maxUnavailable: 1, selector: {matchLabels: {mainstay.dev/signer: val}}}
