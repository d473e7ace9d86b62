name: AvalancheGo
readFrom: ava-labs/avalanchego 1.13.5
kind: Execution
programs: [avalanchego]
port: 9650
apiPath: /ext/bc/C/rpc
chain: "43114"
