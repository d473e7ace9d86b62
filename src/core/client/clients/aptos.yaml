name: Aptos
readFrom: aptos-labs/aptos-core 086f0d3
programs: [aptos-node, aptoslabs-validator]
remark: its chain needs a Network of the family Other, as in examples/near
