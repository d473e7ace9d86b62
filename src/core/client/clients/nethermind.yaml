name: Nethermind
readFrom: NethermindEth/nethermind 0089bd3
kind: Execution
programs: [nethermind, nethermind.runner]
port: 8545
chain: "1"
portSettings: [jsonrpc-port]
signingSettings: [init-ismining, initconfig-ismining, mining-enabled, miningconfig-enabled, keystore-blockauthoraccount, keystoreconfig-blockauthoraccount]
prunesByDefault: true
archiveValues: {pruning-mode: [none], pruningconfig-mode: [none], config: [archive]}
partSettings: [init-basedbpath]
identityFiles: [node.key.plain, jwt-secret, protection_keys]
prunedValues:
  pruning-mode: [hybrid, memory, full]
  pruningconfig-mode: [hybrid, memory, full]
  cachemb: [any]
  fullpruningtrigger: [any]
  fullpruningthresholdmb: [any]
