{{- if not (.Values.arbiter).sites }}
# The emergency stop: `mainstay stop --why` sets the annotation `mainstay.dev/stop`, which Mainstay reads before every
# action. The chart sets no annotations here, so that an upgrade does not end the stop.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "mainstay.fullname" . }}-stop
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "mainstay.labels" . | nindent 4 }}
    app.kubernetes.io/component: stop
{{- end }}
