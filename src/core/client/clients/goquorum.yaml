name: GoQuorum
readFrom: Consensys/quorum 0bcd7d4
kind: Execution
programs: [quorumengineering-quorum, goquorum]
refines: [geth]
port: 8545
metricsPath: /debug/metrics/prometheus
prunesByDefault: true
