# Manifests that `mainstay check` of the release 439a1b0 accepts. They are near the limits of the validation
# rules, and every later version has to accept them. Add to this file, and never edit what it has.
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: cosmos}
spec:
  family: CometBFT
  chainId: "demo-1"
  allowedNamespaces: [team]
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: ethereum}
spec:
  family: EthereumExecution
  chainId: "1"
  allowedNamespaces: [team]
  references:
  - {name: a, url: "https://rpc.example"}
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: beacon}
spec:
  family: EthereumConsensus
  chainId: "1"
  allowedNamespaces: [team]
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: polkadot}
spec:
  family: Substrate
  chainId: "0x9191919191919191919191919191919191919191919191919191919191919191"
  allowedNamespaces: [team]
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: solana}
spec:
  family: Solana
  chainId: "5eykt4UsFv8P8NJdTREpY1vzqKqZKvdpKuc147dw2N9d"
  allowedNamespaces: [team]
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: other}
spec:
  family: Other
  chainId: "other"
  allowedNamespaces: [team]
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: shortest-times}
spec:
  family: CometBFT
  chainId: "short-1"
  allowedNamespaces: [team]
  blockTime: 100ms
  stalledAfter: 10s
  budget: [{actions: 1, per: 1m}]
  references:
  - {name: a, url: "http://a", rest: "http://a"}
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: longest-times}
spec:
  family: CometBFT
  chainId: "long-1"
  allowedNamespaces: [team]
  blockTime: 10m
  stalledAfter: 24h
  budget: [{actions: 1, per: 168h}]
  references:
  - {name: a, url: "https://[2001:db8::1]:26657/v1/key_1/", rest: "https://a.example:1317/rest"}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: selector-in, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchExpressions: [{key: app, operator: In, values: [a]}, {key: b, operator: NotIn, values: [c]}]}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: selector-exists, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {}, matchExpressions: [{key: app, operator: Exists, values: []}, {key: b, operator: DoesNotExist}]}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: approvals, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: approvals}}
  mode: Approve
  guard: {approvals: {required: 1}}
  joins: []
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: joins-relayer, namespace: team}
spec:
  network: cosmos
  role: Relayer
  selector: {matchLabels: {app: joins-relayer}}
  joins: [ethereum]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: joins-oracle, namespace: team}
spec:
  network: cosmos
  role: Oracle
  selector: {matchLabels: {app: joins-oracle}}
  joins: [ethereum]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: shortest-steps, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: shortest-steps}}
  remediation:
    reroute: {within: 10s, stay: 5s}
    restart: {within: 10s, cooldown: 1s, backoff: {factor: 2, max: 1s}}
    job: {cronJob: a, within: 1m, cooldown: 1s, backoff: {factor: 2, max: 1s}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: longest-steps, namespace: team}
spec:
  network: cosmos
  role: Sentry
  selector: {matchLabels: {app: longest-steps}}
  remediation:
    reroute: {within: 24h, stay: 24h}
    restart: {within: 168h, cooldown: 24h, backoff: {factor: 2, max: 168h}}
    job: {cronJob: a, within: 168h, cooldown: 24h, backoff: {factor: 2, max: 168h}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: job-relayer, namespace: team}
spec:
  network: cosmos
  role: Relayer
  selector: {matchLabels: {app: job-relayer}}
  remediation: {job: {cronJob: a}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: job-oracle, namespace: team}
spec:
  network: cosmos
  role: Oracle
  selector: {matchLabels: {app: job-oracle}}
  remediation: {job: {cronJob: a}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: shortest-failover, namespace: team}
spec:
  network: cosmos
  role: Validator
  selector: {matchLabels: {app: shortest-failover}}
  remediation: {failover: {group: a, within: 30s, cooldown: 1s}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: longest-failover, namespace: team}
