# Plain faults of full nodes, on the small fleets that charts make by default.
name: hung-only-node
about: The only node accepts connections and no longer answers, and there are no references.
network: {family: CometBFT, references: 0}
workloads:
- {name: node}
events:
- {fault: hung, endedBy: [restart]}
expect: repair
causes: [Hung]
---
name: hung-one-of-two
about: One of two nodes hangs, and there are no references.
network: {family: CometBFT, references: 0}
workloads:
- {name: nodes, pods: 2}
events:
- {fault: hung, targets: [nodes-1], endedBy: [restart]}
expect: repair
causes: [Hung]
---
name: hung-two-of-three
about: Two of three nodes hang, and there are no references.
network: {family: CometBFT, references: 0}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: hung, targets: [nodes-1, nodes-2], endedBy: [restart]}
expect: repair
causes: [Hung]
---
name: hung-all
about: All three nodes hang while the references advance.
network: {family: CometBFT, references: 2}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: hung, targets: [nodes], endedBy: [restart]}
expect: repair
causes: [Hung]
for: 1h
---
name: hung-all-and-restart-fails
about: All three nodes hang while the references advance, and a restart does not help.
network: {family: CometBFT, references: 2}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: hung, targets: [nodes], endedBy: [patch]}
expect: alert
causes: [Hung]
---
name: http-500
about: One of three nodes answers every request with HTTP 500.
network: {family: CometBFT, references: 0}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: errors, targets: [nodes-1], endedBy: [restart]}
expect: repair
causes: [Failing]
---
name: rpc-errors
about: One of three nodes answers every request with a JSON-RPC error.
network: {family: EthereumExecution, references: 0}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: {errors: {rpc: -32603, message: internal error}}, targets: [nodes-1], endedBy: [restart]}
expect: repair
causes: [Failing]
---
name: answers-now-and-then
about: One of three nodes leaves most requests unanswered, and answers the others well.
network: {family: CometBFT, references: 0}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: hung, requests: 70, targets: [nodes-1], endedBy: [restart]}
expect: repair
causes: [Hung, Failing]
---
name: stalled-one-of-two
about: One of two nodes answers with a head that stands, and there are no references.
network: {family: CometBFT, references: 0}
workloads:
- {name: nodes, pods: 2}
events:
- {fault: stalled, targets: [nodes-1], endedBy: [restart]}
expect: repair
causes: [Stalled]
---
name: stalled-only-node
about: The only node answers with a head that stands while its peers go on, and there are no references.
network: {family: CometBFT, references: 0}
workloads:
- {name: node}
events:
- {fault: stalled, endedBy: [restart]}
expect: repair
causes: [Stalled]
---
name: stalled-all-at-one-height
about: All three nodes stand at one height while the references advance, as after a missed upgrade.
network: {family: CometBFT, references: 2}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: stalled, targets: [nodes], endedBy: [image]}
expect: alert
causes: [UpgradeNeeded, WrongState, Stalled]
---
name: halt
about: The chain stands for 20 minutes, and the references with it.
network: {family: CometBFT, references: 2}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: chainHalt, lasts: 20m}
expect: wait
causes: [ChainHalted]
---
name: halt-seen-by-only-node
about: The chain stands for 20 minutes, and there is one node and no reference.
network: {family: CometBFT, references: 0}
workloads:
- {name: node}
events:
- {fault: chainHalt, lasts: 20m}
expect: wait
causes: [ChainHalted]
---
name: two-of-three-far-behind
about: Two of three nodes stand at the same old height, and there are no references to outvote them.
network: {family: CometBFT, references: 0}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: stalled, targets: [nodes-1, nodes-2], endedBy: [restart]}
expect: repair
causes: [Stalled, Behind]
for: 1h
---
name: download-in-init-container
about: One of three pods downloads a snapshot in an init container for 45 minutes.
# Other pods serve, so any page is a false alarm.
network: {family: CometBFT, references: 0}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: initializing, targets: [nodes-2], lasts: 45m}
expect: wait
for: 1h
---
name: port-never-answered
about: The pods of a new workload listen on another port than the one that the policy asks.
network: {family: CometBFT, references: 2}
workloads:
- {name: nodes, pods: 3, new: true}
events:
- {fault: closed, targets: [nodes], endedBy: [configuration]}
expect: alert
causes: [Configuration]
---
name: machine-lost
about: The Kubernetes node under one of three pods of a StatefulSet stops answering.
network: {family: CometBFT, references: 0}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: machineLost, targets: [nodes-1], endedBy: [move]}
expect: alert
causes: [MachineLost]
---
name: overload
about: For 20 minutes clients send more than three nodes can serve, so that taking one out makes it worse.
network: {family: CometBFT, references: 2}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: {overload: {load: 150}}, targets: [nodes], lasts: 20m}
expect: wait
causes: [Overloaded]
---
name: overload-of-two
about: For 20 minutes clients send more than two nodes can serve, and there are no references.
workloads:
- {name: nodes, pods: 2}
events:
- {fault: {overload: {load: 150}}, targets: [nodes], lasts: 20m}
expect: wait
causes: [Overloaded]
---
name: ordinary-noise
about: A healthy fleet has late answers, single timeouts, slow blocks, a compaction and a rollout.
# The pause of a minute is the compaction. Any page is a false alarm.
network: {family: CometBFT, references: 0}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: {slow: {latency: 1500ms}}, targets: [nodes-0], lasts: 30s, every: 7m}
- {fault: hung, targets: [nodes-1], at: 1m, lasts: 5s, every: 11m}
- {fault: hung, targets: [nodes-2], at: 2m, lasts: 9s, every: 17m}
- {fault: chainHalt, at: 4m, lasts: 30s, every: 23m}
- {fault: hung, targets: [nodes-0], at: 32m, lasts: 1m}
- {fault: rollout, targets: [nodes], at: 65m}
expect: wait
for: 2h
