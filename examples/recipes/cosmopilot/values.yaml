# Fields of the ChainNodeSet `cosmoshub`. Copy them into your group: a patch would replace the whole list.
spec:
  nodes:
  - name: fullnodes
    instances: 3            # the others serve while one is restarted
    config:
      # In place of re-routing: a pod whose newest block is older is not ready. So is every pod while the chain halts.
      blockThreshold: 60s
