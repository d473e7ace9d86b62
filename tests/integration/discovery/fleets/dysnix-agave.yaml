# Like the agave chart of dysnix. Family Solana, client Agave, role FullNode (Validator with a vote account); RPC http (8899).
# hostNetwork is the default of the chart. The flags are in a script of a ConfigMap.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: agave}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: agave, app.kubernetes.io/instance: sol}
  template:
    metadata:
      labels: {app.kubernetes.io/name: agave, app.kubernetes.io/instance: sol}
      annotations:
        test/simulates: agave
        test/port: '8899'
    spec:
      hostNetwork: true
      terminationGracePeriodSeconds: 120
      initContainers:
      - {name: sysctl, image: busybox}
      containers:
      - name: agave
        image: registry.example.org/dysnix/docker-agave:v4
        ports:
        - {name: http, containerPort: 8899}
        - {name: ws, containerPort: 8900}
        readinessProbe: {exec: {command: [sh, -c, check-block-age]}}
        startupProbe: {tcpSocket: {port: http}}
---
apiVersion: v1
kind: Service
metadata: {name: agave}
spec:
  selector: {app.kubernetes.io/name: agave, app.kubernetes.io/instance: sol}
  ports:
  - {name: http, port: 8899}
