name: Vero
readFrom: serenita-org/vero 71a6176
kind: ValidatorClient
programs: [vero]
port: 8000
chain: mainnet
signs: Always
remark: "Mainstay knows none of its metrics, so only a hang is noticed: name some of its keys in `validators` of its source"
