name: Agave
readFrom: anza-xyz/agave 000ca5c
kind: Solana
programs: [agave-validator, solana-validator, agave, solana, fdctl]
namesakes: Images
port: 8899
chain: solana-mainnet
portSettings: [rpc-port]
signingSettings: [vote-account, consensus-vote-account-path]
homeSettings: [ledger]
partSettings: [tower]
fetchSettings: [known-validator]
identityFiles: [validator-keypair.json]
triedOn: RealProgram
