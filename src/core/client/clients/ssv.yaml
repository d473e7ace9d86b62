name: SSV
readFrom: ssvlabs/ssv 00736b3
kind: DistributedValidator
remark: it reports none of its committees, so it is restarted only once it takes no part
programs: [ssv-node, ssvnode]
port: 15000
chain: mainnet
signs: Always
work:
  # Two epochs, and three more for doppelgangers.
  within: 13m
  startDelay: 20m
  counters:
  - rises: ssv_runner_consensus_duration_seconds_count or ssv_validator_consensus_duration_seconds_count
    while: ssv_validator_validators_per_status{ssv_validator_status="attesting"}
  quorum: {}
