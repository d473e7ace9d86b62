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
    metadata:
      labels: {app: cometbft, role: gated, set: @member, mainstay.dev/signer: val}
      finalizers: [mainstay.dev/signer]
    spec:
      serviceAccountName: signer-@member
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      nodeSelector: {kubernetes.io/hostname: @node}
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}, fsGroup: 65532}
      containers:
      - name: node
        image: @image-mainstay
        imagePullPolicy: Never
        command: [mainstay, signer, --identity, @identity, --member, @member, --grace, "8",
                  --key-from, /secret/priv_validator_key.json, --key-to, /key/key.json, --]
        args: [sh, /script/sign.sh, sh, -c, "exec @start --log_level=consensus:debug,*:info"]
        env:
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: MEMBER, value: @member}
        - {name: CHAIN, value: @namespace}
        ports: [{name: rpc, containerPort: 26657}, {name: p2p, containerPort: 26656}, {name: rest, containerPort: 1317}]
        resources: {requests: {cpu: 10m, memory: 32Mi}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: secret, mountPath: /secret, readOnly: true}
        - {name: key, mountPath: /key}
        - {name: home, mountPath: /home/node}
        - {name: shared, mountPath: /shared}
        - {name: script, mountPath: /script, readOnly: true}
        - {name: tmp, mountPath: /tmp}
      volumes:
      - {name: secret, secret: {secretName: signer, defaultMode: 0440}}
      - {name: key, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
      - {name: tmp, emptyDir: {}}
      - {name: script, configMap: {name: scripts}}
      - {name: home, hostPath: {path: @home, type: Directory}}
      - {name: shared, hostPath: {path: @shared, type: Directory}}
