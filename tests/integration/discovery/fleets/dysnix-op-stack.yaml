# Like the op-geth and op-node charts of dysnix. op-geth: EthereumExecution, chain 10, FullNode, RPC http (8545); podStatusLabels put the rotation label into pods and Service.
# op-node: no family; rpc 9545 answers optimism_syncStatus and no eth_ method. op-geth follows only while op-node does.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: op-geth}
spec:
  replicas: 3
  selector:
    matchLabels: {app.kubernetes.io/name: op-geth, app.kubernetes.io/instance: op}
  template:
    metadata:
      labels: {app.kubernetes.io/name: op-geth, app.kubernetes.io/instance: op, mainstay.dev/in-rotation: 'true'}
      annotations:
        test/simulates: geth
        test/port: '8545'
    spec:
      terminationGracePeriodSeconds: 300
      containers:
      - name: op-geth
        image: registry.example.org/oplabs/op-geth:v1
        ports:
        - {name: http, containerPort: 8545}
        - {name: authrpc, containerPort: 8551}
        - {name: p2p-tcp, containerPort: 30303}
        command: [sh, -ac, 'exec op-geth --http --http.addr=0.0.0.0 --http.port=8545 --http.api=eth,net,web3']
---
apiVersion: v1
kind: Service
metadata: {name: op-geth-rpc}
spec:
  selector: {app.kubernetes.io/name: op-geth, app.kubernetes.io/instance: op, mainstay.dev/in-rotation: 'true'}
  ports:
  - {name: http, port: 8545}
---
apiVersion: v1
kind: Service
metadata: {name: op-geth-authrpc}
spec:
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: op-geth, app.kubernetes.io/instance: op}
  ports:
  - {name: authrpc, port: 8551}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: op-node}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: op-node, app.kubernetes.io/instance: op}
  template:
    metadata:
      labels: {app.kubernetes.io/name: op-node, app.kubernetes.io/instance: op}
      annotations:
        test/simulates: op-node
        test/port: '9545'
    spec:
      terminationGracePeriodSeconds: 300
      containers:
      - name: op-node
        image: registry.example.org/oplabs/op-node:v1
        ports:
        - {name: rpc, containerPort: 9545}
        - {name: metrics, containerPort: 7300}
        - {name: p2p-tcp, containerPort: 9222}
        livenessProbe: {httpGet: {port: rpc, path: /healthz}}
        command: [sh, -ac, 'exec op-node --l2=http://op-geth-authrpc:8551 --rpc.addr=0.0.0.0 --rpc.port=9545']
---
apiVersion: v1
kind: Service
metadata: {name: op-node-rpc}
spec:
  selector: {app.kubernetes.io/name: op-node, app.kubernetes.io/instance: op}
  ports:
  - {name: rpc, port: 9545}
