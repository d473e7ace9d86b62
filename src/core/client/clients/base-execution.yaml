name: Base's execution client
readFrom: base/node da8b360
kind: Execution
programs: [base-reth-node, base-node-reth, execution-entrypoint]
refines: [reth, op-reth]
port: 8545
chain: "8453"
chainSettings: [reth-chain]
signs: OnlyByFlag
archiveUnless: [full, minimal, prune-account-history-full, prune-account-history-distance, prune-storage-history-full, prune-storage-history-distance, prune-accounthistory-full, prune-accounthistory-distance, prune-storagehistory-full, prune-storagehistory-distance]
