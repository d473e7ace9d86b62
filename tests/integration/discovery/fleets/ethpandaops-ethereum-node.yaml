# Like the ethereum-node chart of ethpandaops: geth (EthereumExecution, http-rpc 8545) and Lighthouse (EthereumConsensus, http-api 5052).
# Both role FullNode, in two StatefulSets whose name label is not the client. geth follows only while its own beacon node does.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: node-execution}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: execution, app.kubernetes.io/instance: node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: execution, app.kubernetes.io/instance: node}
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
metadata: {name: node-execution}
spec:
  selector: {app.kubernetes.io/name: execution, app.kubernetes.io/instance: node}
  ports:
  - {name: http-rpc, port: 8545}
  - {name: auth-rpc, port: 8551}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: node-beacon}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: beacon, app.kubernetes.io/instance: node}
  template:
    metadata:
      labels: {app.kubernetes.io/name: beacon, app.kubernetes.io/instance: node}
      annotations:
        test/simulates: lighthouse
        test/port: '5052'
    spec:
      terminationGracePeriodSeconds: 300
      initContainers:
      - {name: init-chown-data, image: busybox}
      containers:
      - name: lighthouse
        image: sigp/lighthouse:latest
        ports:
        - {name: p2p-tcp, containerPort: 9000}
        - {name: http-api, containerPort: 5052}
        - {name: metrics, containerPort: 5054}
        livenessProbe: {tcpSocket: {port: http-api}}
        readinessProbe: {tcpSocket: {port: http-api}}
        command: [sh, -ac, 'exec lighthouse beacon_node --http --http-address=0.0.0.0 --http-port=5052 --execution-endpoint=http://node-execution:8551']
---
apiVersion: v1
kind: Service
metadata: {name: node-beacon}
spec:
  selector: {app.kubernetes.io/name: beacon, app.kubernetes.io/instance: node}
  ports:
  - {name: http-api, port: 5052}
