{{- if not (.Values.arbiter).sites }}
{{- if .Values.retireOnUninstall }}
# Runs while the service account and its permissions still exist: only Mainstay removes the finalizers and concurrency locks
# of remediations in progress. If it fails, the uninstall stops, and its pod is kept for its log.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "mainstay.fullname" . }}-retire
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "mainstay.labels" . | nindent 4 }}
    app.kubernetes.io/component: retire
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 1
  activeDeadlineSeconds: 120
  template:
    metadata:
      labels:
        {{- include "mainstay.labels" . | nindent 8 }}
        app.kubernetes.io/component: retire
    spec:
      {{- include "mainstay.podSpec" . | nindent 6 }}
      restartPolicy: Never
      containers:
      - {{ include "mainstay.container" . | nindent 8 | trim }}
        args: [retire{{ include "mainstay.namespaceArgs" . }}{{ with .Values.shards }}, --shards, {{ join "," . | quote }}{{ end }}]
{{- end }}
{{- end }}
