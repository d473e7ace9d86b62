# NEAR by sources and rules alone. `client: {name: near}` in the Network gives more: docs/signals/own-chain.md.
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: near}
spec: {family: Other, chainId: mainnet, blockTime: 600ms, allowedNamespaces: [near]}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: neard, namespace: near}
spec:
  network: near
  role: FullNode
  selector: {matchLabels: {app: neard}}
  telemetry:
  - name: status
    httpJson: {port: 3030, path: /, method: status, chainId: /result/chain_id}
    signals:
    - {signal: head, pointer: /result/sync_info/latest_block_height}
    - {signal: syncing, pointer: /result/sync_info/syncing}
    - {signal: block_time_skew, pointer: /result/sync_info/latest_block_time, unit: Timestamp}
  - name: peers
    httpJson: {port: 3030, path: /, method: network_info}
    signals:
    - {signal: peers, pointer: /result/active_peers, unit: Length}
