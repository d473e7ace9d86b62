{{- if not (.Values.arbiter).sites }}
{{- $granted := splitList "," (include "mainstay.granted" .) }}
# What the admission policies ask of the author of a policy, for the steps that the values enable. The role `admin` of
# Kubernetes lacks some of it. The chart binds it to no one, and approvals and failovers are not part of it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "mainstay.globalName" . }}-author
  labels: {{- include "mainstay.labels" . | nindent 4 }}
rules:
- {apiGroups: [mainstay.dev], resources: [nodehealthpolicies], verbs: [get, list, watch, create, update, patch, delete]}
- {apiGroups: [mainstay.dev], resources: [noderemediations], verbs: [get, list, watch, create]}
- {apiGroups: [""], resources: [pods], verbs: [get, list, watch, delete{{ if has "upgrade" $granted }}, patch{{ end }}]}
{{- if .Values.jobs.enabled }}
- {apiGroups: [batch], resources: [jobs], verbs: [create]}
{{- end }}
{{- if (.Values.standby).enabled }}
- {apiGroups: [apps], resources: [deployments/scale, statefulsets/scale], verbs: [update]}
{{- end }}
{{- if has "logs" $granted }}
- {apiGroups: [""], resources: [pods/log], verbs: [get]}
{{- end }}
{{- if has "grow" $granted }}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [patch]}
{{- end }}
{{- if has "memory" $granted }}
- {apiGroups: [""], resources: [pods/resize], verbs: [patch]}
{{- end }}
{{- if has "resync" $granted }}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [delete]}
{{- end }}
{{- end }}
