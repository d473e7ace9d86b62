# For the chart ethereum-node, as the release `eth`.
global:
  main:
    # Each beacon node drives the execution client with its own number. The shell of the container fills that in.
    engineEndpoint: "http://{{ .Release.Name }}-execution-${HOSTNAME##*-}.{{ .Release.Name }}-execution-headless:8551"
geth:
  enabled: true
  replicas: 2                                      # one serves while the other is out of rotation
  podLabels: {mainstay.dev/in-rotation: "true"}    # for the Service eth-rpc
  persistence: {enabled: true, size: 2Ti}          # or a restart deletes the chain
lighthouse:
  enabled: true
  replicas: 2                                      # as many as execution clients
  persistence: {enabled: true, size: 300Gi}
