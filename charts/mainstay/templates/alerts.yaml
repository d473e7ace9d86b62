{{- if not (.Values.arbiter).sites }}
{{- range $lease := splitList " " (include "mainstay.leases" $) }}
---
# The leader lists its active alerts here, so that the next leader or an uninstall can end them. The chart sets no data, so
# that an upgrade keeps it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $lease }}-alerts
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "mainstay.labels" $ | nindent 4 }}
    app.kubernetes.io/component: alerts
{{- end }}
{{- end }}
