# All values of the chart with their defaults. values.schema.json refuses any other name.

# Name of the installation's objects. Empty: the release name, with the suffix `-mainstay` if it does not contain `mainstay`.
fullnameOverride: ""

# Namespaces that Mainstay manages. Empty: all of them, by one ClusterRole; otherwise it has permissions on pods only in
# these namespaces, which must exist.
namespaces: []

# All replicas observe, and one of them, the leader, acts; another one takes over within seconds. Before the leader acts on a
# node that does not respond, it asks the other replicas whether they can reach it. 0: Mainstay does not run.
replicas: 2

# For more pods than one process can poll: each name adds `replicas` replicas with a lease of their own, which manage the
# Networks with the label mainstay.dev/shard: NAME (docs/scale.md).
shards: []

# ConfigMaps that keep what forecasts and anomaly detection have learned across restarts: one for each 200 pods is enough.
# 0: it is kept in memory only.
learnedConfigMaps: 1

image:
  # The image, in a registry that the cluster can pull from, such as registry.example.org/mainstay. The packaged chart of a
  # release names that release's. Empty: the image `mainstay`, which has to be on the nodes; no registry has it.
  repository: ""
  # Empty: the chart's appVersion.
  tag: ""
  # `sha256:…`; takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent

# Names of pull secrets in the release namespace: [{name: …}].
imagePullSecrets: []

# The operator's configuration file, which the operator validates at its start. A change restarts the replicas one at a time.
# It is stored in a ConfigMap, so the chart refuses addresses and headers with keys.
config:
  # Receivers of notices and alerts, by the names that policies use:
  #   oncall: {webhook: {urlFile: /etc/mainstay-credentials/oncall}}
  #   team: {alertmanager: {url: "http://alertmanager.monitoring:9093"}}
  sinks: {}
  # The sinks of every policy and failover group without `notify`. Only these are open to all namespaces:
  # defaultSinks: [oncall]
  # Keys of providers and passwords of nodes, from files (docs/credentials.md):
  # credentials: {provider: {url: "https://eth.example.org/v2", urlFile: /etc/mainstay-credentials/provider}}
  # Regular heartbeats, so that the receiver can detect that Mainstay itself is down; they need a sink:
  # heartbeat: {every: 60s, sinks: [oncall]}
  # Slack, Discord, Telegram and PagerDuty read their secrets from files (docs/notifications.md):
  #   chat: {slack: {urlFile: /etc/mainstay-credentials/slack}, minSeverity: page, reminders: 4h}
  # The address under which people open the dashboard, for links in notices:
  # dashboardUrl: https://mainstay.example.org
  # A proxy for the https:// references and witnesses of networks; allow its port in networkPolicy.egressPorts:
  # referenceProxyUrl: http://proxy:3128
  # The targets that /metrics has series of: all, unhealthy or none:
  # metrics: {targets: all}
  # For the usage of volumes, and for queries that policies may use by name; $namespace is replaced by the policy's namespace:
  # prometheus:
  #   url: http://prometheus.monitoring:9090
  #   queries: {missed-blocks: 'sum by (pod, namespace) (missed_blocks{namespace="$namespace"})'}
  # Concurrent reconciles in each controller:
  # concurrency: 8

# Files with credentials, mounted by the kubelet: Mainstay has no permission to read Secrets.
#   extraVolumes: [{name: credentials, secret: {secretName: mainstay-credentials}}]
#   extraVolumeMounts: [{name: credentials, mountPath: /etc/mainstay-credentials, readOnly: true}]
extraVolumes: []
extraVolumeMounts: []

# Additional environment variables, for example [{name: MAINSTAY_LOG, value: debug}].
extraEnv: []

# The security context of the pods, in addition to runAsNonRoot and the seccomp profile RuntimeDefault. Empty: user, group
# and fsGroup 65532, and on OpenShift none, because its SCC restricted-v2 assigns them. If the chart is rendered for
# OpenShift without a cluster, `{runAsNonRoot: true}` omits the three.
podSecurityContext: {}

resources:
  requests:
    cpu: 50m
    memory: 64Mi
  limits:
    # No CPU limit: throttling during an incident would delay Mainstay's actions.
    memory: 256Mi

podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# Replaces the default, which prefers one replica per node.
affinity: {}

crds:
  # The custom resource definitions are upgraded with the chart, and kept when it is uninstalled. Only one release per
  # cluster may install them: set `false` for every further one.
  install: true

admission:
  # Users need permission to delete pods in a namespace to create a policy there that lets Mainstay act, and they can approve
  # remediations only under their own name. Without this, mode Approve accepts no approval.
  enabled: true

jobs:
  # Whether policies (remediation.job) and FailoverGroups (handover.job) may run a suspended CronJob. Grants Mainstay the
  # permission to create Jobs, and thereby pods, in its namespaces.
  enabled: false
  # The bounds of these Jobs; both are required if enabled. Write objects as NAMESPACE/NAME; a * at the end of an entry stands
  # for any text.
  serviceAccounts: []
  images: []
  # What the Jobs may mount or read.
  secrets: []
  claims: []
  # Instead of the lists, for Jobs that need privileges or their machine. Mainstay's token can then run any pod, and so read
  # any key, and every Network has the condition Unbounded.
  unbounded: false

standby:
  # Whether policies (remediation.standby) may fail a relayer or a validator client without keys over to another workload.
  # Grants Mainstay the permission to read the Deployments and StatefulSets of its namespaces, and to scale them between zero
  # and one replica.
  enabled: false
  # The only workloads that it can scale, as NAMESPACE/NAME. Required if enabled.
  workloads: []

