name: Sui
readFrom: MystenLabs/sui 061af9a
programs: [sui-node]
remark: its chain needs a Network of the family Other, as in examples/near
