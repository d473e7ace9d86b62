# Like the reth chart of ethpandaops. Family EthereumExecution, client reth, role FullNode; RPC http-rpc (8545), metrics 9001.
# Its probes test only the peer-to-peer port, so a node with a dead RPC stays in its Service.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: reth}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: reth, app.kubernetes.io/instance: reth}
  template:
    metadata:
      labels: {app.kubernetes.io/name: reth, app.kubernetes.io/instance: reth}
      annotations:
        test/simulates: geth
        test/port: '8545'
    spec:
      terminationGracePeriodSeconds: 300
      initContainers:
      - {name: init-chown-data, image: busybox}
      containers:
      - name: reth
        image: registry.example.org/paradigmxyz/reth:latest
        ports:
        - {name: p2p-tcp, containerPort: 30303}
        - {name: http-rpc, containerPort: 8545}
        - {name: ws-rpc, containerPort: 8546}
        - {name: auth-rpc, containerPort: 8551}
        - {name: metrics, containerPort: 9001}
        livenessProbe: {tcpSocket: {port: p2p-tcp}}
        readinessProbe: {tcpSocket: {port: p2p-tcp}}
        command: [sh, -ac, 'exec reth node --http --http.addr=0.0.0.0 --http.port=8545 --metrics=0.0.0.0:9001']
---
apiVersion: v1
kind: Service
metadata: {name: reth}
spec:
  selector: {app.kubernetes.io/name: reth, app.kubernetes.io/instance: reth}
  ports:
  - {name: http-rpc, port: 8545}
---
apiVersion: v1
kind: Service
metadata: {name: reth-headless}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: reth, app.kubernetes.io/instance: reth}
  ports:
  - {name: http-rpc, port: 8545}
