apiVersion: v1
kind: ServiceAccount
metadata: {name: signer-@member, namespace: @namespace}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: @member, namespace: @namespace, labels: {app: cometbft, role: gated}}
spec:
  replicas: 1
  serviceName: @member
  selector: {matchLabels: {app: cometbft, set: @member}}
  template:
    metadata: {labels: {app: cometbft, role: gated, set: @member, mainstay.dev/signer: val}}
    spec:
      serviceAccountName: signer-@member
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      nodeSelector: {kubernetes.io/hostname: @node}
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}, fsGroup: 65532}
      initContainers:
      - name: key
        image: mainstay:dev
        imagePullPolicy: Never
        args: [copy-key, /secret/priv_validator_key.json, /key/priv_validator_key.json]
        securityContext: &restricted {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts: [{name: secret, mountPath: /secret, readOnly: true}, {name: key, mountPath: /key}]
      - name: gate
        image: mainstay:dev
        imagePullPolicy: Never
        restartPolicy: Always
        args: [signer, --identity=@identity, --member=@member, --key=/key/priv_validator_key.json, --state=/state]
        env:
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        securityContext: *restricted
        volumeMounts: [{name: key, mountPath: /key, readOnly: true}, {name: state, mountPath: /state}, {name: gate, mountPath: /gate}]
      containers:
      - name: node
        image: @image
        imagePullPolicy: Never
        command:
        - sh
        - -c
        - >-
          rm -f /gate/privval.sock && exec @start
          --priv_validator_laddr=unix:///gate/privval.sock
        ports: [{name: rpc, containerPort: 26657}, {name: p2p, containerPort: 26656}, {name: rest, containerPort: 1317}]
        readinessProbe: {tcpSocket: {port: rpc}, periodSeconds: 2}
        resources: {requests: {cpu: 10m, memory: 32Mi}}
        securityContext: *restricted
        volumeMounts: [{name: home, mountPath: /home/node}, {name: tmp, mountPath: /tmp}, {name: gate, mountPath: /gate}]
      volumes:
      - {name: secret, secret: {secretName: signer, defaultMode: 0440}}
      - {name: key, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
      - {name: gate, emptyDir: {sizeLimit: 1Mi}}
      - {name: tmp, emptyDir: {}}
      - {name: home, hostPath: {path: @home, type: Directory}}
      - {name: state, hostPath: {path: @state, type: Directory}}
