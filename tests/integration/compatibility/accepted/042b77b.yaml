# Manifests that `mainstay check` of the release 042b77b accepts, with those of 439a1b0. They are near the limits of the validation
# rules, and every later version has to accept them. Add to this file, and never edit what it has.
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: forecast, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: forecast}}
  rules:
  - {name: a, signal: mempool, forecast: {reaches: 5000, within: 720h}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: later-signals, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: later-signals}}
  telemetry:
  - name: json
    httpJson: {port: 80, path: /}
    signals:
    - {signal: client_ready, pointer: /a}
    - {signal: execution_offline, pointer: /a}
    - {signal: scheduled_fork, pointer: /a}
    - {signal: custom/a, pointer: ""}
  rules:
  - {name: sync-remaining, signal: sync_remaining, above: 1s, severity: Warning}
  - {name: client-ready, signal: client_ready, above: 0, severity: Warning}
  - {name: execution-offline, signal: execution_offline, above: 0, severity: Warning}
  - {name: scheduled-fork, signal: scheduled_fork, above: 0, severity: Warning}
  - {name: outdated, signal: outdated, above: 0, severity: Warning}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: later-presets-ethereum-fullnode, namespace: team}
spec:
  network: ethereum
  role: FullNode
  selector: {matchLabels: {app: later-presets-ethereum-fullnode}}
  rules:
  - {name: preset/outdated, disabled: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: presets-ethereum-fullnode, namespace: team}
spec:
  network: ethereum
  role: FullNode
  selector: {matchLabels: {app: presets-ethereum-fullnode}}
  rules:
  - {name: preset/unfinal, disabled: true}
  - {name: preset/unwell, disabled: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: later-query, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: later-query}}
  telemetry:
  - {name: d, prometheus: {query: up, maxAge: 1m}, signals: [{signal: custom/c}]}
