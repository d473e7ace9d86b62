# One case that fires and one that must not, for each alert of the chart: promtool test rules.
rule_files: [../charts/mainstay/files/alerts.yaml]
evaluation_interval: 1m
tests:
- interval: 1m
  input_series:
  - {series: 'up{job="x"}', values: '1x60'}
  alert_rule_test:
  - eval_time: 10m
    alertname: MainstayDown
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: 'No Mainstay replica is scraped'
        description: 'Prometheus gets no metrics from Mainstay. Nodes may fail without a repair and without an alert.'
        runbook_url: RUNBOOKS/MainstayDown.md
- interval: 1m
  input_series:
  - {series: 'mainstay_leader{instance="a"}', values: '1x60'}
  alert_rule_test:
  - {eval_time: 10m, alertname: MainstayDown, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_leader{instance="a"}', values: '0x60'}
  - {series: 'mainstay_leader{instance="b"}', values: '0x60'}
  alert_rule_test:
  - eval_time: 10m
    alertname: MainstayNoLeader
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: 'No Mainstay replica leads'
        description: 'All replicas observe, and none acts: nothing is restarted, and no alert is sent to the sinks.'
        runbook_url: RUNBOOKS/MainstayNoLeader.md
- interval: 1m
  input_series:
  - {series: 'mainstay_leader{instance="a"}', values: '0x60'}
  - {series: 'mainstay_leader{instance="b"}', values: '1x60'}
  - {series: 'mainstay_shard_leader{instance="b"}', values: '1x60'}
  - {series: 'mainstay_shard_leader{instance="b",shard="east"}', values: '0x60'}
  - {series: 'mainstay_shard_leader{instance="c",shard="east"}', values: '1x10 stale'}
  alert_rule_test:
  - {eval_time: 10m, alertname: MainstayNoLeader, exp_alerts: []}
  - eval_time: 15m
    alertname: MainstayNoLeader
    exp_alerts:
    - exp_labels: {severity: critical, shard: east}
      exp_annotations:
        summary: 'No Mainstay replica leads shard east'
        description: 'All replicas observe, and none acts: nothing is restarted, and no alert is sent to the sinks.'
        runbook_url: RUNBOOKS/MainstayNoLeader.md
- interval: 1m
  input_series:
  - {series: 'mainstay_heartbeat_timestamp_seconds{instance="a"}', values: '0x60'}
  - {series: 'mainstay_heartbeat_period_seconds{instance="a"}', values: '60x60'}
  alert_rule_test:
  - eval_time: 10m
    alertname: MainstayHeartbeatStopped
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: 'Mainstay has sent no heartbeat for three periods'
        description: 'The heartbeat stops when Mainstay has outdated data, no leader, or CRDs that are too old.'
        runbook_url: RUNBOOKS/MainstayHeartbeatStopped.md
- interval: 1m
  input_series:
  - {series: 'mainstay_heartbeat_timestamp_seconds{instance="a"}', values: '60x60'}
  - {series: 'mainstay_heartbeat_period_seconds{instance="a"}', values: '600x60'}
  alert_rule_test:
  - {eval_time: 10m, alertname: MainstayHeartbeatStopped, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_health{network="hub",namespace="cosmos",policy="validators",pod="val-0",health="Unhealthy"}', values: '1x60'}
  alert_rule_test:
  - eval_time: 20m
    alertname: MainstayTargetUnhealthy
    exp_alerts:
    - exp_labels: {severity: critical, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'cosmos/val-0 has been unhealthy for 15 minutes'
        description: 'Mainstay has not repaired it: a guard blocks the next step, or all steps were tried.'
        runbook_url: RUNBOOKS/MainstayTargetUnhealthy.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_health{network="hub",namespace="cosmos",policy="validators",pod="val-0",health="Unhealthy"}', values: '1x10'}
  - {series: 'mainstay_target_health{network="hub",namespace="cosmos",policy="validators",pod="val-0",health="Healthy"}', values: '_x10 1x50'}
  alert_rule_test:
  - {eval_time: 20m, alertname: MainstayTargetUnhealthy, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_policy_targets{network="hub",namespace="cosmos",policy="validators",health="Unknown"}', values: '2x60'}
  - {series: 'mainstay_policy_targets{network="hub",namespace="cosmos",policy="validators",health="Healthy"}', values: '1x60'}
  alert_rule_test:
  - eval_time: 15m
    alertname: MainstayTargetsUnknown
    exp_alerts:
    - exp_labels: {severity: warning, network: hub, namespace: cosmos, policy: validators}
      exp_annotations:
        summary: 'The health of most targets of cosmos/validators is unknown'
        description: 'Mainstay cannot evaluate them, and restarts none of them.'
        runbook_url: RUNBOOKS/MainstayTargetsUnknown.md
- interval: 1m
  input_series:
  - {series: 'mainstay_policy_targets{network="hub",namespace="cosmos",policy="validators",health="Unknown"}', values: '1x60'}
  - {series: 'mainstay_policy_targets{network="hub",namespace="cosmos",policy="validators",health="Healthy"}', values: '1x60'}
  alert_rule_test:
  - {eval_time: 15m, alertname: MainstayTargetsUnknown, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_blocked{network="hub",namespace="cosmos",policy="validators",pod="val-0",guard="MinHealthy"}', values: '1x60'}
  alert_rule_test:
  - eval_time: 20m
    alertname: MainstayStepBlocked
    exp_alerts:
    - exp_labels: {severity: warning, network: hub, namespace: cosmos, policy: validators, pod: val-0, guard: MinHealthy}
      exp_annotations:
        summary: 'The repair of cosmos/val-0 is blocked by MinHealthy'
        description: 'The target needs a step that this guard has not allowed for 15 minutes.'
        runbook_url: RUNBOOKS/MainstayStepBlocked.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_blocked{network="hub",namespace="cosmos",policy="validators",pod="val-0",guard="Mode"}', values: '1x60'}
  alert_rule_test:
  - {eval_time: 20m, alertname: MainstayStepBlocked, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_remediation_open{network="hub",namespace="cosmos",policy="validators",pod="val-0",step="restart",phase="AwaitingApproval"}', values: '1x60'}
  alert_rule_test:
  - eval_time: 10m
    alertname: MainstayApprovalWaiting
    exp_alerts:
    - exp_labels: {severity: warning, network: hub, namespace: cosmos, policy: validators, pod: val-0, step: restart}
      exp_annotations:
        summary: 'A restart of cosmos/val-0 waits for approval'
        description: 'The policy has mode Approve. The question is withdrawn when it gets too old.'
        runbook_url: RUNBOOKS/MainstayApprovalWaiting.md
- interval: 1m
  input_series:
  - {series: 'mainstay_remediation_open{network="hub",namespace="cosmos",policy="validators",pod="val-0",step="restart",phase="Verifying"}', values: '1x60'}
  alert_rule_test:
  - {eval_time: 10m, alertname: MainstayApprovalWaiting, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_policy_condition{network="hub",namespace="cosmos",policy="validators",condition="Conflict"}', values: '1x60'}
  alert_rule_test:
  - eval_time: 15m
    alertname: MainstayNotActing
    exp_alerts:
    - exp_labels: {severity: warning, network: hub, namespace: cosmos, policy: validators, condition: Conflict}
      exp_annotations:
        summary: 'Policy cosmos/validators does not act: Conflict'
        description: 'None of its targets is repaired while this lasts.'
        runbook_url: RUNBOOKS/MainstayNotActing.md
- interval: 1m
  input_series:
  - {series: 'mainstay_policy_condition{network="hub",namespace="cosmos",policy="validators",condition="Conflict"}', values: '0x60'}
  - {series: 'mainstay_policy_condition{network="hub",namespace="cosmos",policy="validators",condition="Ready"}', values: '1x60'}
  alert_rule_test:
  - {eval_time: 15m, alertname: MainstayNotActing, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_policy_condition{network="hub",namespace="cosmos",policy="validators",condition="Paused"}', values: '1x3000'}
  alert_rule_test:
  - eval_time: 25h
    alertname: MainstayPausedForLong
    exp_alerts:
    - exp_labels: {severity: info, network: hub, namespace: cosmos, policy: validators}
      exp_annotations:
        summary: 'Policy cosmos/validators has been paused for a day'
        description: 'A forgotten pause keeps its nodes without repair.'
        runbook_url: RUNBOOKS/MainstayPausedForLong.md
- interval: 1m
  input_series:
  - {series: 'mainstay_policy_condition{network="hub",namespace="cosmos",policy="validators",condition="Paused"}', values: '1x600 0x2400'}
  alert_rule_test:
  - {eval_time: 25h, alertname: MainstayPausedForLong, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_remediations_total{action="restart",result="failed"}', values: '0x5 1x55'}
  alert_rule_test:
  - eval_time: 10m
    alertname: MainstayRemediationFailed
    exp_alerts:
    - exp_labels: {severity: warning, action: restart}
      exp_annotations:
        summary: 'A restart did not repair its target'
        description: 'The target was still unhealthy, or of unknown health, when the time for the step was over.'
        runbook_url: RUNBOOKS/MainstayRemediationFailed.md
- interval: 1m
  input_series:
  - {series: 'mainstay_remediations_total{action="restart",result="succeeded"}', values: '0x5 1x55'}
  - {series: 'mainstay_remediations_total{action="restart",result="failed"}', values: '3x60'}
  alert_rule_test:
  - {eval_time: 10m, alertname: MainstayRemediationFailed, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_notices_total{sink_kind="slack",result="gave_up"}', values: '0x5 1x55'}
  alert_rule_test:
  - eval_time: 10m
    alertname: MainstayNoticesLost
    exp_alerts:
    - exp_labels: {severity: warning, sink_kind: slack}
      exp_annotations:
        summary: 'Mainstay could not deliver a notice to slack'
        description: 'Alerts may not reach anyone.'
        runbook_url: RUNBOOKS/MainstayNoticesLost.md
- interval: 1m
  input_series:
  - {series: 'mainstay_notices_total{sink_kind="slack",result="delivered"}', values: '0x5 1x55'}
  alert_rule_test:
  - {eval_time: 10m, alertname: MainstayNoticesLost, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_network_condition{network="hub",condition="ChainStalled"}', values: '1x60'}
  alert_rule_test:
  - eval_time: 5m
    alertname: ChainStalled
    exp_alerts:
    - exp_labels: {severity: critical, network: hub}
      exp_annotations:
        summary: 'Network hub makes no blocks'
        description: 'No node is restarted because of it.'
        runbook_url: RUNBOOKS/ChainStalled.md
- interval: 1m
  input_series:
  - {series: 'mainstay_network_condition{network="hub",condition="ChainStalled"}', values: '0x60'}
  alert_rule_test:
  - {eval_time: 5m, alertname: ChainStalled, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_network_condition{network="hub",condition="Diverged"}', values: '1x60'}
  alert_rule_test:
  - eval_time: 5m
    alertname: ChainDiverged
    exp_alerts:
    - exp_labels: {severity: critical, network: hub}
      exp_annotations:
        summary: 'Nodes of hub follow different chains'
        description: 'No majority shows which side is right, so Mainstay restarts none of them.'
        runbook_url: RUNBOOKS/ChainDiverged.md
- interval: 1m
  input_series:
  - {series: 'mainstay_network_condition{network="hub",condition="Diverged"}', values: '0x60'}
  alert_rule_test:
  - {eval_time: 5m, alertname: ChainDiverged, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_network_condition{network="hub",condition="HeadKnown"}', values: '0x60'}
  alert_rule_test:
  - eval_time: 15m
    alertname: NetworkHeightUnknown
    exp_alerts:
    - exp_labels: {severity: warning, network: hub}
      exp_annotations:
        summary: 'The height of hub is unknown'
        description: 'Without it Mainstay cannot tell a halted chain from a broken node, and restarts none.'
        runbook_url: RUNBOOKS/NetworkHeightUnknown.md
- interval: 1m
  input_series:
  - {series: 'mainstay_network_condition{network="hub",condition="HeadKnown"}', values: '1x60'}
  alert_rule_test:
  - {eval_time: 15m, alertname: NetworkHeightUnknown, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_network_upgrade_seconds{network="hub"}', values: '3600x60'}
  alert_rule_test:
  - eval_time: 5m
    alertname: ChainUpgradeSoon
    exp_alerts:
    - exp_labels: {severity: info, network: hub}
      exp_annotations:
        summary: 'Network hub is upgraded within a day'
        description: 'Nodes of the old version halt at the height of the upgrade.'
        runbook_url: RUNBOOKS/ChainUpgradeSoon.md
- interval: 1m
  input_series:
  - {series: 'mainstay_network_upgrade_seconds{network="hub"}', values: '90000x60'}
  alert_rule_test:
  - {eval_time: 5m, alertname: ChainUpgradeSoon, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="missed_ratio"}', values: '0.2x60'}
  alert_rule_test:
  - eval_time: 10m
    alertname: ValidatorMissesBlocks
    exp_alerts:
    - exp_labels: {severity: warning, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'cosmos/val-0 has used a tenth of the blocks that it may miss'
        description: 'The chain jails it when the allowance is used up.'
        runbook_url: RUNBOOKS/ValidatorMissesBlocks.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="missed_ratio"}', values: '0.05x60'}
  alert_rule_test:
  - {eval_time: 10m, alertname: ValidatorMissesBlocks, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_jail_seconds{network="hub",namespace="cosmos",policy="validators",pod="val-0"}', values: '600x60'}
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="missed_ratio"}', values: '0.5x60'}
  alert_rule_test:
  - eval_time: 5m
    alertname: ValidatorJailedSoon
    exp_alerts:
    - exp_labels: {severity: critical, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'cosmos/val-0 is jailed within two hours if it signs nothing'
        description: 'It has already used a quarter of its allowance.'
        runbook_url: RUNBOOKS/ValidatorJailedSoon.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_jail_seconds{network="hub",namespace="cosmos",policy="validators",pod="val-0"}', values: '600x60'}
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="missed_ratio"}', values: '0.01x60'}
  alert_rule_test:
  - {eval_time: 5m, alertname: ValidatorJailedSoon, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="jailed"}', values: '1x60'}
  alert_rule_test:
  - eval_time: 5m
    alertname: ValidatorJailed
    exp_alerts:
    - exp_labels: {severity: critical, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'cosmos/val-0 is jailed'
        description: 'It is not in the active set until it is unjailed. A tombstoned validator cannot be.'
        runbook_url: RUNBOOKS/ValidatorJailed.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="jailed"}', values: '0x60'}
  alert_rule_test:
  - {eval_time: 5m, alertname: ValidatorJailed, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="disk_used_ratio"}', values: '0.9x60'}
  alert_rule_test:
  - eval_time: 15m
    alertname: DiskAlmostFull
    exp_alerts:
    - exp_labels: {severity: warning, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'The disk of cosmos/val-0 is almost full'
        description: 'More than 89 % are used. A restart does not help, so Mainstay takes no step.'
        runbook_url: RUNBOOKS/DiskAlmostFull.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="disk_used_ratio"}', values: '0.8x60'}
  alert_rule_test:
  - {eval_time: 15m, alertname: DiskAlmostFull, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="disk_used_ratio"}', values: '0.99x60'}
  alert_rule_test:
  - eval_time: 5m
    alertname: DiskFull
    exp_alerts:
    - exp_labels: {severity: critical, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'The disk of cosmos/val-0 is full'
        description: 'Less than 2 % are free. The node is about to stop.'
        runbook_url: RUNBOOKS/DiskFull.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="disk_used_ratio"}', values: '0.97x60'}
  alert_rule_test:
  - {eval_time: 5m, alertname: DiskFull, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="wallet_runway"}', values: '86400x60'}
  alert_rule_test:
  - eval_time: 15m
    alertname: WalletAlmostEmpty
    exp_alerts:
    - exp_labels: {severity: warning, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'The wallet of cosmos/val-0 lasts for less than three days'
        description: 'A relayer or an oracle stops when it cannot pay its fees.'
        runbook_url: RUNBOOKS/WalletAlmostEmpty.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="wallet_runway"}', values: '864000x60'}
  alert_rule_test:
  - {eval_time: 15m, alertname: WalletAlmostEmpty, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="client_expiry"}', values: '3600x60'}
  alert_rule_test:
  - eval_time: 5m
    alertname: ClientExpiresSoon
    exp_alerts:
    - exp_labels: {severity: critical, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'A light client of cosmos/val-0 expires within a day'
        description: 'An expired client can be revived only by a governance proposal.'
        runbook_url: RUNBOOKS/ClientExpiresSoon.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="client_expiry"}', values: '864000x60'}
  alert_rule_test:
  - {eval_time: 5m, alertname: ClientExpiresSoon, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="relay_backlog"}', values: '3x60'}
  alert_rule_test:
  - eval_time: 50m
    alertname: RelayerBehind
    exp_alerts:
    - exp_labels: {severity: warning, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'cosmos/val-0 has had unrelayed packets for 40 minutes'
        description: 'Transfers of users wait.'
        runbook_url: RUNBOOKS/RelayerBehind.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="relay_backlog"}', values: '3x20 0x2 3x40'}
  alert_rule_test:
  - {eval_time: 50m, alertname: RelayerBehind, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="feed_overdue"}', values: '1.5x60'}
  alert_rule_test:
  - eval_time: 10m
    alertname: FeedOverdue
    exp_alerts:
    - exp_labels: {severity: critical, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'The feed of cosmos/val-0 is late'
        description: 'Contracts may use an outdated value.'
        runbook_url: RUNBOOKS/FeedOverdue.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="feed_overdue"}', values: '0.9x60'}
  alert_rule_test:
  - {eval_time: 10m, alertname: FeedOverdue, exp_alerts: []}
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="clock_offset"}', values: '-0.2x60'}
  alert_rule_test:
  - eval_time: 15m
    alertname: ClockWrong
    exp_alerts:
    - exp_labels: {severity: warning, network: hub, namespace: cosmos, policy: validators, pod: val-0}
      exp_annotations:
        summary: 'The clock of cosmos/val-0 is more than 50 ms off'
        description: 'Votes with a wrong time are refused or come too late.'
        runbook_url: RUNBOOKS/ClockWrong.md
- interval: 1m
  input_series:
  - {series: 'mainstay_target_signal{network="hub",namespace="cosmos",policy="validators",pod="val-0",signal="clock_offset"}', values: '-0.01x60'}
  alert_rule_test:
  - {eval_time: 15m, alertname: ClockWrong, exp_alerts: []}
