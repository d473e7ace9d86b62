name: Besu
readFrom: hyperledger/besu 26.2.0
kind: Execution
programs: [besu]
port: 8545
chain: "1"
apiAddress: rpc-http-host
portSettings: [rpc-http-port]
signingSettings: [miner-enabled]
prunesByDefault: true
archiveValues: {data-storage-format: [forest, archive]}
homeSettings: [data-path]
identityFiles: [key]
prunedValues:
  data-storage-format: [bonsai]
  bonsai-limit-trie-logs-enabled: ["true"]
  bonsai-historical-block-limit: [1..512]
  history-expiry-prune: ["true"]
