name: parachain node
readFrom: paritytech/polkadot-sdk 0346f89
kind: Substrate
programs: [polkadot-parachain, polkadot-omni-node, substrate, moonbeam, astar]
refines: [Polkadot]
namesakes: Images
port: 9944
signingSettings: [collator]