spec:
  network: cosmos
  role: Signer
  selector: {matchLabels: {app: longest-failover}}
  remediation: {failover: {group: a, within: 24h, cooldown: 24h}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: shortest-guards, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: shortest-guards}}
  telemetry:
  - {name: rpc, cometbft: {port: rpc}, every: 500ms, timeout: 100ms}
  guard:
    evidenceMaxAge: 2s
    minHealthy: 0
    warmUp: 1ms
    newIncidentAfter: 1m
    progress: {within: 1m}
    budget: [{actions: 1, per: 1m}]
    budgetPerTarget: [{actions: 1, per: 60s}]
    storm: {targets: 2, per: 1m, cooldown: 1ms}
    windows: [{deny: {cron: "0 0 * * *", duration: 1m}}, {allow: {cron: "0 1 * * *", duration: 60000ms}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: longest-guards, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: longest-guards}}
  telemetry:
  - {name: rpc, cometbft: {port: rpc}, every: 270s, timeout: 30s}
  guard:
    evidenceMaxAge: 5m
    minHealthy: 99999
    warmUp: 24h
    newIncidentAfter: 168h
    progress: {within: 24h}
    budget: [{actions: 1, per: 168h}]
    budgetPerTarget: [{actions: 1, per: 10080m}]
    storm: {targets: 2, per: 24h, cooldown: 24h}
    windows: [{deny: {cron: "0 0 1 1 *", duration: 168h}}, {allow: {cron: "0 1 * * *", duration: 168h}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: longest-interval, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: longest-interval}}
  telemetry:
  - {name: rpc, cometbft: {port: rpc}, every: 299900ms, timeout: 100ms}
  guard: {evidenceMaxAge: 5m, minHealthy: "100%"}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: evidence-for-the-default-poll, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: evidence-for-the-default-poll}}
  guard: {evidenceMaxAge: 7s, minHealthy: "0%"}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: thresholds, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: thresholds}}
  rules:
  - {name: a, signal: head_lag, above: 999999999999, clear: {below: 999999999999}}
  - {name: 0-b, signal: block_time_skew, below: -999999999999, clear: {above: "-999999999999"}}
  - {name: c, signal: rpc_latency, above: "0.000001", clear: {below: "0.000001", for: 1ms}}
  - {name: d, signal: rpc_latency, above: 1s, clear: {below: 1000ms}, for: 1ms}
  - {name: e, signal: head_age, below: 60m, clear: {above: 1h}, for: 24h}
  - {name: f, signal: head_age, above: 999999h, clear: {below: 1ms}}
  - {name: g, signal: peers, below: "2.5", clear: {above: 3}}
  - {name: h, signal: peers, above: "999999999999.999999", breaching: {samples: 64, of: 64}}
  - {name: i, signal: peers, below: 0, breaching: {samples: 1, of: 1}, disabled: false}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: last-digits, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: last-digits}}
  rules:
  - {name: r0, signal: mempool, above: 0, clear: {below: "0.0"}}
  - {name: r1, signal: mempool, above: 1, clear: {below: "0.1"}}
  - {name: r2, signal: mempool, above: 2, clear: {below: "0.2"}}
  - {name: r3, signal: mempool, above: 3, clear: {below: "0.3"}}
  - {name: r4, signal: mempool, above: 4, clear: {below: "0.4"}}
  - {name: r5, signal: mempool, above: 5, clear: {below: "0.5"}}
  - {name: r6, signal: mempool, above: 6, clear: {below: "0.6"}}
  - {name: r7, signal: mempool, above: 7, clear: {below: "0.7"}}
  - {name: r8, signal: mempool, above: 8, clear: {below: "0.8"}}
  - {name: r9, signal: mempool, above: 9, clear: {below: "0.9"}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: conditions, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: conditions}}
  rules:
  - {name: a, signal: head, stalled: {}, for: 1m}
  - {name: b, signal: block_hash, diverged: {}, severity: Quarantine}
  - {name: c, signal: app_hash, diverged: {}, severity: Warning}
  - {name: d, signal: peers, absent: {}, severity: Warning}
  - {name: preset/lonely, disabled: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: signals-1, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: signals-1}}
  telemetry:
  - name: json
    httpJson: {port: 80, path: /}
    signals:
    - {signal: reachable, pointer: /a}
    - {signal: rpc_latency, pointer: /a}
    - {signal: ready, pointer: /a}
    - {signal: restarts, pointer: /a}
    - {signal: fatal_exit, pointer: /a}
    - {signal: head, pointer: /a}
    - {signal: block_time_skew, pointer: /a}
    - {signal: finalized, pointer: /a}
    - {signal: finality_lag, pointer: /a}
    - {signal: syncing, pointer: /a}
    - {signal: peers, pointer: /a}
    - {signal: round, pointer: /a}
    - {signal: custom/a, pointer: ""}
  rules:
  - {name: reachable, signal: reachable, above: 0, severity: Warning}
  - {name: rpc-latency, signal: rpc_latency, above: 1s, severity: Warning}
  - {name: ready, signal: ready, above: 0, severity: Warning}
  - {name: restarts, signal: restarts, above: 0, severity: Warning}
  - {name: fatal-exit, signal: fatal_exit, above: 0, severity: Warning}
  - {name: head, signal: head, above: 0, severity: Warning}
  - {name: head-age, signal: head_age, above: 1s, severity: Warning}
  - {name: head-lag, signal: head_lag, above: 0, severity: Warning}
  - {name: block-time-skew, signal: block_time_skew, above: 1s, severity: Warning}
  - {name: finalized, signal: finalized, above: 0, severity: Warning}
  - {name: finality-lag, signal: finality_lag, above: 0, severity: Warning}
  - {name: syncing, signal: syncing, above: 0, severity: Warning}
  - {name: sync-rate, signal: sync_rate, above: 0, severity: Warning}
  - {name: peers, signal: peers, above: 0, severity: Warning}
  - {name: round, signal: round, above: 0, severity: Warning}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: signals-2, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: signals-2}}
  telemetry:
  - name: json
    httpJson: {port: 80, path: /}
    signals:
    - {signal: round_age, pointer: /a}
    - {signal: block_interval, pointer: /a}
    - {signal: tx_throughput, pointer: /a}
    - {signal: gas_throughput, pointer: /a}
    - {signal: gas_utilisation, pointer: /a}
    - {signal: mempool, pointer: /a}
    - {signal: missed_blocks, pointer: /a}
    - {signal: missed_ratio, pointer: /a}
    - {signal: signing, pointer: /a}
    - {signal: jailed, pointer: /a}
    - {signal: tombstoned, pointer: /a}
    - {signal: signer_answers, pointer: /a}
    - {signal: last_signed_age, pointer: /a}
    - {signal: disk_used_ratio, pointer: /a}
    - {signal: memory_used_ratio, pointer: /a}
    - {signal: custom/a, pointer: ""}
  rules:
  - {name: round-age, signal: round_age, above: 1s, severity: Warning}
  - {name: block-interval, signal: block_interval, above: 1s, severity: Warning}
  - {name: tx-throughput, signal: tx_throughput, above: 0, severity: Warning}
  - {name: gas-throughput, signal: gas_throughput, above: 0, severity: Warning}
  - {name: gas-utilisation, signal: gas_utilisation, above: 0, severity: Warning}
  - {name: mempool, signal: mempool, above: 0, severity: Warning}
  - {name: missed-blocks, signal: missed_blocks, above: 0, severity: Warning}
  - {name: missed-ratio, signal: missed_ratio, above: 0, severity: Warning}
  - {name: signing, signal: signing, above: 0, severity: Warning}
  - {name: jailed, signal: jailed, above: 0, severity: Warning}
  - {name: tombstoned, signal: tombstoned, above: 0, severity: Warning}
  - {name: signer-answers, signal: signer_answers, above: 0, severity: Warning}
  - {name: last-signed-age, signal: last_signed_age, above: 1s, severity: Warning}
  - {name: disk-used-ratio, signal: disk_used_ratio, above: 0, severity: Warning}
  - {name: memory-used-ratio, signal: memory_used_ratio, above: 0, severity: Warning}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: signals-3, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: signals-3}}
  telemetry:
  - name: json
    httpJson: {port: 80, path: /}
    signals:
    - {signal: clock_offset, pointer: /a}
    - {signal: relay_backlog, pointer: /a}
    - {signal: relay_backlog_age, pointer: /a}
    - {signal: relay_events_age, pointer: /a}
    - {signal: relay_workers, pointer: /a}
    - {signal: client_expiry, pointer: /a}
    - {signal: wallet_balance, pointer: /a}
    - {signal: wallet_runway, pointer: /a}
    - {signal: feed_age, pointer: /a}
    - {signal: feed_overdue, pointer: /a}
    - {signal: custom/a, pointer: ""}
  rules:
  - {name: clock-offset, signal: clock_offset, above: 1s, severity: Warning}
  - {name: relay-backlog, signal: relay_backlog, above: 0, severity: Warning}
  - {name: relay-backlog-age, signal: relay_backlog_age, above: 1s, severity: Warning}
  - {name: relay-events-age, signal: relay_events_age, above: 1s, severity: Warning}
  - {name: relay-workers, signal: relay_workers, above: 0, severity: Warning}
  - {name: client-expiry, signal: client_expiry, above: 1s, severity: Warning}
  - {name: wallet-balance, signal: wallet_balance, above: 0, severity: Warning}
  - {name: wallet-runway, signal: wallet_runway, above: 1s, severity: Warning}
  - {name: feed-age, signal: feed_age, above: 1s, severity: Warning}
  - {name: feed-overdue, signal: feed_overdue, above: 0, severity: Warning}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: presets-cosmos-validator, namespace: team}
