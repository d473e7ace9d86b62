name: ZKsync's external node
readFrom: matter-labs/zksync-era 1325a81
kind: Execution
programs: [zksync_external_node, matterlabs-external-node]
port: 3060
chain: "324"
portSettings: [en-http-port]
chainSettings: [en-l2-chain-id]
# A key in the secrets of its consensus makes it a validator, and cannot be read.
signs: BySetting
signingSettings: [enable-consensus]
