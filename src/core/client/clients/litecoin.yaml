name: Litecoin Core
like: bitcoin
readFrom: litecoin-project/litecoin 0.21.2
triedOn: RealProgram
programs: [litecoind, litecoin-core]
port: 9332
blockTime: 150s
finalAfter: 12
