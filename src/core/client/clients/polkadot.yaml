name: Polkadot
readFrom: paritytech/polkadot-sdk 0477b67
kind: Substrate
programs: [polkadot]
port: 9944
chain: Polkadot
portSettings: [rpc-port]
signingSettings: [validator]
prunesByDefault: true
archiveValues: {pruning: [archive]}
homeSettings: [base-path]
identityFiles: [secret_ed25519]
metricsPort: 9615
work:
  rotates: true
  counters:
  # When finality stalls, all validators stop voting.
  - rises: substrate_finality_grandpa_prevotes_total
    while: polkadot_node_is_active_validator
    with: substrate_block_height{status="finalized"}
  - rises: polkadot_parachain_bitfields_signed_total
    while: polkadot_node_is_parachain_validator
prunedValues: {pruning: [1..1000], blocks-pruning: [archive-canonical]}
