# Incidents of Solana nodes. README.md says how a report becomes a drill.
name: solana-back-after-one-panic
about: A validator panics once while it replays blocks, and is back by itself after a start of 30 minutes.
source: https://github.com/solana-labs/solana/issues/28485
# Left out: the text of the panic.
network: {family: Solana, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: crash}
- {fault: starting, lasts: 30m}
expect: wait
causes: [Starting]
for: 50m
---
name: solana-delinquent-with-many-others
about: A validator and 5 % of all others are behind and delinquent for 161 minutes. Restarts did not help.
source: https://github.com/solana-labs/solana/issues/24429
# The other delinquent validators are one that is not watched, with 1/18 of the stake.
network: {family: Solana, references: 2}
workloads:
- {name: validator, role: Validator}
- {name: others, role: Validator, watched: false}
events:
- {fault: {lagging: {speed: 90, syncing: true}}, lasts: 161m}
- {fault: missesDuties, targets: [validator, others], lasts: 161m}
expect: wait
causes: [Behind]
for: 3h
---
name: solana-crashes-until-failover
about: A validator crashes and casts no votes for an hour, until a person moves its identity to the backup.
source: https://www.solanavibestation.com/blog/from-outage-to-opportunity
# Left out: the backup. Assumed: the process does not come back, and its machine stays up.
network: {family: Solana, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: crashLoop, endedBy: [failover]}
expect: alert
causes: [Unknown]
---
name: solana-halts-on-client-bug
about: A bug in the client halts the whole cluster, which needs a new release and a joint restart.
source: https://coinbrit.news/solana-network-prepares-for-restart-following-major-outage/
network: {family: Solana, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: chainHalt}
expect: alert
causes: [ChainHalted]
---
name: solana-halts-on-duplicate-blocks
about: Another party runs one identity twice, the cluster cannot agree on a fork, and it needs a joint restart.
source: https://solanachain.news/solana-back-online-following-latest-network-outage/2022/10/01/
# Left out: the forks. All nodes stand at the same slot.
network: {family: Solana, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: chainHalt}
expect: alert
causes: [ChainHalted]
---
name: solana-standby-panics
about: A standby panics whenever it has caught up and sees the votes of the primary. A new release made it rare.
source: https://github.com/solana-labs/solana/issues/32880
# The standby does not vote, so it is a full node here. Assumed: a start takes 10 minutes, and the panic comes 2 later.
# Left out: a restart during such a start loses its progress, which the drill does not count as harm.
network: {family: Solana, references: 2}
workloads:
- {name: standby, service: false, startsIn: 10m}
- {name: primary, role: Validator}
events:
- fault:
    crashLoop:
      after: 12m
      message: "panicked at 'a bank at last_voted_slot(...) is a frozen bank so must have been added to heaviest_subtree_fork_choice at time of freezing'"
  targets: [standby-0]
  endedBy: [patch]
expect: alert
causes: [Unknown]
for: 1h
---
name: solana-too-old-for-feature
about: A full node on an old release stands at the slot where a feature is activated.
source: https://github.com/solana-labs/solana/issues/21580
# A new release was advised; the report does not confirm that it helped.
network: {family: Solana, references: 2}
workloads:
- {name: node}
events:
- {fault: stalled, log: Waiting to switch vote, endedBy: [image]}
expect: alert
causes: [UpgradeNeeded]
for: 1h
