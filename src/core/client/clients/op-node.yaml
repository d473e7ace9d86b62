name: op-node
readFrom: ethereum-optimism/optimism 1.16.11
kind: OpNode
programs: [op-node, op-node-entrypoint]
port: 9545
chain: "10"
portSettings: [rpc-port]
signs: BySetting
signingSettings: [sequencer-enabled, p2p-sequencer-key]
hasNoData: true
identityFiles: [opnode_p2p_priv.txt, jwt.txt]
triedOn: RealProgram
prunedValues: {l1-beacon-archiver: [any]}
