# For Astria's chart hermes, as the release `hermes`.
telemetry: {enabled: true}    # Mainstay judges Hermes by its metrics; the port is declared also while they are off
rest: {enabled: true}         # for clearPackets; this API has no login, so give it no ingress
