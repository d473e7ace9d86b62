# Incidents of Kusama validators. README.md says how a report becomes a drill.
name: kusama-server-loses-power
about: A validator's server loses power for six sessions, until a person moves the validator to another one.
source: https://rotko.net/docs/validator_downtime_250619.html
network: {family: Substrate, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: machineLost, endedBy: [move]}
expect: alert
causes: [MachineLost]
---
name: kusama-imports-nothing-for-an-hour
about: A validator with 20 peers imports no block for an hour, and then goes on by itself.
source: https://github.com/paritytech/polkadot/issues/6771
# The report names no restart, so the drill does not assume that a restart helps. Left out: it was chilled.
network: {family: Substrate, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: {stalled: {peers: 20}}, lasts: 1h}
expect: wait
causes: [Stalled]
for: 80m
---
name: kusama-stuck-after-update
about: After an update to a release candidate a validator imports no blocks. Rolling back ended it.
source: https://github.com/paritytech/polkadot-sdk/issues/9862
network: {family: Substrate, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: {rollout: {image: "simulated:2.0"}}}
- {fault: {stalled: {syncing: true}}, log: Warp sync failed. Continuing with full sync., withImage: "simulated:2.0", endedBy: [rollback]}
expect: alert
mayRepair: true
causes: [BadRelease]
