# Like the pods of a ChainNodeSet (cosmopilot). Family CometBFT, client nibid, role FullNode or, by the label validator, Validator; rpc 26657, REST lcd 1317.
# Bare pods, each owned by its own ChainNode, with the chain id as a label. The operator restarts and upgrades them itself (label upgrading).
apiVersion: v1
kind: Pod
metadata:
  name: nibiru-fullnodes-0
  labels: {node-id: '0000000000000000000000000000000000000001', chain-id: cataclysm-1, validator: 'false', upgrading: 'false', nodeset: nibiru, group: fullnodes}
  annotations:
    test/simulates: full-nodes
    test/port: '26657'
  ownerReferences:
  - {apiVersion: cosmopilot.voluzi.com/v1, kind: ChainNode, name: nibiru-fullnodes-0, uid: c7fea721-b95c-55e2-b115-31e28c1f0ed4, controller: true}
spec:
  restartPolicy: Never
  initContainers:
  - {name: node-utils, image: registry.example.org/voluzi/node-utils, restartPolicy: Always, ports: [{containerPort: 8000}]}
  containers:
  - name: nibid
    image: registry.example.org/nibiruchain/nibiru:2
    args: [start]
    ports:
    - {name: p2p, containerPort: 26656}
    - {name: rpc, containerPort: 26657}
    - {name: lcd, containerPort: 1317}
    - {name: grpc, containerPort: 9090}
    - {name: privvalidator, containerPort: 26659}
    - {name: prometheus, containerPort: 26660}
    livenessProbe: {httpGet: {port: 26657, path: /health}}
    readinessProbe: {httpGet: {port: 8000, path: /ready}}
---
apiVersion: v1
kind: Pod
metadata:
  name: nibiru-fullnodes-1
  labels: {node-id: '0000000000000000000000000000000000000002', chain-id: cataclysm-1, validator: 'false', upgrading: 'false', nodeset: nibiru, group: fullnodes}
  annotations:
    test/simulates: full-nodes
    test/port: '26657'
  ownerReferences:
  - {apiVersion: cosmopilot.voluzi.com/v1, kind: ChainNode, name: nibiru-fullnodes-1, uid: 3f97975a-9c9a-5311-9b73-5382098d8bce, controller: true}
spec:
  restartPolicy: Never
  initContainers:
  - {name: node-utils, image: registry.example.org/voluzi/node-utils, restartPolicy: Always, ports: [{containerPort: 8000}]}
  containers:
  - name: nibid
    image: registry.example.org/nibiruchain/nibiru:2
    args: [start]
    ports:
    - {name: p2p, containerPort: 26656}
    - {name: rpc, containerPort: 26657}
    - {name: lcd, containerPort: 1317}
    - {name: grpc, containerPort: 9090}
    - {name: privvalidator, containerPort: 26659}
    - {name: prometheus, containerPort: 26660}
    livenessProbe: {httpGet: {port: 26657, path: /health}}
    readinessProbe: {httpGet: {port: 8000, path: /ready}}
---
apiVersion: v1
kind: Pod
metadata:
  name: nibiru-validator
  labels: {node-id: '0000000000000000000000000000000000000003', chain-id: cataclysm-1, validator: 'true', upgrading: 'false', nodeset: nibiru, group: validator}
  annotations:
    test/simulates: validators
    test/port: '26657'
  ownerReferences:
  - {apiVersion: cosmopilot.voluzi.com/v1, kind: ChainNode, name: nibiru-validator, uid: 6cc32cea-8ff0-5e7f-90e7-d32d9557918b, controller: true}
spec:
  restartPolicy: Never
  initContainers:
  - {name: node-utils, image: registry.example.org/voluzi/node-utils, restartPolicy: Always, ports: [{containerPort: 8000}]}
  containers:
  - name: nibid
    image: registry.example.org/nibiruchain/nibiru:2
    args: [start]
    ports:
    - {name: p2p, containerPort: 26656}
    - {name: rpc, containerPort: 26657}
    - {name: lcd, containerPort: 1317}
    - {name: grpc, containerPort: 9090}
    - {name: privvalidator, containerPort: 26659}
    - {name: prometheus, containerPort: 26660}
    livenessProbe: {httpGet: {port: 26657, path: /health}}
    readinessProbe: {httpGet: {port: 8000, path: /ready}}
---
apiVersion: v1
kind: Service
metadata: {name: nibiru-fullnodes}
spec:
  selector: {nodeset: nibiru, group: fullnodes}
  ports:
  - {name: rpc, port: 26657}
