# For the chart hyperlane-agent, as the release `hyperlane`. Its metrics are always on.
hyperlane:
  relayer:
    enabled: true
    envConfig:
      relayChains: ethereum,optimism    # each needs a Network of exactly this name
