name: Prysm's validator client
readFrom: OffchainLabs/prysm 0901774
kind: ValidatorClient
programs: [prysm-validator]
refines: [Prysm]
port: 8081
chain: mainnet
metricsAddress: monitoring-host
signs: Always
signingSettings: [wallet-dir]
signingFiles: [validator.db, all-accounts.keystore.json]
killIsSafe: "validator/client/attest.go (7.1.6): it submits only after the slashing record is written"
# That database is written without a rename.
killHarmsWith: [enable-minimal-slashing-protection]
# validator/node/node.go, getWallet: it opens no wallet then.
web3signerSettings: [validators-external-signer-url, remote-signer-url]
keyStoreSettings: [interop-num-validators]
