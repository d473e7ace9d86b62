{{/*
A policy and its binding. Parameters: `root`, `name`, `resources`, `operations`; `group`, by default the core API; `match`,
a condition, by default that the request is Mainstay's. Its variables and validations are the template mainstay.bound.NAME.
*/}}
{{- define "mainstay.bound" -}}
{{- $name := printf "%s-%s" (include "mainstay.globalName" .root) .name }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" .root | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [{{ .group | default "" | quote }}]
      apiVersions: ["*"]
      operations: [{{ .operations }}]
      resources: [{{ .resources }}]
  matchConditions:
  - name: applies
    expression: {{ .match | default (printf "request.userInfo.username == 'system:serviceaccount:%s:%s'" .root.Release.Namespace (include "mainstay.fullname" .root)) | quote }}
  {{- include (printf "mainstay.bound.%s" .name) .root | nindent 2 }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels: {{- include "mainstay.labels" .root | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
  {{- if and .match .root.Values.namespaces }}
  matchResources:
    namespaceSelector:
      matchExpressions:
      - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson .root.Values.namespaces }}}
  {{- end }}
{{- end }}

{{/* CEL: two objects `a` and `b` are equal, but for the keys `except`. */}}
{{- define "mainstay.equalExcept" -}}
[[dyn({{ .a }}), dyn({{ .b }})], [dyn({{ .b }}), dyn({{ .a }})]].all(pair,
  pair[0].all(key, key in {{ toJson .except }} || key in pair[1] && pair[0][key] == pair[1][key]))
{{- end }}

{{/* CEL: `text` is in `list`, where a * at the end of an entry stands for any text. */}}
{{- define "mainstay.isListed" -}}
{{ toJson (.list | default list) }}.exists(listed, string(listed).endsWith('*')
  ? ({{ .text }}).startsWith(string(listed).substring(0, size(string(listed)) - 1)) : ({{ .text }}) == listed)
{{- end }}
