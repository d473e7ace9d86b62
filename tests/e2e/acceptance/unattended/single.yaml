apiVersion: apps/v1
kind: StatefulSet
metadata: {name: single}
spec:
  serviceName: single
  selector: {matchLabels: {app: single}}
  template:
    metadata: {labels: {app: single}}
    spec:
      enableServiceLinks: false
      securityContext: {runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532}
      tolerations: [{key: mainstay.test/will-be-lost, operator: Exists}]
      initContainers:
      - name: home
        image: "@image"
        imagePullPolicy: Never
        command: [sh, -ec, "[ -f /home/node/config/genesis.json ] || wasmd init single --home=/home/node 2>/tmp/log; cp /chain/* /home/node/config"]
        volumeMounts: [{name: home, mountPath: /home/node}, {name: chain, mountPath: /chain}, {name: tmp, mountPath: /tmp}]
      containers:
      - name: node
        image: "@image"
        imagePullPolicy: Never
        command: [wasmd]
        args: [start, --home=/home/node]
        env: [{name: GOMAXPROCS, value: "1"}]
        ports: [{name: p2p, containerPort: 26656}, {name: rpc, containerPort: 26657}, {name: rest, containerPort: 1317}]
        volumeMounts:
        - {name: home, mountPath: /home/node}
        - {name: tmp, mountPath: /tmp}
        - {name: key, mountPath: /home/node/config/priv_validator_key.json, subPath: priv_validator_key.json}
      volumes: [{name: chain, configMap: {name: chain}}, {name: key, secret: {secretName: key}}, {name: tmp, emptyDir: {}}]
  volumeClaimTemplates:
  - metadata: {name: home}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
