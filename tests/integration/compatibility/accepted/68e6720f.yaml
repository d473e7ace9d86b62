# Manifests that `mainstay check` of the release 68e6720f accepts, with those of earlier releases. They have its new fields,
# and every later version has to accept them. Add to this file, and never edit what it has.
apiVersion: mainstay.dev/v1alpha1
kind: Network
metadata: {name: declared}
spec:
  family: CometBFT
  chainId: declared-1
  allowedNamespaces: [team]
  hostNetworkNamespaces: [team]
  declaredUpgrades:
  - {name: v2, image: "example.org:5000/gaia:v2", replaces: example.org/hub}
  - {name: v3, height: 1}
  - {name: v4, height: 23456789, image: "gaia:v4"}
  - {name: v5, time: "2027-03-01T12:00:00Z"}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: repairs, namespace: team}
spec:
  network: cosmos
  role: FullNode
  selector: {matchLabels: {app: repairs}}
  mode: Enforce
  volume: data
  logLines: [{contains: index is out of date, cause: DataCorrupt}]
  telemetry: [{name: rpc, cometbft: {}}, {name: metrics, scrape: {reads: CometBFT}}]
  rules:
  - {name: large, signal: mempool, above: 999999999999, clear: {below: -999999999999}, severity: Warning}
  remediation:
    switchUpstream: {prefer: [{tier: own}], stay: 1m}
    reroute: {addLabel: true, after: 10s}
    dialPeers: {from: shortest-repairs, port: 65535}
    restart: {onlyIfHelped: true}
    grow: {max: 1536Gi, above: 100%, by: 1%, fullWithin: 720h, cooldown: 10m, within: 168h, anyClaim: true}
    memory: {max: 500G, by: 100%, container: node}
    move: {after: 2m, within: 1m}
    resync:
      from:
      - {prepare: rollback}
      - {snapshot: {}}
      - {snapshot: {matchLabels: {chain: hub}, maxAge: 48h, cronJob: keys}}
      - {prepare: reset}
      causes: [DataCorrupt, WrongState, Behind, Stalled]
      cooldown: 1h
      keepOld: 1s
      within: 168h
      withoutSibling: true
    upgrade: {approved: ["gaia:v2"], holdBack: false, within: 1m}
    rollout: {rollbackTo: ["gaia:v1.*"], soak: 1m, within: 168h}
    page: {}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: shortest-repairs, namespace: team}
spec:
  network: cosmos
  role: Sentry
  selector: {matchLabels: {app: shortest-repairs}}
  remediation:
    grow: {max: "2001"}
    memory: {max: "1"}
    move: {}
    resync: {from: [{prepare: reset}]}
    upgrade: {}
    rollout: {}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: failover-first, namespace: team}
spec:
  network: cosmos
  role: Validator
  selector: {matchLabels: {app: failover-first}}
  needs: [{policy: shortest-repairs}, {policy: repairs, match: SameOrdinal}]
  guard: {duties: {clearFor: 1s, waitAtMost: 10m}}
  remediation: {failover: {group: operated, first: true}, restart: {}, upgrade: {}, rollout: {}, grow: {max: 1Ti}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: standby, namespace: team}
spec:
  network: cosmos
  role: Relayer
  selector: {matchLabels: {app: standby}}
  needs: [{policy: repairs, match: Serving}]
  telemetry: [{name: rest, hermes: {}}, {name: metrics, scrape: {reads: Hermes}}]
  remediation:
    clearPackets: {port: rest}
    standby: {kind: StatefulSet, primary: hermes, secondary: spare, returnAfter: 6h}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: op-node, namespace: team}
spec:
  network: ethereum
  role: FullNode
  selector: {matchLabels: {app: op-node}}
  needs: [{policy: portless-execution, match: SamePod}]
  telemetry: [{name: rpc, opNode: {port: 9545, path: /}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: portless-execution, namespace: team}
spec:
  network: ethereum
  role: FullNode
  selector: {matchLabels: {app: portless-execution}}
  telemetry: [{name: rpc, execution: {}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: portless-consensus, namespace: team}
spec:
  network: beacon
  role: FullNode
  selector: {matchLabels: {app: portless-consensus}}
  telemetry: [{name: rpc, consensus: {}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: portless-substrate, namespace: team}
spec:
  network: polkadot
  role: FullNode
  selector: {matchLabels: {app: portless-substrate}}
  telemetry: [{name: rpc, substrate: {}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: portless-solana, namespace: team}
spec:
  network: solana
  role: FullNode
  selector: {matchLabels: {app: portless-solana}}
  telemetry: [{name: rpc, solana: {}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: portless-web3signer, namespace: team}
spec:
  network: beacon
  role: Signer
  selector: {matchLabels: {app: portless-web3signer}}
  telemetry: [{name: rpc, web3signer: {}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: portless-chainlink, namespace: team}
spec:
  network: ethereum
  role: Oracle
  selector: {matchLabels: {app: portless-chainlink}}
  telemetry: [{name: rpc, chainlink: {}}]
---
apiVersion: mainstay.dev/v1alpha1
kind: FailoverGroup
metadata: {name: operated, namespace: team}
spec:
  network: declared
  identity: declared-1.6868686868686868686868686868686868686868686868686868686868686868
  members: [{name: a, pod: operated-0}, {name: b, statefulSet: operated-b}]
  handover: {gate: {}}
---
apiVersion: mainstay.dev/v1alpha1
kind: SigningIdentity
metadata: {name: 1.a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8a8}
spec:
  network: beacon
  namespace: team
  group: key-set
  additionalKeys: [a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9a9]
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeRemediation
metadata: {name: requested-clearpackets, namespace: team}
spec:
  network: cosmos
  policy: {name: standby, uid: u, generation: 1}
  target: {slot: a-0, pod: a-0, uid: u}
  attempt: 1
  action: {clearPackets: {within: 1m}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeRemediation
metadata: {name: requested-dialpeers, namespace: team}
spec:
  network: cosmos
  policy: {name: standby, uid: u, generation: 1}
  target: {slot: a-0, pod: a-0, uid: u}
  attempt: 1
  action: {dialPeers: {within: 1m}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeRemediation
metadata: {name: requested-standby, namespace: team}
spec:
  network: cosmos
  policy: {name: standby, uid: u, generation: 1}
  target: {slot: a-0, pod: a-0, uid: u}
  attempt: 1
  action: {standby: {kind: Deployment, from: a, to: b, within: 10m, clear: 5s}}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: third-presets-cosmos-relayer, namespace: team}
spec:
  network: cosmos
  role: Relayer
  selector: {matchLabels: {app: third-presets-cosmos-relayer}}
  rules:
  - {name: preset/undelivered, disabled: true}
---
apiVersion: mainstay.dev/v1alpha1
kind: NodeHealthPolicy
metadata: {name: third-presets-cosmos-validator, namespace: team}
spec:
  network: cosmos
  role: Validator
  selector: {matchLabels: {app: third-presets-cosmos-validator}}
  rules:
  - {name: preset/unsigned, disabled: true}
