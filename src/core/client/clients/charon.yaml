name: Charon
readFrom: ObolNetwork/charon 01a48da
kind: DistributedValidator
programs: [charon]
port: 3620
chain: mainnet
signs: Always
work:
  # Two epochs. A duty is counted up to 14 minutes after its slot.
  within: 13m
  startDelay: 17m
  counters:
  - rises: core_tracker_participation_success_total{duty="attester",peer=cluster_peer}
    while: core_scheduler_validators_active
  beaconNodeFails: app_monitoring_readyz == 2 or app_monitoring_readyz == 3 or app_monitoring_readyz == 7 or app_monitoring_readyz == 8
  # Too few peers, or no validator client.
  unready: app_monitoring_readyz == 4 or app_monitoring_readyz == 5
  quorum:
    threshold: cluster_threshold
    members: [p2p_ping_success, 'core_tracker_participation{duty="attester"}']
    memberLabel: peer
    ownLabel: cluster_peer
