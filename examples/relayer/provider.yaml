# An outside provider as a pod with the ports of a node. Replace the host names and the key; Mainstay reads neither.
# The configuration passes `haproxy -c` of version 2.6.
apiVersion: v1
kind: Secret
metadata: {name: hub-provider, namespace: cosmos}
stringData:
  haproxy.cfg: |
    defaults
      mode http
      timeout connect 5s
      timeout client 2m
      timeout server 2m
      timeout tunnel 1h
      http-reuse safe
      default-server ssl verify required ca-file @system-ca resolvers cluster init-addr none
    resolvers cluster
      parse-resolv-conf
    listen rpc
      bind :26657
      http-request set-header Host rpc.provider.example
      http-request set-header Authorization "Bearer KEY"
      server provider rpc.provider.example:443 sni str(rpc.provider.example) alpn http/1.1
    listen grpc
      bind :9090 proto h2
      http-request set-header Host grpc.provider.example
      http-request set-header Authorization "Bearer KEY"
      server provider grpc.provider.example:443 sni str(grpc.provider.example) alpn h2
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: hub-provider, namespace: cosmos}
spec:
  selector: {matchLabels: {app: hub-provider}}
  template:
    metadata: {labels: {app: hub-provider, upstream: cosmoshub}}
    spec:
      containers:
      - name: proxy
        image: haproxy:3.4
        ports: [{name: rpc, containerPort: 26657}, {name: grpc, containerPort: 9090}]
        readinessProbe: {tcpSocket: {port: rpc}}
        volumeMounts: [{name: config, mountPath: /usr/local/etc/haproxy, readOnly: true}]
      volumes: [{name: config, secret: {secretName: hub-provider}}]
---
# Every client of the pod uses your key, so only its own namespace and Mainstay may.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: hub-provider, namespace: cosmos}
spec:
  podSelector: {matchLabels: {app: hub-provider}}
  ingress:
  - from:
    - podSelector: {}
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: mainstay-system}}
