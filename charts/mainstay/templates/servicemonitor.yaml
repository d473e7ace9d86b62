{{- if not (.Values.arbiter).sites }}
{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "mainstay.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- merge (include "mainstay.labels" . | fromYaml) .Values.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "mainstay.operatorLabels" . | nindent 6 }}
  endpoints:
  - port: http
    path: /metrics
    interval: {{ .Values.serviceMonitor.interval }}
    # The labels namespace and pod of a series name the target of a policy, not the pod of Mainstay.
    honorLabels: true
{{- end }}
{{- end }}
