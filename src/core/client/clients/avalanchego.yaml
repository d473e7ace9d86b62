name: AvalancheGo
readFrom: ava-labs/avalanchego 1.13.5
kind: Execution
programs: [avalanchego]
port: 9650
apiPath: /ext/bc/C/rpc
chain: "43114"
chainIds: {"1": "43114", mainnet: "43114", "5": "43113", fuji: "43113", "12345": "43112", local: "43112"}
triedOn: RealProgram
portSettings: [http-port]
blockTime: 2s
blocks: OnDemand
finalAfter: 1
grace: 1m
# The route exists only once the P-Chain has bootstrapped.
starting: ["HTTP 404: 404 page not found", chain is not done bootstrapping]
requests:
- {method: eth_blockNumber, signals: [{signal: head, pointer: /result}]}
- {method: eth_chainId, chainId: /result}
# net_peerCount is always 0.
- {path: /ext/info, method: info.peers, params: "{}", signals: [{signal: peers, pointer: /result/numPeers}]}
- {method: eth_getBlockByNumber, params: '["{hexHeight}", false]', hash: /result/hash}
prunesByDefault: true
prunedValues: {pruning-enabled: ["true"]}
