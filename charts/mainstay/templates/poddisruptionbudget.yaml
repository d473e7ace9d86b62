{{- if not (.Values.arbiter).sites }}
{{- if and .Values.podDisruptionBudget.enabled (gt (int .Values.replicas) 1) }}
{{- range $shard := prepend (.Values.shards | default list) "" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "mainstay.fullname" $ }}{{ with $shard }}-shard-{{ . }}{{ end }}
  namespace: {{ $.Release.Namespace }}
  labels: {{- include "mainstay.labels" $ | nindent 4 }}
spec:
  minAvailable: 1
  # A replica that is not ready must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "mainstay.operatorLabels" $ | nindent 6 }}
    {{- if $shard }}
      mainstay.dev/shard: {{ $shard | quote }}
    {{- else if $.Values.shards }}
    matchExpressions: [{key: mainstay.dev/shard, operator: DoesNotExist}]
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
