name: Bor
readFrom: 0xPolygon/bor 0552705
kind: Execution
programs: [bor]
refines: [geth]
port: 8545
metricsPath: /debug/metrics/prometheus
chain: "137"
signs: BySetting
signingSettings: [miner-mine]
prunesByDefault: true
