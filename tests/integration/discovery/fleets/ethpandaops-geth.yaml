# Like the geth chart of ethpandaops. Family EthereumExecution, client geth, role FullNode; RPC http-rpc (8545), metrics 6060.
# auth-rpc (8551) needs a JWT and is not the RPC. Values can add pod labels, but no Service selector and no readiness gate.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: geth}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: geth, app.kubernetes.io/instance: geth}
  template:
    metadata:
      labels: {app.kubernetes.io/name: geth, app.kubernetes.io/instance: geth}
      annotations:
        test/simulates: geth
        test/port: '8545'
    spec:
      terminationGracePeriodSeconds: 300
      initContainers:
      - {name: init-chown-data, image: busybox}
      containers:
      - name: geth
        image: ethereum/client-go:stable
        ports:
        - {name: p2p-tcp, containerPort: 30303}
        - {name: http-rpc, containerPort: 8545}
        - {name: auth-rpc, containerPort: 8551}
        - {name: metrics, containerPort: 6060}
        livenessProbe: {tcpSocket: {port: http-rpc}}
        readinessProbe: {tcpSocket: {port: http-rpc}}
        command: [sh, -ac, exec geth --http --http.addr=0.0.0.0 --http.port=8545 --authrpc.port=8551 --metrics --metrics.port=6060]
---
apiVersion: v1
kind: Service
metadata: {name: geth}
spec:
  selector: {app.kubernetes.io/name: geth, app.kubernetes.io/instance: geth}
  ports:
  - {name: http-rpc, port: 8545}
---
apiVersion: v1
kind: Service
metadata: {name: geth-headless}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: geth, app.kubernetes.io/instance: geth}
  ports:
  - {name: http-rpc, port: 8545}
