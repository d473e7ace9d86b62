# The cluster of `mainstay demo`. Its times are short for the demonstration: real policies should omit them and use those of
# the preset, which `mainstay explain` shows.
apiVersion: v1
kind: Namespace
metadata: {name: demo}
---
apiVersion: v1
kind: Node
metadata: {name: machine-1, labels: {for: nodes}}
---
apiVersion: v1
kind: Node
metadata: {name: machine-2, labels: {for: nodes}}
---
apiVersion: v1
kind: Node
metadata: {name: machine-3, labels: {for: nodes}}
---
apiVersion: v1
kind: Node
metadata: {name: machine-a, labels: {for: signer-a}}
---
apiVersion: v1
kind: Node
metadata: {name: machine-b, labels: {for: signer-b}}
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: cosmos}
spec:
  family: CometBFT
  chainId: demo-1
  blockTime: 1s
  stalledAfter: 10s
  allowedNamespaces: [demo]
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: ethereum}
spec:
  family: EthereumExecution
  chainId: "1337"
  blockTime: 2s
  stalledAfter: 20s
  client: {name: geth, grace: 2s}
  allowedNamespaces: [demo]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: full-nodes, namespace: demo}
spec:
  replicas: 5
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: full-nodes}}
  template:
    metadata: {labels: {app: full-nodes}}
    spec:
      nodeSelector: {for: nodes}
      terminationGracePeriodSeconds: 2
      containers:
      - {name: cometbft, image: simulated, ports: [{name: rpc, containerPort: 26657}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: validators, namespace: demo}
spec:
  replicas: 4
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: validators}}
  template:
    metadata: {labels: {app: validators}}
    spec:
      nodeSelector: {for: nodes}
      terminationGracePeriodSeconds: 2
      containers:
      - {name: cometbft, image: simulated, ports: [{name: rpc, containerPort: 26657}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: geth, namespace: demo}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: geth}}
  template:
    metadata: {labels: {app: geth}}
    spec:
      nodeSelector: {for: nodes}
      terminationGracePeriodSeconds: 2
      containers:
      - {name: geth, image: simulated, ports: [{name: rpc, containerPort: 8545}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: hermes, namespace: demo}
spec:
  replicas: 1
  selector: {matchLabels: {app: hermes}}
  template:
    metadata: {labels: {app: hermes}}
    spec:
      nodeSelector: {for: nodes}
      terminationGracePeriodSeconds: 2
      containers:
      - {name: hermes, image: simulated, ports: [{name: metrics, containerPort: 3001}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: full-nodes, namespace: demo}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: full-nodes}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: full-nodes, namespace: demo}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: full-nodes}}
  mode: Enforce
  notify: [terminal]
  telemetry:
  - {name: rpc, cometbft: {port: rpc}, every: 1s, timeout: 900ms}
  rules:
  - {name: preset/silent, signal: reachable, below: 1, for: 3s, clear: {for: 2s}}
  - {name: preset/stalled, signal: head, stalled: {}, for: 5s, clear: {for: 2s}}
  - {name: preset/behind, signal: head_lag, above: 30, for: 3s, clear: {below: 10, for: 2s}}
  remediation:
    restart: {within: 30s, attempts: 2, cooldown: 5s}
    page: {}
  guard: {warmUp: 3s}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: validators, namespace: demo}
spec:
  network: cosmos
  role: Validator
  selector: {matchLabels: {app: validators}}
  mode: Enforce
  notify: [terminal]
  telemetry:
  - {name: rpc, cometbft: {port: rpc}, every: 1s, timeout: 900ms}
  rules:
  - {name: preset/silent, signal: reachable, below: 1, for: 3s, clear: {for: 2s}}
  - {name: preset/stalled, signal: head, stalled: {}, for: 5s, clear: {for: 2s}}
  remediation:
    restart: {within: 30s, attempts: 1, cooldown: 5s}
    page: {}
  guard: {warmUp: 3s}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: geth, namespace: demo}
spec:
  network: ethereum
  role: FullNode
  selector: {matchLabels: {app: geth}}
  mode: Enforce
  notify: [terminal]
  telemetry:
  - {name: rpc, execution: {port: rpc}, every: 1s, timeout: 900ms}
  rules:
  - {name: preset/silent, signal: reachable, below: 1, for: 3s, clear: {for: 2s}}
  - {name: preset/stalled, signal: head, stalled: {}, for: 10s, clear: {for: 2s}}
  remediation:
    restart: {within: 30s, attempts: 2, cooldown: 5s}
    page: {}
  guard: {warmUp: 3s}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: hermes, namespace: demo}
spec:
  network: cosmos
  joins: [ethereum]
  role: Relayer
  selector: {matchLabels: {app: hermes}}
  mode: Enforce
  notify: [terminal]
  telemetry:
  - {name: metrics, scrape: {port: metrics}, every: 1s, timeout: 900ms}
  rules:
  - {name: preset/deaf, signal: relay_events_age, above: 8s, clear: {for: 2s}}
  - {name: preset/silent, signal: reachable, below: 1, for: 3s, clear: {for: 2s}}
  remediation:
    restart: {within: 30s, attempts: 2, cooldown: 5s}
    page: {}
  guard: {warmUp: 3s}
---
# A validator with a standby: one key and two members, each with a remote signer.
apiVersion: mainstay.dev/v1alpha1
kind: SigningIdentity
metadata: {name: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a}
spec: {network: cosmos, namespace: demo, group: signer, window: 10}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: signer-a, namespace: demo}
spec:
  selector: {matchLabels: {app: signer, member: a}}
  template:
    metadata: {labels: {app: signer, member: a, mainstay.dev/signer: signer}}
    spec:
      nodeSelector: {for: signer-a}
      terminationGracePeriodSeconds: 2
      containers:
      - {name: cometbft, image: simulated, ports: [{name: rpc, containerPort: 26657}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: signer-b, namespace: demo}
spec:
  selector: {matchLabels: {app: signer, member: b}}
  template:
    metadata: {labels: {app: signer, member: b, mainstay.dev/signer: signer}}
    spec:
      nodeSelector: {for: signer-b}
      terminationGracePeriodSeconds: 2
      containers:
      - {name: cometbft, image: simulated, ports: [{name: rpc, containerPort: 26657}]}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: signer, namespace: demo}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members:
  - {name: a, statefulSet: signer-a}
  - {name: b, statefulSet: signer-b}
  handover: {gate: {}}
  automatic: true
  notify: [terminal]
---
# As created by `mainstay init`.
apiVersion: mainstay.dev/v1alpha1
kind: SigningOrder
metadata: {name: signer-init, namespace: demo}
spec:
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  epoch: 0
  by: demo
  init: {assertion: this key has never signed anything}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: signer, namespace: demo}
spec:
  network: cosmos
  role: Validator
  selector: {matchLabels: {app: signer}}
  mode: Enforce
  notify: [terminal]
  telemetry:
  - {name: rpc, cometbft: {port: rpc}, every: 1s, timeout: 900ms}
  rules:
  - {name: preset/silent, signal: reachable, below: 1, for: 3s, clear: {for: 2s}}
  - {name: preset/stalled, signal: head, stalled: {}, for: 5s, clear: {for: 2s}}
  remediation:
    failover: {group: signer, within: 60s}
    page: {}
  guard: {warmUp: 3s}
