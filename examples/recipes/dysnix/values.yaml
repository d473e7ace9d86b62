# For the chart op-geth, as the release `op-geth`. The chart op-node needs no values for Mainstay.
# The chart puts this label on the pod and into the selector of its RPC Service. The Engine API has another Service.
podStatusLabels: {mainstay.dev/in-rotation: "true"}
# As by default: Mainstay distinguishes a stalled node from a halted chain, and this probe does not.
livenessProbe: {enabled: false}
