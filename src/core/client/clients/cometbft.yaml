name: CometBFT
readFrom: cometbft/cometbft 0.38.25
kind: CometBft
programs: [cometbft, tendermint, cosmovisor, heimdalld, simd, wasmd]
port: 26657
portSettings: [rpc-laddr]
signingSettings: [priv-validator-laddr]
archiveValues: {pruning: [nothing]}
homeSettings: [home, daemon-home, chain-home, cmthome, tmhome]
partSettings: [db-dir, db-path, priv-validator-state-file]
identityFiles: [node_key.json, priv_validator_key.json, keyring-file, keyring-test, keyring-os]
triedOn: RealProgram
