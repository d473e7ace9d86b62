# Written by `mainstay crds`. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    mainstay.dev/schema: '12'
  name: signingidentities.mainstay.dev
spec:
  group: mainstay.dev
  names:
    categories:
    - mainstay
    kind: SigningIdentity
    plural: signingidentities
    shortNames:
    - sid
    singular: signingidentity
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.holder.member
      name: Holder
      type: string
    - jsonPath: .status.epoch
      name: Epoch
      type: integer
    - jsonPath: .status.floor
      name: Floor
      type: integer
    - jsonPath: .status.ceiling
      name: Ceiling
      type: integer
    - jsonPath: .status.renewal.heights
      name: Renewal
      type: integer
    - jsonPath: .status.blocked
      name: Blocked
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'One consensus key of one chain: the group that may use it, and which member signs which heights.'
        properties:
          spec:
            description: |-
              One consensus key of one chain. Its name is `CHAIN_ID.PUBLIC_KEY`, with the key in hexadecimal digits, so that there is
              only one object per key. Only administrators create and delete it.
            properties:
              additionalKeys:
                description: |-
                  For `handover.keymanager`: the other keys of the validator client, which move together with the key in the name. Each
                  has 96 hexadecimal digits in lower case, without `0x`. Add a key only when it runs nowhere else. A change takes effect
                  with the next signing term, and none begins while another identity has one of the keys.
                items:
                  maxLength: 96
                  pattern: ^[0-9a-f]{96}$
                  type: string
                maxItems: 999
                type: array
              group:
                description: The `FailoverGroup` that may use the key.
                maxLength: 63
                minLength: 1
                type: string
              namespace:
                description: The namespace of its `FailoverGroup`.
                maxLength: 63
                minLength: 1
                type: string
              network:
                description: The `Network` whose chain the key signs for.
                maxLength: 63
                minLength: 1
                type: string
              window:
                default: 20
                description: |-
                  The most heights that a signer reserves ahead of the chain. It needs that many only where commits do not renew its
                  heights (`status.renewal`): then it can sign that many blocks while the API server cannot be reached, and a failover
                  away from a signer that does not respond waits for that many. Use at most a tenth of the missed blocks that lead to
                  jail: above that, such a group reports the condition `WideWindow`.
                format: int64
                maximum: 10000
                minimum: 4
                type: integer
            required:
            - group
            - namespace
            - network
            type: object
          status:
            description: |-
              The signing record of one identity. It is only written as a whole, with the resourceVersion that its writer read.

              A field that this build does not know, here and below, makes it unreadable: writing the record back would remove the
              field, and signing without it could lead to double signing.
            properties:
              activation:
                description: 'Random id of the term, 32 hexadecimal digits: distinguishes two terms of the same number.'
                type: string
              additionalKeys:
                description: 'The keys of this term beside the one in the name: those of the spec when the term began.'
                items:
                  maxLength: 96
                  pattern: ^[0-9a-f]{96}$
                  type: string
                maxItems: 999
                type: array
              adopted:
                description: The last term that a user started, with `init` or `adopt`.
                format: int64
                type: integer
              blocked:
                description: What blocks a failover until an operator resolves it.
                enum:
                - Proof
                - ChainNeedsUs
                type: string
              carried:
                description: Signing state that is handed over with the key (Solana's tower and vote history, or Ethereum's watermarks).
                properties:
                  epoch:
                    description: The term that ended. The state is valid only for the next one.
                    format: int64
                    type: integer
                  files:
                    description: 'The files; empty if the signer did not shut down properly: then only that member has them.'
                    items:
                      description: A file of the signing state.
                      properties:
                        data:
                          description: Its content in base64; at most 64 KiB.
                          maxLength: 87384
                          type: string
                        name:
                          description: Its name.
                          maxLength: 127
                          type: string
                      required:
                      - data
                      - name
                      type: object
                    maxItems: 2
                    type: array
                  member:
                    description: The member that signed last.
                    maxLength: 63
                    type: string
                required:
                - epoch
                - member
                type: object
              ceiling:
                description: The term signs only up to this height, unless commits renew its heights.
                format: int64
                type: integer
              claims:
                description: Number of processes that have become the signer in this term.
                format: int64
                type: integer
              epoch:
                description: Number of the signing term; it increases with every new signer.
                format: int64
                type: integer
              floor:
                description: The term signs only above this height.
                format: int64
                type: integer
              handover:
                description: How this term ends.
                enum:
                - Gate
                - Launcher
                - Keymanager
                - SolanaIdentity
                - Label
                - Job
                type: string
              holder:
                description: The active signer, or the previous one while its term is being revoked.
                properties:
                  bootId:
                    description: Random id of the process, 32 hexadecimal digits.
                    type: string
                  member:
                    description: The member of the group.
                    type: string
                  node:
                    description: The Kubernetes node of the pod.
                    type: string
                  podUid:
                    description: The pod's uid, which distinguishes it from a recreated pod of the same name.
                    type: string
                required:
                - member
                - node
                - podUid
                type: object
              lowered:
                description: Whether the last of them shut down properly, and lowered the ceiling to the last signed height.
                type: boolean
              phase:
                description: Phase of the term.
                enum:
                - Active
                - Revoking
                - Fenced
                type: string
              proof:
                description: Proof that no process signs in this term any more.
                properties:
                  kind:
                    description: Kind of proof.
                    enum:
                    - SignerRefuses
                    - WindowFrozen
                    - AbsentFromCommits
                    - KubeletConfirmed
                    - NodeOff
                    - JobSucceeded
                    - Asserted
                    type: string
                  pod:
                    description: The pod whose end it proves, if any.
                    properties:
                      bootId:
                        description: Random id of the process, 32 hexadecimal digits.
                        type: string
                      member:
                        description: The member of the group.
                        type: string
                      node:
                        description: The Kubernetes node of the pod.
                        type: string
                      podUid:
                        description: The pod's uid, which distinguishes it from a recreated pod of the same name.
                        type: string
                    required:
                    - member
                    - node
                    - podUid
                    type: object
                required:
                - kind
                type: object
              renewal:
                description: |-
                  For remote signers: how far a commit with the key lets the signer go on above the ceiling. Mainstay writes it once it
                  has verified the chain's commits.
                properties:
                  heights:
                    description: Number of heights that a commit renews. With 0, this term signs only up to its ceiling.
                    format: int64
                    maximum: 10000
                    minimum: 0
                    type: integer
                  trustedHeight:
                    description: The height of the block that had the trusted validators.
                    format: int64
                    type: integer
                  trustedValidators:
                    description: A later block is believed if more than a third of their voting power has signed it.
                    items:
                      description: A validator of the chain.
                      properties:
                        key:
                          description: Its public key of ed25519, in 64 hexadecimal digits.
                          maxLength: 64
                          type: string
                        power:
                          description: Its voting power.
                          format: int64
                          type: integer
                      required:
                      - key
                      - power
                      type: object
                    maxItems: 1000
                    type: array
                required:
                - heights
                - trustedHeight
                - trustedValidators
                type: object
              sealed:
                description: The highest height that the term can have signed, once its signer has stopped signing.
                format: int64
                type: integer
              shut:
                description: Why a key is disabled.
                enum:
                - Foreign
                - Punished
                type: string
              timing:
                description: 'For launchers: how long the signer may run without a new read of the record.'
                properties:
                  drift:
                    description: Maximum difference in speed of two clocks, in thousandths.
                    format: int32
                    type: integer
                  hold:
                    description: Counted from the time at which it sent the last request that returned it as the active signer.
                    format: int64
                    type: integer
                  margin:
                    description: Additional time for stopping the signer.
                    format: int64
                    type: integer
                required:
                - drift
                - hold
                - margin
                type: object
            required:
            - activation
            - adopted
            - ceiling
            - claims
            - epoch
            - floor
            - handover
            - lowered
            - phase
            type: object
        required:
        - spec
        title: SigningIdentity
        type: object
    served: true
    storage: true
    subresources:
      status: {}
