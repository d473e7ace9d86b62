# Written by `mainstay crds`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    mainstay.dev/schema: '12'
  name: networks.mainstay.dev
spec:
  group: mainstay.dev
  names:
    categories:
    - mainstay
    kind: Network
    plural: networks
    shortNames:
    - net
    singular: network
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.chainId
      name: Chain
      type: string
    - jsonPath: .status.referenceHead.height
      name: Head
      type: integer
    - jsonPath: .status.referenceHead.of
      name: Votes
      type: integer
    - jsonPath: .status.conditions[?(@.type=="ChainStalled")].status
      name: Stalled
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'One chain as a quorum observes it: identity, block time, namespaces that may use it, and external references.'
        properties:
          spec:
            description: 'One chain: its identity, the namespaces that may use it, and external reference nodes.'
            properties:
              allowedNamespaces:
                default: []
                description: 'Namespaces whose policies may use this network and act on its nodes, and whose nodes vote on its head. Empty: none.'
                items:
                  maxLength: 63
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
              blockTime:
                default: 6s
                description: |-
                  Expected time between two blocks. While the network's head does not rise for much longer, it is no evidence against a
                  node. While it has its default, the measured time counts.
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
              budget:
                description: Maximum number of actions per time on this chain, over all policies and namespaces, in addition to their own budgets.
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
              chainId:
                description: |-
                  The chain's own identifier, verified on every node and reference. A node of another chain is a
                  configuration error and never restarted. `CometBFT`: the chain id; Ethereum execution: the chain id in decimal
                  digits; Ethereum consensus: the name of the configuration (`mainnet`) or the genesis validators root; Substrate:
                  the chain's name or its genesis hash; Solana: the genesis hash.
                maxLength: 80
                minLength: 1
                type: string
              client:
                description: 'The software of its nodes, for a chain that no family describes: `{name: bitcoin}`, or all of your own.'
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
              declaredUpgrades:
                description: The images for upgrades, and the heights or times of those that the chain does not announce.
                items:
                  description: The image for an upgrade, its height or time, or both. Each client of a network has an entry of its own.
                  properties:
                    height:
                      description: The first block or slot that needs the new release, if the chain's plan cannot be read.
                      format: int64
                      minimum: 1
                      type: integer
                    image:
                      description: The image for pods that run another one of the same repository. A digest is safer than a tag.
                      maxLength: 512
                      minLength: 1
                      pattern: ^[A-Za-z0-9][-A-Za-z0-9._:/@]*$
                      type: string
                    name:
                      description: Its name; the one in the chain's plan, if there is a plan.
                      maxLength: 128
                      minLength: 1
                      type: string
                    replaces:
                      description: The repository that the pods run now, if `image` is of another.
                      maxLength: 512
                      minLength: 1
                      type: string
                    time:
                      description: When it activates, such as `2027-03-01T12:00:00Z`.
                      format: date-time
                      maxLength: 64
                      type: string
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: write height or time, not both
                    rule: '!has(self.height) || !has(self.time)'
                  - message: write an image, a height or a time
                    rule: has(self.image) || has(self.height) || has(self.time)
                maxItems: 64
                type: array
              family:
                description: The family of software that the nodes run. Presets and available sources follow from it.
                enum:
                - CometBFT
                - EthereumExecution
                - EthereumConsensus
                - Substrate
                - Solana
                - Other
                type: string
              governance:
                description: Follows proposals, upgrades and slashing parameters. It needs the family `CometBFT` and a reference with `rest`.
                properties:
                  images:
                    description: The images that nodes need for upgrades. `spec.declaredUpgrades` does the same for every family.
                    items:
                      description: An image with which a node passes an upgrade.
                      properties:
                        image:
                          description: As in a container or init container of the pod.
                          maxLength: 512
                          minLength: 1
                          type: string
                        upgrade:
                          description: The name of the upgrade in the chain's plan.
                          maxLength: 128
                          minLength: 1
                          type: string
                      required:
                      - image
                      - upgrade
                      type: object
                    maxItems: 16
                    type: array
                  voters:
                    description: Accounts whose votes are expected, such as `cosmos1…`.
                    items:
                      maxLength: 128
                      minLength: 1
                      type: string
                    maxItems: 8
                    type: array
                type: object
              hostNetworkNamespaces:
                description: |-
                  Those of `allowedNamespaces` whose pods with `hostNetwork: true` are polled and acted on, at the ports that they
                  declare. The address of such a pod is that of its Kubernetes node, where another process may answer.
                items:
                  maxLength: 63
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
              maxConcurrent:
                description: |-
                  Maximum number of concurrent disruptive actions on this chain, over all policies and namespaces. 0: none. Default: 1,
                  but failovers do not wait, nor do pods that do no work and follow a successful trial restart.
                format: int32
                maximum: 1000
                minimum: 0
                type: integer
              references:
                default: []
                description: Nodes outside the cluster that vote on the head. Three or more outvote the nodes in the cluster.
                items:
                  description: A node outside the cluster that votes on the head.
                  properties:
                    name:
                      description: Name of the reference, unique in the network.
                      maxLength: 63
                      minLength: 1
                      type: string
                    rest:
                      description: Base address of its Cosmos REST API, for wallets and planned upgrades.
                      maxLength: 256
                      minLength: 8
                      type: string
                      x-kubernetes-validations:
                      - message: write http:// or https://, a host and perhaps a path; credentials belong into the operator's configuration
                        rule: self.matches('^https?://[^@/?#]+(/[^@?#]*)?$')
                    url:
                      description: 'Base address of its RPC: `http://` or `https://`, without credentials.'
                      maxLength: 256
                      minLength: 8
                      type: string
                      x-kubernetes-validations:
                      - message: write http:// or https://, a host and perhaps a path; credentials belong into the operator's configuration
                        rule: self.matches('^https?://[^@/?#]+(/[^@?#]*)?$')
                  required:
                  - name
                  - url
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              stalledAfter:
                default: 2m
                description: Time without a new block after which the network is reported as `ChainStalled`.
                maxLength: 10
                type: string
                x-kubernetes-validations:
                - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                  rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
              upgrades:
                default: FromChain
                description: |-
                  Whether planned upgrades are read from the chain, so that no action is taken around their height. It has no effect on
                  chains without readable upgrade plans.
                enum:
                - FromChain
                - Ignore
                type: string
              witnesses:
                description: Independent observers outside the cluster.
                properties:
                  endpoints:
                    description: Public RPC addresses of nodes.
                    items:
                      maxLength: 256
                      minLength: 8
                      type: string
                    maxItems: 8
                    type: array
                  heartbeats:
                    description: Public addresses of the path `/heartbeat` of Mainstay installations.
                    items:
                      maxLength: 256
                      minLength: 8
                      type: string
                    maxItems: 8
                    type: array
                  parties:
                    description: Each has one vote. Of at least three, more than half can block steps and raise an alert, never cause a step.
                    items:
                      description: One party.
                      properties:
                        keys:
                          description: Its Ed25519 public key in hexadecimal digits; two while it changes its key.
                          items:
                            maxLength: 64
                            minLength: 64
                            type: string
                          maxItems: 2
                          minItems: 1
                          type: array
                        name:
                          description: Its name, unique in the network.
                          maxLength: 63
                          minLength: 1
                          type: string
                        url:
                          description: Address of its file of statements.
                          maxLength: 256
                          minLength: 8
                          type: string
                      required:
                      - keys
                      - name
                      - url
                      type: object
                    maxItems: 16
                    minItems: 1
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                required:
                - parties
                type: object
            required:
            - chainId
            - family
            type: object
          status:
            description: Observed state of the network. Updated at most once a minute, and whenever a condition changes.
            properties:
              blockTime:
                description: The measured time between two blocks; absent for the first seven blocks, and at least 45 s.
                maxLength: 10
                type: string
                x-kubernetes-validations:
                - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                  rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
              conditions:
                description: |-
                  `Ready`, `HeadKnown`, `ChainStalled`, `Diverged`, `Upgrading`, `ClockSkew`;
                  `BlockTimeMismatch` and those of upgrades, forecasts, witnesses and governance exist only while they are true.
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
              incidents:
                description: What is wrong with the chain now, the most urgent first.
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
              lastUpgrade:
                description: The last planned upgrade that the chain has reached.
                properties:
                  dueAt:
                    description: When it is due at the measured block time.
                    format: date-time
                    type: string
                  height:
                    description: The height at which nodes of the old version halt.
                    format: int64
                    type: integer
                  name:
                    description: Its name.
                    type: string
                  withoutHalt:
                    description: Whether the new release runs ahead of that height, and the chain does not halt.
                    type: boolean
                required:
                - height
                - name
                type: object
              observedGeneration:
                description: The generation of the spec that this status describes.
                format: int64
                type: integer
              referenceHead:
                description: The network's height by a quorum of votes; absent without a quorum.
                properties:
                  agree:
                    description: Votes at or above that height.
                    format: int32
                    type: integer
                  height:
                    description: Lower median of the recent votes by nodes whose chain was verified.
                    format: int64
                    type: integer
                  of:
                    description: Votes that were counted.
                    format: int32
                    type: integer
                  risenAt:
                    description: When it last rose.
                    format: date-time
                    type: string
                required:
                - agree
                - height
                - of
                type: object
              references:
                description: The last response of each reference.
                items:
                  description: The last response of a reference.
                  properties:
                    height:
                      description: Its head, if it responded and is on this chain.
                      format: int64
                      type: integer
                    name:
                      description: Name of the reference.
                      type: string
                    problem:
                      description: Why it has no vote.
                      type: string
                  required:
                  - name
                  type: object
                type: array
              upgrade:
                description: The upgrade that the chain has planned.
                properties:
                  dueAt:
                    description: When it is due at the measured block time.
                    format: date-time
                    type: string
                  height:
                    description: The height at which nodes of the old version halt.
                    format: int64
                    type: integer
                  name:
                    description: Its name.
                    type: string
                  withoutHalt:
                    description: Whether the new release runs ahead of that height, and the chain does not halt.
                    type: boolean
                required:
                - height
                - name
                type: object
            type: object
        required:
        - spec
        title: Network
        type: object
    served: true
    storage: true
    subresources:
      status: {}
