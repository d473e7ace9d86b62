name: Base's rollup node
readFrom: base/base 00e6562
kind: OpNode
programs: [base-consensus, base-consensus-entrypoint, consensus-entrypoint]
port: 9545
chain: "8453"
chainSettings: [base-node-network]
signs: BySetting
signingSettings: [p2p-sequencer-key-path, p2p-signer-endpoint]
signingValues: {mode: [sequencer]}
hasNoData: true
