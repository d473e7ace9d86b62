name: Pathfinder
like: starknet
readFrom: eqlabs/pathfinder 07a9a6b
programs: [pathfinder]
namesakes: Programs
port: 9545
portSettings: [http-rpc, http-rpc-address]
prunedWith: []
