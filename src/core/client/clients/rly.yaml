name: rly
readFrom: cosmos/relayer 2.6.0
kind: Rly
programs: [rly, cosmos-relayer]
port: 5184
metricsPath: /relayer/metrics
killIsSafe: "relayer/processor/path_processor.go: Run flushes the waiting packets at its start"
