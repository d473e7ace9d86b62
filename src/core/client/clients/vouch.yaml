name: Vouch
readFrom: attestantio/vouch 011c88c
kind: ValidatorClient
programs: [vouch]
port: 8081
chain: mainnet
signs: Always
remark: "Mainstay knows none of its metrics, so only a hang is noticed: name some of its keys in `validators` of its source"
