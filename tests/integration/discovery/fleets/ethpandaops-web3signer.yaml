# Like the web3signer chart of ethpandaops. Family EthereumConsensus, client Web3Signer, role Signer; API http (9000), metrics 9001.
# Its settings are in a file. Port 9000 is also the peer-to-peer port of beacon nodes.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web3signer}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: web3signer, app.kubernetes.io/instance: signer}
  template:
    metadata:
      labels: {app.kubernetes.io/name: web3signer, app.kubernetes.io/instance: signer}
      annotations:
        test/simulates: web3signer
        test/port: '9000'
    spec:
      terminationGracePeriodSeconds: 300
      initContainers:
      - {name: init-chown-data, image: busybox}
      containers:
      - name: web3signer
        image: consensys/web3signer:latest
        ports:
        - {name: http, containerPort: 9000}
        - {name: metrics, containerPort: 9001}
        livenessProbe: {tcpSocket: {port: http}}
        readinessProbe: {tcpSocket: {port: http}}
---
apiVersion: v1
kind: Service
metadata: {name: web3signer}
spec:
  selector: {app.kubernetes.io/name: web3signer, app.kubernetes.io/instance: signer}
  ports:
  - {name: http, port: 9000}
---
apiVersion: v1
kind: Service
metadata: {name: web3signer-headless}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: web3signer, app.kubernetes.io/instance: signer}
  ports:
  - {name: http, port: 9000}
