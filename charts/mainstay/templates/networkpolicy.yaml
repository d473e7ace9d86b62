{{- if not (.Values.arbiter).sites }}
{{- $isClosed := .Values.networkPolicy.enabled }}
{{- /* Only this object keeps others from the dashboard. */}}
{{- if or $isClosed .Values.dashboard.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "mainstay.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "mainstay.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "mainstay.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress{{ if $isClosed }}, Egress{{ end }}]
  ingress:
  - ports:
    - {protocol: TCP, port: http}
    {{- if $isClosed }}
    {{- if and (or .Values.serviceMonitor.enabled .Values.prometheusRule.enabled (eq (toString (get (.Values.podAnnotations | default dict) "prometheus.io/scrape")) "true")) (not .Values.networkPolicy.allowFrom) }}
    {{- fail "networkPolicy.allowFrom: name the pods of your Prometheus, for example [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]; otherwise it cannot reach the metrics" }}
    {{- end }}
    # The metrics name the pods and wallets of every namespace. The kubelet's probes and port forwards pass any NetworkPolicy.
    from:
    - podSelector:
        matchLabels: {{- include "mainstay.operatorLabels" . | nindent 10 }}
    {{- with .Values.networkPolicy.allowFrom }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- end }}
  {{- if .Values.dashboard.enabled }}
  {{- if not .Values.dashboard.allowFrom }}
  {{- fail "dashboard.allowFrom: name the pods of your ingress controller, for example [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}}]; the dashboard has no login of its own" }}
  {{- end }}
  - from: {{- toYaml .Values.dashboard.allowFrom | nindent 4 }}
    ports:
    - {protocol: TCP, port: dashboard}
  {{- end }}
  {{- if $isClosed }}
  egress:
  # DNS at any address: it may run in a pod or on the node. Behind its Service, OpenShift's listens on port 5353 and
  # Gardener's on 8053, and a NetworkPolicy applies to that port.
  - ports:
    {{- range list 53 5353 8053 }}
    - {protocol: UDP, port: {{ . }}}
    - {protocol: TCP, port: {{ . }}}
    {{- end }}
  {{- with .Values.networkPolicy.egressPorts }}
  # The API server, references and sinks cannot be selected: a NetworkPolicy does not support host names.
  - ports:
    {{- range . }}
    - {protocol: TCP, port: {{ . }}}
    {{- end }}
  {{- end }}
  # The blockchain nodes. Their RPC ports are defined by policies that are written later, so all ports of pods in these
  # namespaces are allowed.
  - to:
    {{- with .Values.namespaces }}
    - namespaceSelector:
        matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: In
          values: {{- toYaml . | nindent 10 }}
    {{- else }}
    - namespaceSelector: {}
    {{- end }}
  # The other replicas, which are asked about targets that do not respond. By number, because not every network plugin
  # supports named ports for egress.
  - to:
    - podSelector:
        matchLabels: {{- include "mainstay.operatorLabels" . | nindent 10 }}
    ports:
    - {protocol: TCP, port: 8080}
  {{- with .Values.networkPolicy.extraEgress }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
