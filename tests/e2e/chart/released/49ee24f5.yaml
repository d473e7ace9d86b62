# The defaults of the chart at 49ee24f5.
fullnameOverride: ""
namespaces: []
replicas: 2
shards: []
learnedConfigMaps: 1
image:
  repository: ""
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
config:
  sinks: {}
extraVolumes: []
extraVolumeMounts: []
extraEnv: []
podSecurityContext: {}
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
  serviceAccounts: []
  images: []
  secrets: []
  claims: []
standby:
  enabled: false
  workloads: []
containerRestart:
  enabled: false
logs:
  enabled: false
grow:
  enabled: false
  max: ""
memory:
  enabled: false
  max: ""
upgrade:
  enabled: false
  images: []
  sameRepository: false
  formerRepositories: []
move:
  enabled: false
resync:
  enabled: false
  snapshots:
    enabled: false
    claimPrefixes: []
    max: ""
failover:
  enabled: false
  nodeOff: false
  refuseUninstall: false
  site: ""
  arbiter: mainstay-arbiter
arbiter:
  sites: []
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
prometheusRule:
  enabled: false
  labels: {}
  runbooks: docs/alerts
grafana:
  enabled: false
  labels: {grafana_dashboard: "1"}
  annotations: {}
dashboard:
  enabled: false
  allowFrom: []
flowSchema:
  enabled: false
  priorityLevel: leader-election
