# Like the erigon chart of graphops. stateful-node is both EthereumExecution (http-jsonrpc 8545) and EthereumConsensus (http-beaconapi 5555), role FullNode.
# rpcdaemon has the same image and answers like a node, but only reads the stateful node: restarting it repairs no lag.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: erigon-stateful-node}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: erigon, app.kubernetes.io/instance: erigon, app.kubernetes.io/component: stateful-node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: erigon, app.kubernetes.io/instance: erigon, app.kubernetes.io/component: stateful-node}
      annotations:
        test/simulates: geth
        test/port: '8545'
    spec:
      terminationGracePeriodSeconds: 60
      containers:
      - name: stateful-node
        image: registry.example.org/erigontech/erigon:v3
        ports:
        - {name: grpc-erigon, containerPort: 9090}
        - {name: http-metrics, containerPort: 6061}
        - {name: http-jsonrpc, containerPort: 8545}
        - {name: http-engineapi, containerPort: 8551}
        - {name: http-beaconapi, containerPort: 5555}
        command: [sh, -ac, exec erigon --http --http.addr=0.0.0.0 --http.port=8545 --beacon.api.addr=0.0.0.0 --beacon.api.port=5555]
---
apiVersion: v1
kind: Service
metadata: {name: erigon-stateful-node}
spec:
  selector: {app.kubernetes.io/name: erigon, app.kubernetes.io/instance: erigon, app.kubernetes.io/component: stateful-node}
  ports:
  - {name: grpc-erigon, port: 9090}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: erigon-rpcdaemon}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: erigon, app.kubernetes.io/instance: erigon, app.kubernetes.io/component: rpcdaemon}
  template:
    metadata:
      labels: {app.kubernetes.io/name: erigon, app.kubernetes.io/instance: erigon, app.kubernetes.io/component: rpcdaemon}
      annotations:
        test/simulates: geth
        test/port: '8545'
    spec:
      terminationGracePeriodSeconds: 60
      containers:
      - name: rpcdaemon
        image: registry.example.org/erigontech/erigon:v3
        ports:
        - {name: http-jsonrpc, containerPort: 8545}
        - {name: http-metrics, containerPort: 6060}
        readinessProbe: {httpGet: {port: http-jsonrpc, path: /}}
        command: [sh, -ac, 'exec rpcdaemon --private.api.addr=erigon-stateful-node:9090 --http.addr=0.0.0.0 --http.port=8545']
---
apiVersion: v1
kind: Service
metadata: {name: erigon-rpcdaemon}
spec:
  selector: {app.kubernetes.io/name: erigon, app.kubernetes.io/instance: erigon, app.kubernetes.io/component: rpcdaemon}
  ports:
  - {name: http-jsonrpc, port: 8545}
