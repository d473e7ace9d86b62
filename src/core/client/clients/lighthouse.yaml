name: Lighthouse
readFrom: sigp/lighthouse 0201119
kind: Beacon
programs: [lighthouse]
namesakes: Programs
port: 5052
chain: mainnet
apiAddress: http-address
metricsAddress: metrics-address
portSettings: [http-port]
signs: OnlyByFlag
signingSettings: [validators-dir]
prunesByDefault: true
archiveValues: {prune-blobs: ["false"]}
archiveSwitches: [reconstruct-historic-states]
partSettings: [freezer-dir, validators-dir]
fetchSettings: [checkpoint-sync-url]
identityFiles: [enr.dat, api-token.txt]
signingFiles: [voting-keystore.json]
prunedValues: {prune-blobs: ["true"], prune-payloads: ["true"], slots-per-restore-point: ["8192"]}
killIsSafe: "validator_client/src/validator_store.rs (5.3.0): the slashing record is committed before a signature leaves"
recordSettings: [validators-dir]
recordHomeSettings: [datadir]
recordInHome: validators
noRecordSettings: [disable-slashing-protection-web3signer]
