# Fields of the CosmosFullNode `hub`.
spec:
  replicas: 3                                       # the others serve while one is out of rotation
  podTemplate:
    metadata:
      labels: {mainstay.dev/in-rotation: "true"}    # for the Service hub-rpc-healthy
  selfHeal:
    heightDriftMitigation: null                     # removes it: only Mainstay restarts a node that lags
