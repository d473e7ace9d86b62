# `mainstay demo --scenario` and `mainstay simulate --scenario` know these by their names without `scenario-`.
name: scenario-hung
about: "full-nodes-1 hangs: its port accepts connections and its readiness probe passes, but its RPC does not respond"
workloads:
- {name: full-nodes, pods: 5, startsIn: 5s}
events:
- {fault: hung, targets: [full-nodes-1], endedBy: [restart]}
expect: repair
causes: [Hung]
---
name: scenario-stuck
about: "full-nodes-1 is stuck: it responds, but its head no longer rises"
workloads:
- {name: full-nodes, pods: 5, startsIn: 5s}
events:
- {fault: stalled, targets: [full-nodes-1], endedBy: [restart]}
expect: repair
causes: [Stalled]
---
name: scenario-wedged
about: full-nodes-1 is stuck, and gets stuck again after each restart
workloads:
- {name: full-nodes, pods: 5, startsIn: 5s}
events:
- {fault: stalled, targets: [full-nodes-1], endedBy: [restart, restore], returnsAfter: 2m}
expect: alert
causes: [Stalled]
---
name: scenario-behind
about: full-nodes-1 is far behind, and catches up
workloads:
- {name: full-nodes, pods: 5, startsIn: 5s}
events:
- {fault: syncing, targets: [full-nodes-1], lasts: 11m}
expect: wait
---
name: scenario-half
about: three of five full nodes hang at once
workloads:
- {name: full-nodes, pods: 5, startsIn: 5s}
events:
- {fault: hung, targets: [full-nodes-0, full-nodes-1, full-nodes-2], endedBy: [restart]}
expect: repair
causes: [Hung]
---
name: scenario-all
about: all full nodes hang at once
workloads:
- {name: full-nodes, pods: 5, startsIn: 5s}
events:
- {fault: hung, targets: [full-nodes], endedBy: [restart]}
expect: repair
causes: [Hung]
---
name: scenario-cut
about: "no node can be reached: the cause is the network, or Mainstay itself"
workloads:
- {name: full-nodes, pods: 5, startsIn: 5s}
events:
- {fault: operatorCutOff, lasts: 10m}
expect: wait
causes: [Configuration]
---
name: scenario-halt
about: "the chain halts: the validators make no more blocks"
workloads:
- {name: full-nodes, pods: 5, startsIn: 5s}
events:
- {fault: chainHalt, lasts: 10m}
expect: wait
causes: [ChainHalted]
