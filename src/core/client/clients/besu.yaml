name: Besu
readFrom: hyperledger/besu 0197f9f
kind: Execution
programs: [besu]
port: 8545
chain: "1"
apiAddress: rpc-http-host
portSettings: [rpc-http-port]
signingSettings: [miner-enabled]
archiveValues: {data-storage-format: [forest, archive]}
homeSettings: [data-path]
identityFiles: [key]
