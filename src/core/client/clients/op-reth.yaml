name: op-reth
readFrom: paradigmxyz/reth 0273d9a
kind: Execution
programs: [op-reth]
refines: [reth]
port: 8545
chain: "10"
apiAddress: http-addr
signs: OnlyByFlag
isArchiveByDefault: true
