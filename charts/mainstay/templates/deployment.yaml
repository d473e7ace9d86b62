{{- if not (.Values.arbiter).sites }}
{{- range $shard := prepend (.Values.shards | default list) "" }}
{{- with $ }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "mainstay.fullname" . }}{{ with $shard }}-shard-{{ . }}{{ end }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "mainstay.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
spec:
  replicas: {{ .Values.replicas }}
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 1}
  selector:
    matchLabels: {{- include "mainstay.operatorLabels" . | nindent 6 }}
      {{- with $shard }}
      mainstay.dev/shard: {{ . | quote }}
      {{- end }}
  template:
    metadata:
      labels:
        {{- $labels := merge (include "mainstay.operatorLabels" . | fromYaml) (include "mainstay.labels" . | fromYaml) }}
        {{- merge $labels .Values.podLabels | toYaml | nindent 8 }}
        {{- with $shard }}
        mainstay.dev/shard: {{ . | quote }}
        {{- end }}
      annotations:
        checksum/config: {{ include (print $.Template.BasePath "/config.yaml") . | sha256sum }}
        kubectl.kubernetes.io/default-container: mainstay
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "mainstay.podSpec" . | nindent 6 }}
      terminationGracePeriodSeconds: 30
      containers:
      - {{ include "mainstay.container" . | nindent 8 | trim }}
        args: [run, --config, /etc/mainstay/config.yaml{{ include "mainstay.namespaceArgs" . }}{{ if .Values.failover.enabled }}, --failover{{ if .Values.failover.nodeOff }}, --node-off{{ end }}{{ with .Values.failover.site }}, --site, {{ quote . }}, --arbiter, /etc/mainstay-arbiter/kubeconfig{{ end }}{{ end }}{{ with include "mainstay.granted" . }}, --granted, {{ quote . }}{{ end }}{{ if .Values.dashboard.enabled }}, --dashboard, ":8081"{{ end }}{{ with .Values.shards }}, --shards, {{ join "," . | quote }}{{ end }}{{ with $shard }}, --shard, {{ . | quote }}{{ end }}]
        ports:
        - {name: http, containerPort: 8080}
        {{- if .Values.dashboard.enabled }}
        - {name: dashboard, containerPort: 8081}
        {{- end }}
        livenessProbe:
          httpGet: {path: /livez, port: http}
          periodSeconds: 10
          timeoutSeconds: 3
        readinessProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 5
          timeoutSeconds: 3
        volumeMounts:
        - {name: config, mountPath: /etc/mainstay, readOnly: true}
        {{- if .Values.failover.site }}
        - {name: arbiter, mountPath: /etc/mainstay-arbiter, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
      - name: config
        configMap: {name: {{ include "mainstay.fullname" . }}-config}
      {{- if .Values.failover.site }}
      {{- if not .Values.failover.enabled }}{{ fail "failover.site needs failover.enabled=true" }}{{ end }}
      - name: arbiter
        secret: {secretName: {{ .Values.failover.arbiter | default "mainstay-arbiter" | quote }}}
      {{- end }}
      {{- with .Values.extraVolumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "mainstay.operatorLabels" . | nindent 18 }}
        {{- end }}
      topologySpreadConstraints:
      {{- $labels := include "mainstay.operatorLabels" . }}
      {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
      - topologyKey: {{ . }}
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {{- $labels | nindent 12 }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
