{{/* Permissions in the managed namespaces; the same for some namespaces and for all. */}}
{{- define "mainstay.namespacedRules" -}}
- apiGroups: [mainstay.dev]
  resources: [nodehealthpolicies]
  verbs: [get, list, watch]
- apiGroups: [mainstay.dev]
  resources: [nodehealthpolicies/status]
  verbs: [patch]
- apiGroups: [mainstay.dev]
  resources: [noderemediations]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [mainstay.dev]
  resources: [noderemediations/status]
  verbs: [update]
# Mode Approve: to count approvals.
- apiGroups: [mainstay.dev]
  resources: [remediationapprovals]
  verbs: [list]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, delete, patch]
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
{{- if .Values.rotation.readinessGate }}
# For pods that are re-routed by a readiness gate. This permission alone would allow to redirect the requests of any Service;
# the admission policy in admission.yaml limits it.
- apiGroups: [""]
  resources: [pods/status]
  verbs: [patch]
{{- end }}
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get]
# To see whether new pods get the labels that Services select without Mainstay.
- apiGroups: [apps]
  resources: [replicasets, daemonsets]
  verbs: [get]
# To check that other pods are ready before a pod is taken out of its Services.
- apiGroups: [""]
  resources: [services]
  verbs: [list]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list]
# To say before a fault that a restart would be refused.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
{{- if .Values.jobs.enabled }}
# For remediation.job of policies and handover.job of FailoverGroups. This permission allows to run any pod; the admission
# policy in bounds-workloads.yaml limits it.
- apiGroups: [batch]
  resources: [cronjobs]
  verbs: [get]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, list, create]
{{- end }}
{{- if (.Values.standby).enabled }}
# For remediation.standby of policies. The admission policy in bounds-workloads.yaml limits it to one replica.
- apiGroups: [apps]
  resources: [deployments/scale, statefulsets/scale]
  verbs: [get, update]
# To check that the standby of a validator client has no keys.
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get]
{{- end }}
{{- $granted := splitList "," (include "mainstay.granted" .) }}
{{- if has "logs" $granted }}
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
{{- end }}
# The admission policies in admission-repairs.yaml and bounds-pods.yaml limit the writes of repairs.
{{- if has "memory" $granted }}
- apiGroups: [""]
  resources: [pods/resize]
  verbs: [patch]
{{- end }}
{{- if has "upgrade" $granted }}
- apiGroups: [""]
  resources: [pods/ephemeralcontainers]
  verbs: [patch]
{{- end }}
{{- if or (has "grow" $granted) (has "move" $granted) (has "snapshots" $granted) }}
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get{{ if has "grow" $granted }}, patch{{ end }}{{ if has "snapshots" $granted }}, create, delete{{ end }}]
{{- end }}
{{- if has "resync" $granted }}
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [mainstay-resync]
  verbs: [get, create, patch]
{{- end }}
{{- if has "snapshots" $granted }}
- apiGroups: [snapshot.storage.k8s.io]
  resources: [volumesnapshots]
  verbs: [list]
{{- end }}
{{- if .Values.failover.enabled }}
# For failover groups and the orders about them.
- apiGroups: [mainstay.dev]
  resources: [failovergroups]
  verbs: [get, list, watch]
# Mainstay also creates orders, for the failover step of policies.
- apiGroups: [mainstay.dev]
  resources: [signingorders]
  verbs: [get, list, watch, create]
- apiGroups: [mainstay.dev]
  resources: [failovergroups/status, signingorders/status]
  verbs: [patch]
{{- end }}
- apiGroups: [events.k8s.io]
  resources: [events]
  # An Event that repeats within six minutes is counted by a patch (kube-runtime 5.0, `Recorder`).
  verbs: [create, patch]
{{- end }}

{{/* Permissions on cluster-scoped objects. */}}
{{- define "mainstay.clusterRules" -}}
- apiGroups: [mainstay.dev]
  resources: [networks]
  verbs: [list, watch]
- apiGroups: [mainstay.dev]
  resources: [networks/status]
  verbs: [patch]
