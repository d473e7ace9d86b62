name: Sui
readFrom: MystenLabs/sui 218d8ca
kind: OtherNode
remark: forks show only on releases that still have JSON-RPC
programs: [sui-node]
port: 9000
metricsPort: 9184
portSettings: [json-rpc-address]
chain: mainnet
chainIds: {mainnet: mainnet, testnet: testnet}
signs: BySetting
signingSettings: [consensus-config-db-path]
blockTime: 250ms
finalAfter: 20
grace: 1m
requests:
- path: /health
  inHeaders: true
  chainId: /x-sui-chain
  signals:
  - {signal: head, pointer: /x-sui-checkpoint-height}
  - {signal: block_time_skew, pointer: /x-sui-timestamp-ms, unit: Timestamp}
- {method: sui_getCheckpoint, params: '["{height}"]', hash: /result/digest}
work:
  head: last_executed_checkpoint
  counters: [{rises: consensus_proposed_blocks, while: current_voting_right}]
