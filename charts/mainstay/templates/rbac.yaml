{{- if not (.Values.arbiter).sites }}
{{- $global := include "mainstay.globalName" . }}
{{- include "mainstay.grant" (dict "root" . "name" $global "rules" (include "mainstay.clusterRules" .)) }}
{{- $rules := include "mainstay.namespacedRules" . }}
{{- range .Values.namespaces }}
{{- include "mainstay.grant" (dict "root" $ "name" $global "namespace" . "rules" $rules) }}
{{- else }}
{{- include "mainstay.grant" (dict "root" . "name" (printf "%s-targets" $global) "rules" $rules) }}
{{- end }}
{{- if .Values.failover.enabled }}
{{- include "mainstay.grant" (dict "root" . "name" $global "namespace" "kube-node-lease" "rules" (include "mainstay.nodeLeaseRules" .)) }}
{{- end }}
{{- $own := dict "namespace" .Release.Namespace "name" (include "mainstay.fullname" .) }}
{{- include "mainstay.grant" (merge $own (dict "root" . "rules" (include "mainstay.ownRules" .))) }}
{{- end }}
