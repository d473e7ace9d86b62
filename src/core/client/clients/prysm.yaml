name: Prysm
readFrom: OffchainLabs/prysm 0015dd2
kind: Beacon
programs: [beacon-chain, prysm]
port: 3500
chain: mainnet
apiAddress: http-host
metricsAddress: monitoring-host
portSettings: [grpc-gateway-port, http-port]
signs: OnlyByFlag
identityFiles: [network-keys, metaData]
prunesByDefault: true
prunedValues: {beacon-db-pruning: ["true"], blob-retention-epochs: [1..4096]}
