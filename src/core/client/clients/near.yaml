name: NEAR
readFrom: near/nearcore 1fff484
programs: [neard, nearcore]
remark: its chain needs a Network of the family Other, as in examples/near
archiveSwitches: [archive]
signingFiles: [validator_key.json]
