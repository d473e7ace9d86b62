name: Osmosis
readFrom: osmosis-labs/osmosis 00cf73f
kind: CometBft
programs: [osmosisd, osmosis]
refines: [CometBFT]
port: 26657
chain: osmosis-1
