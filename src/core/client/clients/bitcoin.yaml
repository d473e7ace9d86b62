name: Bitcoin Core
readFrom: bitcoin/bitcoin 016c68c
programs: [bitcoind, bitcoin-core]
remark: its chain needs a Network of the family Other, as in examples/near
identityFiles: [wallets, wallet.dat, onion_v3_private_key]
