# The members: the same pod twice, on two machines. A failover restarts no pod.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: val-a
  namespace: validator
spec:
  # A member is one pod; the standby is the other StatefulSet.
  replicas: 1
  serviceName: val
  # To update, delete the pod of the standby, fail over, then delete the other one.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: val, member: a}
  template:
    metadata:
      labels: {app: val, member: a, mainstay.dev/signer: val}
    spec:
      serviceAccountName: val-a
      # Only the signer gets the token.
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A node that is killed during its shutdown may lose its database.
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # The members must not fail together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {mainstay.dev/signer: val}}
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: topology.kubernetes.io/zone
              labelSelector: {matchLabels: {mainstay.dev/signer: val}}
      initContainers:
      # The signer accepts a key file only if no other user can read it, but the group of the volume can read files of a
      # Secret.
      - name: key
        image: registry.example.org/mainstay:0.2.0
        args: [copy-key, /secret/priv_validator_key.json, /key/priv_validator_key.json]
        volumeMounts:
        - {name: secret, mountPath: /secret, readOnly: true}
        - {name: key, mountPath: /key}
        resources: &small {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 64Mi}}
        securityContext: &closed
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
      # Creates the home folder on the first start. The node does not use the key that this generates.
      - name: home
        image: &node cometbft/cometbft:v0.38.17
        command: [sh, -ec]
        args:
        - |
          test -e /home/node/config/config.toml || cometbft init --home /home/node
          cp /genesis/genesis.json /home/node/config/genesis.json
        volumeMounts:
        - {name: home, mountPath: /home/node}
        - {name: genesis, mountPath: /genesis, readOnly: true}
        resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 256Mi}}
        securityContext: *closed
      # The remote signer starts before the node and stops after it. Only it has the key.
      - name: signer
        image: registry.example.org/mainstay:0.2.0
        restartPolicy: Always
        args:
        - signer
        - --identity=demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
        - --member=a
        - --key=/key/priv_validator_key.json
        - --state=/state
        - --socket=/gate/privval.sock
        env:
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        ports:
        - {name: gate, containerPort: 9464}
        volumeMounts:
        - {name: key, mountPath: /key, readOnly: true}
        - {name: state, mountPath: /state}
        - {name: gate, mountPath: /gate}
        - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        resources: *small
        securityContext: *closed
      containers:
      - name: node
        image: *node
        command: [sh, -ec]
        # The socket of a previous process would prevent the start.
        args:
        - |
          rm -f /gate/privval.sock
          exec cometbft node --home /home/node --proxy_app kvstore \
            --priv_validator_laddr unix:///gate/privval.sock --consensus.double_sign_check_height 0 \
            --rpc.laddr tcp://0.0.0.0:26657 --moniker val-a --p2p.persistent_peers "$PEERS"
        env:
        # ID@HOST:PORT of sentries or of other validators, separated by commas.
        - {name: PEERS, value: ""}
        ports:
        - {name: p2p, containerPort: 26656}
        - {name: rpc, containerPort: 26657}
        readinessProbe:
          httpGet: {path: /health, port: rpc}
          periodSeconds: 5
        volumeMounts:
        - {name: home, mountPath: /home/node}
        - {name: gate, mountPath: /gate}
        resources: {requests: {cpu: "1", memory: 2Gi}, limits: {memory: 4Gi}}
        securityContext: *closed
      volumes:
      - {name: secret, secret: {secretName: val-key}}
      - {name: key, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
      - {name: gate, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
      - {name: genesis, configMap: {name: genesis}}
      - name: token
        projected:
          sources:
          - serviceAccountToken: {path: token, expirationSeconds: 3600}
          - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
          - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
  volumeClaimTemplates:
  # The last signatures. Never restore this volume from a snapshot; if it is lost, no action is needed.
  - metadata: {name: state}
    spec:
      accessModes: [ReadWriteOncePod]
      resources: {requests: {storage: 1Gi}}
  - metadata: {name: home}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 200Gi}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: val-b
  namespace: validator
spec:
  # A member is one pod; the standby is the other StatefulSet.
  replicas: 1
  serviceName: val
  # To update, delete the pod of the standby, fail over, then delete the other one.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: val, member: b}
  template:
    metadata:
      labels: {app: val, member: b, mainstay.dev/signer: val}
    spec:
      serviceAccountName: val-b
      # Only the signer gets the token.
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A node that is killed during its shutdown may lose its database.
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # The members must not fail together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {mainstay.dev/signer: val}}
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: topology.kubernetes.io/zone
              labelSelector: {matchLabels: {mainstay.dev/signer: val}}
      initContainers:
      # The signer accepts a key file only if no other user can read it, but the group of the volume can read files of a
      # Secret.
      - name: key
        image: registry.example.org/mainstay:0.2.0
        args: [copy-key, /secret/priv_validator_key.json, /key/priv_validator_key.json]
        volumeMounts:
        - {name: secret, mountPath: /secret, readOnly: true}
        - {name: key, mountPath: /key}
        resources: &small {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 64Mi}}
        securityContext: &closed
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
      # Creates the home folder on the first start. The node does not use the key that this generates.
      - name: home
        image: &node cometbft/cometbft:v0.38.17
        command: [sh, -ec]
        args:
        - |
          test -e /home/node/config/config.toml || cometbft init --home /home/node
          cp /genesis/genesis.json /home/node/config/genesis.json
        volumeMounts:
        - {name: home, mountPath: /home/node}
        - {name: genesis, mountPath: /genesis, readOnly: true}
        resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 256Mi}}
        securityContext: *closed
      # The remote signer starts before the node and stops after it. Only it has the key.
      - name: signer
        image: registry.example.org/mainstay:0.2.0
        restartPolicy: Always
        args:
        - signer
        - --identity=demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
        - --member=b
        - --key=/key/priv_validator_key.json
        - --state=/state
        - --socket=/gate/privval.sock
        env:
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        ports:
        - {name: gate, containerPort: 9464}
        volumeMounts:
        - {name: key, mountPath: /key, readOnly: true}
        - {name: state, mountPath: /state}
        - {name: gate, mountPath: /gate}
        - {name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
        resources: *small
        securityContext: *closed
      containers:
      - name: node
        image: *node
        command: [sh, -ec]
        # The socket of a previous process would prevent the start.
        args:
        - |
          rm -f /gate/privval.sock
          exec cometbft node --home /home/node --proxy_app kvstore \
            --priv_validator_laddr unix:///gate/privval.sock --consensus.double_sign_check_height 0 \
            --rpc.laddr tcp://0.0.0.0:26657 --moniker val-b --p2p.persistent_peers "$PEERS"
        env:
        # ID@HOST:PORT of sentries or of other validators, separated by commas.
        - {name: PEERS, value: ""}
        ports:
        - {name: p2p, containerPort: 26656}
        - {name: rpc, containerPort: 26657}
        readinessProbe:
          httpGet: {path: /health, port: rpc}
          periodSeconds: 5
        volumeMounts:
        - {name: home, mountPath: /home/node}
        - {name: gate, mountPath: /gate}
        resources: {requests: {cpu: "1", memory: 2Gi}, limits: {memory: 4Gi}}
        securityContext: *closed
      volumes:
      - {name: secret, secret: {secretName: val-key}}
      - {name: key, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
      - {name: gate, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
      - {name: genesis, configMap: {name: genesis}}
      - name: token
        projected:
          sources:
          - serviceAccountToken: {path: token, expirationSeconds: 3600}
          - configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}
          - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
  volumeClaimTemplates:
  # The last signatures. Never restore this volume from a snapshot; if it is lost, no action is needed.
  - metadata: {name: state}
    spec:
      accessModes: [ReadWriteOncePod]
      resources: {requests: {storage: 1Gi}}
  - metadata: {name: home}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 200Gi}}
