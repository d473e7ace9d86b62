name: Agave
readFrom: anza-xyz/agave 000ca5c
kind: Solana
programs: [agave-validator, solana-validator, agave, solana, fdctl]
namesakes: Images
port: 8899
chain: solana-mainnet
portSettings: [rpc-port]
signingSettings: [vote-account, consensus-vote-account-path]
homeSettings: [ledger]
partSettings: [tower]
# core/src/consensus/tower_storage.rs, and for Alpenglow votor/src/vote_history_storage.rs (09f5c79)
signingStateFiles: [tower-*.bin, vote_history-*.bin]
fetchSettings: [known-validator]
identityFiles: [validator-keypair.json]
triedOn: RealProgram
# Without a limit, it keeps every block.
prunedWith: [limit-ledger-size, limit-blockstore-size]
# Its archives are the files of its snapshots, and every node has an index of its accounts.
prunedValues:
  snapshots-to-retain: [any]
  snapshot-archive-path: [any]
  snapshot-archive-format: [any]
  genesis-archive-unpacked-size: [any]
  accounts-index-path: [any]
  accounts-index-bins: [any]
  accounts-disk-index: [any]
  accounts-index-limit: [any]
  accounts-index-scan-results-limit-mb: [any]
  limit-ledger-size: ["true", 1..200000000]
  # Since 4.3. It counts coding shreds too.
  limit-blockstore-size: ["true", 1..400000000]
