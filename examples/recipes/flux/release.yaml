apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: mainstay, namespace: flux-system}
spec:
  interval: 1h
  url: https://git.example.org/mainstay.git
  ref: {tag: v0.5.0}    # the tag that your image is built from
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: mainstay, namespace: flux-system}
spec:
  interval: 10m
  releaseName: mainstay    # or Flux puts the namespace before it
  targetNamespace: mainstay-system
  storageNamespace: mainstay-system
  install: {createNamespace: true}
  chart:
    spec:
      chart: charts/mainstay
      sourceRef: {kind: GitRepository, name: mainstay}
  driftDetection:
    mode: enabled
    ignore:
    # The emergency stop, what Mainstay has learned, and its active alerts.
    - paths: [/metadata/annotations, /data, /binaryData]
      target: {kind: ConfigMap, labelSelector: "app.kubernetes.io/component in (stop, learned, alerts)"}
  values:
    image: {repository: registry.example.org/mainstay}
---
# Your Networks and policies.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: chains, namespace: flux-system}
spec:
  interval: 10m
  retryInterval: 1m    # until Mainstay's definitions are installed
  sourceRef: {kind: GitRepository, name: flux-system}
  path: ./chains
  prune: true
  wait: true
  healthCheckExprs:
  - apiVersion: mainstay.dev/v1alpha1
    kind: Network
    current: >-
      status.observedGeneration == metadata.generation &&
      status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  - apiVersion: mainstay.dev/v1alpha1
    kind: NodeHealthPolicy
    current: >-
      status.observedGeneration == metadata.generation &&
      status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
