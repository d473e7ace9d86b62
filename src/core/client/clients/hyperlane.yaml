name: Hyperlane
readFrom: hyperlane-xyz/hyperlane-monorepo 00caa7c
kind: HyperlaneRelayer
programs: [hyperlane-agent]
port: 9090
chain: "1"
killIsSafe: "relayer/src/msg/pending_message.rs (f0f8a56): it asks the chain whether a message was delivered"
