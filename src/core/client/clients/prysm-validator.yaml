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
