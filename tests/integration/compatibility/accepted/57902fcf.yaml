# Manifests that `mainstay check` of the release 57902fcf accepts, with those of earlier releases. They have its new fields,
# and every later version has to accept them. Add to this file, and never edit what it has.
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: described}
spec:
  family: Other
  chainId: described-1
  blocks: OnDemand
  allowedNamespaces: [team]
  references: [{name: public, url: "https://rpc.described.example"}]
  client:
    name: describedd
    programs: [describedd, described-node]
    port: 7000
    apiPath: /rpc
    metricsPort: 9100
    metricsPath: /stats
    blockTime: 500ms
    blocks: Regular
    finalAfter: 10
    grace: 2m
    warmUp: 1h
    starting: [loading the database]
    requests:
    - path: /status
      chainId: /network
      signals:
      - {signal: head, pointer: /height}
      - {signal: syncing, pointer: /state, equals: catching_up}
      - {signal: jailed, pointer: /jailed, notEquals: "false"}
      - {signal: peers, pointer: /peers, unit: Length}
      - {signal: block_time_skew, pointer: /time, unit: Timestamp}
      - {signal: disk_used_ratio, pointer: /disk, unit: Percent}
      - {signal: block_interval, pointer: /interval, unit: Milliseconds}
      - {signal: wallet_balance, pointer: /balance, decimals: 18}
    - {method: get_block, params: "[{height}]", hash: /result/hash}
    - {path: /query, body: '{"at": "{hexHeight}"}', signals: [{signal: custom/queue, pointer: ""}]}
    - {path: /health, inHeaders: true, signals: [{signal: finalized, pointer: /x-final-height}]}
    work:
      within: 30s
      counters: [{rises: 'votes_total{kind="own"}', while: is_validator}]
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: shipped}
spec: {family: Other, chainId: regtest, blocks: Random, client: {name: bitcoin, port: 18443}, allowedNamespaces: [team]}
---
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: rollup}
spec: {family: EthereumExecution, chainId: "8453", blocks: Regular, allowedNamespaces: [team]}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: described-nodes, namespace: team}
spec:
  network: described
  role: FullNode
  selector: {matchLabels: {app: described-nodes}}
  withoutKeys: true
  disposableVolumes: [cache]
  telemetry: [{name: rpc, api: {port: 7100, path: /v2}}]
  remediation:
    restart: {graceIfHung: 1s, trialIfAllStand: true}
    resync: {from: [{prepare: reset}], discardHistory: true}
    page: {}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: described-validator, namespace: team}
spec:
  network: described
  role: Validator
  selector: {matchLabels: {app: described-validator}}
  telemetry: [{name: rpc, api: {}}, {name: work, work: {port: metrics, path: /metrics}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: shipped-quorum, namespace: team}
spec:
  network: cosmos
  role: Signer
  selector: {matchLabels: {app: shipped-quorum}}
  client: {name: horcrux}
  guard: {quorum: {threshold: 2, members: 3}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: own-quorum, namespace: team}
spec:
  network: described
  role: Signer
  selector: {matchLabels: {app: own-quorum}}
  client:
    name: cosigner
    metricsPort: 3620
    work:
      within: 13m
      startDelay: 17m
      rotates: true
      head: chain_height
      counters:
      - {rises: 'shares_total{peer=own_peer} or votes_total', while: validators_active, with: duties_total}
      - {age: seconds_since_last_share}
      beaconNodeFails: readyz == 2 or readyz == 3
      unready: readyz == 4
      quorum: {threshold: cluster_threshold, members: [ping_success], memberLabel: peer, ownLabel: own_peer}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: only-sequencer, namespace: team}
spec:
  network: rollup
  role: Validator
  selector: {matchLabels: {app: only-sequencer}}
  onlySequencer: true
  telemetry: [{name: rpc, opNode: {}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: sites, namespace: team}
spec:
  network: cosmos
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  members: [{name: a, statefulSet: sites-a, site: east}, {name: b, statefulSet: sites-b, site: west-2}]
  handover: {gate: {}}
  automatic: true
---
apiVersion: mainstay.dev/v1alpha1
kind: SigningOrder
metadata: {name: unchecked-init, namespace: team}
spec:
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  epoch: 0
  by: alice
  init: {assertion: this key has never signed, ignoredPods: [team/old-0], skipChainCheck: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: SigningOrder
metadata: {name: adopt-at-head, namespace: team}
spec:
  identity: demo-1.d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a
  epoch: 0
  by: alice
  adopt: {floor: 120, head: 100, assertion: no process has this key, ignoredPods: [team/old-0], skipChainCheck: true}
