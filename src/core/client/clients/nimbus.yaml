name: Nimbus
readFrom: status-im/nimbus-eth2 028b008
kind: Beacon
programs: [nimbus_beacon_node, nimbus-eth2]
port: 5052
chain: mainnet
portSettings: [rest-port]
signs: ByKeysInItsData
signingSettings: [web3-signer-url, keymanager]
prunesByDefault: true
archiveValues: {history: [archive]}
homeSettings: [data-dir]
signingFiles: [remote_keystore.json]
prunedValues: {history: [prune]}
