{{- if not (.Values.arbiter).sites }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "mainstay.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "mainstay.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
spec:
  selector: {{- include "mainstay.operatorLabels" . | nindent 4 }}
  ports:
  - {name: http, port: 8080, targetPort: http}
  {{- if .Values.dashboard.enabled }}
  - {name: dashboard, port: 8081, targetPort: dashboard}
  {{- end }}
{{- end }}
