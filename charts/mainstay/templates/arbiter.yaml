{{- define "mainstay.bound.site-reports" -}}
validations:
- expression: object.metadata.name.endsWith('.' + request.userInfo.username.split(':')[3].substring(size('site-')))
  reason: Forbidden
  message: a site can write only its own reports; failover.site has to be the site whose token it has
{{- end }}

{{- with $sites := (.Values.arbiter).sites }}
{{- if or $.Values.failover.enabled $.Values.namespaces }}
{{- fail "an arbiter runs no operator: leave out failover.enabled and namespaces" }}
{{- end }}
{{- $name := include "mainstay.globalName" $ }}
{{- range $sites }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: site-{{ . }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "mainstay.labels" $ | nindent 4 }}
automountServiceAccountToken: false
---
# Kubernetes fills in a token that does not expire. Deleting this Secret revokes it.
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: site-{{ . }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "mainstay.labels" $ | nindent 4 }}
  annotations: {kubernetes.io/service-account.name: site-{{ . }}}
{{- end }}
{{- range $kind := list "ClusterRole" "Role" }}
{{- $metadata := dict "name" $name "labels" (include "mainstay.labels" $ | fromYaml) }}
{{- if eq $kind "Role" }}{{ $_ := set $metadata "namespace" $.Release.Namespace }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata: {{ toJson $metadata }}
rules:
{{- if eq $kind "Role" }}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, patch]}
{{- else }}
- {apiGroups: [mainstay.dev], resources: [signingidentities], verbs: [get]}
- {apiGroups: [mainstay.dev], resources: [signingidentities/status], verbs: [update]}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata: {{ toJson $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ $name }}}
subjects:
{{- range $sites }}
- {kind: ServiceAccount, name: site-{{ . }}, namespace: {{ $.Release.Namespace }}}
{{- end }}
{{- end }}
{{- if $.Values.admission.enabled }}
{{- $bySite := printf "request.userInfo.username.startsWith('system:serviceaccount:%s:site-')" $.Release.Namespace }}
{{- include "mainstay.bound" (dict "root" $ "name" "site-reports" "group" "coordination.k8s.io" "resources" "leases" "operations" "CREATE, UPDATE" "match" $bySite) }}
{{- end }}
{{- end }}
