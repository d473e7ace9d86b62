# For the chart node, as the release `polkadot`.
extraLabels: {mainstay.dev/in-rotation: "true"}    # for the Service polkadot-rpc
node:
  chain: polkadot
  replicas: 2                          # one serves while the other is out of rotation
  podManagementPolicy: Parallel        # a restarted pod does not wait for one that downloads a snapshot
  startupProbeFailureThreshold: 360    # an hour to open the database; by default the kubelet ends the node after 5 minutes
