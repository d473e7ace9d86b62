name: Erigon's rpcdaemon
readFrom: erigontech/erigon 0030f75
kind: Execution
programs: [rpcdaemon]
refines: [Erigon]
port: 8545
metricsPath: /debug/metrics/prometheus
chain: "1"
apiAddress: http-addr
signs: OnlyByFlag
hasNoData: true
