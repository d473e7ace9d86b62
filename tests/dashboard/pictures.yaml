name: pictures
about: The head of one of three full nodes stands still. The policy is the preset.
network: {references: 2}
workloads: [{name: nodes, pods: 3}]
events: [{fault: stalled, targets: [nodes-1], endedBy: [restart]}]
expect: repair
for: 15m
