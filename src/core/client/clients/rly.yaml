name: rly
readFrom: cosmos/relayer 2.6.0
kind: Rly
programs: [rly, cosmos-relayer]
port: 5184
metricsPath: /relayer/metrics
