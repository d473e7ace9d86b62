name: Injective
readFrom: InjectiveFoundation/injective-core 151e3f0
kind: CometBft
programs: [injectived]
refines: [CometBFT]
port: 26657
chain: injective-1
