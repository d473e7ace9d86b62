apiVersion: apps/v1
kind: StatefulSet
metadata: {name: @member, namespace: @namespace, labels: {app: cometbft, role: gated}}
spec:
  replicas: 1
  serviceName: @member
  selector: {matchLabels: {app: cometbft, set: @member}}
  template:
    metadata: {labels: {app: cometbft, role: gated, set: @member}}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 10
      nodeSelector: {kubernetes.io/hostname: @node}
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: node
        image: @image
        imagePullPolicy: Never
        resources: {requests: {cpu: 10m}}
        command:
        - sh
        - -c
        - >-
          rm -f /gate/privval.sock && exec @start
          --priv_validator_laddr=unix:///gate/privval.sock
        ports: [{name: rpc, containerPort: 26657}, {name: p2p, containerPort: 26656}, {name: rest, containerPort: 1317}]
        readinessProbe: {tcpSocket: {port: rpc}, periodSeconds: 2}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts: [{name: home, mountPath: /home/node}, {name: tmp, mountPath: /tmp}, {name: state, mountPath: /gate}]
      volumes:
      - {name: tmp, emptyDir: {}}
      - {name: home, hostPath: {path: @home, type: Directory}}
      - {name: state, hostPath: {path: @state, type: Directory}}
