# What a restart cannot repair. `mainstay demo` shows those named repair-*.
name: repair-grow
about: The disk of a node fills, and grows before it is full.
network: {references: 2}
workloads:
- {name: nodes, pods: 2, policy: {remediation: {restart: {}, grow: {max: 200Gi}, page: {}}}}
events:
- {fault: {diskFills: {used: 79, perHour: 60}}, targets: [nodes-1], lasts: 3m}
expect: repair
---
name: repair-memory
about: A node needs more memory than its limit, and is killed again and again.
network: {references: 2}
workloads:
- {name: nodes, pods: 2, policy: {remediation: {restart: {}, memory: {max: 16Gi}, page: {}}}}
events:
- {fault: {needsMemory: {size: 9Gi}}, targets: [nodes-1]}
expect: repair
for: 12m
---
name: repair-move
about: The machine of a StatefulSet's pod is gone.
network: {references: 2}
workloads:
- {name: nodes, pods: 2, policy: {remediation: {restart: {}, move: {}, page: {}}}}
events:
- {fault: machineLost, targets: [nodes-1]}
expect: repair
---
name: repair-resync
about: The database of a node is damaged, and its init container replaces it.
network: {references: 2}
workloads:
- {name: nodes, pods: 2, policy: {remediation: {restart: {}, resync: {from: [{prepare: reset}]}, page: {}}}}
events:
- {fault: {crashLoop: {message: "leveldb: manifest corrupted"}}, targets: [nodes-1], endedBy: [restore]}
expect: repair
---
name: repair-snapshot
about: The database of a node is damaged, and it gets a volume from a snapshot.
network: {references: 2}
workloads:
- {name: nodes, pods: 2, policy: {remediation: {restart: {}, resync: {from: [{snapshot: {}}]}, page: {}}}}
events:
- {fault: {crashLoop: {message: "leveldb: manifest corrupted"}}, targets: [nodes-1], endedBy: [restore]}
expect: repair
---
name: disk-fills-without-grow
about: The disk of a node fills, and its policy is the preset.
network: {references: 2}
workloads:
- {name: nodes, pods: 2}
events:
- {fault: {diskFills: {used: 85, perHour: 60}}, targets: [nodes-1]}
expect: alert
causes: [DiskFull]
for: 30m
---
name: disks-are-full-together
about: The disks of all validators are full at once.
network: {references: 2}
workloads:
- {name: validators, role: Validator, pods: 3, policy: {remediation: {restart: {}, grow: {max: 200Gi}, page: {}}}}
events:
- {fault: {diskFills: {used: 100, perHour: 1}}, targets: [validators], lasts: 10m}
expect: repair
causes: [DiskFull]
---
name: memory-kills-without-the-step
about: A node needs more memory than its limit, and its policy is the preset.
network: {references: 2}
workloads:
- {name: nodes, pods: 2}
events:
- {fault: {needsMemory: {size: 9Gi}}, targets: [nodes-1]}
expect: alert
causes: [OutOfMemory]
for: 15m
---
name: memory-rises-twice-and-outlasts-the-pod
about: One raise of the limit is not enough, and later the pod is replaced by one with the template's limit.
network: {references: 2}
workloads:
- {name: node, policy: {remediation: {restart: {}, memory: {max: 16Gi}, page: {}}}}
events:
- {fault: {needsMemory: {size: 12Gi}}}
- {fault: deleted, at: 15m}
expect: repair
causes: [OutOfMemory]
for: 25m
---
name: memory-limit-is-at-its-highest
about: A node needs more memory than its policy allows.
network: {references: 2}
workloads:
- {name: nodes, pods: 2, policy: {remediation: {restart: {}, memory: {max: 10Gi}, page: {}}}}
events:
- {fault: {needsMemory: {size: 20Gi}}, targets: [nodes-1]}
expect: alert
causes: [OutOfMemory]
for: 20m
---
name: only-the-kubelet-dies
about: The kubelet of a machine dies, and its pod keeps running.
network: {references: 2}
workloads:
- {name: nodes, pods: 2, policy: {remediation: {restart: {}, move: {}, page: {}}}}
events:
- {fault: kubeletDown, targets: [nodes-1]}
expect: alert
causes: [MachineLost]
for: 25m
---
name: hung-on-a-cordoned-machine
about: A node hangs on a machine that is cordoned.
network: {references: 2}
workloads:
- {name: nodes, pods: 2, policy: {remediation: {restart: {}, move: {}, page: {}}}}
events:
- {fault: cordoned, targets: [nodes-1]}
- {fault: hung, targets: [nodes-1], endedBy: [move]}
expect: repair
causes: [Hung]
---
name: rollback-fails-and-reset-helps
about: A node computes a wrong app hash, and one block back it does so again.
network: {references: 2}
workloads:
- name: nodes
  pods: 2
  policy: {remediation: {restart: {}, resync: {from: [{prepare: rollback}, {prepare: reset}]}, page: {}}}
events:
- {fault: {crashLoop: {exitCode: 2, message: wrong Block.Header.AppHash}}, targets: [nodes-1], endedBy: [restore]}
expect: repair
causes: [WrongState]
---
name: release-breaks-every-node
about: All nodes compute a wrong app hash, because of their release.
network: {references: 2}
workloads:
- {name: nodes, pods: 3, policy: {remediation: {restart: {}, resync: {from: [{prepare: reset}]}, page: {}}}}
events:
- {fault: {crashLoop: {exitCode: 2, message: wrong Block.Header.AppHash}}, targets: [nodes], endedBy: [image]}
expect: alert
causes: [WrongState]
for: 20m
