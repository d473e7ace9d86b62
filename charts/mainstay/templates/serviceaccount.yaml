{{- if not (.Values.arbiter).sites }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "mainstay.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
# Only Mainstay's pods request the token; other pods with this account get none.
automountServiceAccountToken: false
{{- end }}
