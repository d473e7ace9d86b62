name: NEAR
readFrom: near/nearcore 1fff484
kind: OtherNode
programs: [neard, nearcore]
port: 3030
portSettings: [rpc-addr]
chain: mainnet
chainIds: {mainnet: mainnet, testnet: testnet}
signs: ByKeysInItsData
prunesByDefault: true
archiveSwitches: [archive]
signingFiles: [validator_key.json]
blockTime: 600ms
finalAfter: 20
warmUp: 15m
grace: 5m
requests:
- method: status
  chainId: /result/chain_id
  signals:
  - {signal: head, pointer: /result/sync_info/latest_block_height}
  - {signal: syncing, pointer: /result/sync_info/syncing}
  - {signal: block_time_skew, pointer: /result/sync_info/latest_block_time, unit: Timestamp}
- {method: network_info, signals: [{signal: peers, pointer: /result/active_peers, unit: Length}]}
- {method: block, params: '{"block_id": {height}}', hash: /result/header/hash}
work:
  # Most validators make no blocks, and all endorse chunks.
  counters:
  - rises: near_requests_count_by_type_total{type="ChunkEndorsement"}
    while: near_is_validator
prunedValues: {gc-num-epochs-to-keep: [1..5]}
