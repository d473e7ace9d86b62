{{- include "mainstay.addLaterDefaults" . }}
{{- if .Values.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "mainstay.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- merge (include "mainstay.labels" . | fromYaml) .Values.prometheusRule.labels | toYaml | nindent 4 }}
spec:
  {{- .Files.Get "files/alerts.yaml" | replace "RUNBOOKS" (trimSuffix "/" .Values.prometheusRule.runbooks) | nindent 2 }}
{{- end }}
