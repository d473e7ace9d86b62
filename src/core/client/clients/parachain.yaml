name: parachain node
readFrom: paritytech/polkadot-sdk 0346f89
kind: Substrate
programs: [polkadot-parachain, polkadot-omni-node, substrate, moonbeam, astar]
refines: [Polkadot]
namesakes: Images
port: 9944
signingSettings: [collator]
metricsPort: 9615
work:
  # A turn among 150 collators with slots of 12 s.
  within: 30m
  counters: [{rises: substrate_proposer_block_constructed_count}]
prunesByDefault: true
