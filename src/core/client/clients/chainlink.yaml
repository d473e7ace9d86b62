name: Chainlink
readFrom: smartcontractkit/chainlink 001b5fd
kind: Chainlink
programs: [chainlink]
port: 6688
chain: "1"
portSettings: [webserver-httpport, chainlink-port]
