# Like the teku chart of ethpandaops in validator mode. Family EthereumConsensus, Teku validator client, role Validator; metrics 8008.
# http-api (5051) is declared, but nothing listens there. The probes are on metrics here, as a user has to set them.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: vc-teku}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: teku, app.kubernetes.io/instance: vc}
  template:
    metadata:
      labels: {app.kubernetes.io/name: teku, app.kubernetes.io/instance: vc}
      annotations:
        test/simulates: teku-validator
        test/port: '8008'
    spec:
      terminationGracePeriodSeconds: 300
      initContainers:
      - {name: init-chown-data, image: busybox}
      containers:
      - name: teku
        image: consensys/teku:latest
        ports:
        - {name: http-api, containerPort: 5051}
        - {name: metrics, containerPort: 8008}
        livenessProbe: {tcpSocket: {port: metrics}}
        readinessProbe: {tcpSocket: {port: metrics}}
        command: [sh, -ac, exec teku validator-client --data-base-path=/data --metrics-enabled --metrics-interface=0.0.0.0 --metrics-port=8008]
        volumeMounts: [{name: storage, mountPath: /data}]
  volumeClaimTemplates:
  - {metadata: {name: storage}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
apiVersion: v1
kind: Service
metadata: {name: vc-teku}
spec:
  selector: {app.kubernetes.io/name: teku, app.kubernetes.io/instance: vc}
  ports:
  - {name: http-api, port: 5051}
  - {name: metrics, port: 8008}
