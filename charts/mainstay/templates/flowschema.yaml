{{- if not (.Values.arbiter).sites }}
{{- if .Values.flowSchema.enabled }}
# By default, requests of all service accounts share their priority level. Another workload that overloads the API server
# could make Mainstay lose its lease, or keep it from releasing a concurrency lock.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: {{ include "mainstay.globalName" . }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  priorityLevelConfiguration: {name: {{ .Values.flowSchema.priorityLevel }}}
  # Before the default for service accounts (9000), after the schemas of Kubernetes itself (up to 900).
  matchingPrecedence: 1000
  distinguisherMethod: {type: ByUser}
  rules:
  - subjects:
    - kind: ServiceAccount
      serviceAccount:
        name: {{ include "mainstay.fullname" . }}
        namespace: {{ .Release.Namespace }}
    resourceRules:
    - apiGroups: [coordination.k8s.io]
      resources: [leases]
      verbs: [get, create, update]
      namespaces: [{{ .Release.Namespace }}]
    - apiGroups: [mainstay.dev]
      resources: [networkledgers]
      verbs: [get, create, update]
      clusterScope: true
{{- end }}
{{- end }}
