# How long the shipped presets take to re-route and to restart.
name: time-to-replace-hung-node
about: One of three nodes hangs.
network: {family: CometBFT, references: 2}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: hung, targets: [nodes-1], endedBy: [restart]}
expect: repair
causes: [Hung]
within: {reroute: 15s, restart: 200s}
---
name: time-to-replace-failing-node
about: One of three nodes answers HTTP 503.
network: {family: CometBFT, references: 2}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: {errors: {http: 503}}, targets: [nodes-1], endedBy: [restart]}
expect: repair
causes: [Failing]
within: {reroute: 15s, restart: 200s}
---
name: time-to-replace-stalled-node
about: One of three nodes stalls, on a chain with a block every 6 seconds.
network: {family: CometBFT, references: 2}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: stalled, targets: [nodes-1], endedBy: [restart]}
expect: repair
causes: [Stalled]
within: {reroute: 35s, restart: 200s}
---
name: time-to-restart-hung-validator
about: A validator hangs and signs nothing while the chain advances.
network: {family: CometBFT, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: hung, endedBy: [restart]}
expect: repair
causes: [Hung]
within: {restart: 75s}
---
name: time-to-restart-validator-that-misses
about: A validator answers well and signs nothing while the chain advances.
network: {family: CometBFT, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: missesDuties, endedBy: [restart]}
expect: repair
causes: [Stalled, Key]
within: {restart: 75s}
---
name: time-to-restart-hung-relayer
about: A relayer hangs while its chain moves.
network: {family: CometBFT, blockTime: 2s, references: 1}
workloads:
- {name: relayer, role: Relayer, owner: Deployment}
events:
- {fault: hung, endedBy: [restart]}
expect: repair
within: {restart: 200s}
