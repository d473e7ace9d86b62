name: Celo geth
readFrom: celo-org/celo-blockchain 115e66a
kind: Execution
programs: [celo-org-geth, celo-blockchain]
refines: [geth]
port: 8545
metricsPath: /debug/metrics/prometheus
chain: "42220"
signs: BySetting
prunesByDefault: true
