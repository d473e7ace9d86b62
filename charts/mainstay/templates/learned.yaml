{{- if not (.Values.arbiter).sites }}
{{- range $lease := splitList " " (include "mainstay.leases" $) }}
{{- range until (int $.Values.learnedConfigMaps) }}
---
# The operator keeps here what forecasts and anomaly detection have learned. The chart sets no data, so that an upgrade
# keeps it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $lease }}-learned-{{ . }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "mainstay.labels" $ | nindent 4 }}
    app.kubernetes.io/component: learned
{{- end }}
{{- end }}
{{- end }}
