name: CometBFT
readFrom: cometbft/cometbft 0.38.25
kind: CometBft
programs: [cometbft, tendermint, cosmovisor, heimdalld, simd, wasmd]
port: 26657
portSettings: [rpc-laddr]
signingSettings: [priv-validator-laddr]
# node/node.go, privval/file.go
remoteSignerSettings: [priv-validator-laddr]
signingStateFiles: [priv_validator_state.json]
archiveValues: {pruning: [nothing]}
homeSettings: [home, daemon-home, chain-home, cmthome, tmhome]
partSettings: [db-dir, db-path, priv-validator-state-file]
identityFiles: [node_key.json, priv_validator_key.json, keyring-file, keyring-test, keyring-os]
triedOn: RealProgram
prunedValues:
  pruning: [default, everything, custom]
  pruning-keep-recent: [0..362880]
  pruning-keep-every: ["0"]
  pruning-interval: [any]
  min-retain-blocks: [1..362880]
  snapshot-keep-recent: [any]
  index-events: [any]
  indexer: [kv]
  ss-keep-recent: [1..100000]
  sc-keep-recent: [any]
  ss-prune-interval: [any]
writtenDefaults:
  min-retain-blocks: ["0"]
  discard-abci-responses: ["false"]
  storage-compact: [any]
  historical-grpc-address-block-range: ["{}", ""]
  storage-compaction-interval: [any]
  state-store-ss-enable: ["true"]
  pruning-data-companion-enabled: ["false"]
  initial-block-retain-height: ["0"]
  initial-block-results-retain-height: ["0"]
  pruning-service-enabled: ["false"]
# No killIsSafe: the Cosmos SDK commits its stores one by one (store/rootmulti/store.go, 94e1a03).
