# Incidents of Ethereum clients and validators. README.md says how a report becomes a drill.
name: geth-rejects-one-block
about: A damaged state database makes a node reject a valid block. Rewinding did not help.
source: https://github.com/ethereum/go-ethereum/issues/25396
# New data was advised; the report does not confirm that it helped.
network: {family: EthereumExecution, references: 2}
workloads:
- {name: node}
events:
- {fault: stalled, log: invalid merkle root, endedBy: [restore]}
expect: alert
mayRepair: true
causes: [DataCorrupt, WrongState]
---
name: teku-stuck-with-bad-peers
about: A beacon node sticks at one block during its sync, and passes it after a restart with other peers.
source: https://github.com/Consensys-Incorporated/teku/issues/2578
# Left out: the sync before and after. Here it sticks at the head and falls behind.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon}
events:
- {fault: {stalled: {syncing: true}}, log: Internal error while importing block, endedBy: [restart]}
expect: repair
causes: [Stalled]
---
name: besu-wrong-world-state
about: A bug in its storage makes a node reject valid blocks, also after a resync.
source: https://github.com/besu-eth/besu/issues/4151
network: {family: EthereumExecution, references: 2}
workloads:
- {name: node, client: besu}
events:
- {fault: stalled, log: World State Root does not match expected value, endedBy: [patch]}
expect: alert
causes: [WrongState, DataCorrupt]
---
name: prysm-validator-never-attests
about: A validator client that has waited for genesis runs without errors and attests only after a restart.
source: https://github.com/OffchainLabs/prysm/issues/6867
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: validator, role: Validator, client: prysm}
events:
- {fault: missesDuties, endedBy: [restart]}
expect: repair
causes: [Stalled, Key]
---
name: prysm-rejects-blocks
about: A bug of one release makes a beacon node reject blocks and go back to syncing. A restart helps for days.
source: https://github.com/OffchainLabs/prysm/issues/16266
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacon}
events:
- {fault: {stalled: {syncing: true, peers: 70}}, log: Block processing failure, endedBy: [restart, rollback]}
expect: repair
causes: [Stalled]
---
name: gnosis-no-blocks-four-times
about: Block producers build invalid blocks, so that the chain stands four times for some minutes and recovers each time.
source: https://hackmd.io/@dapplion/gnosis_oct19_postmorten
# Each halt lasts a slot for each invalid block: 41, 85, 146 and 144. Shortened: they were spread over a day.
network: {family: EthereumExecution, blockTime: 5s, references: 2}
workloads:
- {name: node}
events:
- {fault: chainHalt, lasts: 205s}
- {fault: chainHalt, at: 10m, lasts: 425s}
- {fault: chainHalt, at: 25m, lasts: 730s}
- {fault: chainHalt, at: 45m, lasts: 720s}
expect: wait
causes: [ChainHalted]
for: 70m
---
name: vouch-deployed-with-wrong-value
about: A pipeline deploys one wrong value, and the validator client no longer reaches its key manager.
source: https://research.lido.fi/t/post-mortem-staking-facilities-downtime-2025-01-22/9469
# Teku stands in for Vouch. Left out: the key manager.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: validator, role: Validator, client: teku}
events:
- {fault: rollout}
- {fault: missesDuties, afterRestart: true, endedBy: [configuration]}
expect: alert
causes: [BadRelease, Configuration, Partner]
---
name: vouch-hypervisor-crashes
about: The hypervisor under a validator client crashes, and stays down until a person reboots it.
source: https://research.lido.fi/t/post-mortem-staking-facilities-downtime-2025-06-08/10257
# Teku stands in for Vouch.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: validator, role: Validator, client: teku}
events:
- {fault: machineLost, endedBy: [move]}
expect: alert
causes: [MachineLost]
---
name: geth-damaged-after-exit
about: A node exits once and never syncs again, because its database is damaged. A snapshot ended it.
source: https://research.lido.fi/t/post-mortem-execution-layer-data-corruption-incident-april-28-2026/11694
# Left out: the beacon node, which turned optimistic, and its validators. Assumed: the node says that it syncs.
network: {family: EthereumExecution, references: 2}
workloads:
- {name: node}
events:
- {fault: crash}
- {fault: {stalled: {syncing: true}}, log: "retrieved hash chain is invalid: missing parent", endedBy: [restore]}
expect: alert
mayRepair: true
causes: [DataCorrupt]
---
name: maintenance-takes-last-beacon-node
about: One of three nodes is in maintenance and one is not in use when a change breaks the third, and validators stop.
source: https://research.lido.fi/t/cryptomanufaktur-2022-12-21-ethereum-validators-outage/3453
# Assumed: the two nodes refuse connections. The client does not use beacons-1.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: beacons, pods: 3, service: false}
- {name: validator, role: Validator, client: lighthouse}
events:
- {fault: closed, targets: [beacons-0], endedBy: [configuration]}
- {fault: closed, targets: [beacons-2], at: 5m, endedBy: [configuration]}
- {fault: stalled, targets: [validator-0], at: 5m, endedBy: [upstream, configuration]}
expect: alert
causes: [Upstream, Configuration]
---
name: erigon-hangs
about: A node stops syncing and answering, and works again after a restart.
source: https://github.com/erigontech/erigon/issues/4510
network: {family: EthereumExecution, references: 2}
workloads:
- {name: node}
events:
- {fault: hung, endedBy: [restart]}
expect: repair
causes: [Hung]
---
name: erigon-pauses-and-jumps
about: A node stands, then imports 30 to 200 blocks at once, and repeats that until it passes. Restarts are of no use.
source: https://github.com/erigontech/erigon/issues/12986
# Three pauses of 30, 100 and 200 blocks stand for several hours of them.
network: {family: EthereumExecution, references: 2}
workloads:
- {name: node}
events:
- {fault: stalled, lasts: 6m}
- {fault: stalled, at: 8m, lasts: 20m}
- {fault: stalled, at: 30m, lasts: 40m}
expect: wait
causes: [Stalled, Behind]
for: 90m
---
name: erigon-five-nodes-at-one-block
about: Five Polygon nodes have downloaded the same bad segment, and their syncs stop at the same block.
source: https://github.com/erigontech/erigon/issues/10886
# Other data was advised; the report does not confirm that it helped. Left out: the sync up to that block.
network: {family: EthereumExecution, blockTime: 2s, references: 2}
workloads:
- {name: nodes, pods: 5}
events:
- {fault: {stalled: {syncing: true}}, targets: [nodes], endedBy: [restore]}
expect: alert
causes: [DataCorrupt, WrongState]
---
name: teku-validators-blocked-by-fallback
about: A sick fallback beacon node blocks two validator clients, until a person restarts them.
source: https://research.lido.fi/t/post-mortem-stakely-june-16-2025-incident/10366
# Left out: the fallback node.
network: {family: EthereumConsensus, references: 2}
workloads:
- {name: validators, role: Validator, client: teku, pods: 2}
events:
- {fault: missesDuties, targets: [validators], endedBy: [restart]}
expect: repair
causes: [Upstream]
---
name: geth-stands-for-hours
about: A node runs and imports nothing for hours, and then goes on by itself.
source: https://github.com/ethereum/go-ethereum/issues/15824
# Shortened from nine hours. The node was not restarted, so the drill does not assume that a restart helps.
network: {family: EthereumExecution, blockTime: 15s, references: 2}
workloads:
- {name: node}
events:
- {fault: stalled, lasts: 90m}
expect: wait
causes: [Stalled]
for: 2h
---
name: geth-classic-sync-sticks
about: A node's sync sticks now and then, and goes on after a restart.
source: https://github.com/ethereumproject/go-ethereum/issues/702
# Left out: it sticks again later; the report does not say how soon.
network: {family: EthereumExecution, blockTime: 14s, references: 2}
workloads:
- {name: node}
events:
- {fault: {stalled: {syncing: true, peers: 8}}, endedBy: [restart]}
expect: repair
causes: [Stalled]
