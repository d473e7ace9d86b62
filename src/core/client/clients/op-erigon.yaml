name: op-erigon
readFrom: testinprod-io/op-erigon 05a2661
kind: Execution
programs: [op-erigon]
refines: [Erigon]
port: 8545
metricsPath: /debug/metrics/prometheus
chain: "10"
apiAddress: http-addr
signs: OnlyByFlag
archiveUnless: [prune, prune-mode, prune-h-older]
