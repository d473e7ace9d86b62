name: kona-node
readFrom: op-rs/kona 06e8d11
kind: OpNode
programs: [kona-node]
port: 9545
chain: "10"
chainSettings: [l2-chain-id]
signs: BySetting
signingSettings: [p2p-sequencer-key-path, p2p-signer-endpoint]
signingValues: {mode: [sequencer]}
