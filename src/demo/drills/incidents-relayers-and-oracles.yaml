# Incidents of relayers and oracles. README.md says how a report becomes a drill.
name: rly-transfers-days-late
about: A bug keeps a relayer from finding the waiting packets, and transfers arrive days late.
source: https://github.com/dymensionxyz/roller/issues/559
# Hermes stands in for rly, and shows no backlog, because rly did not find the packets.
network: {family: CometBFT, references: 2}
workloads:
- {name: relayer, role: Relayer}
events:
- {fault: missesDuties, log: Failed to query packet commitments after max retries, endedBy: [patch]}
expect: alert
causes: [Stalled]
---
name: chainlink-job-kills-node
about: One run of a job makes the node panic at every start, until a person ends the run in the database.
source: https://github.com/smartcontractkit/chainlink/issues/5097
network: {family: EthereumExecution, references: 2}
workloads:
- {name: oracle, role: Oracle}
events:
- fault: {crashLoop: {exitCode: 2, message: "panic: runtime error: slice bounds out of range [:32] with capacity 0"}}
  endedBy: [configuration]
expect: alert
causes: [Unknown]
---
name: hermes-blocked-by-clearing
about: A relayer relays nothing while it tries to clear 20,000 packets, also after a restart. Turning clearing off ended it.
source: https://github.com/informalsystems/hermes/issues/4071
# Left out: the backlog is large from the beginning.
network: {family: CometBFT, references: 2}
workloads:
- {name: relayer, role: Relayer}
events:
- {fault: backlog, endedBy: [configuration]}
expect: alert
causes: [Configuration, Stalled]
---
name: hermes-gas-too-low
about: A relayer stops delivering, because its gas price and gas limit are too low.
source: https://github.com/penumbra-zone/penumbra/pull/3654
# Left out: the errors of its transactions.
network: {family: CometBFT, references: 2}
workloads:
- {name: relayer, role: Relayer}
events:
- {fault: backlog, endedBy: [configuration]}
expect: alert
causes: [Configuration, Wallet]
---
name: youves-oracle-reads-stuck-node
about: One of the nodes that an oracle reads is stuck and still answers, so that the oracle delivers no prices.
source: https://docs.youves.com/postmortems/postmortem_incident_3
# Chainlink stands in for this Tezos oracle. The stuck node is another party's, so it has no policy.
# Its contract has no `latestRoundData`, so no `feed` can watch it.
network: {family: EthereumExecution, blockTime: 30s, references: 2}
workloads:
- {name: oracle, role: Oracle}
events:
- {fault: missesDuties, endedBy: [upstream, patch]}
expect: alert
causes: [Upstream]
---
name: pythnet-nodes-behind-after-upgrade
about: Many parties upgrade at once, and the load of their syncs leaves the nodes behind a price feed lagging on and off.
source: https://pyth-network.notion.site
# Shortened from seven and a half hours. Left out: the Wormhole guardians that read the nodes, and the prices.
network: {family: Solana, references: 2}
workloads:
- {name: node}
events:
- {fault: {lagging: {syncing: true}}, lasts: 10m, every: 20m}
expect: wait
causes: [Behind]
for: 80m
---
name: lido-oracle-report-late
about: An oracle cannot handle a missed slot, and its report waits six hours for a patch.
source: https://blog.lido.fi/post-mortem-delayed-oracle-report/
# Chainlink stands in for this oracle. Nothing shows that a `feed` could read the time of its daily report.
network: {family: EthereumExecution, references: 2}
workloads:
- {name: oracle, role: Oracle}
events:
- {fault: missesDuties, endedBy: [patch]}
expect: alert
causes: [Stalled]
---
name: hyperlane-only-rpc-down
about: A Hyperlane validator has one RPC endpoint, and is stuck for as long as that is down.
source: https://github.com/hyperlane-xyz/hyperlane-monorepo/issues/3425
# The chain was Neutron; the family here selects the Hyperlane agent. Left out: the endpoint, which has no policy.
network: {family: EthereumExecution, blockTime: 2s, references: 2}
workloads:
- {name: agent, role: Relayer}
events:
- {fault: stalled, endedBy: [upstream]}
expect: alert
mayRepair: true
causes: [Upstream]
---
name: rly-quits-on-mixed-endpoint
about: A relayer's endpoint mixes pruned and archive nodes, and the relayer quits without relaying.
source: https://github.com/dymensionxyz/roller/issues/576
# Hermes stands in for rly. Left out: the endpoint.
network: {family: CometBFT, references: 2}
workloads:
- {name: relayer, role: Relayer}
events:
- {fault: {crashLoop: {message: no transactions to relay}}, endedBy: [upstream]}
expect: alert
mayRepair: true
causes: [Upstream]
---
name: hermes-stops-relaying
about: A relayer runs and stops relaying, for no reason that was found. Only a restart helps.
source: https://github.com/informalsystems/hermes/issues/3819
# Assumed: it still gets events, so that its backlog grows.
network: {family: CometBFT, references: 2}
workloads:
- {name: relayer, role: Relayer}
events:
- {fault: backlog, endedBy: [restart]}
expect: repair
causes: [Stalled]
---
name: hermes-without-websocket
about: A relayer has no websocket connection, sees no packets, and relays only what a person clears.
source: https://github.com/informalsystems/hermes/issues/3596
network: {family: CometBFT, references: 2}
workloads:
- {name: relayer, role: Relayer, new: true}
events:
- {fault: stalled, endedBy: [clear]}
expect: alert
mayRepair: true
causes: [Upstream, Configuration]
---
name: hermes-too-new-for-chain
about: A relayer does not relay for one chain, with which only its old releases work.
source: https://github.com/informalsystems/hermes/issues/3796
# Assumed: it sees the packets, so that its backlog grows.
network: {family: CometBFT, blockTime: 400ms, references: 2}
workloads:
- {name: relayer, role: Relayer}
events:
- {fault: backlog, endedBy: [rollback]}
expect: alert
causes: [Configuration, UpgradeNeeded]
---
name: hermes-websocket-goes-silent
about: A relayer does not notice that its stream of events has ended. It relays again once it connects anew.
source: https://github.com/informalsystems/hermes/pull/4428
# The report is a patch that reconnects; that a restart does the same is assumed. The preset's rule `deaf` was made from it.
network: {family: CometBFT, references: 2}
workloads:
- {name: relayer, role: Relayer}
events:
- {fault: stalled, endedBy: [restart]}
expect: repair
causes: [Stalled, Upstream]
