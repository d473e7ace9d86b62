name: Base's execution client
readFrom: base/node da8b360
kind: Execution
programs: [base-reth-node, base-node-reth, execution-entrypoint]
refines: [reth, op-reth]
port: 8545
chain: "8453"
chainSettings: [reth-chain]
signs: OnlyByFlag
isArchiveByDefault: true
