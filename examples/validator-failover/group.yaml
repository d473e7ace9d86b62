# The key. No member signs before `mainstay adopt`.
apiVersion: mainstay.dev/v1alpha1
kind: SigningIdentity
metadata:
  name: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  annotations:
    argocd.argoproj.io/sync-options: "Prune=false"
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec: {network: demo, group: val, namespace: validator, window: 20}
---
# All that a signer may do.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: validator.val.signer}
rules:
- apiGroups: [mainstay.dev]
  resourceNames: [demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a]
  resources: [signingidentities]
  verbs: [get]
- apiGroups: [mainstay.dev]
  resourceNames: [demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a]
  resources: [signingidentities/status]
  verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: validator.val.signer}
roleRef: {name: validator.val.signer, apiGroup: rbac.authorization.k8s.io, kind: ClusterRole}
subjects:
- {name: val-a, kind: ServiceAccount, namespace: validator}
- {name: val-b, kind: ServiceAccount, namespace: validator}
---
# It keeps the former validator from starting again, so only a person deletes it.
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata:
  name: val
  annotations:
    argocd.argoproj.io/sync-options: "Prune=false"
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
    mainstay.dev/replaces: statefulset/val
  namespace: validator
spec:
  network: demo
  automatic: true
  handover: {gate: {}}
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: val-a}, {name: b, statefulSet: val-b}]
  notify: [oncall]
---
# A fault costs a failover and a restart. Only those that do not help count against the budget.
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: val-members, namespace: validator}
spec:
  network: demo
  mode: Enforce
  notify: [oncall]
  remediation:
    failover: {first: true, group: val}
    page: {}
    restart: {}
    resync: {discardHistory: true, from: [{prepare: reset}]}
    rollout: {}
    upgrade: {}
  role: Validator
  selector: {matchLabels: {mainstay.dev/signer: val}}
  telemetry: [{name: rpc, cometbft: {port: 26657}}]
  volume: home
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: val-members, namespace: validator}
spec: {maxUnavailable: 1, selector: {matchLabels: {mainstay.dev/signer: val}}, unhealthyPodEvictionPolicy: AlwaysAllow}
---
apiVersion: v1
kind: Service
metadata: {name: val-members, namespace: validator}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {mainstay.dev/signer: val}}
---
# Others must not see which member signs.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: val-members, namespace: validator}
spec:
  ingress:
  - from:
    - {podSelector: {matchLabels: {mainstay.dev/signer: val}}}
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: mainstay-system}}
      podSelector: {matchLabels: {app.kubernetes.io/name: mainstay}}
  - {ports: [{port: 26656, protocol: TCP}]}
  podSelector: {matchLabels: {mainstay.dev/signer: val}}
  policyTypes: [Ingress]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: val-a, namespace: validator}
automountServiceAccountToken: false
---
# Mainstay rolls out a change: the standby first, then a switch. Never restore mainstay-state from a snapshot.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: val-a, namespace: validator}
spec:
  replicas: 1
  selector: {matchLabels: {mainstay.dev/member: a, mainstay.dev/signer: val}}
  serviceName: val-members
  template:
    metadata: {labels: {mainstay.dev/member: a, mainstay.dev/signer: val}}
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector: {matchLabels: {mainstay.dev/signer: val}}
              topologyKey: topology.kubernetes.io/zone
            weight: 100
          requiredDuringSchedulingIgnoredDuringExecution:
          - {labelSelector: {matchLabels: {mainstay.dev/signer: val}}, topologyKey: kubernetes.io/hostname}
      automountServiceAccountToken: false
      containers:
      - name: node
        image: "cometbft/cometbft:v0.38.17"
        command: [cometbft]
        args:
        - node
        - "--home=/home/node"
        - "--proxy_app=persistent_kvstore"
        - "--rpc.laddr=tcp://0.0.0.0:26657"
        - "--priv_validator_laddr=unix:///mainstay/socket/privval.sock"
        - "--consensus.double_sign_check_height=0"
        ports: [{name: p2p, containerPort: 26656}, {name: rpc, containerPort: 26657}]
        volumeMounts: [{name: home, mountPath: "/home/node"}, {name: mainstay-socket, mountPath: "/mainstay/socket"}]
      initContainers:
      - name: mainstay-prepare
        image: "mainstay:0.5.0"
        args: [prepare, "--home=/home/node", "--reset=/home/node/data"]
        resources: {limits: {memory: "512Mi"}, requests: {cpu: 10m, memory: "32Mi"}}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          runAsUser: 65532
          seccompProfile: {type: RuntimeDefault}
        volumeMounts:
        - {name: home, mountPath: "/home/node"}
        - {name: mainstay-resync, mountPath: "/etc/mainstay-resync", readOnly: true}
      - name: home
        image: "cometbft/cometbft:v0.38.17"
        command: [sh, "-ec", "cometbft init --home=/home/node; cp /chain/* /home/node/config"]
        volumeMounts: [{name: home, mountPath: "/home/node"}, {name: chain, mountPath: "/chain"}]
      - name: signer
        image: "mainstay:0.5.0"
        args:
        - signer
        - "--identity=demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
        - "--member=a"
        - "--state=/mainstay/state"
        - "--listen=:9464"
        - "--key=/mainstay/key/priv_validator_key.json"
        - "--socket=/mainstay/socket/privval.sock"
        - "--rpc=http://127.0.0.1:26657"
        env:
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        ports: [{name: gate, containerPort: 9464}]
        resources: {limits: {memory: "512Mi"}, requests: {cpu: 10m, memory: "32Mi"}}
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          runAsUser: 65532
          seccompProfile: {type: RuntimeDefault}
        volumeMounts:
        - {name: mainstay-key, mountPath: "/mainstay/key", readOnly: true}
        - {name: mainstay-socket, mountPath: "/mainstay/socket"}
        - {name: mainstay-state, mountPath: "/mainstay/state"}
        - {name: mainstay-token, mountPath: "/var/run/secrets/kubernetes.io/serviceaccount", readOnly: true}
      securityContext: {fsGroup: 65532, runAsUser: 65532}
      serviceAccountName: val-a
      terminationGracePeriodSeconds: 120
      volumes:
      - {name: chain, configMap: {name: chain}}
      - {name: mainstay-socket, emptyDir: {medium: Memory, sizeLimit: "1Mi"}}
      - name: mainstay-key
        secret:
          defaultMode: 288
          items: [{key: priv_validator_key.json, path: priv_validator_key.json}]
          secretName: val-key
      - {name: mainstay-resync, configMap: {name: mainstay-resync, optional: true}}
      - name: mainstay-token
        projected:
          sources:
          - {serviceAccountToken: {expirationSeconds: 3600, path: token}}
          - {configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}}
          - {downwardAPI: {items: [{fieldRef: {fieldPath: metadata.namespace}, path: namespace}]}}
  updateStrategy: {type: OnDelete}
  volumeClaimTemplates:
  - {metadata: {name: home}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: "200Gi"}}}}
  - {metadata: {name: mainstay-state}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: "1Gi"}}}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: val-b, namespace: validator}
