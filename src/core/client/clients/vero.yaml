name: Vero
readFrom: serenita-org/vero 71a6176
kind: ValidatorClient
programs: [vero]
port: 8000
chain: mainnet
signs: Always
killIsSafe: "src/providers/duty_cache.py: it stores only a cache, and its signer has the slashing protection"
web3signerSettings: [remote-signer-url]
usesOnlyItsSigner: true
hasNoData: true
