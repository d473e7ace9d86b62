# Validators and relayers with what they need: sentries, signers, beacon nodes, RPC nodes and a standby.
name: relayer-upstream-stalls
about: The node that a relayer is connected to answers and gets no blocks.
network: {family: CometBFT, references: 2}
workloads:
- name: nodes
  pods: 2
  policy:
    remediation: {switchUpstream: {prefer: [{statefulset.kubernetes.io/pod-name: nodes-0}]}, reroute: {}, restart: {}, page: {}}
- {name: relayer, role: Relayer, owner: Deployment, uses: nodes, policy: {needs: [{policy: nodes, match: Serving}]}}
events:
- {fault: stalled, targets: [nodes-0], endedBy: [restart]}
expect: repair
causes: [Stalled]
within: {restart: 45s}
---
name: validator-client-loses-beacon-node
about: The beacon node of a validator client refuses connections, and there is another.
network: {family: EthereumConsensus, references: 2}
workloads:
- name: beacons
  pods: 2
  policy:
    remediation: {switchUpstream: {prefer: [{statefulset.kubernetes.io/pod-name: beacons-0}]}, restart: {}, page: {}}
- {name: client, role: Validator, client: lighthouse, uses: beacons, policy: {needs: [{policy: beacons, match: Serving}]}}
events:
- {fault: closed, targets: [beacons-0], endedBy: [restart]}
expect: repair
causes: [Hung]
---
name: validator-behind-stalled-sentry
about: The only sentry of a validator gets no blocks, and so the validator gets none.
network: {family: CometBFT, references: 2}
workloads:
- {name: sentry, role: Sentry}
- {name: validator, role: Validator, uses: sentry, policy: {needs: [{policy: sentry}]}}
events:
- {fault: stalled, targets: [sentry-0], endedBy: [restart]}
expect: repair
causes: [Upstream]
---
name: validator-loses-its-sentries
about: A validator dials the old addresses of its sentries, whose pods were replaced.
network: {family: CometBFT, references: 2}
workloads:
- name: validator
  role: Validator
  policy: {needs: [{policy: sentries}], remediation: {dialPeers: {from: sentries}, restart: {}, page: {}}}
- {name: sentries, role: Sentry, pods: 2}
events:
- {fault: {stalled: {peers: 0}}, endedBy: [peers]}
expect: repair
causes: [Upstream]
within: {recovery: 75s}
---
name: relayer-machine-lost
about: The machine of a relayer is lost, and a standby waits at zero replicas.
network: {family: CometBFT, references: 2}
workloads:
- name: relayer
  role: Relayer
  owner: Deployment
  policy: {remediation: {restart: {}, standby: {primary: relayer, secondary: spare}, page: {}}}
events:
- {fault: machineLost}
expect: repair
causes: [MachineLost]
within: {recovery: 4m}
---
name: oracle-upstream-stalls
about: The node that an oracle reads answers and gets no blocks, and there is another.
network: {family: EthereumExecution, references: 2}
workloads:
- name: nodes
  pods: 2
  policy:
    remediation: {switchUpstream: {prefer: [{statefulset.kubernetes.io/pod-name: nodes-0}]}, restart: {}, page: {}}
- name: oracle
  role: Oracle
  uses: nodes
  policy:
    needs: [{policy: nodes, match: Serving}]
    telemetry: [{name: feed, feed: {contract: "0x00000000000000000000000000000000000000fe", heartbeat: 15m}}]
events:
- {fault: stalled, targets: [nodes-0], endedBy: [restart]}
expect: repair
causes: [Stalled]
within: {restart: 1m}
---
name: oracle-misses-its-heartbeat
about: An oracle answers and publishes nothing, and its policy watches the feed.
network: {family: EthereumExecution, references: 2}
workloads:
- name: oracle
  role: Oracle
  policy:
    telemetry: [{name: feed, feed: {contract: "0x00000000000000000000000000000000000000fe", heartbeat: 24h}}]
events:
- {fault: missesDuties, endedBy: [patch]}
expect: alert
causes: [Stalled]
---
name: validator-and-its-signer-need-a-restart
about: A validator loses its remote signer, which its policy names, until both are restarted.
network: {family: CometBFT, references: 2}
workloads:
- {name: validator, role: Validator, policy: {needs: [{policy: signer}]}}
- {name: signer, role: Signer}
events:
- fault: stalled
  targets: [validator-0]
  log: "SignerListener: Ping timeout"
  endedBy: [restart]
  restartOf: [validator-0, signer-0]
expect: repair
causes: [Partner]
---
name: validator-logs-an-invalid-signature
about: A validator misses blocks, and its own log has the error of its threshold signer.
network: {family: CometBFT, references: 2}
workloads:
- {name: validator, role: Validator}
events:
- {fault: missesDuties, log: combined signature is not valid}
expect: alert
causes: [Partner]
for: 15m
