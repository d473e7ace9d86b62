name: Aptos
readFrom: aptos-labs/aptos-core 086f0d3
kind: OtherNode
remark: a validator needs its API enabled too
programs: [aptos-node, aptoslabs-validator]
port: 8080
metricsPort: 9101
portSettings: [api-address]
chain: "1"
chainIds: {mainnet: "1", testnet: "2"}
signs: BySetting
signingValues: {base-role: [validator]}
blockTime: 100ms
finalAfter: 50
grace: 1m
requests:
- path: /v1
  chainId: /chain_id
  signals:
  - {signal: head, pointer: /block_height}
  - {signal: block_time_skew, pointer: /ledger_timestamp, unit: Timestamp}
- {path: "/v1/blocks/by_height/{height}", hash: /block_hash}
work:
  counters:
  - rises: aptos_safety_rules_queries{method="construct_and_sign_vote_2chain",result="success"}
    while: aptos_validator_voting_power
prunesByDefault: true
