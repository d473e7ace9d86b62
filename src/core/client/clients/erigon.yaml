name: Erigon
readFrom: erigontech/erigon 0030f75
kind: Execution
programs: [erigon]
port: 8545
metricsPath: /debug/metrics/prometheus
chain: "1"
apiAddress: http-addr
beaconApiPort: 5555
signs: OnlyByFlag
archiveValues: {prune-mode: [archive]}
# Erigon 2 is an archive by default, and Erigon 3 is not.
prunedWith: [prune, prune-mode, prune-h-older]
prunedValues: {prune-mode: [full, minimal], prune: [hrtc, htc], prune-h-older: [1..100000]}
