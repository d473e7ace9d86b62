name: Grandine
readFrom: grandinetech/grandine 088f59b
kind: Beacon
programs: [grandine]
port: 5052
chain: mainnet
signs: ByKeysInItsData
signingSettings: [keystore-dir, keystore-storage-password-file, web3signer-urls, web3signer-api-urls, enable-validator-api]
prunesByDefault: true
archiveSwitches: [archive-storage]
