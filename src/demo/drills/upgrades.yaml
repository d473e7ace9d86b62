# Upgrades of a chain, and new releases. `mainstay demo` shows those named repair-*.
name: repair-upgrade
about: Governance plans an upgrade whose image is declared, and the chain halts for two minutes.
network: {references: 2, upgrades: [{name: v2, image: "simulated:2.0"}]}
workloads:
- {name: validator, role: Validator, policy: {remediation: {restart: {}, upgrade: {}, page: {}}}}
- {name: nodes, pods: 2, policy: {remediation: {restart: {}, upgrade: {}, page: {}}}}
events:
- {fault: {upgrade: {in: 3m, halt: 2m}}}
expect: repair
---
name: repair-rollout
about: A new release works on one full node and crashes on the second, before it would have reached the validator.
network: {references: 2}
workloads:
- {name: validator, role: Validator, policy: {remediation: {restart: {}, rollout: {}, page: {}}}}
- {name: nodes, pods: 3, policy: {remediation: {restart: {}, rollout: {rollbackTo: ["simulated:1.0"]}, page: {}}}}
events:
- {fault: {rollout: {image: "simulated:2.0"}}, targets: [validator, nodes]}
- {fault: crashLoop, targets: [nodes-1], withImage: "simulated:2.0"}
expect: repair
for: 20m
---
name: upgrade-without-an-image
about: Governance plans an upgrade, and the policy is the preset.
network: {references: 2}
workloads:
- {name: nodes, pods: 2}
events:
- {fault: {upgrade: {in: 5m}}}
expect: alert
causes: [UpgradeNeeded]
for: 20m
---
name: image-of-an-upgrade-crashes
about: The declared image of an upgrade crashes on every node.
network: {references: 2, upgrades: [{name: v2, image: "simulated:2.0"}]}
workloads:
- {name: nodes, pods: 3, policy: {remediation: {restart: {}, upgrade: {}, page: {}}}}
events:
- {fault: {upgrade: {in: 3m}}}
- {fault: crashLoop, targets: [nodes], withImage: "simulated:2.0"}
expect: alert
causes: [BadRelease]
for: 20m
---
name: release-stalls-the-first-pod
about: Kubernetes rolls out a release with which a node answers and gets no blocks. The policy is the preset.
network: {references: 2}
workloads:
- {name: node}
events:
- {fault: {rollout: {image: "simulated:2.0"}}}
- {fault: stalled, withImage: "simulated:2.0"}
expect: alert
causes: [BadRelease]
for: 20m
---
name: declared-fork-stops-an-old-release
about: A node stands at a fork that its Network declares.
network: {family: EthereumExecution, blockTime: 2s, references: 2, upgrades: [{name: canyon, image: "simulated:2.0", at: 0s}]}
workloads:
- {name: node}
events:
- {fault: stalled, log: forkChoiceUpdateV1 called post-shanghai, endedBy: [image]}
expect: alert
causes: [UpgradeNeeded]
