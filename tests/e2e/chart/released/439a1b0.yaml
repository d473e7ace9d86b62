# The defaults of the chart at 439a1b0.
fullnameOverride: ""
namespaces: []
replicas: 2
image:
  repository: mainstay
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
config:
  sinks: {}
extraVolumes: []
extraVolumeMounts: []
extraEnv: []
resources:
  requests:
    cpu: 50m
    memory: 64Mi
  limits:
    memory: 256Mi
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
crds:
  install: true
admission:
  enabled: true
jobs:
  enabled: false
failover:
  enabled: false
  nodeOff: false
rotation:
  readinessGate: false
retireOnUninstall: true
networkPolicy:
  enabled: true
  egressPorts: [443, 6443]
  extraEgress: []
podDisruptionBudget:
  enabled: true
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
flowSchema:
  enabled: false
  priorityLevel: leader-election
