# Incidents of rollups. README.md says how a report becomes a drill.
name: nitro-stopped-by-its-l1-node
about: A node stops syncing because of a bug in a release of its L1 node. Rolling that node back ended it.
source: https://github.com/OffchainLabs/nitro/issues/3127
# Left out: the L1 node, and the warnings about it in the log.
network: {family: EthereumExecution, blockTime: 250ms, references: 2}
workloads:
- {name: node}
events:
- {fault: stalled, endedBy: [upstream]}
expect: alert
causes: [Upstream]
---
name: base-sequencer-builds-no-blocks
about: A bug in block building stops the sequencer, and with it the chain, until there is a patch.
source: https://piqmarkets.com/crypto-digital-assets/story/base-layer-2-network-outages-caused-by-sequencer-bug-post-mo
# The chain stood for 136 minutes in all, longer than the drill.
network: {family: EthereumExecution, blockTime: 2s, references: 2}
workloads:
- {name: sequencer, role: Validator}
events:
- {fault: chainHalt}
expect: alert
causes: [ChainHalted]
---
name: op-geth-too-old-for-fork
about: A node whose release does not know a fork stands at the fork's block.
source: https://github.com/base/node/issues/180
network: {family: EthereumExecution, blockTime: 2s, references: 2}
workloads:
- {name: node}
events:
- {fault: stalled, log: forkChoiceUpdateV1 called post-shanghai, endedBy: [image]}
expect: alert
causes: [UpgradeNeeded]
---
name: l2geth-replica-halts
about: A replica stops importing blocks after some hours, without an error, and goes on after a restart.
source: https://github.com/ethereum-optimism/optimism/issues/2762
network: {family: EthereumExecution, blockTime: 1s, references: 2}
workloads:
- {name: node}
events:
- {fault: stalled, endedBy: [restart]}
expect: repair
causes: [Stalled]
---
name: optimism-replicas-lag-under-traffic
about: Tenfold traffic leaves all replicas minutes behind the sequencer for two hours, until it subsides.
source: https://github.com/ethereum-optimism/optimism/blob/e86e6be8b8b8fad07878a0e54f5c508fa54bde6b/docs/postmortems/2023-04-26-transaction-delays.md
# Assumed: three replicas, and references that have the sequencer's head. Left out: the real chain made a block per transaction.
network: {family: EthereumExecution, blockTime: 1s, references: 2}
workloads:
- {name: replicas, pods: 3}
events:
- {fault: {lagging: {speed: 93}}, targets: [replicas], lasts: 2h}
expect: wait
causes: [Behind]
for: 140m
---
name: scroll-network-flag-missing
about: A node that has long run without the flag of its network stops at a fork.
source: https://github.com/scroll-tech/go-ethereum/issues/732
network: {family: EthereumExecution, blockTime: 3s, references: 2}
workloads:
- {name: node}
events:
- {fault: stalled, endedBy: [configuration]}
expect: alert
causes: [Configuration, UpgradeNeeded, Stalled]
---
name: nitro-diverges-after-crash
about: After a crash a node's blocks differ from those of the sequencer's feed. Rewinding its database ended it.
source: https://github.com/OffchainLabs/nitro/issues/4687
# Assumed: its head stands at the block that differs.
network: {family: EthereumExecution, blockTime: 250ms, references: 2}
workloads:
- {name: node}
events:
- {fault: crash}
- {fault: wrongState, log: "blockhash from feed doesn't match locally", endedBy: [rewind]}
expect: alert
mayRepair: true
causes: [WrongState, DataCorrupt]
---
name: nitro-killed-by-trace-request
about: A request to trace one block kills the node each time that a client sends it.
source: https://github.com/OffchainLabs/nitro/issues/2862
# A new release was advised. Assumed: the request comes five minutes after each start.
network: {family: EthereumExecution, blockTime: 250ms, references: 2}
workloads:
- {name: node}
events:
- {fault: {crashLoop: {after: 5m, message: "CRIT [01-02|14:27:28.452] bad API call"}}, endedBy: [patch]}
expect: alert
causes: [Unknown]
---
name: kroma-sequencer-builds-wrong-block
about: The sequencer builds a wrong block, and the chain stands until the sequencer has its earlier data back.
source: https://github.com/kroma-network/kroma/pull/289
# The chain stood for three hours, longer than the drill. Left out: the fork between the sequencer and some nodes.
network: {family: EthereumExecution, blockTime: 2s, references: 2}
workloads:
- {name: sequencer, role: Validator}
events:
- {fault: chainHalt}
expect: alert
causes: [WrongState]
