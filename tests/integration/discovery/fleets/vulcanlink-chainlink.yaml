# Like the chainlink chart of vulcanlink. Client Chainlink, role Oracle on an EthereumExecution network; API http (6688).
# Its RPC addresses are in its configuration. The probes fetch the web page, not /health.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: chainlink}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: chainlink, app.kubernetes.io/instance: chainlink}
  template:
    metadata:
      labels: {app.kubernetes.io/name: chainlink, app.kubernetes.io/instance: chainlink}
      annotations:
        test/simulates: chainlink
        test/port: '6688'
    spec:
      containers:
      - name: chainlink
        image: smartcontract/chainlink:2
        args: [node, start]
        ports:
        - {name: http, containerPort: 6688}
        - {name: listener, containerPort: 30668}
        livenessProbe: {httpGet: {port: http, path: /}}
        readinessProbe: {httpGet: {port: http, path: /}}
---
apiVersion: v1
kind: Service
metadata: {name: chainlink}
spec:
  selector: {app.kubernetes.io/name: chainlink, app.kubernetes.io/instance: chainlink}
  ports:
  - {name: http, port: 6688}
