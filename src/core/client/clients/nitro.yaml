name: Nitro
readFrom: OffchainLabs/nitro 027e2bd
kind: Execution
programs: [nitro, nitro-node]
namesakes: Images
port: 8547
metricsPath: /debug/metrics/prometheus
chain: "42161"
signs: BySetting
signingSettings: [node-sequencer, execution-sequencer-enable, node-batch-poster-enable, node-staker-enable]
signingValues: {node-staker-strategy: [defensive, stakelatest, resolvenodes, makenodes]}
prunesByDefault: true
archiveSwitches: [caching-archive]
homeSettings: [persistent-global-config, persistent-chain]
fetchSettings: [init-url, init-latest]
