# For Mainstay's chart, beside the release `kube-prometheus-stack` in the namespace `monitoring`.
serviceMonitor: {enabled: true, labels: {release: kube-prometheus-stack}}    # Prometheus selects by this label
prometheusRule: {enabled: true, labels: {release: kube-prometheus-stack}}
grafana: {enabled: true}                                                     # its sidecar searches all namespaces
networkPolicy:
  allowFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]    # for the metrics
config:
  prometheus: {url: "http://kube-prometheus-stack-prometheus.monitoring:9090"}    # for the usage of volumes
  sinks:
    team:
      alertmanager:
        url: http://alertmanager-operated.monitoring:9093    # headless, so that every replica gets each alert
        severities: {page: critical, notify: warning}        # the stack's names; it inhibits `info`
