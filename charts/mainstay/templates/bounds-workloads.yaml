{{/* A validation: each of `names`, in the namespace of the request, is in `list`, the chart's `value`. */}}
{{- define "mainstay.listedObjects" -}}
- expression: >-
    {{ .names }}.all(name,
    {{- include "mainstay.isListed" (dict "list" .list "text" "request.namespace + '/' + string(name)") | nindent 6 }})
  reason: Forbidden
  message: Mainstay can use only what {{ .value }} of its chart lists
{{- end }}

{{/* The permission to scale workloads allows to stop a large one, to fill the cluster, or to start a retired validator. */}}
{{- define "mainstay.bound.standby" -}}
validations:
- expression: '[object, oldObject].all(scale, !has(scale.spec) || !has(scale.spec.replicas) || scale.spec.replicas <= 1)'
  reason: Forbidden
  message: Mainstay can scale a workload only between zero and one replica
{{ include "mainstay.listedObjects" (dict "names" "[request.name]" "list" .Values.standby.workloads "value" "standby.workloads") }}
{{- end }}

{{/*
The permission to create Jobs allows to run any pod. Kubernetes does not verify owners, so the first validation only keeps
the Jobs recognisable and finite. The lists limit what their pods can reach.
*/}}
{{- define "mainstay.bound.jobs" -}}
variables:
- {name: pod, expression: "dyn(object.spec.template.spec)"}
- {name: containers, expression: "variables.pod.containers + variables.pod.?initContainers.orValue([])"}
- {name: volumes, expression: "variables.pod.?volumes.orValue([])"}
- name: claims
  expression: variables.volumes.map(volume, has(volume.persistentVolumeClaim), volume.persistentVolumeClaim.claimName)
# Kubernetes 1.30 cannot flatten lists, so they are joined and split.
- name: secrets
  expression: >-
    (variables.volumes.map(volume, string(volume.?secret.?secretName.orValue(''))) +
      variables.volumes.map(volume, volume.?projected.?sources.orValue([])
        .map(source, string(source.?secret.?name.orValue(''))).join(' ')) +
      variables.containers.map(container, container.?env.orValue([])
        .map(entry, string(entry.?valueFrom.?secretKeyRef.?name.orValue(''))).join(' ')) +
      variables.containers.map(container, container.?envFrom.orValue([])
        .map(source, string(source.?secretRef.?name.orValue(''))).join(' '))
    ).join(' ').split(' ').filter(name, name != '')
validations:
- expression: >-
    has(object.metadata.ownerReferences) && size(object.metadata.ownerReferences) == 1 &&
    object.metadata.ownerReferences[0].kind == 'CronJob' &&
    has(object.metadata.ownerReferences[0].controller) && object.metadata.ownerReferences[0].controller &&
    has(object.metadata.annotations) &&
    {{- if .Values.failover.enabled }}
    ('mainstay.dev/remediation' in object.metadata.annotations || 'mainstay.dev/handover' in object.metadata.annotations) &&
    {{- else }}
    'mainstay.dev/remediation' in object.metadata.annotations &&
    {{- end }}
    has(object.spec.activeDeadlineSeconds)
  reason: Forbidden
  message: Mainstay can create a Job only from a CronJob, for a remediation{{ if .Values.failover.enabled }} or a handover{{ end }}, and with a deadline
{{- with .Values.jobs }}
{{- if not .unbounded }}
- expression: >-
    variables.containers.all(container,
    {{- include "mainstay.isListed" (dict "list" .images "text" "container.image") | nindent 6 }})
  reason: Forbidden
  message: Mainstay can use only what jobs.images of its chart lists
{{ include "mainstay.listedObjects" (dict "names" "[variables.pod.?serviceAccountName.orValue('default')]" "list" .serviceAccounts "value" "jobs.serviceAccounts") }}
{{ include "mainstay.listedObjects" (dict "names" "variables.secrets" "list" .secrets "value" "jobs.secrets") }}
{{ include "mainstay.listedObjects" (dict "names" "variables.claims" "list" .claims "value" "jobs.claims") }}
# Others could reach the machine, or a secret store, or copy any claim.
- expression: >-
    variables.volumes.all(volume, volume.all(key,
      key in ['name', 'emptyDir', 'configMap', 'downwardAPI', 'projected', 'secret', 'persistentVolumeClaim']))
  reason: Forbidden
  message: >-
    a Job of Mainstay can mount only volumes of the kinds emptyDir, configMap, downwardAPI, projected, secret and
    persistentVolumeClaim
- expression: >-
    ['hostNetwork', 'hostPID', 'hostIPC'].all(field, !variables.pod[?field].orValue(false)) &&
    variables.containers.all(container, container.?ports.orValue([]).all(port, !has(port.hostPort))) &&
    (variables.containers + [variables.pod]).map(part, part.?securityContext.orValue({})).all(context,
      !context.?privileged.orValue(false) && !context.?capabilities.?add.hasValue() &&
      !context.?windowsOptions.?hostProcess.orValue(false) && context.?procMount.orValue('Default') == 'Default')
  reason: Forbidden
  message: a Job of Mainstay cannot be privileged, add capabilities, or share the network, ports or processes of its machine
{{- end }}
{{- end }}
{{- end }}

{{/* A ClusterRole cannot leave a namespace out. Mainstay repairs no pod there, and at most sets its labels. */}}
{{- define "mainstay.bound.kube-system" -}}
validations:
- expression: >-
    request.namespace != 'kube-system' ||
    request.operation == 'UPDATE' && request.resource.resource == 'pods' && object.spec == oldObject.spec
  reason: Forbidden
  message: Mainstay cannot act in the namespace kube-system
{{- end }}

{{- if and .Values.admission.enabled (not (.Values.arbiter).sites) }}
{{- if (.Values.standby).enabled }}
{{- include "mainstay.bound" (dict "root" . "name" "standby" "group" "apps" "resources" "deployments/scale, statefulsets/scale" "operations" "UPDATE") }}
{{- end }}
{{- if .Values.jobs.enabled }}
{{- include "mainstay.bound" (dict "root" . "name" "jobs" "group" "batch" "resources" "jobs" "operations" "CREATE") }}
{{- end }}
{{- if not .Values.namespaces }}
{{- include "mainstay.bound" (dict "root" . "name" "kube-system" "group" "*" "operations" "CREATE, UPDATE, DELETE"
  "resources" "pods, pods/eviction, pods/resize, pods/ephemeralcontainers, persistentvolumeclaims, jobs, deployments/scale, statefulsets/scale") }}
{{- end }}
{{- end }}
