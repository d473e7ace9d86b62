# A single validator, before `mainstay protect`. Its key is in the Secret val-key.
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: demo}
spec: {family: CometBFT, chainId: demo-1, blockTime: 6s, allowedNamespaces: [validator]}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: val, namespace: validator}
spec: {network: demo, role: Validator, selector: {matchLabels: {app: val}}, notify: [oncall]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: chain, namespace: validator}
data: {genesis.json: "{}", config.toml: ""}   # those of your chain, with its peers
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: val, namespace: validator}
spec:
  serviceName: val
  selector: {matchLabels: {app: val}}
  template:
    metadata: {labels: {app: val}}
    spec:
      securityContext: {runAsUser: 65532, fsGroup: 65532}
      initContainers:
      - name: home
        image: cometbft/cometbft:v0.38.17
        command: [sh, -ec, "cometbft init --home=/home/node; cp /chain/* /home/node/config"]
        volumeMounts: [{name: home, mountPath: /home/node}, {name: chain, mountPath: /chain}]
      containers:
      - name: node
        image: cometbft/cometbft:v0.38.17
        command: [cometbft]
        args: [node, --home=/home/node, --proxy_app=persistent_kvstore, "--rpc.laddr=tcp://0.0.0.0:26657"]
        ports: [{name: p2p, containerPort: 26656}, {name: rpc, containerPort: 26657}]
        volumeMounts:
        - {name: home, mountPath: /home/node}
        - {name: key, mountPath: /home/node/config/priv_validator_key.json, subPath: priv_validator_key.json}
      volumes: [{name: chain, configMap: {name: chain}}, {name: key, secret: {secretName: val-key}}]
  volumeClaimTemplates:
  - metadata: {name: home}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 200Gi}}}
