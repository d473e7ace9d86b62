name: celestia-node
readFrom: celestiaorg/celestia-node 038b9d4
programs: [celestia-node]
remark: describe it in a Network's client, as docs/signals/own-chain.md shows
