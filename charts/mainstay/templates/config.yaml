{{- if not (.Values.arbiter).sites }}
{{- include "mainstay.refuseKeys" (.Values.config | default dict) }}
{{- range (.Values.config).defaultSinks }}
{{- if not (hasKey ($.Values.config.sinks | default dict) .) }}
{{- fail (printf "config.defaultSinks names %q: add that sink to config.sinks" .) }}
{{- end }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "mainstay.fullname" . }}-config
  namespace: {{ .Release.Namespace }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
data:
  config.yaml: |
    {{- toYaml .Values.config | nindent 4 }}
{{- end }}