spec:
  network: cosmos
  role: Validator
  selector: {matchLabels: {app: presets-cosmos-validator}}
  rules:
  - {name: preset/behind, disabled: true}
  - {name: preset/corrupt, disabled: true}
  - {name: preset/fatal, disabled: true}
  - {name: preset/forked, disabled: true}
  - {name: preset/jailed, disabled: true}
  - {name: preset/lagging, disabled: true}
  - {name: preset/lonely, disabled: true}
  - {name: preset/missing, disabled: true}
  - {name: preset/silent, disabled: true}
  - {name: preset/stalled, disabled: true}
  - {name: preset/tombstoned, disabled: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: presets-cosmos-relayer, namespace: team}
spec:
  network: cosmos
  role: Relayer
  selector: {matchLabels: {app: presets-cosmos-relayer}}
  rules:
  - {name: preset/backlog, disabled: true}
  - {name: preset/deaf, disabled: true}
  - {name: preset/idle, disabled: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: presets-beacon-signer, namespace: team}
spec:
  network: beacon
  role: Signer
  selector: {matchLabels: {app: presets-beacon-signer}}
  rules:
  - {name: preset/mute, disabled: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: custom-signals, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: custom-signals}}
  telemetry:
  - {name: "0", scrape: {port: 1, path: /}}
  - {name: a-b, scrape: {port: 65535, path: "/m?format=prometheus"}, signals: [{signal: custom/abcdefghijklmnopqrstuv_9, metric: a}]}
  - {name: c, httpJson: {port: 80, path: "/a?b=c"}, signals: [{signal: custom/b, pointer: /}]}
  - {name: d, prometheus: {query: up}, signals: [{signal: custom/c}]}
  - {name: rpc, cometbft: {port: rpc}, signals: []}
  rules:
  - {name: a, signal: custom/b, above: 1s}
  - {name: b, signal: custom/abcdefghijklmnopqrstuv_9, below: 1}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: preset-poor, namespace: team}
