# For the chart lighthouse, as the release `validator`. Add your keys and your fee recipient.
mode: validator
extraArgs:
# Both beacon nodes, so that the client signs while one is restarted.
- --beacon-nodes=http://eth-beacon-0.eth-beacon-headless:5052,http://eth-beacon-1.eth-beacon-headless:5052
# The record of what was signed has to outlast a restart. By default, the chart keeps no data.
- --datadir=/data
persistence: {enabled: true, size: 1Gi}