automountServiceAccountToken: false
---
# Mainstay rolls out a change: the standby first, then a switch. Never restore mainstay-state from a snapshot.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: val-b, namespace: validator}
spec:
  replicas: 1
  selector: {matchLabels: {mainstay.dev/member: b, mainstay.dev/signer: val}}
  serviceName: val-members
  template:
    metadata: {labels: {mainstay.dev/member: b, mainstay.dev/signer: val}}
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector: {matchLabels: {mainstay.dev/signer: val}}
              topologyKey: topology.kubernetes.io/zone
            weight: 100
          requiredDuringSchedulingIgnoredDuringExecution:
          - {labelSelector: {matchLabels: {mainstay.dev/signer: val}}, topologyKey: kubernetes.io/hostname}
      automountServiceAccountToken: false
      containers:
      - name: node
        image: "cometbft/cometbft:v0.38.17"
        command: [cometbft]
        args:
        - node
        - "--home=/home/node"
        - "--proxy_app=persistent_kvstore"
        - "--rpc.laddr=tcp://0.0.0.0:26657"
        - "--priv_validator_laddr=unix:///mainstay/socket/privval.sock"
        - "--consensus.double_sign_check_height=0"
        ports: [{name: p2p, containerPort: 26656}, {name: rpc, containerPort: 26657}]
        volumeMounts: [{name: home, mountPath: "/home/node"}, {name: mainstay-socket, mountPath: "/mainstay/socket"}]
      initContainers:
      - name: mainstay-prepare
        image: "mainstay:0.5.0"
        args: [prepare, "--home=/home/node", "--reset=/home/node/data"]
        resources: {limits: {memory: "512Mi"}, requests: {cpu: 10m, memory: "32Mi"}}
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          runAsUser: 65532
          seccompProfile: {type: RuntimeDefault}
        volumeMounts:
        - {name: home, mountPath: "/home/node"}
        - {name: mainstay-resync, mountPath: "/etc/mainstay-resync", readOnly: true}
      - name: home
        image: "cometbft/cometbft:v0.38.17"
        command: [sh, "-ec", "cometbft init --home=/home/node; cp /chain/* /home/node/config"]
        volumeMounts: [{name: home, mountPath: "/home/node"}, {name: chain, mountPath: "/chain"}]
      - name: signer
        image: "mainstay:0.5.0"
        args:
        - signer
        - "--identity=demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
        - "--member=b"
        - "--state=/mainstay/state"
        - "--listen=:9464"
        - "--key=/mainstay/key/priv_validator_key.json"
        - "--socket=/mainstay/socket/privval.sock"
        - "--rpc=http://127.0.0.1:26657"
        env:
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        ports: [{name: gate, containerPort: 9464}]
        resources: {limits: {memory: "512Mi"}, requests: {cpu: 10m, memory: "32Mi"}}
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities: {drop: [ALL]}
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          runAsUser: 65532
          seccompProfile: {type: RuntimeDefault}
        volumeMounts:
        - {name: mainstay-key, mountPath: "/mainstay/key", readOnly: true}
        - {name: mainstay-socket, mountPath: "/mainstay/socket"}
        - {name: mainstay-state, mountPath: "/mainstay/state"}
        - {name: mainstay-token, mountPath: "/var/run/secrets/kubernetes.io/serviceaccount", readOnly: true}
      securityContext: {fsGroup: 65532, runAsUser: 65532}
      serviceAccountName: val-b
      terminationGracePeriodSeconds: 120
      volumes:
      - {name: chain, configMap: {name: chain}}
      - {name: mainstay-socket, emptyDir: {medium: Memory, sizeLimit: "1Mi"}}
      - name: mainstay-key
        secret:
          defaultMode: 288
          items: [{key: priv_validator_key.json, path: priv_validator_key.json}]
          secretName: val-key
      - {name: mainstay-resync, configMap: {name: mainstay-resync, optional: true}}
      - name: mainstay-token
        projected:
          sources:
          - {serviceAccountToken: {expirationSeconds: 3600, path: token}}
          - {configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}}
          - {downwardAPI: {items: [{fieldRef: {fieldPath: metadata.namespace}, path: namespace}]}}
  updateStrategy: {type: OnDelete}
  volumeClaimTemplates:
  - {metadata: {name: home}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: "200Gi"}}}}
  - {metadata: {name: mainstay-state}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: "1Gi"}}}}
