name: Juno of Starknet
readFrom: NethermindEth/juno 028094a
kind: OtherNode
# A chain of the Cosmos SDK is named juno too.
programs: [nethermind-juno, nethermindeth-juno]
port: 6060
portSettings: [http-port]
chain: "0x534e5f4d41494e"
chainIds: {mainnet: "0x534e5f4d41494e", sepolia: "0x534e5f5345504f4c4941", sepolia-testnet: "0x534e5f5345504f4c4941"}
signs: OnlyByFlag
grace: 1m
starting: ["RPC error 32:"]
requests:
- {method: starknet_blockNumber, signals: [{signal: head, pointer: /result}]}
- {method: starknet_chainId, chainId: /result}
# starknet_syncing is not read: Juno says so from one block behind, which would protect a stalled node.
- method: starknet_getBlockWithTxHashes
  params: '[{"block_number": {height}}]'
  signals: [{signal: block_time_skew, pointer: /result/timestamp, unit: Timestamp}]
- {method: starknet_getBlockWithTxHashes, params: '[{"block_number": {height}}]', hash: /result/block_hash}
# Since 0.16.4.
prunedWith: [prune-mode]
prunedValues: {prune-mode: ["true", 1..128]}
