# Like the lighthouse chart of ethpandaops in validator mode. Family EthereumConsensus, Lighthouse validator client, role Validator; only metrics (5054).
# Image and name label equal those of a beacon node: only the subcommand and the missing Beacon API tell them apart. It has no head.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: vc-lighthouse}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: lighthouse, app.kubernetes.io/instance: vc}
  template:
    metadata:
      labels: {app.kubernetes.io/name: lighthouse, app.kubernetes.io/instance: vc}
      annotations:
        test/simulates: lighthouse-validator
        test/port: '5054'
    spec:
      terminationGracePeriodSeconds: 300
      initContainers:
      - {name: init-chown-data, image: busybox}
      containers:
      - name: lighthouse
        image: sigp/lighthouse:latest
        ports:
        - {name: metrics, containerPort: 5054}
        livenessProbe: {tcpSocket: {port: metrics}}
        readinessProbe: {tcpSocket: {port: metrics}}
        command: [sh, -ac, 'exec lighthouse validator_client --datadir=/data --beacon-nodes=http://node-beacon:5052 --metrics --metrics-address=0.0.0.0 --metrics-port=5054']
        volumeMounts: [{name: storage, mountPath: /data}]
  volumeClaimTemplates:
  - {metadata: {name: storage}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
apiVersion: v1
kind: Service
metadata: {name: vc-lighthouse}
spec:
  selector: {app.kubernetes.io/name: lighthouse, app.kubernetes.io/instance: vc}
  ports:
  - {name: metrics, port: 5054}
