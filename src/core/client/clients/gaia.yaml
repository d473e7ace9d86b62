name: Gaia
readFrom: cosmos/gaia 04bf0e3
kind: CometBft
programs: [gaiad, gaia]
refines: [CometBFT]
port: 26657
chain: cosmoshub-4
