{{- if not (.Values.arbiter).sites }}
{{- if .Values.grafana.enabled }}
{{- range $path, $_ := .Files.Glob "files/boards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "mainstay.fullname" $ }}-{{ base $path | trimSuffix ".json" }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- merge (include "mainstay.labels" $ | fromYaml) $.Values.grafana.labels | toYaml | nindent 4 }}
  {{- with $.Values.grafana.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  {{ base $path }}: {{ $.Files.Get $path | toJson }}
{{- end }}
{{- end }}
{{- end }}
