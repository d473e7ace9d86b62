# Written by `mainstay crds`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    mainstay.dev/schema: '12'
  name: failovergroups.mainstay.dev
spec:
  group: mainstay.dev
  names:
    categories:
    - mainstay
    kind: FailoverGroup
    plural: failovergroups
    shortNames:
    - fog
    singular: failovergroup
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.holder
      name: Holder
      type: string
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.epoch
      name: Epoch
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Blocked")].reason
      name: Blocked
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'A validator and its standbys: at every height one of them signs with the key of its SigningIdentity.'
        properties:
          spec:
            description: 'A validator and its standbys: at every height one of them signs with the key of its `SigningIdentity`.'
            properties:
              automatic:
                default: false
                description: |-
                  Whether Mainstay fails over without an operator: when the escalation of a policy requests it, and when the pod of the
                  active signer is gone.
                type: boolean
              handover:
                description: How the key is handed over from one member to the next.
                properties:
                  gate:
                    description: Every member runs `mainstay signer` beside its node.
                    type: object
                  job:
                    description: A suspended `CronJob` stops the previous signer and starts the next one.
                    properties:
                      cronJob:
                        description: The suspended `CronJob`. It runs once to revoke and once to activate; the variable `MAINSTAY_PHASE` says which.
                        maxLength: 52
                        minLength: 1
                        type: string
                      within:
                        default: 5m
                        description: Timeout of a run, after which an alert is sent.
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
                      message: 'within: between 10s and 1h'
                      rule: '!has(self.within) || !self.within.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.within) >= duration(''10s'') && duration(self.within) <= duration(''1h''))'
                  keymanager:
                    description: Every member runs `mainstay signer --keymanager` beside its Ethereum validator client.
                    properties:
                      hold:
                        default: 5m
                        description: How long the client keeps the key while the API server cannot be reached.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .hold
                      message: 'hold: between 20s and 10m'
                      rule: '!has(self.hold) || !self.hold.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.hold) >= duration(''20s'') && duration(self.hold) <= duration(''10m''))'
                  label:
                    description: |-
                      The key is in a remote signer that refuses a second signature for a height itself; a Service selects the active
                      member. Experimental: tested with no real remote signer.
                    properties:
                      service:
                        description: 'The `Service` that selects `mainstay.dev/signing: "true"`, the label that only the active member''s pod has.'
                        maxLength: 63
                        minLength: 1
                        type: string
                    required:
                    - service
                    type: object
                  launcher:
                    description: |-
                      Every member starts its signing software with `mainstay signer -- COMMAND`: for signers without a remote signer
                      socket.
                    properties:
                      hold:
                        default: 30s
                        description: |-
                          How long its command keeps running while the API server cannot be reached. A failover away from a launcher that does
                          not respond waits slightly longer than this, in addition to the proof that its pod has ended.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .hold
                      message: 'hold: between 20s, in which two reads of the record may fail and the command can still stop, and 10m'
                      rule: '!has(self.hold) || !self.hold.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.hold) >= duration(''20s'') && duration(self.hold) <= duration(''10m''))'
                  solanaIdentity:
                    description: Every member runs `mainstay signer --solana` beside its Solana validator (Agave).
                    properties:
                      hold:
                        default: 5m
                        description: How long the validator keeps the identity while the API server cannot be reached.
                        maxLength: 10
                        type: string
                        x-kubernetes-validations:
                        - message: write a whole number and one unit, such as 500ms, 30s, 5m or 4h; zero is not one
                          rule: self.matches('^[1-9][0-9]{0,5}(ms|s|m|h)$')
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .hold
                      message: 'hold: between 20s and 10m'
                      rule: '!has(self.hold) || !self.hold.matches(''^[0-9]{1,6}(ms|s|m|h)$'') || (duration(self.hold) >= duration(''20s'') && duration(self.hold) <= duration(''10m''))'
                type: object
                x-kubernetes-validations:
                - message: 'write exactly one kind of handover: {gate: {}}, {launcher: {}}, {label: {service: NAME}}, {keymanager: {}}, {solanaIdentity: {}} or {job: {cronJob: NAME}}'
                  rule: '[has(self.gate), has(self.launcher), has(self.label), has(self.keymanager), has(self.solanaIdentity), has(self.job)].filter(x, x).size() == 1'
              identity:
                description: The `SigningIdentity` whose key they share. It must name this group.
                maxLength: 253
                minLength: 1
                type: string
              members:
                description: The members, in order of preference.
                items:
                  description: 'A member that may sign: a `StatefulSet` with one pod, or a pod of another operator.'
                  properties:
                    name:
                      description: Its name in the group.
                      maxLength: 63
                      minLength: 1
                      type: string
                    pod:
                      description: |-
                        Instead of `statefulSet`: a pod that another operator recreates under this name. For the handovers `gate`, `label` and
                        `job`.
                      maxLength: 253
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                      type: string
                    site:
                      description: |-
                        The cluster that it runs in, by the chart's `failover.site`. Each site then has the same group, and only the arbiter has
                        the `SigningIdentity`.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    statefulSet:
                      description: The `StatefulSet` whose first pod is the member.
                      maxLength: 63
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: 'write either statefulSet: NAME or pod: NAME'
                    rule: has(self.statefulSet) != has(self.pod)
                maxItems: 8
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              network:
                description: The `Network` of the members.
                maxLength: 63
                minLength: 1
                type: string
              notify:
                description: 'Sinks of the operator''s configuration that receive alerts and notices about this group. Default: its `defaultSinks`.'
                items:
                  maxLength: 63
                  minLength: 1
                  type: string
                maxItems: 8
                type: array
              standby:
                default:
                  maxLag: 2
                  minPeers: 1
                description: What a standby needs to take over.
                properties:
                  maxLag:
                    default: 2
                    description: Maximum number of blocks behind the network.
                    format: int32
                    maximum: 1000
                    minimum: 0
                    type: integer
                  minPeers:
                    default: 1
                    description: Minimum number of peers, if its software reports them.
                    format: int32
                    maximum: 1000
                    minimum: 0
                    type: integer
                type: object
            required:
            - handover
            - identity
            - members
            - network
            type: object
            x-kubernetes-validations:
            - fieldPath: .automatic
              message: 'automatic: a group with one member cannot fail over: name another one in members, or write automatic: false'
              rule: '!has(self.automatic) || !self.automatic || self.members.size() > 1'
            - fieldPath: .members
              message: 'launcher, keymanager and solanaIdentity prove the end of a signer by a finalizer on its pod, which another operator may omit or remove: write statefulSet for each member'
              rule: '!(has(self.handover.launcher) || has(self.handover.keymanager) || has(self.handover.solanaIdentity)) || self.members.all(member, !has(member.pod))'
            - fieldPath: .members
              message: write site for all members, or for none
              rule: self.members.all(member, !has(member.site)) || self.members.all(member, has(member.site))
            - fieldPath: .members
              message: 'only handover.gate works across sites: the others need a proof from the lost site that its signer has stopped'
              rule: has(self.handover.gate) || self.members.all(member, !has(member.site))
          status:
            description: Observed state of a group. Who signs depends only on the record of its identity.
            properties:
              arbiter:
                description: For members at several sites; absent while the arbiter cannot be read.
                properties:
                  identity:
                    description: The name of the `SigningIdentity`.
                    type: string
                  record:
                    description: Its status. No signer reads this copy.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  window:
                    description: Its window.
                    format: int64
                    type: integer
                required:
                - identity
                - window
                type: object
              conditions:
                description: '`Ready`, `Signing`, `Blocked`, `Invalid`, `DuplicateKey`, `DoubleSigned`, `Renewing`, `WideWindow`, `Unlabelled`, `Unlatched`.'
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
              epoch:
                description: Number of the signing term.
                format: int64
                type: integer
              fence:
                description: |-
                  Present from the group's first signing record on. The API server then refuses every pod outside of the group that would
                  get its key, and every pod of the workload in the annotation `mainstay.dev/replaces`.
                properties:
                  secrets:
                    default: []
                    description: The Secrets from which the signers read their keys.
                    items:
                      description: A Secret with a key, in the namespace of its group.
                      properties:
                        key:
                          description: 'The entry with the key. Absent: all entries.'
                          type: string
                        name:
                          description: Its name.
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                type: object
              holder:
                description: The active signer, or the previous one until its signing term has ended.
                type: string
              identity:
                description: The identity, if it had a record when it was last read.
                type: string
              members:
                description: State of each member.
                items:
                  description: State of a member.
                  properties:
                    fit:
                      description: Whether it could take over now.
                      type: boolean
                    message:
                      description: Why it could not, or that it is the active signer.
                      type: string
                    name:
                      description: Its name.
                      type: string
                    pod:
                      description: Its pod, if it has one.
                      type: string
                  required:
                  - fit
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              observedGeneration:
                description: The generation of the spec that this status describes.
                format: int64
                type: integer
              phase:
                description: Phase of the signing term.
                type: string
              signsAgainAt:
                description: The height at which the active signer signs again, while it waits for that.
                format: int64
                type: integer
              withoutStandbySince:
                description: Since when no other member could take over.
                format: date-time
                type: string
            type: object
        required:
        - spec
        title: FailoverGroup
        type: object
    served: true
    storage: true
    subresources:
      status: {}