spec:
  network: cosmos
  role: Relayer
  selector: {matchLabels: {app: preset-poor}}
  telemetry:
  - {name: b, wallet: {address: cosmos1a, denom: uatom}}
  rules:
  - {name: preset/poor, disabled: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: preset-expiring, namespace: team}
spec:
  network: cosmos
  role: Relayer
  selector: {matchLabels: {app: preset-expiring}}
  telemetry:
  - {name: metrics, scrape: {port: metrics}}
  - {name: b, hermes: {port: rest}}
  rules:
  - {name: preset/expiring, disabled: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: preset-overdue, namespace: team}
spec:
  network: ethereum
  role: Oracle
  selector: {matchLabels: {app: preset-overdue}}
  telemetry:
  - {name: b, feed: {contract: "0x09afAF0000000000000000000000000000000000", heartbeat: 1m}}
  rules:
  - {name: preset/overdue, disabled: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: execution, namespace: team}
spec:
  network: ethereum
  role: FullNode
  selector: {matchLabels: {app: execution}}
  telemetry:
  - {name: rpc, execution: {port: rpc}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: consensus, namespace: team}
spec:
  network: beacon
  role: FullNode
  selector: {matchLabels: {app: consensus}}
  telemetry:
  - {name: rpc, consensus: {port: rpc}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: web3signer, namespace: team}
spec:
  network: beacon
  role: Signer
  selector: {matchLabels: {app: web3signer}}
  telemetry:
  - {name: rpc, web3signer: {port: rpc}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: substrate, namespace: team}
spec:
  network: polkadot
  role: FullNode
  selector: {matchLabels: {app: substrate}}
  telemetry:
  - {name: rpc, substrate: {port: rpc}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: solana, namespace: team}
spec:
  network: solana
  role: Validator
  selector: {matchLabels: {app: solana}}
  telemetry:
  - {name: rpc, solana: {port: rpc, voteAccount: 19AHJNPZakmz11111111111111111111111111111111}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: relayer, namespace: team}
spec:
  network: cosmos
  role: Relayer
  selector: {matchLabels: {app: relayer}}
  telemetry:
  - {name: a, hermes: {port: rest}}
  - {name: b, wallet: {address: cosmos1Az09, denom: "ibc/A:b.c_d-0"}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: oracle, namespace: team}
