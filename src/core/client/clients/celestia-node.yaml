name: celestia-node
readFrom: celestiaorg/celestia-node 038b9d4
programs: [celestia-node]
remark: its chain needs a Network of the family Other, as in examples/near
