name: Hyperlane
readFrom: hyperlane-xyz/hyperlane-monorepo 00caa7c
kind: HyperlaneRelayer
programs: [hyperlane-agent]
port: 9090
chain: "1"
