name: Nimbus' validator client
readFrom: status-im/nimbus-eth2 00f0837
kind: ValidatorClient
programs: [nimbus_validator_client, nimbus-validator-client]
refines: [Nimbus]
port: 8108
chain: mainnet
signs: Always
killIsSafe: "beacon_chain/validator_client/attestation_service.nim (24.9.0): it records first, and then signs"
doppelgangersByDefault: true
