# Like the node chart of paritytech with two replicas. Family Substrate, client Polkadot, role FullNode (Validator if the label role is authority); rpc 9944, prometheus 9615.
# One Service for all and one for each pod; no readiness or liveness probe. A snapshot is downloaded in an init container.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: dot-node}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: node, app.kubernetes.io/instance: dot, app.kubernetes.io/component: substrate-node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: node, app.kubernetes.io/instance: dot, app.kubernetes.io/component: substrate-node, chain: polkadot, role: full}
      annotations:
        test/simulates: polkadot
        test/port: '9944'
    spec:
      terminationGracePeriodSeconds: 60
      initContainers:
      - {name: download-chain-snapshot, image: rclone/rclone}
      containers:
      - name: polkadot
        image: parity/polkadot:latest
        ports:
        - {name: rpc, containerPort: 9944}
        - {name: prometheus, containerPort: 9615}
        - {name: p2p, containerPort: 30333}
        startupProbe: {httpGet: {port: rpc, path: /health}}
        command: [sh, -ac, exec polkadot --chain=polkadot --unsafe-rpc-external --rpc-port=9944 --prometheus-external]
---
apiVersion: v1
kind: Service
metadata: {name: dot-node}
spec:
  selector: {app.kubernetes.io/name: node, app.kubernetes.io/instance: dot, app.kubernetes.io/component: substrate-node}
  ports:
  - {name: rpc, port: 9944}
---
apiVersion: v1
kind: Service
metadata: {name: dot-node-0}
spec:
  selector: {app.kubernetes.io/name: node, app.kubernetes.io/instance: dot, app.kubernetes.io/component: substrate-node, statefulset.kubernetes.io/pod-name: dot-node-0}
  ports:
  - {name: rpc, port: 9944}
---
apiVersion: v1
kind: Service
metadata: {name: dot-node-1}
spec:
  selector: {app.kubernetes.io/name: node, app.kubernetes.io/instance: dot, app.kubernetes.io/component: substrate-node, statefulset.kubernetes.io/pod-name: dot-node-1}
  ports:
  - {name: rpc, port: 9944}
