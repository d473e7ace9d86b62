name: Teku
readFrom: Consensys/teku 26.8.0
kind: Beacon
programs: [teku]
port: 5051
chain: mainnet
portSettings: [rest-api-port]
signs: BySetting
signingSettings: [validator-keys, validators-external-signer-url, validator-api-enabled]
prunesByDefault: true
archiveValues: {data-storage-mode: [archive]}
homeSettings: [data-base-path]
partSettings: [data-beacon-path, data-validator-path]
fetchSettings: [initial-state]
identityFiles: [generated-node-key.dat, local-enr-seqno.dat]
signingFolders: [slashprotection]
prunedValues: {data-storage-mode: [minimal, prune]}
# No killIsSafe: a kill leaves the locks of its key stores, which block the next start (KeystoreLocker.java).
killHarmsWith: [validator-keys]
web3signerSettings: [validators-external-signer-url]
keyStoreSettings: [validator-keys, validators-keys, validator-api-enabled]
