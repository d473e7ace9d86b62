name: Polkadot
readFrom: paritytech/polkadot-sdk 0477b67
kind: Substrate
programs: [polkadot]
port: 9944
chain: Polkadot
portSettings: [rpc-port]
signingSettings: [validator]
archiveValues: {pruning: [archive]}
homeSettings: [base-path]
identityFiles: [secret_ed25519]
