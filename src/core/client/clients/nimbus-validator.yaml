name: Nimbus' validator client
readFrom: status-im/nimbus-eth2 00f0837
kind: ValidatorClient
programs: [nimbus_validator_client, nimbus-validator-client]
refines: [Nimbus]
port: 8108
chain: mainnet
signs: Always
