name: Vouch
readFrom: attestantio/vouch 011c88c
kind: ValidatorClient
programs: [vouch]
port: 8081
chain: mainnet
signs: Always
killIsSafe: "services/attester/standard/service.go (64d4db5): it stores nothing, and Dirk has the slashing protection"
# main.go, startAccountManager (64d4db5): it does not start with a wallet too.
dirkSettings: [accountmanager-dirk-accounts]
usesOnlyItsSigner: true
hasNoData: true
