name: BNB Smart Chain
readFrom: bnb-chain/bsc 00bbcfe
kind: Execution
programs: [bsc]
refines: [geth]
port: 8545
metricsPath: /debug/metrics/prometheus
chain: "56"
signs: BySetting
signingSettings: [miner-voteenable]
prunesByDefault: true
