{{- if not (.Values.arbiter).sites }}
{{- if .Values.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "mainstay.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- merge (include "mainstay.labels" . | fromYaml) .Values.prometheusRule.labels | toYaml | nindent 4 }}
spec:
  {{- $rules := .Files.Get "files/alerts.yaml" }}
  {{- if eq .Values.prometheusRule.runbooks "docs/alerts" }}
  {{- /* Receivers make a link of runbook_url, and a path in the repository is none. */}}
  {{- $rules = replace "runbook_url:" "runbook:" $rules }}
  {{- end }}
  {{- $rules | replace "RUNBOOKS" (trimSuffix "/" .Values.prometheusRule.runbooks) | nindent 2 }}
{{- end }}
{{- end }}
