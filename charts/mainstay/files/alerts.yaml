# The alerts of the chart, as rules of Prometheus. RUNBOOKS stands for the address of their runbooks.
groups:
- name: mainstay
  rules:
  - alert: MainstayDown
    expr: 'absent(mainstay_leader)'
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: 'No Mainstay replica is scraped'
      description: 'Prometheus gets no metrics from Mainstay. Nodes may fail without a repair and without an alert.'
      runbook_url: RUNBOOKS/MainstayDown.md
  - alert: MainstayNoLeader
    expr: 'max(mainstay_leader) == 0 or max by (shard) (mainstay_shard_leader) == 0'
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: 'No Mainstay replica leads{{ with $labels.shard }} shard {{ . }}{{ end }}'
      description: 'All replicas observe, and none acts: nothing is restarted. One of them still sends alerts.'
      runbook_url: RUNBOOKS/MainstayNoLeader.md
  - alert: MainstayHeartbeatStopped
    expr: 'time() - max(mainstay_heartbeat_timestamp_seconds) > clamp_min(3 * max(mainstay_heartbeat_period_seconds), 300)'
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: 'Mainstay has sent no heartbeat for three periods'
      description: 'The heartbeat stops when Mainstay has outdated data, no leader, or CRDs that are too old.'
      runbook_url: RUNBOOKS/MainstayHeartbeatStopped.md
  - alert: MainstayTargetUnhealthy
    expr: 'max by (network, namespace, policy, pod) (mainstay_target_health{health="Unhealthy"}) == 1'
    for: 15m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.namespace }}/{{ $labels.pod }} has been unhealthy for 15 minutes'
      description: 'Mainstay has not repaired it: a guard blocks the next step, or all steps were tried.'
      runbook_url: RUNBOOKS/MainstayTargetUnhealthy.md
  - alert: MainstayTargetsUnknown
    expr: 'sum by (network, namespace, policy) (mainstay_policy_targets{health="Unknown"}) > 0.5 * sum by (network, namespace, policy) (mainstay_policy_targets)'
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'The health of most targets of {{ $labels.namespace }}/{{ $labels.policy }} is unknown'
      description: 'Mainstay cannot evaluate them, and restarts none of them.'
      runbook_url: RUNBOOKS/MainstayTargetsUnknown.md
  - alert: MainstayStepBlocked
    expr: 'max by (network, namespace, policy, pod, guard) (mainstay_target_blocked{guard!~"Mode|WarmUp|Evidence"}) == 1'
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: 'The repair of {{ $labels.namespace }}/{{ $labels.pod }} is blocked by {{ $labels.guard }}'
      description: 'The target needs a step that this guard has not allowed for 15 minutes.'
      runbook_url: RUNBOOKS/MainstayStepBlocked.md
  - alert: MainstayApprovalWaiting
    expr: 'max by (network, namespace, policy, pod, step) (mainstay_remediation_open{phase="AwaitingApproval"}) == 1'
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: 'A {{ $labels.step }} of {{ $labels.namespace }}/{{ $labels.pod }} waits for approval'
      description: 'The policy has mode Approve. The question is withdrawn when it gets too old.'
      runbook_url: RUNBOOKS/MainstayApprovalWaiting.md
  - alert: MainstayNotActing
    expr: 'max by (network, namespace, policy, condition) (mainstay_policy_condition{condition=~"Conflict|Invalid|TelemetryLost|MemoryExhausted"}) == 1'
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'Policy {{ $labels.namespace }}/{{ $labels.policy }} does not act: {{ $labels.condition }}'
      description: 'None of its targets is repaired while this lasts.'
      runbook_url: RUNBOOKS/MainstayNotActing.md
  - alert: MainstayPausedForLong
    expr: 'max by (network, namespace, policy) (mainstay_policy_condition{condition="Paused"}) == 1'
    for: 24h
    labels: {severity: info}
    annotations:
      summary: 'Policy {{ $labels.namespace }}/{{ $labels.policy }} has been paused for a day'
      description: 'A forgotten pause keeps its nodes without repair.'
      runbook_url: RUNBOOKS/MainstayPausedForLong.md
  - alert: MainstayRemediationFailed
    expr: 'sum by (action) (increase(mainstay_remediations_total{result="failed"}[15m])) > 0'
    labels: {severity: warning}
    annotations:
      summary: 'A {{ $labels.action }} did not repair its target'
      description: 'The target was still unhealthy, or of unknown health, when the time for the step was over.'
      runbook_url: RUNBOOKS/MainstayRemediationFailed.md
  - alert: MainstayNoticesLost
    expr: 'sum by (sink_kind) (increase(mainstay_notices_total{result=~"gave_up|queue_full"}[15m])) > 0'
    labels: {severity: warning}
    annotations:
      summary: 'Mainstay could not deliver a notice to {{ $labels.sink_kind }}'
      description: 'Alerts may not reach anyone.'
      runbook_url: RUNBOOKS/MainstayNoticesLost.md
  - alert: ChainStalled
    expr: 'max by (network) (mainstay_network_condition{condition="ChainStalled"}) == 1'
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: 'Network {{ $labels.network }} makes no blocks'
      description: 'No node is restarted because of it.'
      runbook_url: RUNBOOKS/ChainStalled.md
  - alert: ChainDiverged
    expr: 'max by (network) (mainstay_network_condition{condition="Diverged"}) == 1'
    labels: {severity: critical}
    annotations:
      summary: 'Nodes of {{ $labels.network }} follow different chains'
      description: 'No majority shows which side is right, so Mainstay restarts none of them.'
      runbook_url: RUNBOOKS/ChainDiverged.md
  - alert: NetworkHeightUnknown
    expr: 'max by (network) (mainstay_network_condition{condition="HeadKnown"}) == 0'
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'The height of {{ $labels.network }} is unknown'
      description: 'Without it Mainstay cannot tell a halted chain from a broken node, and restarts none.'
      runbook_url: RUNBOOKS/NetworkHeightUnknown.md
  - alert: ChainUpgradeSoon
    expr: 'min by (network) (mainstay_network_upgrade_seconds) < 86400'
    labels: {severity: info}
    annotations:
      summary: 'Network {{ $labels.network }} is upgraded within a day'
      description: 'Nodes of the old version halt at the height of the upgrade.'
      runbook_url: RUNBOOKS/ChainUpgradeSoon.md
  - alert: ValidatorMissesBlocks
    expr: 'max by (network, namespace, policy, pod) (mainstay_target_signal{signal="missed_ratio"}) > 0.1'
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.namespace }}/{{ $labels.pod }} has used a tenth of the blocks that it may miss'
      description: 'The chain jails it when the allowance is used up.'
      runbook_url: RUNBOOKS/ValidatorMissesBlocks.md
  - alert: ValidatorJailedSoon
    expr: 'min by (network, namespace, policy, pod) (mainstay_target_jail_seconds) < 7200 and on (network, namespace, policy, pod) max by (network, namespace, policy, pod) (mainstay_target_signal{signal="missed_ratio"}) > 0.25'
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.namespace }}/{{ $labels.pod }} is jailed within two hours if it signs nothing'
      description: 'It has already used a quarter of its allowance.'
      runbook_url: RUNBOOKS/ValidatorJailedSoon.md
  - alert: ValidatorJailed
    expr: 'max by (network, namespace, policy, pod) (mainstay_target_signal{signal="jailed"}) == 1'
    labels: {severity: critical}
    annotations:
      summary: '{{ $labels.namespace }}/{{ $labels.pod }} is jailed'
      description: 'It is not in the active set until it is unjailed. A tombstoned validator cannot be.'
      runbook_url: RUNBOOKS/ValidatorJailed.md
  - alert: DiskAlmostFull
    expr: 'max by (network, namespace, policy, pod) (mainstay_target_signal{signal="disk_used_ratio"}) > 0.89'
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'The disk of {{ $labels.namespace }}/{{ $labels.pod }} is almost full'
      description: 'More than 89 % are used. A restart does not help, so Mainstay takes no step.'
      runbook_url: RUNBOOKS/DiskAlmostFull.md
  - alert: DiskFull
    expr: 'max by (network, namespace, policy, pod) (mainstay_target_signal{signal="disk_used_ratio"}) > 0.98'
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'The disk of {{ $labels.namespace }}/{{ $labels.pod }} is full'
      description: 'Less than 2 % are free. The node is about to stop.'
      runbook_url: RUNBOOKS/DiskFull.md
  - alert: WalletAlmostEmpty
    expr: 'min by (network, namespace, policy, pod) (mainstay_target_signal{signal="wallet_runway"}) < 259200'
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'The wallet of {{ $labels.namespace }}/{{ $labels.pod }} lasts for less than three days'
      description: 'A relayer or an oracle stops when it cannot pay its fees.'
      runbook_url: RUNBOOKS/WalletAlmostEmpty.md
  - alert: ClientExpiresSoon
    expr: 'min by (network, namespace, policy, pod) (mainstay_target_signal{signal="client_expiry"}) < 86400'
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: 'A light client of {{ $labels.namespace }}/{{ $labels.pod }} expires within a day'
      description: 'An expired client can be revived only by a governance proposal.'
      runbook_url: RUNBOOKS/ClientExpiresSoon.md
  - alert: RelayerBehind
    expr: 'max by (network, namespace, policy, pod) (mainstay_target_signal{signal="relay_backlog"}) > 0'
    for: 40m
    labels: {severity: warning}
    annotations:
      summary: '{{ $labels.namespace }}/{{ $labels.pod }} has had unrelayed packets for 40 minutes'
      description: 'Transfers of users wait.'
      runbook_url: RUNBOOKS/RelayerBehind.md
  - alert: FeedOverdue
    expr: 'max by (network, namespace, policy, pod) (mainstay_target_signal{signal="feed_overdue"}) > 1'
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: 'The feed of {{ $labels.namespace }}/{{ $labels.pod }} is late'
      description: 'Contracts may use an outdated value.'
      runbook_url: RUNBOOKS/FeedOverdue.md
  - alert: ClockWrong
    expr: 'max by (network, namespace, policy, pod) (abs(mainstay_target_signal{signal="clock_offset"})) > 0.05'
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: 'The clock of {{ $labels.namespace }}/{{ $labels.pod }} is more than 50 ms off'
      description: 'Votes with a wrong time are refused or come too late.'
      runbook_url: RUNBOOKS/ClockWrong.md