containerRestart:
  # Whether Mainstay may restart a container without its pod, which keeps the data of an emptyDir, and never runs a
  # validator of a Deployment twice. Allows it to set the image of a container to the digest that the container runs.
  enabled: false

# The next six are for repairs that a restart cannot make (docs/repairs.md). With admission.enabled, the API server keeps
# Mainstay within their bounds.
logs:
  # Whether Mainstay reads the last lines of unhealthy pods, to find the cause. Grants it the permission to read all logs in
  # its namespaces. Only a sink with `logs: true` gets any of them.
  enabled: false

grow:
  # Whether policies (remediation.grow) may enlarge volumes. Grants Mainstay the permission to raise the request of claims.
  enabled: false
  # The largest size of any claim, such as 4Ti. Required if enabled.
  max: ""

memory:
  # Whether policies (remediation.memory) may raise memory limits. Grants Mainstay the permission to resize pods. Needs
  # Kubernetes 1.33.
  enabled: false
  # The highest limit of any container, such as 64Gi. Required if enabled.
  max: ""

upgrade:
  # Whether policies (remediation.upgrade, rollout.rollbackTo) may change the images of pods. Grants Mainstay the permission to
  # set these images, and to have them pulled ahead. Needs logs.enabled and admission.enabled.
  enabled: false
  # The only images that the API server lets Mainstay set. A * at the end stands for any text: registry.example.org/gaia:*
  images: []
  # An image can replace only one of its own repository. With `enabled`, the chart refuses `false`.
  sameRepository: true
  # Exceptions, for a chain whose images have moved: [registry.example.org/old-gaia]
  formerRepositories: []

move:
  # Whether policies (remediation.move) may remove pods from lost machines. Grants Mainstay the permission to read claims and
  # volumes, and to delete a terminating pod by force.
  enabled: false

resync:
  # Whether policies (remediation.resync) may replace the data of full nodes. Grants Mainstay the permission to write the
  # ConfigMap mainstay-resync, from which the init container `mainstay prepare` takes its orders.
  enabled: false
  snapshots:
    # Whether the data may come from a VolumeSnapshot. Grants Mainstay the permission to create and delete claims, and to
    # change which claim a volume is for. Needs admission.enabled.
    enabled: false
    # Mainstay can replace only claims whose names begin with one of these, such as data-fullnode-. Required if enabled.
    claimPrefixes: []
    # The largest size of a new volume. Required if enabled.
    max: ""

failover:
  # Whether Mainstay manages FailoverGroups (docs/failover). Grants it the permission to write the records of which member
  # signs which heights. With admission.enabled, signers can make only the changes to these records that they need.
  enabled: false
  # Whether Mainstay accepts the taint node.kubernetes.io/out-of-service, set by anyone who may taint nodes, as proof that
  # the machine of a launcher is off (docs/failover/launcher.md).
  nodeOff: false
  # Whether an uninstall goes ahead while a group may sign (docs/install.md). Without Mainstay, a group
  # stops signing when the pod of its active signer is replaced.
  allowUninstall: false
  # The name of this cluster in groups with members at several sites (docs/failover/regions.md).
  site: ""
  # With a site: the Secret whose entry `kubeconfig` leads to the arbiter.
  arbiter: mainstay-arbiter

arbiter:
  # Installs the arbiter of these sites instead of an operator: definitions, admission policies and an account for each site.
  sites: []

rotation:
  # Whether pods can be re-routed by a readiness gate instead of the label (docs/rerouting.md). Grants Mainstay the
  # permission to write the status of pods in its namespaces; with admission.enabled, only its own condition.
  readinessGate: false

# Run `mainstay retire` before an uninstall: it ends all remediations and alerts, and removes concurrency locks and finalizers.
retireOnUninstall: true

networkPolicy:
  # Admits only Mainstay's own pods to the port for health and metrics. Allows egress to DNS, the ports below, pods in the
  # managed namespaces, and the other replicas.
  enabled: true
  # Who else may open that port, as peers of a NetworkPolicy: your Prometheus, or the ingress that publishes /heartbeat.
  # Required with serviceMonitor.enabled or prometheusRule.enabled.
  allowFrom: []
  # TCP ports that Mainstay may reach at any address: for the API server, and for references and sinks by HTTPS.
  egressPorts: [443, 6443]
  # Additional rules, such as for an Alertmanager in a namespace that Mainstay does not manage.
  extraEgress: []

podDisruptionBudget:
  # Keeps one replica running during a drain. It is not created for a single replica, whose eviction it would block.
  enabled: true

serviceMonitor:
  # For the Prometheus Operator, whose CRDs must be installed.
  enabled: false
  interval: 30s
  # Labels by which the Prometheus selects its monitors.
  labels: {}

prometheusRule:
  # Alerts for the Prometheus Operator, whose CRDs must be installed (docs/alerts).
  enabled: false
  # Labels by which the Prometheus selects its rules.
  labels: {}
  # The address of the runbooks, for the annotation runbook_url: where your copy of docs/alerts is served. With the
  # default, alerts have no link, and the annotation runbook names the file.
  runbooks: docs/alerts

grafana:
  # Boards as ConfigMaps, for the sidecar of the Grafana chart.
  enabled: false
  # Labels by which the sidecar finds them.
  labels: {grafana_dashboard: "1"}
  # For example the folder: {grafana_folder: Chains}.
  annotations: {}

dashboard:
  # Read-only web pages about all networks, on port 8081. They have no login: put your ingress's own in front of them.
  enabled: false
  # Who may open the port, as peers of a NetworkPolicy: the pods of your ingress controller. Required if enabled.
  allowFrom: []

flowSchema:
  # Gives requests for the lease and for concurrency locks priority when the API server is overloaded.
  enabled: false
  priorityLevel: leader-election