- apiGroups: [mainstay.dev]
  resources: [networkledgers]
  verbs: [get, create, update]
{{- if .Values.namespaces }}
# When a namespace is deleted, its Role is often deleted before its remediations. Mainstay must still be able to end them and
# remove their finalizers, or the deletion would never finish. Without `namespaces`, a ClusterRole grants the same.
- apiGroups: [mainstay.dev]
  resources: [noderemediations]
  verbs: [get, patch]
- apiGroups: [mainstay.dev]
  resources: [noderemediations/status]
  verbs: [update]
{{- end }}
{{- if .Values.failover.enabled }}
# The records of which member signs which heights.
- apiGroups: [mainstay.dev]
  resources: [signingidentities]
  verbs: [get, list, watch]
- apiGroups: [mainstay.dev]
  resources: [signingidentities/status]
  verbs: [update]
# No member becomes the signer in a namespace that is being deleted.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
{{- end }}
{{- $granted := splitList "," (include "mainstay.granted" .) }}
{{- if or (has "move" $granted) (has "snapshots" $granted) }}
# To see whether a volume can leave its machine, and to swap two.
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [get{{ if has "snapshots" $granted }}, patch{{ end }}]
{{- end }}
# Pods on cordoned or unreachable nodes are not touched.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get]
# With definitions older than itself, the operator only observes.
- apiGroups: [apiextensions.k8s.io]
  resources: [customresourcedefinitions]
  resourceNames:
  - failovergroups.mainstay.dev
  - networkledgers.mainstay.dev
  - networks.mainstay.dev
  - nodehealthpolicies.mainstay.dev
  - noderemediations.mainstay.dev
  - remediationapprovals.mainstay.dev
  - signingidentities.mainstay.dev
  - signingorders.mainstay.dev
  verbs: [get]
# To see whether new pods get the labels that Services select without Mainstay.
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingadmissionpolicybindings]
  verbs: [list]
# Mode Approve: to check that users can approve only under their own names.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
  resourceNames: [{{ include "mainstay.globalName" . }}-approval]
  verbs: [get]
{{- end }}

{{/* Permissions on the Leases of nodes: to check that the kubelet which reports the end of a launcher's pod is alive. */}}
{{- define "mainstay.nodeLeaseRules" -}}
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get]
{{- end }}

{{/* Permissions in the release namespace. `create` and `list` cannot be limited to names. */}}
{{- define "mainstay.ownRules" -}}
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [{{ include "mainstay.leases" . | replace " " ", " }}]
  verbs: [get, update]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [{{ include "mainstay.fullname" . }}-stop]
  verbs: [get]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [{{ include "mainstay.leases" . | replace " " "-alerts, " }}-alerts]
  verbs: [get, patch]
{{- with until (int .Values.learnedConfigMaps) }}
- apiGroups: [""]
  resources: [configmaps]
  resourceNames:
  {{- range $index := . }}
  {{- range $lease := splitList " " (include "mainstay.leases" $) }}
  - {{ $lease }}-learned-{{ $index }}
  {{- end }}
  {{- end }}
  verbs: [get, patch]
{{- end }}
# To find the other replicas, which are asked about targets that do not respond.
- apiGroups: [""]
  resources: [pods]
  verbs: [list]
{{- end }}

{{/* A role and its binding. Parameters: `name`, `namespace` (omitted for a ClusterRole), `rules`, `root`. */}}
{{- define "mainstay.grant" -}}
{{- $prefix := ternary "" "Cluster" (hasKey . "namespace") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $prefix }}Role
metadata:
  name: {{ .name }}
  {{- with .namespace }}
  namespace: {{ . }}
  {{- end }}
  labels: {{- include "mainstay.labels" .root | nindent 4 }}
rules:
{{ .rules }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $prefix }}RoleBinding
metadata:
  name: {{ .name }}
  {{- with .namespace }}
  namespace: {{ . }}
  {{- end }}
  labels: {{- include "mainstay.labels" .root | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $prefix }}Role
  name: {{ .name }}
subjects:
- kind: ServiceAccount
  name: {{ include "mainstay.fullname" .root }}
  namespace: {{ .root.Release.Namespace }}
{{- end }}
