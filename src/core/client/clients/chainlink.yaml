name: Chainlink
readFrom: smartcontractkit/chainlink 001b5fd
kind: Chainlink
programs: [chainlink]
port: 6688
chain: "1"
portSettings: [webserver-httpport, chainlink-port]
killIsSafe: "chains/txmgr/broadcaster.go (chainlink-framework f81017c): a transaction is stored before it is sent"
