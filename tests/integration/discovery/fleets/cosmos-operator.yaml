# Like the pods of a CosmosFullNode (strangelove cosmos-operator). Family CometBFT, client gaiad, role FullNode (Sentry by the type label); rpc 26657, api 1317, prometheus 26660.
# Bare pods with stable names and one owner. The RPC Service selects by name only; no readiness gate can be set. The last init container may run for hours.
apiVersion: v1
kind: Pod
metadata:
  name: hub-0
  labels: {app.kubernetes.io/name: hub, app.kubernetes.io/component: CosmosFullNode, app.kubernetes.io/created-by: cosmos-operator, cosmos.strange.love/network: mainnet,
    cosmos.strange.love/type: FullNode, app.kubernetes.io/instance: hub-0}
  annotations:
    test/simulates: full-nodes
    test/port: '26657'
  ownerReferences:
  - {apiVersion: cosmos.strange.love/v1, kind: CosmosFullNode, name: hub, uid: 6620fd3e-bdff-504f-849d-d63899dd35e1, controller: true}
spec:
  terminationGracePeriodSeconds: 30
  initContainers:
  - {name: chain-init, image: busybox}
  - {name: snapshot-restore, image: busybox}
  containers:
  - name: node
    image: registry.example.org/strangelove-ventures/heighliner/gaia:v25
    args: [gaiad, start]
    ports:
    - {name: api, containerPort: 1317}
    - {name: grpc, containerPort: 9090}
    - {name: prometheus, containerPort: 26660}
    - {name: p2p, containerPort: 26656}
    - {name: rpc, containerPort: 26657}
    readinessProbe: {httpGet: {port: 26657, path: /health}}
  - name: healthcheck
    image: registry.example.org/strangelove-ventures/cosmos-operator:latest
    ports:
    - {containerPort: 1251}
    readinessProbe: {httpGet: {port: 1251, path: /}}
---
apiVersion: v1
kind: Pod
metadata:
  name: hub-1
  labels: {app.kubernetes.io/name: hub, app.kubernetes.io/component: CosmosFullNode, app.kubernetes.io/created-by: cosmos-operator, cosmos.strange.love/network: mainnet,
    cosmos.strange.love/type: FullNode, app.kubernetes.io/instance: hub-1}
  annotations:
    test/simulates: full-nodes
    test/port: '26657'
  ownerReferences:
  - {apiVersion: cosmos.strange.love/v1, kind: CosmosFullNode, name: hub, uid: 6620fd3e-bdff-504f-849d-d63899dd35e1, controller: true}
spec:
  terminationGracePeriodSeconds: 30
  initContainers:
  - {name: chain-init, image: busybox}
  - {name: snapshot-restore, image: busybox}
  containers:
  - name: node
    image: registry.example.org/strangelove-ventures/heighliner/gaia:v25
    args: [gaiad, start]
    ports:
    - {name: api, containerPort: 1317}
    - {name: grpc, containerPort: 9090}
    - {name: prometheus, containerPort: 26660}
    - {name: p2p, containerPort: 26656}
    - {name: rpc, containerPort: 26657}
    readinessProbe: {httpGet: {port: 26657, path: /health}}
  - name: healthcheck
    image: registry.example.org/strangelove-ventures/cosmos-operator:latest
    ports:
    - {containerPort: 1251}
    readinessProbe: {httpGet: {port: 1251, path: /}}
---
apiVersion: v1
kind: Pod
metadata:
  name: hub-2
  labels: {app.kubernetes.io/name: hub, app.kubernetes.io/component: CosmosFullNode, app.kubernetes.io/created-by: cosmos-operator, cosmos.strange.love/network: mainnet,
    cosmos.strange.love/type: FullNode, app.kubernetes.io/instance: hub-2}
  annotations:
    test/simulates: full-nodes
    test/port: '26657'
  ownerReferences:
  - {apiVersion: cosmos.strange.love/v1, kind: CosmosFullNode, name: hub, uid: 6620fd3e-bdff-504f-849d-d63899dd35e1, controller: true}
spec:
  terminationGracePeriodSeconds: 30
  initContainers:
  - {name: chain-init, image: busybox}
  - {name: snapshot-restore, image: busybox}
  containers:
  - name: node
    image: registry.example.org/strangelove-ventures/heighliner/gaia:v25
    args: [gaiad, start]
    ports:
    - {name: api, containerPort: 1317}
    - {name: grpc, containerPort: 9090}
    - {name: prometheus, containerPort: 26660}
    - {name: p2p, containerPort: 26656}
    - {name: rpc, containerPort: 26657}
    readinessProbe: {httpGet: {port: 26657, path: /health}}
  - name: healthcheck
    image: registry.example.org/strangelove-ventures/cosmos-operator:latest
    ports:
    - {containerPort: 1251}
    readinessProbe: {httpGet: {port: 1251, path: /}}
---
apiVersion: v1
kind: Service
metadata: {name: hub-rpc}
spec:
  selector: {app.kubernetes.io/name: hub}
  ports:
  - {name: rpc, port: 26657}
  - {name: api, port: 1317}
