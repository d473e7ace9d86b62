# The members. Adapt the pod of member a: b takes it over by YAML anchors, which hold within one List.
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: val-a, namespace: validator}, automountServiceAccountToken: false}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: val-b, namespace: validator}, automountServiceAccountToken: false}
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: val-a, namespace: validator}
  spec: &set
    replicas: 1
    serviceName: val
    updateStrategy: {type: OnDelete}   # delete the standby's pod, fail over, then delete the other one
    selector: {matchLabels: {app: val, member: a}}
    template:
      metadata: {labels: {app: val, member: a, mainstay.dev/signer: val}}
      spec: &pod
        serviceAccountName: val-a
        automountServiceAccountToken: false   # only the signer gets the token
        enableServiceLinks: false
        terminationGracePeriodSeconds: 120   # a node that is killed during its shutdown may lose its database
        securityContext:
          runAsNonRoot: true
          runAsUser: 65532
          runAsGroup: 65532
          fsGroup: 65532
          fsGroupChangePolicy: OnRootMismatch
          seccompProfile: {type: RuntimeDefault}
        affinity:
          podAntiAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: &members {matchLabels: {mainstay.dev/signer: val}}}
            preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: *members}}
        initContainers:
        - name: key   # the signer refuses a key that its group can read, as in a mounted Secret
          image: &mainstay registry.example.org/mainstay:0.3.0
          args: [copy-key, /secret/priv_validator_key.json, /key/priv_validator_key.json]
          volumeMounts: [{name: secret, mountPath: /secret, readOnly: true}, {name: key, mountPath: /key}]
          resources: &small {requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 64Mi}}
          securityContext: &closed
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
        - name: home   # the node does not use the key that this generates
          image: &node cometbft/cometbft:v0.38.17
          command: [sh, -ec]
          args:
          - |
            test -e /home/node/config/config.toml || cometbft init --home /home/node
            cp /genesis/genesis.json /home/node/config/genesis.json
          volumeMounts: [{name: home, mountPath: /home/node}, {name: genesis, mountPath: /genesis, readOnly: true}]
          resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {memory: 256Mi}}
          securityContext: *closed
        - name: signer
          image: *mainstay
          restartPolicy: Always   # it starts before the node and stops after it
          args:
          - signer
          - --identity=demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
          - --member=$(MEMBER)
          - --key=/key/priv_validator_key.json
          - --state=/state
          - --socket=/gate/privval.sock
          env:
          - &member {name: MEMBER, valueFrom: {fieldRef: {fieldPath: "metadata.labels['member']"}}}
          - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
          - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          ports: [{name: gate, containerPort: 9464}]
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
          args:   # the socket of a previous process would prevent the start
          - |
            rm -f /gate/privval.sock
            exec cometbft node --home /home/node --proxy_app kvstore \
              --priv_validator_laddr unix:///gate/privval.sock --consensus.double_sign_check_height 0 \
              --rpc.laddr tcp://0.0.0.0:26657 --moniker "val-$MEMBER" --p2p.persistent_peers "$PEERS"
          env:
          - *member
          - {name: PEERS, value: ""}   # ID@HOST:PORT of sentries or of other validators, separated by commas
          ports: [{name: p2p, containerPort: 26656}, {name: rpc, containerPort: 26657}]
          readinessProbe: {httpGet: {path: /health, port: rpc}, periodSeconds: 5}
          volumeMounts: [{name: home, mountPath: /home/node}, {name: gate, mountPath: /gate}]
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
    - metadata: {name: state}   # the last signatures: never restore them from a snapshot; their loss needs no action
      spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 1Gi}}}
    - metadata: {name: home}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 200Gi}}}
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: val-b, namespace: validator}
  spec:
    <<: *set
    selector: {matchLabels: {app: val, member: b}}
    template:
      metadata: {labels: {app: val, member: b, mainstay.dev/signer: val}}
      spec:
        <<: *pod
        serviceAccountName: val-b
