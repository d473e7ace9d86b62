name: Bitcoin Core
readFrom: bitcoin/bitcoin 016c68c
kind: OtherNode
remark: its RPC needs a password, in config.credentials of the chart
programs: [bitcoind, bitcoin-core, bitcoin-bitcoin]
port: 8332
portSettings: [rpcport]
chain: main
chainIds: {main: main, test: test, testnet: test, testnet4: testnet4, signet: signet, regtest: regtest}
signs: OnlyByFlag
identityFiles: [wallets, wallet.dat, onion_v3_private_key]
blockTime: 10m
blocks: Random
finalAfter: 6
grace: 10m
starting: ["RPC error -28:"]
requests:
# The time of a block may be two hours off, and is not read.
- method: getblockchaininfo
  chainId: /result/chain
  signals:
  - {signal: head, pointer: /result/blocks}
  - {signal: syncing, pointer: /result/initialblockdownload}
- {method: getconnectioncount, signals: [{signal: peers, pointer: /result}]}
- {method: getblockhash, params: "[{height}]", hash: /result}
prunedWith: [prune]
prunedValues: {prune: [1..100000], txindex: ["0"], blockfilterindex: ["0"], coinstatsindex: ["0"]}
