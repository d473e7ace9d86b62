name: op-geth
readFrom: ethereum-optimism/op-geth 1.101701.0
kind: Execution
programs: [op-geth]
refines: [geth]
port: 8545
metricsPath: /debug/metrics/prometheus
chain: "10"
apiAddress: http-addr
signs: OnlyByFlag
triedOn: RealProgram
prunesByDefault: true
prunedValues: {rollup-historicalrpc: [any]}
