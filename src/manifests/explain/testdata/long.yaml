apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: hub-validator, namespace: cosmos}
spec:
  network: cosmoshub
  role: Validator
  selector:
    matchLabels: {app: gaiad}
    matchExpressions:
    - {key: tier, operator: In, values: [gold, silver]}
    - {key: canary, operator: DoesNotExist}
  priority: 10
  telemetry:
  - {name: rpc, cometbft: {port: rpc}, every: 2s, timeout: 1s}
  rules:
  - {name: preset/lagging, disabled: true}
  - {name: preset/behind, signal: head_lag, above: 20, for: 30s, clear: {below: 3, for: 10s}}
  - {name: slow, signal: rpc_latency, above: "1.5", breaching: {samples: 15, of: 20}, clear: {below: "0.5"}, severity: Warning}
  - {name: mute, signal: peers, absent: {}, for: 5m, severity: Warning}
  remediation:
    restart: {within: 5m, attempts: 1}
    page: {}
  guard:
    minHealthy: 1
    maxConcurrent: 1
    budget: [{actions: 2, per: 24h}]
    evidenceMaxAge: 10s
    pause: [release week]
  notify: [oncall, chat]
