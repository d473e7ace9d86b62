{{/* Name of the objects in the release namespace, and of the lease. A truncated name ends with a hash of the full one. */}}
{{- define "mainstay.fullname" -}}
{{- $name := .Values.fullnameOverride -}}
{{- if not $name -}}
{{- $name = .Release.Name | replace "." "-" -}}
{{- if not (contains "mainstay" $name) -}}
{{- $name = printf "%s-mainstay" $name -}}
{{- end -}}
{{- end -}}
{{- if gt (len $name) 52 -}}
{{- $name = printf "%s-%s" (trunc 43 $name | trimSuffix "-") (sha256sum $name | trunc 8) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/*
Name of objects outside of the release namespace, which several releases must not share. Namespaces contain no dot, so the
first one separates unambiguously; at most 63 + 1 + 52 of 253 allowed characters.
*/}}
{{- define "mainstay.globalName" -}}
{{ .Release.Namespace }}.{{ include "mainstay.fullname" . }}
{{- end }}

{{- define "mainstay.selectorLabels" -}}
app.kubernetes.io/name: mainstay
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "mainstay.labels" -}}
{{ include "mainstay.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/part-of: mainstay
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* Selects the operator's pods, but not that of the retire Job. */}}
{{- define "mainstay.operatorLabels" -}}
{{ include "mainstay.selectorLabels" . }}
app.kubernetes.io/component: operator
{{- end }}

{{- define "mainstay.image" -}}
{{- with .Values.image -}}
{{- if and (not .digest) (contains ":" (base .repository)) -}}
{{- fail (printf "image.repository %q has a tag: set image.tag instead" .repository) -}}
{{- end -}}
{{ .repository | default "mainstay" }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
{{- end -}}
{{- end }}

{{/*
User and groups of the image. OpenShift's SCC restricted-v2 refuses any outside of the range of the namespace, and assigns
omitted ones (cluster-kube-apiserver-operator, scc-restricted-v2.yaml).
*/}}
{{- define "mainstay.podSecurityContext" -}}
{{- $own := .Values.podSecurityContext | default dict -}}
{{- if not (or $own (.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
{{- $own = dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 -}}
{{- end -}}
{{- merge (dict "runAsNonRoot" true) $own (dict "seccompProfile" (dict "type" "RuntimeDefault")) | toYaml -}}
{{- end }}

{{/* Common part of the pods of the Deployment and of the retire Job. */}}
{{- define "mainstay.podSpec" -}}
serviceAccountName: {{ include "mainstay.fullname" . }}
automountServiceAccountToken: true
# Otherwise a Service named `mainstay` adds variables such as MAINSTAY_PORT to the environment.
enableServiceLinks: false
securityContext: {{- include "mainstay.podSecurityContext" . | nindent 2 }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "mainstay.container" -}}
name: mainstay
image: {{ include "mainstay.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources: {{- toYaml .Values.resources | nindent 2 }}
env:
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: POD_NAMESPACE
  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
# Owner of networks, and name of the lease; the ConfigMap of the emergency stop has this name with the suffix `-stop`.
- name: MAINSTAY_INSTALLATION
  value: {{ .Release.Namespace }}/{{ include "mainstay.fullname" . }}
- name: MAINSTAY_LEARNED_CONFIG_MAPS
  value: {{ int .Values.learnedConfigMaps | quote }}
# Without a limit, Kubernetes writes the memory of the node.
- name: MAINSTAY_MEMORY_LIMIT
  valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: "1"}}
{{- with include "mainstay.unbounded" . }}
- name: MAINSTAY_UNBOUNDED
  value: {{ quote . }}
{{- end }}
{{- if and .Values.failover.enabled (not .Values.failover.allowUninstall) }}
# Also in the operator's pods, where `mainstay retire` is run without Helm.
- name: MAINSTAY_REFUSE_UNINSTALL
  value: "true"
{{- end }}
{{- if not (contains `"name":"GLIBC_TUNABLES"` (toJson .Values.extraEnv)) }}
# Tasks move between threads, so that with a heap for each thread every heap would grow to the peak.
- name: GLIBC_TUNABLES
  value: glibc.malloc.arena_max=1:glibc.malloc.mmap_threshold=131072
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Argument `--namespaces a,b`, or nothing for all namespaces. */}}
{{- define "mainstay.namespaceArgs" -}}
{{- with .Values.namespaces }}, --namespaces, {{ join "," . | quote }}{{ end -}}
{{- end }}

{{/* The permissions for repairs that the values grant, separated by commas. */}}
{{- define "mainstay.granted" -}}
{{- $granted := list -}}
{{- range list "logs" "grow" "memory" "move" "resync" "upgrade" "containerRestart" -}}
{{- if (get $.Values . | default dict).enabled }}{{ $granted = append $granted . }}{{ end -}}
{{- end -}}
{{- range list "grow" "memory" -}}
{{- if and (has . $granted) (not (get $.Values .).max) -}}
{{- fail (printf "%s.max is not set: set it to the largest size that Mainstay may ask for" .) -}}
{{- end -}}
{{- end -}}
{{- if and (has "memory" $granted) (semverCompare "<1.33.0-0" .Capabilities.KubeVersion.Version) -}}
{{- fail "memory.enabled needs Kubernetes 1.33 or newer, which can resize a running pod" -}}
{{- end -}}
{{- if and (has "upgrade" $granted) (not (and (has "logs" $granted) .Values.admission.enabled)) -}}
{{- fail "upgrade.enabled needs logs.enabled, because a node that exits at an upgrade says so only in its log, and admission.enabled, without which Mainstay could run any image" -}}
{{- end -}}
{{- if and (has "upgrade" $granted) (eq (toString .Values.upgrade.sameRepository) "false") -}}
{{- fail "upgrade.sameRepository is false, so any pod could get a listed image: set it to true, and list in upgrade.formerRepositories where the images of a chain have been before" -}}
{{- end -}}
{{- with .Values.jobs -}}
{{- if and .enabled (not .unbounded) (not (and .images .serviceAccounts)) -}}
{{- fail "jobs.enabled needs both jobs.serviceAccounts and jobs.images: list those of your CronJobs; without these bounds, Mainstay could read any Secret" -}}
{{- end -}}
{{- if and .unbounded (or .images .serviceAccounts .secrets .claims) -}}
{{- fail "jobs.unbounded would switch the lists of jobs off: remove either it or them" -}}
{{- end -}}
{{- end -}}
{{- if and (.Values.standby).enabled (not .Values.standby.workloads) -}}
{{- fail "standby.enabled needs standby.workloads: list each as NAMESPACE/NAME; without this bound, Mainstay could start a retired validator" -}}
{{- end -}}
{{- with (.Values.resync).snapshots -}}
{{- if .enabled -}}
{{- if not (and .max .claimPrefixes $.Values.resync.enabled $.Values.admission.enabled) -}}
{{- fail "resync.snapshots needs its max and claimPrefixes, resync.enabled and admission.enabled: without these bounds, Mainstay could delete any volume" -}}
{{- end -}}
{{- $granted = append $granted "snapshots" -}}
{{- end -}}
{{- end -}}
{{- join "," $granted -}}
{{- end }}

{{/* A warning about the permissions that the values grant without their bounds; or nothing. */}}
{{- define "mainstay.unbounded" -}}
{{- $can := list -}}
{{- if not .Values.admission.enabled -}}
{{- $can = append $can "give any pod any image, and use its other permissions without limits (set admission.enabled)" -}}
{{- end -}}
{{- if and .Values.jobs.enabled .Values.jobs.unbounded -}}
{{- $can = append $can "run a Job with any image, service account and Secret (replace jobs.unbounded by jobs.serviceAccounts and jobs.images)" -}}
{{- end -}}
{{- with $can -}}
the chart's values lack bounds, see SECURITY.md: Mainstay's token can {{ join "; " . }}
{{- end -}}
{{- end }}

{{/* The name of each shard's lease, separated by spaces. */}}
{{- define "mainstay.leases" -}}
{{ include "mainstay.fullname" . }}{{ range .Values.shards }} {{ include "mainstay.fullname" $ }}-shard-{{ . }}{{ end }}
{{- end }}
