# A beacon node and its execution client: the table in docs/needs.md, row by row.
name: pair-beacon-stalls
about: A beacon node stands, and so its execution client gets no blocks.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SameOrdinal}]}}
- {name: geth, executionOf: beacon}
events:
- {fault: stalled, targets: [beacon-0], endedBy: [restart]}
expect: repair
within: {restart: 4m}
---
name: pair-beacon-hangs
about: A beacon node is silent, and so its execution client gets no blocks.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SameOrdinal}]}}
- {name: geth, executionOf: beacon}
events:
- {fault: hung, targets: [beacon-0], endedBy: [restart]}
expect: repair
within: {restart: 4m}
---
name: pair-stands-until-execution-restarts
about: Both clients stand, and only a restart of the execution client helps.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SameOrdinal}]}}
- {name: geth, executionOf: beacon}
events:
- {fault: stalled, targets: [beacon-0], endedBy: [restart], restartOf: [geth-0]}
expect: repair
causes: [Stalled, Partner]
within: {recovery: 17m}
---
name: pair-engine-api-dies
about: An execution client answers its RPC, and no longer its beacon node.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SameOrdinal}]}}
- {name: geth, executionOf: beacon}
events:
- {fault: unready, targets: [beacon-0], endedBy: [restart], restartOf: [geth-0]}
- {fault: stalled, targets: [beacon-0], endedBy: [restart], restartOf: [geth-0]}
expect: repair
within: {restart: 4m}
---
name: pair-execution-hangs
about: An execution client is silent, and so its beacon node stands.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SameOrdinal}]}}
- {name: geth, executionOf: beacon}
events:
- {fault: hung, targets: [geth-0], endedBy: [restart]}
expect: repair
within: {restart: 4m}
---
name: pair-execution-sync-sticks
about: An execution client says that it syncs and makes no progress, and its beacon node stands.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SameOrdinal}]}}
- {name: geth, executionOf: beacon}
events:
- {fault: {stalled: {syncing: true}}, targets: [geth-0], endedBy: [restart]}
- {fault: stalled, targets: [beacon-0], endedBy: [restart], restartOf: [geth-0]}
expect: repair
causes: [Stalled, Partner]
---
name: pair-execution-syncs
about: A beacon node stands while its execution client catches up.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SameOrdinal}]}}
- {name: geth, executionOf: beacon}
events:
- {fault: syncing, targets: [geth-0], lasts: 7m}
- {fault: stalled, targets: [beacon-0], lasts: 7m}
expect: wait
---
name: pair-beacon-api-fails
about: A beacon node leaves most requests unanswered, and still drives its execution client.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SameOrdinal}]}}
- {name: geth, executionOf: beacon}
events:
- {fault: hung, requests: 95, targets: [beacon-0], endedBy: [restart]}
expect: repair
---
name: pair-execution-stalls
about: An execution client stands, and its beacon node goes on optimistically.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SameOrdinal}]}}
- {name: geth, executionOf: beacon}
events:
- {fault: stalled, targets: [geth-0], endedBy: [restart]}
expect: repair
within: {restart: 4m}
---
name: pair-in-one-pod-beacon-stalls
about: A beacon node stands, and with it the execution client in its pod.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SamePod}]}}
- {name: geth, executionOf: beacon, samePod: true}
events:
- {fault: stalled, targets: [beacon-0], endedBy: [restart]}
expect: repair
within: {restart: 4m}
---
name: pair-in-one-pod-execution-hangs
about: An execution client is silent, and the beacon node in its pod stands.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SamePod}]}}
- {name: geth, executionOf: beacon, samePod: true}
events:
- {fault: hung, targets: [geth-0], endedBy: [restart]}
expect: repair
within: {restart: 4m}
---
name: pair-in-one-pod-restart-fails
about: Both clients of one pod stand, also after its restart.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon, policy: {needs: [{policy: geth, match: SamePod}]}}
- {name: geth, executionOf: beacon, samePod: true}
events:
- {fault: stalled, targets: [beacon-0]}
expect: alert
causes: [Stalled]
for: 30m
