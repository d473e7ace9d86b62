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
# No killIsSafe: before 7.3.2 it can submit an attestation before its record is written (validator/db/kv/attester_protection.go),
# and its minimal database is written without a rename. These settings show Prysm in an image of any name.
killHarmsWith: [accept-terms-of-use, wallet-dir, enable-minimal-slashing-protection]
# validator/node/node.go, getWallet: it opens no wallet then.
web3signerSettings: [validators-external-signer-url, remote-signer-url]
keyStoreSettings: [interop-num-validators]
