# Written by `mainstay crds`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    mainstay.dev/schema: '12'
  name: nodehealthpolicies.mainstay.dev
spec:
  group: mainstay.dev
  names:
    categories:
    - mainstay
    kind: NodeHealthPolicy
    plural: nodehealthpolicies
    shortNames:
    - nhp
    singular: nodehealthpolicy
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.network
      name: Network
      type: string
    - jsonPath: .spec.role
      name: Role
      type: string
    - jsonPath: .spec.mode
      name: Mode
      type: string
    - jsonPath: .status.counts.targets
      name: Targets
      type: integer
    - jsonPath: .status.counts.healthy
      name: Healthy
      type: integer
    - jsonPath: .status.counts.unhealthy
      name: Unhealthy
      type: integer
    - jsonPath: .status.counts.acting
      name: Acting
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: Defines when a set of blockchain nodes is healthy, and what Mainstay may do when one is not.
        properties:
          spec:
            description: When a set of pods is healthy, and what Mainstay may do when one is not.
            properties:
              adaptToSlashing:
                description: |-
                  Shortens the `for` of critical rules to a quarter of the downtime after which the chain jails a validator, but not
                  below 30s. It needs `governance` in the network. Default: false.
                type: boolean
              anomalies:
                description: What follows from an unusual value of a signal without a threshold.
                enum:
                - Notify
                - Report
                - Disabled
                type: string
              client:
                description: 'The software of its pods, such as `{name: horcrux}`, whose metrics show their work. Default for nodes: the Network''s.'
                properties:
                  apiPath:
                    description: Where requests without a `path` go. The address of a reference includes it.
                    maxLength: 256
                    type: string
                  blockTime:
                    description: The `blockTime` of a Network that has none.
                    maxLength: 10
                    type: string
                    x-kubernetes-validations:
                    - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                      rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                  blocks:
                    description: When a chain makes blocks.
                    enum:
                    - Regular
                    - Random
                    - OnDemand
                    type: string
                  finalAfter:
                    description: 'Hashes are compared this many blocks below the head, where honest nodes no longer differ. Default: 64.'
                    maximum: 65535
                    minimum: 0
                    type: integer
                  grace:
                    description: The time that it needs to end without damage to its data.
                    maxLength: 10
                    type: string
                    x-kubernetes-validations:
                    - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                      rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                  metricsPath:
                    description: 'Default: `/metrics`.'
                    maxLength: 256
                    type: string
                  metricsPort:
                    description: 'The usual port of its metrics. Default: `port`.'
                    maximum: 65535
                    minimum: 1
                    type: integer
                  name:
                    description: Such as `bitcoin`, `near` or `horcrux`. A client with `requests` of its own takes nothing from a shipped one.
                    maxLength: 63
                    minLength: 1
                    type: string
                  port:
                    description: The usual port of its API.
                    maximum: 65535
                    minimum: 1
                    type: integer
                  programs:
                    description: Names of its program, or words in the name of its image, by which `discover` finds it.
                    items:
                      maxLength: 63
                      minLength: 2
                      type: string
                    maxItems: 8
                    type: array
                  requests:
                    description: |-
                      What nodes and references are asked, in this order. The first reads `head`. They are sent in every mode: name only
                      requests that change nothing.
                    items:
                      description: |-
                        A GET, a JSON-RPC call or a POST. In `path`, `params` and `body`, `{height}` and `{hexHeight}` stand for the compared height
                        in a request with `hash`, and else for the head.
                      properties:
                        body:
                          description: JSON in a string, for a POST that is no JSON-RPC call.
                          maxLength: 1024
                          type: string
                        chainId:
                          description: A JSON pointer to the chain id.
                          maxLength: 200
                          type: string
                        hash:
                          description: A JSON pointer to the hash of the block at `{height}`.
                          maxLength: 200
                          type: string
                        inHeaders:
                          description: Whether the pointers name headers of the answer, in lower case, instead of parts of its body.
                          type: boolean
                        method:
                          description: A JSON-RPC method. Pointers then begin with `/result`.
                          maxLength: 128
                          minLength: 1
                          type: string
                        params:
                          description: 'The parameters of the method: a JSON list or object in a string. Default: `"[]"`.'
                          maxLength: 1024
                          type: string
                        path:
                          description: 'Below the port of a node, and below the address of a reference. Default: `apiPath`.'
                          maxLength: 256
                          type: string
                        signals:
                          description: The signals in the answer, each with a pointer.
                          items:
                            description: One signal, and where its value is in a response.
                            properties:
                              combine:
                                description: How several series of one metric are combined.
                                enum:
                                - Sum
                                - Min
                                - Max
                                type: string
                              decimals:
                                description: 'The value is in smallest units, with this many decimal places: 18 for wei.'
                                format: int32
                                maximum: 30
                                minimum: 0
                                type: integer
                              equals:
                                description: 'For `httpJson`: the signal is 1 if the value is this text, else 0.'
                                maxLength: 200
                                type: string
                              labels:
                                additionalProperties:
                                  maxLength: 200
                                  type: string
                                description: 'For `scrape`: labels that a series must have, with exactly these values.'
                                maxProperties: 8
                                type: object
                              metric:
                                description: 'For `scrape`: the name of the metric.'
                                maxLength: 200
                                minLength: 1
                                type: string
                              notEquals:
                                description: 'For `httpJson`: the signal is 0 if the value is this text, else 1.'
                                maxLength: 200
                                type: string
                              pointer:
                                description: 'For `httpJson`: where the value is, as a JSON pointer such as `/result/height`.'
                                maxLength: 200
                                type: string
                                x-kubernetes-validations:
                                - message: a JSON pointer begins with a slash, such as /result/height
                                  rule: self == '' || self.startsWith('/')
                              signal:
                                description: The signal that is read.
                                maxLength: 31
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: name a standard signal (reachable, rpc_latency, ready, restarts, fatal_exit, head, head_age, head_lag, block_time_skew, block_hash, app_hash, finalized, finality_lag, syncing, sync_rate, peers, round, round_age, block_interval, tx_throughput, gas_throughput, gas_utilisation, mempool, missed_blocks, missed_ratio, signing, jailed, tombstoned, signer_answers, last_signed_age, disk_used_ratio, memory_used_ratio, clock_offset, relay_backlog, relay_backlog_age, relay_events_age, relay_workers, client_expiry, wallet_balance, wallet_runway, feed_age, feed_overdue, sync_remaining, client_ready, execution_offline, scheduled_fork, outdated, beacon_nodes, relay_lag, l1_head_age, derivation_age, duties_lost, trusting_period_used), or custom/ and a name of a-z, 0-9 and _
                                  rule: self.matches('^custom/[a-z0-9_]{1,24}$') || self in ['reachable', 'rpc_latency', 'ready', 'restarts', 'fatal_exit', 'head', 'head_age', 'head_lag', 'block_time_skew', 'block_hash', 'app_hash', 'finalized', 'finality_lag', 'syncing', 'sync_rate', 'peers', 'round', 'round_age', 'block_interval', 'tx_throughput', 'gas_throughput', 'gas_utilisation', 'mempool', 'missed_blocks', 'missed_ratio', 'signing', 'jailed', 'tombstoned', 'signer_answers', 'last_signed_age', 'disk_used_ratio', 'memory_used_ratio', 'clock_offset', 'relay_backlog', 'relay_backlog_age', 'relay_events_age', 'relay_workers', 'client_expiry', 'wallet_balance', 'wallet_runway', 'feed_age', 'feed_overdue', 'sync_remaining', 'client_ready', 'execution_offline', 'scheduled_fork', 'outdated', 'beacon_nodes', 'relay_lag', 'l1_head_age', 'derivation_age', 'duties_lost', 'trusting_period_used']
                              unit:
                                description: What a value in a response is.
                                enum:
                                - Milliseconds
                                - Percent
                                - Timestamp
                                - Length
                                type: string
                            required:
                            - signal
                            type: object
                          maxItems: 8
                          type: array
                      type: object
                    maxItems: 6
                    type: array
                  restartCost:
                    description: What a restart costs.
                    enum:
                    - Low
                    - Medium
                    - High
                    type: string
                  starting:
                    description: Parts of the errors that it answers with while it starts, as `mainstay probe` prints them. Such a node is not restarted.
                    items:
                      maxLength: 100
                      minLength: 8
                      type: string
                    maxItems: 8
                    type: array
                  warmUp:
                    description: 'How long its start usually takes at most. Default: the preset''s.'
                    maxLength: 10
                    type: string
                    x-kubernetes-validations:
                    - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                      rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                  work:
                    description: The metrics that show the work of a validator or a signer.
                    properties:
                      beaconNodeFails:
                        description: Above 0 while its beacon node fails.
                        maxLength: 400
                        type: string
                      counters:
                        description: Each of them has to rise.
                        items:
                          description: This must rise while that is set.
                          properties:
                            age:
                              description: 'Instead of `rises`: the seconds since the last one.'
                              maxLength: 400
                              type: string
                            rises:
                              description: A count of its own signatures.
                              maxLength: 400
                              type: string
                            while:
                              description: 'Above 0 while it has duties. Default: from its first signature on.'
                              maxLength: 400
                              type: string
                            with:
                              description: A pause counts only while this rises too, besides the head of the chain.
                              maxLength: 400
                              type: string
                          type: object
                        maxItems: 4
                        type: array
                      head:
                        description: Its head, for a validator without an API.
                        maxLength: 400
                        type: string
                      quorum:
                        description: For a member of a quorum.
                        properties:
                          memberLabel:
                            description: The label of these series that names the member.
                            maxLength: 63
                            type: string
                          members:
                            description: Metrics with a series for each member. One takes part if all of them are above 0.
                            items:
                              maxLength: 400
                              type: string
                            maxItems: 4
                            type: array
                          ownLabel:
                            description: The one that names the member which is asked.
                            maxLength: 63
                            type: string
                          signatureAge:
                            description: The seconds since the whole quorum last signed. It is enough if one member knows that.
                            maxLength: 400
                            type: string
                          threshold:
                            description: The number of members that a signature needs.
                            maxLength: 400
                            type: string
                        type: object
                      rotates:
                        description: Whether validators leave and join the active set in turn, so that this is no reason to page.
                        type: boolean
                      startDelay:
                        description: What the first rise after a start may take in addition; at most 6h.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      unready:
                        description: Above 0 while it waits for something else that a restart cannot give it.
                        maxLength: 400
                        type: string
                      within:
                        description: 'The longest ordinary pause of a counter; 10s to 6h. Default: 15s, or three blocks.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                required:
                - name
                type: object
              disposableVolumes:
                description: |-
                  Names of ephemeral volumes, such as an `emptyDir`, whose data a step may drop. No step removes a pod that has chain data or
                  slashing protection on another one.
                items:
                  maxLength: 63
                  minLength: 1
                  type: string
                maxItems: 16
                type: array
              guard:
                default: {}
                description: Guards and limits. Omitted fields have the preset's values.
                properties:
                  approvals:
                    description: Which approvals a step needs in mode `Approve`.
                    properties:
                      required:
                        description: |-
                          How many users must approve a step, each with a `RemediationApproval`. The user who requested the step does not
                          count. Default: 1.
                        format: int32
                        maximum: 5
                        minimum: 1
                        type: integer
                    required:
                    - required
                    type: object
                  budget:
                    description: |-
                      Maximum number of actions of this policy per time. An `actions` of 0 means no automatic action. Default: the preset's,
                      which counts only actions that have not helped.
                    items:
                      description: A maximum number of actions per time.
                      properties:
                        actions:
                          description: Maximum number of actions.
                          format: int32
                          maximum: 100
                          minimum: 0
                          type: integer
                        per:
                          description: The time in which they are counted.
                          maxLength: 10
                          type: string
                          x-kubernetes-validations:
                          - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                            rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      required:
                      - actions
                      - per
                      type: object
                      x-kubernetes-validations:
                      - fieldPath: .per
                        message: 'per: between 1m and 168h'
                        rule: '!self.per.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.per) >= duration(''1m'') && duration(self.per) <= duration(''168h''))'
                    maxItems: 4
                    type: array
                  budgetPerTarget:
                    description: Maximum number of actions on one target per time, in addition to the policy's budget.
                    items:
                      description: A maximum number of actions per time.
                      properties:
                        actions:
                          description: Maximum number of actions.
                          format: int32
                          maximum: 100
                          minimum: 0
                          type: integer
                        per:
                          description: The time in which they are counted.
                          maxLength: 10
                          type: string
                          x-kubernetes-validations:
                          - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                            rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      required:
                      - actions
                      - per
                      type: object
                      x-kubernetes-validations:
                      - fieldPath: .per
                        message: 'per: between 1m and 168h'
                        rule: '!self.per.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.per) >= duration(''1m'') && duration(self.per) <= duration(''168h''))'
                    maxItems: 4
                    type: array
                  duties:
                    description: 'For validators: delays the restart of one that still signs, and of what it needs, past its next proposal.'
                    properties:
                      clearFor:
                        description: A restart waits until no proposal is due within this time; at most 1h.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      waitAtMost:
                        description: The longest wait, from when the target became unhealthy; at most 1h. `1ms` turns the guard off.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                  evidenceMaxAge:
                    description: Mainstay does not act on evidence that is older than this.
                    maxLength: 10
                    type: string
                    x-kubernetes-validations:
                    - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                      rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                  maxConcurrent:
                    description: |-
                      Maximum number of concurrent disruptive actions of this policy. 0: no automatic action. Default: 1, but pods that do no
                      work follow a successful trial restart together.
                    format: int32
                    maximum: 1000
                    minimum: 0
                    type: integer
                  minHealthy:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      How many of the *other* targets must be healthy. A percentage p of n targets means min(ceil(p·n), n−1), so that
                      Mainstay can act in a small set whose other targets are healthy; a whole number is never reduced. Unknown and
                      opted-out targets count in n. Default: 51%, which does not keep a pod that does no work from a trial restart.
                    maxLength: 4
                    pattern: ^(100|[1-9]?[0-9])%$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: write a whole number of targets (1) or a percentage from 0% to 100% ("51%")
                      rule: string(self).matches('^([0-9]{1,5}|(100|[1-9]?[0-9])%)$')
                  newIncidentAfter:
                    description: |-
                      How long a target must be healthy before its next breach counts as a new incident, in which all attempts are
                      available again.
                    maxLength: 10
                    type: string
                    x-kubernetes-validations:
                    - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                      rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                  pause:
                    description: Reasons for a pause, as text. No new action is started while the list is not empty.
                    items:
                      maxLength: 253
                      minLength: 1
                      type: string
                    maxItems: 8
                    type: array
                  progress:
                    description: Blocks actions on a node that catches up.
                    properties:
                      within:
                        description: No action is taken on the node if its head rose within this time.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - within
                    type: object
                  quorum:
                    description: 'The targets are members of one quorum: one that takes part is restarted only if the threshold holds without it.'
                    properties:
                      members:
                        description: All members, those outside this cluster included.
                        maximum: 100
                        minimum: 1
                        type: integer
                      threshold:
                        description: How many members have to take part.
                        maximum: 100
                        minimum: 1
                        type: integer
                    required:
                    - members
                    - threshold
                    type: object
                  storm:
                    description: After actions on many targets in a short time, further actions wait and an alert is sent.
                    properties:
                      cooldown:
                        description: How long no further action is started.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      per:
                        description: Time within which they had an action.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      targets:
                        description: Number of targets.
                        format: int32
                        maximum: 1000
                        minimum: 2
                        type: integer
                    required:
                    - cooldown
                    - per
                    - targets
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .per
                      message: 'per: between 1m and 24h'
                      rule: '!self.per.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.per) >= duration(''1m'') && duration(self.per) <= duration(''24h''))'
                    - fieldPath: .cooldown
                      message: 'cooldown: at most 24h'
                      rule: '!self.cooldown.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || duration(self.cooldown) <= duration(''24h'')'
                  warmUp:
                    description: No action on a pod younger than this.
                    maxLength: 10
                    type: string
                    x-kubernetes-validations:
                    - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                      rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                  windows:
                    description: Recurring times in which no action is started, or outside of which none is. Alerts and re-routing go on.
                    items:
                      description: A recurring time in which actions are either denied or allowed.
                      properties:
                        allow:
                          description: Actions are started only in this time, or in another allowed one.
                          properties:
                            cron:
                              description: 'Start, in cron syntax: minute, hour, day of month, month, day of week (`0 9 * * MON`).'
                              maxLength: 120
                              minLength: 9
                              pattern: ^[^ ]+( [^ ]+){4}$
                              type: string
                            duration:
                              description: How long it lasts.
                              maxLength: 10
                              type: string
                              x-kubernetes-validations:
                              - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                                rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                            timeZone:
                              default: UTC
                              description: Time zone, by its name in the IANA database.
                              maxLength: 64
                              minLength: 1
                              pattern: ^[A-Za-z][A-Za-z0-9_+/-]*$
                              type: string
                          required:
                          - cron
                          - duration
                          type: object
                          x-kubernetes-validations:
                          - fieldPath: .duration
                            message: 'duration: between 1m and 168h'
                            rule: '!self.duration.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.duration) >= duration(''1m'') && duration(self.duration) <= duration(''168h''))'
                        deny:
                          description: No action is started in this time.
                          properties:
                            cron:
                              description: 'Start, in cron syntax: minute, hour, day of month, month, day of week (`0 9 * * MON`).'
                              maxLength: 120
                              minLength: 9
                              pattern: ^[^ ]+( [^ ]+){4}$
                              type: string
                            duration:
                              description: How long it lasts.
                              maxLength: 10
                              type: string
                              x-kubernetes-validations:
                              - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                                rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                            timeZone:
                              default: UTC
                              description: Time zone, by its name in the IANA database.
                              maxLength: 64
                              minLength: 1
                              pattern: ^[A-Za-z][A-Za-z0-9_+/-]*$
                              type: string
                          required:
                          - cron
                          - duration
                          type: object
                          x-kubernetes-validations:
                          - fieldPath: .duration
                            message: 'duration: between 1m and 168h'
                            rule: '!self.duration.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.duration) >= duration(''1m'') && duration(self.duration) <= duration(''168h''))'
                        reason:
                          description: Why; shown when the window blocks an action.
                          maxLength: 253
                          type: string
                      type: object
                      x-kubernetes-validations:
                      - message: exactly one of deny and allow
                        rule: has(self.deny) != has(self.allow)
                    maxItems: 8
                    type: array
                type: object
                x-kubernetes-validations:
                - fieldPath: .evidenceMaxAge
                  message: 'evidenceMaxAge: between 2s and 5m'
                  rule: '!has(self.evidenceMaxAge) || !self.evidenceMaxAge.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.evidenceMaxAge) >= duration(''2s'') && duration(self.evidenceMaxAge) <= duration(''5m''))'
              joins:
                description: |-
                  For a relayer or an oracle: other networks that it needs. Mainstay takes no action on it while one of them is
                  stalled.
                items:
                  maxLength: 253
                  minLength: 1
                  type: string
                maxItems: 8
                type: array
              logLines:
                description: |-
                  Lines in addition to the known ones, which are looked for in the termination message of an unhealthy pod and, with the
                  chart's `logs.enabled`, in the end of its log.
                items:
                  description: A line by which a client reports why it fails.
                  properties:
                    cause:
                      description: |-
                        What it means: `DiskFull`, `OutOfMemory`, `DataCorrupt`, `WrongState`, `UpgradeNeeded`, `Upstream`, `Partner`, `Key`,
                        `Wallet` or `Configuration`.
                      maxLength: 32
                      type: string
                    contains:
                      description: A text that no healthy node prints. Letter case does not matter.
                      maxLength: 200
                      minLength: 8
                      type: string
                  required:
                  - cause
                  - contains
                  type: object
                maxItems: 32
                type: array
              mode:
                default: DryRun
                description: Whether Mainstay only observes, or also acts.
                enum:
                - Observe
                - DryRun
                - Approve
                - Enforce
                type: string
              needs:
                description: |-
                  What the targets need: a signer, sentries, a beacon node, an execution client, RPC nodes. While that fails, it is
                  repaired and the target is left alone.
                items:
                  description: The pods of another policy, without which a target cannot work.
                  properties:
                    match:
                      default: Any
                      description: Which of its pods a target uses.
                      enum:
                      - Any
                      - SameOrdinal
                      - SamePod
                      - Serving
                      type: string
                    policy:
                      description: Name of that policy, in this namespace.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      type: string
                  required:
                  - policy
                  type: object
                maxItems: 8
                type: array
              network:
                description: Name of the `Network` of these nodes. It must allow this namespace.
                maxLength: 253
                minLength: 1
                type: string
              notify:
                default: []
                description: 'Sinks of the operator''s configuration that receive notices of remediations, and alerts. Default: its `defaultSinks`.'
                items:
                  maxLength: 63
                  minLength: 1
                  type: string
                maxItems: 16
                type: array
              onlySequencer:
                description: |-
                  States that the rollup has no other sequencer, in this cluster or elsewhere, so that a stopped one may be restarted.
                  Default: false.
                type: boolean
              priority:
                default: 0
                description: If several policies act on one pod, only the one with the highest priority does; with equal priorities none does.
                format: int32
                maximum: 1000
                minimum: -1000
                type: integer
              remediation:
                description: |-
                  The escalation: the steps that Mainstay may take, least disruptive first. An omitted step is skipped. Default: the
                  preset's.
                properties:
                  clearPackets:
                    description: Ask Hermes to relay the packets that it has missed, before it is restarted for them. It needs Hermes' REST API.
                    properties:
                      port:
                        anyOf:
                        - type: integer
                        - type: string
                        description: 'The port of its REST API, by number or name. Default: 3000.'
                        maxLength: 15
                        maximum: 65535
                        minimum: 1
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        x-kubernetes-int-or-string: true
                    type: object
                  dialPeers:
                    description: Give a `CometBFT` node that has no peers, or gets no blocks, the addresses of healthy nodes. It needs `rpc.unsafe`.
                    properties:
                      from:
                        description: The policy of those nodes, in this namespace and on this network, with the role `Sentry` or `FullNode`.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      port:
                        anyOf:
                        - type: integer
                        - type: string
                        description: 'Their peer-to-peer port, by number or name. Default: 26656.'
                        maxLength: 15
                        maximum: 65535
                        minimum: 1
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        x-kubernetes-int-or-string: true
                    required:
                    - from
                    type: object
                  failover:
                    description: |-
                      Let another member of a `FailoverGroup` sign, when restarts are used up or cannot help. Only for `Validator` and
                      `Signer`.
                    properties:
                      attempts:
                        description: 'Maximum number of failovers in one incident. Default: as many as the budget allows.'
                        format: int32
                        maximum: 5
                        minimum: 1
                        type: integer
                      cooldown:
                        description: 'Minimum time between two failovers away from one replica. Default: none.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      first:
                        description: |-
                          Fail over before a restart if another member is ready, and restart the former signer afterwards. The preset's
                          budget is doubled for that.
                        type: boolean
                      group:
                        description: Name of the group, in this namespace.
                        maxLength: 63
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      within:
                        description: 'Time from the order to the takeover by another member. Default: 2m.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - group
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .within
                      message: 'within: between 30s and 24h: the previous signer needs ten seconds of it to seal its term'
                      rule: '!has(self.within) || !self.within.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.within) >= duration(''30s'') && duration(self.within) <= duration(''24h''))'
                  grow:
                    description: Enlarge the volume that holds the chain before it is full. It needs the chart's `grow.enabled`.
                    properties:
                      above:
                        description: 'Grow when more than this share is used. Default: 80%.'
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole percentage from 1% to 100%
                          rule: self.matches('^(100|[1-9][0-9]?)%$')
                      anyClaim:
                        description: |-
                          Also grow a claim that no `StatefulSet` has made. If it is in Git, its next sync fails until the new size is
                          committed.
                        type: boolean
                      by:
                        description: 'The share of its capacity that is added. Default: 25%.'
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole percentage from 1% to 100%
                          rule: self.matches('^(100|[1-9][0-9]?)%$')
                      cooldown:
                        description: 'Minimum time between two growths of one volume; at least 10m. Default: 6h.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      fullWithin:
                        description: 'Also grow a volume that is half full, and forecast to be full within this time. Default: 24h.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      max:
                        description: The largest size that Mainstay requests.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: write a size as Kubernetes does, such as 512Mi, 1.5Ti or 500G
                          rule: self.matches('^[0-9]{1,19}([.][0-9]{1,3})?([KMGTP]i|[kMGTP])?$')
                      within:
                        description: 'Time from the request to the larger file system. Default: 30m.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - max
                    type: object
                  job:
                    description: |-
                      Run a suspended `CronJob` of this namespace once, for example to resync or to restore a snapshot. Not for `Validator`
                      and
                      `Signer`.
                    properties:
                      attempts:
                        description: 'Maximum number of jobs in one incident. Default: 1.'
                        format: int32
                        maximum: 5
                        minimum: 1
                        type: integer
                      backoff:
                        description: 'How the cooldown grows with every job of an incident. Default: twice as long each time, at most 4h.'
                        properties:
                          factor:
                            description: Each cooldown is the previous one times this factor.
                            format: int32
                            maximum: 10
                            minimum: 1
                            type: integer
                          max:
                            description: Longest cooldown.
                            maxLength: 10
                            type: string
                            x-kubernetes-validations:
                            - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                              rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                        required:
                        - factor
                        - max
                        type: object
                      cooldown:
                        description: 'Minimum time between two jobs for one replica. Default: 1h.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      cronJob:
                        description: 'Name of the `CronJob`. It must be suspended: Mainstay runs no other.'
                        maxLength: 52
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      within:
                        description: 'Time from the creation of the job to a healthy target. Default: 1h.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    required:
                    - cronJob
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .within
                      message: 'within: between 1m and 168h'
                      rule: '!has(self.within) || !self.within.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.within) >= duration(''1m'') && duration(self.within) <= duration(''168h''))'
                  memory:
                    description: Raise the memory limit after repeated memory kills. It needs the chart's `memory.enabled`.
                    properties:
                      by:
                        description: 'The share of its limit that is added. Default: 25%.'
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole percentage from 1% to 100%
                          rule: self.matches('^(100|[1-9][0-9]?)%$')
                      container:
                        description: 'Name of the container. Default: the one with the port of the policy''s first source.'
                        maxLength: 63
                        minLength: 1
                        type: string
                      max:
                        description: The highest limit that Mainstay sets.
                        maxLength: 24
                        type: string
                        x-kubernetes-validations:
                        - message: write a size as Kubernetes does, such as 512Mi, 1.5Ti or 500G
                          rule: self.matches('^[0-9]{1,19}([.][0-9]{1,3})?([KMGTP]i|[kMGTP])?$')
                    required:
                    - max
                    type: object
                  move:
                    description: |-
                      Remove the pod from a lost or cordoned machine. Not for `Signer`; for `Validator` only with `sharedSlashingProtection`.
                      It needs the chart's `move.enabled`.
                    properties:
                      after:
                        description: 'For how long the machine must not have been ready. Default: 2m.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      within:
                        description: 'Time from the removal of the pod to a healthy replacement. Default: 20m.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                  page:
                    description: |-
                      Alert an operator when no other step is left, or when a target does not work and no repair is under way. Every
                      policy does, in every mode, unless it turns that off here.
                    properties:
                      enabled:
                        description: '`false`: no alert is sent about a single target. Default: true.'
                        type: boolean
                    type: object
                  reroute:
                    description: |-
                      Take the pod out of its Services, and back in when it is healthy. Only for `FullNode` and `Sentry`, and only for pods
                      with the label `mainstay.dev/in-rotation: "true"` in their template and a Service that selects by it, or with a
                      readiness gate of that name.
                    properties:
                      addLabel:
                        description: |-
                          Put the label `mainstay.dev/in-rotation` on targets that lack it. New pods should get it from their template or an
                          admission policy, or they get no traffic while Mainstay is down. Only a policy that acts begins to label a workload.
                        type: boolean
                      after:
                        description: |-
                          How long a ready pod may breach `preset/silent`, `preset/stalled` or `preset/behind` before it leaves its Services,
                          if that is sooner than the rule fires. Not in mode `Approve`. Default: the preset's.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      attempts:
                        description: 'Maximum number in one incident. Default: the preset''s.'
                        format: int32
                        maximum: 10
                        minimum: 1
                        type: integer
                      quarantineTheLast:
                        description: Take out a target on another chain (severity `Quarantine`) even if it is the last ready pod of its Service.
                        type: boolean
                      stay:
                        description: 'Minimum time in rotation, and out of it. Default: the preset''s.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      within:
                        description: 'How long the pod may recover out of rotation before the next step. Default: the preset''s.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .stay
                      message: 'stay: at least 5s'
                      rule: '!has(self.stay) || !self.stay.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || duration(self.stay) >= duration(''5s'')'
                  restart:
                    description: Remove the pod, so that its controller recreates it.
                    properties:
                      attempts:
                        description: 'Maximum number of restarts in one incident. Default: the preset''s, which a replica gets back after some minutes of work.'
                        format: int32
                        maximum: 10
                        minimum: 1
                        type: integer
                      backoff:
                        description: 'How the cooldown grows with every restart of an incident. Default: the preset''s.'
                        properties:
                          factor:
                            description: Each cooldown is the previous one times this factor.
                            format: int32
                            maximum: 10
                            minimum: 1
                            type: integer
                          max:
                            description: Longest cooldown.
                            maxLength: 10
                            type: string
                            x-kubernetes-validations:
                            - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                              rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                        required:
                        - factor
                        - max
                        type: object
                      cooldown:
                        description: 'Minimum time between two restarts of one replica. Default: the preset''s, which ends after a few minutes of work.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      graceIfHung:
                        description: |-
                          A shorter grace period, of 1s at least, for a pod that has accepted connections and given no answer for its wait, or for two
                          minutes. Any other pod gets its full period, and so does a member of a failover group. Default: 5s where a kill loses nothing.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      onlyIfHelped:
                        description: 'Restart again only if the node was healthy after the last restart. Default: true, unless `attempts` is set.'
                        type: boolean
                      trialIfAllStand:
                        description: |-
                          If all full nodes stand while the references advance, restart one as a trial, and the others only if that has helped.
                          Default: false.
                        type: boolean
                      within:
                        description: |-
                          Time from the end of the old pod to a healthy target. If Mainstay gives the pod more than its own grace period, the
                          difference counts against this, down to 5m. Default: the preset's.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .within
                      message: 'within: between 10s and 168h'
                      rule: '!has(self.within) || !self.within.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.within) >= duration(''10s'') && duration(self.within) <= duration(''168h''))'
                  resync:
                    description: |-
                      Replace corrupt or hopelessly old data. For `FullNode`, `Sentry`, and a `Validator` whose signing state is kept. It
                      needs the chart's `resync.enabled`.
                    properties:
                      causes:
                        description: 'The causes that lead to it. Default: `DataCorrupt`, `WrongState` and `Behind`.'
                        items:
                          description: A cause against which new data help.
                          enum:
                          - DataCorrupt
                          - WrongState
                          - Behind
                          - Stalled
                          type: string
                        maxItems: 4
                        type: array
                      cooldown:
                        description: 'For how long a source is not used again for one replica; at most 168h. Default: 24h.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      discardHistory:
                        description: Also replace the data of a node that may be an archive by a source that may lack its history.
                        type: boolean
                      from:
                        description: Where the data come from. If one does not help, the next is tried.
                        items:
                          description: 'A source of data: exactly one of these fields.'
                          properties:
                            prepare:
                              description: 'What the init container `mainstay-prepare` does: `reset`, or the name of one of its commands.'
                              maxLength: 63
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              type: string
                            snapshot:
                              description: Another volume, made from a `VolumeSnapshot` of this namespace.
                              properties:
                                cronJob:
                                  description: |-
                                    A suspended `CronJob` that mounts the claim `mainstay-resync-POLICY`, and removes the keys of the node whose snapshot
                                    it was. Without it, only snapshots of the target's own claim are used.
                                  maxLength: 52
                                  minLength: 1
                                  pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                                  type: string
                                matchLabels:
                                  additionalProperties:
                                    maxLength: 63
                                    type: string
                                  description: Labels that it must have.
                                  maxProperties: 16
                                  type: object
                                maxAge:
                                  description: 'Its highest age. Default: 48h.'
                                  maxLength: 10
                                  type: string
                                  x-kubernetes-validations:
                                  - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                                    rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                              type: object
                          type: object
                          x-kubernetes-validations:
                          - message: exactly one of prepare and snapshot
                            rule: has(self.prepare) != has(self.snapshot)
                        maxItems: 4
                        minItems: 1
                        type: array
                      keepOld:
                        description: 'For how long the old data are kept; at most 168h. Default: 72h.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      keepSigningState:
                        description: Also replace, in place, the data of a validator whose signing state is a file among them. That file is kept.
                        type: boolean
                      within:
                        description: 'Time from the first change to a healthy node. Default: 6h.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      withoutSibling:
                        description: Also resync a node that has no sibling, so that no healthy node shows that its release works.
                        type: boolean
                    required:
                    - from
                    type: object
                  rollout:
                    description: 'Under `updateStrategy: OnDelete`, replace outdated pods one at a time, and stop at the first that fails.'
                    properties:
                      rollbackTo:
                        description: |-
                          The former images that can read the data of their successors: a pod that fails gets such an image back. A `*` at the
                          end stands for any text. It needs the chart's `upgrade.enabled`.
                        items:
                          maxLength: 512
                          minLength: 2
                          type: string
                        maxItems: 16
                        type: array
                      soak:
                        description: 'For how long a new pod must work before the next is replaced. Default: 10m.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      within:
                        description: 'Time from the removal of a pod to a healthy replacement. Default: 30m.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                  standby:
                    description: |-
                      Scale a workload to zero and its standby to one, when a restart has not helped or is not possible. Only for `Relayer`,
                      and for `Validator` with `sharedSlashingProtection`.
                    properties:
                      kind:
                        default: Deployment
                        description: The kind of both.
                        enum:
                        - Deployment
                        - StatefulSet
                        type: string
                      primary:
                        description: Name of the workload that usually runs.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                      returnAfter:
                        description: 'Go back to the primary when the secondary has been healthy for this long. Default: only when it fails.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      secondary:
                        description: Name of the one that takes over.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                        type: string
                    required:
                    - primary
                    - secondary
                    type: object
                  switchUpstream:
                    description: |-
                      Keep the label `mainstay.dev/serving: "true"` on exactly one healthy pod, for the Service of relayers, oracles and
                      validator clients. Only for `FullNode`.
                    properties:
                      prefer:
                        description: Sets of labels, the most wanted first. Pods that have none of them come last.
                        items:
                          additionalProperties:
                            maxLength: 63
                            type: string
                          maxProperties: 16
                          type: object
                        maxItems: 8
                        type: array
                      stay:
                        description: |-
                          For how long a more wanted pod must be healthy, and the upstream must have served, before the first takes its place.
                          Default: 1h.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                  upgrade:
                    description: |-
                      Pull the image that the Network declares for an upgrade, and switch each pod to it after its own halt. Only for
                      `FullNode`, `Sentry` and `Validator`. It needs the chart's `upgrade.enabled`.
                    properties:
                      approved:
                        description: In mode `Approve`, the images that need no further approval. Changing this needs the verb `approve`.
                        items:
                          maxLength: 512
                          minLength: 1
                          type: string
                        maxItems: 16
                        type: array
                      holdBack:
                        description: 'Whether one full node or standby keeps its old release and data until the others have passed. Default: true.'
                        type: boolean
                      within:
                        description: 'Time from the switch to a node that works again. Default: 2h.'
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                type: object
              role:
                description: What the pods do on that network. The preset follows from family and role.
                enum:
                - FullNode
                - Sentry
                - Validator
                - Signer
                - Relayer
                - Oracle
                type: string
              rules:
                default: []
                description: |-
                  Rules in addition to the preset's, which are named `preset/NAME`: a rule of the same name replaces it, `disabled`
                  removes it.
                items:
                  description: One condition on one signal.
                  properties:
                    above:
                      anyOf:
                      - type: integer
                      - type: string
                      description: The rule is breached while the signal is greater than this.
                      maxLength: 20
                      maximum: 999999999999
                      minimum: -999999999999
                      pattern: ^(-?[0-9]{1,12}([.][0-9]{1,6})?|[1-9][0-9]{0,5}(ms|s|m|h))$|^[0-9]{1,3}([.][0-9]{1,4})?%$
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - message: write a whole number (10), a decimal in quotes ("0.95"), a percentage (95%) or, for signals in seconds, a duration (3s)
                        rule: ('%s'.format([self]).endsWith('0') || '%s'.format([self]).endsWith('1') || '%s'.format([self]).endsWith('2') || '%s'.format([self]).endsWith('3') || '%s'.format([self]).endsWith('4') || '%s'.format([self]).endsWith('5') || '%s'.format([self]).endsWith('6') || '%s'.format([self]).endsWith('7') || '%s'.format([self]).endsWith('8') || '%s'.format([self]).endsWith('9') || '%s'.format([self]).endsWith('s') || '%s'.format([self]).endsWith('m') || '%s'.format([self]).endsWith('h') || '%s'.format([self]).endsWith('%'))
                    absent:
                      description: The rule is breached while the signal is unknown.
                      type: object
                    below:
                      anyOf:
                      - type: integer
                      - type: string
                      description: The rule is breached while the signal is less than this.
                      maxLength: 20
                      maximum: 999999999999
                      minimum: -999999999999
                      pattern: ^(-?[0-9]{1,12}([.][0-9]{1,6})?|[1-9][0-9]{0,5}(ms|s|m|h))$|^[0-9]{1,3}([.][0-9]{1,4})?%$
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - message: write a whole number (10), a decimal in quotes ("0.95"), a percentage (95%) or, for signals in seconds, a duration (3s)
                        rule: ('%s'.format([self]).endsWith('0') || '%s'.format([self]).endsWith('1') || '%s'.format([self]).endsWith('2') || '%s'.format([self]).endsWith('3') || '%s'.format([self]).endsWith('4') || '%s'.format([self]).endsWith('5') || '%s'.format([self]).endsWith('6') || '%s'.format([self]).endsWith('7') || '%s'.format([self]).endsWith('8') || '%s'.format([self]).endsWith('9') || '%s'.format([self]).endsWith('s') || '%s'.format([self]).endsWith('m') || '%s'.format([self]).endsWith('h') || '%s'.format([self]).endsWith('%'))
                    breaching:
                      description: 'Instead of `for`: how many of the last samples must breach the rule.'
                      properties:
                        of:
                          description: Out of how many. Samples without a value are not counted.
                          format: int32
                          maximum: 64
                          minimum: 1
                          type: integer
                        samples:
                          description: How many must breach the rule.
                          format: int32
                          maximum: 64
                          minimum: 1
                          type: integer
                      required:
                      - of
                      - samples
                      type: object
                      x-kubernetes-validations:
                      - message: 'samples must be at most of: 15 of the last 20, not 20 of 15'
                        rule: self.samples <= self.of
                    clear:
                      description: 'When a firing rule clears. Default: as soon as it is no longer breached.'
                      properties:
                        above:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'For `below` rules: the signal must be at least this.'
                          maxLength: 20
                          maximum: 999999999999
                          minimum: -999999999999
                          pattern: ^(-?[0-9]{1,12}([.][0-9]{1,6})?|[1-9][0-9]{0,5}(ms|s|m|h))$|^[0-9]{1,3}([.][0-9]{1,4})?%$
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: write a whole number (10), a decimal in quotes ("0.95"), a percentage (95%) or, for signals in seconds, a duration (3s)
                            rule: ('%s'.format([self]).endsWith('0') || '%s'.format([self]).endsWith('1') || '%s'.format([self]).endsWith('2') || '%s'.format([self]).endsWith('3') || '%s'.format([self]).endsWith('4') || '%s'.format([self]).endsWith('5') || '%s'.format([self]).endsWith('6') || '%s'.format([self]).endsWith('7') || '%s'.format([self]).endsWith('8') || '%s'.format([self]).endsWith('9') || '%s'.format([self]).endsWith('s') || '%s'.format([self]).endsWith('m') || '%s'.format([self]).endsWith('h') || '%s'.format([self]).endsWith('%'))
                        below:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'For `above` rules: the signal must be at most this.'
                          maxLength: 20
                          maximum: 999999999999
                          minimum: -999999999999
                          pattern: ^(-?[0-9]{1,12}([.][0-9]{1,6})?|[1-9][0-9]{0,5}(ms|s|m|h))$|^[0-9]{1,3}([.][0-9]{1,4})?%$
                          x-kubernetes-int-or-string: true
                          x-kubernetes-validations:
                          - message: write a whole number (10), a decimal in quotes ("0.95"), a percentage (95%) or, for signals in seconds, a duration (3s)
                            rule: ('%s'.format([self]).endsWith('0') || '%s'.format([self]).endsWith('1') || '%s'.format([self]).endsWith('2') || '%s'.format([self]).endsWith('3') || '%s'.format([self]).endsWith('4') || '%s'.format([self]).endsWith('5') || '%s'.format([self]).endsWith('6') || '%s'.format([self]).endsWith('7') || '%s'.format([self]).endsWith('8') || '%s'.format([self]).endsWith('9') || '%s'.format([self]).endsWith('s') || '%s'.format([self]).endsWith('m') || '%s'.format([self]).endsWith('h') || '%s'.format([self]).endsWith('%'))
                        for:
                          description: How long that must last without interruption.
                          maxLength: 10
                          type: string
                          x-kubernetes-validations:
                          - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                            rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      type: object
                    disabled:
                      description: Remove the preset rule of this name.
                      type: boolean
                    diverged:
                      description: The rule is breached while the node's block or application state differs from the network's at a final height.
                      type: object
                    for:
                      description: 'How long the breach must last without interruption before the rule fires. Default: it fires at once.'
                      maxLength: 10
                      type: string
                      x-kubernetes-validations:
                      - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                        rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    forecast:
                      description: |-
                        The rule is breached while the signal is expected to reach a value within a time, or has reached it. Without a
                        reliable forecast it is not breached.
                      properties:
                        falling:
                          description: |-
                            Whether the signal falls to the value. Default: true for the value 0, and for balances, expiries, peers, workers and
                            rates.
                          type: boolean
                        reaches:
                          anyOf:
                          - type: integer
                          - type: string
                          description: The value, such as `95%`, `"0.5"` or `0`.
                          maxLength: 20
                          pattern: ^(-?[0-9]{1,12}([.][0-9]{1,6})?%?|[1-9][0-9]{0,5}(ms|s|m|h))$
                          x-kubernetes-int-or-string: true
                        within:
                          description: How soon, such as `24h`; at most `720h`.
                          maxLength: 10
                          type: string
                          x-kubernetes-validations:
                          - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                            rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      required:
                      - reaches
                      - within
                      type: object
                    name:
                      description: Name of the rule, unique in the policy. `preset/NAME` replaces that rule of the preset.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: a lower-case name such as slow-rpc, or one of preset/silent, preset/stalled, preset/behind, preset/lagging, preset/lonely, preset/forked, preset/corrupt, preset/fatal, preset/missing, preset/jailed, preset/tombstoned, preset/unfinal, preset/backlog, preset/deaf, preset/idle, preset/poor, preset/expiring, preset/overdue, preset/unwell, preset/mute, preset/outdated, preset/unsigned, preset/undelivered, preset/disconnected, preset/underived, preset/empty, preset/inactive
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$') || self in ['preset/silent', 'preset/stalled', 'preset/behind', 'preset/lagging', 'preset/lonely', 'preset/forked', 'preset/corrupt', 'preset/fatal', 'preset/missing', 'preset/jailed', 'preset/tombstoned', 'preset/unfinal', 'preset/backlog', 'preset/deaf', 'preset/idle', 'preset/poor', 'preset/expiring', 'preset/overdue', 'preset/unwell', 'preset/mute', 'preset/outdated', 'preset/unsigned', 'preset/undelivered', 'preset/disconnected', 'preset/underived', 'preset/empty', 'preset/inactive']
                    severity:
                      default: Critical
                      description: Effect of a firing rule.
                      enum:
                      - Warning
                      - Critical
                      - Quarantine
                      type: string
                    signal:
                      description: The signal to evaluate.
                      maxLength: 31
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: name a standard signal (reachable, rpc_latency, ready, restarts, fatal_exit, head, head_age, head_lag, block_time_skew, block_hash, app_hash, finalized, finality_lag, syncing, sync_rate, peers, round, round_age, block_interval, tx_throughput, gas_throughput, gas_utilisation, mempool, missed_blocks, missed_ratio, signing, jailed, tombstoned, signer_answers, last_signed_age, disk_used_ratio, memory_used_ratio, clock_offset, relay_backlog, relay_backlog_age, relay_events_age, relay_workers, client_expiry, wallet_balance, wallet_runway, feed_age, feed_overdue, sync_remaining, client_ready, execution_offline, scheduled_fork, outdated, beacon_nodes, relay_lag, l1_head_age, derivation_age, duties_lost, trusting_period_used), or custom/ and a name of a-z, 0-9 and _
                        rule: self.matches('^custom/[a-z0-9_]{1,24}$') || self in ['reachable', 'rpc_latency', 'ready', 'restarts', 'fatal_exit', 'head', 'head_age', 'head_lag', 'block_time_skew', 'block_hash', 'app_hash', 'finalized', 'finality_lag', 'syncing', 'sync_rate', 'peers', 'round', 'round_age', 'block_interval', 'tx_throughput', 'gas_throughput', 'gas_utilisation', 'mempool', 'missed_blocks', 'missed_ratio', 'signing', 'jailed', 'tombstoned', 'signer_answers', 'last_signed_age', 'disk_used_ratio', 'memory_used_ratio', 'clock_offset', 'relay_backlog', 'relay_backlog_age', 'relay_events_age', 'relay_workers', 'client_expiry', 'wallet_balance', 'wallet_runway', 'feed_age', 'feed_overdue', 'sync_remaining', 'client_ready', 'execution_offline', 'scheduled_fork', 'outdated', 'beacon_nodes', 'relay_lag', 'l1_head_age', 'derivation_age', 'duties_lost', 'trusting_period_used']
                    stalled:
                      description: The rule is breached while the head does not rise although the network's head is ahead and rises.
                      type: object
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: 'disabled: true stands alone beside the name of a preset rule, such as {name: preset/lonely, disabled: true}'
                    rule: '!(has(self.disabled) && self.disabled) || (self.name.startsWith(''preset/'') && ![has(self.signal), has(self.above), has(self.below), has(self.stalled), has(self.diverged), has(self.absent), has(self.__for__), has(self.breaching), has(self.clear)].exists(x, x))'
                  - message: 'name the signal to evaluate, such as signal: head_lag'
                    rule: (has(self.disabled) && self.disabled) || has(self.signal)
                  - message: exactly one of above, below, stalled, diverged, absent and forecast
                    rule: (has(self.disabled) && self.disabled) || [has(self.above), has(self.below), has(self.stalled), has(self.diverged), has(self.absent), has(self.forecast)].filter(x, x).size() == 1
                  - message: a disabled rule has no forecast
                    rule: '!has(self.forecast) || !(has(self.disabled) && self.disabled)'
                  - message: 'for or breaching, not both: for is an uninterrupted time, breaching counts samples'
                    rule: '!(has(self.__for__) && has(self.breaching))'
                  - message: 'stalled needs the signal head: write signal: head'
                    rule: '!has(self.stalled) || (has(self.signal) && self.signal == ''head'')'
                  - message: 'diverged compares block_hash or app_hash with the network''s: write signal: block_hash'
                    rule: '!has(self.diverged) || (has(self.signal) && self.signal in [''block_hash'', ''app_hash''])'
                  - message: 'hashes are only compared: write diverged: {}'
                    rule: has(self.diverged) || !has(self.signal) || !(self.signal in ['block_hash', 'app_hash'])
                  - message: 'diverged needs severity: Quarantine or Warning: no restart brings a node back to the network''s chain'
                    rule: '!has(self.diverged) || self.severity != ''Critical'''
                  - message: 'absent needs severity: Warning, since Mainstay never acts on an unknown signal'
                    rule: '!has(self.absent) || self.severity == ''Warning'''
                  - fieldPath: .clear
                    message: clear.below goes with above, and clear.above with below
                    rule: '!has(self.clear) || ((!has(self.clear.below) || has(self.above)) && (!has(self.clear.above) || has(self.below)))'
                  - fieldPath: .clear
                    message: 'inverted hysteresis: clear.below must be at most above, and written in the same unit'
                    rule: '!has(self.above) || !has(self.clear) || !has(self.clear.below) || (''%s''.format([self.above]).endsWith(''%'')) || (''%s''.format([self.clear.below]).endsWith(''%'')) || ((''%s''.format([self.above]).endsWith(''s'') || ''%s''.format([self.above]).endsWith(''m'') || ''%s''.format([self.above]).endsWith(''h'')) ? (''%s''.format([self.clear.below]).endsWith(''s'') || ''%s''.format([self.clear.below]).endsWith(''m'') || ''%s''.format([self.clear.below]).endsWith(''h'')) && duration(self.clear.below) <= duration(self.above) : !(''%s''.format([self.clear.below]).endsWith(''s'') || ''%s''.format([self.clear.below]).endsWith(''m'') || ''%s''.format([self.clear.below]).endsWith(''h'')) && double(self.clear.below) <= double(self.above))'
                  - fieldPath: .clear
                    message: 'inverted hysteresis: clear.above must be at least below, and written in the same unit'
                    rule: '!has(self.below) || !has(self.clear) || !has(self.clear.above) || (''%s''.format([self.below]).endsWith(''%'')) || (''%s''.format([self.clear.above]).endsWith(''%'')) || ((''%s''.format([self.below]).endsWith(''s'') || ''%s''.format([self.below]).endsWith(''m'') || ''%s''.format([self.below]).endsWith(''h'')) ? (''%s''.format([self.clear.above]).endsWith(''s'') || ''%s''.format([self.clear.above]).endsWith(''m'') || ''%s''.format([self.clear.above]).endsWith(''h'')) && duration(self.clear.above) >= duration(self.below) : !(''%s''.format([self.clear.above]).endsWith(''s'') || ''%s''.format([self.clear.above]).endsWith(''m'') || ''%s''.format([self.clear.above]).endsWith(''h'')) && double(self.clear.above) >= double(self.below))'
                  - message: 'this signal is not a time: write a plain number'
                    rule: '!has(self.signal) || self.signal in [''rpc_latency'', ''head_age'', ''block_time_skew'', ''round_age'', ''block_interval'', ''last_signed_age'', ''clock_offset'', ''relay_backlog_age'', ''relay_events_age'', ''client_expiry'', ''wallet_runway'', ''feed_age'', ''sync_remaining'', ''relay_lag'', ''l1_head_age'', ''derivation_age''] || self.signal.startsWith(''custom/'') || ((!has(self.above) || !(''%s''.format([self.above]).endsWith(''s'') || ''%s''.format([self.above]).endsWith(''m'') || ''%s''.format([self.above]).endsWith(''h''))) && (!has(self.below) || !(''%s''.format([self.below]).endsWith(''s'') || ''%s''.format([self.below]).endsWith(''m'') || ''%s''.format([self.below]).endsWith(''h''))))'
                  - message: 'this signal is not a share: write a plain number'
                    rule: '!has(self.signal) || self.signal.endsWith(''_ratio'') || self.signal in [''gas_utilisation'', ''feed_overdue''] || self.signal.startsWith(''custom/'') || ((!has(self.above) || !(''%s''.format([self.above]).endsWith(''%''))) && (!has(self.below) || !(''%s''.format([self.below]).endsWith(''%''))))'
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              selector:
                description: Selects pods of this namespace. It must require at least one label.
                properties:
                  matchExpressions:
                    items:
                      properties:
                        key:
                          maxLength: 317
                          minLength: 1
                          type: string
                        operator:
                          enum:
                          - In
                          - NotIn
                          - Exists
                          - DoesNotExist
                          type: string
                        values:
                          items:
                            maxLength: 63
                            type: string
                          maxItems: 64
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                      x-kubernetes-validations:
                      - message: In and NotIn need values, Exists and DoesNotExist have none
                        rule: (self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)
                    maxItems: 16
                    type: array
                  matchLabels:
                    additionalProperties:
                      maxLength: 63
                      type: string
                    maxProperties: 16
                    type: object
                type: object
                x-kubernetes-validations:
                - message: 'name at least one label that a pod must carry, under matchLabels or as In or Exists under matchExpressions: an empty selector would mean every pod'
                  rule: (has(self.matchLabels) && size(self.matchLabels) > 0) || (has(self.matchExpressions) && self.matchExpressions.exists(e, e.operator == 'In' || e.operator == 'Exists'))
              sharedSlashingProtection:
                description: |-
                  For a validator client of Ethereum: states that all its instances sign through the same Web3Signer or Dirk, and that all
                  instances of a Web3Signer share one slashing database, so that `move` and `standby` may act. Default: false.
                type: boolean
              telemetry:
                default: []
                description: Sources in addition to the preset's; a source of the same name replaces the preset's.
                items:
                  description: 'One endpoint of each target, or one query. The pod''s own status needs no source: it is always observed.'
                  properties:
                    api:
                      description: The `requests` of the client. The preset's source of this kind is named `rpc`.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      type: object
                    chainlink:
                      description: The HTTP API of a Chainlink node.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      type: object
                    cometbft:
                      description: The RPC of a `CometBFT` node, and optionally its Cosmos REST API.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                        rest:
                          anyOf:
                          - type: integer
                          - type: string
                          description: The container port of the Cosmos REST API, for missed blocks, jail and planned upgrades.
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      type: object
                    consensus:
                      description: The Beacon API of an Ethereum consensus client.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      type: object
                    every:
                      description: 'Interval between queries; 500ms to 5m. Default: the preset''s.'
                      maxLength: 10
                      type: string
                      x-kubernetes-validations:
                      - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                        rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    execution:
                      description: The JSON-RPC of an Ethereum execution client.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      type: object
                    feed:
                      description: A price feed on an EVM chain, read from the network's references.
                      properties:
                        contract:
                          description: Address of the feed's contract.
                          maxLength: 42
                          minLength: 42
                          type: string
                          x-kubernetes-validations:
                          - message: 'a contract''s address: 0x and 40 hexadecimal digits'
                            rule: self.matches('^0x[0-9a-fA-F]{40}$')
                        heartbeat:
                          description: Longest interval between two updates of the feed.
                          maxLength: 10
                          type: string
                          x-kubernetes-validations:
                          - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                            rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                      required:
                      - contract
                      - heartbeat
                      type: object
                    hermes:
                      description: The REST API of a Hermes relayer.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      type: object
                    httpJson:
                      description: A JSON document, or the answer to a JSON-RPC call.
                      properties:
                        chainId:
                          description: A JSON pointer to the chain id. The values of a node of another chain are ignored.
                          maxLength: 200
                          type: string
                        method:
                          description: A JSON-RPC method to call at the path, instead of a GET. Pointers then begin with `/result`.
                          maxLength: 128
                          minLength: 1
                          type: string
                        params:
                          description: 'The parameters of the method: a JSON list or object in a string. Default: `"[]"`.'
                          maxLength: 1024
                          type: string
                        path:
                          description: Path of the document.
                          maxLength: 256
                          type: string
                          x-kubernetes-validations:
                          - message: a path begins with a slash, such as /status
                            rule: self.matches('^/[^# ]*$')
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: A container port of the target, by name or number.
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      required:
                      - path
                      - port
                      type: object
                    ibc:
                      description: The channels, light clients and accounts of an IBC relayer, read from its chains.
                      properties:
                        chains:
                          description: Its chains.
                          items:
                            description: One chain of a relayer.
                            properties:
                              account:
                                description: The account that pays its fees.
                                maxLength: 128
                                minLength: 8
                                pattern: ^[0-9a-zA-Z]+$
                                type: string
                              channels:
                                description: Its channels on this chain, such as `transfer/channel-0`. A channel counts if both of its ends are listed.
                                items:
                                  maxLength: 160
                                  pattern: ^[^/ ]+/channel-[0-9]+$
                                  type: string
                                maxItems: 256
                                type: array
                              denom:
                                description: The denomination of its fees, such as `uatom`.
                                maxLength: 128
                                minLength: 1
                                pattern: ^[a-zA-Z][a-zA-Z0-9/:._-]*$
                                type: string
                              minBalance:
                                description: 'With less of `denom`, the account counts as empty. Hermes needs `max_gas` times its gas price. Default: 1.'
                                format: int64
                                minimum: 0
                                type: integer
                              network:
                                description: The policy's `network`, or one of its `joins`.
                                maxLength: 253
                                minLength: 1
                                type: string
                            required:
                            - network
                            type: object
                          maxItems: 9
                          minItems: 1
                          type: array
                      required:
                      - chains
                      type: object
                    name:
                      description: Name of the source; it replaces a source of the preset with the same name.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: a lower-case name such as rpc or rpc-2
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    opNode:
                      description: The JSON-RPC of op-node, the consensus client of an OP Stack rollup.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      type: object
                    prometheus:
                      description: A query from the operator's configuration, executed once for all targets.
                      properties:
                        maxAge:
                          description: |-
                            The highest age of a sample; 10s to 1h. Default: 150s, because Prometheus scrapes once a minute by default. Write at
                            least two scrape intervals, and 30s more for `VictoriaMetrics`, which delays samples. For `head` the default is
                            three times `every`: an older height would seem to lag.
                          maxLength: 10
                          type: string
                          x-kubernetes-validations:
                          - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                            rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                        query:
                          description: Name of a query in the operator's configuration.
                          maxLength: 63
                          minLength: 1
                          type: string
                        targetLabel:
                          description: 'The label of its series that contains the pod''s name. Default: `pod`.'
                          maxLength: 63
                          minLength: 1
                          type: string
                      required:
                      - query
                      type: object
                    scrape:
                      description: A page of metrics in the Prometheus or `OpenMetrics` text format.
                      properties:
                        path:
                          description: 'Path of the page. Default: `/metrics`.'
                          maxLength: 256
                          type: string
                          x-kubernetes-validations:
                          - message: a path begins with a slash, such as /metrics
                            rule: self.matches('^/[^# ]*$')
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: |-
                            A container port of the target, by name or number. Default: `metrics`, or else the declared one that has the metrics
                            of `reads`.
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                        reads:
                          description: Software whose metrics are known by name.
                          enum:
                          - CometBFT
                          - EthereumExecution
                          - EthereumConsensus
                          - EthereumValidator
                          - Substrate
                          - Solana
                          - Hermes
                          - Rly
                          - Hyperlane
                          - Chainlink
                          - Pyth
                          - Machine
                          type: string
                      type: object
                    signals:
                      description: The signals to read, for sources without fixed signals.
                      items:
                        description: One signal, and where its value is in a response.
                        properties:
                          combine:
                            description: How several series of one metric are combined.
                            enum:
                            - Sum
                            - Min
                            - Max
                            type: string
                          decimals:
                            description: 'The value is in smallest units, with this many decimal places: 18 for wei.'
                            format: int32
                            maximum: 30
                            minimum: 0
                            type: integer
                          equals:
                            description: 'For `httpJson`: the signal is 1 if the value is this text, else 0.'
                            maxLength: 200
                            type: string
                          labels:
                            additionalProperties:
                              maxLength: 200
                              type: string
                            description: 'For `scrape`: labels that a series must have, with exactly these values.'
                            maxProperties: 8
                            type: object
                          metric:
                            description: 'For `scrape`: the name of the metric.'
                            maxLength: 200
                            minLength: 1
                            type: string
                          notEquals:
                            description: 'For `httpJson`: the signal is 0 if the value is this text, else 1.'
                            maxLength: 200
                            type: string
                          pointer:
                            description: 'For `httpJson`: where the value is, as a JSON pointer such as `/result/height`.'
                            maxLength: 200
                            type: string
                            x-kubernetes-validations:
                            - message: a JSON pointer begins with a slash, such as /result/height
                              rule: self == '' || self.startsWith('/')
                          signal:
                            description: The signal that is read.
                            maxLength: 31
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: name a standard signal (reachable, rpc_latency, ready, restarts, fatal_exit, head, head_age, head_lag, block_time_skew, block_hash, app_hash, finalized, finality_lag, syncing, sync_rate, peers, round, round_age, block_interval, tx_throughput, gas_throughput, gas_utilisation, mempool, missed_blocks, missed_ratio, signing, jailed, tombstoned, signer_answers, last_signed_age, disk_used_ratio, memory_used_ratio, clock_offset, relay_backlog, relay_backlog_age, relay_events_age, relay_workers, client_expiry, wallet_balance, wallet_runway, feed_age, feed_overdue, sync_remaining, client_ready, execution_offline, scheduled_fork, outdated, beacon_nodes, relay_lag, l1_head_age, derivation_age, duties_lost, trusting_period_used), or custom/ and a name of a-z, 0-9 and _
                              rule: self.matches('^custom/[a-z0-9_]{1,24}$') || self in ['reachable', 'rpc_latency', 'ready', 'restarts', 'fatal_exit', 'head', 'head_age', 'head_lag', 'block_time_skew', 'block_hash', 'app_hash', 'finalized', 'finality_lag', 'syncing', 'sync_rate', 'peers', 'round', 'round_age', 'block_interval', 'tx_throughput', 'gas_throughput', 'gas_utilisation', 'mempool', 'missed_blocks', 'missed_ratio', 'signing', 'jailed', 'tombstoned', 'signer_answers', 'last_signed_age', 'disk_used_ratio', 'memory_used_ratio', 'clock_offset', 'relay_backlog', 'relay_backlog_age', 'relay_events_age', 'relay_workers', 'client_expiry', 'wallet_balance', 'wallet_runway', 'feed_age', 'feed_overdue', 'sync_remaining', 'client_ready', 'execution_offline', 'scheduled_fork', 'outdated', 'beacon_nodes', 'relay_lag', 'l1_head_age', 'derivation_age', 'duties_lost', 'trusting_period_used']
                          unit:
                            description: What a value in a response is.
                            enum:
                            - Milliseconds
                            - Percent
                            - Timestamp
                            - Length
                            type: string
                        required:
                        - signal
                        type: object
                      maxItems: 16
                      type: array
                    solana:
                      description: The JSON-RPC of a Solana validator.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                        voteAccount:
                          description: The vote account of a validator, for its last vote and delinquency.
                          maxLength: 44
                          minLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: 'a Solana address: 32 to 44 letters and digits in base 58'
                            rule: self.matches('^[1-9A-HJ-NP-Za-km-z]+$')
                      type: object
                    substrate:
                      description: The JSON-RPC of a Substrate node.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      type: object
                    timeout:
                      description: 'Timeout of a query, from the first byte sent to the last received; 100ms to 30s. Default: the preset''s.'
                      maxLength: 10
                      type: string
                      x-kubernetes-validations:
                      - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                        rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    validators:
                      description: |-
                        Indices or public keys of Ethereum validators, for `consensus` or a `scrape` that reads `EthereumValidator`. The first
                        reads their status. A validator client is judged by their liveness; of many keys, name a sample.
                      items:
                        maxLength: 98
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                    wallet:
                      description: The balance of a wallet, read from the network's references.
                      properties:
                        address:
                          description: The wallet's address.
                          maxLength: 128
                          minLength: 8
                          type: string
                          x-kubernetes-validations:
                          - message: 'an address: letters and digits only'
                            rule: self.matches('^[0-9a-zA-Z]+$')
                        decimals:
                          description: 'Number of decimal places of the coin. Default: that of the family (6, 18 or 9).'
                          format: int32
                          maximum: 30
                          minimum: 0
                          type: integer
                        denom:
                          description: 'Cosmos: the smallest unit of the coin, such as `uatom`.'
                          maxLength: 128
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: a denomination such as uatom
                            rule: self.matches('^[a-zA-Z][a-zA-Z0-9/:._-]*$')
                      required:
                      - address
                      type: object
                    web3signer:
                      description: The HTTP API of a Web3Signer.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      type: object
                    work:
                      description: The metrics in the `work` of the client. The preset's source of this kind is named `work`.
                      properties:
                        path:
                          description: Path of the API, if it is not at the root of the port, such as `/ext/bc/C/rpc`.
                          maxLength: 256
                          pattern: ^/[^#? ]*$
                          type: string
                        port:
                          anyOf:
                          - type: integer
                          - type: string
                          description: 'A container port of the target, by name or number. Default: the usual one, or else the declared one that answers.'
                          maxLength: 15
                          maximum: 65535
                          minimum: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          x-kubernetes-int-or-string: true
                      type: object
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: 'exactly one of cometbft, execution, consensus, opNode, substrate, solana, web3signer, hermes, chainlink, feed, wallet, scrape, httpJson, prometheus, api, work, ibc, such as cometbft: {port: rpc}'
                    rule: '[has(self.cometbft), has(self.execution), has(self.consensus), has(self.opNode), has(self.substrate), has(self.solana), has(self.web3signer), has(self.hermes), has(self.chainlink), has(self.feed), has(self.wallet), has(self.scrape), has(self.httpJson), has(self.prometheus), has(self.api), has(self.work), has(self.ibc)].filter(x, x).size() == 1'
                  - fieldPath: .every
                    message: 'every: between 500ms and 5m'
                    rule: '!has(self.every) || !self.every.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.every) >= duration(''500ms'') && duration(self.every) <= duration(''5m''))'
                  - fieldPath: .timeout
                    message: 'timeout: between 100ms and 30s'
                    rule: '!has(self.timeout) || !self.timeout.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.timeout) >= duration(''100ms'') && duration(self.timeout) <= duration(''30s''))'
                  - fieldPath: .signals
                    message: 'signals goes with scrape, httpJson and prometheus: the other sources have fixed signals'
                    rule: has(self.scrape) || has(self.httpJson) || has(self.prometheus) || !has(self.signals) || size(self.signals) == 0
                  - fieldPath: .signals
                    message: 'httpJson needs signals, each with a pointer: {signal: syncing, pointer: /syncing}'
                    rule: '!has(self.httpJson) || (has(self.signals) && size(self.signals) > 0 && self.signals.all(s, has(s.pointer) && !has(s.metric)))'
                  - fieldPath: .signals
                    message: 'prometheus needs one signal for the query''s value: signals: [{signal: missed_blocks}]'
                    rule: '!has(self.prometheus) || (has(self.signals) && size(self.signals) == 1 && self.signals.all(s, !has(s.pointer) && !has(s.metric)))'
                  - fieldPath: .signals
                    message: 'each signal of scrape needs a metric: {signal: peers, metric: cometbft_p2p_peers}'
                    rule: '!has(self.scrape) || !has(self.signals) || self.signals.all(s, has(s.metric) && !has(s.pointer))'
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              volume:
                description: |-
                  Name of the pods' volume that holds the chain. Default: their only claim, or the one named `data`, `storage`,
                  `chain-data`, `ledger` or `datadir`.
                maxLength: 63
                minLength: 1
                type: string
              withoutKeys:
                description: |-
                  States that settings which Mainstay cannot read, in a `ConfigMap`, a Secret or a file, do not make these pods sign, so that
                  `move` and `resync` may act. It does not count against a key that a pod shows. Default: false.
                type: boolean
            required:
            - network
            - role
            - selector
            type: object
            x-kubernetes-validations:
            - fieldPath: .joins
              message: 'joins is for the roles Relayer and Oracle: a node belongs to one network'
              rule: '!has(self.joins) || size(self.joins) == 0 || self.role in [''Relayer'', ''Oracle'']'
            - fieldPath: .remediation
              message: 'reroute is for the roles FullNode and Sentry: a Service cannot choose between pods of other roles; to re-route the nodes that a relayer or an oracle uses, write it in the policy of those nodes'
              rule: '!has(self.remediation) || !has(self.remediation.reroute) || self.role in [''FullNode'', ''Sentry'']'
            - fieldPath: .remediation
              message: 'job is not for the roles Validator and Signer: a job that restores older data could restore an older signing state, which leads to double signing'
              rule: '!has(self.remediation) || !has(self.remediation.job) || !(self.role in [''Validator'', ''Signer''])'
            - fieldPath: .remediation
              message: 'failover is for the roles Validator and Signer: other roles have no key that only one pod may use; leave it out, their pods are re-routed and restarted'
              rule: '!has(self.remediation) || !has(self.remediation.failover) || self.role in [''Validator'', ''Signer'']'
            - fieldPath: .remediation
              message: 'move is not for the roles Validator and Signer: a machine that cannot be reached may still sign; use failover, or sharedSlashingProtection for an Ethereum client without keys'
              rule: '!has(self.remediation) || !has(self.remediation.move) || !(self.role in [''Validator'', ''Signer'']) || (self.role == ''Validator'' && has(self.sharedSlashingProtection) && self.sharedSlashingProtection)'
            - fieldPath: .remediation
              message: 'resync is for the roles FullNode, Sentry and Validator: other roles have no chain data'
              rule: '!has(self.remediation) || !has(self.remediation.resync) || self.role in [''FullNode'', ''Sentry'', ''Validator'']'
            - fieldPath: .guard
              message: 'guard.approvals goes with mode Approve: write mode: Approve, or leave it out'
              rule: '!has(self.guard) || !has(self.guard.approvals) || self.mode == ''Approve'''
            - message: 'every and timeout of a source (the preset''s: 5s and 2s) must together not exceed guard.evidenceMaxAge (the preset''s: 30s), or all evidence would be too old: write a smaller every or a larger evidenceMaxAge'
              rule: '(self.telemetry.exists(s, s.name == ''rpc'') || !(has(self.guard.evidenceMaxAge) ? self.guard.evidenceMaxAge : ''30s'').matches(''^[0-9]{1,6}(ms|s|m|h)$'') || duration((has(self.guard.evidenceMaxAge) ? self.guard.evidenceMaxAge : ''30s'')) >= duration(''7s'')) && self.telemetry.all(s, !((has(self.guard.evidenceMaxAge) ? self.guard.evidenceMaxAge : ''30s'').matches(''^[0-9]{1,6}(ms|s|m|h)$'') && (has(s.every) ? s.every : ''5s'').matches(''^[0-9]{1,6}(ms|s|m|h)$'') && (has(s.timeout) ? s.timeout : ''2s'').matches(''^[0-9]{1,6}(ms|s|m|h)$'')) || duration((has(s.every) ? s.every : ''5s'')) + duration((has(s.timeout) ? s.timeout : ''2s'')) <= duration((has(self.guard.evidenceMaxAge) ? self.guard.evidenceMaxAge : ''30s'')))'
          status:
            description: Observed state of the targets, written by the leader on changes.
            properties:
              answeredBefore:
                description: Whether a target has ever answered on the ports that the policy has now.
                type: boolean
              conditions:
                description: |-
                  `Ready`, `Healthy`, `Acting`, `Down`, `Limited`, `TelemetryLost`, `Paused`, `Conflict`, `StormActive`, `SinksReady`,
                  `Invalid`, `DiskWatched`; while they are true, `PortMismatch`, `RepairBlocked`, `AheadOfTemplate`,
                  `VolumesLeft`, `RunningOut`, `Recurring`, `Forecast` and `Anomalous`.
                items:
                  description: Condition contains details for one aspect of the current state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition transitioned from one status to another. This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation that the condition was set based upon. For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date with respect to the current state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating the reason for the condition's last transition. Producers of specific condition types may define expected values and meanings for this field, and whether the values are considered a guaranteed API. The value should be a CamelCase string. This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              counts:
                default:
                  acting: 0
                  healthy: 0
                  suspect: 0
                  targets: 0
                  unhealthy: 0
                  unknown: 0
                description: Number of targets in each health state.
                properties:
                  acting:
                    default: 0
                    description: Targets with a remediation in progress.
                    format: int32
                    type: integer
                  healthy:
                    default: 0
                    description: Targets whose critical rules are all evaluated, and none is breached.
                    format: int32
                    type: integer
                  suspect:
                    default: 0
                    description: Targets with a breached critical rule that does not fire yet.
                    format: int32
                    type: integer
                  targets:
                    default: 0
                    description: All targets.
                    format: int32
                    type: integer
                  unhealthy:
                    default: 0
                    description: Targets with a firing critical rule.
                    format: int32
                    type: integer
                  unknown:
                    default: 0
                    description: Targets with a critical rule that cannot be evaluated.
                    format: int32
                    type: integer
                type: object
              expectedDuties:
                description: The validators that have had duties, and are down without them; at most 256.
                items:
                  description: A validator that has had duties.
                  properties:
                    key:
                      description: The address of its key, if its software names one.
                      type: string
                    lost:
                      description: Whether it lacked them when it last answered.
                      type: boolean
                    replica:
                      description: The replica, as in `spec.target.slot` of a remediation.
                      type: string
                  required:
                  - replica
                  type: object
                type: array
              formerImages:
                description: For `rollout.rollbackTo`, the images that replicas have left within 6 hours; at most 256.
                items:
                  description: An image with which a replica worked to the end.
                  properties:
                    image:
                      description: That of the node's container.
                      type: string
                    replica:
                      description: The replica, as in `spec.target.slot` of a remediation.
                      type: string
                    until:
                      description: When its last pod with that image ended.
                      format: date-time
                      type: string
                  required:
                  - image
                  - replica
                  - until
                  type: object
                type: array
              history:
                description: What release 0.5.0 remembered. It is read once, and replaced by `state`.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              incidents:
                description: What is wrong now, the most urgent first, at most 16.
                items:
                  description: What is wrong now, in the words of its alert. Replicas that stop working together, for one cause, are one incident.
                  properties:
                    activity:
                      description: 'What Mainstay does: `Repairing`, `Waiting`, `Blocked` or `None`.'
                      type: string
                    advice:
                      description: What that person has to do.
                      type: string
                    attention:
                      description: 'When a person has to act: `Now`, `Later` or `None`.'
                      type: string
                    cause:
                      description: Its cause, such as `Hung`, `DiskFull` or `UpgradeNeeded`.
                      type: string
                    causeMessage:
                      description: The evidence for the cause, in plain words.
                      type: string
                    causedBy:
                      description: The policy of the failing pod that its pods need.
                      type: string
                    condition:
                      description: 'Of a network: the type of the condition that it explains.'
                      type: string
                    context:
                      description: What still works.
                      type: string
                    count:
                      description: The number of its replicas.
                      format: int32
                      type: integer
                    effect:
                      description: What does not work, such as `val-0 does not sign, 28 blocks missed`.
                      type: string
                    guess:
                      description: Whether the cause is a guess.
                      type: boolean
                    health:
                      description: The worst health state of its pods.
                      type: string
                    id:
                      description: Its alerts have this id, and its remediations in the label `mainstay.dev/incident`.
                      type: string
                    next:
                      description: What comes next, or why nothing does.
                      type: string
                    nextAt:
                      description: When that is due; for a repair or a guard, when it ends.
                      format: date-time
                      type: string
                    observedAt:
                      description: When its evidence was read.
                      format: date-time
                      type: string
                    pods:
                      description: Their pods, which may be gone.
                      items:
                        type: string
                      type: array
                    recovered:
                      description: Whether its pods work again. It ends when that has lasted.
                      type: boolean
                    replicas:
                      description: Its replicas, at most 32.
                      items:
                        type: string
                      type: array
                    since:
                      description: When it began.
                      format: date-time
                      type: string
                    steps:
                      description: The steps that may still follow, in their order.
                      items:
                        type: string
                      type: array
                  required:
                  - effect
                  type: object
                type: array
              learnedPorts:
                description: The ports of sources that name none, where they are not the usual ones.
                items:
                  description: The port at which a source was found to answer.
                  properties:
                    port:
                      anyOf:
                      - type: integer
                      - type: string
                      description: A container port of the targets.
                      maxLength: 15
                      maximum: 65535
                      minimum: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      x-kubernetes-int-or-string: true
                    source:
                      description: Name of the source.
                      type: string
                  required:
                  - port
                  - source
                  type: object
                type: array
              observedGeneration:
                description: The generation of the spec that this status describes.
                format: int64
                type: integer
              outages:
                description: The replicas that have not worked for a minute or have an alert, at most 32.
                items:
                  description: A replica that does not work, whatever happens to its pods. It ends after a minute of work.
                  properties:
                    alert:
                      description: The severity of its own alert, `page` or `notify`, while it has one.
                      type: string
                    cause:
                      description: Why it does not work.
                      type: string
                    incident:
                      description: The id of its incident.
                      type: string
                    intermittent:
                      description: Whether it works in between.
                      type: boolean
                    pod:
                      description: Its pod, which may be gone.
                      type: string
                    replica:
                      description: The replica, as in `spec.target.slot` of a remediation.
                      type: string
                    sharedPage:
                      description: The end of the key of a page that it shares with other replicas.
                      type: string
                    since:
                      description: When it stopped working.
                      format: date-time
                      type: string
                  required:
                  - cause
                  - pod
                  - replica
                  - since
                  type: object
                type: array
              pagedIncidents:
                description: The last 20 incidents about which a person was paged, oldest first.
                items:
                  description: An incident about which a person was paged. The journal has only those that led to a step.
                  properties:
                    cause:
                      description: Its cause.
                      type: string
                    causeMessage:
                      description: The evidence for the cause.
                      type: string
                    effect:
                      description: What did not work at the time of the page.
                      type: string
                    guess:
                      description: Whether the cause is a guess.
                      type: boolean
                    id:
                      description: Its alerts have this id, and its remediations in the label `mainstay.dev/incident`.
                      type: string
                    pagedAt:
                      description: When the page was sent.
                      format: date-time
                      type: string
                    replicas:
                      description: Its replicas, at most 32.
                      items:
                        type: string
                      type: array
                    since:
                      description: When it began.
                      format: date-time
                      type: string
                    until:
                      description: When its replicas worked again, or were removed.
                      format: date-time
                      type: string
                  required:
                  - cause
                  - effect
                  - pagedAt
                  - since
                  type: object
                type: array
              protection:
                description: Whether a pod that failed now would be restarted, re-routed, failed over and paged, as far as its role allows these.
                items:
                  description: Whether one step would happen.
                  properties:
                    change:
                      description: The one change that would let it happen, or happen for the other pods and faults too.
                      type: string
                    happens:
                      description: Whether it would, for some pods and faults at least.
                      type: boolean
                    hasProxy:
                      description: 'For `reroute`: whether a pod with the label `mainstay.dev/proxy-of` is ready, which closes open connections.'
                      type: boolean
                    step:
                      description: '`restart`, `reroute`, `failover`, `standby` or `page`.'
                      type: string
                  required:
                  - happens
                  - step
                  type: object
                type: array
              replicas:
                description: |-
                  What `move` and `resync` have to know of a node that is down, for at most 256 replicas. A policy without these steps
                  lists only those that have failed.
                items:
                  description: A full node or sentry that has answered.
                  properties:
                    failed:
                      description: Whether it has failed since with that revision, so that a later one is not the cause.
                      type: boolean
                    hasFirstBlock:
                      description: Whether its earliest block is the first of the chain. Missing if it has not reported one.
                      type: boolean
                    image:
                      description: The image that its container ran then.
                      type: string
                    name:
                      description: The name of its pods.
                      type: string
                    revision:
                      description: The revision of its `StatefulSet` that it had then.
                      type: string
                    workedAt:
                      description: When it last worked. While it does, this is written every five minutes.
                      format: date-time
                      type: string
                  required:
                  - name
                  type: object
                type: array
              signers:
                description: |-
                  The replicas that have ever shown voting power, validator keys or membership in a failover group. They are never moved
                  or resynced. `*` stands for all, if there are more than 256.
                items:
                  type: string
                type: array
              state:
                description: What Mainstay remembers across its restarts.
                properties:
                  data:
                    default: ''
                    description: Its replicas and their outages as JSON, at most 512 KiB. Times are milliseconds before `writtenAt`.
                    type: string
                  version:
                    default: 0
                    description: The format of `data`. A process that does not know it observes everything anew.
                    format: int32
                    type: integer
                  writtenAt:
                    default: 0
                    description: Unix milliseconds by the API server's clock.
                    format: int64
                    type: integer
                type: object
              targets:
                description: The targets that are not healthy, at most 32.
                items:
                  description: A target that is not healthy.
                  properties:
                    advice:
                      description: What a person can do about the cause.
                      type: string
                    cause:
                      description: Why it does not work, such as `Hung`, `DiskFull` or `UpgradeNeeded`.
                      type: string
                    causeMessage:
                      description: The evidence for the cause, in plain words.
                      type: string
                    evidence:
                      description: The evidence for the health state.
                      type: string
                    guard:
                      description: The guard that blocks the next step.
                      type: string
                    guardMessage:
                      description: Why it blocks the step.
                      type: string
                    holding:
                      description: Every guard that blocks the next step, in the order of evaluation; all others of that step pass.
                      items:
                        description: A guard that blocks a step.
                        properties:
                          guard:
                            description: Its name.
                            type: string
                          message:
                            description: Why it blocks the step.
                            type: string
                          until:
                            description: When it stops blocking the step, if known.
                            format: date-time
                            type: string
                        required:
                        - guard
                        type: object
                      maxItems: 32
                      type: array
                    lostTime:
                      description: What its present fault has cost.
                      properties:
                        seconds:
                          description: Its sum.
                          format: int32
                          type: integer
                        until:
                          description: The last observation.
                          format: date-time
                          type: string
                      required:
                      - seconds
                      - until
                      type: object
                    next:
                      description: The next step, such as `restart` or `page`.
                      type: string
                    pod:
                      description: The pod's name.
                      type: string
                    since:
                      description: Start of this health state.
                      format: date-time
                      type: string
                    stoppedSequencer:
                      description: Whether it is a sequencer that was not active when it last answered.
                      type: boolean
                    until:
                      description: When it stops blocking the step, if known.
                      format: date-time
                      type: string
                    verdict:
                      description: Its health state.
                      type: string
                  required:
                  - pod
                  - verdict
                  type: object
                type: array
              waits:
                description: How long its pods may do no work before they are restarted, and why; at most 8 entries for each kind of failure.
                items:
                  description: The time for which some pods may fail in one way before they are restarted.
                  properties:
                    failure:
                      description: '`Hang` or `NoAttestations`.'
                      type: string
                    pods:
                      description: At most 16. Without any, it is about all pods that no other entry names.
                      items:
                        type: string
                      type: array
                    reason:
                      description: Why it is that long.
                      type: string
                    seconds:
                      description: The wait.
                      format: int32
                      type: integer
                  required:
                  - failure
                  - reason
                  - seconds
                  type: object
                type: array
            type: object
        required:
        - spec
        title: NodeHealthPolicy
        type: object
    served: true
    storage: true
    subresources:
      status: {}
