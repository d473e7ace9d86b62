# Each of these fleets needs one mechanism of healing, which `about` names.
name: lone-validator-stalls-while-mainstay-restarts
about: One reference shows that the chain moves, also to a new process of Mainstay.
network: {family: Substrate, blockTime: 12s, references: 1}
workloads:
- {name: nodes, role: Validator}
events:
- {fault: stalled, endedBy: [restart], targets: [nodes-0]}
- {fault: operatorDown, at: 217s, lasts: 37s}
expect: repair
causes: [Stalled]
for: 70m
---
name: sync-while-mainstay-is-cut-off
about: A syncing node is not taken for hung while Mainstay reaches no pod.
network: {family: Solana, blockTime: 400ms, references: 1}
workloads:
- {name: nodes, owner: Operator, role: Sentry}
events:
- {fault: syncing, lasts: 22m, targets: [nodes-0]}
- {fault: operatorCutOff, at: 273s, lasts: 200s}
expect: wait
causes: [Behind, Configuration]
for: 30m
---
name: all-hang-while-mainstay-restarts
about: A new process of Mainstay knows that these pods have answered before.
network: {family: CometBFT, blockTime: 1s, references: 2}
workloads:
- {name: nodes, pods: 2}
events:
- {fault: hung, endedBy: [restart], targets: [nodes-0, nodes-1]}
- {fault: operatorDown, at: 67s, lasts: 170s}
expect: repair
causes: [Hung]
for: 70m
---
name: stalled-node-leaves-before-its-rule-fires
about: A re-routing does not wait as long as a restart.
network: {family: Substrate, blockTime: 6s, references: 0}
workloads:
- {name: nodes, pods: 2}
events:
- {fault: stalled, endedBy: [restart], targets: [nodes-1]}
expect: repair
causes: [Stalled]
within: {reroute: 35s, restart: 200s}
for: 70m
---
name: errors-beside-siblings-that-answer
about: Errors count against a node whose siblings answer the same request.
network: {family: EthereumExecution, blockTime: 12s, references: 0}
workloads:
- {name: nodes, pods: 5}
events:
- {fault: {errors: {http: 500}}, endedBy: [restart], targets: [nodes-2]}
expect: repair
causes: [Failing]
within: {reroute: 15s, restart: 200s}
for: 70m
---
name: most-requests-hang
about: Single answers do not end the failure of a node.
network: {family: EthereumExecution, blockTime: 250ms, references: 2}
workloads:
- {name: nodes, owner: Deployment, pods: 2}
events:
- {fault: hung, endedBy: [restart], requests: 60, targets: [nodes-1]}
- {fault: {apiSlow: {latency: 2s}}, at: 211s, lasts: 103s}
expect: repair
causes: [Hung]
for: 70m
---
name: one-fresh-head-of-two
about: The fresh head of its only sibling shows that a node has stalled.
network: {family: Solana, blockTime: 400ms, references: 0}
workloads:
- {name: nodes, pods: 2}
events:
- {fault: stalled, endedBy: [restart], targets: [nodes-0]}
expect: repair
causes: [Stalled, Behind]
for: 70m
---
name: lone-node-hangs-before-mainstay-is-cut-off
about: Its open port shows the hang, and its last answer that the chain moved.
network: {family: EthereumExecution, blockTime: 250ms, references: 0}
workloads:
- {name: nodes}
events:
- {fault: hung, endedBy: [restart], targets: [nodes-0]}
- {fault: operatorCutOff, at: 90s, lasts: 229s}
expect: repair
causes: [Hung]
for: 70m
---
name: first-start-of-a-relayer
about: A pod is not restarted while no pod of its policy has ever answered.
network: {family: CometBFT, blockTime: 1s, references: 2}
workloads:
- {name: nodes, new: true, owner: Deployment, role: Relayer}
events:
- {fault: starting, lasts: 11m, targets: [nodes-0]}
- {fault: apiDown, at: 177s, lasts: 221s}
expect: wait
causes: [Starting]
for: 30m
---
name: restart-changes-nothing
about: A restart that has not helped is not repeated.
network: {family: CometBFT, blockTime: 1s, references: 3}
workloads:
- {name: nodes, pods: 5, role: Sentry}
events:
- {fault: hung, endedBy: [patch], targets: [nodes-1]}
expect: alert
causes: [Hung]
for: 30m
---
name: pod-stays-pending
about: A replica that no rule judges is paged all the same.
network: {family: Solana, blockTime: 400ms, references: 2}
workloads:
- {name: nodes, owner: Operator, pods: 6}
events:
- {fault: pending, targets: [nodes-2]}
expect: alert
causes: [Starting]
for: 30m
---
name: overload-of-a-deployment
about: Pods that all fail now and then stay in their Service.
network: {family: Solana, blockTime: 400ms, references: 1}
workloads:
- {name: nodes, owner: Deployment, pods: 2}
events:
- {fault: {overload: {load: 216}}, lasts: 17m, targets: [nodes]}
expect: wait
causes: [Overloaded]
for: 30m
---
name: lone-sentry-stalls-without-references
about: The heights of its peers show that the chain moves.
network: {family: CometBFT, blockTime: 2s, references: 0}
workloads:
- {name: nodes, role: Sentry}
events:
- {fault: stalled, endedBy: [restart], targets: [nodes-0]}
- {fault: operatorDown, at: 236s, lasts: 48s}
expect: repair
causes: [Stalled]
for: 70m
---
name: two-of-three-stall-at-one-height
about: One recent block outranks two votes for an old head.
network: {family: Substrate, blockTime: 12s, references: 0}
workloads:
- {name: nodes, owner: Deployment, pods: 3}
events:
- {fault: stalled, endedBy: [restart], targets: [nodes-2, nodes-0]}
expect: repair
causes: [Stalled]
for: 70m
---
name: two-pods-of-a-deployment-stall
about: Each pod of a Deployment has attempts of its own.
network: {family: Substrate, blockTime: 6s, references: 1}
workloads:
- {name: nodes, owner: Deployment, pods: 5}
events:
- {fault: stalled, endedBy: [restart], targets: [nodes-2, nodes-3]}
expect: repair
causes: [Stalled]
for: 70m
---
name: both-nodes-hang
about: The loss of all pods is paged at once, also during their repair.
network: {family: Solana, blockTime: 400ms, references: 3}
workloads:
- {name: nodes, pods: 2}
events:
- {fault: hung, endedBy: [restart], targets: [nodes-0, nodes-1]}
expect: repair
causes: [Hung]
within: {page: 2m}
for: 70m
---
name: long-init-beside-working-siblings
about: A pod is not restarted while its init container runs.
network: {family: EthereumExecution, blockTime: 12s, references: 0}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: initializing, lasts: 24m, targets: [nodes-2]}
expect: wait
causes: [Starting]
for: 30m
---
name: trial-restart-when-most-hang
about: One pod is restarted although too few are healthy, and then the next.
network: {family: EthereumExecution, blockTime: 12s, references: 3}
workloads:
- {name: nodes, pods: 3}
events:
- {fault: hung, endedBy: [restart], targets: [nodes-0, nodes-1]}
expect: repair
causes: [Hung]
for: 70m
---
name: all-validators-stand-without-references
about: Nothing distinguishes this from a halt, so it is paged and nothing is restarted.
network: {family: EthereumExecution, blockTime: 2s, references: 0}
workloads:
- {name: nodes, owner: Deployment, pods: 3, role: Validator}
events:
- {fault: stalled, endedBy: [restart], targets: [nodes-1, nodes-2, nodes-0]}
expect: alert
causes: [Stalled, ChainHalted]
for: 30m
---
name: fork-between-two-nodes
about: Neither of two nodes that disagree counts as healthy.
network: {family: Substrate, blockTime: 6s, references: 0}
workloads:
- {name: nodes, owner: Deployment, pods: 2}
events:
- {fault: forked, targets: [nodes-0]}
expect: alert
causes: [WrongState]
for: 30m
---
name: all-nodes-fail-most-requests
about: Errors that all pods share leave none of them healthy.
network: {family: EthereumConsensus, blockTime: 5s, references: 1}
workloads:
- {name: nodes, pods: 6}
events:
- {fault: errors, endedBy: [restart], requests: 88, targets: [nodes-2, nodes-3, nodes-4, nodes-5, nodes-0, nodes-1]}
- {fault: apiDown, at: 181s, lasts: 195s}
expect: alert
causes: [Failing, Unknown]
for: 30m