spec:
  network: ethereum
  role: Oracle
  selector: {matchLabels: {app: oracle}}
  telemetry:
  - {name: a, chainlink: {port: api}}
  - {name: b, feed: {contract: "0x09afAF0000000000000000000000000000000000", heartbeat: 24h}}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: one-member, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: one-member-a}]
  handover: {gate: {}}
  automatic: false
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: automatic, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: automatic-a}, {name: b, statefulSet: automatic-b}]
  handover: {label: {service: a}}
  automatic: true
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: shortest-launcher, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: shortest-launcher-a}, {name: b, statefulSet: shortest-launcher-b}]
  handover: {launcher: {hold: 20s}}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: longest-launcher, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: longest-launcher-a}, {name: b, statefulSet: longest-launcher-b}]
  handover: {launcher: {hold: 10m}}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: shortest-keymanager, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: shortest-keymanager-a}, {name: b, statefulSet: shortest-keymanager-b}]
  handover: {keymanager: {hold: 20s}}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: longest-keymanager, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: longest-keymanager-a}, {name: b, statefulSet: longest-keymanager-b}]
  handover: {keymanager: {hold: 10m}}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: shortest-solanaidentity, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: shortest-solanaidentity-a}, {name: b, statefulSet: shortest-solanaidentity-b}]
  handover: {solanaIdentity: {hold: 20s}}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: longest-solanaidentity, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: longest-solanaidentity-a}, {name: b, statefulSet: longest-solanaidentity-b}]
  handover: {solanaIdentity: {hold: 10m}}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: shortest-job, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: shortest-job-a}, {name: b, statefulSet: shortest-job-b}]
  handover: {job: {cronJob: a, within: 10s}}
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: longest-job, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: longest-job-a}, {name: b, statefulSet: longest-job-b}]
  handover: {job: {cronJob: a, within: 1h}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeRemediation
metadata: {name: reroute, namespace: team}
spec:
  network: cosmos
  policy: {name: a, uid: a, generation: 1}
  target: {slot: a, pod: a, uid: a}
  attempt: 1
  action: {reroute: {within: 1ms}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeRemediation
metadata: {name: rejoin, namespace: team}
spec:
  network: cosmos
  policy: {name: a, uid: a, generation: 1}
  target: {slot: a, pod: a, uid: a}
  attempt: 1
  action: {rejoin: {within: 999999h}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeRemediation
metadata: {name: restart, namespace: team}
spec:
  network: cosmos
  policy: {name: a, uid: a, generation: 1}
  target: {slot: a, pod: a, uid: a}
  attempt: 1
  action: {restart: {method: Delete, within: 999999s, clear: 1ms}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeRemediation
metadata: {name: job, namespace: team}
spec:
  network: cosmos
  policy: {name: a, uid: a, generation: 1}
  target: {slot: a, pod: a, uid: a}
  attempt: 1
  action: {job: {cronJob: a, within: 999999m, clear: 1s}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeRemediation
metadata: {name: failover, namespace: team}
spec:
  network: cosmos
  policy: {name: a, uid: a, generation: 1}
  target: {slot: a, pod: a, uid: a}
  attempt: 1
  action: {failover: {group: a, identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a, epoch: 1, within: 1h}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeRemediation
metadata: {name: page, namespace: team}
spec:
  network: cosmos
  policy: {name: a, uid: a, generation: 1}
  target: {slot: a, pod: a, uid: a}
  attempt: 1
  action: {page: {}}
---
apiVersion: mainstay.dev/v1alpha1
kind: RemediationApproval
metadata: {name: approval, namespace: team}
spec:
  remediation: {name: a, uid: a}
  approver: alice
---
apiVersion: mainstay.dev/v1alpha1
kind: SigningOrder
metadata: {name: init, namespace: team}
spec:
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  epoch: 0
  by: alice
  init: {assertion: this key has never signed}
---
apiVersion: mainstay.dev/v1alpha1
kind: SigningOrder
metadata: {name: adopt, namespace: team}
spec:
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  epoch: 0
  by: alice
  adopt: {floor: 1, assertion: no process has this key}
---
apiVersion: mainstay.dev/v1alpha1
kind: SigningOrder
metadata: {name: failover, namespace: team}
spec:
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  epoch: 0
  by: alice
  failover: {}
---
apiVersion: mainstay.dev/v1alpha1
kind: SigningOrder
metadata: {name: release, namespace: team}
spec:
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  epoch: 0
  by: alice
  release: {podUid: a, assertion: the machine is off}
