name: Lodestar
readFrom: ChainSafe/lodestar 017565e
kind: Beacon
programs: [lodestar]
port: 9596
chain: mainnet
portSettings: [rest-port]
signs: OnlyByFlag
signingSettings: [keystoresdir, importkeystores, externalsigner-url]
partSettings: [validatorsdbdir]
fetchSettings: [checkpointsyncurl]
identityFiles: [peer-id.json, enr, jwt]
signingFolders: [validator-db, keystores, remoteKeys]
triedOn: RealProgram
killIsSafe: "packages/validator/src/services/validatorStore.ts (1.22.0): it awaits the slashing record, and then signs"
# cmds/validator/signers/index.ts (1.5.1)
web3signerSettings: [externalsigner-fetch, externalsigner-pubkeys]
keyStoreSettings: [importkeystores, keystore, keystoresdir, interopindexes, frommnemonic, keymanager]
recordSettings: [validatorsdbdir]
recordHomeSettings: [datadir]
recordInHome: validator-db
prunesByDefault: true
