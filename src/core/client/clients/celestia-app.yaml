name: celestia-app
readFrom: celestiaorg/celestia-app 03f5b9b
kind: CometBft
programs: [celestia-appd, celestia-app]
refines: [CometBFT]
port: 26657
chain: celestia
